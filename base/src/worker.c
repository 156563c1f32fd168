/* SPDX-License-Identifier: Apache-2.0 */
/*
 * worker.c - jobs on libuv's thread pool, with a bound for each class.
 *
 * The pool has as many threads as the classes' bounds add up to. A class has as many slots as its
 * bound; a job runs in a slot or waits in the class's queue, so a job handed to the pool always
 * finds a thread, and no class takes another's. Everything but run() happens on the loop thread: no
 * locks. A job's memory is the caller's again once done() has begun, so the slot lives beside it.
 *
 * A job that has started cannot be interrupted. So each queue keeps slots free from any one subject and tenant.
 */
#include "base/worker.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/crash_log.h"
#include "base/fair_queue.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/now.h"
#include "base/subject.h"
#include "base/worker_sample.h"
#include "loop_impl.h"

#undef clock_gettime /* It reads the CPU time of other threads, which no simulation replaces. */

#define THREADS (LIMIT_WORKER_RUNTIME + LIMIT_WORKER_DISK + LIMIT_WORKER_READ)

struct slot {
    uv_work_t uv;
    struct worker_pool *pool;
    struct worker_job *job;  /* NULL: free */
    _Atomic pid_t thread_id; /* of the thread that runs the job; 0: none does */
    _Atomic clockid_t cpu_clock;
};

struct class_queue {
    struct slot *slots;
    size_t slots_len;
    struct fair_queue waiting;
    uint64_t finished;
};

struct worker_pool {
    struct slot slots[THREADS];
    struct class_queue classes[WORKER_CLASS_NR];
    size_t jobs; /* submitted, done() not yet called */
};

static const struct fair_limits class_limits[WORKER_CLASS_NR] = {
    /* A pod's start has three jobs at a time: its namespaces, its cgroup and its volumes. */
    [WORKER_RUNTIME] = { .slots = LIMIT_WORKER_RUNTIME, .per_tenant = LIMIT_WORKER_RUNTIME - 2, .per_subject = 3 },
    [WORKER_DISK] = { .slots = LIMIT_WORKER_DISK, .per_tenant = LIMIT_WORKER_DISK - 1, .per_subject = 3 },
    [WORKER_READ] = { .slots = LIMIT_WORKER_READ, .per_tenant = LIMIT_WORKER_READ - 1, .per_subject = 1 },
};

static void call_done(struct worker_pool *pool, struct worker_job *job)
{
    SUBJECT_SCOPE(job->subject);

    pool->jobs--;
    job->done(job);
}

static void run_on_thread(uv_work_t *uv)
{
    struct slot *slot = container_of(uv, struct slot, uv);
    clockid_t cpu_clock;
    SUBJECT_SCOPE(slot->job->subject);

    crash_log_prepare_thread();
    if (pthread_getcpuclockid(pthread_self(), &cpu_clock) == 0) {
        slot->cpu_clock = cpu_clock;
        slot->thread_id = gettid();
    }
    slot->job->run(slot->job);
    slot->thread_id = 0;
}

static void fill_slots(struct loop *loop, struct class_queue *queue);

static void back_on_loop(uv_work_t *uv, int status)
{
    struct slot *slot = container_of(uv, struct slot, uv);
    struct worker_pool *pool = slot->pool;
    struct worker_job *job = TAKE_PTR(slot->job);
    struct loop *loop = job->loop;
    uint64_t entered_ns = loop_enter();

    (void)status;
    pool->classes[job->class_].finished++;
    fair_queue_release(&pool->classes[job->class_].waiting, job->subject);
    fill_slots(loop, &pool->classes[job->class_]);
    call_done(pool, job);
    loop_leave(loop, "worker", entered_ns);
}

static void fill_slots(struct loop *loop, struct class_queue *queue)
{
    for (size_t i = 0; i < queue->slots_len; i++) {
        struct slot *slot = &queue->slots[i];

        if (slot->job)
            continue;
        struct list *node = fair_queue_take(&queue->waiting);

        if (!node)
            return;
        slot->job = list_entry(node, struct worker_job, node);
        if (uv_queue_work(&loop->uv, &slot->uv, run_on_thread, back_on_loop) < 0)
            abort(); /* only for a missing function */
    }
}

struct worker_pool *worker_pool_new(void)
{
    struct worker_pool *pool = NEW(struct worker_pool);
    struct slot *next = pool->slots;
    char threads[16];

    /* libuv reads it when the first job comes; a smaller pool would break the bounds' promise. */
    (void)snprintf(threads, sizeof(threads), "%d", THREADS);
    (void)uv_os_setenv("UV_THREADPOOL_SIZE", threads);
    for (size_t i = 0; i < THREADS; i++)
        pool->slots[i].pool = pool;
    for (size_t i = 0; i < WORKER_CLASS_NR; i++) {
        pool->classes[i].slots = next;
        pool->classes[i].slots_len = class_limits[i].slots;
        fair_queue_init(&pool->classes[i].waiting, class_limits[i]);
        next += class_limits[i].slots;
    }
    return pool;
}

struct worker_pool *worker_pool_free(struct worker_pool *pool)
{
    free(pool);
    return NULL;
}

void worker_submit(struct loop *loop, enum worker_class class_, struct worker_job *job, worker_fn run, worker_fn done)
{
    struct class_queue *queue = &loop->workers->classes[class_];

    *job =
        (struct worker_job){ .run = run, .done = done, .loop = loop, .class_ = class_, .subject = subject_current() };
    loop->workers->jobs++;
    fair_queue_push(&queue->waiting, job->subject, &job->node);
    fill_slots(loop, queue);
}

struct worker_sample worker_sample(struct loop *loop, enum worker_class class_)
{
    const struct class_queue *queue = &loop->workers->classes[class_];
    struct worker_sample sample = { .threads = queue->slots_len, .finished = queue->finished };

    for (const struct slot *slot = queue->slots; slot < queue->slots + queue->slots_len; slot++) {
        const pid_t thread_id = slot->thread_id;
        struct timespec used;

        sample.busy += slot->job != NULL;
        if (!thread_id || clock_gettime(slot->cpu_clock, &used) < 0)
            continue;
        sample.cpu_ns += used.tv_sec * NS_PER_S + used.tv_nsec;
        sample.thread_id = thread_id;
    }
    return sample;
}

void worker_drain(struct loop *loop)
{
    while (loop->workers->jobs > 0)
        (void)loop_once(loop, -1);
}
