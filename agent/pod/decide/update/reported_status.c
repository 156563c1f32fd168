/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reported_status.c - takes from the pod's status in the API server what the record lacks.
 *
 * A record that a power cut has rolled back can be behind that status. The status wins, because neither a restart count
 * nor a final exit can be taken back. A run that was started from the old record in the meantime is then superseded: it
 * does not become the current run, and the plan stops it.
 */
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "update_private.h"

static bool is_reason_of_lost_run(const char *reason)
{
    return str_eq(reason, reason_name(REASON_STATUS_UNKNOWN)) || str_eq(reason, reason_name(REASON_REBOOTED));
}

/* The run keeps the scheme of its reported ID, because the node's backend may have changed since. */
static const struct rt_container *keep_reported_run(struct rt_container run, const char *reported_id)
{
    AUTO(free) char *scheme = run.id ? xstrndup(reported_id, strcspn(reported_id, ":")) : NULL;
    run.id_scheme = str_eq(scheme, "oarsman") ? NULL : scheme;
    return rt_container_keep(&run);
}

static void adopt_run(struct container_record *c, const struct k8s_container_status *reported, uint32_t attempt)
{
    struct rt_user user;
    struct rt_container run = run_of_status(reported, attempt, &user);
    record_run(&c->current, keep_reported_run(run, reported->container_id));
    record_string(&c->image_ref, reported->image_id);
    if (run.state == RT_CONTAINER_RUNNING) {
        c->health.probes[PROBE_STARTUP] = reported->started.value ? PROBE_PASSED : PROBE_UNDECIDED;
        c->health.probes[PROBE_READINESS] = reported->ready ? PROBE_PASSED : PROBE_UNDECIDED;
    }
}

/* Advances the record to the attempt that the status counts. */
static void adopt_count(struct container_record *c, const struct k8s_container_status *reported, uint32_t attempt)
{
    const struct k8s_container_state_terminated *last = reported->last_state.terminated;
    container_record_next_run(c);
    c->next_attempt = attempt;
    if (last && last != run_reported_end(reported) && attempt) {
        struct rt_container run = run_of_end(last, attempt - 1);
        record_run(&c->previous, keep_reported_run(run, last->container_id));
    }
}

/* Returns true if the exit code alone lets no other run follow. Init containers run again in each sandbox. */
static bool code_ends_container(const struct k8s_pod *pod, const char *name, int exit_code)
{
    struct container_ref ref;
    return containers_find(pod, name, &ref) && ref.kind == CONTAINER_MAIN && !container_restarts(pod, &ref, exit_code);
}

/* Returns true if the status has an exit of the current run that the record does not have. */
static bool status_ends_current_run(const struct container_record *c, uint32_t attempt,
                                    const struct k8s_container_state_terminated *end)
{
    if (c->current->state == RT_CONTAINER_NONE || c->current->attempt != attempt)
        return false;
    if (c->live.in_flight == ACT_CONTAINER_START)
        return false; /* The reported exit is that of a lost run with the same number. */
    if (c->current->state != RT_CONTAINER_EXITED)
        return true;

    /* After a power cut, the API server may know an exit code that the record has lost. */
    return is_reason_of_lost_run(c->current->reason) && !is_reason_of_lost_run(end->reason);
}

static bool has_same_exit(const struct container_record *c, uint32_t attempt,
                          const struct k8s_container_state_terminated *end)
{
    return c->current->state == RT_CONTAINER_EXITED && c->current->attempt == attempt &&
           c->current->exit_code == end->exit_code;
}

/* Which of the two has seen the later change of the condition ContainersReady. The API has whole seconds. */
enum later_readiness { LATER_IN_RECORD, LATER_IN_STATUS };

static enum later_readiness find_later_readiness(const struct pod_record *r, const struct k8s_pod *pod)
{
    const struct condition_record *recorded = pod_record_condition(r, "ContainersReady");
    const struct k8s_pod_condition *reported = condition_find(&pod->status, "ContainersReady");

    if (!reported)
        return LATER_IN_RECORD;
    const int64_t recorded_s = recorded ? recorded->transition_wall_ns / NS_PER_S : 0;
    const int64_t reported_s = reported->last_transition_time.unix_ns / NS_PER_S;

    if (recorded_s != reported_s)
        return reported_s > recorded_s ? LATER_IN_STATUS : LATER_IN_RECORD;
    /* In doubt, the pod gets no traffic until its next probe. */
    return str_eq(reported->status, "True") ? LATER_IN_RECORD : LATER_IN_STATUS;
}

/* A probe's verdict is reported at once and saved a moment later, so a killed agent may have done only the first. */
static void adopt_health(struct container_record *c, const struct k8s_container_status *reported,
                         enum later_readiness later)
{
    enum probe_verdict *verdicts = c->health.probes;

    if (reported->started.value && verdicts[PROBE_STARTUP] == PROBE_UNDECIDED)
        verdicts[PROBE_STARTUP] = PROBE_PASSED;
    if (reported->ready && (verdicts[PROBE_READINESS] == PROBE_UNDECIDED || later == LATER_IN_STATUS))
        verdicts[PROBE_READINESS] = PROBE_PASSED;
    if (!reported->ready && verdicts[PROBE_READINESS] == PROBE_PASSED && later == LATER_IN_STATUS)
        verdicts[PROBE_READINESS] = PROBE_FAILED;
}

static void adopt_healths(struct pod_record *r, const struct k8s_container_status *items, size_t len,
                          enum later_readiness later)
{
    for (size_t i = 0; i < len; i++) {
        const struct k8s_container_status *reported = &items[i];
        struct container_record *c = pod_record_container(r, str_or(reported->name, ""));
        struct rt_user user;

        if (!c || c->live.has_own_verdict || c->current->state != RT_CONTAINER_RUNNING)
            continue;
        if (!reported->state.running)
            continue;
        if (str_eq(run_of_status(reported, 0, &user).id, c->current->id))
            adopt_health(c, reported, later);
    }
}

void record_reported_health(struct pod_record *r, const struct k8s_pod *pod)
{
    const struct k8s_pod_status *s = &pod->status;

    if (r->live.has_own_status)
        return;
    const enum later_readiness later = find_later_readiness(r, pod);

    adopt_healths(r, s->init_container_statuses.items, s->init_container_statuses.len, later);
    adopt_healths(r, s->container_statuses.items, s->container_statuses.len, later);
}

/* Only a wait for an error has a message. */
static void adopt_errors(struct pod_record *r, const struct k8s_container_status *items, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct container_record *c = pod_record_container(r, str_or(items[i].name, ""));
        const struct k8s_container_state_waiting *waiting = items[i].state.waiting;

        if (!c || c->live.began_boot_ns || c->current->state != RT_CONTAINER_NONE)
            continue;
        if (!waiting || str_empty(waiting->message) || c->live.create.reason)
            continue;
        record_string(&c->live.create.reason, waiting->reason);
        record_string(&c->live.create.message, waiting->message);
    }
}

void record_reported_errors(struct pod_record *r, const struct k8s_pod *pod)
{
    const struct k8s_pod_status *s = &pod->status;

    if (r->live.has_own_status || !pod_ends(pod, r))
        return;
    adopt_errors(r, s->init_container_statuses.items, s->init_container_statuses.len);
    adopt_errors(r, s->container_statuses.items, s->container_statuses.len);
    adopt_errors(r, s->ephemeral_container_statuses.items, s->ephemeral_container_statuses.len);
}

/*
 * An agent that dies between reporting and saving leaves a record that is older than the object's status. So does a
 * power cut, and a lost disk leaves no record. In all other cases the status has nothing that the record lacks.
 */
static void adopt_status(struct pod_record *r, const struct k8s_pod *pod, const struct k8s_container_status *reported,
                         bool may_restart_all)
{
    struct container_record *c = pod_record_container(r, str_or(reported->name, ""));
    uint32_t attempt = reported->restart_count > 0 ? (uint32_t)reported->restart_count : 0;
    const struct k8s_container_state_terminated *end = run_reported_end(reported);
    if (!c)
        return;
    if (!reported->container_id || (!end && !reported->state.running)) {
        if (attempt > (c->current->state == RT_CONTAINER_NONE ? c->next_attempt : c->current->attempt))
            adopt_count(c, reported, attempt);
        return;
    }

    const bool newer = attempt >= c->next_attempt;
    const bool code_ends = end && code_ends_container(pod, c->name, end->exit_code);
    const bool is_final = code_ends && reported->state.terminated && !may_restart_all;
    const bool ended = end && status_ends_current_run(c, attempt, end);
    const bool overrules = is_final && !has_same_exit(c, attempt, end);

    if (newer)
        adopt_count(c, reported, attempt);
    if (newer || overrules)
        c->next_attempt = attempt + 1;
    if (overrules && c->previous->attempt >= attempt)
        record_run(&c->previous, &rt_container_none);
    if (newer || ended || overrules)
        adopt_run(c, reported, attempt);
    /* A container that waits despite its exit code was stopped for a probe, a new image or a resize. */
    if ((newer || ended) && code_ends && reported->state.waiting) {
        c->stop = RUN_STOP_REPLACED;
        c->live.stop_is_pending = false;
    }
    c->live.end_is_final = is_final;
}

void record_reported_statuses(struct pod_record *r, const struct k8s_pod *pod)
{
    const struct k8s_pod_status *reported = &pod->status;
    const bool may_restart_all = pod_may_restart_all(pod);
    for (size_t i = 0; i < reported->init_container_statuses.len; i++)
        adopt_status(r, pod, &reported->init_container_statuses.items[i], may_restart_all);
    for (size_t i = 0; i < reported->container_statuses.len; i++)
        adopt_status(r, pod, &reported->container_statuses.items[i], may_restart_all);
    for (size_t i = 0; i < reported->ephemeral_container_statuses.len; i++)
        adopt_status(r, pod, &reported->ephemeral_container_statuses.items[i], may_restart_all);
}
