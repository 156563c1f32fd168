/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/pinning.h"

#include "decide/update.h"
#include "worker/events.h"
#include "worker/observe.h"

static void report_pinning_warning(struct pod_worker *w, enum pod_reason reason_id, const char *message)
{
    if (worker_warning_is_new(&w->warnings.pinning, message))
        worker_event(w, reason_id, message);
}

void pods_listen_to_allocators(struct pods *p, const struct pod_devices_listener *listener)
{
    pod_devices_listen(p->providers->devices, listener);
    if (p->providers->pinning)
        p->providers->pinning->ops->listen(p->providers->pinning, listener);
}

void pods_liveness_changed(struct pods *p)
{
    pod_devices_changed(p->providers->devices);
    if (p->providers->pinning)
        p->providers->pinning->ops->changed(p->providers->pinning);
}

struct admission_result worker_request_pinning(struct pod_worker *w, struct arena *arena)
{
    struct pod_pinning *pinning = w->pods->providers->pinning;
    const bool is_admitted = w->record->verdict == VERDICT_ADMITTED;

    if (!pinning)
        return admission_admitted();

    const struct admission_result result = pinning->ops->request(pinning, worker_pod(w), is_admitted, arena);
    if (admission_is_pending(&result))
        report_pinning_warning(w, REASON_PINNING_AWAITED, result.message);
    else if (result.outcome == ADMISSION_REJECTED && is_admitted)
        report_pinning_warning(w, REASON_NOT_PINNED, result.message);
    return result;
}

void worker_observe_pinning(struct pod_worker *w, struct pod_observed *observed, struct arena *arena)
{
    struct pod_pinning *pinning = w->pods->providers->pinning;
    const char *uid = w->record->uid, *warning = NULL;

    if (w->record->verdict != VERDICT_ADMITTED)
        return;
    (void)worker_request_pinning(w, arena);
    if (!w->boost.in_flight) /* The resize that follows must see the quota that the boost is setting. */
        record_exclusive_cpus(w->record, worker_pod(w), observed,
                              pinning && pinning->ops->has_exclusive_cpus(pinning, uid));
    if (!pinning)
        return;
    for (size_t i = 0; i < observed->containers_len; i++) {
        /* The pass has an outdated view of a container while its start or its postStart hook is in flight. */
        const struct rt_container *c = worker_find_container(w, observed->containers[i]->id);

        if (c && c->state == RT_CONTAINER_CREATED && !pinning->ops->may_start(pinning, uid, c, &warning))
            observed->dependencies.awaits_cpusets = true;
    }
    report_pinning_warning(w, REASON_CPUSET_FAILED, warning);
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
    struct pod_pinning *pinning = w->pods->providers->pinning;

    if (!pinning)
        return;
    const struct compute_facts facts = worker_compute_facts(w);
    config->resources.cpu_quota_us = container_compute(pod, c, &facts).cpu_quota_us;
    pinning->ops->fill_cpuset(pinning, pod->metadata.uid, c->spec->name, arena, &config->resources);
}

const char *worker_resize_obstacle(const struct pod_worker *w, const struct k8s_pod *desired)
{
    struct pod_pinning *pinning = w->pods->providers->pinning;

    if (memory_resize_affects_swap(worker_pod(w), desired, &w->pods->settings->compute.memory))
        return MEMORY_SWAP_RESIZE_MESSAGE;
    return pinning ? pinning->ops->resize_refusal(pinning, worker_pod(w), desired) : NULL;
}
