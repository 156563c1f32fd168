/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extra.h - the CPU, memory, huge pages and storage that resource claims add to a pod. Pure.
 *
 * The scheduler writes them to status.extraNodeAllocatableResources before it binds the pod. An extra limit only raises
 * a limit that the spec sets, and spec.resources includes the extras already.
 */
#pragma once

#include "k8s/pod.h"

/* These never return NULL: the lists are empty if there is no entry. */
const struct k8s_extra_node_allocatable_resource *extra_of_pod(const struct k8s_pod *pod);
const struct k8s_extra_node_allocatable_resource *extra_of_container(const struct k8s_pod *pod,
                                                                     const struct k8s_container *c);

/* Containers share the memory of a device that they all use. Each counts with a part of it, in proportion to how much
 * of it the container can use. */
struct extra_shared_memory {
    int64_t bytes;        /* of the pod, beyond the requests of its containers */
    int64_t usable_bytes; /* the sum of what each container can use */
};
struct extra_shared_memory extra_shared_memory(const struct k8s_pod *pod);
/* Returns the container's extra request of memory, with its part of the shared memory. */
int64_t extra_memory_of_container(const struct k8s_pod *pod, const struct k8s_container *c,
                                  const struct extra_shared_memory *shared);
