/* SPDX-License-Identifier: Apache-2.0 */
/* accounting.c - keeps track of the resources that each pod holds or reserves, and builds the ledger for admission. */
#include "base/mem.h"
#include "base/str.h"
#include "decide/virtual_node.h"
#include "manager.h"
#include "worker/observe.h"
#include "worker/qos_cgroups.h"
#include "worker/sleep.h"

static bool is_admitted_and_unfinished(const struct pod_worker *w)
{
    return w->object && w->record->verdict == VERDICT_ADMITTED && !phase_is_terminal(w->record->phase);
}

bool worker_is_skipped(const struct pod_worker *w)
{
    return w->pods->settings->policy.is_virtual_node && virtual_node_skips(worker_pod(w));
}

/* This follows the scheduler: a force-deleted pod frees its resources at once, even if it is still terminating. */
static bool is_in_ledger(const struct pod_worker *w)
{
    if (!w->object || worker_is_skipped(w))
        return false;
    if (w->in_source)
        return true;
    return !w->is_removed && !w->pods->sources_ready; /* Its source may yet list it. */
}

static void update_held(struct pod_worker *w)
{
    const struct rt_sandbox *sandbox = w->record->resizing ? worker_newest_sandbox(w) : NULL;

    w->admission.held = ledger_held(worker_pod(w), w->record, sandbox ? &sandbox->resources : NULL);
    w->admission.has_held = true;
}

/* What a pod holds changes only in its own pass. A stopping pod still runs in its QoS cgroup, so it counts there. */
void worker_account_resources(struct pod_worker *w)
{
    const struct ledger_requests before = w->admission.held;
    const struct ledger_requests *held = &w->admission.held;

    if (is_admitted_and_unfinished(w) && !w->is_forgotten)
        qos_cgroups_set_share(w, worker_pod(w));
    else
        qos_cgroups_set_share(w, NULL);

    if (w->object)
        update_held(w);
    if (held->cpu_milli < before.cpu_milli || held->memory_bytes < before.memory_bytes)
        pods_wake_waiting(w->pods);
}

static struct ledger_pod worker_ledger_pod(struct pod_worker *w)
{
    if (!w->admission.has_held)
        update_held(w);
    return (struct ledger_pod){ .pod = worker_pod(w),
                                .record = w->record,
                                .desired = w->desired ? K8S_OBJECT_AS(w->desired, k8s_pod) : NULL,
                                .held = w->admission.held,
                                .reservation = w->admission.reservation,
                                .is_awaited = w->admission.is_awaited };
}

const struct k8s_resource_list *pods_allocatable(const struct pods *p, bool with_devices, struct arena *arena)
{
    const struct k8s_resource_list *all = p->settings->node.allocatable;

    if (!all)
        return NULL;

    struct k8s_resource *items = arena_alloc(arena, (all->len + 1) * sizeof(*items));
    if (!items)
        return all;

    struct k8s_resource_list list = { .items = items };
    for (size_t i = 0; i < all->len; i++) {
        const char *name = all->items[i].name;
        const int64_t count = with_devices ? pod_devices_count(p->providers->devices, name) : -1;

        if (count >= 0)
            items[list.len++] = (struct k8s_resource){ name, k8s_quantity_from_value(count, K8S_DECIMAL_SI) };
        else if (!pod_devices_provides(p->providers->devices, name))
            items[list.len++] = all->items[i];
    }
    return arena_copy(arena, &list, sizeof(list));
}

static const struct k8s_resource_list *overcommit_allocatable(const struct k8s_resource_list *real, int64_t factor,
                                                              struct arena *arena)
{
    struct k8s_resource *items = real && real->len ? arena_copy(arena, real->items, real->len * sizeof(*items)) : NULL;

    if (!items)
        return real;
    for (size_t i = 0; i < real->len; i++) {
        struct k8s_quantity *q = &items[i].quantity;

        if (str_eq(items[i].name, "cpu"))
            *q = k8s_quantity_from_milli(k8s_quantity_milli(q) * factor, q->format);
        else if (str_eq(items[i].name, "memory"))
            *q = k8s_quantity_from_value(k8s_quantity_value(q) * factor, q->format);
    }
    return arena_copy(arena, &(struct k8s_resource_list){ items, real->len }, sizeof(*real));
}

/* On an overcommitted node, a pod that may sleep competes with all pods for the most that the node could offer. Any
 * other pod competes only with its like, for the real CPU and memory. */
struct pod_ledger worker_ledger(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    const struct pods *p = w->pods;
    const struct ledger_pod claimant = worker_ledger_pod(w);
    struct pod_ledger ledger = { .is_resize = claimant.desired != NULL, .own = claimant.held };
    const bool is_overcommitted = worker_is_overcommitted(w);
    struct pod_worker *other;

    ledger.allocatable = pods_allocatable(p, false, arena);
    if (is_overcommitted)
        ledger.allocatable = overcommit_allocatable(ledger.allocatable, p->settings->overcommit_factor, arena);
    ledger.entries = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*ledger.entries));
    if (!ledger.entries)
        return ledger;

    for (size_t i = 0; (other = worker_next_active(p, &i));) {
        if (other == w || !is_in_ledger(other))
            continue;

        const struct ledger_pod pod = worker_ledger_pod(other);
        struct ledger_entry entry = ledger_entry_for(&pod, &claimant, now);
        if (!is_overcommitted && worker_is_overcommitted(other))
            entry.held.cpu_milli = entry.held.memory_bytes = 0;
        if (entry.role != LEDGER_IGNORED)
            ledger.entries[ledger.len++] = entry;
    }
    return ledger;
}

void worker_reserve_resources(struct pod_worker *w)
{
    if (w->admission.reservation)
        return; /* The pod keeps its first reservation, and with it its turn. */
    w->pods->last_reservation++;
    w->admission.reservation = w->pods->last_reservation;
    if (w->record->verdict == VERDICT_NONE)
        pods_wake_waiting(w->pods); /* Other pods may be queued behind this one. */
}

void worker_release_reservation(struct pod_worker *w)
{
    if (!w->admission.reservation)
        return;
    w->admission.reservation = 0;
    pods_wake_waiting(w->pods);
}
