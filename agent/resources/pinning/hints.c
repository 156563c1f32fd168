/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hints.c - merges the hints of several providers.
 *
 * A table has one entry for each subset of the nodes, in ascending order. Bit i of an index therefore stands for the
 * machine's i-th node, and the AND of two indexes is the index of the intersection.
 */
#include "hints.h"

#include "base/cleanup.h"
#include "base/mem.h"

static uint64_t next_subset(uint64_t subset, uint64_t all)
{
    return (subset - all) & all;
}

static size_t hint_table_len(const struct topology *t)
{
    return (size_t)1 << nodes_count(t->nodes);
}

struct hint_widths {
    unsigned preferred, narrowest; /* They count nodes, and are 0 if there is no such set. */
};

static struct hint_widths hints_tabulate(const struct topology *t, const struct hint_provider *provider, int64_t *table)
{
    struct hint_widths widths = { 0, 0 };
    uint64_t nodes = 0;

    table[0] = 0;
    for (size_t i = 1; (nodes = next_subset(nodes, t->nodes)); i++) {
        const enum hint_fit fit = provider->fit(provider->user, nodes);
        const unsigned width = nodes_count(nodes);

        table[i] = fit == FIT_NOW;
        if (fit != FIT_NEVER && (!widths.preferred || width < widths.preferred))
            widths.preferred = width;
        if (fit == FIT_NOW && (!widths.narrowest || width < widths.narrowest))
            widths.narrowest = width;
    }
    return widths;
}

struct hint hints_narrowest(const struct topology *t, const struct hint_provider *provider, uint64_t required)
{
    AUTO(free) int64_t *table = xcalloc(hint_table_len(t), sizeof(*table));
    const struct hint_widths widths = hints_tabulate(t, provider, table);
    uint64_t nodes = 0, best = 0;

    for (size_t i = 1; (nodes = next_subset(nodes, t->nodes)); i++) {
        if (!table[i] || (nodes & required) != required)
            continue;
        if (!best || nodes_count(nodes) < nodes_count(best))
            best = nodes;
    }
    return (struct hint){ best, best && nodes_count(best) == widths.preferred };
}

/* With the sign 1, each entry becomes the sum over its supersets. The sign -1 undoes that. */
static void sum_over_supersets(int64_t *table, size_t len, int64_t sign)
{
    for (size_t bit = 1; bit < len; bit <<= 1)
        for (size_t i = 0; i < len; i++)
            if (!(i & bit))
                table[i] += sign * table[i | bit];
}

/* Replaces a with all intersections of a set of a and a set of b, without trying each pair. It destroys b. */
static void intersect_tables(int64_t *a, int64_t *b, size_t len)
{
    sum_over_supersets(a, len, 1);
    sum_over_supersets(b, len, 1);
    for (size_t i = 0; i < len; i++)
        a[i] *= b[i];
    sum_over_supersets(a, len, -1);
    for (size_t i = 0; i < len; i++)
        a[i] = a[i] > 0;
}

/* The lowest cost wins: the target width, then the widest set below it, and then the narrowest set above it. */
static uint64_t hint_cost(const struct topology *t, uint64_t nodes, unsigned target, bool by_distance)
{
    const unsigned width = nodes_count(nodes);
    uint64_t cost = (uint64_t)(width <= target ? target - width : width) << 32;

    nodes_each(from, by_distance ? nodes : 0)
        nodes_each(to, nodes)
            cost += t->node[from].distances[to];
    return cost;
}

static uint64_t cheapest_hint(const struct topology *t, const int64_t *table, unsigned target, bool by_distance)
{
    uint64_t nodes = 0, best = 0, best_cost = UINT64_MAX;

    for (size_t i = 1; (nodes = next_subset(nodes, t->nodes)); i++) {
        const uint64_t cost = table[i] ? hint_cost(t, nodes, target, by_distance) : UINT64_MAX;

        if (cost < best_cost) {
            best_cost = cost;
            best = nodes;
        }
    }
    return best;
}

struct hint hints_merge(const struct topology *t, const struct pinning_policy *policy,
                        const struct hint_provider *providers, size_t len)
{
    if (!len)
        return (struct hint){ t->nodes, true };
    const size_t sets = hint_table_len(t);
    AUTO(free) int64_t *table = xcalloc(3 * sets, sizeof(*table));
    int64_t *preferred = table + sets, *possible = preferred + sets;
    unsigned target = 0;

    for (size_t i = 0; i < sets; i++)
        preferred[i] = policy->topology != TOPOLOGY_SINGLE_NODE || nodes_count(i) == 1;
    possible[sets - 1] = 1;
    for (size_t p = 0; p < len; p++) {
        const struct hint_widths widths = hints_tabulate(t, &providers[p], table);

        for (size_t i = 0; i < sets; i++)
            preferred[i] = preferred[i] && table[i] && nodes_count(i) == widths.preferred;
        if (widths.narrowest)
            intersect_tables(possible, table, sets);
        target = widths.narrowest > target ? widths.narrowest : target;
    }
    uint64_t nodes = cheapest_hint(t, preferred, target, policy->prefer_closest);
    if (nodes)
        return (struct hint){ nodes, true };
    nodes = cheapest_hint(t, possible, target, policy->prefer_closest);
    return (struct hint){ nodes ? nodes : t->nodes, false };
}
