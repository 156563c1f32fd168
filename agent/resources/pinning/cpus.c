/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cpus.c - takes whole sockets and nodes first, then whole cores, and then single threads.
 *
 * On each level, the unit with the fewest free CPUs goes first. That keeps large units free for large requests.
 */
#include "cpus.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/mem.h"

struct cpuset cpus_units(const struct topology *t, const struct cpuset *cpus, enum cpu_level level)
{
    struct cpuset units = CPUSET_EMPTY;

    cpuset_each(cpu, cpus)
        cpuset_add(&units, t->units[cpu][level]);
    return units;
}

struct cpuset cpus_in_units(const struct topology *t, const struct cpuset *cpus, enum cpu_level level,
                            const struct cpuset *units)
{
    struct cpuset members = CPUSET_EMPTY;

    cpuset_each(cpu, cpus)
        if (cpuset_has(units, t->units[cpu][level]))
            cpuset_add(&members, cpu);
    return members;
}

static struct cpuset cpus_in_unit(const struct topology *t, const struct cpuset *cpus, enum cpu_level level,
                                  unsigned unit)
{
    struct cpuset units = CPUSET_EMPTY;

    cpuset_add(&units, unit);
    return cpus_in_units(t, cpus, level, &units);
}

struct cpuset cpus_in_nodes(const struct topology *t, const struct cpuset *cpus, uint64_t nodes)
{
    return cpus_in_units(t, cpus, LEVEL_NODE, &(struct cpuset){ .words = { nodes } });
}

unsigned cpus_count_units(const struct topology *t, const struct cpuset *cpus, enum cpu_level level)
{
    const struct cpuset units = cpus_units(t, cpus, level);

    return cpuset_count(&units);
}

unsigned cpus_per_unit(const struct topology *t, enum cpu_level level)
{
    const unsigned units = cpus_count_units(t, &t->cpus, level);

    return units ? cpuset_count(&t->cpus) / units : 1;
}

/* ---- the order of units ---- */

struct cpu_picker {
    const struct topology *topology;
    enum cpu_level outer, inner; /* A socket may contain several nodes, or a node several sockets. */
    struct cpuset free, taken;
    unsigned needed;
};

static struct cpu_picker cpu_picker_of(const struct topology *t, const struct cpuset *available, unsigned count)
{
    const bool by_socket = cpus_count_units(t, &t->cpus, LEVEL_SOCKET) < cpus_count_units(t, &t->cpus, LEVEL_NODE);
    struct cpu_picker picker = {
        .topology = t, .outer = LEVEL_NODE, .inner = LEVEL_SOCKET, .free = *available, .needed = count
    };

    if (by_socket) {
        picker.outer = LEVEL_SOCKET;
        picker.inner = LEVEL_NODE;
    }
    return picker;
}

static void picker_take(struct cpu_picker *p, const struct cpuset *cpus)
{
    p->taken = cpuset_union(&p->taken, cpus);
    p->free = cpuset_difference(&p->free, cpus);
    p->needed -= cpuset_count(cpus);
}

enum { RANK_LEVELS = 3 };
struct ranked_unit {
    unsigned id, free;
    unsigned ranks[RANK_LEVELS]; /* of the units that contain it, and its own */
};

static int ranked_unit_compare(const void *a, const void *b)
{
    const struct ranked_unit *x = a, *y = b;

    for (size_t i = 0; i < RANK_LEVELS; i++)
        if (x->ranks[i] != y->ranks[i])
            return x->ranks[i] < y->ranks[i] ? -1 : 1;
    return 0;
}

/* Returns the units that have free CPUs, in the order in which they are used. An entry without any ends the list. */
static struct ranked_unit *picker_rank(const struct cpu_picker *p, enum cpu_level level)
{
    const enum cpu_level path[RANK_LEVELS] = { p->outer, level == LEVEL_CACHE ? LEVEL_NODE : p->inner, level };
    struct ranked_unit *units = xcalloc(cpuset_count(&p->free) + 1, sizeof(*units));
    uint16_t free_cpus[CPU_LEVELS][CPUSET_MAX] = { { 0 } };
    struct cpuset listed = CPUSET_EMPTY;
    size_t len = 0;

    cpuset_each(cpu, &p->free)
        for (enum cpu_level l = 0; l < CPU_LEVELS; l++)
            free_cpus[l][p->topology->units[cpu][l]]++;
    cpuset_each(cpu, &p->free) {
        const uint16_t *of_cpu = p->topology->units[cpu];

        if (cpuset_has(&listed, of_cpu[level]))
            continue;
        cpuset_add(&listed, of_cpu[level]);
        units[len] = (struct ranked_unit){ .id = of_cpu[level], .free = free_cpus[level][of_cpu[level]] };
        for (size_t i = 0; i < RANK_LEVELS; i++)
            units[len].ranks[i] = (unsigned)free_cpus[path[i]][of_cpu[path[i]]] * CPUSET_MAX + of_cpu[path[i]];
        len++;
    }
    qsort(units, len, sizeof(*units), ranked_unit_compare);
    return units;
}

/* ---- packing ---- */

static void take_whole_units(struct cpu_picker *p, enum cpu_level level)
{
    AUTO(free) struct ranked_unit *units = picker_rank(p, level);

    for (const struct ranked_unit *unit = units; unit->free; unit++) {
        if (unit->free > p->needed)
            continue;
        const struct cpuset all = cpus_in_unit(p->topology, &p->topology->cpus, level, unit->id);
        if (cpuset_count(&all) == unit->free)
            picker_take(p, &all);
    }
}

static struct cpuset lowest_members(const struct cpuset *set, unsigned count)
{
    struct cpuset lowest = CPUSET_EMPTY;

    for (unsigned id = cpuset_next(set, 0); id < CPUSET_MAX && count > 0; id = cpuset_next(set, id + 1), count--)
        cpuset_add(&lowest, id);
    return lowest;
}

/* The rest of the request goes to this cache if its first free cores hold exactly that, or one thread more. */
static void take_from_cache(struct cpu_picker *p, unsigned cache)
{
    const unsigned threads = cpus_per_unit(p->topology, LEVEL_CORE);
    struct cpuset cpus = cpus_in_unit(p->topology, &p->free, LEVEL_CACHE, cache);
    struct cpuset cores = cpus_units(p->topology, &cpus, LEVEL_CORE);

    cores = lowest_members(&cores, (p->needed + threads - 1) / threads);
    cpus = cpus_in_units(p->topology, &cpus, LEVEL_CORE, &cores);
    if (p->needed % 2 && cpuset_count(&cpus) == p->needed + 1)
        cpus = lowest_members(&cpus, p->needed);
    if (cpuset_count(&cpus) == p->needed)
        picker_take(p, &cpus);
}

static struct cpuset cpus_pack(const struct topology *t, const struct cpuset *available, unsigned count, bool by_cache)
{
    struct cpu_picker p = cpu_picker_of(t, available, count);

    take_whole_units(&p, p.outer);
    take_whole_units(&p, p.inner);
    if (by_cache) {
        AUTO(free) struct ranked_unit *caches = picker_rank(&p, LEVEL_CACHE);

        take_whole_units(&p, LEVEL_CACHE);
        for (const struct ranked_unit *cache = caches; cache->free && p.needed; cache++)
            take_from_cache(&p, cache->id);
    }
    take_whole_units(&p, LEVEL_CORE);

    AUTO(free) struct ranked_unit *cores = picker_rank(&p, LEVEL_CORE);
    for (const struct ranked_unit *core = cores; core->free && p.needed; core++) {
        struct cpuset threads = cpus_in_unit(t, &p.free, LEVEL_CORE, core->id);

        threads = lowest_members(&threads, p.needed);
        picker_take(&p, &threads);
    }
    return p.taken;
}

/* ---- distributing across NUMA nodes ---- */

/* Returns the index of the candidate that has the most CPUs left. candidates has a bit for each index. */
static unsigned emptiest_node(const struct ranked_unit *nodes, const unsigned *shares, uint64_t candidates)
{
    unsigned best = nodes_next(candidates, 0);

    nodes_each(i, candidates)
        if (nodes[i].free - shares[i] > nodes[best].free - shares[best])
            best = i;
    return best;
}

/* The emptiest nodes get equal shares, and the remainder evens out their free CPUs. All are multiples of step. */
static bool divide_among_nodes(const struct ranked_unit *nodes, unsigned width, unsigned count, unsigned step,
                               unsigned *shares)
{
    const unsigned share = count / width / step * step;
    uint64_t all = 0, chosen = 0;

    for (unsigned i = 0; nodes[i].free; i++) {
        all |= NODE_BIT(i);
        shares[i] = 0;
    }
    while (count > 0) {
        const bool is_remainder = nodes_count(chosen) == width;
        const unsigned i = emptiest_node(nodes, shares, is_remainder ? chosen : all & ~chosen);
        const unsigned amount = is_remainder ? step : share;

        if (i >= NUMA_NODES_MAX || shares[i] + amount > nodes[i].free)
            return false;
        chosen |= NODE_BIT(i);
        shares[i] += amount;
        count -= amount;
    }
    return true;
}

static bool distribute_across_nodes(struct cpu_picker *p, unsigned step)
{
    AUTO(free) struct ranked_unit *nodes = picker_rank(p, LEVEL_NODE);
    unsigned shares[NUMA_NODES_MAX] = { 0 };

    for (unsigned width = 1; nodes[width - 1].free && width * step <= p->needed; width++) {
        if (!divide_among_nodes(nodes, width, p->needed, step, shares))
            continue;
        const unsigned equal_share = p->needed / width / step * step;
        for (unsigned i = 0; nodes[i].free; i++)
            for (unsigned count = equal_share; shares[i] > 0; shares[i] -= count, count = step) {
                struct cpuset cpus = cpus_in_unit(p->topology, &p->free, LEVEL_NODE, nodes[i].id);

                cpus = cpus_pack(p->topology, &cpus, count, false);
                picker_take(p, &cpus);
            }
        return true;
    }
    return false;
}

struct cpuset cpus_choose(const struct topology *t, const struct pinning_policy *policy, const struct cpuset *available,
                          unsigned count)
{
    const unsigned step = policy->full_cores ? cpus_per_unit(t, LEVEL_CORE) : 1;
    struct cpu_picker p = cpu_picker_of(t, available, count);

    if (count == 0)
        return p.taken;
    if (policy->distribute && count % step == 0) {
        if (distribute_across_nodes(&p, step))
            return p.taken;
    }
    return cpus_pack(t, available, count, policy->align_by_cache);
}
