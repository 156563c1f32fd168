/* SPDX-License-Identifier: Apache-2.0 */
/* assign.h - assigns CPUs and NUMA nodes to the containers of a pod. Pure. */
#pragma once

#include "k8s/pod.h"
#include "pinning/assignment.h"
#include "topology.h"

/* A ledger shows which CPUs and memory of a machine are free. It is rebuilt from the assignments after each release. */
struct ledger {
    const struct topology *topology;
    const struct pinning_policy *policy;
    struct cpuset reserved, free;
    struct ledger_node {
        int64_t allocatable[MEMORY_TYPES], free[MEMORY_TYPES];
        uint64_t group; /* All containers that use the node's memory have exactly these nodes. 0: there are none. */
    } node[NUMA_NODES_MAX];
};

void ledger_init(struct ledger *l, const struct topology *t, const struct pinning_policy *policy);
/* Returns false, and changes nothing, if the machine does not have these resources free. */
bool ledger_charge(struct ledger *l, const struct pod_assignment *a);
void ledger_confine(struct ledger *l, uint64_t nodes);    /* Afterwards, the other nodes have nothing free. */
struct cpuset ledger_shared_pool(const struct ledger *l); /* It is never empty. */

struct cpuset assignment_cpus(const struct pod_assignment *a);
const struct container_assignment *assignment_find(const struct pod_assignment *a, const char *container);

/* Returns whether any policy may apply to the pod. */
bool assignment_is_needed(const struct pinning_policy *policy, const struct k8s_pod *pod);

enum assign_failure { ASSIGN_OK, ASSIGN_NO_AFFINITY, ASSIGN_NO_CPUS, ASSIGN_NO_MEMORY };
/* *ret is in the arena, which has no maximum. After a failure it has the containers before the one that failed, and err
 * has the kubelet's reason and message. The ledger is not charged. */
enum assign_failure assign_pod(const struct ledger *l, const struct k8s_pod *pod, const struct device_pools *devices,
                               struct arena *arena, struct pod_assignment *ret, struct err *err);
