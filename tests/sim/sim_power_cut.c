/* SPDX-License-Identifier: Apache-2.0 */
/* Power cuts that roll a pod's record back to a state that is older than its status in the API server. */
#include "base/mem.h"
#include "base/str.h"
#include "story.h"

enum { SYNCED_MS = 10000, OFFLINE_MS = 8000 };

EACH_FACT(story_setup, story_teardown);

static void reboot(bool has_api)
{
    world_cut_power(&world);
    world.api_down = !has_api;
    sim_run_for(world.loop, 1000);
    world_start_agent(&world);
}

static const struct k8s_container_status *status_of(const char *uid)
{
    return world_container(&world, uid, "c");
}

/* The record on the disk has run 0, and the API server has run 2. */
static const char *pod_with_two_unsynced_restarts(void)
{
    static const char *const images[] = { "server:2", "server:1" };
    const char *uid = story_pod("web", "server:1", "Always");

    rt_fake_script(world.fake, "server:2", &(struct rt_fake_script){ .present = true });
    sim_run_for(world.loop, SYNCED_MS);
    for (size_t i = 0; i < ARRAY_LEN(images); i++) {
        world_set_image(&world, uid, "c", images[i]);
        sim_run_for(world.loop, 500);
    }
    assert_int_equal(status_of(uid)->restart_count, 2);
    return uid;
}

FACT(the_restart_count_continues_from_the_api_server)
{
    const char *uid = pod_with_two_unsynced_restarts();

    reboot(true);
    sim_run_for(world.loop, 1000);
    assert_non_null(status_of(uid)->state.running);
    assert_int_equal(status_of(uid)->restart_count, 3);
    assert_null(oracle_run(world.oracle, uid, "c", 4));
}

FACT(a_run_from_an_old_record_ends_before_the_next_one_starts)
{
    const char *uid = pod_with_two_unsynced_restarts();

    reboot(false);
    sim_run_for(world.loop, OFFLINE_MS);
    assert_int_equal(rt_fake_counts(world.fake).running, 1);
    assert_int_equal(oracle_run(world.oracle, uid, "c", 3)->attempt, 1);
    world.api_down = false;
    sim_run_for(world.loop, 60000);
    assert_int_equal(rt_fake_counts(world.fake).running, 1);
    assert_non_null(status_of(uid)->state.running);
    assert_int_equal(status_of(uid)->restart_count, 3);
}

FACT(a_deleted_pod_does_not_start_from_its_old_record)
{
    const char *uid = story_pod("web", "server:1", "Always");

    sim_run_for(world.loop, SYNCED_MS);
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 500);
    assert_string_equal(world_phase(&world, uid), "gone");
    reboot(false);
    assert_int_equal(pods_len(world.pods), 1);
    sim_run_for(world.loop, 3000); /* The network comes up late. */
    world.api_down = false;
    sim_run_for(world.loop, 60000);
    assert_null(oracle_run(world.oracle, uid, "c", 1));
    assert_int_equal(pods_len(world.pods), 0);
}

FACT(a_reported_success_stands_although_the_container_runs_again)
{
    rt_fake_script(world.fake, "long:1", &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 20000 });
    const char *uid = world_create(&world, "{'metadata':{'name':'job'},'spec':{'restartPolicy':'OnFailure',"
                                           "'containers':[{'name':'c','image':'long:1'},"
                                           "{'name':'d','image':'server:1'}]}}");

    sim_run_for(world.loop, 21000);
    assert_non_null(status_of(uid)->state.terminated);
    reboot(false);
    sim_run_for(world.loop, OFFLINE_MS);
    assert_int_equal(rt_fake_counts(world.fake).running, 2);
    world.api_down = false;
    sim_run_for(world.loop, 5000);
    assert_int_equal(rt_fake_counts(world.fake).running, 1);
    sim_run_for(world.loop, 60000);
    assert_null(oracle_run(world.oracle, uid, "c", 2));
    assert_int_equal(status_of(uid)->state.terminated->exit_code, 0);
    assert_int_equal(status_of(uid)->restart_count, 0);
    assert_int_equal(world_container(&world, uid, "d")->restart_count, 1);
}

FACT(a_container_that_was_stopped_for_a_new_image_runs_again_although_it_exited_with_0)
{
    rt_fake_script(world.fake, "polite:1", &(struct rt_fake_script){ .present = true, .exits_zero_on_stop = true });
    rt_fake_script(world.fake, "slow:1", &(struct rt_fake_script){ .pull_ms = 5000 });
    const char *uid = story_pod("job", "polite:1", "OnFailure");

    sim_run_for(world.loop, SYNCED_MS);
    world_set_image(&world, uid, "c", "slow:1");
    sim_run_for(world.loop, 1500);
    assert_non_null(status_of(uid)->state.waiting);
    reboot(true);
    sim_run_for(world.loop, 60000);
    assert_non_null(status_of(uid)->state.running);
    assert_int_equal(status_of(uid)->restart_count, 1);
}

FACT(a_pod_that_never_restarts_reports_why_its_other_containers_did_not_start)
{
    rt_fake_script(world.fake, "slow:1", &(struct rt_fake_script){ .pull_ms = 60000 });
    const char *uid = world_create(&world, "{'metadata':{'name':'job'},'spec':{'restartPolicy':'Never',"
                                           "'initContainers':[{'name':'i','image':'job:1'}],"
                                           "'containers':[{'name':'c','image':'slow:1'}]}}");

    sim_run_for(world.loop, SYNCED_MS);
    for (int i = 0; i < 2; i++) {
        reboot(true);
        sim_run_for(world.loop, SYNCED_MS);
        assert_string_equal(world_phase(&world, uid), "Failed");
        assert_string_equal(world_status(&world, uid)->reason, "SandboxLost");
        assert_non_null(strstr(world_status(&world, uid)->message, "restartPolicy is Never"));
        assert_int_equal(world_count_events(&world, "job/ SandboxLost"), 1);
    }
}

/* A kubelet gives such a pod no reason either. */
FACT(a_pod_whose_exit_code_explains_its_failure_has_no_reason)
{
    const char *uid = story_pod("job", "server:1", "Never");

    sim_run_for(world.loop, SYNCED_MS);
    reboot(true);
    sim_run_for(world.loop, SYNCED_MS);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_int_equal(status_of(uid)->state.terminated->exit_code, 255);
    assert_null(world_status(&world, uid)->reason);
    assert_false(world_saw_event(&world, "SandboxLost"));
}

FACT(a_container_of_the_previous_boot_is_not_probed)
{
    (void)world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':'server:1',"
                               "'readinessProbe':{'exec':{'command':['0','9998','9999']},'periodSeconds':1}}]}}");
    sim_run_for(world.loop, SYNCED_MS);
    reboot(false);
    sim_run_for(world.loop, OFFLINE_MS);
    assert_int_equal(rt_fake_counts(world.fake).running, 1);
    assert_int_equal(world_count_events(&world, "Unhealthy"), 0);
}
