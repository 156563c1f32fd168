/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/virtual_node.h"

#include "decide/status.h"
#include "decide/update.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

FACT(a_daemon_set_runs_only_if_it_names_the_taint)
{
    static const struct {
        const char *kind, *tolerations;
        bool is_skipped;
    } cases[] = {
        { "DaemonSet", "{'operator':'Exists'}", true },
        { "DaemonSet", "{'operator':'Exists','effect':'NoSchedule'},{'key':'node.kubernetes.io/not-ready'}", true },
        { "DaemonSet", "{'operator':'Exists'},{'key':'oarsman.dev/node','operator':'Exists'}", false },
        { "ReplicaSet", "{'operator':'Exists'}", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'metadata':{'ownerReferences':[{'apiVersion':'apps/v1','kind':'%s','name':'x','uid':'u'}]},"
                  "'spec':{'tolerations':[%s],'containers':[{'name':'a'}]}}",
                  cases[i].kind, cases[i].tolerations);
        assert_int_equal(virtual_node_skip_message(scene.pod, scene.arena) != NULL, cases[i].is_skipped);
    }
}

FACT(the_slot_of_a_skipped_pod_outlasts_a_rollout_but_not_its_daemon_set)
{
    static const struct {
        int64_t second, pods, slots;
    } steps[] = {
        { 1, 0, 0 },   { 2, 3, 3 },                  /* Pods arrive. */
        { 500, 2, 3 }, { 510, 3, 3 },                /* One is replaced. */
        { 600, 2, 3 }, { 659, 2, 3 }, { 660, 2, 2 }, /* One is gone for good. */
        { 661, 1, 2 },                               /* The next one gets its own minute. */
    };
    struct skipped_slots slots = { .count = 0 };

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        slots = virtual_node_skipped_slots(slots, steps[i].pods, steps[i].second * 1000);
        assert_int_equal(slots.count, steps[i].slots);
    }
}

FACT(a_refused_host_port_names_the_setting_that_restores_it)
{
    scene_use("{'spec':{'containers':[{'name':'a','ports':[{'hostPort':80}]}]}}");
    assert_non_null(strstr(virtual_node_host_port_message(scene.pod, scene.arena), "--network-mode=bridge"));
}

FACT(a_host_port_needs_the_host_network)
{
    static const struct {
        const char *spec, *message;
    } cases[] = {
        { "'containers':[{'name':'a','ports':[{'containerPort':80}]}]", "accepted" },
        { "'hostNetwork':true,'containers':[{'name':'a','ports':[{'hostPort':80}]}]", "accepted" },
        { "'containers':[{'name':'a','ports':[{},{'hostPort':80}]}]", "container a: ports[1].hostPort" },
        { "'initContainers':[{'name':'i','ports':[{'hostPort':80}]}],'containers':[{'name':'a'}]", "container i: " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        assert_true(str_has_prefix(str_or(virtual_node_host_port_message(scene.pod, scene.arena), "accepted"),
                                   cases[i].message));
    }
}

FACT(a_skipped_pod_has_no_address_that_a_service_could_use)
{
    static const char *const host_ips[] = { "10.1.0.2" };
    const struct pod_policy policy = { .host_ips = host_ips, .host_ips_len = 1, .is_virtual_node = true };
    const struct pod_observed seen = { .listed = true };
    const struct now now = { .wall_ns = 1 };

    scene_use("{'spec':{'hostNetwork':true,'containers':[{'name':'a'}]}}");
    assert_string_equal(pod_status(scene.pod, scene.record, &seen, &policy, &now, scene.arena)->pod_ip, "10.1.0.2");
    record_replaced(scene.record, "x is not run here");
    assert_null(pod_status(scene.pod, scene.record, &seen, &policy, &now, scene.arena)->pod_ip);
}

FACT(the_condition_that_denied_network_policies_is_removed)
{
    const struct pod_policy policy = { .is_virtual_node = true };
    const struct pod_observed observed = { .listed = true };
    const struct now now = { .wall_ns = 1 };

    scene_use("{'spec':{'containers':[{'name':'a'}]},"
              "'status':{'conditions':[{'type':'oarsman.dev/NetworkPolicyEnforced','status':'False'}]}}");
    const struct k8s_pod_status *status = pod_status(scene.pod, scene.record, &observed, &policy, &now, scene.arena);

    assert_true(status->conditions.len > 0);
    for (size_t i = 0; i < status->conditions.len; i++)
        assert_string_not_equal(status->conditions.items[i].type, "oarsman.dev/NetworkPolicyEnforced");
}

FACT(a_pod_of_a_virtual_node_gives_up_its_address_with_its_sandbox)
{
    const struct pod_policy policy = { .is_virtual_node = true };
    struct observed_sandbox sandbox = { .id = "s", .ready = true };
    const struct pod_observed observed = { .listed = true, .sandboxes = &sandbox, .sandboxes_len = 1 };
    const struct now now = { .wall_ns = 1 };

    scene_use("{'spec':{'containers':[{'name':'a'}]}}");
    scene.record->pod_ips = strv_new();
    strv_push(&scene.record->pod_ips, "10.1.0.9");
    assert_string_equal(pod_status(scene.pod, scene.record, &observed, &policy, &now, scene.arena)->pod_ip, "10.1.0.9");
    sandbox.ready = false;
    assert_null(pod_status(scene.pod, scene.record, &observed, &policy, &now, scene.arena)->pod_ip);
}

static const char *reported_address(const char *words)
{
    const struct pod_policy policy = { .is_virtual_node = true };
    const struct now now = fixture_now(0);

    scene_see(words, 0);
    return pod_status(scene.pod, scene.record, &scene.seen, &policy, &now, scene.arena)->pod_ip;
}

FACT(a_pod_that_loses_its_address_during_its_grace_period_gives_it_up)
{
    scene_use("{'metadata':{'deletionTimestamp':'2030-01-01T00:00:00Z','deletionGracePeriodSeconds':3600},"
              "'spec':{'containers':[{'name':'a','image':'i'}]}}");
    assert_non_null(reported_address("s0 a=run"));
    assert_int_not_equal(scene.record->stop, STOP_NONE);
    assert_null(reported_address("s0! a=run"));
    assert_non_null(reported_address("s0! a=exit:0"));
}

FACT(a_pod_in_a_revoked_sandbox_is_not_ready_and_gets_a_short_grace_period)
{
    const struct now now = fixture_now(1000);
    struct pod_plan plan;

    scene_use("{'spec':{'terminationGracePeriodSeconds':86400,'containers':[{'name':'a','image':'i'}]}}");
    scene_see("s0 a=run +saved", 0);
    scene_tells(0, "'type':'Ready','status':'True'");

    scene.sandbox.is_revoked = true;
    record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now,
                          &(struct pod_events){ .arena = scene.arena });
    scene_tells(1000, "'type':'Ready','status':'False'");
    scene.record->live.saved = true;
    pod_plan(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, &plan);
    assert_int_equal(plan.len, 1);
    assert_int_equal(plan.actions[0].act, ACT_CONTAINER_STOP);
    assert_int_equal(plan.actions[0].grace_ms, 30000);
    pod_plan_done(&plan);
}
