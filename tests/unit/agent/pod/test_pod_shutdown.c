/* SPDX-License-Identifier: Apache-2.0 */
/* What becomes of a pod that a node shutdown has ended, once the next agent has loaded its record. */
#include "base/mem.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define ONE_CONTAINER "{'spec':{'restartPolicy':'%s','containers':[{'name':'a','image':'i'}]}}"

/* The pod has stopped and has been cleaned up, and its final status waits for the API server. */
static void shut_down(const char *reason, const char *before, const char *after)
{
    const struct now now = fixture_now(1000);

    scene_see(before, 400);
    record_eviction(scene.record, reason, "Why.", 30000, &now);
    scene_see(before, 1000); /* The runs get the reason for their stop. */
    scene_see(after, 1000);
    record_status(scene.record, pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena));
    record_nothing_created(scene.record);
    assert_true(phase_is_terminal(scene.record->phase));
}

FACT(a_pod_returns_if_its_restart_policy_allows_that)
{
    static const struct {
        const char *policy, *before, *after;
        bool returns;
    } cases[] = {
        { "Always", "s0 a=run", "s0 a=exit", true },        { "Always", "s0 a=run", "s0 a=exit:143", true },
        { "OnFailure", "s0 a=run", "s0 a=exit:143", true }, { "OnFailure", "s0 a=run", "s0 a=exit", false },
        { "Never", "s0 a=run", "s0 a=exit:143", false },    { "Never", "s0", "s0", true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use(ONE_CONTAINER, cases[i].policy);
        shut_down("Terminated", cases[i].before, cases[i].after);
        assert_int_equal(record_withdraw_shutdown(scene.record, scene.pod), cases[i].returns);
        assert_int_equal(scene.record->may_have_volumes, cases[i].returns);
        scene_see("s1 +images", 2000);
        if (cases[i].returns)
            assert_string_equal(scene_plan(2000), "container.create a");
        else
            scene_tells(2000, "'reason':'Terminated' & 'type':'DisruptionTarget'");
    }
}

FACT(a_pod_that_returns_keeps_its_history)
{
    scene_use(ONE_CONTAINER, "Always");
    shut_down("Terminated", "s0 a=run", "s0 a=exit:143");
    assert_true(record_withdraw_shutdown(scene.record, scene.pod));
    scene_see("s1 a.1=run", 2000);
    scene_tells(2000, "'phase':'Running' & 'restartCount':1 & 'exitCode':143");
}

FACT(an_exit_in_the_shutdown_can_restart_all_containers_of_a_pod_that_returns)
{
    scene_use("{'spec':{'containers':[{'name':'a','image':'i','restartPolicy':'Never','restartPolicyRules':["
              "{'action':'RestartAllContainers','exitCodes':{'operator':'In','values':[143]}}]},"
              "{'name':'b','image':'i','restartPolicy':'Never'}]}}");
    shut_down("Terminated", "s0 a=run b=run", "s0 a=exit:143 b=exit");
    assert_true(record_withdraw_shutdown(scene.record, scene.pod));
    scene_see("s1 +images", 5000);
    assert_string_equal(scene_plan(5000), "container.create a, container.create b");
}

FACT(an_end_that_the_server_has_received_is_final)
{
    scene_use(ONE_CONTAINER, "Always");
    shut_down("Terminated", "s0 a=run", "s0 a=exit");
    scene.record->live.status_delivered = true;
    scene_see("", 1100);
    assert_false(record_withdraw_shutdown(scene.record, scene.pod));
}

FACT(a_pod_that_was_removed_meanwhile_does_not_return)
{
    scene_use(ONE_CONTAINER, "Always");
    shut_down("Terminated", "s0 a=run", "s0 a=exit");
    scene_see("-source", 1100);
    assert_false(record_withdraw_shutdown(scene.record, scene.pod));
}

FACT(an_eviction_is_not_withdrawn)
{
    scene_use(ONE_CONTAINER, "Always");
    shut_down("Evicted", "s0 a=run", "s0 a=exit");
    assert_false(record_withdraw_shutdown(scene.record, scene.pod));
}

FACT(a_pod_that_the_shutdown_has_rejected_is_checked_again)
{
    AUTO(pod_record_free) struct pod_record *r = pod_record_new("u", "n", "p");

    record_admission(r, "NodeShutdown", "Why.");
    r->phase = PHASE_FAILED;
    assert_true(record_withdraw_shutdown(r, scene.pod));
    assert_int_equal(r->verdict, VERDICT_NONE);
    assert_int_equal(r->phase, PHASE_NONE);
}
