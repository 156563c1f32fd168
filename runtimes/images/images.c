/* SPDX-License-Identifier: Apache-2.0 */
#include "images.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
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
    struct image_op *o = image_op_of(t);

    list_remove(&o->node);
    shared_pull_detach(o);
    free(o->text);
    free(o->name);
    free(o);
}

struct image_op *image_op_new(struct images *images, const struct rt_call *call, const char *text)
{
    struct image_op *o = NEW(struct image_op);

    (void)rt_task_init(&o->task, images->loop, call, 0, image_op_free);
    o->images = images;
    o->text = xstrdup(text);
    list_push_back(&images->operations, &o->node);
    return o;
}

struct rt_op *image_op_run(struct image_op *o, rt_task_body_fn body)
{
    rt_task_run(&o->task, NULL, body);
    return &o->task.op;
}

/* It is short, and must not be left half done. So it has neither a deadline nor a cancellation. */
static struct rt_op *image_op_run_to_end(struct image_op *o, rt_task_body_fn body)
{
    o->task.op.cancel = NULL;
    loop_timer_stop(&o->task.deadline);
    return image_op_run(o, body);
}

static int refusal_run(struct rt_task *t, struct err *err)
{
    err_copy(err, &image_op_of(t)->err);
    return err->code;
}

struct rt_op *image_op_refuse(struct image_op *o)
{
    return image_op_run(o, refusal_run);
}

/* After an early report, the caller may be gone. */
void image_op_report_progress(void *op, const struct rt_pull_progress *progress)
{
    const struct image_op *o = op;

    if (o->progress && !o->task.reported)
        o->progress(o->task.call.user, progress);
}

int images_check_writable(const struct images *m, struct err *err)
{
    return m->read_only ? err_set(err, -EROFS, "the image store is opened for reading only") : 0;
}

int images_check_local(const struct images *m, const char *image, struct err *err)
{
    if (m->local_modules || !rt_image_ref_local(image))
        return 0;
    return err_set_reason(err, -EPERM, "InvalidImageName",
                          "\"%s\" names a file of the node: wasm.localModules "
                          "(--wasm-local-modules) does not allow that here",
                          image);
}

struct pull_opts images_pull_opts(struct images *m)
{
    return (struct pull_opts){
        .store = &m->store,
        .slots = &m->slots,
        .unpack_path = m->unpack_path,
        .verifier_dir = m->verifier_dir,
        .limits = &m->limits,
        .platforms = m->platforms,
        .dir_fd = -1,
    };
}

/* image may be NULL. The store's images change only after a wait, so they outlast the report. */
static int image_op_succeed(struct image_op *o, const struct stored_image *image)
{
    return rt_task_succeed(&o->task, image ? &image->detail.image : NULL);
}

/* Sets *ret to a reference to the operation's image, which it is about to use or change. */
static int image_op_find(struct image_op *o, struct stored_image **ret, struct err *err)
{
    int r = images_check_writable(o->images, err);
    if (r < 0)
        return r;
    r = store_refresh(&o->images->store, err);
    if (r < 0)
        return r;

    struct stored_image *image = image_set_find(&o->images->store.images, o->text);
    if (!image) {
        (void)err_set(err, -ENOENT, "%s: no such image", o->text);
        return -ENOENT;
    }
    *ret = stored_image_ref(image);
    return 0;
}

/* ---- operations that change nothing ---- */

static int status_run(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    struct images *m = o->images;
    struct rt_image_ref ref;

    /* Every container start begins here, so none overtakes the archives that were there at the agent's start. */
    int r = images_check_local(m, o->text, err);
    if (r == 0)
        r = store_refresh(&m->store, err);
    while (r == 0 && preload_delays(m->preload, o->text))
        r = store_wait(&m->store, err);
    if (r < 0)
        return r;

    struct stored_image *image = image_set_find(&m->store.images, o->text);
    if (!image && !rt_image_ref_local(o->text))
        return rt_image_ref_parse(o->text, &ref, err);
    return image_op_succeed(o, image);
}

static struct rt_op *images_status(struct rt_images *base, const char *image, const struct rt_call *call)
{
    return image_op_run(image_op_new(images_of(base), call, image), status_run);
}

static int list_run(struct rt_task *t, struct err *err)
{
    struct store *s = &image_op_of(t)->images->store;

    const int r = store_refresh(s, err);
    if (r < 0)
        return r;

    AUTO(free) struct rt_image *items = xcalloc(s->images.len + 1, sizeof(*items));
    for (size_t i = 0; i < s->images.len; i++)
        items[i] = s->images.items[i]->detail.image;
    return rt_task_succeed(t, &(struct rt_image_list){ items, s->images.len });
}

static struct rt_op *images_list(struct rt_images *base, const struct rt_call *call)
{
    return image_op_run(image_op_new(images_of(base), call, NULL), list_run);
}

/* ---- mounting ---- */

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
    const struct image_op *op;
    const struct rt_image_detail *image;
    const char *temp_dir; /* of an artifact's files; NULL: the disk has not allowed creating a scratch directory */
};

static int mount_on_worker(void *request, struct err *err)
{
    const struct mounting *m = request;
    const struct rt_image_detail *image = m->image;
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

static int mount_run(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    AUTO(stored_image_unref) struct stored_image *image = NULL;

    const int r = image_op_find(o, &image, err);
    if (r < 0)
        return r;

    AUTO(free) char *temp_dir = store_temp_path(&o->images->store, NULL);
    return fiber_run_on_worker(WORKER_RUNTIME, mount_on_worker, &(struct mounting){ o, &image->detail, temp_dir }, err);
}

static struct rt_op *images_mount(struct rt_images *base, const char *image, const char *target,
                                  const struct rt_ids *users, const struct rt_call *call)
{
    struct image_op *o = image_op_new(images_of(base), call, image);
    o->users = *users;
    o->name = xstrdup(target);
    return image_op_run_to_end(o, mount_run);
}

/* ---- changes of the index ---- */

/* Takes the result of a change, and reports what remains of the image. */
static int image_op_end_change(struct image_op *o, int r, const char *id, struct err *err)
{
    if (r == -EBUSY) /* The store says that of an image that is mounted. */
        return err_set(err, -EBUSY, "image \"%s\" is in use by a container", o->text);
    if (r < 0)
        return r;
    return image_op_succeed(o, image_set_find(&o->images->store.images, id));
}

static int removal_run(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    AUTO(stored_image_unref) struct stored_image *image = NULL;

    int r = image_op_find(o, &image, err);
    if (r < 0)
        return r == -ENOENT ? 0 : r;

    r = store_remove(&o->images->store, image->record.id, err);
    return image_op_end_change(o, r, image->record.id, err);
}

static struct rt_op *images_remove(struct rt_images *base, const char *image, const struct rt_call *call)
{
    return image_op_run_to_end(image_op_new(images_of(base), call, image), removal_run);
}

static int tag_run(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    AUTO(stored_image_unref) struct stored_image *image = NULL;
    char *tags[] = { o->name, NULL }, *digests[] = { NULL };

    int r = image_op_find(o, &image, err);
    if (r < 0)
        return r;

    AUTO(stored_image_unref)
    struct stored_image *tagged = stored_image_renamed(image, tags, digests, image->record.unsynced_boot);
    r = store_add(&o->images->store, tagged, err);
    return image_op_end_change(o, r, image->record.id, err);
}

struct rt_op *rt_images_tag(struct rt_images *images, const char *image, const char *name, const struct rt_call *call)
{
    struct image_op *o = image_op_new(images_of(images), call, image);
    struct rt_image_ref ref;
    char text[RT_IMAGE_REF_TEXT_MAX];

    if (rt_image_ref_parse(name, &ref, &o->err) == 0 && ref.digest[0])
        (void)err_set(&o->err, -EINVAL, "%s: a digest cannot be used as an image name", name);
    if (o->err.code)
        return image_op_refuse(o);

    rt_image_ref_text(&ref, text);
    o->name = xstrdup(text);
    return image_op_run_to_end(o, tag_run);
}

static int untag_run(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    AUTO(stored_image_unref) struct stored_image *image = NULL;
    char text[RT_IMAGE_REF_TEXT_MAX];

    int r = image_op_find(o, &image, err);
    if (r < 0)
        return r;

    const char *name = image_full_name(o->text, text);
    const struct rt_strings *tags = &image->detail.image.repo_tags;
    if (name && stored_image_has_name(image, name))
        r = store_untag(&o->images->store, name, err);
    else if (tags->len <= 1) /* It is named by its ID. */
        r = store_remove(&o->images->store, image->record.id, err);
    else
        r = err_set(err, -EINVAL, "image %.19s has %zu names, including %s: remove them one by one", image->record.id,
                    tags->len, tags->items[0]);
    return image_op_end_change(o, r, image->record.id, err);
}

struct rt_op *rt_images_untag(struct rt_images *images, const char *image, const struct rt_call *call)
{
    return image_op_run_to_end(image_op_new(images_of(images), call, image), untag_run);
}

struct grant_request {
    struct store *store;
    const struct stored_image *image;
    const struct rt_strings *grants;
};

/* If the write fails, a later check finds the same grants missing. */
static void write_grants(void *user)
{
    const struct grant_request *request = user;
    AUTO(strv_free) char **grants = strv_new();
    struct err ignored = ERR_INIT;

    for (size_t i = 0; i < request->grants->len; i++)
        strv_push(&grants, request->grants->items[i]);

    AUTO(stored_image_unref) struct stored_image *amendment = stored_image_amendment(request->image, grants, NULL);
    (void)store_add(request->store, amendment, &ignored);
}

static void images_grant(struct rt_images *base, const char *id, const struct rt_strings *grants)
{
    struct images *m = images_of(base);
    struct grant_request request = { &m->store, image_set_find(&m->store.images, id), grants };

    if (request.image && !m->read_only)
        fiber_spawn(&m->store.fibers, m->loop, "image grants", write_grants, &request);
}

static int discard_partial_run(struct rt_task *t, struct err *err)
{
    const struct images *m = image_op_of(t)->images;
    const int r = images_check_writable(m, err);

    if (r == 0)
        (void)partials_discard(m->store.root);
    return r;
}

static struct rt_op *images_discard_partial(struct rt_images *base, const struct rt_call *call)
{
    return image_op_run_to_end(image_op_new(images_of(base), call, NULL), discard_partial_run);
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

static void images_free(struct images *m)
{
    http_system_cas_done(&m->system_cas);
    m->budget = download_budget_free(m->budget);
    (void)arena_unref(m->arena);
    (void)strv_free(m->plain_http);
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
    list_init(&m->operations);
    const struct rt_platform native = rt_platform_native();
    const struct rt_platform *platforms = opts->platforms_len ? opts->platforms : &native;
    size_t platforms_len = opts->platforms_len ? opts->platforms_len : 1;
    m->arena = arena_new(64 * KIB);
    m->platforms = platform_order_of(platforms, platforms_len, false, m->arena);
    m->wasm_first = platform_order_of(platforms, platforms_len, true, m->arena);
    m->read_only = opts->read_only;
    m->local_modules = opts->local_modules;
    AUTO(free) char *reader_path = helper_path(opts->unpack_path, "oarsman-manifest");
    int rc = store_open(&m->store, loop, opts->root, reader_path, opts->read_only, err);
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
    struct image_op *o;

    m->preload = preload_free(m->preload);
    while (!list_empty(&m->operations) || !list_empty(&m->pulls)) {
        list_each(o, &m->operations, struct image_op, node) /* A callback may have started another one. */
            rt_op_cancel(&o->task.op);
        (void)loop_once(m->loop, -1);
    }
    store_close(&m->store);
    images_free(m);
    return NULL;
}
