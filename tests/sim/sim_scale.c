/* SPDX-License-Identifier: Apache-2.0 */
/* The agent's work is counted with two numbers of finished pods. */
#include "base/mem.h"
#include "base/str.h"
#include "operations.h"
#include "story.h"

enum { FEW = 20, FACTOR = 10, MANY = FEW * FACTOR, SETTLE_MS = 10000 };

static const char *uids[MANY];

static void finish_pods(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        AUTO(free) char *name = xasprintf("job-%zu", i);
        uids[i] = story_pod(name, "job:1", "Never");
    }
    sim_run_for(world.loop, 2 * SETTLE_MS);
    for (size_t i = 0; i < count; i++)
        assert_string_equal(world_phase(&world, uids[i]), "Succeeded");
}

static size_t count_operations(size_t finished, void (*step)(size_t finished))
{
    story_setup();
    finish_pods(finished);
    (void)operations_take();
    step(finished);
    const size_t count = operations_take();
    story_teardown();
    return count;
}

/* The seed orders simultaneous events differently for each size, so the counts may differ by a fifth. */
static void assert_growth(void (*step)(size_t finished), size_t factor)
{
    const size_t few = count_operations(FEW, step), many = count_operations(MANY, step);
    assert_true(few > 0);
    assert_in_range(many, 0, few * factor * 6 / 5);
}

static void run_and_delete_pods(size_t finished)
{
    struct pod_view view;
    (void)finished;
    for (size_t i = 0; i < 10; i++) {
        const char *uid = story_pod("web", "server:1", "Always");
        sim_run_for(world.loop, SETTLE_MS);
        assert_true(pods_find(world.pods, "default", "web", &view));
        assert_string_equal(view.uid, uid);
        pods_settings_changed(world.pods);
        world_delete(&world, uid, 1);
        sim_run_for(world.loop, SETTLE_MS);
        assert_false(pods_find(world.pods, "default", "web", &view));
    }
}

FACT(finished_pods_add_nothing_to_the_cost_of_another_pod)
{
    assert_growth(run_and_delete_pods, 1);
}

static void restart_agent(size_t finished)
{
    (void)finished;
    world_kill_agent(&world);
    world_start_agent(&world);
    sim_run_for(world.loop, SETTLE_MS);
}

FACT(the_cost_of_a_restart_grows_linearly)
{
    assert_growth(restart_agent, FACTOR);
}

static void delete_one_by_one(size_t finished)
{
    for (size_t i = 0; i < finished; i++) {
        world_force_delete(&world, uids[i]);
        sim_run_for(world.loop, 1000);
    }
    assert_int_equal(pods_len(world.pods), 0);
}

FACT(the_cost_of_deleting_all_finished_pods_grows_linearly)
{
    assert_growth(delete_one_by_one, FACTOR);
}

static void assert_finished_pod_is_served(const char *uid)
{
    struct pod_view view;
    struct pod_log log;
    assert_int_equal(map_len(&world.refs_of), 0);
    assert_true(pods_find_uid(world.pods, uid, &view));
    assert_string_equal(view.status->phase, "Succeeded");
    assert_true(pods_log(world.pods, "default", view.name, "c", 0, &log));
}

FACT(a_finished_pod_holds_no_references_and_causes_no_request_after_a_restart)
{
    story_setup();
    finish_pods(1);
    assert_finished_pod_is_served(uids[0]);
    const size_t reports = world_pod(&world, uids[0])->reports, saves = world.saves;
    restart_agent(1);
    assert_finished_pod_is_served(uids[0]);
    assert_int_equal(world_pod(&world, uids[0])->reports, reports);
    assert_int_equal(world.saves, saves);
    story_teardown();
}

FACT(a_finished_pod_without_a_record_costs_one_save_and_no_request)
{
    story_setup();
    finish_pods(1);
    const size_t reports = world_pod(&world, uids[0])->reports, saves = world.saves;
    world_kill_agent(&world);
    pod_store_remove(&world.store, uids[0]);
    world_start_agent(&world);
    sim_run_for(world.loop, SETTLE_MS);
    assert_finished_pod_is_served(uids[0]);
    assert_int_equal(world_pod(&world, uids[0])->reports, reports);
    assert_int_equal(world.saves, saves + 1);
    story_teardown();
}

static size_t most_operations;

static void keep_most_operations(void *user)
{
    const size_t count = operations_take();
    (void)user;
    most_operations = count > most_operations ? count : most_operations;
}

/* Returns the operations of the longest callback, after all pods have changed at once. */
static size_t longest_callback(size_t pods)
{
    story_setup();
    finish_pods(pods);
    for (size_t i = 0; i < pods; i++)
        pods_refs_changed(world.pods, uids[i]);
    most_operations = 0;
    (void)operations_take();
    sim_after_step(world.loop, keep_most_operations, NULL);
    sim_run_for(world.loop, SETTLE_MS);
    story_teardown();
    return most_operations;
}

FACT(the_passes_over_many_pods_yield_to_the_loop)
{
    const size_t half = longest_callback(MANY / 2);
    assert_true(half > 0);
    assert_in_range(longest_callback(MANY), 0, half * 6 / 5);
}
