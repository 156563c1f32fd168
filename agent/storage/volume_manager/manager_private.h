/* SPDX-License-Identifier: Apache-2.0 */
/* manager_private.h - the state that the files of the volume manager share. */
#pragma once

#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"

struct prepared_pod {
    uintptr_t content;       /* the hash of all sources of its volumes at the last prepare; 0: they are not complete */
    struct map ready;        /* its volumes without content that are set up: name → 1 + its CSI publication */
    struct map content_dirs; /* the set of the directories of those with content, unless they are external */
    struct map late_results; /* name → struct err, which is -EINPROGRESS until the mount ends (detached.c) */
    int64_t written_wall_ns; /* when a worker last wrote or compared them */
};
void prepared_pod_free(struct prepared_pod *p);

struct k8s_pod;

struct pod_volumes {
    struct map prepared; /* uid → struct prepared_pod */
    struct loop *loop;
    const struct pod_settings *settings;
    struct csi *csi; /* NULL: there is no cluster, and no driver */
    struct list steps;
    struct fiber_group fibers; /* those of expiry.c and repair.c */
    struct loop_timer content_check;
    void (*on_damaged)(void *user, const char *uid); /* NULL: nothing is checked. */
    void *damaged_user;
};

/* Returns the pod's memory limit or the node's allocatable memory, whichever is less. No volume in memory is larger. */
int64_t volumes_memory_limit(const struct pod_settings *settings, const struct k8s_pod *pod);

/* Removes these old versions of content after a short delay. It takes the list, which may be empty. */
void content_expiry_start(struct pod_volumes *v, char **paths);

void content_check_init(struct pod_volumes *v);
void content_check_schedule(struct pod_volumes *v); /* The checks repeat for as long as a pod has content. */
