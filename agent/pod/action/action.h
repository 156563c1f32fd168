/* SPDX-License-Identifier: Apache-2.0 */
/*
 * action.h - what all actions have in common.
 *
 * Each kind of action has a file with its struct, which begins with a struct action, and with its action_kind. Its
 * start function, or one of its callbacks, must call action_end() exactly once. A callback may find the action detached
 * from its pod: task.worker is then NULL.
 */
#pragma once

#include "worker/task.h"

struct action;

struct action_kind {
    size_t size;                       /* of the struct that begins with the action */
    const char *operation;             /* its label in the metrics of runtime operations, or NULL */
    void (*start)(struct action *a);   /* task.worker is set */
    void (*cancel)(struct action *a);  /* see actions_cancel(); may be NULL, and may be called repeatedly */
    void (*release)(struct action *a); /* stops its timers and drops its references; may be NULL */
};

extern const struct action_kind action_api_delete, action_container_create, action_container_pre_stop,
    action_container_remove, action_container_start, action_container_stop, action_directory_remove, action_forget,
    action_image_check, action_image_pull, action_resize, action_sandbox_create, action_sandbox_remove,
    action_sandbox_stop, action_volumes_prepare, action_volumes_refresh, action_volumes_teardown;

struct action {
    struct pod_task task;
    const struct action_kind *kind;
    struct pod_action planned; /* The action owns the strings. Those of the image are in task.object. */
    struct rt_op *op;          /* the runtime operation in flight, or NULL */
    int64_t request_boot_ns;   /* the start of that operation, for the metrics; 0 once it has been counted */
    struct arena *arena;       /* NULL unless the start function creates it; it is freed with the action */
    struct err err;            /* for the steps of the action */
};

/* Records the result, and frees the action. err is NULL, or has the code 0, after a success. */
void action_end(struct action *a, const struct err *err);
/* The same with a result whose fields for this kind of action are set. */
void action_end_with(struct action *a, const struct err *err, struct pod_result result);
/* These callbacks of a runtime operation and of a provider end the action, which is their user argument. */
void action_on_runtime_result(void *user, const struct err *err, const void *result);
void action_on_result(void *user, const struct err *err);

/* Counts the runtime operation in the metrics before the action ends. */
void action_count_operation(struct action *a, const struct err *err);
/* A cancel function that cancels the runtime operation. */
void action_cancel_operation(struct action *a);
/* Returns NULL if the task is not an action. */
struct action *action_of_task(struct pod_task *task);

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
    return a->task.worker && a->planned.container ? pod_record_container(a->task.worker->record, a->planned.container)
                                                  : NULL;
}
