/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access.c - accesses prepared volumes: for a container's subPaths, hostPaths and fileKeyRef files, and for a resize.
 *
 * A request runs on a worker, or in a child process if one of its volumes is external. The causes of errors can name
 * files in a volume, so they go to the log, and not to the pod's events.
 */
#include <errno.h>

#include "base/fiber_child.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "manager_private.h"
#include "pod/settings.h"
#include "pod/volumes.h"
#include "volume/volume.h"

static const char mod[] = "volumes";

struct subpaths {
    const struct pod_volume_part *parts;
    size_t len;
    struct buf mounted; /* one byte for each part that is mounted */
};

struct image_directory {
    const struct k8s_pod *pod;
    const char *volume, *dir;
};

struct memory_resize {
    const struct k8s_pod *pod;
    const char *root_dir;
    int64_t memory_limit_bytes;
    bool grows;
};

struct env_file {
    const char *volume, *path;
    struct buf text;
};

/* ---- on a worker, or in a child ---- */

static void access_write(struct buf *output, const void *data, size_t len)
{
    if (isolated_is_child())
        isolated_write(data, len);
    else
        buf_add(output, data, len);
}

/* output gets what run() passes to access_write(). It may be NULL. */
static int access_run(bool external, fiber_worker_fn run, void *user, struct buf *output, struct err *err)
{
    int r;

    if (external)
        r = fiber_run_isolated(ISOLATED_DEADLINE_MS, run, user, output, err);
    else
        r = fiber_run_on_worker(WORKER_RUNTIME, run, user, err);
    return fiber_is_cancelled() ? fiber_check_cancelled(err) : r;
}

/* ---- subPaths ---- */

static int subpaths_mount(void *user, struct err *err)
{
    struct subpaths *s = user;
    size_t copies = 0;

    for (const struct pod_volume_part *part = s->parts; part < s->parts + s->len; part++) {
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
        access_write(&s->mounted, "", 1);
    }
    return 0;
}

static int describe_failed_part(const struct pod_volume_part *part, const struct err *cause, struct err *err)
{
    if (!part->target)
        return err_set(err, cause->code, "volumeMount \"%s\" of container \"%s\": %s", part->mount, part->container,
                       cause->msg);

    log_warn(mod, "cannot mount a subPath", "container=%s volume=%s error=" LOG_Q, part->container, part->mount,
             LOG_QUOTE(cause->msg));
    AUTO(free) char *suffix = cause->code == -ETIMEDOUT ? xasprintf(": %s", cause->msg) : xstrdup("");
    return err_set(err, cause->code, "failed to prepare subPath for volumeMount \"%s\" of container \"%s\"%s",
                   part->mount, part->container, suffix);
}

int pod_volumes_mount_parts(struct pod_volumes *v, const struct pod_volume_part *parts, size_t len, struct err *err)
{
    struct subpaths s = { .parts = parts, .len = len, .mounted = BUF_TEXT };
    struct err cause = ERR_INIT;
    bool external = false;

    (void)v;
    for (size_t i = 0; i < len; i++)
        external |= parts[i].external;

    const int r = access_run(external, subpaths_mount, &s, &s.mounted, &cause);
    const size_t mounted = s.mounted.len;

    buf_done(&s.mounted);
    if (r >= 0 || mounted >= len || fiber_is_cancelled())
        return fiber_check_cancelled(err);
    return describe_failed_part(&parts[mounted], &cause, err);
}

/* ---- image volumes ---- */

static int image_directory_make(void *user, struct err *err)
{
    const struct image_directory *d = user;

    return volume_make_image_directory(d->pod, d->volume, d->dir, err);
}

int pod_volumes_make_image_directory(struct pod_volumes *v, const struct k8s_pod *pod, const char *volume,
                                     const char *dir, struct err *err)
{
    struct image_directory d = { .pod = pod, .volume = volume, .dir = dir };

    (void)v;
    return access_run(false, image_directory_make, &d, NULL, err);
}

/* ---- the sizes of memory-backed volumes ---- */

int64_t volumes_memory_limit(const struct pod_settings *settings, const struct k8s_pod *pod)
{
    const struct k8s_resource_list *list = settings->facts.node_allocatable;
    const struct k8s_quantity *allocatable = list ? k8s_resource_list_get(list, "memory") : NULL;
    const int64_t node_bytes = allocatable ? k8s_quantity_value(allocatable) : settings->compute.memory_capacity_bytes;
    const int64_t pod_bytes = pod_compute(pod, &settings->compute).memory_bytes;

    return pod_bytes > 0 && (pod_bytes < node_bytes || node_bytes <= 0) ? pod_bytes : node_bytes;
}

static int memory_volumes_resize(void *user, struct err *err)
{
    const struct memory_resize *m = user;
    const struct k8s_pod *pod = m->pod;

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];

        if (!volume_is_in_memory(volume) || !pod_mounts_volume(pod, volume->name))
            continue;
        AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
        const char *dir = pod_volume_path(m->root_dir, pod, volume->name, arena);

        if (dir && volume_memory_resize(dir, volume_memory_bytes(volume, m->memory_limit_bytes), m->grows, err) < 0)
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

int pod_volumes_resize(struct pod_volumes *v, const struct k8s_pod *pod, bool grows, struct err *err)
{
    struct memory_resize m = { .pod = pod,
                               .root_dir = v->settings->root_dir,
                               .memory_limit_bytes = volumes_memory_limit(v->settings, pod),
                               .grows = grows };

    return access_run(has_external_volume_in_memory(pod), memory_volumes_resize, &m, NULL, err);
}

/* ---- files that containers have left in volumes ---- */

static int env_file_read(void *user, struct err *err)
{
    struct env_file *f = user;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_ENV_VALUE_BYTES);

    if (isolated_enter_below(f->volume, f->path, err) < 0)
        return err->code;
    if (volume_file_read(f->volume, f->path, &text, err) < 0)
        return err->code;
    if (strlen(buf_str(&text)) != text.len)
        return err_set(err, -EINVAL, "%s contains a NUL byte", f->path);
    access_write(&f->text, buf_str(&text), text.len);
    return 0;
}

char *pod_volumes_read(struct pod_volumes *v, const char *dir, bool external, const char *path, bool optional)
{
    struct env_file f = { .volume = dir, .path = path, .text = BUF_TEXT };
    struct err err = ERR_INIT;

    (void)v;
    const int r = access_run(external, env_file_read, &f, &f.text, &err);
    AUTO(free) char *text = buf_take(&f.text);

    if (r >= 0 || (r == -ENOENT && optional))
        return TAKE_PTR(text);
    if (r != -ECANCELED)
        log_warn(mod, "cannot read a file in a volume", "volume=%s error=" LOG_Q, dir, LOG_QUOTE(err.msg));
    return NULL;
}
