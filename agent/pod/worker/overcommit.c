/* SPDX-License-Identifier: Apache-2.0 */
/* overcommit.c - keeps the node's offer (decide/overcommit.h) in step with its pods. */
#include <sys/param.h>

#include "base/clock.h"
#include "decide/ledger.h"
#include "decide/resources.h"
#include "sleep_private.h"
#include "worker/qos_cgroups.h"

enum { BURSTABLE_MIN_DIVISOR = 10 };
enum { FIRST_OFFER_DELAY_S = 3 }; /* By then, a new agent has examined its pods and their RuntimeClasses. */

/* The whole request is read only once the pod has a sandbox. Until then, its own annotation counts, or else the
 * condition that an earlier agent has given it. */
bool worker_is_overcommitted(const struct pod_worker *w)
{
    const struct k8s_pod *pod = worker_pod(w);

    if (w->pods->settings->overcommit_factor <= 1 || !pod || pod_is_critical(pod))
        return false;
    if (w->pods->providers->pinning && pod_qos(pod) == QOS_GUARANTEED)
        return false; /* It keeps its exclusive CPUs and memory while it sleeps. */
    if (w->sleep && (w->sleep_request_is_read || w->sleep->request.after_ms > 0))
        return w->sleep->request.after_ms > 0;
    if (w->sleep_request_is_read || pod->spec.host_network)
        return false;
    if (!json_map_get(&pod->metadata.annotations, SLEEP_ANNOTATION))
        return pod_record_condition(w->record, SLEEP_CONDITION) != NULL;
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

static bool pods_are_examined(struct pods *p, int64_t now_boot_ns)
{
    if (!p->sources_ready)
        return false;
    if (!p->first_offer_boot_ns)
        p->first_offer_boot_ns = now_boot_ns + FIRST_OFFER_DELAY_S * NS_PER_S;
    return now_boot_ns >= p->first_offer_boot_ns;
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
    if (!pods_are_examined(p, node.now_boot_ns))
        return false;
    const bool has_changed = overcommit_update(&p->offer, &sums, &node);
    const bool is_first = !TAKE(p->has_offered, true);

    *ret = p->offer.amounts;
    return has_changed || is_first;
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
