/* SPDX-License-Identifier: Apache-2.0 */
/* planner.h - the state of one call of pod_plan(), which the files of this directory share. */
#pragma once

#include "decide_private.h"

/* The progress of a container that later containers wait for. */
enum progress { PROGRESS_NONE, PROGRESS_CREATING, PROGRESS_PAST /* started, or it was tried and failed */ };

/* What the runtime lists for one container, and what the plan has for it so far. */
struct planned_container {
    const struct rt_container *current;    /* the listed run with the attempt of the record's current one, or NULL */
    const struct rt_container *superseded; /* a running one that is not the record's current run, or NULL */
    bool is_running;                       /* in any attempt */
    bool has_action;
};

struct planner {
    const struct k8s_pod *pod;
    const struct pod_record *r;
    const struct pod_observed *observed;
    const struct pod_policy *policy;
    const struct now *now;
    const struct observed_sandbox *sandbox; /* where containers are started; NULL: none */
    bool wants_sandbox;
    bool initialized;     /* a main container has run in this sandbox */
    enum progress before; /* the least progress of the containers before the current one */
    struct pod_plan *plan;
    struct planned_container *containers; /* one for each container of the record */
    struct map pulled_images;             /* the set of those that are being pulled, or are planned to be */
    size_t creations;                     /* in flight or planned */
    const char *last_running;             /* the last main container or sidecar of the spec that runs, or NULL */
};

/* ---- plan.c ---- */

struct planned_container *planner_container(const struct planner *p, const struct container_record *c);
void planner_add(struct planner *p, struct pod_action action);
void planner_wake_at(struct planner *p, int64_t boot_ns);
/* Says why nothing is done. Only the first call counts. c is NULL for the pod as a whole. */
void planner_wait(struct planner *p, const struct container_record *c, const char *what);
/* Returns true if the back-off is over. Otherwise the pod is planned again at its end. */
bool planner_may_try(struct planner *p, const struct retry *retry);

/* ---- containers.c ---- */

/* Creates, starts, restarts and replaces the containers of an active pod. */
void plan_containers(struct planner *p);

/* ---- prefetch.c ---- */

/* Pulls the images of the containers for which plan_containers() has had to wait. */
void plan_prefetches(struct planner *p);

/* ---- volumes.c ---- */

void plan_volumes(struct planner *p);
/* Refreshes the ConfigMaps, Secrets and tokens in the volumes, if they are out of date. */
void plan_contents(struct planner *p);

/* ---- cleanup.c ---- */

/* Removes a run that is not running, once its result is saved. */
void plan_remove_container(struct planner *p, const struct rt_container *run);
/* Removes all runs of an active pod but the current and the previous one of each container. */
void plan_remove_old_runs(struct planner *p);
/* Stops and removes the sandboxes in which nothing runs. keep may be NULL. */
void plan_remove_sandboxes(struct planner *p, const struct observed_sandbox *keep);
/* The plans of STAGE_CLEANING and STAGE_REPORTING. */
void plan_cleaning(struct planner *p);
void plan_reporting(struct planner *p);

/* ---- halt.c ---- */

/* Ends the hooks and the grace periods of a stopping pod when a shutdown of the machine has no more time for them. */
void plan_halt_deadline(struct planner *p);

/* ---- head_start.c ---- */

/* These return true for as long as the wait lasts, and schedule a pass for its end. */
bool planner_delays_restart(struct planner *p, const struct container_record *rec);
bool planner_awaits_sidecar(struct planner *p, const struct container_ref *c, const struct container_record *rec);
bool planner_delays_sidecar_stop(struct planner *p);

/* ---- stop.c ---- */

/* Sets last_running. */
void planner_find_last_running(struct planner *p);
/* Stops the containers of a pod that ends. */
void plan_stopping(struct planner *p);
/* Stops all containers without grace period and hooks, so that they can be restarted together. */
void plan_restart_all(struct planner *p);
/* Stops the current run of a container of a pod that goes on, for its recorded reason. */
void plan_stop_current(struct planner *p, const struct container_ref *c, const struct container_record *rec,
                       const struct rt_container *run);
/* Stops a run now, or shortens the grace period of its stop. */
void plan_stop_container(struct planner *p, const struct container_record *c, const struct rt_container *observed,
                         int64_t grace_ms);
