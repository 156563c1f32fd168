/* SPDX-License-Identifier: Apache-2.0 */
/* What the exit of a run means if the agent itself has stopped it. */
#include "decide/run_stop.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define CONTAINER(name, more) "{'name':'" name "','image':'i'" more "}"
#define RULE(policy, action)                                                 \
    ",'restartPolicy':'" policy "','restartPolicyRules':[{'action':'" action \
    "','exitCodes':{'operator':'NotIn','values':[0]}}]"
#define POD_SPEC(policy, init, main) \
    "{'spec':{'restartPolicy':'" policy "','initContainers':[" init "],'containers':[" main "]}}"

/*
 * The outcomes for the exit codes 0, 1 and 42: "-" is final, "r" a restart, "A" a restart of all containers. Each rule
 * matches all codes but 1. The columns are for a run that has its own result, one that is stopped with its pod, one
 * that has failed a probe, and one that is replaced.
 */
static const struct {
    enum container_kind kind;
    const char *policy, *rule, *outcomes[4];
} exits[] = {
    { CONTAINER_MAIN, "Always", NULL, { "rrr", "rrr", "rrr", "rrr" } },
    { CONTAINER_MAIN, "Always", "Restart", { "rrr", "rrr", "rrr", "rrr" } },
    { CONTAINER_MAIN, "Always", "RestartAllContainers", { "ArA", "rrr", "rrr", "rrr" } },
    { CONTAINER_MAIN, "OnFailure", NULL, { "-rr", "-rr", "rrr", "rrr" } },
    { CONTAINER_MAIN, "OnFailure", "Restart", { "rrr", "rrr", "rrr", "rrr" } },
    { CONTAINER_MAIN, "OnFailure", "RestartAllContainers", { "ArA", "rrr", "rrr", "rrr" } },
    { CONTAINER_MAIN, "Never", NULL, { "---", "---", "---", "rrr" } },
    { CONTAINER_MAIN, "Never", "Restart", { "r-r", "r-r", "r-r", "rrr" } },
    { CONTAINER_MAIN, "Never", "RestartAllContainers", { "A-A", "r-r", "A-A", "rrr" } },
    { CONTAINER_INIT, "Always", NULL, { "-rr", "-rr", "rrr", "rrr" } },
    { CONTAINER_INIT, "OnFailure", NULL, { "-rr", "-rr", "rrr", "rrr" } },
    { CONTAINER_INIT, "OnFailure", "Restart", { "-rr", "-rr", "rrr", "rrr" } },
    { CONTAINER_INIT, "OnFailure", "RestartAllContainers", { "ArA", "-rr", "rrr", "rrr" } },
    { CONTAINER_INIT, "Never", NULL, { "---", "---", "---", "rrr" } },
    { CONTAINER_INIT, "Never", "Restart", { "--r", "--r", "--r", "rrr" } },
    { CONTAINER_INIT, "Never", "RestartAllContainers", { "A-A", "--r", "A-A", "rrr" } },
    { CONTAINER_SIDECAR, "Always", NULL, { "rrr", "rrr", "rrr", "rrr" } },
    { CONTAINER_SIDECAR, "Always", "Restart", { "rrr", "rrr", "rrr", "rrr" } },
    { CONTAINER_SIDECAR, "Always", "RestartAllContainers", { "ArA", "rrr", "rrr", "rrr" } },
    { CONTAINER_EPHEMERAL, "Always", NULL, { "---", "---", "---", "---" } },
    { CONTAINER_EPHEMERAL, "OnFailure", NULL, { "---", "---", "---", "---" } },
    { CONTAINER_EPHEMERAL, "Never", NULL, { "---", "---", "---", "---" } },
};

/* own_policy: the container's; NULL if it inherits the pod's */
static void check_exits(size_t row, const char *pod_policy, const char *own_policy)
{
    static const size_t columns[] = {
        [RUN_STOP_NONE] = 0,        [RUN_STOP_HOOK] = 0,    [RUN_STOP_UNSUPERVISED] = 0, [RUN_STOP_POD] = 1,
        [RUN_STOP_PROBE] = 2,       [RUN_STOP_IMAGE] = 3,   [RUN_STOP_RESIZE] = 3,       [RUN_STOP_SANDBOX] = 3,
        [RUN_STOP_RESTART_ALL] = 3, [RUN_STOP_REPLACED] = 3
    };
    static const int codes[] = { 0, 1, 42 };

    scene_use("{'spec':{'restartPolicy':'%s','containers':[{'name':'a','restartPolicyRules':[{'action':'%s',"
              "'exitCodes':{'operator':'NotIn','values':[1]}}]}]}}",
              pod_policy, str_or(exits[row].rule, ""));
    struct k8s_container spec = scene.pod->spec.containers.items[0];
    const struct container_ref c = { .kind = exits[row].kind, .spec = &spec };

    spec.restart_policy = own_policy;
    spec.restart_policy_rules.len = exits[row].rule != NULL;
    assert_int_equal(ARRAY_LEN(columns), RUN_STOP_NR);
    for (size_t why = 0; why < RUN_STOP_NR; why++)
        for (size_t i = 0; i < ARRAY_LEN(codes); i++)
            if ("-rA"[exit_outcome_of(scene.pod, &c, (enum run_stop)why, codes[i])] !=
                exits[row].outcomes[columns[why]][i])
                fail_msg("row %zu, pod policy %s, reason %zu, exit code %d", row, pod_policy, why, codes[i]);
}

FACT(each_exit_has_its_outcome)
{
    static const char *const policies[] = { "Always", "OnFailure", "Never" };

    for (size_t row = 0; row < ARRAY_LEN(exits); row++) {
        if (!exits[row].rule && exits[row].kind != CONTAINER_SIDECAR)
            check_exits(row, exits[row].policy, NULL);
        if (exits[row].kind == CONTAINER_INIT && str_eq(exits[row].policy, "Always"))
            continue; /* With that policy of its own, it is a sidecar. */
        for (size_t i = 0; i < ARRAY_LEN(policies); i++)
            check_exits(row, policies[i], exits[row].policy);
    }
}

/* The agent sees the first state and stops the container, and then it sees the second state. */
static void stop_between(const char *before, const char *container, const char *after)
{
    scene_see(before, 500);
    scene.record->live.saved = true;
    assert_non_null(strstr(scene_plan(500), "container.stop"));
    scene_begin(500);
    scene.record->live.saved = false;
    scene_end((struct pod_result){ .act = ACT_CONTAINER_STOP, .container = container }, 1000);
    scene_see(after, 1000);
}

static void fail_liveness_probe(const char *state, const char *container)
{
    scene_see(state, 400);
    assert_true(record_probe_result(scene.record, container, 0, PROBE_LIVENESS, PROBE_FAILED));
}

FACT(a_worker_that_is_stopped_for_a_new_sandbox_runs_again)
{
    static const char *const pods[] = {
        POD_SPEC("OnFailure", "", CONTAINER("a", "")),
        POD_SPEC("Always", "", CONTAINER("a", ",'restartPolicy':'OnFailure'")),
        POD_SPEC("OnFailure", "", CONTAINER("a", ",'restartPolicy':'Never'")),
    };
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        scene_use("%s", pods[i]);
        scene_see("s0 a=run", 400);
        stop_between("s0! a=run", "a", "s0! a=exit");
        scene_tells(1000, "'phase':'Running' & 'state':{'waiting'");
        scene_see("s1 +images", 1100);
        assert_string_equal(scene_plan(1100), "container.create a");
    }
}

FACT(a_worker_that_had_finished_before_does_not)
{
    scene_use(POD_SPEC("OnFailure", "", CONTAINER("a", "") "," CONTAINER("b", "")));
    scene_see("s0 a=run b=exit", 400);
    stop_between("s0! a=run b=exit", "a", "s1 +images");
    assert_string_equal(scene_plan(1100), "container.create a");
}

FACT(an_interrupted_job_does_not_succeed_in_a_node_shutdown)
{
    const struct now now = fixture_now(1000);

    scene_use(POD_SPEC("OnFailure", "", CONTAINER("a", "")));
    scene_see("s0 a=run", 400);
    stop_between("s0! a=run", "a", "s0! a=exit");
    record_eviction(scene.record, "Terminated", "Why.", 30000, &now);
    scene_see("s0! a=exit", 1000);
    scene_tells(1000, "'phase':'Failed' & 'reason':'Terminated'");
}

FACT(an_exit_after_a_failed_probe_fails_such_a_job_only_if_the_container_would_restart)
{
    static const struct {
        const char *pod, *status;
    } cases[] = {
        { POD_SPEC("OnFailure", "", CONTAINER("a", "") "," CONTAINER("b", "")), "'phase':'Failed'" },
        { POD_SPEC("Never", "", CONTAINER("a", "") "," CONTAINER("b", "")), "'phase':'Succeeded'" },
    };
    const struct now now = fixture_now(1000);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("%s", cases[i].pod);
        fail_liveness_probe("s0 a=run b=run", "a");
        stop_between("s0 a=run b=run", "a", "s0 a=exit b=run");
        record_eviction(scene.record, "Terminated", "Why.", 30000, &now);
        scene_see("s0 a=exit b=exit", 1000);
        scene_tells(1000, cases[i].status);
    }
}

FACT(a_pod_that_must_not_run_again_fails_if_it_is_interrupted)
{
    scene_use(POD_SPEC("Never", "", CONTAINER("a", "")));
    scene_see("s0 a=run", 400);
    stop_between("s0! a=run", "a", "s0! a=exit");
    scene_tells(1000, "'phase':'Failed' & 'reason':'SandboxLost'");
}

FACT(a_rule_restarts_all_containers_of_such_a_pod_after_a_reboot)
{
    scene_use(POD_SPEC("Never", "", CONTAINER("a", RULE("Never", "RestartAllContainers"))));
    scene_see("s0 a=run", 400);
    scene_see("", 1000);
    scene_tells(1000, "'phase':'Running' & 'waiting':{'reason':'RestartingAllContainers' & 'exitCode':255");
    scene_see("s1 +images", 1100);
    assert_string_equal(scene_plan(1100), "container.create a");
}

FACT(so_does_the_rule_of_a_sidecar_that_dies_with_the_other_containers)
{
    scene_use(POD_SPEC("Never", CONTAINER("s", RULE("Always", "RestartAllContainers")), CONTAINER("a", "")));
    scene_see("s0 a=run s=run", 400);
    scene_see("", 1000);
    scene_tells(1000, "'phase':'Running' & 'waiting':{'reason':'RestartingAllContainers'");
}

FACT(a_run_that_was_only_created_does_not_skip_the_init_containers_when_all_restart)
{
    scene_use(POD_SPEC("Always", CONTAINER("i", ""),
                       CONTAINER("a", "") "," CONTAINER("b", RULE("Always", "RestartAllContainers"))));
    scene_see("s0 a.1=made a=exit:1 b=exit:1 i=exit", 1000);
    scene_see("s0 a=exit:1 b=exit:1 i=exit +images", 1100);
    assert_string_equal(scene_plan(1100), "container.create i");
}

FACT(a_container_that_waits_for_a_resize_does_not_block_the_start_that_the_resize_waits_for)
{
    scene_see("s0 a=exit:1 b=made +images", 1000);
    scene.record->resizing = 2;
    assert_string_equal(scene_plan(1000), "container.start b");
}

FACT(an_init_container_that_is_replaced_has_not_initialized_the_pod)
{
    scene_use(POD_SPEC("Always", CONTAINER("i", ""), CONTAINER("a", "")));
    scene_see("s0 i=run", 400);
    scene.record->containers[0].restarts_to_resize = true;
    stop_between("s0 i=run", "i", "s0 i=exit +images");
    assert_string_equal(scene_plan(1000), "container.create i");
}

FACT(the_next_container_waits_for_a_sidecar_that_is_being_replaced)
{
    scene_use(POD_SPEC("Always", CONTAINER("s", ",'restartPolicy':'Always'"), CONTAINER("a", "")));
    scene_see("s0 s=run", 400);
    scene.record->containers[0].restarts_to_resize = true;
    scene_see("s0 s=run +images +saved", 500);
    assert_string_equal(scene_plan(500), "container.stop s");
}

FACT(the_sidecar_of_a_complete_pod_restarts_nothing)
{
    static const struct {
        const char *pod, *before, *after, *phase;
    } cases[] = {
        { POD_SPEC("Never", CONTAINER("s", RULE("Always", "RestartAllContainers")), CONTAINER("a", "")),
          "s0 a=exit s=run", "s0 a=exit s=exit:143", "'phase':'Succeeded'" },
        { POD_SPEC("Never", CONTAINER("s", RULE("Always", "RestartAllContainers")), CONTAINER("a", "")),
          "s0 a=exit:1 s=run", "s0 a=exit:1 s=exit:143", "'phase':'Failed'" },
        { POD_SPEC("Never", CONTAINER("s", RULE("Always", "RestartAllContainers")) "," CONTAINER("i", ""),
                   CONTAINER("a", "")),
          "s0 i=exit:1 s=run", "s0 i=exit:1 s=exit:143", "'phase':'Failed'" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("%s", cases[i].pod);
        stop_between(cases[i].before, "s", cases[i].after);
        scene_tells(1000, cases[i].phase);
    }
}

FACT(a_container_that_is_replaced_does_not_restart_its_neighbours)
{
    for (int by_probe = 0; by_probe < 2; by_probe++) {
        scene_use(
            POD_SPEC("Always", "", CONTAINER("a", RULE("Always", "RestartAllContainers")) "," CONTAINER("b", "")));
        scene_see("s0 a=run b=run", 400);
        if (by_probe)
            fail_liveness_probe("s0 a=run b=run", "a");
        else
            scene.record->containers[0].restarts_to_resize = true;
        stop_between("s0 a=run b=run", "a", "s0 a=exit:143 b=run +images");
        assert_string_equal(scene_plan(1000), "container.create a");
    }
}

FACT(the_rules_of_a_container_that_a_probe_has_ended_for_good_apply)
{
    scene_use(POD_SPEC("Never", "", CONTAINER("a", RULE("Never", "Restart"))));
    fail_liveness_probe("s0 a=run", "a");
    stop_between("s0 a=run", "a", "s0 a=exit:137 +images");
    assert_string_equal(scene_plan(1000), "container.create a");

    scene_use(POD_SPEC("Never", "", CONTAINER("a", RULE("Never", "RestartAllContainers")) "," CONTAINER("b", "")));
    fail_liveness_probe("s0 a=run b=run", "a");
    stop_between("s0 a=run b=run", "a", "s0 a=exit:137 b=run");
    assert_string_equal(scene_plan(1000), "container.stop b");
}

/* Both exits are seen in one pass, as after a restart of the agent. */
FACT(a_sidecar_that_has_failed_before_its_worker_restarts_all)
{
    scene_use(POD_SPEC("Never", CONTAINER("s", RULE("Always", "RestartAllContainers")), CONTAINER("a", "")));
    scene_see("s0 a=run s=run", 400);
    scene_see("s0 a=exit:1 s=early:1 +images", 1000);
    assert_string_equal(scene_plan(1000), "container.create s");
}

FACT(a_worker_that_is_stopped_to_restart_all_does_not_complete_the_pod)
{
    scene_use(POD_SPEC(
        "Never", CONTAINER("s", RULE("Always", "RestartAllContainers")) "," CONTAINER("t", ",'restartPolicy':'Always'"),
        CONTAINER("a", "")));
    stop_between("s0 a=run t=made s=exit:1", "a", "s0 a=exit t=made s=exit:1");
    scene_tells(1000, "'phase':'Running' & 'waiting':{'reason':'RestartingAllContainers'");
    assert_int_equal(pod_stage(scene.pod, scene.record, &scene.seen), STAGE_ACTIVE);
    scene_see("s0 a=exit s=exit:1 +images", 1100);
    assert_string_equal(scene_plan(1100), "container.create s");
}

FACT(an_init_container_that_has_succeeded_ignores_its_restart_rule)
{
    scene_use(POD_SPEC("Never",
                       CONTAINER("i", ",'restartPolicy':'Never','restartPolicyRules':[{'action':'Restart',"
                                      "'exitCodes':{'operator':'NotIn','values':[1]}}]"),
                       CONTAINER("a", "")));
    scene_see("s0 i=exit +images", 1000);
    assert_string_equal(scene_plan(1000), "container.create a");
}

FACT(an_init_container_is_not_interrupted_for_a_new_image)
{
    scene_use(POD_SPEC("Never", "{'name':'i','image':'new'}", CONTAINER("a", "")));
    scene_see("s0 i=run", 400);
    assert_string_equal(scene_plan(400), "prefetch.check i");
}

FACT(a_stop_that_changes_the_meaning_of_the_exit_waits_for_the_save_but_not_for_long)
{
    static const struct {
        const char *pod, *state;
    } cases[] = {
        { POD_SPEC("OnFailure", "", "{'name':'a','image':'new'}"), "s0 a=run" },
        { POD_SPEC("OnFailure", "", CONTAINER("a", "")), "s0! a=run" },
        { POD_SPEC("Never", "", CONTAINER("a", "")), "s0! a=run" },
        { "{'spec':{'activeDeadlineSeconds':1,'containers':[" CONTAINER("a", "") "]}}", "s0 a=run" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("%s", cases[i].pod);
        scene_see("s0", 400);
        scene_see(cases[i].state, 1000);
        assert_string_equal(scene_plan(1000), "");
        assert_string_equal(scene_plan(2000), "container.stop a");
        scene.record->live.save_failures = 1;
        assert_string_equal(scene_plan(1000), "container.stop a");
    }
}

FACT(a_worker_that_finishes_before_its_stop_begins_has_finished)
{
    scene_use(POD_SPEC("OnFailure", "", "{'name':'a','image':'new'}"));
    scene_see("s0 a=run", 400);
    scene_see("s0 a=exit", 1000);
    scene_tells(1000, "'phase':'Succeeded'");
}

/* Otherwise the worker would finish much later, and then run again. */
FACT(a_stop_is_completed_if_it_has_begun_before_its_cause_goes_away)
{
    for (int has_begun = 0; has_begun < 2; has_begun++) {
        scene_use(POD_SPEC("OnFailure", "", CONTAINER("a", "")));
        scene_see("s0! a=run +saved", 400);
        if (has_begun) {
            scene_begin(400);
            scene_end((struct pod_result){ .act = ACT_CONTAINER_STOP, .container = "a", .code = -EIO }, 400);
        }
        scene_see("s0 a=run", 2000);
        assert_string_equal(scene_plan(2000), has_begun ? "container.stop a" : "");
    }
}

FACT(a_pod_is_pending_while_it_initializes_in_a_new_sandbox)
{
    scene_use(POD_SPEC("Always", CONTAINER("i", "") "," CONTAINER("j", ""), CONTAINER("a", "")));
    scene_see("s0 a=run j=exit i=exit", 1000);
    scene_see("s1", 1000);
    scene_tells(1000, "'phase':'Running'");
    scene_see("s1 i.1=run", 1000);
    scene_tells(1000, "'phase':'Pending'");
    scene_see("s1 i.1=exit", 1000);
    scene_tells(1000, "'phase':'Pending'");
    scene_see("s1 j.1=exit:1 i.1=exit", 1000);
    scene_tells(1000, "'phase':'Pending'");
    scene_see("s1 j.2=exit i.1=exit", 1000);
    scene_tells(1000, "'phase':'Running'");
}

FACT(a_pod_is_pending_while_it_initializes_after_all_containers_restart)
{
    scene_use(POD_SPEC("Always", CONTAINER("i", ""), CONTAINER("a", RULE("Always", "RestartAllContainers"))));
    scene_see("s0 a=exit:1 i=exit", 1000);
    scene_see("s0 i.1=run a=exit:1", 1100);
    scene_tells(1100, "'phase':'Pending'");
}

FACT(a_sidecar_makes_its_pod_pending_only_before_the_main_containers)
{
    scene_use(POD_SPEC("Always", CONTAINER("c", ",'restartPolicy':'Always','startupProbe':{'tcpSocket':{'port':1}}"),
                       CONTAINER("a", "")));
    scene_see("s0 c.1=run a=run", 1000);
    scene_tells(1000, "'phase':'Running'");
    scene_see("s1 c.2=run", 1000);
    scene_tells(1000, "'phase':'Pending'");
}
