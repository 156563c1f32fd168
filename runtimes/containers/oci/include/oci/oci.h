/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oci.h - Linux containers on overlayfs, run by oarsman-run or by conmon and an OCI runtime.
 *
 * Images and sandboxes are others' (image/image.h, sandbox/sandbox.h), because backends share them; this is the struct
 * rt_runtime that holds them together with containers of its own.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "cgroup/cgroup.h"
#include "container/manager.h"
#include "network/network.h"
#include "rt/log_limit.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"

struct loop;

/* What a container needs to know of its image, in the arena given. */
struct rt_oci_image {
    struct rt_strings lowerdirs; /* absolute folders of unpacked layers, the topmost first */
    const struct rt_image_run *run;
};
struct rt_oci_image_source {
    void *user;
    /* Loop, fast. -ENOENT: the image is not here. */
    int (*find)(void *user, const char *image_id, struct arena *arena, struct rt_oci_image *ret, struct err *err);
};

struct rt_oci_handler { /* another OCI runtime program, for the pods of a RuntimeClass */
    const char *name, *program;
};

#define RT_OCI_LAYER \
    "containers/%s" /* below state_dir: the writable layer of a container, by its id; what it has written is in upper/ and volumes/ */
#define RT_OCI_OWN_HANDLER "oarsman"
struct rt_oci_config {
    const char *run_dir;                   /* tmpfs; prepared by rt_run_dir_prepare() */
    const char *state_dir;                 /* on a disk: the containers' writable layers, state_dir/containers/ID */
    const char *conmon;                    /* program; NULL: "conmon" where programs are */
    const char *runtime;                   /* program; NULL: "crun", else "runc" */
    const char *const *cdi_dirs;           /* folders that describe devices; copied */
    bool gives_devices_to_user;            /* A container's named devices belong to its user and its runAsGroup. */
    const struct rt_oci_handler *handlers; /* copied */
    size_t handlers_len;
    /* The names of the handlers that have these options. Both are NULL-terminated, and may be NULL. */
    char *const *sandboxed_handlers, *const *writable_cgroup_handlers;
    /* oarsman-run, which takes the place of both; NULL: nothing does. It runs pods of the RuntimeClass handler
     * RT_OCI_OWN_HANDLER, and those without one if oarsman_run_is_default. Where it cannot run, they do, and a warning
     * says so. */
    const char *oarsman_run;
    bool oarsman_run_is_default;
    const char *conmon_cgroup;  /* group of the supervisors ("/oarsman-conmon"); NULL: the caller's own */
    struct rt_cgroups *cgroups; /* borrowed, all until free */
    bool oom_group;             /* version 2: out of memory ends a container, not one process of it */
    struct rt_network *network; /* for health; NULL: ready */
    struct rt_sandboxes *sandboxes;
    struct rt_images *images;
    struct rt_oci_image_source source;
    struct rt_log_limit log_limit; /* of each container */
    /* Containers of another kind in the same pods: asked first for each container. NULL: there are none. Copied; its
     * user is borrowed until free. */
    const struct rt_bundler *other;
    const char *const
        *other_handlers; /* RuntimeClass handlers that it brings along, of WebAssembly; NULL-terminated; copied */
    /* A line for the log about what this node cannot give: each one once. May be NULL. */
    void (*warn)(void *user, const char *text);
    void *warn_user;
};

/*
 * A container may be created in a mount namespace that is as old as the backend: a folder below which mounts for
 * containers are made later (volumes) needs rt_run_dir_share() before.
 *
 * Adopts the containers of a predecessor (blocking) and watches them. conmon and the OCI runtimes may be missing; only
 * the creation of a container that needs them fails then. Caller owns *ret: (*ret)->free().
 */
int rt_oci_new(struct loop *loop, const struct rt_oci_config *config, struct rt_runtime **ret, struct err *err);
