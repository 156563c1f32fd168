/* SPDX-License-Identifier: Apache-2.0 */
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

enum { HALT_MS = 60000 };

static void see_halting(const char *words, int64_t now_ms)
{
    const struct now now = fixture_now(now_ms);

    scene_see(words, now_ms);
    scene.seen.is_withdrawn = true;
    scene.seen.halt_boot_ns = fixture_now(HALT_MS).boot_ns;
    record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now, NULL);
}

FACT(a_withdrawn_pod_is_not_ready_but_keeps_running)
{
    scene_see("s0 a=run b=run", 0);
    scene.seen.is_withdrawn = true;
    assert_string_equal(scene_plan(0), "");
    scene_tells(0, "'phase':'Running' & 'reason':'NodeShutdown'");
}

FACT(a_halted_container_returns_although_it_has_exited_with_0)
{
    scene_use("{'spec':{'restartPolicy':'OnFailure','containers':[{'name':'a','image':'i'}]}}");
    see_halting("s0 a=run", 0);
    assert_string_equal(scene_plan(0), "container.stop a");
    scene_begin(0);
    scene_end((struct pod_result){ .act = ACT_CONTAINER_STOP, .container = "a" }, 100);

    see_halting("s0 a=exit:0", 100);
    assert_string_equal(scene_plan(100), "sandbox.stop");
    scene_tells(100, "'phase':'Running'");

    scene_see("+images", 200);
    assert_string_equal(scene_plan(200), "sandbox.create");
}

FACT(a_halted_pod_keeps_its_network_while_its_last_bytes_flow)
{
    see_halting("s0 a=exit:0 b=exit:0", 0);
    scene.seen.dependencies.drain = DRAIN_FOREGROUND;
    assert_string_equal(scene_plan(0), "");
    scene.seen.dependencies.drain = DRAIN_NONE;
    assert_string_equal(scene_plan(0), "sandbox.stop");
}

FACT(a_halting_pod_starts_nothing)
{
    see_halting("+images", 0);
    assert_string_equal(scene_plan(0), "");
}

FACT(a_long_grace_period_ends_with_the_time_for_the_halt)
{
    scene_use("{'spec':{'terminationGracePeriodSeconds':600,'containers':[{'name':'a','image':'i'}]}}");
    see_halting("s0 a=run", 0);
    scene_begin(0);
    assert_string_equal(scene_plan(HALT_MS - 1), "");
    assert_string_equal(scene_plan(HALT_MS), "container.stop a");
    scene_begin(HALT_MS);
    assert_string_equal(scene_plan(HALT_MS + 100), "");
}

FACT(a_pod_that_must_not_run_twice_fails_before_the_boot)
{
    scene_use("{'spec':{'restartPolicy':'Never','containers':[{'name':'a','image':'i'}]}}");
    see_halting("s0 a=run", 0);
    scene_see("s0 a=exit:0", 100);
    scene_tells(100, "'phase':'Failed' & 'reason':'SandboxLost'");
}
