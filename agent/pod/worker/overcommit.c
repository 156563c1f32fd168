/* SPDX-License-Identifier: Apache-2.0 */
/* overcommit.c - keeps the node's offer (decide/overcommit.h) in step with its pods. */
#include <sys/param.h>

#include "base/clock.h"
#include "decide/ledger.h"
#include "sleep_private.h"
#include "worker/qos_cgroups.h"

enum { BURSTABLE_MIN_DIVISOR = 10 };

/* The whole request is read only once the pod has a sandbox. Until then, only its own annotation counts. */
bool worker_is_overcommitted(const struct pod_worker *w)
{
    const struct k8s_pod *pod = worker_pod(w);

    if (w->pods->settings->overcommit_factor <= 1 || !pod || pod_is_critical(pod))
        return false;
    if (w->sleep && (w->sleep_request_is_read || w->sleep->request.after_ms > 0))
        return w->sleep->request.after_ms > 0;
    if (w->sleep_request_is_read || pod->spec.host_network)
        return false;
    return sleep_after_ms(&pod->metadata, NULL, NULL) > 0;
}

static bool worker_holds_requests(const struct pod_worker *w)
{
    return w->object && w->record->verdict == VERDICT_ADMITTED && !phase_is_terminal(w->record->phase);
}

/* The offer must fall before the scheduler sees that the pod has gone. */
static bool worker_backs_offer(const struct pod_worker *w)
{
    return w->sleep && worker_holds_requests(w) && w->record->stop == STOP_NONE && worker_is_overcommitted(w);
}

void overcommit_note_pass(struct pod_worker *w)
{
    if (w->sleep->backs_offer && !worker_backs_offer(w)) {
        w->sleep->backs_offer = false;
        pods_request_memory_check(w->pods);
    }
}

static struct overcommit_pod worker_overcommit_pod(const struct pod_worker *w)
{
    const struct worker_sleep *s = w->sleep;

    return (struct overcommit_pod){
        .requests = { w->admission.held.cpu_milli, w->admission.held.memory_bytes },
        .resident_bytes = s->memory_asleep.resident_bytes,
        .swap_bytes = s->memory_asleep.swap_bytes,
        .is_asleep = s->history.asleep_boot_ns != 0,
        .woke_boot_ns = s->woke_boot_ns,
    };
}

/* The weight of the Burstable class is the sum of its pods' requests. Overcommitted, it would outweigh the Guaranteed
 * pods, even if only one Burstable pod were busy. */
static void overcommit_limit_burstable(struct pods *p, int64_t real_milli, int64_t requested_milli)
{
    const int64_t guaranteed_milli = requested_milli - p->qos_cgroups.burstable_milli;
    const int64_t max_milli = MAX(real_milli - guaranteed_milli, real_milli / BURSTABLE_MIN_DIVISOR);

    if (TAKE(p->qos_cgroups.burstable_max_milli, max_milli) != max_milli)
        qos_cgroups_update(p);
}

bool pods_update_offer(struct pods *p, const struct pods_memory *memory, struct overcommit_amounts *ret)
{
    const struct k8s_resource_list *allocatable = p->settings->node.allocatable;
    struct overcommit_sums sums = { .swap_bytes = 0 };
    int64_t requested_milli = 0;
    struct pod_worker *w;

    if (p->settings->overcommit_factor <= 1 || !allocatable)
        return false;
    const int64_t real_milli = resource_list_amount(allocatable, "cpu");
    const int64_t real_bytes = resource_list_amount(allocatable, "memory");
    const struct overcommit_node node = {
        .factor = p->settings->overcommit_factor,
        .allocatable = { MAX(real_milli, 0), MAX(real_bytes, 0) },
        .swap_free_bytes = memory->swap_free_bytes,
        .swap_cost = memory->swap_cost,
        .is_short = p->settings->node.memory_pressure || memory->headroom_bytes < 0,
        .now_boot_ns = clock_boot_ns(),
    };

    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        if (worker_holds_requests(w))
            requested_milli += MIN(w->admission.held.cpu_milli, node.allocatable.cpu_milli);
        if (!worker_backs_offer(w))
            continue;
        const struct overcommit_pod pod = worker_overcommit_pod(w);
        w->sleep->backs_offer = true;
        overcommit_add(&sums, &pod, &node);
    }
    overcommit_limit_burstable(p, node.allocatable.cpu_milli, requested_milli);
    if (!overcommit_update(&p->offer, &sums, &node))
        return false;
    *ret = p->offer.amounts;
    return true;
}

void pods_on_memory_check(struct pods *p, pods_memory_check_fn fn, void *user)
{
    p->on_memory_check = fn;
    p->memory_check_user = user;
}

void pods_request_memory_check(const struct pods *p)
{
    if (p->on_memory_check)
        p->on_memory_check(p->memory_check_user);
}
