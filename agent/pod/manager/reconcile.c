/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reconcile.c - one reconcile pass over one pod. It merges the observed state into the pod's record, plans and starts
 * the next actions, then reports the status and saves the record if they have changed.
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
#include "worker/events.h"
#include "worker/network_policy.h"
#include "worker/observe.h"
#include "worker/pinning.h"
#include "worker/report.h"
#include "worker/sleep.h"

static void start_planned_actions(struct pod_worker *w, const struct pod_plan *plan, const struct now *now,
                                  struct pod_events *events)
{
    for (size_t i = 0; i < plan->len; i++)
        record_action_start(w->record, worker_pod(w), &plan->actions[i], &w->pods->settings->policy, now, events);
    worker_send_events(w, events); /* These events must precede those of actions that fail at once. */
    pod_events_done(events);
    for (size_t i = 0; i < plan->len; i++)
        action_start(w, &plan->actions[i]);
}

static void log_waiting(struct pod_worker *w, const struct pod_plan *plan)
{
    char *reason = !plan->waits_for ? NULL
                   : w->backend.is_unreachable
                       ? xstrdup("the pod is waiting for its container runtime, which cannot be reached")
                   : plan->waiter ? xasprintf("container %s is waiting for %s", plan->waiter, plan->waits_for)
                                  : xasprintf("the pod is waiting for %s", plan->waits_for);
    if (reason && !str_eq(reason, w->waits_for))
        log_debug("pod", "waiting", "pod=%s/%s why=" LOG_Q, w->record->namespace_, w->record->name, LOG_QUOTE(reason));
    free(w->waits_for);
    w->waits_for = reason;
}

static void arm_wake_timer(struct pod_worker *w, const struct pod_plan *plan, int64_t boost_wake_ns,
                           int64_t sleep_step_ns, const struct now *now)
{
    const int64_t deadlines_ns[] = { plan->wake_boot_ns,
                                     boost_wake_ns,
                                     sleep_step_ns,
                                     w->admission.wake_boot_ns,
                                     worker_checkpoint_due(w),
                                     status_sync_due(&w->status, worker_pod(w), w->record, now) };
    int64_t due_ns = 0;
    for (size_t i = 0; i < ARRAY_LEN(deadlines_ns); i++)
        if (deadlines_ns[i] > now->boot_ns && (!due_ns || deadlines_ns[i] < due_ns))
            due_ns = deadlines_ns[i];
    if (due_ns)
        loop_timer_start(&w->wake, (due_ns - now->boot_ns + NS_PER_MS - 1) / NS_PER_MS);
    else
        loop_timer_stop(&w->wake);
}

static void update_probes(struct pod_worker *w, const struct pod_observed *observed, struct arena *arena)
{
    const struct probe_target *targets = NULL;
    size_t len = 0;
    if (!w->object || (!observed->listed && !w->has_probes)) /* The record may be from before a reboot. */
        return;
    if (w->record->verdict == VERDICT_ADMITTED && !w->is_forgotten)
        len = probe_targets(worker_pod(w), w->record, &w->pods->settings->policy, arena, &targets);
    if (len || w->has_probes)
        probes_set(w->pods->providers->probes, w->object, targets, len);
    w->has_probes = len;
    worker_pause_probes(w);
}

/* A pod that is ending starts nothing, so it needs no devices. It needs its tokens until its containers stop. */
static void request_references(struct pod_worker *w, struct pod_observed *observed, struct arena *arena)
{
    struct pod_refs *refs = w->pods->providers->refs;
    const enum pod_stage stage = pod_stage(worker_pod(w), w->record, observed);
    if (stage == STAGE_STOPPING && w->object && observed->in_source)
        observed->refs = refs->ops->known(refs, w->object);
    if (stage != STAGE_ACTIVE && stage != STAGE_WAITING)
        return;
    observed->refs = refs->ops->known(refs, w->object);
    worker_observe_pinning(w, observed, arena);
    observed->awaits_network_policy = worker_awaits_network_policy(w, observed);
    observed->awaits_devices = !worker_has_devices(w, arena);
}

/* Devices are released after the sandbox has stopped, because a network interface stays in it until then. */
static void update_liveness(struct pod_worker *w, const struct pod_observed *observed)
{
    if (!observed->listed)
        return;
    const enum pod_stage stage = pod_stage(worker_pod(w), w->record, observed);
    const enum pod_act sandbox_act = w->record->live.in_flight[LANE_SANDBOX];
    const bool is_wanted = w->in_source && stage < STAGE_STOPPING;
    bool has_ended = stage > STAGE_STOPPING && sandbox_act != ACT_SANDBOX_CREATE && sandbox_act != ACT_SANDBOX_STOP;
    for (size_t i = 0; i < observed->sandboxes_len; i++)
        has_ended = has_ended && !observed->sandboxes[i].ready;
    if (is_wanted != w->is_wanted || has_ended != w->has_ended)
        pods_liveness_changed(w->pods);
    w->is_wanted = is_wanted;
    w->has_ended = has_ended;
}

static bool observe_claims(struct pod_worker *w)
{
    const char *error = NULL;
    if (!pod_devices_has_claims(w->pods->providers->devices, w->record->uid, &error))
        return false;
    if (w->has_ended && worker_warning_is_new(&w->warnings.devices, error))
        worker_event(w, REASON_CLAIMS_REMAIN, error);
    return true;
}

/* Only an event about the pod itself can give a finished pod something to do. */
static bool is_finished(const struct pod_worker *w, enum pod_stage stage)
{
    return stage == STAGE_FINISHED && w->in_source && phase_is_terminal(w->record->phase) &&
           w->record->live.status_delivered;
}

void reconcile_pod(struct pod_worker *w)
{
    worker_report_network(w);
    if (w->is_forgotten || worker_is_quarantined(w))
        return;
    SUBJECT_SCOPE(subject_of(w->record->uid));
    AUTO(arena_unref) struct arena *arena = arena_new(16 * MIB);
    AUTO(pod_plan_done) struct pod_plan plan = { .actions = NULL };
    struct pod_events events = { .arena = arena };
    struct now now = clock_now();
    struct pod_observed observed = worker_observe(w, arena);
    const struct pod_policy *policy = &w->pods->settings->policy;

    /* An observed container can be the record's own copy, which record_observed_state() may replace. */
    for (size_t i = 0; i < observed.containers_len; i++)
        (void)rt_container_ref(observed.containers[i]);
    w->has_containers = observed.containers_len;
    if (w->object && observed.listed)
        worker_admit(w, &now, arena);
    record_observed_state(w->record, worker_pod(w), &observed, policy, &now, &events);
    if (observed.listed && !TAKE(w->log_links_are_checked, true))
        container_log_links_repair(w, &observed);
    update_liveness(w, &observed);
    observed.has_claims = observe_claims(w);
    request_references(w, &observed, arena);
    if (observed.listed && !w->boost.in_flight)
        worker_admit_resize(w, &now, arena, &events);
    enum pod_stage stage = pod_stage(worker_pod(w), w->record, &observed);
    log_debug("pod", "reconcile", "pod=%s/%s stage=%s", w->record->namespace_, w->record->name, stage_name(stage));
    if ((stage != STAGE_ACTIVE && stage != STAGE_UNKNOWN) || w->record->restarting_all)
        actions_cancel(w);
    worker_checkpoint_save(w, &now);
    pod_plan(worker_pod(w), w->record, &observed, policy, &now, &plan);
    log_waiting(w, &plan);
    start_planned_actions(w, &plan, &now, &events);
    if (!w->is_forgotten) {
        const int64_t sleep_step_ns = worker_reconcile_sleep(w, &observed, &now);
        if (worker_status_compute(w, &observed, &now) || plan.len) /* Otherwise, the record has not changed. */
            worker_checkpoint_save(w, &now);
        worker_status_send(w, &now);
        arm_wake_timer(w, &plan, worker_reconcile_boost(w, &observed, &now), sleep_step_ns, &now);
    }
    for (size_t i = 0; i < observed.containers_len; i++)
        rt_container_unref(observed.containers[i]);
    worker_account_resources(w);
    worker_index(w, is_finished(w, stage));
    update_probes(w, &observed, arena);
    metric_observe(&pods_work_seconds, (double)(clock_boot_ns() - now.boot_ns) / NS_PER_S, "sync");
    pods_notify_change(w->pods, w->record->uid);
    if (w->pods->on_reconciled)
        w->pods->on_reconciled(w->pods->reconciled_user, w->record->uid);
}
