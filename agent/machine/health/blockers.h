/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blockers.h - decides from samples of the loop's thread whether a subject (base/subject.h) blocks the loop. Pure.
 *
 * There is one sample for each BLOCKERS_SAMPLE_MS that the thread computes in user mode. Waiting for a CPU, a disk or
 * swap, and a suspend, therefore count for nothing. Nor do short callbacks, however many there are. A subject's long
 * callbacks add up to a debt, which shrinks with time.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/map.h"

enum { BLOCKERS_SAMPLE_MS = 100 };

struct blocker_limits {
    int64_t callback_ms; /* A shorter callback does not count. */
    int64_t debt_ms;
};
/* The limits grow with the stall timeout, which a very slow machine can raise. watchdog_interval_ms may be 0. */
struct blocker_limits blocker_limits_for(int64_t stall_timeout_ms, int64_t watchdog_interval_ms);

struct loop_sample {
    uint64_t callback; /* its number */
    uint64_t subject;
    int64_t boot_ms;
};

struct blockers { /* It starts zeroed, except for the limits. */
    struct blocker_limits limits;
    struct loop_sample last;
    int64_t computed_ms; /* for the last sample's subject in its callback */
    int64_t charged_ms;  /* the part of that time that is in the subject's debt */
    struct map debts;
};

/* Returns true if the sample's subject has reached the limit. Its debt is then cleared. */
bool blockers_update(struct blockers *b, const struct loop_sample *sample);
void blockers_done(struct blockers *b);
