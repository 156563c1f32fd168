/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stop.c - plans the stops of running containers.
 *
 * If a pod ends or loses its sandbox, its containers share one grace period. All preStop hooks begin at once. A sidecar
 * gets its signal after the main containers and the later sidecars have exited, or else at the end of the period.
 */
#include "base/str.h"
#include "planner.h"

enum {
    REQUESTED_MIN_MS = 1000, /* A kubelet grants at least this much if the end of a pod is requested. */
    SAVE_WAIT_MS = 1000,     /* A slow disk must not hold up an eviction. */
};

/* A second request is needed only if it shortens the grace period. */
static bool shortens_stop(const struct planner *p, const struct container_live *live, int64_t grace_ms)
{
    const int64_t promised_ms = live->in_flight_stop_ms - (p->now->boot_ns - live->began_boot_ns) / NS_PER_MS;

    return grace_ms + 500 < promised_ms;
}

void plan_stop_container(struct planner *p, const struct container_record *c, const struct rt_container *observed,
                         int64_t grace_ms)
{
    const struct container_live *live = &c->live;
    bool stopping = live->in_flight == ACT_CONTAINER_STOP || live->in_flight == ACT_CONTAINER_PRE_STOP;
    if (live->in_flight != ACT_NONE && !stopping)
        return;
    if (sandbox_is_revoked(p->observed) && grace_ms > REVOKED_GRACE_MS)
        grace_ms = REVOKED_GRACE_MS;
    if (stopping) {
        if (!shortens_stop(p, live, grace_ms))
            return;
    } else if (!planner_may_try(p, &live->stop)) {
        return;
    }
    planner_add(p, (struct pod_action){
                       .act = ACT_CONTAINER_STOP, .container = c->name, .id = observed->id, .grace_ms = grace_ms });
}

/* Without a saved reason, a restarted agent would take the exit code for the container's result. */
static bool awaits_saved_reason(struct planner *p, const struct container_record *c, int64_t recorded_boot_ns)
{
    const int64_t limit_ns = recorded_boot_ns + SAVE_WAIT_MS * NS_PER_MS;

    if (p->r->live.saved || p->r->live.save_failures || p->now->boot_ns >= limit_ns)
        return false;
    planner_wait(p, c, "the save of the reason for its stop");
    planner_wake_at(p, limit_ns);
    return true;
}

static bool awaits_stop_hold(struct planner *p)
{
    if (p->observed->dependencies.holds_stop)
        planner_wait(p, NULL, "its Services to stop sending it connections");
    return p->observed->dependencies.holds_stop;
}

/* ---- Stopping all containers in order ---- */

/* A container that is being started counts as running. */
void planner_find_last_running(struct planner *p)
{
    if (!p->pod)
        return;
    for (size_t i = 0; i < containers_len(p->pod); i++) {
        const struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);

        if (!rec || (c.kind != CONTAINER_MAIN && c.kind != CONTAINER_SIDECAR))
            continue;
        if (rec->live.in_flight == ACT_CONTAINER_START || planner_container(p, rec)->is_running)
            p->last_running = rec->name;
    }
}

/* The container runs. A sidecar's turn has come when nothing after it in the spec does. */
static bool is_turn_to_stop(const struct planner *p, const struct container_record *c)
{
    if (!p->pod || !container_traits(c->kind)->stops_last)
        return true;
    return !p->last_running || str_eq(p->last_running, c->name);
}

/* min_ms is granted even after the end of the grace period. */
static void plan_stop_in_turn(struct planner *p, const struct container_record *c, const struct rt_container *run,
                              int64_t end_boot_ns, int64_t min_ms)
{
    const int64_t left_ms = (end_boot_ns - p->now->boot_ns) / NS_PER_MS;
    const int64_t grace_ms = left_ms > min_ms ? left_ms : min_ms;
    struct container_ref ref;

    if (left_ms <= 0 || is_turn_to_stop(p, c)) {
        plan_stop_container(p, c, run, grace_ms);
        return;
    }
    planner_wake_at(p, end_boot_ns);
    if (!containers_find(p->pod, c->name, &ref) || !ref.spec->lifecycle || !ref.spec->lifecycle->pre_stop)
        return;
    const bool begins = c->live.in_flight == ACT_NONE && !c->live.pre_stop_has_run;
    const bool runs_again = c->live.in_flight == ACT_CONTAINER_PRE_STOP && shortens_stop(p, &c->live, grace_ms);

    if (begins || runs_again)
        planner_add(p, (struct pod_action){
                           .act = ACT_CONTAINER_PRE_STOP, .container = c->name, .id = run->id, .grace_ms = grace_ms });
}

void plan_stopping(struct planner *p)
{
    const struct pod_record *r = p->r;
    const bool is_requested = r->stop != STOP_NONE && r->stop != STOP_SANDBOX_LOST;
    const bool fails_pod = r->stop == STOP_DEADLINE || r->stop == STOP_EVICTED || r->stop == STOP_SANDBOX_LOST;
    const int64_t min_ms = is_requested ? REQUESTED_MIN_MS : 0;
    const int64_t grace_ms = r->stop == STOP_NONE ? spec_grace_ms(p->pod) : r->stop_grace_ms;
    const int64_t end_boot_ns = grace_period_end_ns(r->live.ending_boot_ns, grace_ms > min_ms ? grace_ms : min_ms);

    if (awaits_stop_hold(p))
        return;
    if (fails_pod && awaits_saved_reason(p, NULL, r->live.ending_boot_ns))
        return;
    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];
        const struct container_record *c = pod_record_container(r, run->name);

        if (c && run->state == RT_CONTAINER_RUNNING)
            plan_stop_in_turn(p, c, run, end_boot_ns, min_ms);
    }
}

/* ---- Stopping one container ---- */

void plan_stop_current(struct planner *p, const struct container_ref *c, const struct container_record *rec,
                       const struct rt_container *run)
{
    const enum probe_kind failed = rec->stop == RUN_STOP_PROBE ? container_failed_probe(rec) : PROBE_KIND_NR;
    const struct k8s_probe *probe = failed == PROBE_KIND_NR ? NULL : probe_of(c->spec, failed);
    const bool has_own_grace = probe && probe->termination_grace_period_seconds.has;
    const int64_t grace_ms = has_own_grace ? grace_period_ms(probe->termination_grace_period_seconds.value)
                                           : spec_grace_ms(p->pod);

    if (awaits_stop_hold(p) || awaits_saved_reason(p, rec, rec->live.stop_boot_ns))
        return;
    if (rec->stop == RUN_STOP_SANDBOX && container_traits(c->kind)->stops_last)
        plan_stop_in_turn(p, rec, run, grace_period_end_ns(rec->live.stop_boot_ns, grace_ms), 0);
    else
        plan_stop_container(p, rec, run, grace_ms);
}

/* ---- RestartAllContainers ---- */

void plan_restart_all(struct planner *p)
{
    planner_wake_at(p, restart_all_due_boot_ns(p->r));

    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];
        const struct container_record *c = pod_record_container(p->r, run->name);

        if (!c || c->kind == CONTAINER_EPHEMERAL || run->attempt != c->current->attempt)
            continue;
        if (run->state == RT_CONTAINER_CREATED)
            plan_remove_container(p, run);
        if (run->state != RT_CONTAINER_RUNNING)
            continue;
        if (c->live.in_flight == ACT_CONTAINER_STOP || c->live.in_flight == ACT_CONTAINER_START)
            continue;
        if (planner_may_try(p, &c->live.stop))
            planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_STOP, .container = c->name, .id = run->id });
    }
}
