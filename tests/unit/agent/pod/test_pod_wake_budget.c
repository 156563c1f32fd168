/* SPDX-License-Identifier: Apache-2.0 */
/* The budget of a node with 1000 MiB, whose margin is 100 MiB. */
#include "base/limits.h"
#include "base/mem.h"
#include "decide/wake_budget.h"
#include "fact.h"
#include "fixture.h"

#define MB(n) ((int64_t)(n) * (int64_t)MIB)
enum { NOW_S = 1000 };

static struct budget_node node;
static struct budget_pod pods[16];
static char names[] = "abcdefghijklmnop";
static size_t pods_len;
static bool is_freeing;

static void setup(void)
{
    scene_setup();
    node = (struct budget_node){ .allocatable_bytes = MB(1000),
                                 .swap_free_bytes = MB(1000),
                                 .now_boot_ns = NOW_S * NS_PER_S };
    pods_len = 0;
}
EACH_FACT(setup, scene_done);

/* The pods are called a, b, c and so on. */
static struct budget_pod *add(enum budget_role role, int mib, int rank_s)
{
    pods[pods_len] = (struct budget_pod){
        .role = role, .bytes = MB(mib), .rank_boot_ns = rank_s * NS_PER_S, .user = &names[pods_len]
    };
    return &pods[pods_len++];
}

static const char *chosen_with(int headroom_mib)
{
    static char text[ARRAY_LEN(pods) + 1];
    struct budget_pod copy[ARRAY_LEN(pods)];
    size_t len = 0;

    memcpy(copy, pods, sizeof(pods));
    node.headroom_bytes = MB(headroom_mib);
    is_freeing = budget_choose(copy, pods_len, &node);
    for (size_t i = 0; i < pods_len; i++)
        if (copy[i].is_chosen)
            text[len++] = *(const char *)copy[i].user;
    text[len] = '\0';
    return text;
}

FACT(turns_go_to_as_many_as_fit_and_first_to_the_most_urgent_stops)
{
    (void)add(BUDGET_AWAITS_START, 100, NOW_S - 9);
    (void)add(BUDGET_AWAITS_STOP, 100, NOW_S + 20);
    (void)add(BUDGET_AWAITS_STOP, 100, NOW_S + 10);
    assert_string_equal(chosen_with(300), "cba");
    assert_string_equal(chosen_with(299), "cb");
    (void)add(BUDGET_HAS_TURN, 150, 0);
    assert_string_equal(chosen_with(299), "c");
    assert_string_equal(chosen_with(200), "");
}

FACT(without_any_room_the_pods_proceed_one_at_a_time)
{
    (void)add(BUDGET_AWAITS_START, 100, NOW_S - 9);
    (void)add(BUDGET_AWAITS_START, 100, NOW_S - 8);
    assert_string_equal(chosen_with(0), "a");
    assert_false(is_freeing);
}

FACT(a_start_waits_for_trims_but_not_for_ever)
{
    struct budget_pod *waiting = add(BUDGET_AWAITS_START, 100, NOW_S - 9);

    (void)add(BUDGET_RUNNING, 300, 1);
    assert_string_equal(chosen_with(50), "b");
    waiting->rank_boot_ns -= 60 * NS_PER_S;
    assert_string_equal(chosen_with(50), "ab");
    node.granted_boot_ns = node.now_boot_ns;
    assert_string_equal(chosen_with(50), "b");
}

FACT(the_longest_idle_pods_are_trimmed_until_the_margin_is_free)
{
    for (int i = 0; i < 8; i++)
        (void)add(BUDGET_RUNNING, 30, 100 - i);
    assert_string_equal(chosen_with(100), "");
    assert_false(budget_is_tight(pods, pods_len, &node));
    assert_string_equal(chosen_with(50), "hg");
    assert_true(budget_is_tight(pods, pods_len, &node));
    assert_string_equal(chosen_with(-500), "hgfe");
    (void)add(BUDGET_TRIMMING, 30, 0);
    assert_string_equal(chosen_with(50), "h");
    assert_true(is_freeing);
}

FACT(pods_that_need_their_memory_are_trimmed_only_to_prevent_an_eviction)
{
    add(BUDGET_RUNNING, 10, 1)->is_in_use = true;
    add(BUDGET_RUNNING, 10, 2)->settled_bytes = MB(9);
    add(BUDGET_RUNNING, 10, 3)->forced_boot_ns = (NOW_S - 10) * NS_PER_S;
    add(BUDGET_RUNNING, 10, 4)->forced_boot_ns = (NOW_S - 1) * NS_PER_S;
    (void)add(BUDGET_RUNNING, 1, 5);
    assert_string_equal(chosen_with(0), "");
    assert_string_equal(chosen_with(-1), "abc");
    node.swap_free_bytes = 0;
    assert_string_equal(chosen_with(-1), "");
    assert_false(is_freeing);
}

FACT(a_start_reserves_its_request_or_a_guess_within_its_limit)
{
    static const char format[] = "{'spec':{'containers':[{'name':'a','image':'i','resources':{%s}}]}}";

    scene_use(format, "");
    assert_int_equal(budget_start_bytes(scene.pod), MB(256));
    scene_use(format, "'requests':{'memory':'2Mi'},'limits':{'memory':'64Mi'}");
    assert_int_equal(budget_start_bytes(scene.pod), MB(64));
    scene_use(format, "'requests':{'memory':'500Mi'},'limits':{'memory':'64Gi'}");
    assert_int_equal(budget_start_bytes(scene.pod), MB(500));
}
