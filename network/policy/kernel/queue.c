/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/kernel/queue.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/work.h"

enum { PAUSE_MAX_MS = 500, YIELD_MS = 10, YIELDS_PER_STEP = 20 };

/* A transaction blocks while any other on the machine is in progress. */
struct policy_job {
    struct work work;
    struct policy_queue *queue; /* NULL if that has been freed */
    struct policy_step *step;
    int socket;
};

static void policy_queue_run_next(struct policy_queue *q);

static void policy_queue_end_step(struct policy_queue *q, const struct err *err)
{
    const int64_t pause_ms = (clock_boot_ms() - q->step_boot_ms) * q->pause_factor;

    q->step_boot_ms = 0;
    if (pause_ms > 0)
        loop_timer_start(&q->pause, pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
    if (!err && !list_empty(&q->steps.list)) {
        policy_queue_run_next(q);
        return;
    }
    policy_steps_clear(&q->steps);
    q->is_running = false;
    q->done(q, err);
}

static void policy_queue_on_nft(struct nft_batch *b, const struct err *err)
{
    policy_queue_end_step(container_of(b, struct policy_queue, batch), err);
}

static int policy_job_run(void *request, struct err *err)
{
    struct policy_job *job = request;

    if (job->socket < 0)
        job->socket = nft_socket_open(err);
    if (job->socket < 0)
        return err->code;
    if (nft_transaction_commit(&job->step->inet, job->socket, err) < 0)
        return err->code;
    return nft_transaction_commit(&job->step->bridge, job->socket, err);
}

static void policy_job_done(void *user, const struct err *err)
{
    struct policy_job *job = user;
    struct policy_queue *q = job->queue;
    AUTO(close) int fd = job->socket;

    policy_step_free(job->step);
    if (!q)
        return;
    q->job = NULL;
    q->socket = TAKE_FD(fd);
    policy_queue_end_step(q, err);
}

static void policy_queue_start_job(struct policy_queue *q, struct policy_step *step)
{
    struct policy_job *job = work_new(sizeof(*job));

    step->inet.table = arena_strdup(job->work.arena, q->steps.table);
    step->bridge.table = step->inet.table;
    job->queue = q;
    job->step = step;
    job->socket = TAKE_FD(q->socket);
    q->job = job;
    work_start(&job->work, q->loop, WORKER_RUNTIME, policy_job_run, policy_job_done, job);
}

/* nft begins by reading all sets and chains, and starts over after each transaction that comes between. */
static bool policy_queue_must_yield(const struct policy_queue *q)
{
    if (!q->yields_to || q->yields >= YIELDS_PER_STEP)
        return false;
    return q->yields_to->is_running && q->yields_to->is_in_nft;
}

static void policy_queue_run_next(struct policy_queue *q)
{
    struct policy_step *step = list_first(&q->steps.list, struct policy_step, node);

    if (!step || loop_timer_running(&q->pause))
        return;
    if (policy_queue_must_yield(q)) {
        q->yields++;
        loop_timer_start(&q->pause, YIELD_MS);
        return;
    }
    list_remove(&step->node);
    q->yields = 0;
    q->step_boot_ms = clock_boot_ms();
    q->is_in_nft = step->text.len > 0;
    if (!q->is_in_nft) {
        policy_queue_start_job(q, step);
        return;
    }
    nft_run(&q->runner, &q->batch, buf_take(&step->text), policy_queue_on_nft);
    policy_step_free(step);
}

static void policy_queue_on_pause_end(struct loop_timer *t)
{
    policy_queue_run_next(container_of(t, struct policy_queue, pause));
}

void policy_queue_start(struct policy_queue *q, unsigned pause_factor)
{
    q->is_running = true;
    q->is_cancelled = false;
    q->pause_factor = pause_factor;
    policy_queue_run_next(q);
}

void policy_queue_cancel(struct policy_queue *q)
{
    policy_steps_clear(&q->steps);
    q->is_cancelled = true;
    if (!q->step_boot_ms)
        q->is_running = false;
}

void policy_queue_init(struct policy_queue *q, const struct policy_queue_opts *opts)
{
    *q = (struct policy_queue){ .loop = opts->loop, .done = opts->done, .socket = -1 };
    policy_steps_init(&q->steps, opts->table);
    loop_timer_init(&q->pause, opts->loop, "policy rules", policy_queue_on_pause_end);
    nft_runner_init(&q->runner, opts->loop, opts->program, opts->watch);
}

void policy_queue_done(struct policy_queue *q)
{
    if (q->job)
        q->job->queue = NULL;
    loop_timer_stop(&q->pause);
    nft_runner_done(&q->runner);
    policy_steps_clear(&q->steps);
    free(q->batch.text);
    if (q->socket >= 0)
        (void)close(q->socket);
}
