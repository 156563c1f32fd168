/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory.h - the swap limit and the memory QoS values of cgroups, computed as the kubelet does (KEP-2400, KEP-2570).
 * They exist only on cgroup v2. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "decide/containers.h"
#include "rt/container.h"

struct memory_policy { /* If it is all zero, no cgroup gets any of these values. */
    bool cgroup_v2;
    bool limited_swap;        /* memorySwap.swapBehavior is LimitedSwap */
    bool tiered_reservation;  /* memoryReservationPolicy is TieredReservation */
    double throttling_factor; /* 0: memory is not throttled */
    int64_t swap_capacity_bytes, allocatable_bytes, page_bytes;
};

struct memory_controls { /* 0 means no swap, no throttling and no protection. */
    int64_t swap_bytes, high_bytes, min_bytes, low_bytes;
};

struct compute_facts;
struct memory_controls memory_controls_of_container(const struct k8s_pod *pod, const struct k8s_container *c,
                                                    const struct compute_facts *facts);
struct memory_controls memory_controls_of_pod(const struct k8s_pod *pod, const struct compute_facts *facts);

/* Sets those fields of update that change a cgroup from now to wanted. Returns whether there are any. */
bool memory_controls_update(const struct rt_resources *now, const struct memory_controls *wanted,
                            struct rt_resources *update);

/* Protects the cgroups of the QoS classes, because a cgroup's protection is capped by that of its parent. pods is the
 * sum of memory_controls_of_pod() over all pods. An empty sum removes the protection of an earlier configuration. */
struct qos_groups;
void memory_protect_qos_groups(const struct memory_controls *pods, const struct memory_policy *policy,
                               struct qos_groups *groups);

#define MEMORY_SWAP_RESIZE_MESSAGE "In-place resize of containers with swap is not supported."
/* Returns whether a resize changes the memory request of a container that may swap, without restarting it. */
bool memory_resize_affects_swap(const struct k8s_pod *allocated, const struct k8s_pod *desired,
                                const struct memory_policy *policy);
