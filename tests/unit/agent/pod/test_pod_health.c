/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/health.h"

#include "fixture.h"

/* The container "a" of the pod runs for the attempt-th time. */
static void runs(uint32_t attempt)
{
    scene_see(attempt ? "s0 a.1=run" : "s0 a=run", 0);
}

static void setup(void)
{
    scene_use("{'spec':{'containers':[{'name':'a','startupProbe':{'tcpSocket':{'port':1}},"
              "'readinessProbe':{'tcpSocket':{'port':2}},'livenessProbe':{'tcpSocket':{'port':3}}}]}}");
    runs(0);
}
EACH_FACT(setup, scene_done);

/* "2 3 started ready": the ports that are probed, and what the container is. */
static const char *health(void)
{
    struct container_ref c = containers_at(scene.pod, 0);
    const struct container_record *rec = pod_record_container(scene.record, "a");
    const struct probe_target *targets;
    size_t len = probe_targets(scene.pod, scene.record, &fixture_policy, scene.arena, &targets);
    const char *text = "";
    for (size_t i = 0; i < len; i++) {
        assert_string_equal(targets[i].address, "10.1.0.2");
        text = arena_printf(scene.arena, "%s%d ", text, targets[i].probe->tcp_socket->port.i);
    }
    return arena_printf(scene.arena, "%s%s%s", text, container_is_started(&c, rec) ? "started" : "",
                        container_is_ready(&c, rec) ? " ready" : "");
}

FACT(startup_comes_first_then_readiness_counts)
{
    assert_string_equal(health(), "1 ");
    assert_true(record_probe_result(scene.record, "a", 0, PROBE_STARTUP, PROBE_PASSED));
    assert_string_equal(health(), "2 3 started");
    assert_true(record_probe_result(scene.record, "a", 0, PROBE_READINESS, PROBE_PASSED));
    assert_string_equal(health(), "2 3 started ready");
    assert_true(record_probe_result(scene.record, "a", 0, PROBE_READINESS, PROBE_FAILED));
    assert_string_equal(health(), "2 3 started");
}

FACT(no_probe_kills_a_container_while_the_one_behind_it_is_pulled_or_runs_its_hook)
{
    scene_use("{'spec':{'containers':[{'name':'a','image':'i','readinessProbe':{'tcpSocket':{'port':2}},"
              "'livenessProbe':{'tcpSocket':{'port':3}}},"
              "{'name':'b','image':'i','lifecycle':{'postStart':{'sleep':{'seconds':9}}}}]}}");
    scene_see("s0 a=run -images", 0);
    scene_begin(0);
    assert_string_equal(health(), "2 started");
    scene_end((struct pod_result){ .act = ACT_IMAGE_PULL, .container = "b", .code = -1 }, 0);
    assert_string_equal(health(), "2 3 started");
    scene_see("s0 a=run b=made", 0);
    scene_begin(0);
    assert_string_equal(health(), "2 started");
    scene_end((struct pod_result){ .act = ACT_CONTAINER_START, .container = "b" }, 0);
    assert_string_equal(health(), "2 3 started");
}

FACT(a_verdict_changes_something_once_and_for_its_own_run_alone)
{
    assert_true(record_probe_result(scene.record, "a", 0, PROBE_STARTUP, PROBE_PASSED));
    assert_false(record_probe_result(scene.record, "a", 0, PROBE_STARTUP, PROBE_PASSED));
    runs(1);
    assert_string_equal(health(), "1 ");
    assert_false(record_probe_result(scene.record, "a", 0, PROBE_STARTUP, PROBE_PASSED));
    assert_false(record_probe_result(scene.record, "b", 0, PROBE_STARTUP, PROBE_PASSED));
    assert_string_equal(health(), "1 ");
}

FACT(a_pod_that_is_stopped_is_asked_for_its_readiness_alone)
{
    (void)record_probe_result(scene.record, "a", 0, PROBE_STARTUP, PROBE_PASSED);
    (void)record_probe_result(scene.record, "a", 0, PROBE_READINESS, PROBE_PASSED);
    struct now now = fixture_now(0);
    record_eviction(scene.record, "Evicted", "", 1000, &now);
    assert_string_equal(health(), "2 started ready");
}

/* The record of a killed agent has this verdict, and the pod's status says whether the container is ready. Their
 * conditions have changed at the given seconds. */
static void recover(enum probe_verdict recorded, int recorded_s, bool is_ready, int reported_s, const char *id)
{
    scene_use("{'spec':{'containers':[{'name':'a','readinessProbe':{'tcpSocket':{'port':2}}}]},"
              "'status':{'conditions':[{'type':'ContainersReady','status':'%s',"
              "'lastTransitionTime':'1970-01-01T00:00:0%dZ'}],'containerStatuses':[{'name':'a','image':'i',"
              "'imageID':'i','restartCount':0,'ready':%s,'containerID':'oarsman://%s','state':{'running':{}}}]}}",
              is_ready ? "True" : "False", reported_s, is_ready ? "true" : "false", id);
    runs(0);
    pod_record_container(scene.record, "a")->health.probes[PROBE_READINESS] = recorded;
    pod_record_add_condition(scene.record, "ContainersReady")->transition_wall_ns = recorded_s * NS_PER_S;
}

FACT(a_new_agent_takes_the_later_readiness_of_the_record_and_the_status)
{
    static const struct {
        enum probe_verdict recorded;
        int recorded_s;
        bool is_ready;
        int reported_s;
        const char *id, *expected;
    } cases[] = {
        { PROBE_UNDECIDED, 1, true, 1, "a", "2 started ready" }, { PROBE_FAILED, 1, true, 2, "a", "2 started ready" },
        { PROBE_PASSED, 1, false, 2, "a", "2 started" },         { PROBE_FAILED, 2, true, 1, "a", "2 started" },
        { PROBE_PASSED, 2, false, 1, "a", "2 started ready" },   { PROBE_FAILED, 1, true, 1, "a", "2 started" },
        { PROBE_PASSED, 1, false, 1, "a", "2 started" },         { PROBE_UNDECIDED, 1, true, 2, "lost", "2 started" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        recover(cases[i].recorded, cases[i].recorded_s, cases[i].is_ready, cases[i].reported_s, cases[i].id);
        runs(0);
        assert_string_equal(health(), cases[i].expected);
    }
}

FACT(the_status_does_not_overrule_a_verdict_of_the_running_agent)
{
    recover(PROBE_PASSED, 1, true, 2, "a");
    assert_true(record_probe_result(scene.record, "a", 0, PROBE_READINESS, PROBE_FAILED));
    runs(0);
    assert_string_equal(health(), "2 started");
}

FACT(the_status_of_a_stored_object_does_not_overrule_the_record)
{
    recover(PROBE_PASSED, 1, false, 1, "a");
    scene_see("s0 a=run -source -sources", 0);
    assert_string_equal(health(), "2 started ready");
}
