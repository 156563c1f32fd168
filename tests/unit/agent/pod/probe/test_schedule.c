/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "probe/early_check.h"
#include "probe/probes.h"

#define U PROBE_UNDECIDED
#define P PROBE_PASSED
#define F PROBE_FAILED

FACT(answers_in_a_row_make_a_verdict)
{
    static const struct {
        int success, failure;
        const char *answers;
        enum probe_verdict verdicts[8];
    } cases[] = {
        { 1, 3, "+-+---+", { P, U, P, U, U, F, P } },
        { 2, 1, "+-++-+", { U, F, U, P, F, U } },
        { 3, 2, "+++--", { U, U, P, U, F } },
        { 1, 1, "-+", { F, P } },
        { 0, 0, "---+", { U, U, F, P } }, /* without defaults */
        { 1, 3, "----", { U, U, F, F } },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_probe probe = { .success_threshold = cases[i].success, .failure_threshold = cases[i].failure };
        struct probe_tally tally = { .good = false };

        for (size_t n = 0; cases[i].answers[n]; n++)
            assert_int_equal(probe_count(&tally, &probe, cases[i].answers[n] == '+'), cases[i].verdicts[n]);
    }
}

FACT(without_a_verdict_a_container_is_alive_and_neither_started_nor_ready)
{
    assert_false(probe_verdicts_differ(PROBE_LIVENESS, U, P));
    assert_true(probe_verdicts_differ(PROBE_LIVENESS, U, F));
    assert_true(probe_verdicts_differ(PROBE_READINESS, U, P));
    assert_false(probe_verdicts_differ(PROBE_READINESS, U, F));
    assert_true(probe_verdicts_differ(PROBE_STARTUP, U, P));
    assert_true(probe_verdicts_differ(PROBE_STARTUP, U, F));
    assert_false(probe_verdicts_differ(PROBE_READINESS, P, P));
}

FACT(a_verdict_that_ends_a_run_or_its_startup_is_the_last)
{
    assert_true(probe_goes_on(PROBE_STARTUP, U));
    assert_false(probe_goes_on(PROBE_STARTUP, P));
    assert_false(probe_goes_on(PROBE_STARTUP, F));
    assert_true(probe_goes_on(PROBE_LIVENESS, P));
    assert_false(probe_goes_on(PROBE_LIVENESS, F));
    assert_true(probe_goes_on(PROBE_READINESS, F));
}

FACT(the_first_question_waits_for_the_initial_delay)
{
    static const struct {
        int delay_s, period_s;
        int64_t started_ms, began_ms; /* since boot */
        uint64_t spread;
        int64_t first_ms;
    } cases[] = {
        /* it is 100 s */
        { 5, 10, 100000, 1000, 7, 105000 },
        { 5, 10, 97000, 1000, 7, 102000 },
        { 5, 10, 50000, 1000, 7, 100000 }, /* it has waited long enough for its startup probe */
        { 0, 10, 100000, 1000, 7, 100000 },
        { 0, 10, 50000, 99000, 23456, 103456 },  /* the agent has just begun, the container runs */
        { 0, 10, 99500, 99000, 23456, 100000 },  /* it has started it itself */
        { 60, 10, 50000, 99000, 23456, 110000 }, /* the delay is not over */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct now now = { 100 * NS_PER_S, 100 * NS_PER_S };
        const struct now began = { cases[i].began_ms * NS_PER_MS, cases[i].began_ms * NS_PER_MS };
        const struct k8s_probe probe = { .initial_delay_seconds = cases[i].delay_s,
                                         .period_seconds = cases[i].period_s };
        const struct probe_target target = { .probe = &probe, .started_boot_ns = cases[i].started_ms * NS_PER_MS };

        assert_int_equal(probe_first_ms(&target, &now, &began, cases[i].spread), cases[i].first_ms);
    }
}

FACT(questions_keep_to_their_time)
{
    static const struct {
        int period_s;
        int64_t due_ms, answered_ms;
        bool settled;
        int64_t next_ms;
    } cases[] = {
        { 10, 1000, 1003, false, 11000 },  { 10, 1000, 10999, false, 11000 },
        { 10, 1000, 11005, false, 11000 }, /* it took as long as the period: at once */
        { 10, 1000, 35000, false, 31000 }, /* and then at 41 s */
        { 0, 1000, 1003, false, 11000 },   { 1, 1012, 1015, false, 2012 },
        { 1, 1012, 1015, true, 2100 },     { 1, 2100, 2103, true, 3100 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_probe probe = { .period_seconds = cases[i].period_s };

        assert_int_equal(probe_next_ms(&probe, cases[i].due_ms, cases[i].answered_ms, cases[i].settled),
                         cases[i].next_ms);
    }
}

FACT(the_pause_before_an_early_check_grows_with_time_cost_and_load)
{
    enum { CLOSED = -1 };
    static const struct {
        enum early_check_type type;
        int64_t waited_ms, since_first_response_ms, duration_ms;
        size_t waiting;
        int64_t pause_ms;
    } cases[] = {
        { EARLY_CHECK_NETWORK, 0, CLOSED, 0, 1, 10 },
        { EARLY_CHECK_NETWORK, 300, CLOSED, 0, 1, 30 },
        { EARLY_CHECK_NETWORK, 59000, CLOSED, 0, 1, 50 },
        { EARLY_CHECK_NETWORK, 60000, CLOSED, 0, 1, 3000 },
        { EARLY_CHECK_NETWORK, 5000, CLOSED, 0, 1000, 2000 },
        { EARLY_CHECK_NETWORK, 30000, 0, 0, 1, 20 },
        { EARLY_CHECK_NETWORK, 30000, 12000, 0, 1, 2000 },
        { EARLY_CHECK_NETWORK, 5000, 0, 400, 1, 400 }, /* a slow response */
        { EARLY_CHECK_EXEC, 5000, 3000, 5, 1, 500 },
        { EARLY_CHECK_EXEC, 300, 0, 300, 1, 2700 },
        { EARLY_CHECK_EXEC, 1000, 0, 1000, 1, 9000 }, /* A command that times out has been running. */
        { EARLY_CHECK_EXEC, 300, 0, 10, 50, 1000 },
        { EARLY_CHECK_EXEC, 60000, 0, 100, 1, 3000 },
        { EARLY_CHECK_EXEC, 60000, 0, 10, 51, 100000 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const int64_t now_ms = cases[i].waited_ms;
        const struct early_checks e = {
            .type = cases[i].type,
            .has_reached = cases[i].since_first_response_ms != CLOSED,
            .first_response_ms = now_ms - cases[i].since_first_response_ms,
            .duration_ms = cases[i].duration_ms,
        };

        assert_int_equal(early_checks_pause_ms(&e, cases[i].waiting, now_ms), cases[i].pause_ms);
    }
}

FACT(a_timeout_does_not_count_if_the_agent_was_stalled)
{
    static const struct {
        int64_t duration_ms, stalled_ms;
        bool is_last_try, is_from_stall;
    } cases[] = {
        { 1000, 0, false, false },    { 1000, 50, false, false }, { 2600, 2450, false, true }, /* across the deadline */
        { 1000, 800, false, true },                                                            /* before it */
        { 900, 800, false, false },   /* The check has failed by itself. */
        { 3000, 1000, false, false }, /* It has had its time all the same. */
        { 1000, 200, false, true },   { 1000, 200, true, false }, { 2600, 2450, true, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(
            probe_timeout_is_from_stall(1000, cases[i].duration_ms, cases[i].stalled_ms, cases[i].is_last_try),
            cases[i].is_from_stall);
}
