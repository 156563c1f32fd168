/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resources.h - the arithmetic of requests and limits.
 * Spec: kubernetes.io, "Resource Management for Pods and Containers", "Pod Quality of Service Classes",
 * "Sidecar Containers" (effective requests). Pure.
 */
#pragma once

#include <stdint.h>

#include "decide/containers.h"
#include "decide/memory.h"
#include "rt/container.h"
#include <stdbool.h>

enum qos { QOS_GUARANTEED, QOS_BURSTABLE, QOS_BEST_EFFORT, QOS_NR };
enum qos pod_qos(const struct k8s_pod *pod);
const char *qos_name(enum qos q); /* "BestEffort" */

/* Resources of one container or of the whole pod's cgroup, ready for the kernel. */
struct compute {
    uint64_t cpu_shares;
    int64_t cpu_quota_us; /* -1: unlimited */
    uint64_t cpu_period_us;
    int64_t memory_bytes; /* -1: unlimited */
    struct memory_controls memory;
    int oom_score_adj;
};
struct compute_facts {
    int64_t memory_capacity_bytes; /* of the node */
    int64_t host_memory_bytes;     /* of a virtual node's host; 0 on other nodes */
    int64_t cpu_period_us;         /* 0: 100 ms */
    bool no_cpu_quota;             /* cpuCFSQuota is off */
    bool exclusive_cpus;           /* The pod has been assigned its exclusive CPUs, which need no quota. */
    struct memory_policy memory;
};
struct compute container_compute(const struct k8s_pod *pod, const struct container_ref *c,
                                 const struct compute_facts *facts);
/* A limit holds for the pod only if every container has one. */
struct compute pod_compute(const struct k8s_pod *pod, const struct compute_facts *facts);
/* These are what the kubelet sends to a CRI runtime as the resources and the overhead of a sandbox. */
struct rt_sandbox_size sandbox_size(const struct k8s_pod *pod, const struct compute_facts *facts);
struct rt_sandbox_size sandbox_overhead(const struct k8s_pod *pod, const struct compute_facts *facts);
/* The limits for each page size of the node. A size that is not requested is limited to none. */
struct rt_hugepages container_hugepages(const struct k8s_pod *pod, const struct k8s_container *c,
                                        const struct rt_hugepages *node);
struct rt_hugepages pod_hugepages(const struct k8s_pod *pod, const struct rt_hugepages *node);

/* What the pod takes of a resource: the larger of what its init containers need one after the other, beside the
 * sidecars before them, and what sidecars and main containers need together; plus the overhead and
 * what claims add (extra.h). CPU in thousandths, all else in whole units. */
int64_t pod_request(const struct k8s_pod *pod, const char *resource);
int64_t resource_list_amount(const struct k8s_resource_list *list, const char *resource); /* in the same units */
int64_t pod_limit(const struct k8s_pod *pod, const char *resource); /* It is 0 if a container has no limit. */
int64_t container_request(const struct k8s_container *c, const char *resource); /* It defaults to the limit. */
/* Returns the container's own limit with what claims add to it, or 0 if the spec sets none. */
int64_t container_limit_with_extra(const struct k8s_pod *pod, const struct k8s_container *c, const char *resource);
int64_t resource_sum(int64_t a, int64_t b);            /* It saturates. A negative b counts as 0. */
bool pod_has_own_resources(const struct k8s_pod *pod); /* spec.resources sets something. */
/* Returns the most that the containers have at one time, of an amount such as container_request(). */
typedef int64_t (*container_amount_fn)(const struct k8s_container *c, const char *resource);
int64_t containers_peak(const struct k8s_pod *pod, container_amount_fn amount_of, const char *resource);
bool pod_is_pinnable(const struct k8s_pod *pod);             /* It is Guaranteed, and has no pod-level resources. */
int64_t container_whole_cpus(const struct k8s_container *c); /* It is 0 unless the request is a whole number. */
/* The limit that a container lives with: its own, else that of the pod as a whole. NULL or zero: none. */
const struct k8s_quantity *container_ceiling(const struct k8s_pod *pod, const struct k8s_container *c,
                                             const char *resource);

/* What holds of what a container was given: the quantities of asked where the kernel was given the same, else what it
 * was given. The kernel does not know the memory request: memory_request is the applied one during a resize, and
 * otherwise 0. In the arena; NULL: it is full. */
const struct k8s_resource_requirements *resources_in_force(const struct k8s_resource_requirements *asked,
                                                           const struct rt_resources *real, int64_t memory_request,
                                                           struct arena *arena);
int64_t applied_cpu_request(const struct rt_resources *real); /* in thousandths */
/* Fills resources and allocatedResources of the pod's status. group: what holds for its group; NULL: it is not known.
 * false: the arena is full. */
bool pod_resources(const struct k8s_pod *pod, const struct rt_resources *group, int64_t memory_request,
                   struct arena *arena, struct k8s_pod_status *ret);
/* Whether a running container has something else than is asked for: it was made before that changed. */
bool resources_differ(const struct k8s_pod *pod, const struct k8s_container *c, const struct rt_resources *real);

int64_t cpu_quota_from_milli(int64_t milli, int64_t period_us); /* -1 for 0 */

/* ---- the groups that pods lie in, by class ---- */

/* By the class whose pods lie in them. That of Guaranteed pods holds the other two. What is 0 stays as it is. */
struct qos_groups {
    struct rt_resources of[QOS_NR];
};
/* burstable_milli: the sum of qos_group_request() of all pods that run or are to run. all: what all pods together may
 * have. */
struct qos_groups qos_groups(int64_t burstable_milli, const struct rt_resources *all);
/* What a pod adds to the group of Burstable ones, in thousandths of a processor. The others' weigh the same whatever is
 * in them. */
int64_t qos_group_request(const struct k8s_pod *pod);

/* ---- user ids (spec.hostUsers: false) ---- */

struct user_pool {
    struct rt_ids ids;   /* that pods may have; none: why */
    uint32_t ids_a_pod;  /* ids.first is a multiple of it */
    const char *why_not; /* for people */
};

bool pod_has_own_users(const struct k8s_pod *pod);
/* The lowest range that nobody has, whatever ranges others have from times with another pool. false: there is none. */
bool users_choose(const struct user_pool *pool, const struct rt_ids *taken, size_t taken_len, struct rt_ids *ret);
