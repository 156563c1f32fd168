/* SPDX-License-Identifier: Apache-2.0 */
/* backoff.c - exponential back-off with jitter. */
#include "base/backoff.h"

#include <limits.h>

int64_t backoff_delay_ms(int64_t first_ms, int64_t max_ms, unsigned doublings)
{
    return doublings < 63 && first_ms <= max_ms >> doublings ? first_ms << doublings : max_ms;
}

int64_t backoff_next_ms(struct backoff *b, uint64_t chance)
{
    const int64_t delay_ms = backoff_delay_ms(b->first_ms, b->max_ms, b->failures);
    const int64_t span_ms = delay_ms * (int64_t)b->jitter_percent / 100;

    if (b->failures < UINT_MAX)
        b->failures++;
    return delay_ms + (span_ms > 0 ? (int64_t)(chance % (uint64_t)(span_ms + 1)) : 0);
}

void backoff_reset(struct backoff *b)
{
    b->failures = 0;
}

int64_t backoff_catch_up_ms(int64_t waited_ms)
{
    enum { SHORTEST_MS = 4, LONGEST_MS = 50 };

    if (waited_ms < SHORTEST_MS)
        return SHORTEST_MS;
    return waited_ms < LONGEST_MS ? waited_ms : LONGEST_MS;
}
