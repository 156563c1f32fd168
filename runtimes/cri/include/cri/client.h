/* SPDX-License-Identifier: Apache-2.0 */
/* client.h - a backend that runs pods in a CRI runtime, such as containerd or CRI-O. */
#pragma once

#include "rt/runtime.h"

struct rt_cgroups;

struct rt_cri_config {       /* The strings are copied. */
    const char *endpoint;    /* "unix:///run/containerd/containerd.sock", or the absolute path alone */
    const char *owner;       /* This identifies the node. The backend sees only the sandboxes created with it. */
    const char *run_dir;     /* This directory is on a tmpfs, and only this backend uses it. */
    const char *state_dir;   /* This directory is on a disk, and only this backend uses it. */
    const char *kubelet_dir; /* A kubelet's pull records in this root directory are imported. It may be NULL. */
    const struct rt_cgroups *cgroups; /* It is borrowed until free(). */
    bool systemd_cgroups;             /* This is the cgroup driver of a runtime that does not report its own. */
    bool single_process_oom_kill;
    struct rt_strings handlers;      /* These are offered if the runtime does not report its handlers. */
    struct rt_strings other_sockets; /* These paths belong to other clients, so the endpoint must not lead there. */

    unsigned pulls_max;                    /* This limits concurrent pulls, unless it is 0. */
    int64_t pulls_per_second, pulls_burst; /* These limit the starts of pulls, unless the rate is 0. */
};

/*
 * Connects in the background, so an absent runtime is not an error. The name, the version and the handlers change in
 * place when the runtime responds, and RT_EVENT_HEALTH_CHANGED follows.
 */
int rt_cri_new(struct loop *loop, const struct rt_cri_config *config, struct rt_runtime **ret, struct err *err);
