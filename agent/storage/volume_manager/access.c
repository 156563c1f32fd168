/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access.c - accesses prepared volumes: for a container's subPaths, hostPaths and fileKeyRef files, and for a resize.
 *
 * A request runs on a worker, or in a child process if one of its volumes is external. The causes of errors can name
 * files in a volume, so they go to the log, and not to the pod's events.
 */
#include <errno.h>

#include "base/isolate.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "decide/containers.h"
#include "manager_private.h"
#include "pod/settings.h"
#include "pod/volumes.h"
#include "volume/volume.h"

static const char mod[] = "volumes";

struct volume_access { /* The struct and its strings are allocated in the arena of its work. */
    struct work work;
    struct isolated child;
    work_run_fn run;
    void (*finish)(struct volume_access *a, const struct err *err, const char *output, size_t output_len);
    struct buf output; /* the output, if the request runs on a worker */
    void *user;
    /* to mount subPaths */
    struct pod_volume_part *parts;
    size_t parts_len;
    pod_done_fn mounted;
    struct k8s_object *pod; /* for the directory of an image, and for a resize; counted */
    /* to resize */
    const char *root_dir;
    int64_t memory_limit_bytes;
    bool grows;
    /* to read a file */
    const char *volume, *path;
    bool optional;
    void (*read)(void *user, const char *text);
};

/* ---- on a worker, or in a child ---- */

static void access_write(struct volume_access *a, const void *data, size_t len)
{
    if (isolated_is_child())
        isolated_write(data, len);
    else
        buf_add(&a->output, data, len);
}

static void access_on_worked(void *user, const struct err *err)
{
    struct volume_access *a = user;

    if (a->finish)
        a->finish(a, err, buf_str(&a->output), a->output.len);
    buf_done(&a->output);
    k8s_object_unref(a->pod);
}

static int access_run_in_child(struct isolated *job, struct err *err)
{
    struct volume_access *a = container_of(job, struct volume_access, child);

    return a->run(a, err);
}

static void access_on_child_done(struct isolated *job, const struct isolated_result *result)
{
    struct volume_access *a = container_of(job, struct volume_access, child);

    list_remove(&a->work.node);
    a->finish(a, result->err, result->output, result->output_len);
    k8s_object_unref(a->pod);
    arena_unref(a->work.arena);
}

static void access_start(struct pod_volumes *v, struct volume_access *a, bool external)
{
    struct err err = ERR_INIT;

    list_push_back(external ? &v->isolated : &v->works, &a->work.node);
    buf_init(&a->output, SIZE_MAX);
    if (!external)
        work_start(&a->work, v->loop, WORKER_RUNTIME, a->run, access_on_worked, a);
    else if (isolated_start(&a->child, v->loop, ISOLATED_DEADLINE_MS, access_run_in_child, access_on_child_done, &err))
        access_on_child_done(&a->child, &(struct isolated_result){ .err = &err });
}

void volume_accesses_cancel(struct pod_volumes *v)
{
    struct volume_access *a;

    list_each(a, &v->works, struct volume_access, work.node)
        a->finish = NULL;
    list_each(a, &v->isolated, struct volume_access, work.node) {
        isolated_cancel(&a->child);
        list_remove(&a->work.node);
        k8s_object_unref(a->pod);
        arena_unref(a->work.arena);
    }
}

/* ---- subPaths ---- */

/* The output has one byte for each part that is mounted. */
static int subpaths_mount(void *request, struct err *err)
{
    struct volume_access *a = request;
    size_t copies = 0;

    for (const struct pod_volume_part *part = a->parts; part < a->parts + a->parts_len; part++) {
        unsigned flags = 0;

        if (part->external)
            flags |= SUBPATH_EXTERNAL;
        if (part->is_image)
            flags |= SUBPATH_OF_IMAGE;
        if (part->has_content && copies < SUBPATH_COPIES_PER_CONTAINER) {
            flags |= SUBPATH_OF_CONTENT;
            copies++;
        }

        if (isolated_enter_below(part->volume, part->path, err) < 0)
            return err->code;
        if (part->host_path) {
            if (volume_host_path_provide(part->host_path, part->host_path_type, err) < 0)
                return err->code;
        }
        if (part->target) {
            if (volume_subpath_mount(part->volume, part->path, part->target, flags, err) < 0)
                return err->code;
        }
        access_write(a, "", 1);
    }
    return 0;
}

static void subpaths_finish(struct volume_access *a, const struct err *err, const char *output, size_t mounted)
{
    struct err shown = ERR_INIT;

    (void)output;
    if (!err || mounted >= a->parts_len) {
        a->mounted(a->user, NULL);
        return;
    }
    const struct pod_volume_part *part = &a->parts[mounted];
    if (!part->target) {
        err_set(&shown, err->code, "volumeMount \"%s\" of container \"%s\": %s", part->mount, part->container,
                err->msg);
        a->mounted(a->user, &shown);
        return;
    }
    log_warn(mod, "cannot mount a subPath", "container=%s volume=%s error=" LOG_Q, part->container, part->mount,
             LOG_QUOTE(err->msg));
    AUTO(free) char *cause = err->code == -ETIMEDOUT ? xasprintf(": %s", err->msg) : xstrdup("");
    err_set(&shown, err->code, "failed to prepare subPath for volumeMount \"%s\" of container \"%s\"%s", part->mount,
            part->container, cause);
    a->mounted(a->user, &shown);
}

void pod_volumes_mount_parts(struct pod_volumes *v, const struct pod_volume_part *parts, size_t len, pod_done_fn done,
                             void *user)
{
    struct volume_access *a = work_new(sizeof(*a));
    struct arena *arena = a->work.arena;
    bool external = false;

    a->parts = arena_alloc(arena, len * sizeof(*parts));
    a->parts_len = len;
    for (size_t i = 0; i < len; i++) {
        a->parts[i] = (struct pod_volume_part){
            .volume = arena_strdup(arena, parts[i].volume),
            .path = arena_strdup(arena, parts[i].path),
            .target = arena_strdup(arena, parts[i].target),
            .host_path = arena_strdup(arena, parts[i].host_path),
            .host_path_type = arena_strdup(arena, parts[i].host_path_type),
            .mount = arena_strdup(arena, parts[i].mount),
            .container = arena_strdup(arena, parts[i].container),
            .external = parts[i].external,
            .has_content = parts[i].has_content,
            .is_image = parts[i].is_image,
        };
        if (parts[i].external)
            external = true;
    }
    a->run = subpaths_mount;
    a->finish = subpaths_finish;
    a->mounted = done;
    a->user = user;
    access_start(v, a, external);
}

/* ---- image volumes ---- */

static int image_directory_make(void *request, struct err *err)
{
    const struct volume_access *a = request;

    return volume_make_image_directory(K8S_OBJECT_AS(a->pod, k8s_pod), a->volume, a->path, err);
}

static void access_finish_without_output(struct volume_access *a, const struct err *err, const char *output, size_t len)
{
    (void)output, (void)len;
    a->mounted(a->user, err);
}

void pod_volumes_make_image_directory(struct pod_volumes *v, struct k8s_object *pod, const char *volume,
                                      const char *dir, pod_done_fn done, void *user)
{
    struct volume_access *a = work_new(sizeof(*a));

    a->pod = k8s_object_ref(pod);
    a->volume = arena_strdup(a->work.arena, volume);
    a->path = arena_strdup(a->work.arena, dir);
    a->run = image_directory_make;
    a->finish = access_finish_without_output;
    a->mounted = done;
    a->user = user;
    access_start(v, a, false);
}

/* ---- the sizes of memory-backed volumes ---- */

static int memory_volumes_resize(void *request, struct err *err)
{
    const struct volume_access *a = request;
    const struct k8s_pod *pod = K8S_OBJECT_AS(a->pod, k8s_pod);

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];

        if (!volume_is_in_memory(volume) || !pod_mounts_volume(pod, volume->name))
            continue;
        AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
        const char *dir = pod_volume_path(a->root_dir, pod, volume->name, arena);

        if (dir && volume_memory_resize(dir, volume_memory_bytes(volume, a->memory_limit_bytes), a->grows, err) < 0)
            return err_wrap(err, "failed to resize volume %s", volume->name);
    }
    return 0;
}

static bool has_external_volume_in_memory(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];

        if (volume_is_in_memory(volume) && pod_volume_is_external(pod, volume->name))
            return true;
    }
    return false;
}

void pod_volumes_resize(struct pod_volumes *v, struct k8s_object *pod, bool grows, pod_done_fn done, void *user)
{
    struct volume_access *a = work_new(sizeof(*a));

    a->pod = k8s_object_ref(pod);
    a->root_dir = arena_strdup(a->work.arena, v->settings->root_dir);
    a->memory_limit_bytes = volumes_memory_limit(v->settings, K8S_OBJECT_AS(pod, k8s_pod));
    a->grows = grows;
    a->run = memory_volumes_resize;
    a->finish = access_finish_without_output;
    a->mounted = done;
    a->user = user;
    access_start(v, a, has_external_volume_in_memory(K8S_OBJECT_AS(pod, k8s_pod)));
}

/* ---- files that containers have left in volumes ---- */

static int env_file_read(void *request, struct err *err)
{
    struct volume_access *a = request;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_ENV_VALUE_BYTES);

    if (isolated_enter_below(a->volume, a->path, err) < 0)
        return err->code;
    if (volume_file_read(a->volume, a->path, &text, err) < 0)
        return err->code;
    if (strlen(buf_str(&text)) != text.len)
        return err_set(err, -EINVAL, "%s contains a NUL byte", a->path);
    access_write(a, buf_str(&text), text.len + 1);
    return 0;
}

static void env_file_finish(struct volume_access *a, const struct err *err, const char *text, size_t len)
{
    (void)len;
    if (err && err->code == -ENOENT && a->optional) {
        a->read(a->user, "");
        return;
    }
    if (err)
        log_warn(mod, "cannot read a file in a volume", "volume=%s error=" LOG_Q, a->volume, LOG_QUOTE(err->msg));
    a->read(a->user, err ? NULL : text);
}

void pod_volumes_read(struct pod_volumes *v, const char *dir, bool external, const char *path, bool optional,
                      void (*done)(void *user, const char *text), void *user)
{
    struct volume_access *a = work_new(sizeof(*a));

    a->volume = arena_strdup(a->work.arena, dir);
    a->path = arena_strdup(a->work.arena, path);
    a->optional = optional;
    a->run = env_file_read;
    a->finish = env_file_finish;
    a->read = done;
    a->user = user;
    access_start(v, a, external);
}
