/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backoff.h - exponential back-off. It is pure: the caller supplies the time and the randomness.
 *
 *     struct backoff retry = { .first_ms = 1000, .max_ms = 30000 };
 *     loop_timer_start(&timer, backoff_next_ms(&retry, 0));   // after a failure: 1 s, 2 s, ... 30 s
 *     backoff_reset(&retry);                                  // after a success
 */
#pragma once

#include <stdint.h>

struct backoff {
    int64_t first_ms, max_ms; /* The delay doubles from first_ms up to max_ms. */
    unsigned jitter_percent;  /* Each delay is lengthened by up to this much, also beyond max_ms. */
    unsigned failures;        /* the number of consecutive failures */
};

/* Counts a failure and returns the delay before the retry. `chance` is any 64 bits; 0 gives no jitter. */
int64_t backoff_next_ms(struct backoff *b, uint64_t chance);
void backoff_reset(struct backoff *b);
/* Returns first_ms * 2^doublings, but at most max_ms. It is for callers that count the failures themselves. */
int64_t backoff_delay_ms(int64_t first_ms, int64_t max_ms, unsigned doublings);
/* Returns the delay before a retry at a peer that usually catches up within milliseconds, such as the API server's
 * Node authorizer after a binding. `waited_ms` counts from the first attempt. The delay grows from 4 to 50 ms. */
int64_t backoff_catch_up_ms(int64_t waited_ms);
