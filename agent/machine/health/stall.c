/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stall.c - decides whether the loop or a worker pool has stalled. Pure.
 *
 * A pool makes progress if it has a free thread or finishes a job. Long jobs, such as hashing a layer, use the CPU in
 * the meantime, which threads that are blocked in the kernel do not.
 */
#include "health_private.h"

enum { INTERVAL_MAX_MS = 5000, SAMPLES_MIN = 12 };

int64_t stall_interval_ms(int64_t timeout_ms)
{
    return timeout_ms / SAMPLES_MIN < INTERVAL_MAX_MS ? timeout_ms / SAMPLES_MIN : INTERVAL_MAX_MS;
}

enum pool_state pool_progress_update(struct pool_progress *p, const struct worker_sample *now, int64_t timeout_ms)
{
    const int64_t interval_ms = stall_interval_ms(timeout_ms);
    const bool progressed = now->busy < now->threads || p->last.busy < now->threads ||
                            now->finished != p->last.finished;

    p->unfinished_ms = progressed ? 0 : p->unfinished_ms + interval_ms;
    p->blocked_ms = progressed || now->cpu_ns != p->last.cpu_ns ? 0 : p->blocked_ms + interval_ms;
    p->last = *now;
    if (p->blocked_ms >= timeout_ms)
        return POOL_BLOCKED;
    return p->unfinished_ms >= POOL_ENDLESS_TIMEOUTS * timeout_ms ? POOL_ENDLESS : POOL_HEALTHY;
}

bool loop_progress_update(struct loop_progress *p, uint64_t beats, int64_t timeout_ms)
{
    p->silent_ms = beats == p->beats ? p->silent_ms + stall_interval_ms(timeout_ms) : 0;
    p->beats = beats;
    return p->silent_ms >= timeout_ms / 2;
}
