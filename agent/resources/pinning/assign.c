/* SPDX-License-Identifier: Apache-2.0 */
/*
 * assign.c - goes through a pod's containers in their order, aligns each one, and takes its devices, CPUs and memory.
 *
 * An init container has ended when the next container starts, so that one may reuse its resources. A sidecar has not.
 */
#include "assign.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "cpus.h"
#include "decide/resources.h"
#include "hints.h"

struct assigner {
    struct ledger ledger;
    const struct k8s_pod *pod;
    struct arena *arena;
    struct device_pool *pools;
    size_t pools_len;
    bool pins_cpus, pins_memory;
    struct cpuset reusable_cpus;
    int64_t reusable_bytes[NUMA_NODES_MAX][MEMORY_TYPES]; /* by the lowest node of a group */
};

#define ALLOCATION_ERROR(err, format, ...)                                                                             \
    err_set_reason(err, -ENOSPC, "UnexpectedAdmissionError", "Allocate failed due to " format ", which is unexpected", \
                   __VA_ARGS__)

bool assignment_is_needed(const struct pinning_policy *policy, const struct k8s_pod *pod)
{
    const bool is_pinnable = pod_is_pinnable(pod);

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;
        const bool needs_cpus = policy->static_cpus && container_whole_cpus(c);

        if (is_pinnable && (policy->static_memory || needs_cpus))
            return true;
        if (policy->topology == TOPOLOGY_NONE)
            continue;
        for (size_t k = 0; k < c->resources.limits.len; k++)
            if (strchr(c->resources.limits.items[k].name, '/'))
                return true;
    }
    return false;
}

static int64_t whole_cpus_of(const struct k8s_container *c, const char *resource)
{
    (void)resource;
    return container_whole_cpus(c);
}

/* Without a container, this returns the most that the pod needs at one time. */
static int64_t assigner_demand(const struct assigner *a, const struct k8s_container *c, container_amount_fn amount,
                               const char *resource)
{
    return c ? amount(c, resource) : containers_peak(a->pod, amount, resource);
}

/* ---- hints ---- */

/* CPUs and devices give their hints in the same way, so the CPUs are described as a pool, too. */
struct pool_demand {
    const struct device_pool *pool;
    int64_t count;
};

static enum hint_fit pool_fit(const void *user, uint64_t nodes)
{
    const struct pool_demand *d = user;
    int64_t total = 0, available = 0;
    uint64_t populated = 0;
    bool strands_reusable = false;

    for (const struct device_group *g = d->pool->groups; g < d->pool->groups + d->pool->len; g++) {
        populated |= g->nodes;
        if (g->nodes & nodes) {
            total += g->total;
            available += g->free + g->reusable;
        } else if (g->reusable) {
            strands_reusable = true;
        }
    }
    if (total < d->count || nodes & ~populated)
        return FIT_NEVER;
    return available >= d->count && !strands_reusable ? FIT_NOW : FIT_IF_EMPTY;
}

static void describe_cpus_as_pool(const struct assigner *a, struct device_pool *ret)
{
    const struct topology *t = a->ledger.topology;

    ret->len = 0;
    nodes_each(id, t->nodes) {
        const struct cpuset cpus = cpus_in_nodes(t, &t->cpus, NODE_BIT(id));

        if (cpuset_count(&cpus))
            ret->groups[ret->len++] =
                (struct device_group){ .nodes = NODE_BIT(id),
                                       .total = cpuset_count(&cpus),
                                       .free = cpuset_count_common(&cpus, &a->ledger.free),
                                       .reusable = cpuset_count_common(&cpus, &a->reusable_cpus) };
    }
}

struct memory_demand {
    const struct assigner *assigner;
    int64_t bytes[MEMORY_TYPES];
};

static struct memory_demand memory_demand_of(const struct assigner *a, const struct k8s_container *c)
{
    struct memory_demand d = { .assigner = a };

    for (enum memory_type type = 0; type < MEMORY_TYPES; type++)
        d.bytes[type] = assigner_demand(a, c, container_request, memory_type_name(type));
    return d;
}

static enum hint_fit memory_fit(const void *user, uint64_t nodes)
{
    const struct memory_demand *d = user;
    const struct ledger *l = &d->assigner->ledger;
    enum hint_fit fit = FIT_NOW;

    if (nodes & ~l->topology->memory_nodes)
        return FIT_NEVER;
    for (enum memory_type type = 0; type < MEMORY_TYPES; type++) {
        int64_t total = 0, available = 0;

        nodes_each(id, d->bytes[type] ? nodes : 0) {
            total += l->node[id].allocatable[type];
            available += l->node[id].free[type] + d->assigner->reusable_bytes[id][type];
            if (l->node[id].group && l->node[id].group != nodes)
                fit = FIT_IF_EMPTY;
        }
        if (total < d->bytes[type])
            return FIT_NEVER;
        if (available < d->bytes[type])
            fit = FIT_IF_EMPTY;
    }
    return fit;
}

/* Aligns a container, or the whole pod if c is NULL. */
static struct hint assigner_align(const struct assigner *a, const struct k8s_container *c)
{
    AUTO(free) struct hint_provider *providers = xcalloc(a->pools_len + 2, sizeof(*providers));
    AUTO(free) struct pool_demand *devices = xcalloc(a->pools_len + 1, sizeof(*devices));
    struct device_pool cpu_pool;
    const struct pool_demand cpus = { &cpu_pool, a->pins_cpus ? assigner_demand(a, c, whole_cpus_of, "cpu") : 0 };
    const struct memory_demand bytes = memory_demand_of(a, c);
    const struct hint_provider memory = { memory_fit, &bytes };
    size_t len = 0;

    describe_cpus_as_pool(a, &cpu_pool);
    if (cpus.count > 0)
        providers[len++] = (struct hint_provider){ pool_fit, &cpus };
    /* Memory that fits nowhere is reported as a lack of memory later, and not as a lack of alignment. */
    if (a->pins_memory && hints_narrowest(a->ledger.topology, &memory, 0).nodes)
        providers[len++] = memory;
    for (size_t i = 0; i < a->pools_len; i++) {
        devices[i] =
            (struct pool_demand){ &a->pools[i], assigner_demand(a, c, container_request, a->pools[i].resource) };
        if (devices[i].count > 0)
            providers[len++] = (struct hint_provider){ pool_fit, &devices[i] };
    }
    return hints_merge(a->ledger.topology, a->ledger.policy, providers, len);
}

/* ---- taking resources ---- */

static int64_t subtract_up_to(int64_t *stock, int64_t wanted)
{
    const int64_t taken = wanted < *stock ? wanted : *stock;

    *stock -= taken;
    return taken;
}

/* agent/resources/devices selects the devices later, in this order.
 * They are counted here for the pod's next containers. */
static void assigner_take_devices(struct device_pool *pool, const struct container_ref *c, uint64_t nodes)
{
    enum { REUSABLE, ALIGNED, ANY, ROUNDS };
    int64_t needed = container_request(c->spec, pool->resource);

    for (int round = REUSABLE; round < ROUNDS; round++)
        for (struct device_group *g = pool->groups; g < pool->groups + pool->len; g++) {
            if (round == ALIGNED && !(g->nodes & nodes))
                continue;
            const int64_t taken = subtract_up_to(round == REUSABLE ? &g->reusable : &g->free, needed);
            needed -= taken;
            g->reusable += c->kind == CONTAINER_INIT ? taken : 0;
        }
}

static int check_full_cores(const struct ledger *l, const struct cpuset *available, long long count, struct err *err)
{
    const unsigned threads = cpus_per_unit(l->topology, LEVEL_CORE);
    const struct cpuset reserved_cores = cpus_units(l->topology, &l->reserved, LEVEL_CORE);
    const struct cpuset siblings = cpus_in_units(l->topology, available, LEVEL_CORE, &reserved_cores);
    const unsigned physical = cpuset_count(available) - cpuset_count(&siblings);

    if (count % threads)
        return err_set_reason(err, -EINVAL, "SMTAlignmentError",
                              "SMT Alignment Error: requested %lld cpus not multiple cpus per core = %u", count,
                              threads);
    if (count > physical)
        return err_set_reason(err, -ENOSPC, "SMTAlignmentError",
                              "SMT Alignment Error: not enough free physical CPUs: available physical CPUs = %u, "
                              "requested CPUs = %lld, CPUs per core = %u",
                              physical, count, threads);
    return 0;
}

static struct cpuset choose_preferred_cpus(const struct ledger *l, const struct cpuset *preferred,
                                           const struct cpuset *fallback, unsigned count)
{
    const struct cpuset first = cpus_choose(l->topology, l->policy, preferred, count);
    const struct cpuset remaining = cpuset_difference(fallback, &first);
    const struct cpuset rest = cpus_choose(l->topology, l->policy, &remaining, count - cpuset_count(&first));

    return cpuset_union(&first, &rest);
}

static int assigner_take_cpus(struct assigner *a, const struct container_ref *c, struct container_assignment *ret,
                              struct err *err)
{
    struct ledger *l = &a->ledger;
    const long long count = container_whole_cpus(c->spec);
    const struct cpuset available = cpuset_union(&l->free, &a->reusable_cpus);

    if (!count)
        return 0;
    if (l->policy->full_cores && check_full_cores(l, &available, count, err) < 0)
        return err->code;
    if (count > cpuset_count(&available))
        return ALLOCATION_ERROR(err, "not enough cpus available to satisfy request: requested=%lld, available=%u",
                                count, cpuset_count(&available));
    const struct cpuset aligned = cpus_in_nodes(l->topology, &available, ret->affinity);
    const struct cpuset cpus = choose_preferred_cpus(l, &aligned, &available, (unsigned)count);

    l->free = cpuset_difference(&l->free, &cpus);
    if (c->kind == CONTAINER_INIT)
        a->reusable_cpus = cpuset_union(&a->reusable_cpus, &cpus);
    else
        a->reusable_cpus = cpuset_difference(&a->reusable_cpus, &cpus);
    AUTO(free) char *text = cpuset_format(&cpus);
    ret->cpus = arena_strdup(a->arena, text);
    return 0;
}

/* The later containers may have chosen better CPUs than those of an init container, and the pod would then hold more
 * than the scheduler counts. The init container moves to their CPUs, so that their alignment does not suffer. */
static void assigner_overlap_init_cpus(const struct assigner *a, struct container_assignment *all, size_t len)
{
    const struct topology *t = a->ledger.topology;
    struct cpuset later = CPUSET_EMPTY;

    for (size_t i = len; i-- > 0;) {
        struct cpuset cpus = CPUSET_EMPTY;

        (void)cpuset_parse(all[i].cpus, &cpus);
        const unsigned count = cpuset_count(&cpus);
        if (containers_at(a->pod, i).kind == CONTAINER_INIT && cpuset_count_common(&cpus, &later) < count) {
            const struct cpuset aligned = cpus_in_nodes(t, &later, all[i].affinity ? all[i].affinity : t->nodes);

            cpus = choose_preferred_cpus(&a->ledger, &aligned, &cpus, count);
            AUTO(free) char *text = cpuset_format(&cpus);
            all[i].cpus = arena_strdup(a->arena, text);
        }
        later = cpuset_union(&later, &cpus);
    }
}

static int assigner_take_memory(struct assigner *a, const struct container_ref *c, struct hint affinity,
                                struct container_assignment *ret, struct err *err)
{
    const struct topology *t = a->ledger.topology;
    const struct memory_demand d = memory_demand_of(a, c->spec);
    const struct hint hint =
        hints_narrowest(t, &(struct hint_provider){ memory_fit, &d }, affinity.nodes & t->memory_nodes);
    const unsigned first = nodes_next(hint.nodes, 0);
    int64_t charged[MEMORY_TYPES];

    if (first == NUMA_NODES_MAX)
        return ALLOCATION_ERROR(err, "[memorymanager] failed to %s",
                                affinity.nodes
                                    ? "find NUMA nodes to extend the current topology hint"
                                    : "get the default NUMA affinity, no NUMA nodes with enough memory is available");
    if (hint.nodes != affinity.nodes && affinity.preferred && !hint.preferred)
        return ALLOCATION_ERROR(err, "[memorymanager] failed to %s", "find the extended preferred hint");
    for (enum memory_type type = 0; type < MEMORY_TYPES; type++) {
        int64_t *reusable = &a->reusable_bytes[first][type];

        charged[type] = d.bytes[type] - subtract_up_to(reusable, d.bytes[type]);
        *reusable += c->kind == CONTAINER_INIT ? d.bytes[type] : 0;
    }
    ret->memory_nodes = hint.nodes;
    ret->bytes.items = arena_copy(a->arena, d.bytes, sizeof(d.bytes));
    ret->charged.items = arena_copy(a->arena, charged, sizeof(charged));
    ret->bytes.len = ret->charged.len = MEMORY_TYPES;

    const struct container_assignment memory = { .memory_nodes = hint.nodes, .charged = { charged, MEMORY_TYPES } };
    (void)ledger_charge(&a->ledger, &(struct pod_assignment){ .containers = { &memory, 1 } }); /* The hint fits. */
    return 0;
}

enum assign_failure assign_pod(const struct ledger *l, const struct k8s_pod *pod, const struct device_pools *devices,
                               struct arena *arena, struct pod_assignment *ret, struct err *err)
{
    const struct pinning_policy *policy = l->policy;
    const size_t len = pod->spec.init_containers.len + pod->spec.containers.len;
    struct container_assignment *all = arena_alloc(arena, (len + 1) * sizeof(*all));
    struct assigner a = { .ledger = *l,
                          .pod = pod,
                          .arena = arena,
                          .pools = arena_copy(arena, devices->items, devices->len * sizeof(*devices->items)),
                          .pools_len = devices->len,
                          .pins_cpus = policy->static_cpus && pod_is_pinnable(pod),
                          .pins_memory = policy->static_memory && pod_is_pinnable(pod) };
    struct hint affinity = { .nodes = 0 };

    *ret = (struct pod_assignment){ pod->metadata.uid, { all, 0 } };
    for (size_t i = 0; i < len; i++) {
        const struct container_ref c = containers_at(pod, i);

        if (policy->topology != TOPOLOGY_NONE && (i == 0 || !policy->pod_scope))
            affinity = assigner_align(&a, policy->pod_scope ? NULL : c.spec);
        if (policy->topology >= TOPOLOGY_RESTRICTED && !affinity.preferred) {
            (void)err_set_reason(err, -ENOSPC, "TopologyAffinityError",
                                 "Resources cannot be allocated with Topology locality");
            return ASSIGN_NO_AFFINITY;
        }
        if (policy->topology == TOPOLOGY_SINGLE_NODE && affinity.nodes == l->topology->nodes)
            affinity.nodes = 0;
        all[i] = (struct container_assignment){ .name = c.spec->name, .affinity = affinity.nodes };
        for (size_t k = 0; k < a.pools_len; k++)
            assigner_take_devices(&a.pools[k], &c, affinity.nodes);
        if (a.pins_cpus) {
            if (assigner_take_cpus(&a, &c, &all[i], err) < 0)
                return ASSIGN_NO_CPUS;
        }
        if (a.pins_memory) {
            if (assigner_take_memory(&a, &c, affinity, &all[i], err) < 0)
                return ASSIGN_NO_MEMORY;
        }
        ret->containers.len++;
    }
    assigner_overlap_init_cpus(&a, all, len);
    return ASSIGN_OK;
}
