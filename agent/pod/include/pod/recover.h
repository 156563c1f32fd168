/* SPDX-License-Identifier: Apache-2.0 */
/* recover.h - reconciles the records of pods with what is found on the node after a start. */
#pragma once

#include "pod/pods.h"

struct pod_run {
    const char *uid, *namespace_, *name;
    bool host_network;                    /* false if the pod's object is unknown */
    bool is_in_use;                       /* This is the current run, and the pod has not ended. */
    const struct rt_container *container; /* It may no longer exist in the runtime. */
};
/* Calls fn for the current and the previous run of each recorded container. All of run is borrowed. */
void pods_each_run(const struct pods *p, void (*fn)(void *user, const struct pod_run *run), void *user);
/* Calls fn for each pod that has recorded IP addresses and has not ended. The arguments are borrowed. */
void pods_each_address(const struct pods *p, void (*fn)(void *user, const char *uid, struct rt_strings ips),
                       void *user);

/* A pod has files on the node. If it has no record and is in no source, it is torn down as a deleted pod is.
 * namespace_ and name may be NULL. */
void pods_adopt(struct pods *p, const char *uid, const char *namespace_, const char *name);
/* A sandbox of the pod has these user IDs. If the pod's record has lost them, it gets them back. */
void pods_adopt_users(struct pods *p, const char *uid, const struct rt_ids *users);
