/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_start.c - starts a container and runs its postStart hook.
 *
 * The action lasts until the hook has ended, which has no time limit. If the hook fails, the container is stopped as
 * part of this action. A pod that ends does not wait for the hook.
 */
#include <errno.h>

#include "action.h"
#include "action/run.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/mem.h"
#include "container_logs.h"
#include "container_stop.h"
#include "worker/events.h"
#include "worker/observe.h"

struct start_action {
    struct action base;
    bool has_sent_event; /* "Started" */
    bool hook_is_running;
    struct graceful_stop stop; /* after a failed hook */
};

static void start_action_end(struct action *a, const struct err *err)
{
    const struct start_action *s = container_of(a, struct start_action, base);

    if (a->task.worker && err)
        a->task.pods->starts.failed++;
    else if (a->task.worker)
        a->task.pods->starts.good++;
    action_end_with(a, err, (struct pod_result){ .reported = s->has_sent_event });
}

static void on_post_start_ended(void *user, const struct err *err)
{
    struct start_action *s = user;
    struct action *a = &s->base;

    s->hook_is_running = false;
    if (!err || err->code == -ECANCELED || !a->task.worker) {
        start_action_end(a, NULL);
        return;
    }
    action_report_hook_failure(a, REASON_POST_START_FAILED, err);
    worker_container_event(a->task.worker, a->planned.container, REASON_KILLING_POST_START, NULL);
    (void)err_set_reason(&a->err, err->code, reason_name(REASON_POST_START_ERROR), "%s", err->msg);
    graceful_stop_begin(&s->stop, spec_grace_ms(action_pod(a)));
}

static void on_stopped_after_hook(struct action *a, const struct err *err)
{
    start_action_end(a, err ? err : &a->err);
}

static void start_on_started(void *user, const struct err *err, const void *result)
{
    struct start_action *s = user;
    struct action *a = &s->base;
    const struct err *failure = err && err->code != -EALREADY ? err : NULL;
    const struct k8s_lifecycle *lifecycle = action_lifecycle(a);
    const struct rt_container *c = a->task.worker ? worker_find_container(a->task.worker, a->planned.id) : NULL;
    const bool is_running = c && c->state == RT_CONTAINER_RUNNING;
    const bool has_started = !err || (failure && is_running);

    (void)result;
    a->op = NULL;
    action_count_operation(a, failure);
    if (c && c->started_wall_ns) /* The runtime can return an error for a container that has started. */
        failure = NULL;
    if (c && !failure)
        container_log_link(a->task.worker, a->planned.id);
    s->has_sent_event = has_started;
    if (has_started && a->task.worker)
        worker_container_event(a->task.worker, a->planned.container, REASON_STARTED, NULL);
    if (!has_started || !lifecycle || !lifecycle->post_start) {
        start_action_end(a, failure);
        return;
    }
    s->hook_is_running = true;
    action_run_hook(a, lifecycle->post_start, on_post_start_ended, s);
}

static void start_action_start(struct action *a)
{
    struct start_action *s = container_of(a, struct start_action, base);
    struct rt_containers *containers = action_providers(a)->runtime->containers;

    graceful_stop_init(&s->stop, a, on_stopped_after_hook);
    effect("container start");
    a->op = containers->ops->start(containers, a->planned.id, &(struct rt_call){ .done = start_on_started, .user = s });
}

static void start_cancel(struct action *a)
{
    struct start_action *s = container_of(a, struct start_action, base);

    if (s->hook_is_running)
        hooks_cancel(action_providers(a)->hooks, s);
    graceful_stop_follow_pod(&s->stop);
    graceful_stop_cancel_hook(&s->stop);
}

void actions_end_starts(struct pod_worker *w, int64_t grace_ms)
{
    struct pod_task *task;

    list_each(task, &w->tasks, struct pod_task, node) {
        struct action *a = action_of_task(task);

        if (!a || a->kind != &action_container_start)
            continue;
        graceful_stop_shorten(&container_of(a, struct start_action, base)->stop, clock_boot_ms() + grace_ms);
        start_cancel(a);
    }
}

static void start_release(struct action *a)
{
    graceful_stop_done(&container_of(a, struct start_action, base)->stop);
}

const struct action_kind action_container_start = {
    .size = sizeof(struct start_action),
    .operation = "start_container",
    .start = start_action_start,
    .cancel = start_cancel,
    .release = start_release,
};
