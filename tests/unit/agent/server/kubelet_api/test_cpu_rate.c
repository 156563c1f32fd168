/* SPDX-License-Identifier: Apache-2.0 */
#include "cpu_rate.h"

#include "base/clock.h"
#include "fact.h"

FACT(the_rate_is_that_of_the_last_seconds)
{
    enum { STARTED_S = 1000 };
    static const struct {
        const char *name;
        int64_t age_s, cpu_s, millicores;
    } samples[] = {
        { "a new container", 4, 2, 500 },
        { "the average since its start", 8, 8, 1000 },
        { "after a pause, the first sample has nothing recent to compare with", 100, 25, 250 },
        { "a second later", 101, 25, 0 },
        { "the window grows", 105, 26, 200 },
        { "up to ten seconds", 110, 27, 200 },
        { "and is not shortened by frequent requests", 120, 27, 0 },
        { "which use the sample before the last", 122, 33, 500 },
        { "the clock was set back", 50, 33, 0 },
        { "and runs on", 52, 34, 500 },
    };
    struct cpu_history history = { .older.wall_ns = 0 };

    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        const struct cpu_sample now = { (STARTED_S + samples[i].age_s) * NS_PER_S,
                                        (uint64_t)(samples[i].cpu_s * NS_PER_S) };
        const int64_t millicores = (int64_t)cpu_history_add(&history, now, (int64_t)STARTED_S * NS_PER_S) / 1000000;

        if (millicores != samples[i].millicores)
            fail_msg("%s: %lld", samples[i].name, (long long)millicores);
    }
}
