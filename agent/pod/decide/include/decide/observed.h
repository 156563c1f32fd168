/* SPDX-License-Identifier: Apache-2.0 */
/* observed.h - the inputs of the decisions, beside the Pod and its record. All strings are borrowed. Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "decide/drain.h"
#include "decide/record.h"

struct observed_sandbox {
    const char *id;
    uint32_t attempt;
    bool ready;
    bool is_revoked; /* A network policy forbids its processes to run. It is replaced like one that is not ready. */
    const char *const *ips;
    size_t ips_len;
    const struct rt_resources *resources; /* of its group; NULL: not known */
};

/* For which of the objects that the pod refers to there is a result: the object, its absence or an error. Each value
 * includes those above it. */
enum refs_known {
    REFS_NONE,
    REFS_CLASS,   /* its RuntimeClass: the sandbox can be made */
    REFS_OBJECTS, /* ConfigMaps, Secrets, claims and Services: volumes and containers can be made */
    REFS_ALL,     /* tokens, which come last: volumes can be completed */
};

struct observed_devices { /* of a container, as its status shows them */
    const struct k8s_resource_status *items;
    size_t len;
};

/* The state of what the pod depends on. The plan and the status use it. The update of the record does not: what a pod
 * needs follows from the updated record, so this is filled in afterwards. */
struct pod_dependencies {
    enum refs_known refs;
    bool awaits_confirmation;   /* Nothing may be created yet; see confirmation.h. */
    bool awaits_pull_secret;    /* No image may be pulled yet. */
    bool awaits_devices;        /* Neither a sandbox nor a container may be created yet. */
    bool awaits_cpusets;        /* No container may be started yet. */
    bool awaits_network_policy; /* likewise */
    bool awaits_address;        /* likewise; see address_wait.h */
    bool awaits_memory;         /* No container may be created or stopped yet; see wake_budget.h. */
    bool holds_stop;            /* No container may be stopped yet; see stop_hold.h. */
    bool leaves_services;       /* Its stop is held, or has been. */
    bool is_unreachable;        /* A Service may select it, but it is on a virtual node's private bridge. */
    enum drain_state drain;     /* of the sandbox, once no container runs */
    bool has_claims;            /* A resource claim may be prepared, so the pod's phase must not become terminal. */
};

struct pod_observed {
    /* The runtime */
    bool listed; /* It has listed all that it has. Before that, a missing container means nothing. */
    const struct observed_sandbox *sandboxes; /* by attempt, newest first */
    size_t sandboxes_len;
    const struct rt_container *const *containers; /* by name, then newest first */
    size_t containers_len;
    const struct observed_devices *devices; /* of spec.containers, in their order; NULL: none has any */

    /* The pod's source */
    bool sources_ready; /* Every source that could have the pod has delivered its list. Before that, it is no orphan. */
    bool in_source;     /* A source lists the pod. */
    bool has_api;       /* An API server holds the object, and receives its status and its deletion. */
    struct opt_i64 orphan_grace_ms; /* for a pod without an object; unset: the default */

    /* The node */
    bool network_ready;
    const char *network_message;
    bool is_withdrawn;    /* The machine shuts down, so the pod is not Ready. */
    int64_t halt_boot_ns; /* Its containers must stop for that by this time (plan/halt.c); 0 before its turn. */

    struct pod_dependencies dependencies;
};

enum { REVOKED_GRACE_MS = 30000 }; /* A pod must not choose for how long it runs without its network policies. */

static inline bool sandbox_is_revoked(const struct pod_observed *observed)
{
    return observed->sandboxes_len > 0 && observed->sandboxes[0].is_revoked;
}

/* What is the same for all pods. */
struct pod_policy {
    const char *runtime_name; /* scheme of container ids */
    const char *const *host_ips;
    size_t host_ips_len;
    int64_t restart_backoff_max_ms; /* 300 s; at least 1 s */
    int64_t pull_backoff_max_ms;    /* 300 s */
    int64_t head_start_ms;          /* 1 s; see plan/head_start.c */
    size_t parallel_pulls_max;      /* on the node; 0: no limit */
    bool disk_is_short;             /* of what has ended, only what the status needs is kept */
    bool is_virtual_node;
};
