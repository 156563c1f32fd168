/* SPDX-License-Identifier: Apache-2.0 */
/* loop_stats.h - the longest callback that an event loop has run. */
#pragma once

#include <stdint.h>

struct loop;

struct loop_longest {
    int64_t ns;
    const char *source; /* The name of the callback's source is static. It is "" before the first callback. */
};

struct loop_stats {
    struct loop_longest wall;
    /* The CPU time of the loop's thread does not grow with the machine's load. It may be up to 1 ms too high. */
    struct loop_longest cpu;
};

struct loop_stats loop_stats(const struct loop *loop);
/* Returns the number of callbacks that have ended. Any thread may call it. */
uint64_t loop_callbacks(const struct loop *loop);
