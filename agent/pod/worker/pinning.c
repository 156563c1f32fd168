/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/pinning.h"

#include "decide/note.h"
#include "worker/events.h"
#include "worker/observe.h"

static void report_pinning_warning(struct pod_worker *w, enum word word, const char *message)
{
    if (worker_warning_is_new(&w->warnings.pinning, message))
        worker_event(w, word, message);
}

void pods_listen_to_allocators(struct pods *p, const struct pod_devices_listener *listener)
{
    pod_devices_listen(p->ports->devices, listener);
    if (p->ports->pinning)
        p->ports->pinning->ops->listen(p->ports->pinning, listener);
}

void pods_liveness_changed(struct pods *p)
{
    pod_devices_changed(p->ports->devices);
    if (p->ports->pinning)
        p->ports->pinning->ops->changed(p->ports->pinning);
}

enum pinning_result worker_request_pinning(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    struct pod_pinning *pinning = w->pods->ports->pinning;
    const bool is_admitted = w->record->verdict == VERDICT_ADMITTED;
    const enum pinning_result result = pinning ? pinning->ops->request(pinning, worker_pod(w), is_admitted, arena, ret)
                                               : PINNING_GRANTED;

    if (result == PINNING_AWAITED)
        report_pinning_warning(w, WORD_PINNING_AWAITED, ret->message);
    else if (result == PINNING_REFUSED && is_admitted)
        report_pinning_warning(w, WORD_NOT_PINNED, ret->message);
    return result;
}

void worker_observe_pinning(struct pod_worker *w, struct pod_observed *seen, struct arena *arena)
{
    struct pod_pinning *pinning = w->pods->ports->pinning;
    const char *uid = w->record->uid, *warning = NULL;
    struct refusal refusal;

    if (w->record->verdict != VERDICT_ADMITTED)
        return;
    (void)worker_request_pinning(w, arena, &refusal);
    if (!w->boost.in_flight) /* The resize that follows must see the quota that the boost is setting. */
        note_exclusive_cpus(w->record, worker_pod(w), seen, pinning && pinning->ops->has_exclusive_cpus(pinning, uid));
    for (size_t i = 0; pinning && i < seen->containers_len; i++) {
        /* The pass has an outdated view of a container while its start or its postStart hook is in flight. */
        const struct rt_container *c = worker_find_container(w, seen->containers[i]->id);

        if (c && c->state == RT_CONTAINER_CREATED && !pinning->ops->may_start(pinning, uid, c, &warning))
            seen->awaits_cpusets = true;
    }
    report_pinning_warning(w, WORD_CPUSET_FAILED, warning);
}

struct compute_facts worker_compute_facts(const struct pod_worker *w)
{
    struct compute_facts facts = w->pods->settings->compute;

    facts.exclusive_cpus = w->record->exclusive_cpus;
    return facts;
}

void worker_configure_pinning(const struct pod_worker *w, const struct k8s_pod *pod, const struct container_ref *c,
                              struct arena *arena, struct rt_container_config *config)
{
    struct pod_pinning *pinning = w->pods->ports->pinning;

    if (!pinning)
        return;
    const struct compute_facts facts = worker_compute_facts(w);
    config->resources.cpu_quota_us = container_compute(pod, c, &facts).cpu_quota_us;
    pinning->ops->fill_cpuset(pinning, pod->metadata.uid, c->spec->name, arena, &config->resources);
}

const char *worker_resize_obstacle(const struct pod_worker *w, const struct k8s_pod *desired)
{
    struct pod_pinning *pinning = w->pods->ports->pinning;

    if (memory_resize_affects_swap(worker_pod(w), desired, &w->pods->settings->compute.memory))
        return MEMORY_SWAP_RESIZE_MESSAGE;
    return pinning ? pinning->ops->resize_refusal(pinning, worker_pod(w), desired) : NULL;
}
