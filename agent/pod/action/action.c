/* SPDX-License-Identifier: Apache-2.0 */
/* action.c - the table of all kinds of action, and their common start and end. */
#include "action.h"

#include "action/run.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "decide/prefetch.h"
#include "decide/update.h"
#include "image.h"
#include "worker/events.h"

static const struct action_kind *const kinds[ACT_NR] = {
    [ACT_IMAGE_CHECK] = &action_image_check,
    [ACT_IMAGE_PULL] = &action_image_pull,
    [ACT_CONTAINER_CREATE] = &action_container_create,
    [ACT_CONTAINER_START] = &action_container_start,
    [ACT_CONTAINER_PRE_STOP] = &action_container_pre_stop,
    [ACT_CONTAINER_STOP] = &action_container_stop,
    [ACT_CONTAINER_REMOVE] = &action_container_remove,
    [ACT_PREFETCH_CHECK] = &action_image_check,
    [ACT_PREFETCH_PULL] = &action_image_pull,
    [ACT_SANDBOX_CREATE] = &action_sandbox_create,
    [ACT_SANDBOX_STOP] = &action_sandbox_stop,
    [ACT_SANDBOX_REMOVE] = &action_sandbox_remove,
    [ACT_RESIZE] = &action_resize,
    [ACT_VOLUMES_PREPARE_EARLY] = &action_volumes_prepare,
    [ACT_VOLUMES_PREPARE] = &action_volumes_prepare,
    [ACT_VOLUMES_TEARDOWN] = &action_volumes_teardown,
    [ACT_VOLUMES_REFRESH] = &action_volumes_refresh,
    [ACT_DIRECTORY_REMOVE] = &action_directory_remove,
    [ACT_API_DELETE] = &action_api_delete,
    [ACT_FORGET] = &action_forget,
};

static void action_release(struct pod_task *task)
{
    struct action *a = container_of(task, struct action, task);

    if (a->kind->release)
        a->kind->release(a);
    arena_unref(a->arena);
    free((char *)(uintptr_t)a->planned.container);
    free((char *)(uintptr_t)a->planned.id);
}

struct action *action_of_task(struct pod_task *task)
{
    return task->release == action_release ? container_of(task, struct action, task) : NULL;
}

/* ---- Start and cancellation ---- */

void action_start(struct pod_worker *w, const struct pod_action *planned)
{
    const struct action_kind *kind = kinds[planned->act];
    struct action *a = pod_task_new(w, kind->size, action_release);

    a->kind = kind;
    a->planned = *planned;
    a->planned.container = xstrdup(planned->container);
    a->planned.id = xstrdup(planned->id);
    a->request_boot_ns = a->task.begin_boot_ns;
    log_debug("pod", "action", "pod=%s/%s action=%s container=%s", w->record->namespace_, w->record->name,
              act_name(planned->act), str_or(planned->container, ""));
    kind->start(a);
}

void action_cancel_operation(struct action *a)
{
    if (a->op)
        rt_op_cancel(a->op);
}

void actions_cancel(struct pod_worker *w)
{
    struct pod_task *task;

    list_each(task, &w->tasks, struct pod_task, node) {
        struct action *a = action_of_task(task);

        if (a && a->op && rt_op_is_waiting(a->op)) /* It waits for long work, such as a compilation. */
            rt_op_cancel(a->op);
        if (a && a->kind->cancel)
            a->kind->cancel(a);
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
            action_cancel_operation(a);
    }
}

/* ---- End ---- */

void action_count_operation(struct action *a, const struct err *err)
{
    const int64_t request_ns = a->request_boot_ns;

    a->request_boot_ns = 0;
    if (request_ns && a->kind->operation)
        rt_call_note(a->kind->operation, clock_boot_ns() - request_ns, err && err->code);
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
    SUBJECT_SCOPE(subject_of(w->record->uid)); /* The result may have come through a shared connection. */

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

void action_end_with(struct action *a, const struct err *err, struct pod_result result)
{
    result.act = a->planned.act;
    result.container = a->planned.container;
    result.image = a->planned.image.image;
    if (err && err->code) {
        result.code = err->code;
        result.reason = err->reason;
        result.message = err->msg;
    }
    action_count_operation(a, err);
    if (a->task.worker)
        apply_action_result(a, &result);
    pod_task_free(&a->task);
}

void action_end(struct action *a, const struct err *err)
{
    action_end_with(a, err, (struct pod_result){ .code = 0 });
}

void action_on_result(void *user, const struct err *err)
{
    action_end(user, err);
}

void action_on_runtime_result(void *user, const struct err *err, const void *result)
{
    (void)result;
    action_end(user, err);
}
