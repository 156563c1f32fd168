/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/wake_budget.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/limits.h"
#include "base/now.h"
#include "decide/record.h"
#include "decide/resources.h"

enum {
    MARGIN_DIVISOR = 10, /* Trims keep this part of the allocatable memory free. */
    TRIMS_AT_ONCE = 4,
    START_WAIT_S = 30, /* Trims delay the next start by at most this. */
    /* The pause between two early trims of a pod. The first one lets it settle. */
    FORCED_PAUSE_S = 75,
    FORCED_PAUSE_SHORT_S = 5,
};
#define MARGIN_MIN_BYTES  ((int64_t)(32 * MIB))
#define START_GUESS_BYTES ((int64_t)(256 * MIB))
#define NOTABLE_BYTES     ((int64_t)(4 * MIB))

/* ---- One pod ---- */

/* Requests are often too small, and limits far too large. */
int64_t budget_start_bytes(const struct k8s_pod *pod)
{
    const int64_t request_bytes = pod_request(pod, "memory");
    int64_t limit_bytes = 0;

    for (size_t i = 0; i < pod->spec.containers.len && limit_bytes < START_GUESS_BYTES; i++) {
        const int64_t bytes = resource_list_amount(&pod->spec.containers.items[i].resources.limits, "memory");

        limit_bytes += bytes > 0 ? MIN(bytes, START_GUESS_BYTES) : START_GUESS_BYTES;
    }
    const int64_t guess_bytes = MIN(limit_bytes, START_GUESS_BYTES);
    return MAX(request_bytes, guess_bytes);
}

/* A server that saves its data reads all of it, and needs buffers too. */
int64_t budget_stop_bytes(int64_t swap_bytes)
{
    return swap_bytes < NOTABLE_BYTES ? 0 : swap_bytes + swap_bytes / 4;
}

int64_t budget_stop_deadline_boot_ns(int64_t ending_boot_ns, int64_t grace_ms)
{
    return grace_period_end_ns(ending_boot_ns, grace_ms / 3 * 2);
}

/* ---- All pods ---- */

/* One pod counts with no more than the node has, so that sums cannot overflow. */
static int64_t budget_bytes_of(const struct budget_pod *pod, const struct budget_node *node)
{
    return MIN(pod->bytes, node->allocatable_bytes);
}

static int64_t budget_sum(const struct budget_pod *pods, size_t len, enum budget_role role,
                          const struct budget_node *node, size_t *ret_count)
{
    int64_t bytes = 0;

    *ret_count = 0;
    for (size_t i = 0; i < len; i++) {
        if (pods[i].role != role)
            continue;
        bytes += budget_bytes_of(&pods[i], node);
        (*ret_count)++;
    }
    return bytes;
}

static int64_t budget_margin_bytes(const struct budget_node *node)
{
    return MAX(node->allocatable_bytes / MARGIN_DIVISOR, MARGIN_MIN_BYTES);
}

bool budget_is_tight(const struct budget_pod *pods, size_t len, const struct budget_node *node)
{
    int64_t needed_bytes = budget_margin_bytes(node);

    for (size_t i = 0; i < len; i++)
        if (pods[i].role <= BUDGET_HAS_TURN)
            needed_bytes += budget_bytes_of(&pods[i], node);
    return node->headroom_bytes < needed_bytes;
}

static int budget_compare(const void *a, const void *b)
{
    const struct budget_pod *x = a, *y = b;

    if (x->role != y->role)
        return x->role < y->role ? -1 : 1;
    return (x->rank_boot_ns > y->rank_boot_ns) - (x->rank_boot_ns < y->rank_boot_ns);
}

/* Returns what an early trim would free, or 0 if the pod is spared. Only an eviction is worse than trimming a pod that
 * is in use. */
static int64_t budget_gain_bytes(const struct budget_pod *pod, const struct budget_node *node)
{
    const bool is_short = node->headroom_bytes < 0;
    const int64_t pause_s = is_short ? FORCED_PAUSE_SHORT_S : FORCED_PAUSE_S;
    const int64_t bytes = is_short ? pod->bytes : pod->bytes - pod->settled_bytes;

    if (pod->role != BUDGET_RUNNING || bytes < NOTABLE_BYTES)
        return 0;
    if (pod->is_in_use && !is_short)
        return 0;
    if (pod->forced_boot_ns && node->now_boot_ns < pod->forced_boot_ns + pause_s * NS_PER_S)
        return 0;
    return bytes;
}

/* Returns the number of trims, including those that are under way. */
static size_t budget_choose_trims(struct budget_pod *pods, size_t len, int64_t missing_bytes,
                                  const struct budget_node *node)
{
    size_t trims;

    if (node->swap_free_bytes < NOTABLE_BYTES)
        return 0;
    missing_bytes -= budget_sum(pods, len, BUDGET_TRIMMING, node, &trims);
    for (size_t i = 0; i < len && missing_bytes > 0 && trims < TRIMS_AT_ONCE; i++) {
        const int64_t gain_bytes = budget_gain_bytes(&pods[i], node);

        if (gain_bytes == 0)
            continue;
        pods[i].is_chosen = true;
        missing_bytes -= gain_bytes;
        trims++;
    }
    return trims;
}

bool budget_choose(struct budget_pod *pods, size_t len, const struct budget_node *node)
{
    size_t turns, next = 0;

    if (len == 0)
        return false;
    qsort(pods, len, sizeof(*pods), budget_compare);
    const int64_t reserved_bytes = budget_sum(pods, len, BUDGET_HAS_TURN, node, &turns);
    int64_t free_bytes = node->headroom_bytes - reserved_bytes;

    for (; next < len && pods[next].role < BUDGET_HAS_TURN; next++) {
        if (budget_bytes_of(&pods[next], node) > free_bytes)
            break;
        free_bytes -= budget_bytes_of(&pods[next], node);
        pods[next].is_chosen = true;
        turns++;
    }

    struct budget_pod *blocked = next < len && pods[next].role < BUDGET_HAS_TURN ? &pods[next] : NULL;
    const int64_t wanted_bytes = budget_margin_bytes(node) + (blocked ? budget_bytes_of(blocked, node) : 0);
    const size_t trims = budget_choose_trims(pods, len, wanted_bytes - free_bytes, node);

    /* If nothing else will free memory, the pods proceed one at a time. A stop frees memory itself. */
    if (blocked && turns == 0) {
        const int64_t since_boot_ns = MAX(node->granted_boot_ns, blocked->rank_boot_ns);
        const bool is_overdue = node->now_boot_ns >= since_boot_ns + START_WAIT_S * NS_PER_S;

        blocked->is_chosen = trims == 0 || blocked->role == BUDGET_AWAITS_STOP || is_overdue;
    }
    return trims > 0;
}
