/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task.h - the base of every asynchronous operation for a pod.
 *
 * An operation embeds a task as the first member of its own struct. A single request frees the task in its callback. An
 * operation with several steps runs in a fiber.
 *
 * A task can outlive its pod. The worker then detaches it: task->worker becomes NULL, and the fiber is cancelled. The
 * call in flight goes on, but its wait fails, so the fiber returns without touching the pod or a provider again.
 */
#pragma once

#include "base/fiber.h"
#include "worker/worker.h"

struct pod_task;
typedef void (*pod_task_fn)(struct pod_task *task);

struct pod_task {
    struct list node;
    struct pods *pods;
    struct pod_worker *worker; /* NULL once detached */
    struct k8s_object *object; /* the Pod when the task began; counted; NULL for an orphan */
    pod_task_fn release;       /* releases the embedding struct's members, and identifies its type; may be NULL */
    int64_t begin_boot_ns;

    /* A task in a fiber */
    struct fiber *fiber;
    pod_task_fn body;
    struct rt_call call; /* for the task's runtime operations */
    struct rt_op *op;    /* the one in flight, or NULL */
    const void *result;  /* of the last one; borrowed until the next wait */
    struct err err;      /* of the last call */
    bool has_result;
    bool is_abandoned; /* The providers have dropped its call. */
};

/* Allocates a zeroed struct of this size that begins with a task. */
void *pod_task_new(struct pod_worker *w, size_t size, pod_task_fn release);
void pod_task_free(struct pod_task *task);
/* Runs body() in a fiber, at once until its first wait. The task is freed when it returns. name is static. */
void pod_task_run(struct pod_task *task, const char *name, pod_task_fn body);

/* The callbacks of a provider and of a runtime operation. Their user argument is the task. */
void pod_task_on_done(void *user, const struct err *err);
void pod_task_on_result(void *user, const struct err *err, const void *result);
/* Waits for one of those callbacks, and returns its error. A detached task gets -ECANCELED. */
int pod_task_wait(struct pod_task *task, struct err *err);
int pod_task_wait_op(struct pod_task *task, struct rt_op *op, struct err *err);
/* Sleeps for a second. Returns false if the task is detached, or was already older than max_age_ms. */
bool pod_task_wait_for_retry(struct pod_task *task, int64_t max_age_ms);

void worker_detach_tasks(struct pod_worker *w);
/* Frees a detached task whose callback will never be called. Its fiber returns first. */
void pod_task_abandon(struct pod_task *task);
