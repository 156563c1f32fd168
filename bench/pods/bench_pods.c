/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What pods cost the agent that do nothing: the CPU time of one event of one pod (somebody sets a condition that its
 * readiness waits for, and the API server is told what follows) beside 10, 100 and 1,000 others; and that of a new
 * agent until it has found them all again. The cluster around it is that of tests/sim, and its time is virtual.
 */
#include <stdio.h>
#include <time.h>

#include "base/mem.h"
#include "story.h"

#undef clock_gettime /* CPU time is what is measured; the time around it is virtual */

enum { EVENTS = 1000 };

static double cpu_ms(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static const char *begin(size_t pods)
{
    const char *uid = NULL;
    story_setup();
    for (size_t i = 0; i < pods; i++) {
        AUTO(free)
        char *json = xasprintf("{\"metadata\":{\"name\":\"p%zu\"},\"spec\":{\"readinessGates\":[{\"conditionType\":"
                               "\"x.io/a\"}],\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}",
                               i);
        uid = world_create(&world, json);
    }
    sim_run_for(world.loop, 60 * 1000);
    return uid;
}

int main(void)
{
    static const size_t many[] = { 10, 100, 1000 };
    for (size_t i = 0; i < ARRAY_LEN(many); i++) {
        const char *uid = begin(many[i]);
        double began = cpu_ms();
        for (size_t n = 0; n < EVENTS; n++) {
            world_set_condition(&world, uid, "x.io/a", n % 2 ? "False" : "True");
            sim_run_for(world.loop, 50);
        }
        double events = cpu_ms() - began;
        world_kill_agent(&world);
        began = cpu_ms();
        world_start_agent(&world);
        sim_run_for(world.loop, 5000);
        (void)printf("%5zu pods: %6.1f us an event, %7.2f ms to find them again\n", many[i], events / EVENTS * 1e3,
                     cpu_ms() - began);
        story_teardown();
    }
    return 0;
}
