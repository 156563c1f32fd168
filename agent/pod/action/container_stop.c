/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_stop.c - stops a container: its preStop hook, the stop signal, and SIGKILL at the end of the grace period.
 *
 * ACT_CONTAINER_PRE_STOP runs only the hook. It is for a sidecar, whose signal has to wait for the other containers.
 *
 * A hook that outlasts the grace period gets no more time before the signal, but runs on until the container exits.
 * If the grace period is shortened while the hook runs, the hook is cancelled and runs again, as with a kubelet.
 */
#include <errno.h>
#include <sys/param.h>

#include "action.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "worker/events.h"
#include "worker/observe.h"

enum { MIN_GRACE_MS = 2000 }; /* between the stop signal and SIGKILL, however long the hook has taken */

/* ---- Hooks ---- */

const struct k8s_lifecycle *action_lifecycle(const struct action *a)
{
    struct container_ref c;

    if (!action_pod(a) || !containers_find(action_pod(a), a->planned.container, &c))
        return NULL;
    return c.spec->lifecycle;
}

void action_start_hook(struct action *a, const struct k8s_lifecycle_handler *handler, pod_done_fn done)
{
    struct container_ref c = { .spec = NULL };

    (void)containers_find(action_pod(a), a->planned.container, &c);
    const struct pod_hook hook = {
        .spec = c.spec,
        .handler = handler,
        .id = a->planned.id,
        .address = pod_address(action_pod(a), a->task.worker->record, &a->task.pods->settings->policy),
    };

    a->hook_is_running = true;
    hooks_run(action_providers(a)->hooks, a->task.object, &hook, done, a);
}

void action_cancel_hook(struct action *a)
{
    if (a->hook_is_running && a->task.worker)
        hooks_cancel(action_providers(a)->hooks, a);
}

/* The hook's output may contain secrets, so it is not part of the event. */
void action_report_hook_failure(struct action *a, enum pod_reason reason_id, const struct err *err)
{
    log_warn("pod", "hook failed", "container=%s error=" LOG_Q, a->planned.container, LOG_QUOTE(err->msg));
    if (a->task.worker)
        worker_container_event(a->task.worker, a->planned.container, reason_id, NULL);
}

/* ---- Repeated stops ---- */

static size_t count_stops(const struct action *a)
{
    return (size_t)(uintptr_t)map_get(&a->task.worker->stops, a->planned.container);
}

static void set_stop_count(const struct action *a, size_t count)
{
    struct map *stops = &a->task.worker->stops;

    if (count > 0)
        (void)map_put(stops, a->planned.container, (void *)(uintptr_t)count);
    else
        (void)map_remove(stops, a->planned.container);
    if (map_len(stops) == 0)
        map_done(stops);
}

static bool stops_same_container(const struct action *a, const struct action *other)
{
    if (other->planned.act != ACT_CONTAINER_STOP && other->planned.act != ACT_CONTAINER_PRE_STOP)
        return false;
    return str_eq(other->planned.container, a->planned.container);
}

/* A stop is repeated when its grace period is shortened. Returns true if there is an earlier one. If its hook still
 * runs and may_replace is set, it becomes a->stop.replaced. */
static bool shorten_earlier_stops(struct action *a, bool may_replace)
{
    struct pod_task *task;
    bool found = false;

    if (count_stops(a) == 1) /* This spares the search when all containers of a pod stop in one pass. */
        return false;
    list_each(task, &a->task.worker->tasks, struct pod_task, node) {
        struct action *earlier = action_of_task(task);

        if (!earlier || earlier == a || !stops_same_container(a, earlier))
            continue;
        earlier->stop.deadline_boot_ms = a->stop.deadline_boot_ms;
        if (may_replace && earlier->stop.step == STOP_STEP_HOOK) {
            earlier->stop.step = STOP_STEP_REPLACED;
            loop_timer_stop(&earlier->stop.hook_deadline);
            a->stop.replaced = earlier;
        }
        action_cancel_hook(earlier);
        found = true;
    }
    return found;
}

/* ---- The graceful stop ---- */

static void on_pre_stop_ended(void *user, const struct err *err)
{
    struct action *a = user;
    const bool has_outlived_container = a->stop.step == STOP_STEP_ENDED;

    a->hook_is_running = false;
    if (err && (err->code != -ECANCELED || has_outlived_container))
        action_report_hook_failure(a, REASON_PRE_STOP_FAILED, err);
    if (a->stop.step == STOP_STEP_HOOK || has_outlived_container)
        pod_task_on_done(a, NULL);
}

static void on_hook_deadline(struct loop_timer *t)
{
    pod_task_on_done(container_of(t, struct action, stop.hook_deadline), NULL);
}

/* Returns when the hook or the grace period has ended. If a later stop replaces this one, it returns that result. */
static int run_pre_stop_hook(struct action *a, int64_t grace_ms, struct err *err)
{
    a->stop.step = STOP_STEP_HOOK;
    loop_timer_init(&a->stop.hook_deadline, fiber_loop(), "preStop", on_hook_deadline);
    loop_timer_start(&a->stop.hook_deadline, grace_ms);
    action_start_hook(a, action_lifecycle(a)->pre_stop, on_pre_stop_ended);

    const int r = pod_task_wait(&a->task, err);
    loop_timer_stop(&a->stop.hook_deadline);
    return r;
}

static struct rt_op *request_stop(const struct action *a, int64_t grace_ms, const struct rt_call *call)
{
    struct rt_containers *containers = action_providers(a)->runtime->containers;

    return containers->ops->stop(containers, a->planned.id, MAX(grace_ms, MIN_GRACE_MS), call);
}

static int stop_in_runtime(struct action *a, int64_t grace_ms, struct err *err)
{
    a->stop.step = STOP_STEP_SIGNALLED;
    a->request_boot_ns = clock_boot_ns();
    effect("container stop");
    const int r = pod_task_wait_op(&a->task, request_stop(a, grace_ms, &a->task.call), err);
    if (r < 0)
        return r;

    /* A container that still runs counts as a failure. Otherwise, the plan would stop it again at once. */
    const struct rt_container *c = worker_find_container(a->task.worker, a->planned.id);
    if (c && c->state == RT_CONTAINER_RUNNING)
        return err_set(err, -EBUSY, "container %s is still running after it was stopped", a->planned.container);
    return 0;
}

static int run_hook_and_stop(struct action *a, int64_t grace_ms, struct err *err)
{
    const struct k8s_lifecycle *lifecycle = action_lifecycle(a);
    const struct container_record *rec = action_container(a);
    const bool is_only_hook = a->planned.act == ACT_CONTAINER_PRE_STOP;
    const bool hook_has_run = rec && rec->live.pre_stop_has_run && !is_only_hook;
    const bool may_run_hook = lifecycle && lifecycle->pre_stop && grace_ms > 0;

    /* A sleep that began again would take the time in which the program saves its data. */
    const bool is_repeated = shorten_earlier_stops(a, may_run_hook && !lifecycle->pre_stop->sleep);
    const bool needs_hook = is_repeated ? a->stop.replaced != NULL : !hook_has_run;

    if (may_run_hook && needs_hook) {
        const int r = run_pre_stop_hook(a, grace_ms, err);

        if (r < 0 || a->stop.step == STOP_STEP_REPLACED)
            return r;
        grace_ms = a->stop.deadline_boot_ms - clock_boot_ms();
    }

    /* A sidecar whose hook has outlasted the grace period no longer waits for its turn. */
    if (is_only_hook && !a->hook_is_running)
        return 0;
    return stop_in_runtime(a, grace_ms, err);
}

int action_stop_gracefully(struct action *a, int64_t grace_ms, struct err *err)
{
    a->stop.deadline_boot_ms = clock_boot_ms() + grace_ms;
    set_stop_count(a, count_stops(a) + 1);

    const int r = run_hook_and_stop(a, grace_ms, err);

    a->stop.step = STOP_STEP_ENDED;
    if (a->stop.replaced && a->task.worker)
        pod_task_on_done(a->stop.replaced, r < 0 ? err : NULL);
    if (a->hook_is_running) {
        action_cancel_hook(a);
        (void)pod_task_wait(&a->task, NULL);
    }

    if (a->task.worker)
        set_stop_count(a, count_stops(a) - 1);
    return r;
}

int action_stop_container(struct action *a, struct err *err)
{
    return action_stop_gracefully(a, a->planned.grace_ms, err);
}

/* The first request reports the exit, or its own failure. */
static void on_shortened(void *user, const struct err *err, const void *result)
{
    (void)user, (void)err, (void)result;
}

void action_shorten_stop(struct action *a, int64_t end_boot_ms)
{
    if (!a->stop.deadline_boot_ms || end_boot_ms >= a->stop.deadline_boot_ms)
        return;

    a->stop.deadline_boot_ms = end_boot_ms;
    if (a->stop.step == STOP_STEP_SIGNALLED)
        (void)request_stop(a, end_boot_ms - clock_boot_ms(), &(struct rt_call){ .done = on_shortened });
}
