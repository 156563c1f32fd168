/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_stop.c - stops a container: its preStop hook, the stop signal, and SIGKILL at the end of the grace period.
 *
 * ACT_CONTAINER_PRE_STOP runs only the hook. It is for a sidecar, whose signal has to wait for the other containers.
 *
 * A hook that outlasts the grace period gets no more time before the signal, but runs on until the container exits.
 * If the grace period is shortened while the hook runs, the hook is cancelled and runs again, as with a kubelet.
 */
#include "container_stop.h"

#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "worker/events.h"
#include "worker/observe.h"

enum { MIN_GRACE_MS = 2000 }; /* between the stop signal and SIGKILL, however long the hook has taken */

struct stop_action {
    struct action base;
    struct graceful_stop stop;
};

/* ---- Hooks ---- */

const struct k8s_lifecycle *action_lifecycle(const struct action *a)
{
    struct container_ref c;

    return a->task.worker && action_pod(a) && containers_find(action_pod(a), a->planned.container, &c)
               ? c.spec->lifecycle
               : NULL;
}

void action_run_hook(struct action *a, const struct k8s_lifecycle_handler *handler, pod_done_fn done, void *user)
{
    struct container_ref c = { .spec = NULL };

    (void)containers_find(action_pod(a), a->planned.container, &c);
    const struct pod_hook hook = {
        .spec = c.spec,
        .handler = handler,
        .id = a->planned.id,
        .address = pod_address(action_pod(a), a->task.worker->record, &a->task.pods->settings->policy),
    };

    hooks_run(action_providers(a)->hooks, a->task.object, &hook, done, user);
}

/* The hook's output may contain secrets, so it is not part of the event. */
void action_report_hook_failure(struct action *a, enum pod_reason reason_id, const struct err *err)
{
    log_warn("pod", "hook failed", "container=%s error=" LOG_Q, a->planned.container, LOG_QUOTE(err->msg));
    if (a->task.worker)
        worker_container_event(a->task.worker, a->planned.container, reason_id, NULL);
}

/* ---- The graceful stop ---- */

/* Reports s->err, as soon as the hooks of s and of the stops that it has replaced have ended. */
static void graceful_stop_end(struct graceful_stop *s)
{
    while (s) {
        struct graceful_stop *replaced = TAKE_PTR(s->replaced);

        if (replaced)
            err_copy(&replaced->err, &s->err);
        s->step = STOP_STEP_ENDED;
        if (s->hook_is_running)
            graceful_stop_cancel_hook(s);
        else
            s->done(s->action, s->err.code ? &s->err : NULL);
        s = replaced;
    }
}

/* A container that still runs counts as a failure. Otherwise, the plan would stop it again at once. */
static void stop_on_stopped(void *user, const struct err *err, const void *result)
{
    struct graceful_stop *s = user;
    struct action *a = s->action;
    const struct rt_container *c = a->task.worker ? worker_find_container(a->task.worker, a->planned.id) : NULL;

    (void)result;
    a->op = NULL;
    if (err)
        err_copy(&s->err, err);
    else if (c && c->state == RT_CONTAINER_RUNNING)
        (void)err_set(&s->err, -EBUSY, "container %s is still running after it was stopped", a->planned.container);
    graceful_stop_end(s);
}

static void send_stop_signal(struct graceful_stop *s, int64_t grace_ms)
{
    struct action *a = s->action;
    struct rt_containers *containers = action_providers(a)->runtime->containers;

    s->step = STOP_STEP_SIGNALLED;
    a->request_boot_ns = clock_boot_ns();
    effect("container stop");
    a->op = containers->ops->stop(containers, a->planned.id, grace_ms > MIN_GRACE_MS ? grace_ms : MIN_GRACE_MS,
                                  &(struct rt_call){ .done = stop_on_stopped, .user = s });
}

static void continue_after_hook(struct graceful_stop *s, int64_t grace_ms)
{
    if (s->action->planned.act == ACT_CONTAINER_PRE_STOP)
        graceful_stop_end(s);
    else
        send_stop_signal(s, grace_ms);
}

static void on_pre_stop_ended(void *user, const struct err *err)
{
    struct graceful_stop *s = user;

    s->hook_is_running = false;
    loop_timer_stop(&s->hook_deadline);
    if (err && (err->code != -ECANCELED || s->step == STOP_STEP_ENDED))
        action_report_hook_failure(s->action, REASON_PRE_STOP_FAILED, err);
    if (s->step == STOP_STEP_HOOK)
        continue_after_hook(s, s->deadline_boot_ms - clock_boot_ms());
    else if (s->step == STOP_STEP_ENDED)
        s->done(s->action, s->err.code ? &s->err : NULL);
}

void graceful_stop_cancel_hook(struct graceful_stop *s)
{
    if (s->hook_is_running)
        hooks_cancel(action_providers(s->action)->hooks, s);
}

/* The first request reports the exit, or its own failure. */
static void on_shortened(void *user, const struct err *err, const void *result)
{
    (void)user, (void)err, (void)result;
}

void graceful_stop_shorten(struct graceful_stop *s, int64_t end_ms)
{
    const struct action *a = s->action;
    struct rt_containers *containers = action_providers(a)->runtime->containers;
    const int64_t left_ms = end_ms - clock_boot_ms();

    if (!s->deadline_boot_ms || end_ms >= s->deadline_boot_ms)
        return;
    s->deadline_boot_ms = end_ms;
    if (s->step == STOP_STEP_SIGNALLED)
        (void)containers->ops->stop(containers, a->planned.id, left_ms > MIN_GRACE_MS ? left_ms : MIN_GRACE_MS,
                                    &(struct rt_call){ .done = on_shortened });
}

void graceful_stop_follow_pod(struct graceful_stop *s)
{
    const struct pod_record *r = s->action->task.worker->record;

    if (s->deadline_boot_ms && r->stop != STOP_NONE)
        graceful_stop_shorten(s, grace_period_end_ns(r->live.ending_boot_ns, r->stop_grace_ms) / NS_PER_MS);
}

/* A sidecar no longer waits for its turn either. */
static void on_hook_deadline(struct loop_timer *t)
{
    send_stop_signal(container_of(t, struct graceful_stop, hook_deadline), 0);
}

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

/* A stop is repeated when its grace period is shortened. Returns true if there is an earlier one. If its hook still
 * runs and may_replace is set, it becomes s->replaced. */
static bool shorten_earlier_stops(struct graceful_stop *s, bool may_replace)
{
    struct pod_task *task;
    bool found = false;

    if (count_stops(s->action) == 1) /* This spares the search when all containers of a pod stop in one pass. */
        return false;
    list_each(task, &s->action->task.worker->tasks, struct pod_task, node) {
        struct action *a = action_of_task(task);

        if (!a || a == s->action)
            continue;
        if (a->kind != &action_container_stop && a->kind != &action_container_pre_stop)
            continue;
        if (!str_eq(a->planned.container, s->action->planned.container))
            continue;
        struct graceful_stop *earlier = &container_of(a, struct stop_action, base)->stop;

        earlier->deadline_boot_ms = s->deadline_boot_ms;
        if (may_replace && earlier->step == STOP_STEP_HOOK && earlier->hook_is_running) {
            earlier->step = STOP_STEP_REPLACED;
            loop_timer_stop(&earlier->hook_deadline);
            s->replaced = earlier;
        }
        graceful_stop_cancel_hook(earlier);
        found = true;
    }
    return found;
}

void graceful_stop_begin(struct graceful_stop *s, int64_t grace_ms)
{
    struct action *a = s->action;
    const struct k8s_lifecycle *lifecycle = action_lifecycle(a);
    const struct container_record *rec = action_container(a);
    const bool hook_has_run = rec && rec->live.pre_stop_has_run && a->planned.act != ACT_CONTAINER_PRE_STOP;
    const bool may_run_hook = lifecycle && lifecycle->pre_stop && grace_ms > 0;

    s->deadline_boot_ms = clock_boot_ms() + grace_ms;
    /* A sleep that began again would take the time in which the program saves its data. */
    const bool is_repeated = shorten_earlier_stops(s, may_run_hook && !lifecycle->pre_stop->sleep);
    const bool runs_hook = may_run_hook && (is_repeated ? s->replaced != NULL : !hook_has_run);

    if (!runs_hook) {
        continue_after_hook(s, grace_ms);
        return;
    }
    s->hook_is_running = true;
    loop_timer_start(&s->hook_deadline, grace_ms);
    action_run_hook(a, lifecycle->pre_stop, on_pre_stop_ended, s);
}

void graceful_stop_init(struct graceful_stop *s, struct action *a,
                        void (*done)(struct action *a, const struct err *err))
{
    *s = (struct graceful_stop){ .action = a, .done = done, .err = ERR_INIT };
    loop_timer_init(&s->hook_deadline, action_providers(a)->loop, "preStop", on_hook_deadline);
    set_stop_count(a, count_stops(a) + 1);
}

void graceful_stop_done(struct graceful_stop *s)
{
    if (s->action && s->action->task.worker)
        set_stop_count(s->action, count_stops(s->action) - 1);
    loop_timer_stop(&s->hook_deadline);
}

/* ---- The actions ---- */

static void stop_start(struct action *a)
{
    struct graceful_stop *s = &container_of(a, struct stop_action, base)->stop;

    graceful_stop_init(s, a, action_end);
    graceful_stop_begin(s, a->planned.grace_ms);
}

static void stop_release(struct action *a)
{
    graceful_stop_done(&container_of(a, struct stop_action, base)->stop);
}

const struct action_kind action_container_stop = {
    .size = sizeof(struct stop_action),
    .operation = "stop_container",
    .start = stop_start,
    .release = stop_release,
};

const struct action_kind action_container_pre_stop = {
    .size = sizeof(struct stop_action),
    .start = stop_start,
    .release = stop_release,
};
