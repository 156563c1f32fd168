/* SPDX-License-Identifier: Apache-2.0 */
/* test_blockers.c - which subjects count as blocking the loop. */
#include "blockers.h"

#include "fact.h"

enum { TIMEOUT_MS = 60 * 1000 };

static struct blockers blockers;
static struct loop_sample now;

static void setup(void)
{
    blockers = (struct blockers){ .limits = blocker_limits_for(TIMEOUT_MS, 0) };
}

static void teardown(void)
{
    blockers_done(&blockers);
}
EACH_FACT(setup, teardown);

/* Computes for the subject in the current callback. Returns true as soon as it is blamed. */
static bool compute(uint64_t subject, int64_t ms)
{
    now.subject = subject;
    for (; ms > 0; ms -= BLOCKERS_SAMPLE_MS) {
        now.boot_ms += BLOCKERS_SAMPLE_MS;
        if (blockers_update(&blockers, &now))
            return true;
    }
    return false;
}

/* Returns the number of the callback in which the subject is blamed, or 0 if a thousand of them do not suffice. */
static int callbacks_until_blamed(uint64_t subject, int64_t ms, int64_t pause_ms)
{
    for (int i = 1; i <= 1000; i++) {
        now.callback++;
        if (compute(subject, ms))
            return i;
        now.boot_ms += pause_ms;
    }
    return 0;
}

FACT(a_callback_that_does_not_return_is_blamed_before_the_node_is_reported)
{
    assert_false(compute(1, 15000));
    assert_true(compute(1, 500));
}

FACT(long_callbacks_add_up)
{
    assert_int_equal(callbacks_until_blamed(1, 9000, 10000), 2);
    assert_int_equal(callbacks_until_blamed(2, 2000, 10000), 9);
    assert_int_equal(callbacks_until_blamed(3, 9000, 300000), 3);
}

FACT(short_callbacks_rare_ones_and_shared_work_are_never_blamed)
{
    assert_int_equal(callbacks_until_blamed(1, 900, 0), 0);
    assert_int_equal(callbacks_until_blamed(2, 4000, 300000), 0);
    assert_int_equal(callbacks_until_blamed(0, 20000, 0), 0);
}

FACT(a_long_callback_for_many_subjects_is_blamed_on_none)
{
    for (uint64_t i = 0; i < 1000; i++)
        assert_false(compute(1 + i % 2, 500));
}

FACT(each_subject_has_its_own_debt)
{
    for (uint64_t subject = 1; subject <= 20; subject++)
        assert_false(compute(subject, 10000));
    assert_true(compute(1, 10000));
}

FACT(the_limits_follow_the_stall_timeout_and_the_watchdog)
{
    assert_int_equal(blocker_limits_for(10 * TIMEOUT_MS, 0).callback_ms, 10000);
    assert_int_equal(blocker_limits_for(10 * TIMEOUT_MS, 0).debt_ms, 150000);
    assert_int_equal(blocker_limits_for(TIMEOUT_MS, 10000).debt_ms, 10000);
    assert_int_equal(blocker_limits_for(2000, 550).callback_ms, 1000);
    assert_int_equal(blocker_limits_for(2000, 550).debt_ms, 3000);
}
