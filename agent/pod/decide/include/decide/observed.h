/* SPDX-License-Identifier: Apache-2.0 */
/*
 * observed.h - what is there, and where the pod stands with its source. Borrowed strings throughout. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "decide/record.h"

struct observed_sandbox {
    const char *id;
    uint32_t attempt;
    bool ready;
    const char *const *ips;
    size_t ips_len;
    const struct rt_resources *resources; /* of its group; NULL: not known */
};

/* How much of what the pod refers to has been answered for: that it is there, that it is not, or why it cannot be had.
 * Each includes those above it. */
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

struct pod_observed {
    bool listed; /* the runtime has shown everything it has: before that, absence means nothing */
    const struct observed_sandbox *sandboxes; /* by attempt, newest first */
    size_t sandboxes_len;
    const struct rt_container *const *containers; /* by name, then newest first */
    size_t containers_len;
    const struct observed_devices *devices; /* of spec.containers, in their order; NULL: none has any */
    bool awaits_devices;                    /* Neither a sandbox nor a container may be created yet. */
    bool awaits_cpusets;                    /* No container may be started yet. */
    bool awaits_network_policy;             /* likewise */
    bool has_claims;    /* A resource claim may be prepared for the pod, so its phase must not become terminal. */
    bool sources_ready; /* every source that could have it has listed all that it has: before that it is no orphan */
    bool in_source;     /* a source lists the pod */
    struct opt_i64 orphan_grace_ms; /* for a pod without an object; unset: the default */
    enum refs_known refs;
    bool has_api; /* a server holds the object: status is reported and the object deleted there */
    /* the node */
    bool network_ready;
    const char *network_message;
};

/* What is the same for all pods. */
struct pod_policy {
    const char *runtime_name; /* scheme of container ids */
    const char *const *host_ips;
    size_t host_ips_len;
    int64_t restart_backoff_max_ms; /* 300 s; at least 1 s */
    int64_t pull_backoff_max_ms;    /* 300 s */
    bool disk_is_short;             /* of what has ended, only what the status needs is kept */
    bool is_virtual_node;
};
