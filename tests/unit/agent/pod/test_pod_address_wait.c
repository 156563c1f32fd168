/* SPDX-License-Identifier: Apache-2.0 */
/* test_pod_address_wait.c - how long a first process waits for other nodes to learn the pod's address. */
#include "base/mem.h"
#include "decide/address_wait.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

FACT(the_margin_follows_the_time_of_the_publication_within_bounds)
{
    static const struct {
        int64_t published_ms, until_ms;
    } cases[] = { { 1, 6 }, { 20, 40 }, { 300, 400 }, { 950, 1000 }, { 5000, 1000 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct address_wait wait = address_wait_begin(NS_PER_S);

        assert_int_equal(wait.until_boot_ns, 2 * NS_PER_S);
        address_wait_record_published(&wait, NS_PER_S + cases[i].published_ms * NS_PER_MS);
        address_wait_record_published(&wait, 9 * NS_PER_S);
        assert_int_equal(wait.until_boot_ns, NS_PER_S + cases[i].until_ms * NS_PER_MS);
    }
}

FACT(a_pod_that_never_began_to_wait_does_not_wait_after_the_publication)
{
    struct address_wait wait = { .is_published = false };

    address_wait_record_published(&wait, NS_PER_S);
    assert_int_equal(wait.until_boot_ns, 0);
}

FACT(containers_are_created_during_the_wait_but_not_started)
{
    scene_see("s0 a=made +images", 0);
    scene.seen.dependencies.awaits_address = true;
    assert_string_equal(scene_plan(0), "container.create b");
    scene.seen.dependencies.awaits_address = false;
    assert_string_equal(scene_plan(0), "container.start a, container.create b");
}
