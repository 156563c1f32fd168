/* SPDX-License-Identifier: Apache-2.0 */
/* ledger.c - accounts for exclusive CPUs and pinned memory. Pure. */
#include "assign.h"
#include "base/str.h"
#include "cpus.h"

JSON_TYPE(container_assignment, CONTAINER_ASSIGNMENT_FIELDS);
JSON_TYPE(pod_assignment, POD_ASSIGNMENT_FIELDS);

struct cpuset assignment_cpus(const struct pod_assignment *a)
{
    struct cpuset all = CPUSET_EMPTY, cpus;

    if (!a)
        return all;
    for (size_t i = 0; i < a->containers.len; i++)
        if (cpuset_parse(a->containers.items[i].cpus, &cpus) == 0)
            all = cpuset_union(&all, &cpus);
    return all;
}

const struct container_assignment *assignment_find(const struct pod_assignment *a, const char *container)
{
    if (!a)
        return NULL;
    for (size_t i = 0; i < a->containers.len; i++)
        if (str_eq(a->containers.items[i].name, container))
            return &a->containers.items[i];
    return NULL;
}

void ledger_init(struct ledger *l, const struct topology *t, const struct pinning_policy *policy)
{
    *l = (struct ledger){ .topology = t, .policy = policy };
    l->reserved = cpuset_intersection(&policy->reserved_cpus, &t->cpus);
    if (!cpuset_count(&l->reserved)) /* One CPU must remain for the shared pool, even if all listed ones are gone. */
        l->reserved = cpus_choose(t, policy, &t->cpus, policy->reserved_count ? policy->reserved_count : 1);
    l->free = cpuset_difference(&t->cpus, &l->reserved);
    nodes_each(id, t->memory_nodes)
        for (enum memory_type type = 0; type < MEMORY_TYPES; type++) {
            const int64_t bytes = t->node[id].total_bytes[type] - policy->reserved_bytes[id][type] -
                                  (type == MEMORY_REGULAR ? t->node[id].huge_bytes : 0);

            l->node[id].allocatable[type] = l->node[id].free[type] = bytes > 0 ? bytes : 0;
        }
}

static bool ledger_charge_memory(struct ledger *l, const struct container_assignment *c)
{
    if (c->memory_nodes & ~l->topology->memory_nodes)
        return false;
    nodes_each(id, c->memory_nodes) {
        if (l->node[id].group && l->node[id].group != c->memory_nodes)
            return false;
        l->node[id].group = c->memory_nodes;
    }
    for (size_t type = 0; type < c->charged.len; type++) {
        int64_t rest = c->charged.items[type];

        nodes_each(id, c->memory_nodes) {
            const int64_t bytes = rest < l->node[id].free[type] ? rest : l->node[id].free[type];

            l->node[id].free[type] -= bytes;
            rest -= bytes;
        }
        if (rest > 0)
            return false;
    }
    return true;
}

bool ledger_charge(struct ledger *l, const struct pod_assignment *a)
{
    const struct cpuset cpus = assignment_cpus(a);
    struct ledger after = *l;

    if (cpuset_count_common(&cpus, &l->free) != cpuset_count(&cpus))
        return false;
    after.free = cpuset_difference(&l->free, &cpus);
    for (size_t i = 0; i < a->containers.len; i++)
        if (!ledger_charge_memory(&after, &a->containers.items[i]))
            return false;
    *l = after;
    return true;
}

void ledger_confine(struct ledger *l, uint64_t nodes)
{
    l->free = cpus_in_nodes(l->topology, &l->free, nodes);
    nodes_each(id, ~nodes)
        for (enum memory_type type = 0; type < MEMORY_TYPES; type++)
            l->node[id].free[type] = 0;
}

/* An empty cpuset would mean all CPUs, including the exclusive ones. So a strict reservation yields in that case. */
struct cpuset ledger_shared_pool(const struct ledger *l)
{
    const bool is_strict = l->policy->static_cpus && l->policy->strict_reservation && cpuset_count(&l->free);

    return is_strict ? l->free : cpuset_union(&l->free, &l->reserved);
}
