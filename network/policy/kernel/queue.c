/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/kernel/queue.h"

#include <errno.h>

#include "base/clock.h"
#include "base/str.h"

enum { PAUSE_MAX_MS = 500, YIELD_MS = 10, YIELDS_PER_STEP = 20 };

struct policy_job {
    const struct policy_step *step;
    int socket;
};

/* A transaction blocks while any other on the machine is in progress. */
static int commit_step_on_worker(void *user, struct err *err)
{
    struct policy_job *job = user;

    const int r = nft_transaction_commit_on(&job->socket, &job->step->inet, err);
    if (r < 0)
        return r;
    return nft_transaction_commit_on(&job->socket, &job->step->bridge, err);
}

/* The queue may be freed meanwhile, so the job borrows nothing from it. */
static int policy_queue_commit_step(struct policy_queue *q, struct policy_step *step, struct err *err)
{
    AUTO(free) char *table = xstrdup(q->steps.table);
    struct policy_job job = { .step = step, .socket = TAKE_FD(q->socket) };

    step->inet.table = table;
    step->bridge.table = table;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, commit_step_on_worker, &job, err);
    if (fiber_is_cancelled())
        cleanup_close(&job.socket);
    else
        q->socket = job.socket;
    return r;
}

static int policy_queue_run_step(struct policy_queue *q, struct err *err)
{
    struct policy_step *step = list_entry(q->steps.list.next, struct policy_step, node);
    const int64_t start_ms = clock_boot_ms();
    int r;

    list_remove(&step->node);
    q->is_in_step = true;
    q->is_in_nft = step->text.len > 0;
    if (q->is_in_nft)
        r = nft_apply(&q->runner, buf_take(&step->text), false, err);
    else
        r = policy_queue_commit_step(q, step, err);
    policy_step_free(step);
    if (fiber_is_cancelled())
        return -ECANCELED;

    const int64_t end_ms = clock_boot_ms();
    const int64_t pause_ms = (end_ms - start_ms) * q->pause_factor;
    q->pause_end_ms = end_ms + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
    q->is_in_step = false;
    return r;
}

/* nft begins by reading all sets and chains, and starts over after each transaction that comes between. */
static bool policy_queue_must_yield(const struct policy_queue *q)
{
    return q->yields_to && q->yields_to->is_running && q->yields_to->is_in_nft;
}

static int policy_queue_wait_for_turn(const struct policy_queue *q)
{
    const int64_t pause_ms = q->pause_end_ms - clock_boot_ms();
    int r = 0;

    if (pause_ms > 0)
        r = fiber_sleep(pause_ms);
    for (int i = 0; r == 0 && i < YIELDS_PER_STEP && policy_queue_must_yield(q); i++)
        r = fiber_sleep(YIELD_MS);
    return r;
}

static void policy_queue_run(void *user)
{
    struct policy_queue *q = user;
    struct err err = ERR_INIT;
    int r = 0;

    while (r == 0 && !list_empty(&q->steps.list)) {
        r = policy_queue_wait_for_turn(q);
        if (r == 0)
            r = policy_queue_run_step(q, &err);
    }
    if (fiber_is_cancelled())
        return;

    policy_steps_clear(&q->steps);
    q->is_running = false;
    q->done(q, r < 0 ? &err : NULL);
}

void policy_queue_start(struct policy_queue *q, unsigned pause_factor)
{
    q->is_running = true;
    q->is_cancelled = false;
    q->pause_factor = pause_factor;
    fiber_spawn(&q->commit, q->loop, "policy rules", policy_queue_run, q);
}

void policy_queue_cancel(struct policy_queue *q)
{
    policy_steps_clear(&q->steps);
    q->is_cancelled = true;
    if (q->is_in_step)
        return;
    fiber_group_cancel_now(&q->commit);
    q->is_running = false;
}

void policy_queue_init(struct policy_queue *q, const struct policy_queue_opts *opts)
{
    *q = (struct policy_queue){ .loop = opts->loop, .done = opts->done, .socket = -1 };
    policy_steps_init(&q->steps, opts->table);
    nft_runner_init(&q->runner, opts->loop, opts->program, opts->watch);
}

void policy_queue_done(struct policy_queue *q)
{
    nft_runner_done(&q->runner);
    fiber_group_cancel_now(&q->commit); /* Until here, the runner had a batch on the fiber's stack. */
    policy_steps_clear(&q->steps);
    cleanup_close(&q->socket);
}
