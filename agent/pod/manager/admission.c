/* SPDX-License-Identifier: Apache-2.0 */
/* admission.c - runs the checks for a new pod in the order of decide/admit.h, and grants resizes. */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "decide/admit.h"
#include "decide/network_pods.h"
#include "decide/note.h"
#include "decide/preemption.h"
#include "decide/resize.h"
#include "decide/unknown_fields.h"
#include "decide/unsupported.h"
#include "decide/virtual_node.h"
#include "manager.h"
#include "pod/selinux.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/paths.h"
#include "worker/pinning.h"
#include "worker/qos_cgroups.h"

/* ---- The resources that pods hold ---- */

static bool is_admitted_and_unfinished(const struct pod_worker *w)
{
    return w->object && w->record->verdict == VERDICT_ADMITTED && !phase_is_terminal(w->record->phase);
}

/* This follows the scheduler: a force-deleted pod frees its resources at once, even if it is still terminating. */
static bool is_in_ledger(const struct pod_worker *w)
{
    return w->object && (w->in_source || !(w->is_removed || w->pods->sources_ready));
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
    const struct ledger_requests before = w->admission.held, *held = &w->admission.held;

    qos_cgroups_set_share(w, is_admitted_and_unfinished(w) && !w->is_forgotten ? worker_pod(w) : NULL);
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

/* The resources of device plugins are left to the check of devices, which waits for an absent plugin. with_devices
 * includes those whose plugin is present. */
static const struct k8s_resource_list *list_allocatable(const struct pods *p, bool with_devices, struct arena *arena)
{
    const struct k8s_resource_list *all = p->settings->node.allocatable;
    struct k8s_resource *items = all ? arena_alloc(arena, (all->len + 1) * sizeof(*items)) : NULL;
    struct k8s_resource_list list = { .items = items };

    if (!items)
        return all;
    for (size_t i = 0; i < all->len; i++) {
        const char *name = all->items[i].name;
        const int64_t count = with_devices ? pod_devices_count(p->ports->devices, name) : -1;

        if (count >= 0)
            items[list.len++] = (struct k8s_resource){ name, k8s_quantity_from_value(count, K8S_DECIMAL_SI) };
        else if (!pod_devices_provides(p->ports->devices, name))
            items[list.len++] = all->items[i];
    }
    return arena_copy(arena, &list, sizeof(list));
}

static struct pod_ledger ledger_for(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    const struct pods *p = w->pods;
    const struct ledger_pod claimant = worker_ledger_pod(w);
    struct pod_ledger l = { .allocatable = list_allocatable(p, false, arena),
                            .entries = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*l.entries)),
                            .is_resize = claimant.desired,
                            .own = claimant.held };
    struct pod_worker *other;

    for (size_t i = 0; l.entries && (other = worker_next_active(p, &i));) {
        if (other == w || !is_in_ledger(other))
            continue;
        const struct ledger_pod pod = worker_ledger_pod(other);

        l.entries[l.len] = ledger_entry_for(&pod, &claimant, now);
        l.len += l.entries[l.len].role != LEDGER_IGNORED;
    }
    return l;
}

/* A pod keeps its first reservation, and with it its turn. Pods that are queued behind it depend on each change. */
static void set_reservation(struct pod_worker *w, bool reserves)
{
    if (reserves == (w->admission.reservation != 0))
        return;
    w->admission.reservation = reserves ? ++w->pods->last_reservation : 0;
    if (!reserves || w->record->verdict == VERDICT_NONE)
        pods_wake_waiting(w->pods);
}

/* ---- The checks ---- */

static void preempt(struct pod_worker *victim, struct pod_worker *claimant)
{
    const struct word_text *preempted = word_text(WORD_PREEMPTED);
    const struct pod_record *r = victim->record;

    log_warn("pod", "preempted", "pod=%s/%s for=%s/%s", r->namespace_, r->name, claimant->record->namespace_,
             claimant->record->name);
    victim->admission.is_preempted = true;
    worker_event(victim, WORD_PREEMPTED, NULL);
    (void)pods_evict(victim->pods, r->uid, preempted->reason, preempted->format, NULL,
                     spec_grace_ms(worker_pod(victim)));
    worker_dirty(claimant); /* Its next pass sets the deadline for the victim's end. */
}

/* Devices are allocated only after the victims have ended. No pod is stopped for one that would then lack them. */
static const char *choose_victims(const struct pods *p, const struct pod_ledger *l, const struct k8s_pod *pod,
                                  struct arena *arena)
{
    const char *obstacle = preemption_choose(l, pod, arena);
    struct pod_ledger with_devices = *l;

    if (obstacle)
        return obstacle;
    with_devices.allocatable = list_allocatable(p, true, arena);
    return preemption_find_shortage(&with_devices, pod, arena);
}

static void await_ends(struct pod_worker *w, const struct pod_ledger *l, const struct now *now)
{
    set_reservation(w, true);
    w->admission.wake_boot_ns = ledger_next_overdue(l, now);
    for (size_t i = 0; i < l->len; i++) {
        const struct ledger_entry *e = &l->entries[i];
        struct pod_worker *other = worker_get(w->pods, e->pod->metadata.uid);

        if (e->is_victim || e->role == LEDGER_LEAVING)
            other->admission.is_awaited = true;
        if (e->is_victim)
            preempt(other, w);
    }
}

/* Checks a new pod, or the desired version of a running one, against the node and the other pods, and preempts for it
 * if necessary. pods_wake_waiting() ends each wait. */
static enum admit_result fit_on_node(struct pod_worker *w, const struct k8s_pod *pod, const struct now *now,
                                     struct arena *arena, struct refusal *ret)
{
    struct pods *p = w->pods;
    struct admission_node node = p->settings->node;
    const struct pod_ledger ledger = ledger_for(w, now, arena);

    node.shuts_down = p->shutdown.has_begun;
    node.may_be_old = p->on_stale_node && p->settings->node_read_boot_ns < w->admission.arrival_boot_ns;
    const enum admission_answer answer = admission_answer(pod, &node, &ledger, arena, ret);
    const char *obstacle = answer == ADMISSION_PREEMPTS ? choose_victims(p, &ledger, pod, arena) : NULL;

    if (obstacle)
        *ret = (struct refusal){ word_reason(WORD_NO_ROOM), obstacle };
    if (obstacle || answer == ADMISSION_REFUSES)
        return ADMIT_REFUSED;
    if (answer == ADMISSION_ADMITS)
        return ADMIT_PASSED;
    if (answer == ADMISSION_ASKS_AGAIN && p->on_stale_node)
        p->on_stale_node(p->stale_node_user);
    if (answer == ADMISSION_ASKS_AGAIN || answer == ADMISSION_QUEUES) {
        *ret = (struct refusal){ .reason = NULL };
        return ADMIT_WAITS;
    }
    await_ends(w, &ledger, now);
    return ADMIT_WAITS;
}

static enum admit_result run_node_check(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    const struct now now = clock_now();

    return fit_on_node(w, worker_pod(w), &now, arena, ret);
}

static enum admit_result run_pinning_check(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    const enum pinning_result result = worker_request_pinning(w, arena, ret);

    return result == PINNING_GRANTED ? ADMIT_PASSED : result == PINNING_AWAITED ? ADMIT_WAITS : ADMIT_REFUSED;
}

static enum admit_result run_devices_check(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    const char *message = NULL;
    const enum devices_result result = pod_devices_request(w->pods->ports->devices, worker_pod(w), arena, &message);
    const bool rejects_pod = result == DEVICES_REFUSED && w->record->verdict == VERDICT_NONE; /* has its own event */

    if (result == DEVICES_GRANTED) {
        w->warnings.devices = 0;
        return ADMIT_PASSED;
    }
    if (!rejects_pod && worker_warning_is_new(&w->warnings.devices, message))
        worker_event(w, result == DEVICES_UNPREPARED ? WORD_CLAIMS_AWAITED : WORD_DEVICES_AWAITED, message);
    *ret = (struct refusal){ word_reason(WORD_NO_ROOM), message };
    return result == DEVICES_REFUSED ? ADMIT_REFUSED : ADMIT_WAITS;
}

bool worker_has_devices(struct pod_worker *w, struct arena *arena)
{
    struct refusal ignored;

    return run_devices_check(w, arena, &ignored) == ADMIT_PASSED;
}

/* ---- The verdict ---- */

static bool has_pod_directory(const struct pod_worker *w, struct arena *arena)
{
    return pod_files_may_exist(w->pods->ports->files, path_of_pod_directory(w, arena));
}

static void accept_pod(struct pod_worker *w, bool was_checked, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);

    note_verdict(w->record, NULL, NULL);
    if (phase_is_terminal(phase_from_name(pod->status.phase)) && !w->has_containers && !has_pod_directory(w, arena))
        note_nothing_created(w->record);
    if (was_checked && w->pods->settings->node.lacks_selinux_module && pod_has_selinux_options(pod))
        worker_event(w, WORD_SE_LINUX, NULL);
}

static void reject_pod(struct pod_worker *w, const struct refusal *refusal, struct arena *arena)
{
    struct pod_cluster *cluster = w->pods->ports->cluster;
    struct pod_record *r = w->record;

    note_verdict(r, refusal->reason, refusal->message);
    if (has_pod_directory(w, arena))
        note_directory_found(r);
    cluster->ops->refused(cluster, worker_pod(w), refusal->reason, refusal->message);
    log_warn("pod", "refused", "pod=%s/%s reason=%s error=" LOG_Q, r->namespace_, r->name, refusal->reason,
             LOG_QUOTE(refusal->message));
}

static void admit_new_pod(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    static enum admit_result (*const checks[ADMIT_CHECK_NR])(struct pod_worker *, struct arena *, struct refusal *) = {
        [ADMIT_CHECK_NODE] = run_node_check,
        [ADMIT_CHECK_PINNING] = run_pinning_check,
        [ADMIT_CHECK_DEVICES] = run_devices_check,
    };
    enum admit_result results[ADMIT_CHECK_NR] = { ADMIT_UNCHECKED };
    struct refusal refusal = { .reason = NULL };
    const bool is_exempt = w->has_containers || w->record->stop == STOP_EVICTED;
    struct admit_step step;

    if (!w->admission.arrival_boot_ns)
        w->admission.arrival_boot_ns = now->boot_ns;
    while ((step = admit_next(worker_pod(w), is_exempt, results)).result == ADMIT_UNCHECKED)
        results[step.check] = checks[step.check](w, arena, &refusal);
    if (step.result == ADMIT_PASSED)
        accept_pod(w, results[ADMIT_CHECK_NODE] != ADMIT_UNCHECKED, arena);
    else if (step.result == ADMIT_REFUSED)
        reject_pod(w, &refusal, arena);
    else if (step.check != ADMIT_CHECK_NODE)
        set_reservation(w, true);
    if (step.result == ADMIT_WAITS)
        return;
    w->admission.reservation = 0;
    pods_wake_waiting(w->pods);
}

/* ---- What follows the verdict ---- */

/* Assigns the ID range of a user namespace. A pod's record reserves its range until the pod is fully cleaned up. */
static void assign_user_namespace(struct pod_worker *w, struct arena *arena)
{
    const struct pods *p = w->pods;
    struct pod_record *r = w->record;
    struct rt_ids chosen, *taken;
    size_t len = 0;
    const struct pod_worker *other;

    if (!pod_has_own_users(worker_pod(w)) || r->users.len || r->verdict != VERDICT_ADMITTED || !r->may_have_directory)
        return;
    taken = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*taken));
    for (size_t i = 0; taken && (other = worker_next_active(p, &i));)
        if (other->record->users.len)
            taken[len++] = other->record->users;
    if (taken && users_choose(&p->settings->users, taken, len, &chosen))
        note_users(r, &chosen);
}

static void check_support(struct pod_worker *w, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);
    const struct pod_settings *s = w->pods->settings;
    const char *skipped = s->policy.is_virtual_node ? virtual_node_skip_message(pod, arena) : NULL;
    const char *replaced = s->makes_network ? replaced_message(pod, arena) : NULL;

    if (skipped) {
        note_replaced(w->record, skipped);
        return;
    }
    if (!replaced) {
        const char *message =
            unsupported_message(pod, k8s_object_unknown(w->object), pod_volumes_unsupported(pod), arena);

        if (!message && s->uses_host_cni)
            message = virtual_node_host_port_message(pod, arena);
        note_unsupported(w->record, message);
        return;
    }
    if (!w->record->live.replaced && network_pod_role(pod) == NETWORK_ROLE_PLUGIN)
        log_warn("pod",
                 "a CNI plugin is not run: its own policy types do not apply here, and its nodes may lack a route to "
                 "this node's pods",
                 "pod=%s/%s", w->record->namespace_, w->record->name);
    note_replaced(w->record, replaced);
}

/* The stored object has no unknown fields. If an earlier agent has admitted the pod, that one has sent the event. */
static void warn_of_unknown_fields(struct pod_worker *w, struct arena *arena)
{
    const char *names = unknown_fields_list(k8s_object_unknown(w->object), arena);
    const bool inherited = !TAKE(w->admission.fields_are_checked, true) && !w->admission.arrival_boot_ns;

    if (worker_warning_is_new(&w->warnings.unknown_fields, names) && !inherited && !phase_is_terminal(w->record->phase))
        worker_event(w, WORD_UNKNOWN_FIELDS, names);
}

void worker_admit(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    if (w->in_source && w->record->verdict == VERDICT_NONE)
        admit_new_pod(w, now, arena);
    assign_user_namespace(w, arena);
    if (!TAKE(w->admission.support_is_checked, true))
        check_support(w, arena);
    if (w->in_source && w->record->verdict == VERDICT_ADMITTED)
        warn_of_unknown_fields(w, arena);
}

/* ---- Resizes ---- */

static enum admit_result check_resize(struct pod_worker *w, const struct k8s_pod *desired, const struct now *now,
                                      struct arena *arena, struct refusal *ret)
{
    *ret = (struct refusal){ word_reason(WORD_INFEASIBLE), worker_resize_obstacle(w, desired) };
    if (ret->message || admission_resize_is_infeasible(desired, &w->pods->settings->node, arena, ret))
        return ADMIT_REFUSED;
    return fit_on_node(w, desired, now, arena, ret);
}

/* The pod keeps its current resources until the new ones pass the node's check. */
void worker_admit_resize(struct pod_worker *w, const struct now *now, struct arena *arena, struct pod_events *events)
{
    const struct k8s_pod *desired = K8S_OBJECT_AS(w->desired, k8s_pod);
    struct pod_record *r = w->record;
    struct refusal refusal;

    if (!desired && r->live.resize_refusal)
        note_resize_waits(r, NULL, NULL, events);
    if (!desired && r->verdict == VERDICT_ADMITTED)
        set_reservation(w, false);
    if (!desired || !resize_may_be_allocated(r) || r->stop != STOP_NONE || phase_is_terminal(r->phase))
        return;
    const enum admit_result result = check_resize(w, desired, now, arena, &refusal);

    if (result != ADMIT_WAITS)
        set_reservation(w, false);
    if (result != ADMIT_PASSED) {
        if (refusal.reason)
            note_resize_waits(r, desired, &refusal, events);
        return;
    }
    note_resize(r, worker_pod(w), desired, events);
    k8s_object_unref(w->object);
    w->object = TAKE_PTR(w->desired);
    w->checkpoint.object_is_dirty = true;
    r->live.volumes_stale = r->live.contents_stale = true; /* Volumes may expose the allocated resources. */
}
