/* SPDX-License-Identifier: Apache-2.0 */
/* writer.c - each rate is a token bucket, stored as the time at which it is full again. */
#include "k8s/writer.h"

static int64_t later_of(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static bool writer_repeats(const struct k8s_writer *w, uint64_t desired)
{
    return w->has_desired && w->desired == desired;
}

int64_t k8s_writer_due_ms(const struct k8s_writer *w, uint64_t desired, uint64_t difference)
{
    int64_t due_ms = w->refilled_ms - (int64_t)(K8S_WRITER_BURST - 1) * K8S_WRITER_INTERVAL_MS;

    if (!writer_repeats(w, desired))
        return due_ms;
    if (difference && difference == w->persistent)
        return later_of(due_ms, w->sent_ms + K8S_WRITER_RESYNC_MS);
    return later_of(due_ms,
                    w->repeats_refilled_ms - (int64_t)(K8S_WRITER_REPEAT_BURST - 1) * K8S_WRITER_REPEAT_INTERVAL_MS);
}

void k8s_writer_sent(struct k8s_writer *w, uint64_t desired, uint64_t difference, int64_t now_ms)
{
    if (writer_repeats(w, desired))
        w->repeats_refilled_ms = later_of(w->repeats_refilled_ms, now_ms) + K8S_WRITER_REPEAT_INTERVAL_MS;
    w->refilled_ms = later_of(w->refilled_ms, now_ms) + K8S_WRITER_INTERVAL_MS;
    w->has_desired = true;
    w->desired = desired;
    w->difference = difference;
    w->sent_ms = now_ms;
}

void k8s_writer_set_remaining(struct k8s_writer *w, uint64_t difference)
{
    if (difference == 0 || difference == w->difference)
        w->persistent = difference;
}

void k8s_writer_forget(struct k8s_writer *w)
{
    w->has_desired = false;
}
