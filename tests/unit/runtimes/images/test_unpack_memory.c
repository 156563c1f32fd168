/* SPDX-License-Identifier: Apache-2.0 */
#include "store/unpack_memory.h"

#include "fact.h"

static struct unpack_memory budget;
static struct memory_claim a, b, other; /* The first two belong to one image. */
static unsigned grants;

static void on_granted(struct memory_claim *c)
{
    (void)c;
    grants++;
}

static void set_up(void)
{
    unpack_memory_init(&budget, 64);
    a = (struct memory_claim){ .budget = &budget, .image = &a, .on_granted = on_granted };
    b = a;
    other = (struct memory_claim){ .budget = &budget, .image = &other, .on_granted = on_granted };
    grants = 0;
}

static void tear_down(void)
{
    memory_claim_set(&a, 0);
    memory_claim_set(&b, 0);
    memory_claim_set(&other, 0);
    assert_true(list_empty(&budget.claims));
}
EACH_FACT(set_up, tear_down);

FACT(claims_that_fit_are_granted_together)
{
    memory_claim_set(&a, 32);
    memory_claim_set(&b, 32);
    memory_claim_set(&other, 1);
    assert_int_equal(grants, 2);
    memory_claim_set(&a, 0);
    assert_int_equal(grants, 3);
}

FACT(claims_beyond_the_budget_are_granted_one_at_a_time_in_order)
{
    memory_claim_set(&a, 128);
    memory_claim_set(&other, UINT64_MAX);
    memory_claim_set(&b, 128);
    assert_int_equal(grants, 1);
    memory_claim_set(&a, 0);
    assert_true(memory_claim_is_holding(&other));
    assert_true(memory_claim_is_waiting(&b));
}

FACT(two_holders_that_need_more_do_not_wait_for_each_other)
{
    memory_claim_set(&a, 32);
    memory_claim_set(&b, 32);
    memory_claim_set(&a, 128);
    assert_true(memory_claim_is_waiting(&a));
    memory_claim_set(&b, 128);
    assert_false(memory_claim_is_waiting(&a));
    assert_true(memory_claim_is_waiting(&b));
}

FACT(an_overdue_claim_waits_only_for_its_own_image)
{
    memory_claim_set(&a, 128);
    memory_claim_set(&b, 128);
    memory_claim_set(&other, 128);
    memory_claim_set_overdue(&b);
    memory_claim_set_overdue(&other);
    assert_true(memory_claim_is_waiting(&b));
    assert_true(memory_claim_is_holding(&other));
}
