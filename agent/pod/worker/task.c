/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/task.h"

#include "base/clock.h"
#include "base/mem.h"

enum { RETRY_MS = 1000 };

void *pod_task_new(struct pod_worker *w, size_t size, pod_task_release_fn release)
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

bool pod_task_retry(struct pod_task *task, struct loop_timer *timer, int64_t max_age_ms)
{
    if (!task->worker || (clock_boot_ns() - task->begin_boot_ns) / NS_PER_MS >= max_age_ms)
        return false;
    loop_timer_start(timer, RETRY_MS);
    return true;
}

void worker_detach_tasks(struct pod_worker *w)
{
    struct pod_task *task;

    map_done(&w->stops);
    list_each(task, &w->tasks, struct pod_task, node) {
        task->worker = NULL;
        list_remove(&task->node);
        list_push_back(&w->pods->detached_tasks, &task->node);
    }
}
