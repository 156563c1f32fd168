/* SPDX-License-Identifier: Apache-2.0 */
/* The offer of a node with 3200 millicores and 3200 MiB, whose steps are 100 of each. */
#include "base/limits.h"
#include "base/now.h"
#include "decide/overcommit.h"
#include "fact.h"

#define MB(n) ((int64_t)(n) * (int64_t)MIB)

static struct overcommit_node node;
static struct overcommit_offer offer;
static struct overcommit_pod pod;

static void setup(void)
{
    node = (struct overcommit_node){
        .factor = 4, .allocatable = { 3200, MB(3200) }, .swap_free_bytes = MB(100000), .now_boot_ns = NS_PER_S
    };
    offer = (struct overcommit_offer){ .changed_boot_ns = 0 };
    pod = (struct overcommit_pod){
        .requests = { 100, MB(130) }, .resident_bytes = MB(20), .swap_bytes = MB(60), .is_asleep = true
    };
}
EACH_FACT(setup, NULL);

/* Returns true if the offer changes when the node has so many copies of the pod, some seconds later. */
static bool changes_after(int seconds, int pods)
{
    struct overcommit_sums sums = { .swap_bytes = 0 };

    node.now_boot_ns += seconds * NS_PER_S;
    for (int i = 0; i < pods; i++)
        overcommit_add(&sums, &pod, &node);
    return overcommit_update(&offer, &sums, &node);
}

FACT(the_node_offers_what_its_sleeping_pods_do_not_use_up_to_the_factor)
{
    assert_true(changes_after(0, 10));
    assert_int_equal(offer.amounts.cpu_milli, 1000);
    assert_int_equal(offer.amounts.memory_bytes, MB(1000));
    assert_false(changes_after(1, 500));
    assert_true(changes_after(10, 500));
    assert_int_equal(offer.amounts.cpu_milli, 3 * 3200);
    assert_int_equal(offer.amounts.memory_bytes, 3 * MB(3200));
}

FACT(swap_bounds_the_offer_and_its_pool_counts_as_used)
{
    node.swap_cost = 0.5;
    assert_true(changes_after(0, 10));
    assert_int_equal(offer.amounts.memory_bytes, MB(700));
    node.swap_free_bytes = MB(100);
    pod.swap_bytes = MB(10);
    assert_true(changes_after(100, 10));
    assert_int_equal(offer.amounts.memory_bytes, MB(200));
    node.swap_free_bytes = pod.swap_bytes = 0;
    assert_true(changes_after(100, 10));
    assert_int_equal(offer.amounts.memory_bytes + offer.amounts.cpu_milli, 0);
}

FACT(a_pod_that_has_not_slept_adds_nothing)
{
    pod.is_asleep = false;
    assert_false(changes_after(1000, 10));
}

FACT(a_visit_changes_nothing_but_long_use_does)
{
    assert_true(changes_after(0, 10));
    pod.is_asleep = false;
    pod.woke_boot_ns = node.now_boot_ns;
    assert_false(changes_after(290, 10));
    assert_true(changes_after(20, 10));
    assert_int_equal(offer.amounts.memory_bytes, 0);
}

FACT(small_growth_changes_nothing)
{
    assert_true(changes_after(0, 10));
    pod.resident_bytes += MB(5);
    assert_false(changes_after(1000, 10));
}

FACT(the_offer_falls_at_once_below_the_requests_that_back_it)
{
    assert_true(changes_after(0, 10));
    assert_true(changes_after(0, 3));
    assert_int_equal(offer.amounts.cpu_milli, 300);
    assert_int_equal(offer.amounts.memory_bytes, MB(300));
}

FACT(a_node_that_is_short_of_memory_offers_no_more)
{
    node.is_short = true;
    assert_false(changes_after(1000, 10));
}
