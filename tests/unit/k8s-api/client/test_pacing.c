/* SPDX-License-Identifier: Apache-2.0 */
/* test_pacing.c - the delays after an outage, for one node and for a fleet. */
#include "fact.h"
#include "outage.h"

static uint64_t chance(void)
{
    static uint64_t state;
    state = state * 6364136223846793005U + 1442695040888963407U;
    return state >> 24;
}

static struct pacing cluster_of(uint64_t nodes)
{
    struct pacing p = { .version = 0 };
    for (unsigned i = 1; i <= 4; i++)
        pacing_note_renewal(&p, i * nodes, (int64_t)i * 10000);
    return p;
}

FACT(a_small_cluster_returns_at_once_even_after_a_burst_of_writes)
{
    struct pacing p = cluster_of(10);
    assert_false(pacing_note_renewal(&p, 100000, 50000));
    assert_int_equal(pacing_resume_ms(&p, 60000, false, chance()), 0);
    assert_in_range(pacing_connect_ms(&p, 0, chance()), 100, 200);
    assert_in_range(pacing_connect_ms(&p, 1000, chance()), 6300, 7000);
}

FACT(a_restored_database_does_not_look_like_a_large_cluster)
{
    struct pacing p = cluster_of(10);
    for (unsigned i = 5; i < 9; i++)
        assert_true(pacing_note_renewal(&p, 10 - i, (int64_t)i * 10000));
    assert_int_equal(pacing_scale_ms(&p, 1000), 0);
}

FACT(the_delay_of_a_list_grows_with_its_size_up_to_a_minute)
{
    static const size_t cases[][2] = { { 0, 1000 }, { 1000000, 11000 }, { 100000000, 60000 } };
    const struct pacing p = cluster_of(5000);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t sum_ms = 0;
        for (int k = 0; k < 1000; k++)
            sum_ms += pacing_relist_ms(&p, cases[i][0], chance());
        assert_in_range(sum_ms / 1000, cases[i][1] * 45 / 100, cases[i][1] * 55 / 100);
    }
}

FACT(a_fleet_stays_below_four_times_its_idle_rate)
{
    enum { NODES = 5000, OUTAGE_MS = 30000, END_S = 120 };
    const struct pacing p = cluster_of(NODES);
    int requests[END_S] = { 0 };
    for (int node = 0; node < NODES; node++) {
        int64_t back_ms = 0;
        for (unsigned attempts = 0; back_ms < OUTAGE_MS; attempts++)
            back_ms += pacing_connect_ms(&p, attempts, chance());
        for (int64_t s = back_ms / 1000; s < END_S; s += 10)
            requests[s]++;
        for (int watch = 0; watch < 4; watch++)
            requests[(back_ms + pacing_resume_ms(&p, back_ms, watch == 0, chance())) / 1000] += watch == 0 ? 2 : 3;
    }
    for (int s = 0; s < END_S; s++)
        assert_in_range(requests[s], 0, 4 * NODES / 10);
}

static void expect_turn(struct outage_wait *w, const struct err *err)
{
    (void)w;
    assert_null(err);
}

FACT(failing_watches_do_not_hold_back_the_heartbeat)
{
    const struct err err = { .code = -ETIMEDOUT };
    struct outage_wait watch = { .fn = expect_turn }, heartbeat = { .fn = expect_turn, .is_heartbeat = true };
    struct loop *loop;
    struct outage o;
    assert_int_equal(loop_new(&loop, NULL), 0);
    outage_init(&o, loop);
    outage_note_failure(&o, &watch, false, &err);
    assert_false(outage_admit(&o, &watch));
    assert_true(outage_admit(&o, &heartbeat));
    outage_note_failure(&o, &heartbeat, false, &err);
    while (!o.probe)
        (void)loop_once(loop, 20);
    assert_false(outage_admit(&o, &heartbeat));
    outage_note_failure(&o, &watch, false, &err);
    assert_false(outage_admit(&o, &watch));
    while (!o.probe)
        (void)loop_once(loop, 20);
    assert_ptr_equal(o.probe, &heartbeat);
    outage_done(&o);
    loop_free(loop);
}
