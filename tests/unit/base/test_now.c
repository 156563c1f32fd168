/* SPDX-License-Identifier: Apache-2.0 */
#include "base/now.h"

#include "fact.h"

FACT(seconds_beyond_64_bits_of_nanoseconds_saturate)
{
    assert_int_equal(ns_from_seconds(-2, 5), -2 * NS_PER_S + 5);
    assert_int_equal(ns_from_seconds(INT64_MAX / NS_PER_S, NS_PER_S - 1), INT64_MAX);
    assert_int_equal(ns_from_seconds(INT64_MAX, 0), INT64_MAX);
    assert_int_equal(ns_from_seconds(INT64_MIN, 0), INT64_MIN);
}

FACT(elapsed_time_saturates_in_both_directions)
{
    assert_int_equal(elapsed_ns_between(5, 3), -2);
    assert_int_equal(elapsed_ns_between(0, ELAPSED_MAX_NS + 1), ELAPSED_MAX_NS);
    assert_int_equal(elapsed_ns_between(ELAPSED_MAX_NS + 1, 0), -ELAPSED_MAX_NS);
    assert_int_equal(elapsed_ns_between(INT64_MIN, INT64_MAX), ELAPSED_MAX_NS);
    assert_int_equal(elapsed_ns_between(INT64_MAX, INT64_MIN), -ELAPSED_MAX_NS);
}

FACT(a_moment_is_neither_in_the_future_nor_older_than_a_century)
{
    const struct now now = { .wall_ns = 1000, .boot_ns = 100 };
    struct moment moment = { 0 };

    moment_set(&moment, 990, &now);
    assert_int_equal(moment.boot_ns, 90);
    moment_set(&moment, INT64_MAX, &now);
    assert_int_equal(moment.boot_ns, 100);
    moment_set(&moment, INT64_MIN, &now);
    assert_int_equal(moment.boot_ns, 100 - ELAPSED_MAX_NS);
}
