/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reconcile.c - one reconcile pass over one pod. reconcile_pod() at the end runs five phases:
 *
 *   observe             read the pod's sandboxes and containers from the runtime
 *   update the record   admit the pod, and merge what was observed into its record
 *   plan                request what the pod depends on, admit a resize, and choose the next actions
 *   act                 start those actions
 *   report              compute and send the status, and save the record
 *
 * A pass never waits. The result of an action, like any other change, triggers the next pass.
 */
#include "action/run.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "decide/plan.h"
#include "decide/update.h"
#include "manager.h"
#include "worker/boost.h"
#include "worker/confirmation.h"
#include "worker/events.h"
#include "worker/network_policy.h"
#include "worker/observe.h"
#include "worker/pinning.h"
#include "worker/report.h"
#include "worker/sleep.h"
#include "worker/traffic.h"

struct pod_pass {
    struct arena *arena; /* for everything that is needed only during the pass */
    struct now now;
    struct pod_observed observed;
    struct pod_events events; /* They are sent before the first action starts. */
    enum pod_stage stage;
    struct pod_plan plan;
    int64_t sleep_wake_boot_ns; /* the next deadline of the pod's sleep, or 0 */
};

/* ---- Observe ---- */

static void pass_observe(struct pod_worker *w, struct pod_pass *pass)
{
    pass->now = clock_now();
    pass->observed = worker_observe(w, pass->arena);
    w->has_containers = pass->observed.containers_len > 0;

    /* An observed container can be the record's own copy, which the update of the record may replace. */
    for (size_t i = 0; i < pass->observed.containers_len; i++)
        (void)rt_container_ref(pass->observed.containers[i]);
}

/* ---- Update the record ---- */

/* Devices are released only after the sandbox has stopped, because a network interface stays in it until then. */
static bool pod_has_ended(const struct pod_worker *w, const struct pod_observed *observed, enum pod_stage stage)
{
    const enum pod_act sandbox_action = w->record->live.in_flight[LANE_SANDBOX];

    if (stage <= STAGE_HALTED)
        return false;
    if (sandbox_action == ACT_SANDBOX_CREATE || sandbox_action == ACT_SANDBOX_STOP)
        return false;
    for (size_t i = 0; i < observed->sandboxes_len; i++)
        if (observed->sandboxes[i].ready)
            return false;
    return true;
}

/* Tells the device, CPU and memory managers when the pod no longer needs what they have allocated. */
static void update_liveness(struct pod_worker *w, const struct pod_observed *observed)
{
    const enum pod_stage stage = pod_stage(worker_pod(w), w->record, observed);
    const bool is_wanted = w->in_source && stage < STAGE_STOPPING;
    const bool has_ended = pod_has_ended(w, observed, stage);

    if (is_wanted != w->is_wanted || has_ended != w->has_ended)
        pods_liveness_changed(w->pods);
    w->is_wanted = is_wanted;
    w->has_ended = has_ended;
}

static void pass_update_record(struct pod_worker *w, struct pod_pass *pass)
{
    const struct pod_observed *observed = &pass->observed;
    const bool end_was_tentative = w->record->end_is_tentative;

    if (w->object && observed->listed)
        worker_admit(w, &pass->now, pass->arena);
    worker_report_network_add_on(w);
    record_observed_state(w->record, worker_pod(w), observed, &w->pods->settings->policy, &pass->now, &pass->events);
    if (end_was_tentative && !w->record->end_is_tentative)
        pod_store_remove_refs(w->pods->providers->store, w->record->uid);

    if (!observed->listed)
        return;
    if (!w->log_links_are_checked) {
        w->log_links_are_checked = true;
        container_log_links_repair(w, observed);
        for (size_t i = 0; i < observed->containers_len; i++)
            log_rotation_undo(w, observed->containers[i]);
    }
    update_liveness(w, observed);
}

/* ---- Plan ---- */

static bool has_prepared_claims(struct pod_worker *w)
{
    const char *error = NULL;

    if (!pod_devices_has_claims(w->pods->providers->devices, w->record->uid, &error))
        return false;
    if (!w->has_ended)
        return true;
    if (worker_warning_is_new(&w->warnings.devices, error))
        worker_event(w, REASON_CLAIMS_REMAIN, error);
    return true;
}

/* What a pod needs depends on its stage, so this follows the update of the record. */
static void request_dependencies(struct pod_worker *w, struct pod_pass *pass)
{
    struct pod_observed *observed = &pass->observed;
    struct pod_dependencies *dependencies = &observed->dependencies;
    struct pod_refs *refs = w->pods->providers->refs;

    dependencies->has_claims = has_prepared_claims(w);

    switch (pod_stage(worker_pod(w), w->record, observed)) {
    case STAGE_WAITING:
    case STAGE_ACTIVE:
        dependencies->refs = refs->ops->known(refs, w->object);
        if (refs->ops->awaits_pull_secret)
            dependencies->awaits_pull_secret = refs->ops->awaits_pull_secret(refs, w->object);
        dependencies->awaits_confirmation = worker_awaits_confirmation(w, observed, pass->arena);
        worker_observe_pinning(w, observed, pass->arena);
        dependencies->awaits_network_policy = worker_awaits_network_policy(w, observed);
        dependencies->awaits_address = worker_awaits_address(w, observed, &pass->now);
        dependencies->awaits_devices = !worker_has_devices(w, pass->arena);
        dependencies->awaits_memory = worker_awaits_turn_to_start(w, observed, &pass->now);
        dependencies->is_unreachable = worker_is_unreachable(w);
        worker_follow_stop_hold(w, observed, &pass->now);
        break;
    case STAGE_STOPPING:
        /* The pod starts nothing, so it needs no devices. It needs its tokens until its containers have stopped. */
        if (w->object && observed->in_source)
            dependencies->refs = refs->ops->known(refs, w->object);
        dependencies->awaits_memory = worker_awaits_turn_to_stop(w, observed, &pass->now);
        dependencies->is_unreachable = worker_is_unreachable(w);
        worker_follow_stop_hold(w, observed, &pass->now);
        break;
    case STAGE_HALTED:
    case STAGE_CLEANING:
        worker_follow_drain(w, dependencies, &pass->now);
        break;
    default:
        break;
    }
}

/* Returns a sentence that says why the pod makes no progress, or NULL. The caller frees it. */
static char *describe_wait(const struct pod_worker *w, const struct pod_plan *plan)
{
    if (!plan->waits_for)
        return NULL;
    if (w->backend.is_unreachable)
        return xstrdup("the pod is waiting for its container runtime, which cannot be reached");
    if (plan->waiter)
        return xasprintf("container %s is waiting for %s", plan->waiter, plan->waits_for);
    return xasprintf("the pod is waiting for %s", plan->waits_for);
}

static void log_waiting(struct pod_worker *w, const struct pod_plan *plan)
{
    char *reason = describe_wait(w, plan);

    if (reason && !str_eq(reason, w->waits_for))
        log_debug("pod", "waiting", "pod=%s/%s why=" LOG_Q, w->record->namespace_, w->record->name, LOG_QUOTE(reason));
    free(w->waits_for);
    w->waits_for = reason;
}

static void pass_plan(struct pod_worker *w, struct pod_pass *pass)
{
    const struct pod_record *r = w->record;

    request_dependencies(w, pass);
    if (pass->observed.listed && !w->boost.in_flight)
        worker_admit_resize(w, &pass->now, pass->arena, &pass->events);

    pass->stage = pod_stage(worker_pod(w), r, &pass->observed);
    log_debug("pod", "reconcile", "pod=%s/%s stage=%s", r->namespace_, r->name, stage_name(pass->stage));

    /* A pull, a mount or a hook that only serves a start must not hold up the pod's end. */
    const bool may_start_containers = pass->stage == STAGE_ACTIVE || pass->stage == STAGE_UNKNOWN;
    if (!may_start_containers || r->restarting_all)
        actions_cancel(w);
    else if (sandbox_is_revoked(&pass->observed))
        actions_end_starts(w, REVOKED_GRACE_MS);
    else if (pass->stage == STAGE_ACTIVE)
        actions_cancel_outdated_pulls(w);

    /* Some actions are planned only once the record is on disk, so the plan must know whether it is. */
    worker_checkpoint_save(w, &pass->now);
    pod_plan(worker_pod(w), r, &pass->observed, &w->pods->settings->policy, &pass->now, &pass->plan);
    worker_update_turn(w, pass->stage, pass->plan.wants_memory, &pass->now);
    log_waiting(w, &pass->plan);
}

/* ---- Act ---- */

static void pass_act(struct pod_worker *w, struct pod_pass *pass)
{
    const struct pod_plan *plan = &pass->plan;
    const struct pod_policy *policy = &w->pods->settings->policy;

    for (size_t i = 0; i < plan->len; i++)
        record_action_start(w->record, worker_pod(w), &plan->actions[i], policy, &pass->now, &pass->events);

    /* These events must precede those of actions that fail at once. */
    worker_send_events(w, &pass->events);
    pod_events_done(&pass->events);

    for (size_t i = 0; i < plan->len; i++)
        action_start(w, &plan->actions[i]);
    if (!w->is_forgotten)
        pass->sleep_wake_boot_ns = worker_reconcile_sleep(w, &pass->observed, &pass->now);
}

/* ---- Report ---- */

static void pass_report(struct pod_worker *w, const struct pod_pass *pass)
{
    if (pass->observed.dependencies.drain == DRAIN_UNKNOWN)
        return; /* The sample follows in a moment, and one status then has both the exit and the phase. */
    const bool status_has_changed = worker_status_compute(w, &pass->observed, &pass->now);

    /* Nothing else has changed the record since it was saved for the plan. */
    if (status_has_changed || pass->plan.len > 0)
        worker_checkpoint_save(w, &pass->now);
    worker_status_send(w, &pass->now);
}

/* ---- After the five phases ---- */

/* Advances the startup CPU boost, and sets the timer to the earliest deadline of all parts of the pod. */
static void schedule_next_pass(struct pod_worker *w, const struct pod_pass *pass)
{
    const struct now *now = &pass->now;
    const int64_t boost_wake_boot_ns = worker_reconcile_boost(w, &pass->observed, now);
    const int64_t deadlines_ns[] = {
        pass->plan.wake_boot_ns,
        pass->sleep_wake_boot_ns,
        boost_wake_boot_ns,
        w->admission.wake_boot_ns,
        worker_checkpoint_due(w),
        status_sync_due(&w->status, worker_pod(w), w->record, now),
        w->address.wait.until_boot_ns,
        w->traffic.wake_boot_ns,
    };
    int64_t due_ns = 0;

    for (size_t i = 0; i < ARRAY_LEN(deadlines_ns); i++) {
        if (deadlines_ns[i] <= now->boot_ns)
            continue;
        if (due_ns == 0 || deadlines_ns[i] < due_ns)
            due_ns = deadlines_ns[i];
    }

    if (due_ns)
        loop_timer_start(&w->wake, (due_ns - now->boot_ns + NS_PER_MS - 1) / NS_PER_MS);
    else
        loop_timer_stop(&w->wake);
}

static void update_probes(struct pod_worker *w, const struct pod_pass *pass)
{
    const struct probe_target *targets = NULL;
    size_t len = 0;

    if (!w->object)
        return;
    if (!pass->observed.listed && !w->has_probes)
        return; /* The record may be from before a reboot. */

    if (w->record->verdict == VERDICT_ADMITTED && !w->is_forgotten)
        len = probe_targets(worker_pod(w), w->record, &w->pods->settings->policy, pass->arena, &targets);
    if (len > 0 || w->has_probes)
        probes_set(w->pods->providers->probes, w->object, targets, len);
    w->has_probes = len > 0;
    worker_pause_probes(w);
}

/* Only an event about the pod itself can give a finished pod something to do. */
static bool is_finished(const struct pod_worker *w, enum pod_stage stage)
{
    return stage == STAGE_FINISHED && w->in_source && phase_is_terminal(w->record->phase) &&
           w->record->live.status_delivered;
}

/* Updates what the rest of the agent knows about the pod, and releases the pass. */
static void pass_finish(struct pod_worker *w, struct pod_pass *pass)
{
    struct pods *p = w->pods;

    pod_timeline_update(&w->timeline, worker_pod(w), w->record, &pass->observed, w->admission.arrival_boot_ns,
                        &pass->now);
    for (size_t i = 0; i < pass->observed.containers_len; i++)
        rt_container_unref(pass->observed.containers[i]);
    pod_plan_done(&pass->plan);

    worker_account_resources(w);
    worker_index(w, is_finished(w, pass->stage));
    update_probes(w, pass);
    metric_observe(&pods_work_seconds, (double)(clock_boot_ns() - pass->now.boot_ns) / NS_PER_S, "sync");

    pods_notify_change(p, w->record->uid);
    if (p->on_reconciled)
        p->on_reconciled(p->reconciled_user, w->record->uid);
}

void reconcile_pod(struct pod_worker *w)
{
    worker_report_network(w);
    if (w->is_forgotten || worker_is_quarantined(w))
        return;

    SUBJECT_SCOPE(subject_of(w->record->uid));
    AUTO(arena_unref) struct arena *arena = arena_new(16 * MIB);
    struct pod_pass pass = { .arena = arena, .events = { .arena = arena } };

    pass_observe(w, &pass);
    pass_update_record(w, &pass);
    pass_plan(w, &pass);
    pass_act(w, &pass);
    if (!w->is_forgotten) { /* A pod's last action forgets it. */
        pass_report(w, &pass);
        schedule_next_pass(w, &pass);
    }
    pass_finish(w, &pass);
}
