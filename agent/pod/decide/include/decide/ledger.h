/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ledger.h - what each pod holds of the node's resources and host ports. Pure.
 *
 * A kubelet admits one pod at a time, the oldest first, and blocks while it preempts. Here no pod blocks another, so
 * the ledger keeps that order instead: a pod that has to wait reserves its resources, and every other pod has a role
 * for the *claimant*, the pod whose admission or resize is being decided.
 */
#pragma once

#include "decide/record.h"

struct arena;

/* The requests that nearly all pods have. Callers may cache them; other resources are read from the pod. */
struct ledger_requests {
    int64_t cpu_milli, memory_bytes, storage_bytes;
};
struct ledger_requests ledger_requests_of(const struct k8s_pod *pod);
/* Until a resize has been applied, a pod holds the larger of its allocated and its applied requests. cgroup: the
 * resources of the pod's cgroup; NULL if it has none. */
struct ledger_requests ledger_held(const struct k8s_pod *pod, const struct pod_record *r,
                                   const struct rt_resources *cgroup);

struct ledger_pod {
    const struct k8s_pod *pod; /* with its allocated resources */
    const struct pod_record *record;
    const struct k8s_pod *desired; /* of a pending resize, or NULL */
    struct ledger_requests held;
    uint64_t reservation; /* the serial number of the reservation for its admission or resize; 0 if it has none */
    bool is_awaited;      /* A critical pod has preempted it, or waits for its end instead. */
};

enum ledger_role {
    LEDGER_IGNORED,
    LEDGER_HOLDS,
    LEDGER_QUEUED,  /* It has no verdict yet, and comes before the claimant. */
    LEDGER_LEAVING, /* It is stopping, and the claimant waits for what it holds. */
};

struct ledger_entry {
    const struct k8s_pod *pod;
    struct ledger_requests held;
    enum ledger_role role;
    int64_t overdue_boot_ns; /* From then on, nobody waits for the pod's end. It is 0 if the pod is not stopping. */
    bool is_victim;          /* set by preemption_choose() */
};

/* Returns how a pod counts for the claimant. Its source must still list the pod, or not have been read yet. */
struct ledger_entry ledger_entry_for(const struct ledger_pod *other, const struct ledger_pod *claimant,
                                     const struct now *now);
/* Orders pods without a verdict: those that already run, static pods, and then the others by age. */
int ledger_compare_queued(const struct k8s_pod *a, const struct k8s_pod *b);
bool pod_is_critical(const struct k8s_pod *pod); /* It is static, or has the priority of a system-*-critical class. */

struct pod_ledger {
    const struct k8s_resource_list *allocatable; /* NULL: resources are not checked */
    struct ledger_entry *entries;                /* without the claimant */
    size_t len;
    bool is_resize;
    struct ledger_requests own; /* what the claimant of a resize holds already */
};

/* The sets of roles that a query counts. */
enum {
    LEDGER_EVENTUALLY = 1 << LEDGER_HOLDS,
    LEDGER_NOW = LEDGER_EVENTUALLY | 1 << LEDGER_LEAVING,
    LEDGER_ALL = LEDGER_NOW | 1 << LEDGER_QUEUED,
};

struct ledger_shortage { /* CPU is in thousandths, everything else in whole units. */
    const char *resource;
    int64_t requested, used, capacity;
    int64_t missing;
};
struct ledger_shortages {
    struct ledger_shortage *items; /* in the arena, in the order in which a kubelet reports them */
    size_t len;
};
/* Returns the resources that the pod lacks. An extended resource is checked only if the node has it, because it may
 * belong to the cluster or to a DRA driver. */
struct ledger_shortages ledger_shortages(const struct pod_ledger *l, unsigned roles, const struct k8s_pod *pod,
                                         struct arena *arena);
int64_t ledger_amount(const struct ledger_entry *e, const char *resource);
bool ledger_has_port_conflict(const struct pod_ledger *l, unsigned roles, const struct k8s_pod *pod);
int64_t ledger_next_overdue(const struct pod_ledger *l, const struct now *now); /* 0: never */
