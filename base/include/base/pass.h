/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pass.h - runs a reconciler after each change, and at its next deadline. All times are on the boot clock.
 *
 * Each run forgets the times that were requested before it, so it requests those that it still waits for.
 */
#pragma once

#include "base/loop.h"

struct pass;
typedef void (*pass_fn)(struct pass *p); /* It may stop the pass and free its owner. */
struct pass {                            /* It is embedded in its owner, and its members are private. */
    pass_fn fn;
    struct loop_defer defer;
    struct loop_timer timer;
    int64_t timer_boot_ms;
};

void pass_init(struct pass *p, struct loop *loop, const char *name, pass_fn fn);
void pass_stop(struct pass *p);
void pass_schedule(struct pass *p);                     /* Several calls cause one run. */
void pass_schedule_at(struct pass *p, int64_t boot_ms); /* The earliest time counts. It may be in the past. */
bool pass_is_before(struct pass *p, int64_t boot_ms);   /* If boot_ms is in the future, schedules a run for then. */

/* A deadline is a time, or 0. It is due in one run, which clears it. */
void pass_set_deadline(struct pass *p, int64_t *deadline, int64_t delay_ms);
bool pass_is_due(struct pass *p, int64_t *deadline);

struct pass_retry { /* It tracks a failed step, and is all zero if the step has not failed. */
    char *message;
    unsigned count;
    int64_t retry_boot_ms; /* for pass_is_before() */
};
/* Takes message, and delays the step as backoff.h does. Returns true unless the message repeats the last one. */
bool pass_retry_later(struct pass *p, struct pass_retry *r, char *message, int64_t first_ms, int64_t max_ms);
void pass_retry_clear(struct pass_retry *r);
