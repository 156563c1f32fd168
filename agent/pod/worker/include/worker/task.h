/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task.h - the base of every asynchronous operation for a pod.
 *
 * An operation embeds a task as the first member of its own struct. A task can outlive its pod: the worker then
 * detaches it, and each callback must check task->worker and drop its result.
 */
#pragma once

#include "worker/worker.h"

struct pod_task;
/* Releases what the embedding struct holds, such as its timers, but not the struct itself. */
typedef void (*pod_task_release_fn)(struct pod_task *task);

struct pod_task {
    struct list node;
    struct pods *pods;
    struct pod_worker *worker;   /* NULL once detached */
    struct k8s_object *object;   /* the Pod when the task began; counted; NULL for an orphan */
    pod_task_release_fn release; /* may be NULL; it also identifies the embedding type */
    int64_t begin_boot_ns;
};

/* Allocates a zeroed struct of this size that begins with a task. */
void *pod_task_new(struct pod_worker *w, size_t size, pod_task_release_fn release);
void pod_task_free(struct pod_task *task);
/* Starts the timer for a retry in one second. Returns false if the task is detached or older than max_age_ms. */
bool pod_task_retry(struct pod_task *task, struct loop_timer *timer, int64_t max_age_ms);

void worker_detach_tasks(struct pod_worker *w);
