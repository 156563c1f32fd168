/* SPDX-License-Identifier: Apache-2.0 */
/*
 * now.h - a point in time, as data. Functions that decide take one as a parameter; clock.h reads the time. Pure.
 */
#pragma once

#include <stdint.h>

#define NS_PER_MS INT64_C(1000000)
#define NS_PER_S  INT64_C(1000000000)

struct now {
    int64_t wall_ns; /* since 1970, UTC: for people and the API */
    int64_t boot_ns; /* since boot, also while suspended: for durations and deadlines */
};

/* Converts a time such as a file's, which its owner can set to any value. It saturates at the limits of 64 bits. */
static inline int64_t ns_from_seconds(int64_t seconds, int64_t fraction_ns)
{
    int64_t ns;

    if (__builtin_mul_overflow(seconds, NS_PER_S, &ns) || __builtin_add_overflow(ns, fraction_ns, &ns))
        return seconds < 0 ? INT64_MIN : INT64_MAX;
    return ns;
}

/* A century. It is longer than any deadline, and the sum of two such durations still fits into 64 bits. */
#define ELAPSED_MAX_NS (NS_PER_S * 86400 * 365 * 100)

/*
 * The time from from_ns to to_ns, which is negative if to_ns is earlier. It saturates at ELAPSED_MAX_NS in both
 * directions. Use it for every time that comes from an object, a file or a peer, because such a time can have any
 * value.
 */
static inline int64_t elapsed_ns_between(int64_t from_ns, int64_t to_ns)
{
    int64_t difference_ns;

    if (__builtin_sub_overflow(to_ns, from_ns, &difference_ns))
        return to_ns > from_ns ? ELAPSED_MAX_NS : -ELAPSED_MAX_NS;
    if (difference_ns > ELAPSED_MAX_NS)
        return ELAPSED_MAX_NS;
    if (difference_ns < -ELAPSED_MAX_NS)
        return -ELAPSED_MAX_NS;
    return difference_ns;
}

/*
 * The time of an event by the wall clock, and by the boot clock, which nobody can set: a duration from boot_ns stays
 * correct when the wall clock is changed. All zero: the event has not happened.
 */
struct moment {
    int64_t wall_ns, boot_ns;
};
/* Call it as soon as wall_ns is known. Repeated calls with the same time change nothing. A time ahead of now counts as
 * now. */
static inline void moment_set(struct moment *m, int64_t wall_ns, const struct now *now)
{
    if (m->wall_ns == wall_ns)
        return;
    const int64_t age_ns = wall_ns < now->wall_ns ? elapsed_ns_between(wall_ns, now->wall_ns) : 0;

    m->wall_ns = wall_ns;
    m->boot_ns = wall_ns ? now->boot_ns - age_ns : 0;
}
