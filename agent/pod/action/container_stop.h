/* SPDX-License-Identifier: Apache-2.0 */
/* container_stop.h - lifecycle hooks and the graceful stop, which a start also needs if its postStart hook fails. */
#pragma once

#include "action.h"

/* Returns the container's lifecycle, or NULL if it has none or the action is detached. */
const struct k8s_lifecycle *action_lifecycle(const struct action *a);
/* Runs a handler of that lifecycle. hooks_cancel() with the same user cancels it. */
void action_run_hook(struct action *a, const struct k8s_lifecycle_handler *handler, pod_done_fn done, void *user);
/* Logs the failure of a hook, and sends this event. */
void action_report_hook_failure(struct action *a, enum pod_reason reason_id, const struct err *err);

struct graceful_stop {
    struct action *action;
    void (*done)(struct action *a, const struct err *err);
    enum { STOP_STEP_HOOK, STOP_STEP_REPLACED, STOP_STEP_SIGNALLED, STOP_STEP_ENDED } step;
    struct graceful_stop *replaced; /* an earlier stop whose hook this one runs again, and which ends with this one */
    bool hook_is_running;
    int64_t deadline_boot_ms;        /* the end of the grace period */
    struct loop_timer hook_deadline; /* sends the signal at that time if the preStop hook still runs */
    struct err err;                  /* the result, while the hook is being cancelled */
};

void graceful_stop_init(struct graceful_stop *s, struct action *a,
                        void (*done)(struct action *a, const struct err *err));
void graceful_stop_done(struct graceful_stop *s);
/* Runs the preStop hook unless it has already run, and then stops the container with the rest of the grace period. */
void graceful_stop_begin(struct graceful_stop *s, int64_t grace_ms);
/* Moves the end of a stop that is in progress forward to that of the pod's grace period. */
void graceful_stop_follow_pod(struct graceful_stop *s);
void graceful_stop_shorten(struct graceful_stop *s, int64_t end_ms); /* on the boot clock */
void graceful_stop_cancel_hook(struct graceful_stop *s);
