/* SPDX-License-Identifier: Apache-2.0 */
/* What runs again, and after how long. */
#include "base/mem.h"
#include "base/str.h"
#include "story.h"

EACH_FACT(story_setup, story_teardown);

/* How long after the end of its run n - 1 run n of the only container was made. */
static int64_t waited_ms(const char *uid, size_t n)
{
    const struct oracle_run *before = oracle_run(world.oracle, uid, "c", n - 1);
    const struct oracle_run *run = oracle_run(world.oracle, uid, "c", n);
    return before && run ? run->created_ms - before->ended_ms : -1;
}

static void assert_waits_s(const char *uid, size_t n, int64_t seconds)
{
    enum { WORK_MS = 50 }; /* looks, answers, files */
    int64_t ms = waited_ms(uid, n);
    if (ms < seconds * 1000 || ms > seconds * 1000 + WORK_MS)
        fail_msg("run %zu comes %lld ms after the end of the one before, not %lld s", n, (long long)ms,
                 (long long)seconds);
}

FACT(a_crash_loop_waits_10_20_40_seconds_and_5_minutes_at_most)
{
    static const int64_t waits_s[] = { 0, 10, 20, 40, 80, 160, 300, 300 };
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 1000 * 1000);
    for (size_t i = 0; i < ARRAY_LEN(waits_s); i++)
        assert_waits_s(uid, i + 1, waits_s[i]);
}

FACT(a_wait_is_forgotten_ten_minutes_after_it_grew_whatever_the_longest_is)
{
    rt_fake_script(world.fake, "slow:1",
                   &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 125000, .exit_code = 1 });
    world.settings.policy.restart_backoff_max_ms = 60 * 1000;
    const char *uid = story_pod("loop", "slow:1", "Always");
    sim_run_for(world.loop, 600 * 1000);
    assert_waits_s(uid, 1, 0);
    assert_waits_s(uid, 2, 10);
    assert_waits_s(uid, 3, 20);
}

FACT(a_new_image_waits_for_no_old_crash_loop_and_wakes_nothing_that_has_ended)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    const char *job =
        world_create(&world, "{\"metadata\":{\"name\":\"job\"},\"spec\":{\"restartPolicy\":\"Never\",\"containers\":["
                             "{\"name\":\"c\",\"image\":\"job:1\"},{\"name\":\"d\",\"image\":\"server:1\"}]}}");
    sim_run_for(world.loop, 400 * 1000); /* the next try is minutes away */
    world_set_image(&world, uid, "c", "server:1");
    world_set_image(&world, job, "c", "server:1"); /* it has done its work */
    world_set_image(&world, job, "d", "deaf:1");   /* it runs, and is exchanged */
    sim_run_for(world.loop, 500);
    assert_non_null(world_container(&world, uid, "c")->state.running);
    assert_non_null(world_container(&world, job, "c")->state.terminated);
    assert_null(oracle_run(world.oracle, job, "c", 1));
    assert_non_null(world_container(&world, job, "d")->state.running);
    assert_int_equal(world_container(&world, job, "d")->restart_count, 1);
}

/* Its init container runs for 20 s, and the pull of its main container's image takes an hour. */
static const char *create_pod_with_slow_prefetch(void)
{
    rt_fake_script(world.fake, "setup:1", &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 20000 });
    rt_fake_script(world.fake, "huge:1", &(struct rt_fake_script){ .pull_ms = 3600000 });
    return world_create(&world, "{'metadata':{'name':'p'},'spec':{'initContainers':[{'name':'i','image':'setup:1'}],"
                                "'containers':[{'name':'c','image':'huge:1'}]}}");
}

FACT(a_new_image_does_not_wait_for_the_prefetch_of_the_old_one)
{
    rt_fake_script(world.fake, "small:1", &(struct rt_fake_script){ .pull_ms = 10000 });
    world.settings.policy.parallel_pulls_max = 1;
    const char *uid = create_pod_with_slow_prefetch();
    sim_run_for(world.loop, 1000);
    world_set_image(&world, uid, "c", "small:1");
    sim_run_for(world.loop, 21000);
    assert_non_null(world_container(&world, uid, "c")->state.running);
}

FACT(a_new_image_does_not_wait_for_the_pull_of_the_old_one)
{
    rt_fake_script(world.fake, "huge:1", &(struct rt_fake_script){ .pull_ms = 3600000 });
    rt_fake_script(world.fake, "small:1", &(struct rt_fake_script){ .pull_ms = 1000 });
    const char *uid = story_pod("p", "huge:1", "Always");
    sim_run_for(world.loop, 1000);
    world_set_image(&world, uid, "c", "small:1");
    sim_run_for(world.loop, 5000); /* less than the back-off after a failed pull */
    assert_non_null(world_container(&world, uid, "c")->state.running);
}

FACT(a_deletion_does_not_wait_for_a_prefetch)
{
    const char *uid = create_pod_with_slow_prefetch();
    sim_run_for(world.loop, 1000);
    world_delete(&world, uid, 1);
    sim_run_for(world.loop, 10000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(an_agent_that_dies_while_it_restarts_a_container_doubles_no_wait)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 5000);
    world.fails[RT_FAKE_CREATE] = true; /* its wait is over, and it cannot be made */
    sim_run_for(world.loop, 6000);
    world_kill_agent(&world);
    world.fails[RT_FAKE_CREATE] = false;
    world_start_agent(&world);
    sim_run_for(world.loop, 1000);
    assert_non_null(oracle_run(world.oracle, uid, "c", 2));
}

FACT(only_a_container_that_must_not_run_twice_waits_for_the_disk)
{
    (void)story_pod("web", "server:1", "Always");
    (void)story_pod("retried", "crash:1", "OnFailure");
    sim_run_for(world.loop, 60 * 1000);
    assert_int_equal(world.syncs, 0);
    const char *uid = story_pod("once", "job:1", "Never");
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Succeeded");
    assert_int_equal(world.syncs, 1);
}

FACT(a_termination_message_that_cannot_be_read_is_read_later)
{
    const char *uid = story_pod("once", "job:1", "Never");
    (void)map_put(&world.texts, "/root-dir/pods/uid-1/containers/c/0", xstrdup("bye"));
    sim_run_for(world.loop, 300);
    world.fails[CALL_FILES_READ] = FAULT_FAIL;
    sim_run_for(world.loop, 30 * 1000);
    world.fails[CALL_FILES_READ] = FAULT_NONE;
    sim_run_for(world.loop, 3000);
    assert_string_equal(world_container(&world, uid, "c")->state.terminated->message, "bye");
}

FACT(an_exit_code_makes_all_containers_begin_anew_init_containers_first)
{
    static const char *const features[] = { "RestartAllContainersOnContainerExits", NULL };
    world.settings.node.features = features;
    const char *uid = world_create(
        &world, "{\"metadata\":{\"name\":\"all\"},\"spec\":{\"restartPolicy\":\"Never\",\"initContainers\":[{\"name\":"
                "\"i\",\"image\":\"job:1\"}],\"containers\":[{\"name\":\"victim\",\"image\":\"server:1\"},{\"name\":"
                "\"c\",\"image\":\"crash:1\",\"restartPolicy\":\"Never\",\"restartPolicyRules\":[{\"action\":"
                "\"RestartAllContainers\",\"exitCodes\":{\"operator\":\"In\",\"values\":[3]}}]}]}}");
    sim_run_for(world.loop, 800); /* it has ended, and the init container is on its way again */
    rt_fake_script(world.fake, "crash:1", &(struct rt_fake_script){ .present = true }); /* the second time it stays */
    sim_run_for(world.loop, 5000);
    const struct k8s_container_status *victim = world_container(&world, uid, "victim");
    assert_int_equal(victim->restart_count, 1);
    assert_non_null(victim->state.running);
    assert_string_equal(victim->last_state.terminated->reason, "RestartingAllContainers");
    assert_int_equal(victim->last_state.terminated->exit_code, 137);
    assert_int_equal(world_container(&world, uid, "c")->last_state.terminated->exit_code, 3);
    const struct oracle_run *again = oracle_run(world.oracle, uid, "i", 1);
    assert_non_null(again);
    assert_true(again->ended_ms <= oracle_run(world.oracle, uid, "victim", 1)->started_ms);
    sim_run_for(world.loop, 600 * 1000);
    assert_int_equal(world_container(&world, uid, "victim")->restart_count, 1);
    assert_string_equal(world_phase(&world, uid), "Running");
}

FACT(restarts_of_all_containers_are_two_seconds_apart)
{
    static const char *const features[] = { "RestartAllContainersOnContainerExits", NULL };
    world.settings.node.features = features;
    const char *uid = world_create(
        &world,
        "{'metadata':{'name':'all'},'spec':{'containers':[{'name':'c','image':'crash:1','restartPolicy':'Never',"
        "'restartPolicyRules':[{'action':'RestartAllContainers','exitCodes':{'operator':'In','values':[3]}}]}]}}");
    sim_run_for(world.loop, 9000);
    assert_non_null(oracle_run(world.oracle, uid, "c", 5));
    assert_null(oracle_run(world.oracle, uid, "c", 6));
}

FACT(during_a_back_off_the_previous_log_is_that_of_the_last_run)
{
    struct pod_log log;
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 5000);
    for (uint32_t back = 0; back <= 2; back++) {
        assert_true(pods_log(world.pods, "default", "loop", "c", back, &log));
        assert_non_null(strstr(log.path, back == 2 ? "/0.log" : "/1.log"));
    }
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->reason, "CrashLoopBackOff");
}
