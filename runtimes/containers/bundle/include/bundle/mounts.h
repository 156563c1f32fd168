/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mounts.h - what is mounted in a container, in the order in which it can be made: what every container gets, and its
 * own. Pure.
 *
 * Outer mounts come before inner ones, whosever they are. /sys, /proc and /dev come last of all: runtimes open and
 * change files there as root when all is mounted, and a volume may hold links that lead anywhere. A mount through such
 * a link would lie below theirs, so mount_prepare() resolves the paths that lead into them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "rt/runtime.h"

struct mount_line { /* as a specification has it */
    const char *destination, *type;
    const char *source;  /* NULL, of a common one: not to be had here, and left out */
    const char *options; /* separated by commas */
};

struct mount_plan {
    struct mount_line *lines;
    const struct rt_mount **own; /* for each line, its mount in the configuration, or NULL for a common one */
    size_t len;
    char **paths, **options; /* of the container's own lines */
};
void mount_plan_done(struct mount_plan *p);
DEFINE_CLEANUP_DONE(struct mount_plan, mount_plan_done)

/*
 * mount_plan() - common, which are borrowed, and the container's own mounts, which take the place of common ones.
 *
 * Returns 0; -EINVAL for a mount over the root or, unless the container is privileged, in /proc.
 */
int mount_plan(const struct mount_line *common, size_t common_len, const struct rt_container_config *config,
               struct mount_plan *ret, struct err *err);

bool mount_comes_after(const char *a, const char *b); /* the plan's order of two clean paths */

struct mount_context {
    int root_fd;                /* the container's root file system, mounted and not in use yet */
    const char *dir;            /* the bundle; mount_release() unmounts what is mounted in it */
    const struct rt_ids *users; /* of the pod's user namespace: each volume gets an idmapped mount in dir */
    const char *shm_dir;        /* the pod's /dev/shm on the node */
    bool oarsman_run;           /* the runtime is oarsman-run */
};
/*
 * mount_prepare() - config as the runtime can be given it, in the arena.
 *
 * For another runtime than oarsman-run, the paths have no symbolic links, and a volume in another volume is attached
 * there already, in a directory of the bundle. -EINVAL: a mount is not safe with this runtime, or a Bidirectional
 * one is not shared. Blocking: workers, or a child process if a mount is external.
 */
int mount_prepare(const struct mount_context *context, const struct rt_container_config *config, struct arena *arena,
                  struct rt_container_config *ret, struct err *err);
/* Resolves and checks the path of one more mount as mount_prepare() does, but only in the image. Blocking. */
int mount_check_added(const struct mount_context *context, bool privileged, struct rt_mount *m, struct arena *arena,
                      struct err *err);
/* Mounts a new tmpfs in the bundle dir, as the source of a bind mount. mount_release() unmounts it. Blocking. */
int mount_create_tmpfs(const char *dir, size_t number, const char *options, struct arena *arena, const char **ret_path,
                       struct err *err);
bool mount_has_volumes(const char *dir); /* whether mount_release() has anything to do */
int mount_release(const char *dir, struct err *err);

bool mounts_have_external(const struct rt_container_config *config);
/* In a child process (base/isolate.h): appends the mounts to its output. */
void mounts_send(const struct rt_container_config *config);
/* Sets the mounts of *config from that output. Their strings point into data. */
int mounts_receive(const char *data, struct arena *arena, struct rt_container_config *config, struct err *err);

bool mount_is_of_runtime(const char *path);                                  /* made by the runtime in /dev */
const char *mount_propagation_option(enum rt_mount_propagation propagation); /* "rprivate", "rslave", "rshared" */
