/* SPDX-License-Identifier: Apache-2.0 */
/* Probes and hooks, to the tenth of a second. What a container answers stands in the command (world_providers.c). */
#include "base/mem.h"
#include "base/str.h"
#include "story.h"

EACH_FACT(story_setup, story_teardown);

static const struct oracle_run *run(const char *uid, const char *container, size_t n)
{
    const struct oracle_run *r = oracle_run(world.oracle, uid, container, n);
    assert_non_null(r);
    return r;
}

static void assert_at_ms(int64_t is_ms, int64_t wanted_ms)
{
    enum { WORK_MS = 60 }; /* looks, answers, files */
    if (is_ms < wanted_ms || is_ms > wanted_ms + WORK_MS)
        fail_msg("it is at %lld ms, not at %lld", (long long)is_ms, (long long)wanted_ms);
}

FACT(readiness_comes_soon_after_the_probe_can_pass)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'server:1','readinessProbe':{'exec':{'command':['7','20','9999']},"
                                           "'initialDelaySeconds':5,'periodSeconds':2,'failureThreshold':2}}]}}");
    sim_run_for(world.loop, 1000);
    while (!world_container(&world, uid, "c")->ready) /* The probe can pass from 7 s on. Its period would end at 8 s. */
        assert_true(sim_step(world.loop));
    assert_in_range(sim_now_ms() - run(uid, "c", 0)->started_ms, 7000, 7250);
    while (world_container(&world, uid, "c")->ready) /* from 20 on it is not well: the second time it says so counts */
        assert_true(sim_step(world.loop));
    assert_in_range(sim_now_ms() - run(uid, "c", 0)->started_ms, 23000, 23350);
    sim_run_for(world.loop, 60 * 1000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 0);
}

FACT(readiness_comes_back_though_the_answer_to_its_loss_was_lost)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'server:1','readinessProbe':{'exec':{'command':['7','6','9999']},"
                                           "'periodSeconds':1,'failureThreshold':1}}]}}"); /* not well at 6 */
    sim_run_for(world.loop, 5500);
    world.fails[CALL_STATUS] = FAULT_LIE; /* the server takes it, and nobody hears that it has */
    sim_run_for(world.loop, 1000);
    world.fails[CALL_STATUS] = FAULT_NONE;
    assert_false(world_container(&world, uid, "c")->ready);
    sim_run_for(world.loop, 3000); /* The repair of a status that never appears would take five seconds. */
    assert_true(world_container(&world, uid, "c")->ready);
    sim_run_for(world.loop, 59000);
    assert_true(world_container(&world, uid, "c")->ready);
}

FACT(a_container_is_killed_when_its_probe_has_failed_so_often_and_not_before)
{
    rt_fake_script(world.fake, "polite:1", &(struct rt_fake_script){ .present = true, .exits_zero_on_stop = true });
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'restartPolicy':'OnFailure',"
                                           "'containers':[{'name':'c','image':'polite:1','livenessProbe':{'exec':"
                                           "{'command':['0','11','9999']},'periodSeconds':5,'failureThreshold':2}}]}}");
    sim_run_for(world.loop, 21 * 1000); /* well at 0, 5 and 10 */
    assert_at_ms((run(uid, "c", 0)->stop_ms - run(uid, "c", 0)->started_ms) / 100 * 100, 20000);
    assert_int_equal(run(uid, "c", 0)->exit_code, 0); /* which is no success */
    assert_at_ms(run(uid, "c", 1)->started_ms - run(uid, "c", 0)->ended_ms, 0);
    assert_non_null(world_container(&world, uid, "c")->state.running);
    assert_true(world_saw_event(&world, "web/c Killing Container c failed liveness probe, will be restarted"));
}

FACT(an_early_success_of_the_startup_probe_brings_no_liveness_failure_nearer)
{
    /* The startup probe can pass from 1 s on, and its period ends at 30 s. The liveness probe passes from 45 s on. */
    const char *uid = world_create(&world,
                                   "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                   "'server:1','startupProbe':{'exec':{'command':['1','9999','9999']},"
                                   "'periodSeconds':30},'livenessProbe':{'exec':{'command':['45','100','9999']},"
                                   "'periodSeconds':10,'failureThreshold':3}}]}}");
    sim_run_for(world.loop, 3000);
    assert_true(world_container(&world, uid, "c")->ready);
    sim_run_for(world.loop, 96000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 0);
    sim_run_for(world.loop, 40000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 1);
}

FACT(sidecars_begin_before_the_app_and_end_after_it_in_reverse)
{
    rt_fake_script(world.fake, "slow:1", &(struct rt_fake_script){ .present = true, .stop_ms = 4000 });
    const char *uid = world_create(
        &world,
        "{'metadata':{'name':'web'},'spec':{'initContainers':["
        "{'name':'one','image':'server:1','restartPolicy':'Always'},"
        "{'name':'two','image':'server:1','restartPolicy':'Always','startupProbe':{'exec':{'command':['3','9999',"
        "'9999']},'periodSeconds':1,'failureThreshold':9}}],"
        "'containers':[{'name':'app','image':'slow:1'}]}}");
    sim_run_for(world.loop, 5000);
    assert_at_ms(run(uid, "two", 0)->started_ms - run(uid, "one", 0)->started_ms, 0);
    assert_at_ms(run(uid, "app", 0)->started_ms - run(uid, "two", 0)->started_ms, 3000);
    int64_t deleted_ms = sim_now_ms();
    world_delete(&world, uid, 10);
    sim_run_for(world.loop, 10000);
    assert_string_equal(world_phase(&world, uid), "gone");
    assert_at_ms(run(uid, "app", 0)->ended_ms - deleted_ms, 4000);
    assert_at_ms(run(uid, "two", 0)->stop_ms - run(uid, "app", 0)->ended_ms, 0);
    assert_at_ms(run(uid, "one", 0)->stop_ms - run(uid, "two", 0)->ended_ms, 0);
}

/* Its sidecar lives for a second, its image takes longer; it has run, and its sandbox is lost. */
static const char *app_behind_a_frail_sidecar(void)
{
    const char *uid = world_create(
        &world,
        "{'metadata':{'name':'web'},'spec':{'initContainers':[{'name':'frail','image':'server:1',"
        "'restartPolicy':'Always','livenessProbe':{'exec':{'command':['0','1','9999']},'periodSeconds':1,"
        "'failureThreshold':1}}],'containers':[{'name':'app','image':'remote:1','imagePullPolicy':'Always'}]}}");
    struct pod_view view;
    sim_run_for(world.loop, 30 * 1000);
    assert_true(pods_find_uid(world.pods, uid, &view));
    AUTO(free) char *sandbox = xstrdup(view.sandbox_id);
    assert_int_equal(rt_fake_break_sandbox(world.fake, sandbox), 0);
    while (!oracle_run(world.oracle, uid, "frail", 4))
        assert_true(sim_step(world.loop));
    return uid;
}

FACT(an_app_that_was_sent_for_its_image_comes_though_its_sidecar_went_down_meanwhile)
{
    const char *uid = app_behind_a_frail_sidecar();
    sim_run_for(world.loop, 2000);
    assert_at_ms(run(uid, "app", 1)->started_ms - run(uid, "frail", 4)->started_ms, 1500);
    assert_true(run(uid, "frail", 4)->ended_ms < run(uid, "app", 1)->started_ms);
}

FACT(an_app_of_which_a_new_agent_knows_nothing_waits_for_a_sidecar_that_is_down)
{
    const char *uid = app_behind_a_frail_sidecar();
    sim_run_for(world.loop, 1100);
    world_kill_agent(&world);
    world_start_agent(&world);
    while (!oracle_run(world.oracle, uid, "frail", 5)) {
        sim_run_for(world.loop, 1000);
        world_check_calm(&world);
    }
    sim_run_for(world.loop, 2000);
    assert_at_ms(run(uid, "app", 1)->started_ms - run(uid, "frail", 5)->started_ms, 1500);
}

FACT(a_preStop_hook_has_a_second_without_grace_when_its_pod_is_to_go_and_none_when_the_container_alone_is)
{
    const char *json = "{'metadata':{'name':'web'},'spec':{'terminationGracePeriodSeconds':0,'containers':[{'name':'c',"
                       "'image':'deaf:1','lifecycle':{'preStop':{'exec':{'command':['60000']}}}}]}}";
    const char *changed = world_create(&world, json), *deleted = world_create(&world, json);
    sim_run_for(world.loop, 1000);
    int64_t asked_ms = sim_now_ms();
    world_set_image(&world, changed, "c", "server:1");
    world_delete(&world, deleted, 0);
    sim_run_for(world.loop, 5000);
    assert_int_equal(run(changed, "c", 0)->pre_stop_ms, -1);
    assert_at_ms(run(changed, "c", 0)->ended_ms - asked_ms, 2000);
    assert_at_ms(run(deleted, "c", 0)->pre_stop_ms - asked_ms, 0);
    assert_at_ms(run(deleted, "c", 0)->ended_ms - asked_ms, 3000);
}

FACT(a_preStop_hook_that_had_no_time_at_a_stop_that_failed_has_it_at_the_next)
{
    const char *uid = world_create(
        &world, "{'metadata':{'name':'web'},'spec':{'terminationGracePeriodSeconds':0,'containers':[{'name':'c',"
                "'image':'server:1','lifecycle':{'preStop':{'exec':{'command':['3000']}}}}]}}");
    sim_run_for(world.loop, 1000);
    world.fails[RT_FAKE_STOP] = FAULT_FAIL;
    world_set_image(&world, uid, "c", "deaf:1");
    sim_run_for(world.loop, 500);
    world.fails[RT_FAKE_STOP] = FAULT_NONE;
    assert_int_equal(run(uid, "c", 0)->pre_stop_ms, -1);
    int64_t deleted_ms = sim_now_ms();
    world_delete(&world, uid, 20);
    sim_run_for(world.loop, 5000);
    assert_at_ms(run(uid, "c", 0)->ended_ms - run(uid, "c", 0)->pre_stop_ms, 3000);
    assert_true(run(uid, "c", 0)->pre_stop_ms >= deleted_ms);
}

FACT(a_preStop_hook_runs_once_and_within_the_grace)
{
    const char *uid = world_create(
        &world, "{'metadata':{'name':'web'},'spec':{'containers':["
                "{'name':'quick','image':'deaf:1','lifecycle':{'preStop':{'exec':{'command':['3000']}}}},"
                "{'name':'slow','image':'deaf:1','lifecycle':{'preStop':{'exec':{'command':['60000']}}}}]}}");
    sim_run_for(world.loop, 1000);
    int64_t deleted_ms = sim_now_ms();
    world_delete(&world, uid, 10);
    world.fails[RT_FAKE_STOP] = true; /* the first one: it is asked again a second later, without its hook */
    sim_run_for(world.loop, 3500);
    world.fails[RT_FAKE_STOP] = false;
    sim_run_for(world.loop, 10000);
    assert_at_ms(run(uid, "quick", 0)->ended_ms - deleted_ms, 10000);
    assert_at_ms(run(uid, "slow", 0)->ended_ms - deleted_ms, 12000); /* two seconds are left in any case */
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(a_shorter_grace_period_does_not_begin_a_preStop_sleep_again)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'a',"
                                           "'image':'server:1','lifecycle':{'preStop':{'sleep':{'seconds':15}}}}]}}");
    sim_run_for(world.loop, 2000);
    world_delete(&world, uid, 60);
    sim_run_for(world.loop, 10000);
    world_delete(&world, uid, 15);
    sim_run_for(world.loop, 6000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(a_shorter_grace_period_runs_a_blocked_preStop_hook_again)
{
    const char *uid = world_create(
        &world, "{'metadata':{'name':'web'},'spec':{'initContainers':[{'name':'side','restartPolicy':'Always',"
                "'image':'server:1','lifecycle':{'preStop':{'exec':{'command':['8000']}}}}],'containers':["
                "{'name':'ended','image':'deaf:1','lifecycle':{'preStop':{'exec':{'command':['1000']}}}},"
                "{'name':'blocked','image':'server:1','lifecycle':{'preStop':{'exec':{'command':['8000']}}}}]}}");
    sim_run_for(world.loop, 2000);
    const int64_t deleted_ms = sim_now_ms();
    world_delete(&world, uid, 100);
    sim_run_for(world.loop, 5000);
    world_delete(&world, uid, 50);
    sim_run_for(world.loop, 5000);
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 40000);
    assert_at_ms(run(uid, "ended", 0)->pre_stop_ms - deleted_ms, 0);
    assert_at_ms(run(uid, "side", 0)->pre_stop_ms - deleted_ms, 10000);
    assert_at_ms(run(uid, "blocked", 0)->pre_stop_ms - deleted_ms, 10000);
    assert_at_ms(run(uid, "blocked", 0)->ended_ms - deleted_ms, 18000);
    assert_int_equal(world_count_events(&world, "FailedPreStopHook"), 0);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(a_new_agent_restarts_the_grace_period_with_the_preStop_hook)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'deaf:1','lifecycle':{'preStop':{'exec':{'command':['20000']}}}}]}}");
    sim_run_for(world.loop, 1000);
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 15000);
    world_kill_agent(&world);
    world_start_agent(&world);
    const int64_t restarted_ms = sim_now_ms();
    sim_run_for(world.loop, 40000);
    assert_at_ms(run(uid, "c", 0)->ended_ms - restarted_ms, 30000);
}

FACT(a_preStop_hook_may_outlast_the_grace_period_but_not_its_container)
{
    static const char *const hooks_ms[] = { "11000", "60000" };
    for (size_t i = 0; i < ARRAY_LEN(hooks_ms); i++) {
        AUTO(free)
        char *json = xasprintf("{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':'deaf:1',"
                               "'lifecycle':{'preStop':{'exec':{'command':['%s']}}}}]}}",
                               hooks_ms[i]);
        const char *uid = world_create(&world, json);
        sim_run_for(world.loop, 1000);
        world_delete(&world, uid, 10);
        sim_run_for(world.loop, 13000);
        assert_string_equal(world_phase(&world, uid), "gone");
        assert_int_equal(world_count_events(&world, "FailedPreStopHook"), i);
    }
}

FACT(the_longest_sleep_that_the_api_accepts_does_not_overflow)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'server:1','lifecycle':{'postStart':{'sleep':{'seconds':"
                                           "9223372036854775807}}}}]}}");
    sim_run_for(world.loop, 5000);
    assert_non_null(world_container(&world, uid, "c")->state.waiting);
}

FACT(a_deletion_shortens_the_stop_after_a_failed_postStart_hook)
{
    world.fails[CALL_HOOK] = FAULT_FAIL;
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'terminationGracePeriodSeconds':600,"
                                           "'containers':[{'name':'c','image':'deaf:1','lifecycle':{'postStart':"
                                           "{'exec':{'command':['100']}}}}]}}");
    sim_run_for(world.loop, 5000);
    assert_true(world_saw_event(&world, "FailedPostStartHook"));
    world_delete(&world, uid, 10);
    sim_run_for(world.loop, 9000);
    assert_true(run(uid, "c", 0)->ended_ms < 0);
    sim_run_for(world.loop, 4000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(postStart_runs_if_the_start_has_succeeded_despite_an_error)
{
    world.fails[RT_FAKE_START] = FAULT_LIE;
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'server:1','lifecycle':{'postStart':{'sleep':{'seconds':900}}}}]}}");
    sim_run_for(world.loop, 600 * 1000);
    assert_false(world_container(&world, uid, "c")->ready);
    sim_run_for(world.loop, 600 * 1000);
    assert_true(world_container(&world, uid, "c")->ready);
}

FACT(a_container_can_be_entered_during_its_postStart_hook)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'server:1','lifecycle':{'postStart':{'sleep':{'seconds':9}}}}]}}");
    sim_run_for(world.loop, 2000);
    assert_non_null(world_container(&world, uid, "c")->state.waiting);
    assert_non_null(pods_running_container(world.pods, "default", "web", "c"));
}
