/* SPDX-License-Identifier: Apache-2.0 */
/* backoff.h - renewal times, and randomness for the jitter of base/backoff.h. */
#pragma once

#include <stdint.h>

#include "base/backoff.h"

/* When to replace a certificate or token: after a part of its life, counted from its arrival. */
struct renewal {
    int first_permille, last_permille; /* of its life */
    int64_t spread_ms;                 /* sooner by up to so much */
    int64_t least_ms, most_ms;         /* limits in case a clock is wrong */
};
int64_t renewal_after_ms(const struct renewal *r, int64_t life_ms, uint64_t chance);
/* Different for different names and moments; the same under a simulated clock. */
uint64_t backoff_chance(const char *name);
