/* SPDX-License-Identifier: Apache-2.0 */
/* action.c - the table of all kinds of action, and their common start and end. */
#include "action.h"

#include "action/run.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/prefetch.h"
#include "decide/update.h"
#include "worker/events.h"

struct action_kind {
    int (*run)(struct action *a, struct err *err);
    const char *operation;            /* its label in the metrics of runtime operations, or NULL */
    void (*cancel)(struct action *a); /* see actions_cancel(); may be NULL */
};

static void cancel_operation(struct action *a)
{
    if (a->task.op)
        rt_op_cancel(a->task.op);
}

static const struct action_kind kinds[ACT_NR] = {
    [ACT_IMAGE_CHECK] = { action_check_image, "image_status", cancel_operation },
    [ACT_IMAGE_PULL] = { action_pull_image, "pull_image", cancel_operation },
    [ACT_CONTAINER_CREATE] = { action_create_container, "create_container", NULL },
    [ACT_CONTAINER_START] = { action_start_container, "start_container", action_cancel_start },
    [ACT_CONTAINER_PRE_STOP] = { action_stop_container, NULL, NULL },
    [ACT_CONTAINER_STOP] = { action_stop_container, "stop_container", NULL },
    [ACT_CONTAINER_REMOVE] = { action_remove_container, "remove_container", NULL },
    [ACT_PREFETCH_CHECK] = { action_check_image, "image_status", cancel_operation },
    [ACT_PREFETCH_PULL] = { action_pull_image, "pull_image", cancel_operation },
    [ACT_SANDBOX_CREATE] = { action_create_sandbox, "run_podsandbox", NULL },
    [ACT_SANDBOX_STOP] = { action_stop_sandbox, "stop_podsandbox", NULL },
    [ACT_SANDBOX_REMOVE] = { action_remove_sandbox, "remove_podsandbox", NULL },
    [ACT_RESIZE] = { action_resize, NULL, NULL },
    [ACT_VOLUMES_PREPARE_EARLY] = { action_prepare_volumes, NULL, action_cancel_prepare },
    [ACT_VOLUMES_PREPARE] = { action_prepare_volumes, NULL, action_cancel_prepare },
    [ACT_VOLUMES_TEARDOWN] = { action_tear_down_volumes, NULL, NULL },
    [ACT_VOLUMES_REFRESH] = { action_refresh_volumes, NULL, NULL },
    [ACT_DIRECTORY_REMOVE] = { action_remove_directory, NULL, NULL },
    [ACT_API_DELETE] = { action_delete_object, NULL, NULL },
    [ACT_FORGET] = { action_forget, NULL, NULL },
};

static void action_release(struct pod_task *task)
{
    struct action *a = container_of(task, struct action, task);

    arena_unref(a->arena);
    free((char *)(uintptr_t)a->planned.container);
    free((char *)(uintptr_t)a->planned.id);
}

struct action *action_of_task(struct pod_task *task)
{
    return task->release == action_release ? container_of(task, struct action, task) : NULL;
}

/* ---- Cancellation ---- */

void actions_cancel(struct pod_worker *w)
{
    struct pod_task *task;

    list_each(task, &w->tasks, struct pod_task, node) {
        struct action *a = action_of_task(task);

        if (!a)
            continue;
        if (task->op && rt_op_is_waiting(task->op)) /* It waits for long work, such as a compilation. */
            rt_op_cancel(task->op);
        if (kinds[a->planned.act].cancel)
            kinds[a->planned.act].cancel(a);
    }
}

static bool action_fetches_outdated_image(const struct pod_worker *w, const struct action *a)
{
    struct container_ref c;

    if (!action_is_prefetch(a) && a->planned.act != ACT_IMAGE_PULL)
        return false;
    const struct image_want want = action_wanted_image(a);

    if (want.volume)
        return false; /* The image of a volume cannot change. */
    if (action_is_prefetch(a))
        return !prefetch_is_needed(worker_pod(w), w->record, want.image);
    if (!containers_find(worker_pod(w), a->planned.container, &c))
        return false;
    return !str_eq(c.spec->image, want.image);
}

void actions_cancel_outdated_pulls(struct pod_worker *w)
{
    struct pod_task *task;

    list_each(task, &w->tasks, struct pod_task, node) {
        struct action *a = action_of_task(task);

        if (a && action_fetches_outdated_image(w, a))
            cancel_operation(a);
    }
}

/* ---- Start and end ---- */

void action_count_operation(struct action *a, bool has_failed)
{
    const char *operation = kinds[a->planned.act].operation;
    const int64_t request_ns = TAKE(a->request_boot_ns, 0);

    if (request_ns && operation)
        rt_call_note(operation, clock_boot_ns() - request_ns, has_failed);
}

/* The first start of a pod with a user namespace counts as failed once, whichever of its steps fails. */
static void count_user_namespace_failure(const struct action *a)
{
    struct pod_worker *w = a->task.worker;
    const struct container_record *c = action_container(a);
    const enum pod_act act = a->planned.act;
    const bool starts_container = act == ACT_IMAGE_PULL || act == ACT_CONTAINER_CREATE || act == ACT_CONTAINER_START;
    const bool is_first_start = act == ACT_SANDBOX_CREATE || (starts_container && c && c->next_attempt <= 1);

    if (!is_first_start || !w->object || !pod_has_own_users(worker_pod(w)))
        return;
    if (w->user_namespace_failed)
        return; /* A sandbox is counted once. */
    w->user_namespace_failed = true;
    w->pods->starts.with_users_failed++;
}

static void apply_action_result(struct action *a, const struct pod_result *result)
{
    struct pod_worker *w = a->task.worker;
    const struct now now = clock_now();
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct pod_events events = { .arena = arena };

    if (result->code)
        count_user_namespace_failure(a);
    record_action_result(w->record, worker_pod(w), result, &w->pods->settings->policy, &now, &events);
    worker_send_events(w, &events);
    pod_events_done(&events);
    log_debug("pod", result->code ? "action failed" : "action done", "pod=%s/%s action=%s container=%s error=" LOG_Q,
              w->record->namespace_, w->record->name, act_name(result->act), str_or(result->container, ""),
              LOG_QUOTE(str_or(result->message, "")));
    worker_dirty(w);
}

static void action_run(struct pod_task *task)
{
    struct action *a = container_of(task, struct action, task);
    struct err err = ERR_INIT;

    const int r = kinds[a->planned.act].run(a, &err);
    if (!task->worker)
        return;

    a->result.act = a->planned.act;
    a->result.container = a->planned.container;
    a->result.image = a->planned.image.image;
    if (r < 0) {
        a->result.code = r;
        a->result.reason = err.reason;
        a->result.message = err.msg;
    }
    action_count_operation(a, r < 0);
    apply_action_result(a, &a->result);
}

void action_start(struct pod_worker *w, const struct pod_action *planned)
{
    struct action *a = pod_task_new(w, sizeof(*a), action_release);

    a->planned = *planned;
    a->planned.container = xstrdup(planned->container);
    a->planned.id = xstrdup(planned->id);
    a->request_boot_ns = a->task.begin_boot_ns;
    log_debug("pod", "action", "pod=%s/%s action=%s container=%s", w->record->namespace_, w->record->name,
              act_name(planned->act), str_or(planned->container, ""));
    pod_task_run(&a->task, act_name(planned->act), action_run);
}
