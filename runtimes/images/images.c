/* SPDX-License-Identifier: Apache-2.0 */
#include "images.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "bundle/rootfs.h"
#include "images/ref.h"
#include "partial/partial.h"
#include "preload.h"

static struct images *images_of(struct rt_images *s)
{
    return container_of(s, struct images, base);
}

/* ---- one operation ---- */

static void image_op_free(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    list_remove(&o->node);
    list_remove(&o->waiting);
    if (o->leave)
        o->leave(o);
    free(o->text);
    free(o->name);
    free(o);
}

static void image_op_on_early(struct rt_task *t)
{
    rt_task_end(t, NULL, NULL);
}

struct image_op *image_op_new(struct images *images, const struct rt_call *call, const char *text)
{
    struct image_op *o = NEW(struct image_op);
    (void)rt_task_init(&o->task, images->loop, call, 0, image_op_free);
    o->task.early = image_op_on_early;
    o->images = images;
    o->text = xstrdup(text);
    list_init(&o->waiting);
    list_push_back(&images->operations, &o->node);
    return o;
}

static void image_op_fail(struct rt_task *t)
{
    rt_task_end(t, &container_of(t, struct image_op, task)->err, NULL);
}

void image_op_fail_later(struct image_op *o, const struct err *err)
{
    err_copy(&o->err, err);
    rt_task_start(&o->task, NULL, image_op_fail);
}

bool image_op_refused(struct image_op *o)
{
    struct err err = ERR_INIT;
    if (!o->images->read_only)
        return false;
    (void)err_set(&err, -EROFS, "the image store is opened for reading only");
    image_op_fail_later(o, &err);
    return true;
}

bool image_op_refused_file(struct image_op *o)
{
    struct err err = ERR_INIT;
    if (o->images->local_modules || !rt_image_ref_local(o->text))
        return false;
    (void)err_set_reason(&err, -EPERM, "InvalidImageName",
                         "\"%s\" names a file of the node: wasm.localModules "
                         "(--wasm-local-modules) does not allow that here",
                         o->text);
    image_op_fail_later(o, &err);
    return true;
}

/* ---- operations that change nothing ---- */

/* Another process may have changed the images: step comes again when they have been read. */
static bool wait_for_change(struct image_op *o, rt_task_fn step)
{
    o->task.step = step;
    list_push_back(&o->images->waiting, &o->waiting);
    return true;
}

bool image_op_must_wait(struct image_op *o, rt_task_fn step)
{
    return !store_is_current(&o->images->store, &o->ticket) && wait_for_change(o, step);
}

static void status_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    /* Every container start begins here, so none overtakes the archives that were there at the agent's start. */
    if (preload_delays(o->images->preload, o->text) ? wait_for_change(o, status_now)
                                                    : image_op_must_wait(o, status_now))
        return;
    struct stored_image *s = image_set_find(&o->images->store.images, o->text);
    struct rt_image_ref ref;
    struct err err = ERR_INIT;
    if (s)
        (void)stored_image_ref(s);
    else if (!rt_image_ref_local(o->text))
        (void)rt_image_ref_parse(o->text, &ref, &err);
    rt_task_end(t, err.code ? &err : NULL, s ? &s->detail.image : NULL);
    (void)stored_image_unref(s);
}

static struct rt_op *images_status(struct rt_images *base, const char *image, const struct rt_call *call)
{
    struct image_op *o = image_op_new(images_of(base), call, image);
    if (!image_op_refused_file(o))
        rt_task_start(&o->task, NULL, status_now);
    return &o->task.op;
}

static void list_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    if (image_op_must_wait(o, list_now))
        return;
    const struct image_set *set = &o->images->store.images;
    size_t len = set->len;
    struct rt_image *items = xcalloc(len ? len : 1, sizeof(*items));
    struct stored_image **held = xcalloc(len ? len : 1, sizeof(struct stored_image *));
    for (size_t i = 0; i < len; i++) {
        held[i] = stored_image_ref(set->items[i]);
        items[i] = held[i]->detail.image;
    }
    struct rt_image_list list = { items, len };
    rt_task_end(t, NULL, &list);
    for (size_t i = 0; i < len; i++)
        (void)stored_image_unref(held[i]);
    free(held);
    free(items);
}

static struct rt_op *images_list(struct rt_images *base, const struct rt_call *call)
{
    struct image_op *o = image_op_new(images_of(base), call, NULL);
    rt_task_start(&o->task, NULL, list_now);
    return &o->task.op;
}

/* ---- mounting ---- */

static struct stored_image *find_or_fail(struct image_op *o)
{
    struct stored_image *s = image_set_find(&o->images->store.images, o->text);
    struct err err = ERR_INIT;
    if (!s) {
        (void)err_set(&err, -ENOENT, "%s: no such image", o->text);
        rt_task_end(&o->task, &err, NULL);
        return NULL;
    }
    (void)snprintf(o->id, sizeof(o->id), "%s", s->record.id);
    return s;
}

/* What it does is short, and not left half done. */
static struct rt_op *start_briefly(struct image_op *o, rt_task_fn run)
{
    o->task.op.cancel = NULL;
    loop_timer_stop(&o->task.deadline);
    rt_task_start(&o->task, NULL, run);
    return &o->task.op;
}

char **files_names(const struct rt_image_layer *layers, size_t len, struct err *err)
{
    AUTO(strv_free) char **names = strv_new();
    for (size_t i = 0; i < len; i++) {
        const char *digest = str_or(layers[i].digest, ""), *wrong = NULL;
        AUTO(free)
        char *name = layers[i].title ? xstrdup(layers[i].title) : xasprintf("%.6s-%s", digest, digest_hex(digest));
        for (char **other = names; *other; other++)
            if (str_eq(*other, name))
                wrong = "is also used by another layer";
        if (!path_is_name(name))
            wrong = "is not a valid file name";
        if (wrong) {
            (void)err_set(err, -EINVAL, "the artifact cannot be mounted: the title \"%.255s\" of layers[%zu] %s", name,
                          i, wrong);
            return NULL;
        }
        strv_push(&names, name);
    }
    return TAKE_PTR(names);
}

/* The files of an artifact, as links to its blobs, in a folder that lies among the unpacked layers under the digest of
 * the manifest. Nothing refers to that folder: the mount keeps it, and afterwards it goes with a collection. */
static int files_make(const struct rt_image_detail *image, const char *temp_dir, const char *dir, int *ret_fd,
                      struct err *err)
{
    AUTO(strv_free) char **names = files_names(image->layers, image->layers_len, err);
    AUTO(free) char *fs = xasprintf("%s/fs", temp_dir);
    if (!names)
        return -EINVAL;
    effect("image.files");
    int rc = path_mkdirs(fs, 0755, err);
    for (size_t i = 0; rc == 0 && i < image->layers_len; i++) {
        const char *blob = image->layers[i].blob_path;
        AUTO(free) char *path = xasprintf("%s/%s", fs, names[i]);
        /* Blobs are their owner's alone, in folders that are, too; a file of a volume is for every user of a
         * container. */
        if (chmod(blob, 0444) < 0 || link(blob, path) < 0)
            rc = err_errno(err, errno, "link %s to %s", blob, path);
    }
    if (rc == 0)
        rc = layer_publish(temp_dir, dir, image->manifest_digest, image->image.size_bytes, ret_fd, err);
    (void)path_remove_tree(temp_dir, NULL); /* nothing, when it is in its place */
    return rc;
}

struct mounting {
    struct work work;
    struct image_op *op;
    struct stored_image *image;
    char *temp_dir; /* of an artifact's files; NULL: the disk has not allowed creating a scratch directory */
};

static int mount_on_worker(void *request, struct err *err)
{
    const struct mounting *m = request;
    const struct rt_image_detail *image = &m->image->detail;
    const char *root = m->op->images->store.root, *target = m->op->name;
    const struct rt_ids *users = &m->op->users;
    if (image->lower_dirs.len || !image->layers_len || !image->manifest_digest)
        return rootfs_mount_readonly(target, &image->lower_dirs, users, err);
    AUTO(free) char *dir = layer_dir_path(root, image->manifest_digest);
    AUTO(free) char *fs = layer_fs_path(root, image->manifest_digest);
    AUTO(close) int held_fd = -1; /* until the mount is there */
    int rc = layer_hold(dir, image->manifest_digest, &held_fd, NULL);
    if (rc < 0 && !m->temp_dir)
        return err_set(err, -ENOSPC, "the disk of %s is full or read-only", root);
    if (rc < 0)
        rc = files_make(image, m->temp_dir, dir, &held_fd, err);
    return rc < 0 ? rc : rootfs_mount_readonly(target, &(struct rt_strings){ (const char *const *)&fs, 1 }, users, err);
}

static void mount_on_done(void *user, const struct err *err)
{
    struct mounting *m = user;
    rt_task_end(&m->op->task, err, NULL);
    (void)stored_image_unref(m->image);
    free(m->temp_dir);
}

static void mount_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    if (image_op_refused(o) || image_op_must_wait(o, mount_now))
        return;
    struct stored_image *s = find_or_fail(o);
    if (!s)
        return;
    struct mounting *m = work_new(sizeof(*m));
    m->op = o;
    m->image = stored_image_ref(s);
    m->temp_dir = store_temp_path(&o->images->store, NULL);
    work_start(&m->work, o->images->loop, WORKER_RUNTIME, mount_on_worker, mount_on_done, m);
}

static struct rt_op *images_mount(struct rt_images *base, const char *image, const char *target,
                                  const struct rt_ids *users, const struct rt_call *call)
{
    struct image_op *o = image_op_new(images_of(base), call, image);
    o->users = *users;
    o->name = xstrdup(target);
    return start_briefly(o, mount_now);
}

/* ---- removing ---- */

/* "Busy" is what the store says of an image that is mounted. */
static void images_removed(void *user, const struct err *err)
{
    struct image_op *o = user;
    struct err used = ERR_INIT;
    if (err && err->code == -EBUSY)
        (void)err_set(&used, -EBUSY, "image \"%s\" is in use by a container", o->text);
    struct stored_image *left = err ? NULL : image_set_find(&o->images->store.images, o->id);
    if (left)
        (void)stored_image_ref(left);
    rt_task_end(&o->task, used.code ? &used : err, left ? &left->detail.image : NULL);
    (void)stored_image_unref(left);
}

static void remove_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    struct images *m = o->images;
    if (image_op_refused(o) || image_op_must_wait(o, remove_now))
        return;
    struct stored_image *s = image_set_find(&m->store.images, o->text);
    if (!s) /* gone already is fine */
        rt_task_end(t, NULL, NULL);
    else
        store_remove(&m->store, s->record.id, images_removed, o);
}

static struct rt_op *images_remove(struct rt_images *base, const char *image, const struct rt_call *call)
{
    return start_briefly(image_op_new(images_of(base), call, image), remove_now);
}

/* ---- names ---- */

static void tag_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    if (image_op_refused(o) || image_op_must_wait(o, tag_now))
        return;
    struct stored_image *s = find_or_fail(o);
    if (!s)
        return;
    char *tags[] = { o->name, NULL }, *digests[] = { NULL };
    store_add(&o->images->store, stored_image_renamed(s, tags, digests, s->record.unsynced_boot), images_removed, o);
}

static void untag_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    struct images *m = o->images;
    char text[RT_IMAGE_REF_TEXT_MAX];
    struct err err = ERR_INIT;
    if (image_op_refused(o) || image_op_must_wait(o, untag_now))
        return;
    struct stored_image *s = find_or_fail(o);
    if (!s)
        return;
    const char *name = image_full_name(o->text, text);
    const struct rt_strings *tags = &s->detail.image.repo_tags;
    if (!name || !stored_image_has_name(s, name))
        name = NULL; /* by its id */
    if (!name && tags->len > 1) {
        (void)err_set(&err, -EINVAL, "image %.19s has %zu names, including %s: remove them one by one", o->id,
                      tags->len, tags->items[0]);
        rt_task_end(t, &err, NULL);
    } else if (name) {
        store_untag(&m->store, name, images_removed, o);
    } else {
        store_remove(&m->store, o->id, images_removed, o);
    }
}

struct rt_op *rt_images_tag(struct rt_images *images, const char *image, const char *name, const struct rt_call *call)
{
    struct image_op *o = image_op_new(images_of(images), call, image);
    struct rt_image_ref ref;
    struct err err = ERR_INIT;
    char text[RT_IMAGE_REF_TEXT_MAX];
    if (rt_image_ref_parse(name, &ref, &err) == 0 && ref.digest[0])
        (void)err_set(&err, -EINVAL, "%s: a digest cannot be used as an image name", name);
    if (err.code) {
        image_op_fail_later(o, &err);
        return &o->task.op;
    }
    rt_image_ref_text(&ref, text);
    o->name = xstrdup(text);
    return start_briefly(o, tag_now);
}

struct rt_op *rt_images_untag(struct rt_images *images, const char *image, const struct rt_call *call)
{
    return start_briefly(image_op_new(images_of(images), call, image), untag_now);
}

/* If the write fails, a later check finds the same grants missing. */
static void images_grant(struct rt_images *base, const char *id, const struct rt_strings *grants)
{
    struct images *m = images_of(base);
    const struct stored_image *s = image_set_find(&m->store.images, id);
    AUTO(strv_free) char **list = strv_new();
    for (size_t i = 0; i < grants->len; i++)
        strv_push(&list, grants->items[i]);
    if (s && !m->read_only)
        store_add(&m->store, stored_image_amendment(s, list, NULL), NULL, NULL);
}

static void discard_on_done(void *user, const struct err *none_found)
{
    struct image_op *o = user;
    (void)none_found;
    rt_task_end(&o->task, NULL, NULL);
}

static void discard_now(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    if (!image_op_refused(o))
        (void)partials_discard(o->images->loop, o->images->store.root, discard_on_done, o);
}

static struct rt_op *images_discard_partial(struct rt_images *base, const struct rt_call *call)
{
    return start_briefly(image_op_new(images_of(base), call, NULL), discard_now);
}

static const struct rt_images_ops ops = {
    .name = "oarsman",
    .pull = images_pull,
    .status = images_status,
    .list = images_list,
    .remove = images_remove,
    .mount = images_mount,
    .grant = images_grant,
    .discard_partial = images_discard_partial,
};

/* ---- what others build containers from ---- */

bool rt_images_have_blob(struct rt_images *base, const char *digest)
{
    return image_set_has_blob(&images_of(base)->store.images, digest);
}

const struct rt_image_detail *rt_images_get(struct rt_images *base, const char *image)
{
    struct stored_image *s = image_set_find(&images_of(base)->store.images, image);
    return s ? &s->detail : NULL;
}

static struct stored_image *stored_image_of(const struct rt_image_detail *detail)
{
    return container_of((struct rt_image_detail *)(uintptr_t)detail, struct stored_image, detail);
}

const struct rt_image_detail *rt_image_detail_ref(const struct rt_image_detail *detail)
{
    return &stored_image_ref(stored_image_of(detail))->detail;
}

const struct rt_image_detail *rt_image_detail_unref(const struct rt_image_detail *detail)
{
    if (detail)
        (void)stored_image_unref(stored_image_of(detail));
    return NULL;
}

void rt_images_on_pulled(struct rt_images *base, void (*fn)(void *user), void *user)
{
    struct images *m = images_of(base);
    m->pulled = fn;
    m->pulled_user = user;
}

void rt_images_on_progress(struct rt_images *base, rt_images_progress_fn fn, void *user)
{
    struct images *m = images_of(base);
    m->on_progress = fn;
    m->progress_user = user;
}

/* ---- opening and closing ---- */

static void on_store_change(void *user)
{
    struct images *m = user;
    struct image_op *o;
    while ((o = list_first(&m->waiting, struct image_op, waiting))) {
        list_remove(&o->waiting);
        rt_task_later(&o->task, o->task.step);
    }
    preload_resume(m->preload);
    images_advance(m);
}

static void images_free(struct images *m)
{
    http_system_cas_done(&m->system_cas);
    m->budget = download_budget_free(m->budget);
    (void)arena_unref(m->arena);
    (void)strv_free(m->plain_http);
    (void)preload_free(m->preload);
    (void)strv_free(m->hosts_dirs);
    free(m->containerd_content_dir);
    free(m->verifier_dir);
    free(m->unpack_path);
    free(m->puller_path);
    free(m->user_agent);
    free(m->certs_dir);
    free(m);
}

static struct rt_image_limits limits_with_defaults(const struct rt_image_limits *l)
{
    return (struct rt_image_limits){
        .layer_bytes = l->layer_bytes ? l->layer_bytes : LIMIT_IMAGE_LAYER_BYTES,
        .layer_entries = l->layer_entries ? l->layer_entries : LIMIT_IMAGE_LAYER_ENTRIES,
        .layers = l->layers ? l->layers : LIMIT_IMAGE_BLOBS,
        .config_bytes = l->config_bytes ? l->config_bytes : LIMIT_IMAGE_DEFAULT_CONFIG_BYTES,
        .min_free_bytes = l->min_free_bytes,
        .progress_timeout_ms = l->progress_timeout_ms ? l->progress_timeout_ms : LIMIT_IMAGE_PROGRESS_TIMEOUT_MS,
    };
}

int rt_images_open(struct loop *loop, const struct rt_images_opts *opts, struct rt_images **ret, struct err *err)
{
    if (opts->root[0] != '/')
        return err_set(err, -EINVAL, "image store %s: the path is not absolute", opts->root);
    struct images *m = NEW(struct images);
    m->base.ops = &ops;
    m->loop = loop;
    m->unpack_path = xstrdup(opts->unpack_path);
    m->puller_path = helper_path(opts->unpack_path, "oarsman-pull");
    m->user_agent = xstrdup(str_or(opts->user_agent, "oarsman/" OARSMAN_VERSION));
    m->system_cas = (struct http_system_cas){ .fd = -1 };
    m->certs_dir = xstrdup(opts->certs_dir);
    m->plain_http = opts->plain_http ? strv_new() : NULL;
    for (size_t i = 0; opts->plain_http && i < opts->plain_http->len; i++)
        strv_push(&m->plain_http, opts->plain_http->items[i]);
    m->hosts_dirs = strv_new();
    for (size_t i = 0; opts->hosts_dirs && i < opts->hosts_dirs->len; i++)
        strv_push(&m->hosts_dirs, opts->hosts_dirs->items[i]);
    m->containerd_content_dir = xstrdup(opts->containerd_content_dir);
    m->verifier_dir = xstrdup(opts->verifier_dir);
    m->pull_memory_bytes = opts->pull_memory_bytes ? opts->pull_memory_bytes : 64 * MIB;
    m->budget = download_budget_new(m->pull_memory_bytes);
    m->slots = pull_slots_for(sysconf(_SC_NPROCESSORS_ONLN));
    m->limits = limits_with_defaults(&opts->limits);
    m->warn = opts->warn;
    rt_lane_init_shared(&m->pull_lane, &m->pull_shares, opts->pulls_max);
    rate_limit_init(&m->pull_rate, opts->pulls_per_second, opts->pulls_burst, clock_boot_ms());
    list_init(&m->pulls);
    list_init(&m->loads);
    list_init(&m->operations);
    list_init(&m->waiting);
    const struct rt_platform native = rt_platform_native();
    const struct rt_platform *platforms = opts->platforms_len ? opts->platforms : &native;
    size_t platforms_len = opts->platforms_len ? opts->platforms_len : 1;
    m->arena = arena_new(64 * KIB);
    m->platforms = platform_order_of(platforms, platforms_len, false, m->arena);
    m->wasm_first = platform_order_of(platforms, platforms_len, true, m->arena);
    m->read_only = opts->read_only;
    m->local_modules = opts->local_modules;
    AUTO(free) char *reader_path = helper_path(opts->unpack_path, "oarsman-manifest");
    int rc = store_open(&m->store, loop, opts->root, reader_path, opts->read_only, on_store_change, m, err);
    unpack_memory_init(&m->store.unpack_memory, m->pull_memory_bytes);
    if (rc == 0 && (rc = store_format_set(&m->store, opts->layer_format, err)) < 0)
        store_close(&m->store);
    if (rc < 0) {
        images_free(m);
        return rc;
    }
    *ret = &m->base;
    return 0;
}

struct rt_images *rt_images_close(struct rt_images *base)
{
    if (!base)
        return NULL;
    struct images *m = images_of(base);
    struct err err = ERR_INIT;
    struct image_op *o;
    preload_stop(m->preload);
    images_abort_loads(m);
    images_abort_pulls(m);
    worker_drain(m->loop); /* removals being written end in the ordinary way */
    (void)err_set(&err, -ECANCELED, "the image service is closed");
    while ((o = list_first(&m->operations, struct image_op, node)))
        rt_task_end(&o->task, &err, NULL);
    store_close(&m->store);
    images_free(m);
    return NULL;
}
