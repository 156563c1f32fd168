/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - the plan of one pod. What is planned depends on the pod's stage, which is derived and never stored:
 *
 *   ACTIVE      the containers (containers.c, prefetch.c), their volumes (volumes.c), a resize and the sandbox
 *   STOPPING    the stop of the main containers together, and then of the sidecars in reverse order (stop.c)
 *   HALTED      the stop of the sandbox, at a shutdown of the machine (halt.c)
 *   CLEANING    the removal of the containers, the volumes, the sandbox and the pod's directory (cleanup.c)
 *   REPORTING   the deletion of the Pod object, once its final status has been delivered
 *   OVER        the removal of the record
 *
 * Nothing is created in the pod's directory before the record is on disk (live.on_disk).
 */
#include "decide/plan.h"

#include "base/mem.h"
#include "decide/resources.h"
#include "decide/status.h"
#include "decide/volume_readiness.h"
#include "planner.h"

/* ---- The stage ---- */

const char *stage_name(enum pod_stage stage)
{
    static const char *const names[STAGE_NR] = {
        [STAGE_UNKNOWN] = "unknown",   [STAGE_WAITING] = "waiting",   [STAGE_ACTIVE] = "active",
        [STAGE_STOPPING] = "stopping", [STAGE_CLEANING] = "cleaning", [STAGE_REPORTING] = "reporting",
        [STAGE_OVER] = "over",         [STAGE_FINISHED] = "finished", [STAGE_HALTED] = "halted",
    };
    return names[stage];
}

static bool pod_has_remains(const struct pod_record *r, const struct pod_observed *observed)
{
    if (observed->sandboxes_len > 0 || observed->containers_len > 0)
        return true;
    return r->may_have_volumes || r->may_have_directory || lane_is_busy(r);
}

static enum pod_stage stage_of_ending_pod(const struct k8s_pod *pod, const struct pod_record *r,
                                          const struct pod_observed *observed)
{
    if (pod_is_alive(r, observed))
        return STAGE_STOPPING;
    if (pod_has_remains(r, observed))
        return STAGE_CLEANING;
    if (!observed->in_source && observed->sources_ready)
        return STAGE_OVER;
    if (observed->dependencies.has_claims)
        return STAGE_CLEANING;
    if (pod && pod->metadata.deletion_timestamp.has && observed->has_api)
        return STAGE_REPORTING;
    return STAGE_FINISHED;
}

enum pod_stage pod_stage(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed)
{
    if (!observed->listed)
        return STAGE_UNKNOWN;
    if (!pod && !observed->sources_ready)
        return STAGE_UNKNOWN; /* It is not known yet whether the pod is an orphan. */
    if (pod_ends(pod, r))
        return stage_of_ending_pod(pod, r, observed);
    if (r->verdict == VERDICT_NONE)
        return STAGE_UNKNOWN;
    if (observed->halt_boot_ns)
        return pod_is_alive(r, observed) ? STAGE_STOPPING : STAGE_HALTED;
    return r->live.unsupported ? STAGE_WAITING : STAGE_ACTIVE;
}

/* ---- Building a plan ---- */

void planner_wake_at(struct planner *p, int64_t boot_ns)
{
    if (boot_ns > p->now->boot_ns && (!p->plan->wake_boot_ns || boot_ns < p->plan->wake_boot_ns))
        p->plan->wake_boot_ns = boot_ns;
}

struct planned_container *planner_container(const struct planner *p, const struct container_record *c)
{
    return &p->containers[c - p->r->containers];
}

void planner_add(struct planner *p, struct pod_action action)
{
    struct pod_plan *plan = p->plan;
    const struct container_record *c = action.container ? pod_record_container(p->r, action.container) : NULL;

    if (c)
        planner_container(p, c)->has_action = true;
    plan->actions = xgrow(plan->actions, &plan->cap, plan->len + 1, sizeof(*plan->actions));
    plan->actions[plan->len++] = action;
}

void planner_wait(struct planner *p, const struct container_record *c, const char *what)
{
    if (p->plan->waits_for)
        return;
    p->plan->waits_for = what;
    p->plan->waiter = c ? c->name : NULL;
}

bool planner_may_try(struct planner *p, const struct retry *retry)
{
    if (backoff_due(retry, p->now))
        return true;
    planner_wake_at(p, retry->not_before_boot_ns);
    return false;
}

void pod_plan_done(struct pod_plan *p)
{
    free(p->actions);
    *p = (struct pod_plan){ .actions = NULL };
}

/* ---- An active pod ---- */

/* A resize waits for the containers that it restarts to stop, and for those that were created with the old resources
 * to start. */
static void plan_resize(struct planner *p)
{
    if (!p->r->resizing || !p->observed->in_source || !p->sandbox)
        return;
    if (p->r->live.in_flight[LANE_RESIZE] != ACT_NONE)
        return;
    /* A set-up that is under way may still mount a volume with its former size. */
    const bool is_mounting = p->r->live.in_flight[LANE_VOLUMES] != ACT_NONE && !pod_has_all_volumes(p->pod, p->r);
    if (is_mounting && pod_has_volume_in_memory(p->pod))
        return;

    for (size_t i = 0; i < p->r->containers_len; i++) {
        const struct container_record *c = &p->r->containers[i];

        if (c->current->state == RT_CONTAINER_CREATED || c->live.in_flight == ACT_CONTAINER_CREATE)
            return;
        if (c->restarts_to_resize && c->current->state == RT_CONTAINER_RUNNING)
            return;
    }

    if (planner_may_try(p, &p->r->live.resize))
        planner_add(p, (struct pod_action){ .act = ACT_RESIZE });
}

/* The sandbox is created while the volumes are set up, to save time. */
static void plan_sandbox(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    const struct pod_dependencies *dependencies = &p->observed->dependencies;

    if (p->sandbox)
        return;
    if (!p->pod->spec.host_network && !p->observed->network_ready) {
        p->plan->waits_for = "the node's network"; /* This replaces whatever its containers wait for. */
        p->plan->waiter = NULL;
        return;
    }

    if (!p->wants_sandbox)
        return;
    if (p->observed->sandboxes_len > 0)
        return; /* The old sandbox is removed first. */
    if (dependencies->refs < REFS_CLASS || dependencies->awaits_devices)
        return;
    if (!live->volumes_ready && live->volumes.delay_ms)
        return; /* The volumes have failed. */
    if (pod_has_own_users(p->pod) && !live->on_disk)
        return; /* The record reserves the ID range of the user namespace. */
    if (live->in_flight[LANE_SANDBOX] != ACT_NONE)
        return;

    if (planner_may_try(p, &live->sandbox))
        planner_add(p, (struct pod_action){ .act = ACT_SANDBOX_CREATE, .attempt = p->r->next_sandbox_attempt });
}

static void plan_active(struct planner *p)
{
    p->sandbox = sandbox_usable(p->pod, p->observed);
    if (p->observed->dependencies.awaits_confirmation) {
        planner_wait(p, NULL, "the API server, to confirm that the pod has not been replaced on another node");
        return;
    }
    if (p->r->restarting_all) {
        plan_restart_all(p);
        return;
    }
    plan_containers(p);
    plan_prefetches(p);
    plan_resize(p);
    plan_remove_old_runs(p);
    plan_volumes(p);
    plan_remove_sandboxes(p, p->sandbox);
    plan_sandbox(p);
}

/* ---- All stages ---- */

static void find_listed_runs(struct planner *p)
{
    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];
        const struct container_record *rec = pod_record_container(p->r, run->name);

        if (!rec)
            continue;
        struct planned_container *c = planner_container(p, rec);
        const bool has_current_attempt = run->attempt == rec->current->attempt;

        if (has_current_attempt && !c->current)
            c->current = run;
        if (run->state != RT_CONTAINER_RUNNING)
            continue;
        c->is_running = true;
        if (!c->superseded && !(has_current_attempt && rec->current->state == RT_CONTAINER_RUNNING))
            c->superseded = run;
    }
}

/* Schedules a pass for each deadline, because no event reports that one has expired. */
static void plan_wakes(struct planner *p)
{
    const struct k8s_pod *pod = p->pod;
    for (size_t i = 0; i < p->r->containers_len; i++)
        if (p->r->containers[i].live.oom.kills)
            planner_wake_at(p, p->r->containers[i].live.oom.due_boot_ns);
    if (pod_ends(pod, p->r))
        return;
    if (pod->spec.active_deadline_seconds.has && p->r->live.started.boot_ns)
        planner_wake_at(p, p->r->live.started.boot_ns + pod->spec.active_deadline_seconds.value * NS_PER_S);
    for (size_t i = 0; i < p->r->containers_len; i++)
        planner_wake_at(p, pull_backoff_shown_boot_ns(&p->r->containers[i]));
    planner_wake_at(p, pod_status_stands_until(pod, p->r, p->policy, p->now));
}

void pod_plan(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed,
              const struct pod_policy *policy, const struct now *now, struct pod_plan *ret_plan)
{
    *ret_plan = (struct pod_plan){ .actions = NULL };
    struct planner p = { .pod = pod, .r = r, .observed = observed, .policy = policy, .now = now, .plan = ret_plan };
    p.containers = xcalloc(r->containers_len, sizeof(*p.containers));
    find_listed_runs(&p);
    planner_find_last_running(&p);
    switch (pod_stage(pod, r, observed)) {
    case STAGE_ACTIVE:
        plan_active(&p);
        break;
    case STAGE_STOPPING:
        if (observed->dependencies.awaits_memory)
            planner_wait(&p, NULL, "free memory on the node, to wake up and terminate");
        else if (planner_delays_sidecar_stop(&p))
            planner_wait(&p, NULL, "its sidecars to process the last output of the other containers");
        else
            plan_stopping(&p);
        plan_halt_deadline(&p);
        plan_contents(&p);
        break;
    case STAGE_HALTED:
        plan_remove_sandboxes(&p, NULL);
        break;
    case STAGE_CLEANING:
        plan_cleaning(&p);
        break;
    case STAGE_REPORTING:
        plan_reporting(&p);
        break;
    case STAGE_OVER:
        if (r->live.in_flight[LANE_API] == ACT_NONE)
            planner_add(&p, (struct pod_action){ .act = ACT_FORGET });
        break;
    default:
        if (!observed->listed)
            planner_wait(&p, NULL, "a container's termination message, or the first pod list from its source");
        break;
    }
    plan_wakes(&p);
    free(p.containers);
    map_done(&p.pulled_images);
}
