/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Images from a file: an OCI layout (a directory, or a tar of one) or an archive of `docker save`.
 * A tar is looked into by the unpacker, like any layer: the reader of archives never runs in this
 * process. Then each image in it is pulled from the directory, one after the other.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "images.h"

/* index.json of a layout is an image_document. */
#define SAVED_IMAGE_FIELDS(F)                               \
    F(value, const char *, config, "Config", JSON_REQUIRED) \
    F(values, const char *, repo_tags, "RepoTags", 0)       \
    F(values, const char *, layers, "Layers", 0)
JSON_STRUCT(saved_image, SAVED_IMAGE_FIELDS);
JSON_TYPE(saved_image, SAVED_IMAGE_FIELDS);

struct saved_images {
    const struct saved_image *items;
    size_t len;
};
static const struct json_type saved_images_type = {
    .name = "saved_images",
    .shape = JSON_SEQUENCE,
    .size = sizeof(struct saved_images),
    .elem = &saved_image_type,
    .elem_size = sizeof(struct saved_image),
};

struct load {
    struct list node;
    struct images *images;
    struct image_op *op;     /* NULL: cancelled */
    const char *path, *name; /* in the arena */
    char *temp_dir;          /* NULL: path is a directory */
    int dir_fd;
    bool with_digests;
    struct load_opening *opening; /* It is NULL unless a worker is opening a file. */
    struct layer unpack;
    struct doc doc;
    struct arena *arena;
    struct image_document layout;
    struct saved_images saved;
    size_t next;
    struct pull *pull;
    char **names; /* of the image that is coming */
    struct load_result {
        struct stored_image *image;
        char **names;
    } * results;
    size_t results_len, results_cap;
};

struct load_opening {
    struct work work;
    struct load *load; /* It is NULL after a cancellation. */
    struct loop *loop;
    const char *path;
    int fd;
    bool is_directory;
};

static void load_free(struct load *l)
{
    if (l->opening)
        l->opening->load = NULL;
    list_remove(&l->node);
    doc_done(&l->doc);
    if (l->temp_dir)
        discard_tree(l->images->loop, l->temp_dir);
    close_on_worker(l->images->loop, l->dir_fd);
    for (size_t i = 0; i < l->results_len; i++) {
        (void)stored_image_unref(l->results[i].image);
        (void)strv_free(l->results[i].names);
    }
    free(l->results);
    (void)strv_free(l->names);
    (void)arena_unref(l->arena);
    free(l->temp_dir);
    free(l);
}

static void load_end(struct load *l, const struct err *failed)
{
    struct image_op *o = l->op;
    struct err err = ERR_INIT;
    if (failed) {
        err_copy(&err, failed);
        (void)err_wrap(&err, "failed to load %s", l->path);
    }
    struct rt_loaded *items = xcalloc(l->results_len ? l->results_len : 1, sizeof(*items));
    for (size_t i = 0; i < l->results_len; i++) {
        char **names = l->results[i].names;
        items[i] =
            (struct rt_loaded){ l->results[i].image->detail.image, { (const char *const *)names, strv_len(names) } };
    }
    struct rt_loaded_list list = { items, l->results_len };
    if (o) {
        o->leave = NULL;
        rt_task_end(&o->task, failed ? &err : NULL, failed ? NULL : &list);
    }
    free(items);
    load_free(l);
}

static void next_image(struct load *l);

static void load_on_pulled(void *user, const struct err *failed, struct stored_image *image)
{
    struct load *l = user;
    l->pull = NULL;
    if (failed || !l->op) { /* or cancelled when it was too late for this one */
        load_end(l, failed);
        return;
    }
    l->results = xgrow(l->results, &l->results_cap, l->results_len + 1, sizeof(*l->results));
    l->results[l->results_len++] = (struct load_result){ stored_image_ref(image), TAKE_PTR(l->names) };
    next_image(l);
}

static void load_on_progress(void *user, const struct rt_pull_progress *p)
{
    struct load *l = user;
    if (l->op && l->op->progress)
        l->op->progress(l->op->task.call.user, p);
}

static void add_tag(char ***tags, const char *name)
{
    struct rt_image_ref ref;
    char text[RT_IMAGE_REF_TEXT_MAX];
    if (str_empty(name) || rt_image_ref_parse(name, &ref, NULL) < 0 || ref.digest[0])
        return;
    rt_image_ref_text(&ref, text);
    strv_push(tags, text);
}

static void next_image(struct load *l)
{
    struct images *m = l->images;
    size_t i = l->next++, len = l->saved.len + l->layout.manifests.len;
    const char *tag = NULL; /* that the archive says alone */
    struct err err = ERR_INIT;
    char repository[RT_IMAGE_REF_TEXT_MAX];
    struct rt_image_ref ref;
    struct pull_parts parts;
    struct pull_opts opts = {
        .store = &m->store,
        .slots = &m->slots,
        .unpack_path = m->unpack_path,
        .limits = &m->limits,
        .platforms = m->platforms,
        .dir_fd = l->dir_fd,
        .for_files = true, /* its purpose is not known yet */
        .verifier_dir = m->verifier_dir,
    };
    if (l->name && len != 1)
        (void)err_set(&err, -EINVAL, "it holds %zu images: the name %s can be given to only one", len, l->name);
    if (err.code || i >= len) {
        load_end(l, err.code ? &err : NULL);
        return;
    }
    (void)strv_free(l->names);
    l->names = strv_new();
    if (l->saved.len) {
        const struct saved_image *s = &l->saved.items[i];
        parts = (struct pull_parts){ s->config, s->layers.items, s->layers.len };
        opts.parts = &parts;
        for (size_t k = 0; k < s->repo_tags.len; k++)
            add_tag(&l->names, s->repo_tags.items[k]);
    } else {
        const struct image_descriptor *d = &l->layout.manifests.items[i];
        opts.document = d->digest;
        tag = layout_name(d);
        if (tag && strpbrk(tag, ":/")) {
            add_tag(&l->names, tag);
            if (rt_image_ref_parse(tag, &ref, NULL) == 0 && (l->with_digests || ref.digest[0])) {
                rt_image_ref_name(&ref, repository);
                opts.name = repository;
            }
            tag = NULL;
        }
    }
    if (l->name) { /* of "oci:folder:1.0" tools keep the "1.0" */
        bool tagged = strpbrk(str_or(strrchr(l->name, '/'), l->name), ":@");
        AUTO(free) char *given = tag && !tagged ? xasprintf("%s:%s", l->name, tag) : xstrdup(l->name);
        add_tag(&l->names, given);
    }
    opts.tags = l->names;
    l->pull = pull_new(&opts, load_on_progress, load_on_pulled, l);
    pull_start(l->pull);
}

/* ---- what is in the directory ---- */

static void read_list(struct load *l, const char *file, doc_done_fn fn)
{
    struct err err = ERR_INIT;
    struct doc_opts opts = {
        .loop = l->images->loop,
        .dir_fd = l->dir_fd,
        .source = file,
        .max_bytes = LIMIT_IMAGE_MANIFEST_BYTES,
    };
    if (doc_start(&l->doc, &opts, fn, &err) < 0)
        load_end(l, &err);
}

static void load_on_saved(struct doc *d, const struct err *failed)
{
    struct load *l = container_of(d, struct load, doc);
    struct err err = ERR_INIT;
    if (failed && failed->code == -ENOENT)
        (void)err_set(&err, -EINVAL,
                      "it is neither an OCI layout (index.json) nor an archive of docker save "
                      "(manifest.json)");
    else if (failed)
        err_copy(&err, failed);
    else if (json_decode(&saved_images_type, d->data.data ? d->data.data : "", d->data.len, JSON_LIKE_GO, l->arena,
                         &l->saved, &err) < 0)
        (void)err_wrap(&err, "manifest.json");
    if (err.code)
        load_end(l, &err);
    else
        next_image(l);
}

static void on_layout(struct doc *d, const struct err *failed)
{
    struct load *l = container_of(d, struct load, doc);
    struct err err = ERR_INIT;
    if (failed && failed->code == -ENOENT) {
        read_list(l, "manifest.json", load_on_saved);
        return;
    }
    if (failed)
        err_copy(&err, failed);
    else if (manifest_decode(d->data.data ? d->data.data : "", d->data.len, l->arena, &l->layout, &err) == 0 &&
             !manifest_is_index(&l->layout))
        (void)err_set(&err, -EINVAL, "it lists no images");
    if (!err.code && layout_for_us(&l->layout, l->images->platforms, l->arena, &l->layout, &err) == 0) {
        next_image(l);
        return;
    }
    (void)err_wrap(&err, "index.json");
    load_end(l, &err);
}

static void load_open(struct load *l, const char *path);

static void load_on_unpacked(struct layer *unpack, const struct err *failed)
{
    struct load *l = container_of(unpack, struct load, unpack);
    if (failed || !l->op) {
        load_end(l, failed);
        return;
    }
    AUTO(free) char *dir = xasprintf("%s/fs", l->temp_dir);
    load_open(l, dir);
}

static void load_unpack(struct load *l, int fd)
{
    struct err err = ERR_INIT;
    l->temp_dir = store_temp_path(&l->images->store, &err);
    struct layer_opts opts = {
        .loop = l->images->loop,
        .unpack_path = l->images->unpack_path,
        .limits = l->images->limits,
        .memory = &l->images->store.unpack_memory,
        .image = l,
        .in_fd = fd,
        .use_zlib = true, /* No diff ID would reveal wrong output from ISA-L. */
        .temp_dir = l->temp_dir,
    };
    if (!l->temp_dir || layer_start(&l->unpack, &opts, load_on_unpacked, &err) < 0) {
        load_end(l, &err);
        return;
    }
    layer_set_below(&l->unpack, NULL, 0);
    layer_verified(&l->unpack);
}

static int load_run_open(void *request, struct err *err)
{
    struct load_opening *o = request;
    struct stat st;
    o->fd = file_open_input(AT_FDCWD, o->path);
    if (o->fd < 0 || fstat(o->fd, &st) < 0)
        return err_errno(err, errno, "open");
    o->is_directory = S_ISDIR(st.st_mode);
    return 0;
}

static void load_on_opened(void *user, const struct err *failed)
{
    struct load_opening *o = user;
    struct load *l = o->load;
    if (l)
        l->opening = NULL;
    if (l && failed) {
        load_end(l, failed);
    } else if (l && o->is_directory) {
        l->dir_fd = TAKE_FD(o->fd);
        read_list(l, "index.json", on_layout);
    } else if (l) {
        load_unpack(l, o->fd);
    }
    close_on_worker(o->loop, o->fd);
}

static void load_open(struct load *l, const char *path)
{
    struct load_opening *o = l->opening = work_new(sizeof(*o));
    o->load = l;
    o->loop = l->images->loop;
    o->path = arena_strdup(o->work.arena, path);
    work_start(&o->work, o->loop, WORKER_DISK, load_run_open, load_on_opened, o);
}

static void load_begin(struct rt_task *t)
{
    struct image_op *o = container_of(t, struct image_op, task);
    struct load *l = o->owner;
    if (!image_op_must_wait(o, load_begin))
        load_open(l, l->path);
}

static void load_leave(struct image_op *o)
{
    struct load *l = o->owner;
    l->op = NULL;
    if (l->unpack.work)
        layer_cancel(&l->unpack);
    else if (l->pull)
        pull_cancel(l->pull);
    else
        load_free(l);
}

struct rt_op *rt_images_load(struct rt_images *base, const struct rt_load_request *req, const struct rt_call *call)
{
    struct images *m = container_of(base, struct images, base);
    struct image_op *o = image_op_new(m, call, req->path);
    struct err err = ERR_INIT;
    struct rt_image_ref ref;
    if (image_op_refused(o))
        return &o->task.op;
    if (req->name && rt_image_ref_parse(req->name, &ref, &err) < 0) {
        image_op_fail_later(o, &err);
        return &o->task.op;
    }
    struct load *l = NEW(struct load);
    l->images = m;
    l->op = o;
    l->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    l->path = arena_strdup(l->arena, req->path);
    l->name = arena_strdup(l->arena, req->name);
    l->dir_fd = -1;
    l->with_digests = req->with_digests;
    list_push_back(&m->loads, &l->node);
    o->owner = l;
    o->progress = req->progress;
    o->leave = load_leave;
    rt_task_start(&o->task, NULL, load_begin);
    return &o->task.op;
}

void load_advance(struct images *m)
{
    struct load *l;
    list_each(l, &m->loads, struct load, node)
        if (l->pull)
            pull_advance(l->pull);
}

void images_abort_loads(struct images *m)
{
    struct load *l;
    while ((l = list_first(&m->loads, struct load, node))) {
        if (l->op)
            l->op->leave = NULL;
        if (l->pull)
            pull_abort(l->pull);
        layer_abort(&l->unpack);
        load_free(l);
    }
}
