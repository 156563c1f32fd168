/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/backoff.h"

#include "fixture.h"

static struct rt_container run;

static struct container_record crashed(int64_t finished_ms, int64_t noticed_ms)
{
    struct now finished = fixture_now(finished_ms), noticed = fixture_now(noticed_ms);
    struct container_record c = { .current = &run };
    run = (struct rt_container){ .state = RT_CONTAINER_EXITED };
    c.live.exit_seen_boot_ns = noticed.boot_ns;
    c.live.ended.boot_ns = finished.boot_ns;
    return c;
}

FACT(the_first_restart_is_at_once_and_later_ones_double)
{
    static const int64_t waits_ms[] = { 0, 10000, 20000, 40000, 80000, 160000, 300000, 300000 };
    struct container_record c = crashed(0, 0);
    for (size_t i = 0; i < ARRAY_LEN(waits_ms); i++) {
        assert_int_equal(restart_wait_ms(&c, &fixture_policy), waits_ms[i]);
        struct now now = fixture_now(0);
        restart_grow(&c, &fixture_policy, &now);
    }
}

FACT(who_is_killed_for_a_probe_waits_only_when_it_comes_too_soon_after_the_one_before)
{
    static const struct {
        const char *what;
        int64_t since_last_end_ms; /* 0: it is the first to end */
        int64_t backoff_ms;
        int64_t wait_ms, next_ms;
    } cases[] = {
        { "the first is replaced at once, and not counted", 0, 0, 0, 0 },
        { "the second, too, but it counts", 6000, 0, 0, 10000 },
        { "the third comes too soon", 6000, 10000, 10000, 20000 },
        { "or late enough", 11000, 10000, 0, 20000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct container_record c = crashed(0, 0);
        struct now now = fixture_now(0);
        struct rt_container before = { .state = cases[i].since_last_end_ms ? RT_CONTAINER_EXITED : RT_CONTAINER_NONE };
        c.previous = &before;
        c.live.previous_ended.boot_ns = now.boot_ns - cases[i].since_last_end_ms * NS_PER_MS;
        c.health.probes[PROBE_LIVENESS] = PROBE_FAILED;
        c.backoff_ms = cases[i].backoff_ms;
        c.live.backoff.boot_ns = c.live.previous_ended.boot_ns;
        int64_t wait_ms = restart_wait_ms(&c, &fixture_policy);
        restart_grow(&c, &fixture_policy, &now);
        if (wait_ms != cases[i].wait_ms || c.backoff_ms != cases[i].next_ms)
            fail_msg("%s: %lld, then %lld", cases[i].what, (long long)wait_ms, (long long)c.backoff_ms);
    }
}

FACT(ten_quiet_minutes_start_it_over)
{
    struct container_record c = crashed(0, 0);
    struct now now = fixture_now(0);
    c.backoff_ms = 160000;
    c.live.backoff.boot_ns = now.boot_ns;
    c.live.ended.boot_ns = now.boot_ns + 600 * NS_PER_S;
    assert_int_equal(restart_wait_ms(&c, &fixture_policy), 160000);
    c.live.ended.boot_ns += NS_PER_S;
    assert_int_equal(restart_wait_ms(&c, &fixture_policy), 0);
    restart_grow(&c, &fixture_policy, &now);
    assert_int_equal(c.backoff_ms, 10000);
}

FACT(the_wait_counts_from_the_end_even_when_it_was_noticed_late)
{
    struct container_record c = crashed(0, 4000);
    struct now now = fixture_now(0);
    c.backoff_ms = 10000;
    c.live.backoff.boot_ns = now.boot_ns;
    assert_int_equal(restart_due_boot_ns(&c, &fixture_policy), fixture_now(10000).boot_ns);
}

FACT(a_node_may_cap_it_below_ten_seconds)
{
    struct pod_policy policy = fixture_policy;
    policy.restart_backoff_max_ms = 1000;
    struct container_record c = crashed(0, 0);
    struct now now = fixture_now(0);
    restart_grow(&c, &policy, &now);
    restart_grow(&c, &policy, &now);
    assert_int_equal(restart_wait_ms(&c, &policy), 1000);
}

FACT(a_failure_is_remembered_with_its_reason)
{
    struct retry r = { .delay_ms = 0 };
    struct now now = fixture_now(0), later = fixture_now(10000);
    backoff_fail(&r, BACKOFF_PULL, &fixture_policy, &now, "ErrImagePull", "no");
    assert_int_equal(r.delay_ms, 10000);
    assert_false(backoff_due(&r, &now));
    assert_true(backoff_due(&r, &later));
    backoff_fail(&r, BACKOFF_PULL, &fixture_policy, &now, "ErrImagePull", "still no");
    assert_int_equal(r.delay_ms, 20000);
    assert_string_equal(r.message, "still no");
    retry_clear(&r);
    assert_true(backoff_due(&r, &now));
    backoff_fail(&r, BACKOFF_STEP, &fixture_policy, &now, NULL, NULL);
    assert_int_equal(r.delay_ms, 1000);
    retry_clear(&r);
}
