/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restart_all.c - the action RestartAllContainers of a container's restartPolicyRules.
 *
 * The plan stops all running containers, without grace period and hooks. When none runs any more, all runs so far are
 * retired: the init containers run again, and no container has a back-off. The sandbox and the volumes stay. A run that
 * the agent has stopped, to replace it or because the pod is complete, does not trigger the rule.
 */
#include "update_private.h"

static bool exit_restarts_all(const struct k8s_pod *pod, const struct container_ref *c,
                              const struct container_record *rec)
{
    return rec->current->state == RT_CONTAINER_EXITED &&
           exit_outcome_of(pod, c, rec->stop, rec->current->exit_code) == EXIT_RESTARTS_ALL;
}

/* Returns the time of the last exit of a container that is done, other than a sidecar. */
static int64_t completion_wall_ns(const struct k8s_pod *pod, const struct pod_record *r)
{
    int64_t latest_ns = INT64_MIN;

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (c.kind != CONTAINER_MAIN && c.kind != CONTAINER_INIT)
            continue;
        if (container_is_done(pod, &c, rec) && rec->current->finished_wall_ns > latest_ns)
            latest_ns = rec->current->finished_wall_ns;
    }
    return latest_ns;
}

/* The agent stops sidecars only after the other containers have exited, so an earlier exit is the sidecar's own. So
 * is one at the same time, in a reboot. The time of an exit that is known only from the API server is too coarse
 * to decide this. */
bool restart_all_is_triggered(const struct pod_record *r, const struct k8s_pod *pod)
{
    const bool ends = pod_ends(pod, r);
    const int64_t completed_ns = ends ? completion_wall_ns(pod, r) : 0;

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (!rec || !exit_restarts_all(pod, &c, rec))
            continue;
        if (!ends || (rec->current->sandbox_id && rec->current->finished_wall_ns <= completed_ns))
            return true;
    }
    return r->restarting_all;
}

static bool is_ready_for_restart_all(const struct container_record *c)
{
    const enum pod_act act = c->live.in_flight;

    if (c->kind == CONTAINER_EPHEMERAL)
        return true;
    if (c->current->state == RT_CONTAINER_RUNNING || c->current->state == RT_CONTAINER_CREATED)
        return false;
    return act != ACT_CONTAINER_CREATE && act != ACT_CONTAINER_START && act != ACT_CONTAINER_STOP;
}

static void retire_run_for_restart_all(struct container_record *c)
{
    c->live.image_check_sandbox = 0;
    /* A run that was only created has been removed. */
    const bool has_exited = c->current->state == RT_CONTAINER_EXITED;
    if (c->kind == CONTAINER_EPHEMERAL || (!has_exited && c->previous->state != RT_CONTAINER_EXITED))
        return;
    const bool was_killed = has_exited && c->stop == RUN_STOP_RESTART_ALL && !c->before_restart_all;
    c->stop = RUN_STOP_RESTART_ALL;
    c->before_restart_all = true;
    c->backoff_ms = 0;
    if (!was_killed)
        return;
    struct rt_container killed = *c->current;
    killed.exit_code = EXIT_CODE_KILLED; /* also if it exited by itself after the stop signal */
    killed.reason = reason_name(REASON_RESTARTING_ALL);
    killed.message = reason_info(REASON_RESTARTING_ALL)->format;
    record_run(&c->current, rt_container_keep(&killed));
}

void record_restart_all(struct pod_record *r, const struct k8s_pod *pod, const struct now *now)
{
    if (r->stop != STOP_NONE || phase_is_terminal(r->phase))
        return;

    r->restarting_all = restart_all_is_triggered(r, pod);
    if (!r->restarting_all || now->boot_ns < restart_all_due_boot_ns(r))
        return;
    for (size_t i = 0; i < r->containers_len; i++)
        if (!is_ready_for_restart_all(&r->containers[i]))
            return;

    r->live.restarted_all_boot_ns = now->boot_ns;
    r->restarting_all = false;
    for (size_t i = 0; i < r->containers_len; i++)
        retire_run_for_restart_all(&r->containers[i]);
}
