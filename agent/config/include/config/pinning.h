/* SPDX-License-Identifier: Apache-2.0 */
/* pinning.h - the settings of the CPU, memory and topology managers in parsed form. Pure. */
#pragma once

#include "base/cpuset.h"

struct config;

enum { NUMA_NODES_MAX = 64 }; /* A set of NUMA nodes is a uint64_t, with one bit for each ID. */
enum memory_type { MEMORY_REGULAR, MEMORY_HUGE_2MI, MEMORY_HUGE_1GI, MEMORY_TYPES };
enum topology_policy { TOPOLOGY_NONE, TOPOLOGY_BEST_EFFORT, TOPOLOGY_RESTRICTED, TOPOLOGY_SINGLE_NODE };

static inline const char *memory_type_name(enum memory_type type)
{
    static const char *const names[MEMORY_TYPES] = { "memory", "hugepages-2Mi", "hugepages-1Gi" };

    return names[type];
}

struct pinning_policy {
    bool static_cpus, full_cores, strict_reservation, align_by_cache, distribute;
    struct cpuset reserved_cpus; /* If it is empty, reserved_count CPUs are chosen by the topology. */
    unsigned reserved_count;

    bool static_memory;
    int64_t reserved_bytes[NUMA_NODES_MAX][MEMORY_TYPES];

    enum topology_policy topology;
    bool pod_scope, prefer_closest;
    unsigned max_nodes;
};

/* Invalid settings are left out. config_parse() has named them in warnings. */
void config_pinning_policy(const struct config *c, struct pinning_policy *ret);
