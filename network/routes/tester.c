/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tester.c - a healthy path costs one full-sized echo request in each round. Other packets follow only without a reply.
 *
 * A round counts ticks and not time, and responses wait in their sockets. An agent that is short of CPU time therefore
 * tests more slowly, but loses nothing.
 */
#include "tester.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"

enum { TICK_MS = 100, TAP_TICK = 15, ROUND_TICKS = 30, ROUND_PAUSE_MS = 5000 };

static const struct {
    unsigned tick;
    enum rt_probe_packet packet;
} round_packets[] = {
    { 0, RT_PROBE_LARGE_ECHO },
    /* A large packet goes first, because the other node limits the rate of its ICMP errors. */
    { 5, RT_PROBE_LARGE_ECHO },
    { 5, RT_PROBE_LARGE_EXPIRING },
    { 5, RT_PROBE_SMALL_ECHO },
    { 5, RT_PROBE_SMALL_EXPIRING },
    { 10, RT_PROBE_LARGE_ECHO },
    { 10, RT_PROBE_SYN },
    { 10, RT_PROBE_NODE_ECHO },
    { 10, RT_PROBE_NODE_SYN },
    { TAP_TICK, RT_PROBE_LARGE_EXPIRING },
    { TAP_TICK, RT_PROBE_SMALL_EXPIRING },
    { 20, RT_PROBE_NOT_OFFLOADED },
};

static void open_tap(struct path_tester *t, const struct route_path *path)
{
    const enum rt_route_family f = rt_route_family_of(path->ends.source.len);

    t->needs_tap[f] = true;
    if (t->taps[f] < 0) /* Without a tap, the other packets still count. */
        t->taps[f] = rt_probe_tap_open(f == RT_ROUTE_IPV4);
}

static void read_taps(struct path_tester *t)
{
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        if (t->taps[f] >= 0)
            t->needs_tap[f] |= rt_probe_tap_read(t->taps[f], t->probes, t->table.len);
}

static void close_unused_taps(struct path_tester *t)
{
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        if (t->taps[f] >= 0 && !t->needs_tap[f])
            (void)close(TAKE_FD(t->taps[f]));
        t->needs_tap[f] = false;
    }
}

/* Returns whether the test goes on. */
static bool advance_path_test(struct path_tester *t, size_t index)
{
    struct path_health *h = &t->table.items[index];
    struct rt_probe **probe = &t->probes[index];

    if (t->tick == 0)
        *probe = rt_probe_new(&h->path.ends);
    if (!*probe)
        return false;
    const struct rt_probe_result *result = rt_probe_collect(*probe);
    if (t->tick == ROUND_TICKS || path_test_is_complete(h, result)) {
        path_record_test(h, result, clock_boot_ms());
        *probe = rt_probe_free(*probe);
        return false;
    }
    if (t->tick == TAP_TICK)
        open_tap(t, &h->path);
    for (size_t i = 0; i < ARRAY_LEN(round_packets); i++)
        if (round_packets[i].tick == t->tick)
            rt_probe_send(*probe, round_packets[i].packet);
    if (t->tick == 0 && path_tests_offload(h))
        rt_probe_send(*probe, RT_PROBE_SMALL_EXPIRING);
    return true;
}

static void path_tester_on_tick(struct loop_timer *timer)
{
    struct path_tester *t = container_of(timer, struct path_tester, timer);
    bool goes_on = false, is_in_doubt = false;

    read_taps(t);
    for (size_t i = 0; i < t->table.len; i++) {
        goes_on |= advance_path_test(t, i);
        is_in_doubt |= path_is_in_doubt(&t->table.items[i]);
    }
    if (goes_on) {
        t->tick++;
        loop_timer_start(&t->timer, TICK_MS);
        return;
    }
    t->tick = 0;
    close_unused_taps(t);
    if (t->table.len > 0)
        loop_timer_start(&t->timer, is_in_doubt ? TICK_MS : ROUND_PAUSE_MS);
    t->on_round(t);
}

void path_tester_init(struct path_tester *t, struct loop *loop, void (*on_round)(struct path_tester *t))
{
    *t = (struct path_tester){ .taps = { -1, -1 }, .on_round = on_round };
    loop_timer_init(&t->timer, loop, "path tests", path_tester_on_tick);
}

/* Tests of unchanged paths go on, so that frequent changes of other Nodes cannot keep a round from ending. */
void path_tester_set_paths(struct path_tester *t, const struct route_path *paths, size_t len)
{
    struct rt_probe *continued[SAMPLE_PATHS] = { NULL };

    for (size_t i = 0; i < t->table.len; i++) {
        for (size_t k = 0; k < len && t->probes[i]; k++)
            if (path_has_same_route(&t->table.items[i].path, &paths[k]))
                continued[k] = TAKE_PTR(t->probes[i]);
        rt_probe_free(t->probes[i]);
    }
    memcpy(t->probes, continued, sizeof(continued));
    const bool has_news = path_table_set(&t->table, paths, len, clock_boot_ms());
    if (has_news && t->tick == 0)
        loop_timer_start(&t->timer, TICK_MS);
}

void path_tester_distrust_nodes(struct path_tester *t)
{
    for (size_t i = 0; i < t->table.len; i++)
        t->table.items[i].excused_ms = clock_boot_ms();
}
