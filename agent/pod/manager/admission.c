/* SPDX-License-Identifier: Apache-2.0 */
/* admission.c - runs the checks of decide/admission.h for new pods and for resizes, and acts on their results. */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "decide/network_pods.h"
#include "decide/preemption.h"
#include "decide/resize.h"
#include "decide/unknown_fields.h"
#include "decide/unsupported.h"
#include "decide/update.h"
#include "decide/virtual_node.h"
#include "manager.h"
#include "pod/selinux.h"
#include "worker/events.h"
#include "worker/paths.h"
#include "worker/pinning.h"

/* ---- The three checks ---- */

static void preempt(struct pod_worker *victim, struct pod_worker *claimant)
{
    const struct reason_info *preempted = reason_info(REASON_PREEMPTED);
    const struct pod_record *r = victim->record;

    log_warn("pod", "preempted", "pod=%s/%s for=%s/%s", r->namespace_, r->name, claimant->record->namespace_,
             claimant->record->name);
    victim->admission.is_preempted = true;
    worker_event(victim, REASON_PREEMPTED, NULL);
    (void)pods_evict(victim->pods, r->uid, preempted->reason, preempted->format, NULL,
                     spec_grace_ms(worker_pod(victim)));
    worker_dirty(claimant); /* Its next pass sets the deadline for the victim's end. */
}

/* CPUs and devices are allocated only after the victims have ended. No pod is stopped for one that would then be
 * rejected. A resize keeps the pod's CPUs. */
static struct admission_result choose_victims(const struct pods *p, const struct pod_ledger *l,
                                              const struct k8s_pod *pod, struct arena *arena)
{
    struct pod_pinning *pinning = p->providers->pinning;
    const char *obstacle = preemption_choose(l, pod, arena);
    struct pod_ledger with_devices = *l;

    if (!obstacle) {
        with_devices.allocatable = pods_allocatable(p, true, arena);
        obstacle = preemption_find_shortage(&with_devices, pod, arena);
    }
    if (obstacle)
        return admission_rejected(reason_name(REASON_ADMISSION_ERROR), obstacle);
    if (!pinning || l->is_resize)
        return admission_admitted();
    return pinning->ops->check_preemption(pinning, pod, l, arena);
}

static void wait_for_terminations(struct pod_worker *w, const struct pod_ledger *l, const struct now *now)
{
    worker_reserve_resources(w);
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
static struct admission_result run_node_check(struct pod_worker *w, const struct k8s_pod *pod, const struct now *now,
                                              struct arena *arena)
{
    struct pods *p = w->pods;
    struct admission_node node = p->settings->node;
    const struct pod_ledger ledger = worker_ledger(w, now, arena);

    node.shuts_down = p->shutdown.has_begun;
    node.may_be_old = p->on_stale_node && p->settings->node_read_boot_ns < w->admission.arrival_boot_ns;
    const struct admission_result result = admission_check_node(pod, &node, &ledger, arena);

    if (result.outcome == ADMISSION_NEEDS_FRESH_NODE && p->on_stale_node)
        p->on_stale_node(p->stale_node_user);
    if (result.outcome == ADMISSION_NEEDS_PREEMPTION) {
        const struct admission_result preemption = choose_victims(p, &ledger, pod, arena);

        if (preemption.outcome == ADMISSION_REJECTED)
            return preemption;
    }
    if (result.outcome == ADMISSION_NEEDS_PREEMPTION || result.outcome == ADMISSION_WAITS_FOR_TERMINATION)
        wait_for_terminations(w, &ledger, now);
    return result;
}

static struct admission_result run_devices_check(struct pod_worker *w, struct arena *arena)
{
    const char *message = NULL;
    const enum devices_result devices =
        pod_devices_request(w->pods->providers->devices, worker_pod(w), arena, &message);

    if (devices == DEVICES_GRANTED) {
        w->warnings.devices = 0;
        return admission_admitted();
    }

    /* A new pod gets an event with its rejection. A pod that has been admitted before keeps waiting instead. */
    const bool rejects_pod = devices == DEVICES_REFUSED && w->record->verdict == VERDICT_NONE;
    if (!rejects_pod) {
        const enum pod_reason event = devices == DEVICES_UNPREPARED ? REASON_CLAIMS_AWAITED : REASON_DEVICES_AWAITED;

        if (worker_warning_is_new(&w->warnings.devices, message))
            worker_event(w, event, message);
    }

    if (devices == DEVICES_REFUSED)
        return admission_rejected(reason_name(REASON_ADMISSION_ERROR), message);
    return (struct admission_result){ .outcome = ADMISSION_WAITS_FOR_ALLOCATION, .message = message };
}

bool worker_has_devices(struct pod_worker *w, struct arena *arena)
{
    return run_devices_check(w, arena).outcome == ADMISSION_ADMITTED;
}

/* A check can preempt pods, or allocate CPUs or devices. It therefore runs only after those before it have passed. */
static struct admission_result run_admission_checks(struct pod_worker *w, struct arena *arena)
{
    const struct now now = clock_now();
    struct admission_result result = run_node_check(w, worker_pod(w), &now, arena);

    if (result.outcome != ADMISSION_ADMITTED)
        return result;
    result = worker_request_pinning(w, arena);
    if (result.outcome != ADMISSION_ADMITTED)
        return result;
    return run_devices_check(w, arena);
}

/* ---- The verdict ---- */

/* A directory that this agent has created is in the pod's record. */
static bool has_pod_directory(const struct pod_worker *w)
{
    return pod_files_had_directory(w->pods->providers->files, w->record->uid);
}

static void accept_pod(struct pod_worker *w, bool was_checked)
{
    const struct k8s_pod *pod = worker_pod(w);

    record_admission(w->record, NULL, NULL);
    if (phase_is_terminal(phase_from_name(pod->status.phase)) && !w->has_containers && !has_pod_directory(w))
        record_nothing_created(w->record);
    if (was_checked && w->pods->settings->node.lacks_selinux_module && pod_has_selinux_options(pod))
        worker_event(w, REASON_SE_LINUX, NULL);
}

static void reject_pod(struct pod_worker *w, const struct admission_result *result)
{
    struct pod_cluster *cluster = w->pods->providers->cluster;
    struct pod_record *r = w->record;

    record_admission(r, result->reason, result->message);
    if (has_pod_directory(w))
        record_directory_found(r);
    cluster->ops->refused(cluster, worker_pod(w), result->reason, result->message);
    log_warn("pod", "refused", "pod=%s/%s reason=%s error=" LOG_Q, r->namespace_, r->name, result->reason,
             LOG_QUOTE(result->message));
}

static void admit_new_pod(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    /* A pod with containers was admitted before its record was lost. An evicted or skipped pod needs only a status. */
    const bool is_exempt = w->has_containers || w->record->stop == STOP_EVICTED || worker_is_skipped(w);
    const bool needs_checks = !is_exempt && admission_is_needed(worker_pod(w));
    struct admission_result result = admission_admitted();

    if (!w->admission.arrival_boot_ns)
        w->admission.arrival_boot_ns = now->boot_ns;
    if (needs_checks)
        result = run_admission_checks(w, arena);

    if (result.outcome == ADMISSION_WAITS_FOR_ALLOCATION)
        worker_reserve_resources(w);
    if (admission_is_pending(&result))
        return;

    if (result.outcome == ADMISSION_ADMITTED)
        accept_pod(w, needs_checks);
    else
        reject_pod(w, &result);
    w->admission.reservation = 0;
    pods_wake_waiting(w->pods);
}

/* ---- What follows the verdict ---- */

/* Assigns the ID range of a user namespace. A pod's record reserves its range until the pod is fully cleaned up. */
static void assign_user_namespace(struct pod_worker *w, struct arena *arena)
{
    const struct pods *p = w->pods;
    struct pod_record *r = w->record;
    const struct pod_worker *other;
    struct rt_ids chosen;
    size_t len = 0;

    if (!pod_has_own_users(worker_pod(w)) || r->users.len)
        return;
    if (r->verdict != VERDICT_ADMITTED || !r->may_have_directory)
        return; /* The pod will not run, or has been cleaned up. */

    struct rt_ids *taken = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*taken));
    if (!taken)
        return;
    for (size_t i = 0; (other = worker_next_active(p, &i));)
        if (other->record->users.len)
            taken[len++] = other->record->users;
    if (users_choose(&p->settings->users, taken, len, &chosen))
        record_user_namespace(r, &chosen);
}

static void check_support(struct pod_worker *w, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);
    const struct pod_settings *s = w->pods->settings;
    const char *skipped = s->policy.is_virtual_node ? virtual_node_skip_message(pod, arena) : NULL;
    const char *replaced = s->makes_network ? replaced_message(pod, arena) : NULL;

    if (skipped) {
        record_replaced(w->record, skipped);
        return;
    }
    if (!replaced) {
        const char *message =
            unsupported_message(pod, k8s_object_unknown(w->object), pod_volumes_unsupported(pod), arena);

        if (!message && s->lacks_host_ports)
            message = virtual_node_host_port_message(pod, arena);
        record_unsupported(w->record, message);
        return;
    }
    if (!w->record->live.replaced && network_pod_role(pod) == NETWORK_ROLE_PLUGIN)
        log_warn("pod",
                 "a CNI plugin is not run: its own policy types do not apply here, and its nodes may lack a route to "
                 "this node's pods",
                 "pod=%s/%s", w->record->namespace_, w->record->name);
    record_replaced(w->record, replaced);
}

/* The stored object has no unknown fields. If an earlier agent has admitted the pod, that one has sent the event. */
static void warn_of_unknown_fields(struct pod_worker *w, struct arena *arena)
{
    const char *names = unknown_fields_list(k8s_object_unknown(w->object), arena);
    const bool is_inherited = !w->admission.fields_are_checked && !w->admission.arrival_boot_ns;
    const bool is_new = worker_warning_is_new(&w->warnings.unknown_fields, names);

    w->admission.fields_are_checked = true;
    if (is_new && !is_inherited && !phase_is_terminal(w->record->phase))
        worker_event(w, REASON_UNKNOWN_FIELDS, names);
}

void worker_admit(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    if (w->in_source && w->record->verdict == VERDICT_NONE)
        admit_new_pod(w, now, arena);
    assign_user_namespace(w, arena);
    if (!w->admission.support_is_checked) {
        w->admission.support_is_checked = true;
        check_support(w, arena);
    }
    if (w->in_source && w->record->verdict == VERDICT_ADMITTED)
        warn_of_unknown_fields(w, arena);
}

/* ---- Resizes ---- */

static struct admission_result check_resize(struct pod_worker *w, const struct k8s_pod *desired, const struct now *now,
                                            struct arena *arena)
{
    const char *obstacle = worker_resize_obstacle(w, desired);

    if (obstacle)
        return admission_rejected(reason_name(REASON_INFEASIBLE), obstacle);

    const struct admission_result capacity = admission_check_capacity(desired, &w->pods->settings->node, arena);
    if (capacity.outcome != ADMISSION_ADMITTED)
        return capacity;
    return run_node_check(w, desired, now, arena);
}

/* The pod keeps its current resources until the new ones pass the node's check. */
void worker_admit_resize(struct pod_worker *w, const struct now *now, struct arena *arena, struct pod_events *events)
{
    const struct k8s_pod *desired = K8S_OBJECT_AS(w->desired, k8s_pod);
    struct pod_record *r = w->record;

    if (!desired) { /* No resize is requested, or the request has been withdrawn. */
        if (r->live.resize_refusal)
            record_resize_pending(r, NULL, NULL, events);
        if (r->verdict == VERDICT_ADMITTED)
            worker_release_reservation(w);
        return;
    }
    if (!resize_may_be_allocated(r) || r->stop != STOP_NONE || phase_is_terminal(r->phase))
        return;

    const struct admission_result result = check_resize(w, desired, now, arena);
    if (!admission_is_pending(&result))
        worker_release_reservation(w);
    if (result.outcome != ADMISSION_ADMITTED) {
        if (result.reason)
            record_resize_pending(r, desired, &result, events);
        return;
    }

    record_resize(r, worker_pod(w), desired, events);
    k8s_object_unref(w->object);
    w->object = TAKE_PTR(w->desired);
    w->checkpoint.object_is_dirty = true;
    r->live.volumes_stale = r->live.contents_stale = true; /* Volumes may expose the allocated resources. */
}
