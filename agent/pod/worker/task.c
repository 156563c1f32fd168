/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/task.h"

#include "base/clock.h"
#include "base/mem.h"

enum { RETRY_MS = 1000 };

void *pod_task_new(struct pod_worker *w, size_t size, pod_task_fn release)
{
    struct pod_task *task = xcalloc(1, size);

    task->pods = w->pods;
    task->worker = w;
    task->object = w->object ? k8s_object_ref(w->object) : NULL;
    task->release = release;
    task->begin_boot_ns = clock_boot_ns();
    list_push_back(&w->tasks, &task->node);
    return task;
}

void pod_task_free(struct pod_task *task)
{
    list_remove(&task->node);
    if (task->release)
        task->release(task);
    k8s_object_unref(task->object);
    free(task);
}

/* ---- A task in a fiber ---- */

static void task_main(void *user)
{
    struct pod_task *task = user;

    task->fiber = fiber_current();
    task->body(task);
    pod_task_free(task);
}

void pod_task_run(struct pod_task *task, const char *name, pod_task_fn body)
{
    task->body = body;
    task->call = (struct rt_call){ .done = pod_task_on_result, .user = task };
    fiber_spawn(NULL, task->pods->providers->loop, name, task_main, task);
}

/* The fiber continues within the callback, so no result is copied, and no pass sees an effect before its result. */
void pod_task_on_result(void *user, const struct err *err, const void *result)
{
    struct pod_task *task = user;

    err_clear(&task->err);
    err_copy(&task->err, err);
    task->result = result;
    task->op = NULL;
    task->has_result = true;
    fiber_wake_now(task->fiber);
}

void pod_task_on_done(void *user, const struct err *err)
{
    pod_task_on_result(user, err, NULL);
}

/* A provider has the task's address until it calls back. */
static void task_wait_for_callback(struct pod_task *task)
{
    FIBER_UNCANCELLABLE;

    while (!task->has_result && !task->is_abandoned)
        (void)fiber_wait();
    task->has_result = false;
}

int pod_task_wait(struct pod_task *task, struct err *err)
{
    task_wait_for_callback(task);
    if (task->err.code == 0 || fiber_is_cancelled())
        return fiber_check_cancelled(err);

    err_copy(err, &task->err);
    return task->err.code;
}

int pod_task_wait_op(struct pod_task *task, struct rt_op *op, struct err *err)
{
    task->op = op;
    return pod_task_wait(task, err);
}

bool pod_task_wait_for_retry(struct pod_task *task, int64_t max_age_ms)
{
    const int64_t age_ms = (clock_boot_ns() - task->begin_boot_ns) / NS_PER_MS;

    return age_ms < max_age_ms && fiber_sleep(RETRY_MS) == 0;
}

/* ---- The end of the pod ---- */

void worker_detach_tasks(struct pod_worker *w)
{
    struct pod_task *task;

    map_done(&w->stops);
    list_each(task, &w->tasks, struct pod_task, node) {
        task->worker = NULL;
        list_remove(&task->node);
        list_push_back(&w->pods->detached_tasks, &task->node);
        fiber_cancel(task->fiber);
    }
}

void pod_task_abandon(struct pod_task *task)
{
    if (!task->fiber) {
        pod_task_free(task);
        return;
    }
    task->is_abandoned = true;
    fiber_wake_now(task->fiber);
}
