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
#include "images.h"
#include "registry/fetch.h"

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
    struct image_op *op;
    struct images *images;
    char *temp_dir; /* NULL: the path is a directory */
    int dir_fd;
    struct arena *arena;
    struct image_document layout;
    struct saved_images saved;

    /* These three have one entry for each image that has been loaded. */
    struct image_set loaded;
    char ***names;
    struct rt_loaded *results;
};

static void image_load_done(struct load *l)
{
    discard_tree(l->images->loop, l->temp_dir);
    close_on_worker(l->images->loop, l->dir_fd);
    for (size_t i = 0; i < l->loaded.len; i++)
        (void)strv_free(l->names[i]);
    free(l->names);
    free(l->results);
    image_set_done(&l->loaded);
    (void)arena_unref(l->arena);
    free(l->temp_dir);
}
DEFINE_CLEANUP_DONE(struct load, image_load_done)

/* ---- the directory ---- */

struct input {
    const char *path;
    int fd;
    bool is_directory;
};

static int input_open(void *job, struct err *err)
{
    struct input *in = job;
    AUTO(close) int fd = file_open_input(AT_FDCWD, in->path);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return err_errno(err, errno, "open");
    in->fd = TAKE_FD(fd);
    in->is_directory = S_ISDIR(st.st_mode);
    return 0;
}

static int load_unpack(struct load *l, int fd_taken, struct err *err)
{
    AUTO(close) int fd = fd_taken;
    AUTO(unpacker_free) struct unpacker *unpacker = NULL;
    struct unpacker_result result;

    l->temp_dir = store_temp_path(&l->images->store, err);
    if (!l->temp_dir)
        return err->code;

    const struct unpacker_opts opts = {
        .unpack_path = l->images->unpack_path,
        .limits = l->images->limits,
        .memory = &l->images->store.unpack_memory,
        .image = l,
        .in_fd = TAKE_FD(fd),
        .use_zlib = true, /* No diff ID would reveal wrong output from ISA-L. */
        .temp_dir = l->temp_dir,
    };
    const int r = unpacker_new(l->images->loop, &opts, &unpacker, err);
    if (r < 0)
        return r;
    unpacker_set_below(unpacker, NULL, 0);
    unpacker_set_verified(unpacker);
    return unpacker_run(unpacker, &result, err);
}

/* Opens the directory, or else unpacks the file into one. */
static int load_open(struct load *l, const char *path, struct err *err)
{
    struct input in = { .path = path };

    int r = fiber_run_on_worker(WORKER_DISK, input_open, &in, err);
    if (r < 0)
        return r;

    if (!in.is_directory) {
        r = load_unpack(l, in.fd, err);
        if (r < 0)
            return r;
        in.path = arena_printf(l->arena, "%s/fs", l->temp_dir);
        r = fiber_run_on_worker(WORKER_DISK, input_open, &in, err);
        if (r < 0)
            return r;
    }
    l->dir_fd = in.fd;
    return 0;
}

/* ---- its list of images ---- */

static int load_read_file(const struct load *l, const char *name, struct doc *d, struct err *err)
{
    const struct doc_opts opts = { .dir_fd = l->dir_fd, .source = name, .max_bytes = LIMIT_IMAGE_MANIFEST_BYTES };

    return doc_fetch(d, &opts, err);
}

static int load_read_saved(struct load *l, struct err *err)
{
    AUTO(doc_done) struct doc d = { .arena = NULL };

    const int r = load_read_file(l, "manifest.json", &d, err);
    if (r == -ENOENT)
        return err_set(err, -EINVAL,
                       "it is neither an OCI layout (index.json) nor an archive of docker save (manifest.json)");
    if (r < 0)
        return r;
    if (json_decode(&saved_images_type, buf_str(&d.data), d.data.len, JSON_LIKE_GO, l->arena, &l->saved, err) < 0)
        return err_wrap(err, "manifest.json");
    return 0;
}

static int load_decode_layout(struct load *l, const struct buf *data, struct err *err)
{
    const int r = manifest_decode(buf_str(data), data->len, l->arena, &l->layout, err);

    if (r < 0)
        return r;
    if (!manifest_is_index(&l->layout))
        return err_set(err, -EINVAL, "it lists no images");
    return layout_for_us(&l->layout, l->images->platforms, l->arena, &l->layout, err);
}

static int load_read_list(struct load *l, struct err *err)
{
    AUTO(doc_done) struct doc d = { .arena = NULL };

    const int r = load_read_file(l, "index.json", &d, err);
    if (r == -ENOENT) {
        err_clear(err);
        return load_read_saved(l, err);
    }
    if (r < 0 || load_decode_layout(l, &d.data, err) < 0)
        return err_wrap(err, "index.json");
    return 0;
}

/* ---- the images ---- */

static void add_tag(char ***tags, const char *name)
{
    struct rt_image_ref ref;
    char text[RT_IMAGE_REF_TEXT_MAX];
    if (str_empty(name) || rt_image_ref_parse(name, &ref, NULL) < 0 || ref.digest[0])
        return;
    rt_image_ref_text(&ref, text);
    strv_push(tags, text);
}

/* Adds the name that the caller gives. tag is one that the archive has without a repository, or NULL: of "oci:dir:1.0",
 * tools keep only the "1.0". */
static void add_given_name(char ***names, const char *name, const char *tag)
{
    if (!name)
        return;

    const bool has_tag = strpbrk(str_or(strrchr(name, '/'), name), ":@");
    AUTO(free) char *given = tag && !has_tag ? xasprintf("%s:%s", name, tag) : xstrdup(name);
    add_tag(names, given);
}

static int load_pull(struct load *l, struct pull_opts *opts, char **names_taken, struct err *err)
{
    AUTO(strv_free) char **names = names_taken;
    struct stored_image *image;

    opts->dir_fd = l->dir_fd;
    opts->tags = names;
    opts->for_files = true; /* Its purpose is not known yet. */
    opts->on_progress = image_op_report_progress;
    opts->user = l->op;
    const int r = pull_image(opts, &image, err);
    if (r < 0)
        return r;

    const size_t i = l->loaded.len++;
    l->loaded.items[i] = image;
    l->results[i] = (struct rt_loaded){ image->detail.image, { (const char *const *)names, strv_len(names) } };
    l->names[i] = TAKE_PTR(names);
    return 0;
}

static int load_saved_image(struct load *l, const struct saved_image *saved, struct err *err)
{
    const struct pull_parts parts = { saved->config, saved->layers.items, saved->layers.len };
    struct pull_opts opts = images_pull_opts(l->images);
    char **names = strv_new();

    for (size_t i = 0; i < saved->repo_tags.len; i++)
        add_tag(&names, saved->repo_tags.items[i]);
    add_given_name(&names, l->op->name, NULL);
    opts.parts = &parts;
    return load_pull(l, &opts, names, err);
}

static int load_layout_image(struct load *l, const struct image_descriptor *entry, struct err *err)
{
    const char *name = layout_name(entry);
    const bool is_reference = name && strpbrk(name, ":/");
    struct pull_opts opts = images_pull_opts(l->images);
    char **names = strv_new();
    char repository[RT_IMAGE_REF_TEXT_MAX];
    struct rt_image_ref ref;

    if (is_reference) {
        add_tag(&names, name);
        if (rt_image_ref_parse(name, &ref, NULL) == 0 && (l->op->with_digests || ref.digest[0])) {
            rt_image_ref_name(&ref, repository);
            opts.name = repository;
        }
    }
    add_given_name(&names, l->op->name, is_reference ? NULL : name);
    opts.document = entry->digest;
    return load_pull(l, &opts, names, err);
}

static int load_steps(struct load *l, struct err *err)
{
    int r = store_refresh(&l->images->store, err);
    if (r < 0)
        return r;

    r = load_open(l, l->op->text, err);
    if (r < 0)
        return r;

    r = load_read_list(l, err);
    if (r < 0)
        return r;

    const size_t len = l->saved.len + l->layout.manifests.len;
    if (l->op->name && len != 1)
        return err_set(err, -EINVAL, "it holds %zu images: the name %s can be given to only one", len, l->op->name);
    l->loaded.items = xcalloc(len + 1, sizeof(struct stored_image *));
    l->names = xcalloc(len + 1, sizeof(*l->names));
    l->results = xcalloc(len + 1, sizeof(*l->results));

    for (size_t i = 0; r == 0 && i < l->saved.len; i++)
        r = load_saved_image(l, &l->saved.items[i], err);
    for (size_t i = 0; r == 0 && i < l->layout.manifests.len; i++)
        r = load_layout_image(l, &l->layout.manifests.items[i], err);
    return r;
}

static int load_run(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    AUTO(image_load_done)
    struct load l = { .op = o, .images = o->images, .dir_fd = -1, .arena = arena_new(LIMIT_JSON_ARENA_BYTES) };

    if (load_steps(&l, err) < 0)
        return err_wrap(err, "failed to load %s", o->text);
    return rt_task_succeed(t, &(struct rt_loaded_list){ l.results, l.loaded.len });
}

struct rt_op *rt_images_load(struct rt_images *base, const struct rt_load_request *req, const struct rt_call *call)
{
    struct images *m = container_of(base, struct images, base);
    struct image_op *o = image_op_new(m, call, req->path);
    struct rt_image_ref ref;

    if (images_check_writable(m, &o->err) < 0)
        return image_op_refuse(o);
    if (req->name && rt_image_ref_parse(req->name, &ref, &o->err) < 0)
        return image_op_refuse(o);

    o->name = xstrdup(req->name);
    o->with_digests = req->with_digests;
    o->progress = req->progress;
    return image_op_run(o, load_run);
}
