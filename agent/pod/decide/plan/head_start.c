/* SPDX-License-Identifier: Apache-2.0 */
/*
 * head_start.c - short waits that a kubelet has only because it polls, and that the containers of a pod rely on.
 *
 * Each applies only where nothing in the spec says when a container is ready for another.
 */
#include "planner.h"

static bool head_start_lasts(struct planner *p, int64_t since_boot_ns)
{
    const int64_t end_boot_ns = since_boot_ns + p->policy->head_start_ms * NS_PER_MS;

    if (!p->policy->head_start_ms || p->now->boot_ns >= end_boot_ns)
        return false;
    planner_wake_at(p, end_boot_ns);
    return true;
}

/* A program that exits because a neighbour does not listen yet would fail again, and then wait for ten seconds. */
bool planner_delays_restart(struct planner *p, const struct container_record *rec)
{
    if (rec->stop != RUN_STOP_NONE || !run_is_in_sandbox(rec->current, p->sandbox) || !rec->current->started_wall_ns)
        return false;
    return head_start_lasts(p, rec->live.started.boot_ns);
}

/* A proxy without a probe counts as started before it listens. */
bool planner_awaits_sidecar(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    if (c->kind != CONTAINER_SIDECAR || rec->current->state != RT_CONTAINER_RUNNING)
        return false;
    if (run_is_in_sandbox(rec->previous, p->sandbox))
        return false; /* One that never runs for long must not block the pod. */
    if (c->spec->startup_probe || (c->spec->lifecycle && c->spec->lifecycle->post_start))
        return false;
    if (c->spec->readiness_probe && container_is_ready(c, rec))
        return false;
    return head_start_lasts(p, rec->live.started.boot_ns);
}

/* A sidecar that polls for the files or log lines of the main containers would miss the last ones. */
bool planner_delays_sidecar_stop(struct planner *p)
{
    bool has_sidecar = false;

    if (p->r->stop != STOP_NONE || p->observed->halt_boot_ns)
        return false;
    for (size_t i = 0; i < p->r->containers_len; i++) {
        const struct container_record *rec = &p->r->containers[i];

        if (rec->current->state != RT_CONTAINER_RUNNING)
            continue;
        if (rec->kind == CONTAINER_MAIN || rec->kind == CONTAINER_INIT)
            return false;
        if (rec->kind == CONTAINER_SIDECAR)
            has_sidecar = true;
    }
    return has_sidecar && head_start_lasts(p, p->r->live.ending_boot_ns);
}
