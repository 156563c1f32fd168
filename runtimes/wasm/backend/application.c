/* SPDX-License-Identifier: Apache-2.0 */
/* application.c - reads the description of a Spin application on a worker, and finds the modules that it names. */
#include <errno.h>
#include <fcntl.h>

#include "backend_private.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "images/image.h"

/* The job owns or references all its inputs, because the bundle may be freed while it runs. */
struct application_job {
    struct arena *arena; /* It holds the job and its inputs. */
    const struct rt_image_detail *detail;
    const char *compile, *description;
    struct rt_strings env, volumes;
    struct application result;
    application_fn done; /* It is NULL once the job is cancelled. */
    void *user;
};

const struct wasm_layer *application_layer(const struct wasm_image *image, const char *digest)
{
    if (!digest)
        return NULL;
    for (size_t i = 0; i < image->layers_len; i++)
        if (str_eq(image->layers[i].digest, digest) && image->layers[i].blob_path)
            return &image->layers[i];
    return NULL;
}

static int find_in_image(const struct application_job *job, const struct wasm_image *image, const char *path,
                         struct wasm_file *ret, struct err *err)
{
    AUTO(free) char *clean = path_clean(path);

    for (size_t i = 0; i < job->volumes.len; i++)
        if (path_is_within(clean, job->volumes.items[i]))
            return err_set(err, -EOPNOTSUPP, "%s must come from the image, but a volume is mounted at %s", clean,
                           job->volumes.items[i]);
    return wasm_image_find(image, path, job->result.arena, ret, err);
}

static int read_manifest(struct application_job *job, const struct wasm_image *image, struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_SPIN_DESCRIPTION_BYTES + 1);
    AUTO(close) int fd = -1;
    const char *const argv[] = { job->compile, "--toml-to-json", NULL };
    const struct filter converter = { .argv = argv, .deadline_ms = LIMIT_SPIN_TOML_MS };
    struct wasm_file file = { .path = NULL };

    if (find_in_image(job, image, WASM_SPIN_MANIFEST, &file, err) < 0)
        return err->code;
    if (layer_file_open(file.layer, file.path, &fd, err) < 0)
        return err->code;
    if (filter_run(&converter, fd, &json, err) < 0)
        return err_wrap(err, WASM_SPIN_MANIFEST);
    if (spin_read_manifest(buf_str(&json), json.len, &job->env, job->result.arena, &job->result.spin, err) < 0)
        return err_wrap(err, WASM_SPIN_MANIFEST);
    return 0;
}

static int read_locked(struct application_job *job, struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_SPIN_DESCRIPTION_BYTES);

    if (file_read(AT_FDCWD, job->description, &json, err) < 0)
        return err_wrap(err, "the application's description");
    return spin_read(buf_str(&json), json.len, &job->env, job->result.arena, &job->result.spin, err);
}

static int find_module(const struct application_job *job, const struct wasm_image *image,
                       const struct spin_content *module, struct wasm_file *ret, struct err *err)
{
    const struct wasm_layer *layer = application_layer(image, module->digest);

    if (module->path)
        return find_in_image(job, image, module->path, ret, err);
    if (!layer)
        return err_set(err, -EINVAL, "its module is in none of the image's layers");
    *ret = (struct wasm_file){ .path = layer->blob_path, .identity = layer->digest };
    return 0;
}

static int application_read(void *user, struct err *err)
{
    struct application_job *job = user;
    struct application *a = &job->result;
    struct wasm_image image;

    if (wasm_image_of(job->detail, job->arena, &image, err) < 0)
        return err->code;
    if ((job->description ? read_locked(job, err) : read_manifest(job, &image, err)) < 0)
        return err->code;
    for (size_t i = 0; i < a->spin.app.parts.len; i++)
        if (find_module(job, &image, &a->spin.assets[i].module, &a->modules[i], err) < 0)
            return err_wrap(err, "component %s", a->spin.parts[i].id);
    return 0;
}

static void application_job_run(void *user)
{
    struct application_job *job = user;
    struct err err = ERR_INIT;
    const int r = fiber_run_on_worker(job->description ? WORKER_RUNTIME : WORKER_DISK, application_read, job, &err);

    if (job->done)
        job->done(job->user, r < 0 ? &err : NULL, &job->result);
    (void)arena_unref(job->result.arena);
    (void)rt_image_detail_unref(job->detail);
    (void)arena_unref(job->arena);
}

struct application_job *application_load(struct loop *loop, const struct application_input *in, application_fn done,
                                         void *user)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct application_job *job = ARENA_NEW(arena, struct application_job);

    job->arena = arena;
    job->detail = rt_image_detail_ref(in->detail);
    job->compile = arena_strdup(arena, in->compile);
    job->description = arena_strdup(arena, in->description);
    job->env = rt_strings_copy(arena, &in->env);
    job->volumes = rt_strings_copy(arena, &in->volumes);
    job->result.arena = arena_new(LIMIT_SPIN_MEMORY_BYTES);
    job->done = done;
    job->user = user;
    fiber_spawn(NULL, loop, "Spin application", application_job_run, job);
    return job;
}

void application_cancel(struct application_job *job)
{
    job->done = NULL;
}
