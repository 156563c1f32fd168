/* SPDX-License-Identifier: Apache-2.0 */
/* assignment.h - the CPUs and NUMA nodes of a pod's containers, and the devices that take part in that choice. */
#pragma once

#include "base/json.h"
#include "config/pinning.h"

/* The lists of bytes have an entry for each memory type if memory_nodes is set. */
#define CONTAINER_ASSIGNMENT_FIELDS(F)                                                         \
    F(value, const char *, name, "name", JSON_REQUIRED)                                        \
    F(value, uint64_t, affinity, "affinity", 0)        /* the nodes for its devices; 0: any */ \
    F(value, const char *, cpus, "cpus", 0)            /* NULL: the shared pool */             \
    F(value, uint64_t, memory_nodes, "memoryNodes", 0) /* 0: any */                            \
    F(values, int64_t, bytes, "bytes", 0)              /* as requested */                      \
    F(values, int64_t, charged, "charged", 0)          /* without the bytes that it reuses from init containers */
JSON_STRUCT(container_assignment, CONTAINER_ASSIGNMENT_FIELDS);

#define POD_ASSIGNMENT_FIELDS(F)                      \
    F(value, const char *, uid, "uid", JSON_REQUIRED) \
    F(objects, container_assignment, containers, "containers", 0)
JSON_STRUCT(pod_assignment, POD_ASSIGNMENT_FIELDS);

enum { DEVICE_GROUPS_MAX = 64 };
struct device_pool { /* the devices of one resource that have a topology */
    const char *resource;
    struct device_group {
        uint64_t nodes;
        int64_t total, free;
        int64_t ending;   /* Pods that are being stopped have these. */
        int64_t reusable; /* Init containers of the pod that is being planned have these. */
    } groups[DEVICE_GROUPS_MAX];
    size_t len;
};
struct device_pools {
    const struct device_pool *items;
    size_t len;
};
