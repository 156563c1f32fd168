/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/resources.h"

#include "fact.h"

enum { UNIT = 65536 };

/* Returns the start of the chosen range in multiples of UNIT, or -1 if no range is free. */
static int64_t choose(const struct user_pool *pool, const struct rt_ids *taken, size_t taken_len)
{
    struct rt_ids chosen;
    if (!users_choose(pool, taken, taken_len, &chosen))
        return -1;
    assert_int_equal(chosen.len, pool->ids_a_pod);
    assert_int_equal(chosen.first % UNIT, 0);
    return chosen.first / UNIT;
}

FACT(a_pod_gets_the_lowest_range_that_is_free)
{
    const struct user_pool pool = { .ids = { 3 * UNIT, 4 * UNIT }, .ids_a_pod = UNIT };
    const struct rt_ids taken[] = { { 4 * UNIT, UNIT }, { .len = 0 }, { 3 * UNIT, UNIT }, { 6 * UNIT, UNIT } };
    assert_int_equal(choose(&pool, NULL, 0), 3);
    assert_int_equal(choose(&pool, taken, 1), 3);
    assert_int_equal(choose(&pool, taken, ARRAY_LEN(taken)), 5);
}

FACT(an_exhausted_pool_has_no_range)
{
    const struct user_pool pool = { .ids = { 3 * UNIT, 2 * UNIT }, .ids_a_pod = UNIT }, none = { .why_not = "x" };
    const struct rt_ids taken[] = { { 3 * UNIT, UNIT }, { 4 * UNIT, UNIT } };
    assert_int_equal(choose(&pool, taken, 2), -1);
    assert_int_equal(choose(&none, NULL, 0), -1);
}

FACT(a_new_range_does_not_overlap_ranges_of_another_size)
{
    const struct user_pool large = { .ids = { 2 * UNIT, 20 * UNIT }, .ids_a_pod = 2 * UNIT };
    const struct rt_ids small[] = { { 2 * UNIT, UNIT }, { 5 * UNIT, UNIT } };
    assert_int_equal(choose(&large, small, 2), 6);
    const struct user_pool pool = { .ids = { UNIT, 20 * UNIT }, .ids_a_pod = UNIT };
    const struct rt_ids wide[] = { { 0, 2 * UNIT }, { 2 * UNIT, 4 * UNIT } };
    assert_int_equal(choose(&pool, wide, 2), 6);
}

/* System calls treat (uid_t)-1 as "no ID". */
FACT(the_highest_id_is_never_allocated)
{
    const struct user_pool pool = { .ids = { 65534u * UNIT, 2u * UNIT - 1 }, .ids_a_pod = UNIT };
    const struct rt_ids taken = { 65534u * UNIT, UNIT };
    assert_int_equal(choose(&pool, NULL, 0), 65534);
    assert_int_equal(choose(&pool, &taken, 1), -1);
}
