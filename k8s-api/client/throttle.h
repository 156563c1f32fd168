/* SPDX-License-Identifier: Apache-2.0 */
/*
 * throttle.h - the rate limit for the requests of one purpose.
 *
 * A request reserves a token and waits until that is due. A pod with thousands of requests would reserve minutes
 * ahead, so only a few requests with a subject (base/subject.h) hold a reservation, and the others take turns for one.
 */
#pragma once

#include "base/fair_queue.h"
#include "base/loop.h"
#include "base/rate_limit.h"

struct throttle {
    struct rate_limit rate;
    struct fair_queue reservations;
};
void throttle_init(struct throttle *t, int64_t per_second, int64_t burst);

enum throttle_slot { THROTTLE_NO_SLOT, THROTTLE_AWAITS_SLOT, THROTTLE_HOLDS_SLOT };

struct throttle_wait { /* It starts zeroed. The members are private. */
    struct throttle *throttle;
    struct loop_timer *timer;
    int64_t *deadline_ms;
    uint64_t subject;
    enum throttle_slot slot;
    struct list node;
    bool has_reserved;
};

/*
 * Returns true if the request may be sent at once. Otherwise the timer fires when it may, or after the deadline. If its
 * token would be due after the deadline, the request uses up none, and the deadline is moved to the present.
 */
bool throttle_enter(struct throttle_wait *w, struct throttle *t, struct loop_timer *timer, int64_t *deadline_ms);
/* These end the wait, if there is one. A cancellation gives the token back. */
void throttle_leave(struct throttle_wait *w);
void throttle_cancel(struct throttle_wait *w);
