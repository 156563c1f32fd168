/* SPDX-License-Identifier: Apache-2.0 */
/* topology.h - the CPUs and NUMA nodes that pods can use. */
#pragma once

#include "config/pinning.h"

struct err;

enum cpu_level { LEVEL_NODE, LEVEL_SOCKET, LEVEL_CACHE, LEVEL_CORE, CPU_LEVELS };

struct topology_node {
    int64_t total_bytes[MEMORY_TYPES];
    int64_t huge_bytes; /* Huge pages of all sizes are part of the regular total. */
    uint8_t distances[NUMA_NODES_MAX];
};

/* It has no padding and no pointers, so two of them can be compared with memcmp(). */
struct topology {
    struct cpuset cpus;
    /* The units that each CPU belongs to. A node is named by its ID, and any other unit by its lowest CPU. */
    uint16_t units[CPUSET_MAX][CPU_LEVELS];
    uint64_t nodes, memory_nodes; /* the nodes that have CPUs or memory, and the nodes that have memory */
    struct topology_node node[NUMA_NODES_MAX];
};

#define NODE_BIT(id) (UINT64_C(1) << (id))

static inline unsigned nodes_count(uint64_t nodes)
{
    return (unsigned)__builtin_popcountll(nodes);
}
static inline unsigned nodes_next(uint64_t nodes, unsigned from)
{
    return from < NUMA_NODES_MAX && nodes >> from ? from + (unsigned)__builtin_ctzll(nodes >> from) : NUMA_NODES_MAX;
}
#define nodes_each(id, nodes) \
    for (unsigned id = nodes_next(nodes, 0); (id) < NUMA_NODES_MAX; (id) = nodes_next(nodes, (id) + 1))

/*
 * Updates *t, which is zeroed or an earlier result, from system_dir (/sys/devices/system). It keeps only the CPUs and
 * the memory that the cgroup cpuset_dir, or its nearest existing ancestor, allows. -ENOTSUP means that pinning cannot
 * work on this machine. After any error *t is undefined. Blocking.
 */
int topology_read(const char *system_dir, const char *cpuset_dir, struct topology *t, struct err *err);
