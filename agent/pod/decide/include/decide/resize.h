/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resize.h - cpu, memory and memory-backed volumes of a running pod, changed in place.
 *
 *   desired    what the API says
 *   allocated  what the node has granted: everybody but admission sees the pod with these, and the disk keeps it so
 *   in force   what the runtime says that a container and the pod's group have
 *
 * Resources that fit are allocated at once (record_resize()), else they wait as Deferred or Infeasible. What was
 * allocated is brought into force in an order in which no group is ever smaller than what lies in it. Pure.
 */
#pragma once

#include "decide/observed.h"
#include "decide/resources.h"
#include "k8s/object.h"

/* Whether the pod and all its containers have the same cpu and memory in both, and its volumes the same sizes. */
bool resize_is_none(const struct k8s_pod *a, const struct k8s_pod *b);
/* The desired object, with the resources that it has in allocated: a new one. NULL: it is too large. */
struct k8s_object *resize_hold(const struct k8s_object *desired, const struct k8s_pod *allocated);

/* Returns false while an action is applying the allocated resources. */
bool resize_may_be_allocated(const struct pod_record *r);

struct resize_step {
    const char *container, *id; /* NULL: the pod's group */
    struct rt_resources to;     /* what is 0 stays */
    bool shrinks;
};
/* From what is in force to what is allocated; group: the resources of the pod's. In the arena. Returns how many. */
size_t resize_steps(const struct k8s_pod *pod, const struct pod_record *r, const struct rt_resources *group,
                    const struct compute_facts *facts, struct arena *arena, struct resize_step **ret);

struct resize_use { /* what a running container has of memory */
    const char *container;
    uint64_t bytes;
};
/* Why these steps may not be taken, for people, in the arena: a limit would be below what is used. NULL: they may.
 * pod_bytes: the working set of the pod's cgroup, which includes the files of earlier runs in memory-backed volumes. */
const char *resize_fault(const struct resize_step *steps, size_t len, const struct resize_use *uses, size_t uses_len,
                         uint64_t pod_bytes, struct arena *arena);
