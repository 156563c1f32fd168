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
#include "worker/events.h"
#include "worker/observe.h"

/* Sets result.reported if this call has started the container. */
static int start_in_runtime(struct action *a, struct err *err)
{
    struct pod_worker *w = a->task.worker;
    struct rt_containers *containers = action_providers(a)->runtime->containers;

    effect("container start");
    int r = pod_task_wait_op(&a->task, containers->ops->start(containers, a->planned.id, &a->task.call), err);
    if (!a->task.worker)
        return r;

    const struct rt_container *c = worker_find_container(w, a->planned.id);
    const bool is_running = c && c->state == RT_CONTAINER_RUNNING;
    const bool has_failed = r < 0 && r != -EALREADY;

    a->result.reported = r == 0 || (has_failed && is_running);
    action_count_operation(a, has_failed);
    if (!has_failed ||
        (c && c->started_wall_ns)) /* The runtime can return an error for a container that has started. */
        r = 0;

    if (c && r == 0)
        container_log_link(w, a->planned.id);
    if (a->result.reported)
        worker_container_event(w, a->planned.container, REASON_STARTED, NULL);
    return r;
}

static void on_post_start_ended(void *user, const struct err *err)
{
    struct action *a = user;

    a->hook_is_running = false;
    pod_task_on_done(a, err);
}

static int run_post_start_hook(struct action *a, const struct k8s_lifecycle_handler *handler, struct err *err)
{
    struct err failure = ERR_INIT;

    action_start_hook(a, handler, on_post_start_ended);
    int r = pod_task_wait(&a->task, &failure);
    if (r == 0 || r == -ECANCELED)
        return 0;

    action_report_hook_failure(a, REASON_POST_START_FAILED, &failure);
    worker_container_event(a->task.worker, a->planned.container, REASON_KILLING_POST_START, NULL);

    r = action_stop_gracefully(a, spec_grace_ms(action_pod(a)), err);
    if (r < 0)
        return r;
    return err_set_reason(err, failure.code, reason_name(REASON_POST_START_ERROR), "%s", failure.msg);
}

int action_start_container(struct action *a, struct err *err)
{
    const struct k8s_lifecycle *lifecycle = action_lifecycle(a);
    int r = start_in_runtime(a, err);

    if (a->result.reported && lifecycle && lifecycle->post_start)
        r = run_post_start_hook(a, lifecycle->post_start, err);
    if (!a->task.worker)
        return r;

    if (r < 0)
        a->task.pods->starts.failed++;
    else
        a->task.pods->starts.good++;
    return r;
}

void action_cancel_start(struct action *a)
{
    const struct pod_record *r = a->task.worker->record;

    if (r->stop != STOP_NONE)
        action_shorten_stop(a, grace_period_end_ns(r->live.ending_boot_ns, r->stop_grace_ms) / NS_PER_MS);
    action_cancel_hook(a);
}

void actions_end_starts(struct pod_worker *w, int64_t grace_ms)
{
    struct pod_task *task;

    list_each(task, &w->tasks, struct pod_task, node) {
        struct action *a = action_of_task(task);

        if (!a || a->planned.act != ACT_CONTAINER_START)
            continue;
        action_shorten_stop(a, clock_boot_ms() + grace_ms);
        action_cancel_start(a);
    }
}
