/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/overcommit.h"

#include <sys/param.h>

#include "base/now.h"

enum {
    VISIT_S = 300, /* A pod that is awake for less than this still counts as asleep. */
    STEPS = 32,    /* The offer is a multiple of this part of the real resources. */
    RISE_INTERVAL_S = 5,
    FALL_INTERVAL_S = 60,
};

/* A pod counts with half as much again as it keeps resident, which leaves room for those that are awake. */
static int64_t overcommit_footprint_bytes(const struct overcommit_pod *pod, const struct overcommit_node *node)
{
    return pod->resident_bytes + pod->resident_bytes / 2 + (int64_t)((double)pod->swap_bytes * node->swap_cost);
}

void overcommit_add(struct overcommit_sums *sums, const struct overcommit_pod *pod, const struct overcommit_node *node)
{
    /* A pod that has bypassed admission can have any requests. */
    const int64_t cpu_milli = MIN(pod->requests.cpu_milli, node->allocatable.cpu_milli);
    const int64_t memory_bytes = MIN(pod->requests.memory_bytes, node->allocatable.memory_bytes);
    const bool is_visited = pod->woke_boot_ns && node->now_boot_ns < pod->woke_boot_ns + VISIT_S * NS_PER_S;

    sums->requested.cpu_milli += cpu_milli;
    sums->requested.memory_bytes += memory_bytes;
    if (!pod->is_asleep && !is_visited)
        return;
    sums->unused.cpu_milli += cpu_milli;
    sums->unused.memory_bytes += memory_bytes - overcommit_footprint_bytes(pod, node);
    sums->swap_bytes += pod->swap_bytes;
}

/* limit applies at once. Small changes of wanted are ignored, and large ones are followed at intervals. */
static int64_t overcommit_follow(int64_t offered, int64_t wanted, int64_t limit, int64_t real, int64_t age_s,
                                 const struct overcommit_node *node)
{
    const int64_t step = MAX(real / STEPS, 1);
    const int64_t bounded = MIN(MIN(wanted, limit), (node->factor - 1) * real);
    const int64_t target = MAX(bounded, 0) / step * step;

    if (offered > limit)
        return target;
    if (target > offered && age_s >= RISE_INTERVAL_S && !node->is_short)
        return target;
    if (age_s >= FALL_INTERVAL_S && (target < offered - step || target == 0))
        return MIN(target, offered);
    return offered;
}

bool overcommit_update(struct overcommit_offer *offer, const struct overcommit_sums *sums,
                       const struct overcommit_node *node)
{
    const struct overcommit_amounts before = offer->amounts;
    const int64_t age_s = offer->changed_boot_ns ? (node->now_boot_ns - offer->changed_boot_ns) / NS_PER_S : INT64_MAX;
    const int64_t swap_bytes = sums->swap_bytes + node->swap_free_bytes;

    offer->amounts.cpu_milli = overcommit_follow(before.cpu_milli, swap_bytes > 0 ? sums->unused.cpu_milli : 0,
                                                 sums->requested.cpu_milli, node->allocatable.cpu_milli, age_s, node);
    offer->amounts.memory_bytes = overcommit_follow(before.memory_bytes, MIN(sums->unused.memory_bytes, swap_bytes),
                                                    sums->requested.memory_bytes, node->allocatable.memory_bytes, age_s,
                                                    node);
    if (offer->amounts.cpu_milli == before.cpu_milli && offer->amounts.memory_bytes == before.memory_bytes)
        return false;
    offer->changed_boot_ns = node->now_boot_ns;
    return true;
}
