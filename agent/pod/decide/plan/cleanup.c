/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cleanup.c - plans the removal of containers, sandboxes, volumes and the Pod object.
 *
 * Nothing is removed from the runtime before its result is in the saved record, unless the pod has to go and
 * the disk accepts no more writes.
 */
#include "base/str.h"
#include "planner.h"

/* A pod that is to go does not wait for a disk that accepts no more writes, because its files may be what fills it. */
static bool may_remove_results(const struct planner *p)
{
    const struct pod_live *live = &p->r->live;

    if (live->saved)
        return true;
    return live->save_failures >= SAVE_FAILURES_PERSISTENT && p->r->stop != STOP_NONE;
}

void plan_remove_container(struct planner *p, const struct rt_container *run)
{
    const struct container_record *c = pod_record_container(p->r, run->name);

    if (!c || c->live.in_flight != ACT_NONE || run->state == RT_CONTAINER_RUNNING)
        return;
    if (!may_remove_results(p))
        return;
    if (!planner_may_try(p, &c->live.stop))
        return;
    if (planner_container(p, c)->has_action)
        return; /* A container has one action at a time. */
    planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_REMOVE, .container = c->name, .id = run->id });
}

/* The previous run stays for its log and its state, unless the disk is short. */
static bool run_is_needed(const struct planner *p, const struct container_record *c, const struct rt_container *run)
{
    const bool is_in_sandbox = p->sandbox && str_eq(p->sandbox->id, run->sandbox_id);
    const bool is_alive = c->current->state == RT_CONTAINER_CREATED || c->current->state == RT_CONTAINER_RUNNING;

    /* The runtime lists an interrupted creation without a state. The retry replaces what that has left. */
    if (run->state == RT_CONTAINER_NONE)
        return is_in_sandbox && run->attempt == c->next_attempt;
    if (run->attempt == c->current->attempt)
        return is_in_sandbox || is_alive;
    if (!is_in_sandbox || p->policy->disk_is_short)
        return false;
    return c->previous->state != RT_CONTAINER_NONE && run->attempt == c->previous->attempt;
}

void plan_remove_old_runs(struct planner *p)
{
    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];
        const struct container_record *c = pod_record_container(p->r, run->name);

        if (c && !run_is_needed(p, c, run))
            plan_remove_container(p, run);
    }
}

enum sandbox_use { SANDBOX_EMPTY, SANDBOX_IDLE /* It has containers, but none runs. */, SANDBOX_BUSY };

static enum sandbox_use sandbox_use_of(const struct planner *p, const struct observed_sandbox *sandbox)
{
    enum sandbox_use use = SANDBOX_EMPTY;

    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];

        if (!str_eq(run->sandbox_id, sandbox->id))
            continue;
        if (run->state == RT_CONTAINER_RUNNING)
            return SANDBOX_BUSY;
        use = SANDBOX_IDLE;
    }
    return use;
}

/* All sandboxes share one lane, so this plans at most one action. */
void plan_remove_sandboxes(struct planner *p, const struct observed_sandbox *keep)
{
    if (p->r->live.in_flight[LANE_SANDBOX] != ACT_NONE)
        return;
    if (p->observed->dependencies.drain != DRAIN_NONE) {
        planner_wait(p, NULL, "its peers to receive the last bytes that it has sent");
        return;
    }

    for (size_t i = 0; i < p->observed->sandboxes_len; i++) {
        const struct observed_sandbox *sandbox = &p->observed->sandboxes[i];

        if (sandbox == keep)
            continue;
        const enum sandbox_use use = sandbox_use_of(p, sandbox);
        if (use == SANDBOX_BUSY)
            continue;
        if (!planner_may_try(p, &p->r->live.sandbox_teardown))
            return;

        if (sandbox->ready) {
            planner_add(p, (struct pod_action){ .act = ACT_SANDBOX_STOP, .id = sandbox->id });
            return;
        }
        if (use == SANDBOX_EMPTY) {
            planner_add(p, (struct pod_action){ .act = ACT_SANDBOX_REMOVE, .id = sandbox->id });
            return;
        }
    }
}

/* The teardown removes the termination messages, so it waits until they are in the record. If the disk is full, the
 * volumes may be what fills it; then it is enough that the API server has the final status. */
static bool may_tear_down(const struct planner *p)
{
    const struct pod_live *live = &p->r->live;

    if (p->observed->containers_len == 0 || may_remove_results(p))
        return true;
    return live->save_failures && live->status_delivered && phase_is_terminal(p->r->phase);
}

/* In a shared PID namespace, a container's other processes are killed only after its exit. Until they are gone, they
 * keep its file systems mounted, and a driver would find the disk busy. The container's removal waits for them. */
static bool awaits_leftover_processes(const struct planner *p)
{
    if (p->pod && !p->pod->spec.host_pid && !p->pod->spec.share_process_namespace.value)
        return false;

    for (size_t i = 0; i < p->r->containers_len; i++) {
        const struct container_record *c = &p->r->containers[i];

        if (c->live.in_flight == ACT_CONTAINER_REMOVE || planner_container(p, c)->has_action)
            return true;
    }
    return false;
}

static void plan_volume_teardown(struct planner *p)
{
    const struct pod_live *live = &p->r->live;

    if (!p->r->may_have_volumes || live->in_flight[LANE_VOLUMES] != ACT_NONE || !may_tear_down(p))
        return;
    if (awaits_leftover_processes(p))
        return;
    if (planner_may_try(p, &live->volumes_teardown))
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_TEARDOWN });
}

/* The pod's directory goes last. */
static void plan_directory_removal(struct planner *p)
{
    if (p->observed->sandboxes_len > 0 || p->observed->containers_len > 0)
        return;
    if (!p->r->may_have_directory || p->r->may_have_volumes || lane_is_busy(p->r))
        return;
    if (planner_may_try(p, &p->r->live.directory_removal))
        planner_add(p, (struct pod_action){ .act = ACT_DIRECTORY_REMOVE });
}

/* Only the sandbox outlives the Pod object, and only while it drains in the background. */
static void plan_deletion_during_drain(struct planner *p)
{
    const struct pod_observed *observed = p->observed;

    if (observed->dependencies.drain != DRAIN_BACKGROUND || observed->dependencies.has_claims)
        return;
    if (observed->containers_len > 0 || p->r->may_have_volumes)
        return;
    if (p->pod && p->pod->metadata.deletion_timestamp.has && observed->has_api && observed->in_source)
        plan_reporting(p);
}

void plan_cleaning(struct planner *p)
{
    for (size_t i = 0; i < p->observed->containers_len; i++)
        plan_remove_container(p, p->observed->containers[i]);
    plan_remove_sandboxes(p, NULL);
    plan_deletion_during_drain(p);
    plan_volume_teardown(p);
    plan_directory_removal(p);
}

void plan_reporting(struct planner *p)
{
    const struct pod_live *live = &p->r->live;

    if (!phase_is_terminal(p->r->phase) || !live->status_delivered)
        return; /* Controllers must see the final status before the object goes. */
    if (live->api_deleted || live->in_flight[LANE_API] != ACT_NONE)
        return;
    if (planner_may_try(p, &live->api))
        planner_add(p, (struct pod_action){ .act = ACT_API_DELETE });
}
