/* SPDX-License-Identifier: Apache-2.0 */
#include "base/pass.h"

#include "base/clock.h"
#include "fact.h"

enum { HOUR_MS = 3600 * 1000 };

static struct loop *loop;
static struct pass pass;
static unsigned runs;

static void count_run(struct pass *p)
{
    (void)p;
    runs++;
}

static void setup(void)
{
    runs = 0;
    assert_int_equal(loop_new(&loop, NULL), 0);
    pass_init(&pass, loop, "test", count_run);
}

static void teardown(void)
{
    pass_stop(&pass);
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

FACT(several_requests_cause_one_run_which_forgets_later_times)
{
    assert_true(pass_is_before(&pass, clock_boot_ms() + HOUR_MS));
    pass_schedule(&pass);
    pass_schedule(&pass);
    loop_run(loop);
    assert_int_equal(runs, 1);
}

FACT(the_earliest_time_counts_even_if_it_has_passed)
{
    pass_schedule_at(&pass, clock_boot_ms() + HOUR_MS);
    pass_schedule_at(&pass, clock_boot_ms() - 1);
    pass_schedule_at(&pass, clock_boot_ms() + HOUR_MS);
    loop_run(loop);
    assert_int_equal(runs, 1);
}

FACT(a_deadline_is_due_once)
{
    int64_t deadline = 0;

    pass_set_deadline(&pass, &deadline, HOUR_MS);
    assert_false(pass_is_due(&pass, &deadline));
    pass_set_deadline(&pass, &deadline, 0);
    assert_true(pass_is_due(&pass, &deadline));
    assert_false(pass_is_due(&pass, &deadline));
}

FACT(a_retry_waits_and_reports_only_a_new_message)
{
    struct pass_retry retry = { .message = NULL };

    assert_true(pass_retry_later(&pass, &retry, xstrdup("busy"), HOUR_MS, HOUR_MS));
    assert_false(pass_retry_later(&pass, &retry, xstrdup("busy"), HOUR_MS, HOUR_MS));
    assert_true(pass_retry_later(&pass, &retry, xstrdup("absent"), HOUR_MS, HOUR_MS));
    assert_true(pass_is_before(&pass, retry.retry_boot_ms));
    pass_retry_clear(&retry);
    assert_false(pass_is_before(&pass, retry.retry_boot_ms));
}
