/* SPDX-License-Identifier: Apache-2.0 */
/*
 * action.h - what all actions have in common.
 *
 * An action is one function, which runs in the fiber of a task (worker/task.h). After a wait that has succeeded, the
 * action still has its pod. Its return value and a->result go to the pod's record.
 */
#pragma once

#include "worker/task.h"

struct graceful_stop { /* container_stop.c */
    enum { STOP_STEP_NONE, STOP_STEP_HOOK, STOP_STEP_REPLACED, STOP_STEP_SIGNALLED, STOP_STEP_ENDED } step;
    int64_t deadline_boot_ms;        /* the end of the grace period */
    struct loop_timer hook_deadline; /* ends the wait for the preStop hook at that time */
    struct action *replaced;         /* an earlier stop whose hook this one runs again, and which ends with this one */
};

struct action {
    struct pod_task task;
    struct pod_action planned; /* The action owns the strings. Those of the image are in task.object. */
    struct pod_result result;  /* The action sets the fields of its kind. */
    int64_t request_boot_ns;   /* the start of its runtime operation, for the metrics; 0 once it has been counted */
    struct arena *arena;       /* NULL unless the action creates it; it is freed after the result is recorded */
    bool hook_is_running;      /* A hook's user argument is the action. */
    struct graceful_stop stop;
};

static inline void cleanup_rt_container_unref(const struct rt_container **c)
{
    rt_container_unref(*c);
}

int action_check_image(struct action *a, struct err *err);
int action_pull_image(struct action *a, struct err *err);
int action_create_container(struct action *a, struct err *err);
int action_start_container(struct action *a, struct err *err);
int action_stop_container(struct action *a, struct err *err);
int action_remove_container(struct action *a, struct err *err);
int action_create_sandbox(struct action *a, struct err *err);
int action_stop_sandbox(struct action *a, struct err *err);
int action_remove_sandbox(struct action *a, struct err *err);
int action_resize(struct action *a, struct err *err);
int action_prepare_volumes(struct action *a, struct err *err);
int action_refresh_volumes(struct action *a, struct err *err);
int action_tear_down_volumes(struct action *a, struct err *err);
int action_remove_directory(struct action *a, struct err *err);
int action_delete_object(struct action *a, struct err *err);
int action_forget(struct action *a, struct err *err);

/* See actions_cancel(). These may be called repeatedly. */
void action_cancel_start(struct action *a);
void action_cancel_prepare(struct action *a);

/* Counts the runtime operation in the metrics before the action ends. */
void action_count_operation(struct action *a, bool has_failed);
/* Returns NULL if the task is not an action. */
struct action *action_of_task(struct pod_task *task);

/* ---- image.c ---- */

/* A prefetch belongs to no container, and sends no event. */
bool action_is_prefetch(const struct action *a);
/* Returns the image of a prefetch, or the container's next image that is not known to be present: its own, or that of
 * an image volume. */
struct image_want action_wanted_image(const struct action *a);

/* ---- container_stop.c. A start needs these too, because it stops its container if the postStart hook fails. ---- */

/* Returns the container's lifecycle, or NULL if it has none. */
const struct k8s_lifecycle *action_lifecycle(const struct action *a);
/* Starts a handler of that lifecycle. done() gets the action, and must reset hook_is_running. */
void action_start_hook(struct action *a, const struct k8s_lifecycle_handler *handler, pod_done_fn done);
void action_cancel_hook(struct action *a);
/* Logs the failure of a hook, and sends this event. */
void action_report_hook_failure(struct action *a, enum pod_reason reason_id, const struct err *err);
/* Runs the preStop hook unless it has already run, and then stops the container with the rest of the grace period. */
int action_stop_gracefully(struct action *a, int64_t grace_ms, struct err *err);
/* Moves the end of a stop that is in progress forward. */
void action_shorten_stop(struct action *a, int64_t end_boot_ms);

/* Returns the Pod as it was when the action began, or NULL for an orphan. */
static inline const struct k8s_pod *action_pod(const struct action *a)
{
    return a->task.object ? K8S_OBJECT_AS(a->task.object, k8s_pod) : NULL;
}

static inline const struct pod_providers *action_providers(const struct action *a)
{
    return a->task.pods->providers;
}

/* Returns the record of the action's container, or NULL if it has none or is detached. */
static inline const struct container_record *action_container(const struct action *a)
{
    if (!a->task.worker || !a->planned.container)
        return NULL;
    return pod_record_container(a->task.worker->record, a->planned.container);
}
