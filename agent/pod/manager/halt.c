/* SPDX-License-Identifier: Apache-2.0 */
/* halt.c - stops the containers for a shutdown of the machine, without ending their pods. See daemon/halt.c. */
#include "base/clock.h"
#include "manager.h"
#include "worker/observe.h"

void pods_withdraw(struct pods *p, enum halt_group group)
{
    p->halt.has_withdrawn[group] = true;
    pods_wake_active(p);
}

void pods_halt(struct pods *p, enum halt_group group, int64_t limit_ms)
{
    p->halt.deadline_boot_ns[group] = clock_boot_ns() + limit_ms * NS_PER_MS;
    pods_wake_active(p);
}

static bool worker_has_running_container(const struct pod_worker *w)
{
    const struct rt_container_list containers = worker_containers(w);

    for (size_t i = 0; i < containers.len; i++)
        if (containers.items[i]->state == RT_CONTAINER_RUNNING)
            return true;
    return false;
}

/* A sandbox whose stop has failed is left to the next agent. */
static bool worker_has_halted(const struct pod_worker *w)
{
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const struct pod_live *live = &w->record->live;

    if (!list_empty(&w->dirty))
        return false;
    if (worker_has_running_container(w))
        return false;
    if (!live->saved && !live->save_failures)
        return false;
    if (live->sandbox_teardown.delay_ms)
        return true;
    return live->in_flight[LANE_SANDBOX] == ACT_NONE && !(sandbox && sandbox->state == RT_SANDBOX_READY);
}

/* Nothing is done for a pod in quarantine, for one that is known only by its UID, or without its runtime. */
static bool worker_can_halt(const struct pod_worker *w)
{
    if (w->is_forgotten || w->backend.is_unreachable || worker_is_quarantined(w))
        return false;
    return w->object || w->pods->sources_ready;
}

bool pods_have_halted(const struct pods *p)
{
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next_active(p, &i));)
        if (p->halt.deadline_boot_ns[worker_halt_group(w)] && worker_can_halt(w) && !worker_has_halted(w))
            return false;
    return true;
}

bool pods_statuses_are_delivered(const struct pods *p)
{
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        if (!w->in_source || w->status_is_denied || !worker_can_halt(w))
            continue;
        if (!list_empty(&w->dirty) || (w->status.latest.status && !w->record->live.status_delivered))
            return false;
    }
    return true;
}

bool pods_have_containers(const struct pods *p)
{
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next_active(p, &i));)
        if (worker_has_running_container(w))
            return true;
    return false;
}
