/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_plan.c - schedules the layers of a pull. Pure.
 *
 * Each pull may exceed the limits of the process by one layer, so that a stalled registry stops no other pull.
 */
#include "pull_plan.h"

#include <errno.h>

#include "base/transient.h"

#define READING_MIN 4 /* Fewer connections do not fill a link with latency. */
#define READING_MAX 8
#define RUNNING_MAX 24

struct pull_slots pull_slots_for(long cpus)
{
    long reading = cpus;
    if (reading < READING_MIN)
        reading = READING_MIN;
    if (reading > READING_MAX)
        reading = READING_MAX;
    return (struct pull_slots){ .reading_max = (unsigned)reading, .running_max = RUNNING_MAX };
}

/*
 * The largest layer takes longest, so it should start early. But no layer is done before those below it, so one reader
 * always works upwards from the lowest layer. Large layers that are high up may wait for long, so they get only half
 * of the running slots.
 */
size_t pull_plan_next(const struct plan_layer *layers, size_t len, const struct pull_slots *slots)
{
    size_t lowest = len, largest = len;
    bool reads = false, reads_below = false, below_done = true;
    for (size_t i = 0; i < len; i++) {
        const struct plan_layer *l = &layers[i];
        if (l->state == PLAN_STARTABLE && lowest == len)
            lowest = i;
        if (l->state == PLAN_STARTABLE && (largest == len || l->bytes > layers[largest].bytes))
            largest = i;
        reads = reads || l->state == PLAN_READING;
        if (lowest == len) {
            reads_below = reads;
            below_done = below_done && (l->state == PLAN_DONE || !l->is_tar);
        }
    }
    if (lowest == len)
        return len;
    const bool never_waits = below_done || !layers[lowest].is_tar;
    if (never_waits && !reads)
        return lowest;
    if (slots->reading >= slots->reading_max || (slots->running >= slots->running_max && !never_waits))
        return len;
    return reads_below && slots->running < slots->running_max / 2 ? largest : lowest;
}

bool pull_plan_needs_digest(int unpack_code)
{
    return !errno_is_shortage(unpack_code) && unpack_code != -ECANCELED && unpack_code != -ETIMEDOUT;
}

/* Either failure causes the other one, so the first counts. The exception is wrong content, which the unpacker notices
 * before the digest is known. */
enum plan_outcome pull_plan_outcome(const struct plan_failure *f)
{
    if (f->fetch_code && f->has_next_source)
        return PLAN_NEXT_SOURCE;
    if (f->fetch_code == -EBADMSG || !f->unpack_code)
        return PLAN_REPORT_FETCH;
    if (f->fetch_code && f->fetch_code != -EPIPE && !f->unpack_ended_first)
        return PLAN_REPORT_FETCH;
    return f->may_retry_with_zlib ? PLAN_RETRY_WITH_ZLIB : PLAN_REPORT_UNPACK;
}
