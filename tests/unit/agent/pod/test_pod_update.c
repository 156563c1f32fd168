/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/update.h"

#include "fixture.h"

static struct pod_events events;

#define ONE     "'spec':{'containers':[{'name':'a','image':'i'}]}"
#define DELETED "'metadata':{'deletionTimestamp':'2026-01-01T00:00:00Z'"

static void setup(void)
{
    scene_use("{" ONE "}");
    events = (struct pod_events){ .arena = scene.arena };
}

static void teardown(void)
{
    pod_events_done(&events);
    scene_done();
}
EACH_FACT(setup, teardown);

/* The events so far, "Reason: message; …", and forgets them. */
static const char *said(void)
{
    const char *text = "";
    for (size_t i = 0; i < events.len; i++)
        text = arena_printf(scene.arena, "%s%s%s: %s", text, i ? "; " : "", reason_name(events.items[i].reason_id),
                            events.items[i].message);
    events.len = 0;
    return text;
}

static void begin(enum pod_act act, int64_t now_ms)
{
    struct now now = fixture_now(now_ms);
    struct pod_action a = { .act = act, .container = act < ACT_SANDBOX_CREATE ? "a" : NULL };
    record_action_start(scene.record, scene.pod, &a, &fixture_policy, &now, &events);
}

static void end(struct pod_result result, int64_t now_ms)
{
    struct now now = fixture_now(now_ms);
    result.container = result.act < ACT_SANDBOX_CREATE ? "a" : NULL;
    record_action_result(scene.record, scene.pod, &result, &fixture_policy, &now, &events);
}

FACT(a_cancelled_create_is_not_a_failure)
{
    begin(ACT_CONTAINER_CREATE, 0);
    end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .code = -ECANCELED, .message = "cancelled" }, 1);
    assert_string_equal(said(), "");
    assert_null(pod_record_container(scene.record, "a")->live.create.reason);
}

FACT(what_each_action_says)
{
    static const struct {
        struct pod_result result;
        const char *said;
    } cases[] = {
        { { .act = ACT_IMAGE_CHECK, .image_id = "sha256:1" },
          "Pulled: Container image \"i\" already present on machine and can be accessed by the pod" },
        { { .act = ACT_IMAGE_CHECK }, "" },
        { { .act = ACT_IMAGE_CHECK, .code = -EINVAL, .reason = "InvalidImageName", .message = "bad" },
          "InspectFailed: Failed to apply default image tag \"i\": bad; Failed: Error: InvalidImageName" },
        { { .act = ACT_IMAGE_CHECK, .code = -EIO, .message = "broken" },
          "InspectFailed: Failed to inspect image \"i\": broken; Failed: Error: ImageInspectError" },
        { { .act = ACT_IMAGE_PULL, .image_id = "sha256:1", .image_bytes = 5 },
          "Pulled: Successfully pulled image \"i\" in 1.5s (1.5s including waiting). Image size: 5 bytes." },
        { { .act = ACT_IMAGE_PULL, .code = -ENOENT, .reason = "ErrImagePull", .message = "not found" },
          "Failed: Failed to pull image \"i\": not found; Failed: Error: ErrImagePull" },
        { { .act = ACT_IMAGE_PULL, .code = -EIO, .reason = "Strange", .message = "x" },
          "Failed: Failed to pull image \"i\": x; Failed: Error: ErrImagePull" },
        { { .act = ACT_IMAGE_PULL, .code = -EIO, .reason = "RegistryUnavailable", .message = "x" },
          "Failed: Failed to pull image \"i\": x; Failed: Error: RegistryUnavailable" },
        { { .act = ACT_IMAGE_PULL, .code = -ECANCELED }, "" },
        { { .act = ACT_CONTAINER_CREATE }, "Created: Container created" },
        { { .act = ACT_CONTAINER_CREATE, .code = -EIO, .reason = "CreateContainerConfigError", .message = "no secret" },
          "Failed: Error: no secret" },
        { { .act = ACT_CONTAINER_START }, "Started: Container started" },
        { { .act = ACT_CONTAINER_START, .reported = true }, "" }, /* before its hook */
        { { .act = ACT_CONTAINER_START, .code = -EIO, .reason = "PostStartHookError", .message = "x" }, "" },
        { { .act = ACT_CONTAINER_START, .code = -EIO, .message = "exec: no such file" },
          "Failed: Error: exec: no such file" },
        { { .act = ACT_CONTAINER_STOP, .code = -EIO, .message = "stuck" }, "FailedKillPod: error killing pod: stuck" },
        { { .act = ACT_CONTAINER_REMOVE }, "" },
        { { .act = ACT_SANDBOX_CREATE, .code = -EIO, .message = "no address" },
          "FailedCreatePodSandBox: Failed to create pod sandbox: no address" },
        { { .act = ACT_VOLUMES_PREPARE, .code = -EIO, .message = "MountVolume.SetUp failed" },
          "FailedMount: MountVolume.SetUp failed" },
        { { .act = ACT_VOLUMES_PREPARE, .code = -EIO, .reason = "VolumeAttachmentLimitExceeded", .message = "full" },
          "VolumeAttachmentLimitExceeded: full" },
        { { .act = ACT_VOLUMES_PREPARE, .code = -ECANCELED }, "" },
        { { .act = ACT_API_DELETE, .code = -EIO }, "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        teardown();
        setup();
        begin(cases[i].result.act, 0);
        (void)said();
        end(cases[i].result, 1500);
        const char *text = said();
        if (!str_eq(text, cases[i].said))
            fail_msg("%s: %s", act_name(cases[i].result.act), text);
    }
}

FACT(an_unhealthy_container_that_ends_its_pod_is_simply_stopped)
{
    static const char *const pods[][2] = {
        { "'restartPolicy':'Never','containers':[{'name':'a'}]", "Killing: Stopping container a" },
        { "'restartPolicy':'Never','containers':[{'name':'a'},{'name':'b'}]",
          "Killing: Container a failed startup probe" },
        { "'containers':[{'name':'a'}]", "Killing: Container a failed startup probe, will be restarted" },
        { "'initContainers':[{'name':'a','restartPolicy':'Always'}],'containers':[{'name':'b'}]",
          "Killing: Init container a failed startup probe" },
    };
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        scene_use("{'spec':{%s}}", pods[i][0]);
        events = (struct pod_events){ .arena = scene.arena };
        scene.record->containers[0].health.probes[PROBE_STARTUP] = PROBE_FAILED;
        scene.record->containers[0].stop = RUN_STOP_PROBE;
        begin(ACT_CONTAINER_STOP, 0);
        assert_string_equal(said(), pods[i][1]);
        pod_events_done(&events);
    }
}

FACT(what_beginnings_say)
{
    begin(ACT_IMAGE_PULL, 0);
    assert_string_equal(said(), "Pulling: Pulling image \"i\"");
    begin(ACT_CONTAINER_STOP, 0);
    begin(ACT_CONTAINER_STOP, 1);
    assert_string_equal(said(), "Killing: Stopping container a"); /* once a run */
    begin(ACT_SANDBOX_CREATE, 0);
    assert_string_equal(said(), "");
    scene.record->had_sandbox = true;
    begin(ACT_SANDBOX_CREATE, 0);
    assert_string_equal(said(), "SandboxChanged: Pod sandbox changed, it will be killed and re-created.");
}

FACT(the_same_failure_to_create_is_said_once)
{
    struct pod_result no = { .act = ACT_CONTAINER_CREATE, .code = -EIO, .message = "configmap \"x\" not found" };
    end(no, 0);
    end(no, 5000);
    assert_string_equal(said(), "Failed: Error: configmap \"x\" not found");
    no.message = "other";
    end(no, 9000);
    assert_string_equal(said(), "Failed: Error: other");
}

/* What is known of "a" after it was looked at twice: "current.attempt previous next". */
static void knows(const char *see, enum rt_container_state current, enum rt_container_state previous, uint32_t next)
{
    const struct container_record *c = &scene.record->containers[0];
    scene_see(see, 1000);
    scene_see(see, 1000);
    assert_int_equal(c->current->state, current);
    assert_int_equal(c->previous->state, previous);
    assert_int_equal(c->next_attempt, next);
}

FACT(a_created_container_that_vanished_never_was)
{
    knows("a=exit", RT_CONTAINER_EXITED, RT_CONTAINER_NONE, 1);
    knows("a.1=made", RT_CONTAINER_CREATED, RT_CONTAINER_EXITED, 2);
    knows("a=exit", RT_CONTAINER_NONE, RT_CONTAINER_EXITED, 1);
}

FACT(a_start_that_failed_ends_nothing_unless_the_runtime_says_so)
{
    knows("a=made", RT_CONTAINER_CREATED, RT_CONTAINER_NONE, 1);
    end((struct pod_result){ .act = ACT_CONTAINER_START, .code = -EIO, .message = "no such file" }, 1000);
    knows("a=made", RT_CONTAINER_CREATED, RT_CONTAINER_NONE, 1);
    assert_string_equal(scene.record->containers[0].live.create.reason, "RunContainerError");
    knows("a=exit:128", RT_CONTAINER_EXITED, RT_CONTAINER_NONE, 1);
}

FACT(a_run_made_while_the_pod_ends_takes_no_end_back)
{
    struct now now = fixture_now(0);
    scene_see("a=exit", 0);
    begin(ACT_CONTAINER_CREATE, 0);
    record_stop(scene.record, STOP_DELETED, 0, &now);
    scene_see("a.1=made a=exit", 0);
    assert_int_equal(scene.record->containers[0].current->state, RT_CONTAINER_EXITED);
}

FACT(grace_is_taken_from_the_deletion_then_from_the_spec)
{
    static const struct {
        const char *pod;
        int64_t grace_ms;
    } cases[] = {
        { DELETED ",'deletionGracePeriodSeconds':7},'spec':{'terminationGracePeriodSeconds':60}", 7000 },
        { DELETED "},'spec':{'terminationGracePeriodSeconds':60}", 60000 },
        { DELETED "}," ONE, 30000 },
        { DELETED ",'deletionGracePeriodSeconds':0}," ONE, 0 },
        { DELETED ",'deletionGracePeriodSeconds':-5}," ONE, 0 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{%s}", cases[i].pod);
        assert_int_equal(scene.record->stop, STOP_DELETED);
        if (scene.record->stop_grace_ms != cases[i].grace_ms)
            fail_msg("%s: %lld", cases[i].pod, (long long)scene.record->stop_grace_ms);
    }
}

FACT(a_new_agent_does_not_restart_the_grace_period_of_a_force_deleted_pod)
{
    scene_use("{%s}", DELETED "},'spec':{'terminationGracePeriodSeconds':60}");
    scene.record->live.stop_is_own = false;
    scene.record->live.ending_boot_ns = 0;
    scene_see("", 50000);
    assert_int_equal(scene.record->live.ending_boot_ns, fixture_now(50000).boot_ns);
    scene_see("-source", 51000);
    assert_int_equal(scene.record->live.ending_boot_ns, fixture_now(0).boot_ns);
    assert_int_equal(scene.record->stop_grace_ms, 60000); /* It is saved, and the next agent deducts the time again. */
}

FACT(who_stops_already_can_be_given_less_time)
{
    struct now later = fixture_now(2000);
    scene_use("{" DELETED "}," ONE "}");
    record_eviction(scene.record, "Interrupted", "", 0, &later);
    assert_int_equal(scene.record->stop, STOP_DELETED);
    assert_int_equal(scene.record->stop_grace_ms, 2000);
    assert_null(scene.record->verdict_reason);
}

FACT(a_lost_record_is_made_up_for_by_the_object)
{
    scene_use(
        "{'status':{'phase':'Running','startTime':'2026-01-01T00:00:00Z','containerStatuses':[{'name':'a','image':'i',"
        "'imageID':'i','ready':true,'restartCount':4,'containerID':'oarsman://id4','stopSignal':'SIGINT',"
        "'user':{'linux':{'uid':5,'gid':7,'supplementalGroups':[7]}},'state':{'running':{'startedAt':'2026-01-01T00:00:01Z'}},"
        "'lastState':{'terminated':{'exitCode':9,'containerID':'oarsman://id3'}}}]}," ONE "}");
    const struct container_record *c = &scene.record->containers[0];
    assert_int_equal(c->current->attempt, 4);
    assert_int_equal(c->next_attempt, 5);
    assert_string_equal(c->current->id, "id4");
    assert_int_equal(c->current->state, RT_CONTAINER_EXITED); /* the runtime does not list it any more */
    assert_int_equal(c->current->exit_code, 137);
    assert_int_equal(c->previous->exit_code, 9);
    assert_int_equal(c->current->user->uid, 5);
    assert_int_equal(c->current->user->groups.len, 1);
    assert_string_equal(c->current->stop_signal, "SIGINT");
}

FACT(an_older_object_teaches_nothing)
{
    scene_use(
        "{'status':{'containerStatuses':[{'name':'a','image':'i','imageID':'i','ready':true,'restartCount':0,"
        "'containerID':'oarsman://id0','state':{'terminated':{'exitCode':9,'containerID':'oarsman://id0'}}}]}," ONE
        "}");
    scene_see("a.1=run", 0);
    scene_see("a.1=run", 0);
    assert_int_equal(scene.record->containers[0].current->attempt, 1);
    assert_int_equal(scene.record->containers[0].current->state, RT_CONTAINER_RUNNING);
}

FACT(network_and_support_are_said_once_until_they_change)
{
    struct now now = fixture_now(0);
    scene.seen.network_ready = false;
    scene.seen.network_message = "cni plugin not initialized";
    for (int i = 0; i < 2; i++)
        record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now, &events);
    assert_string_equal(
        said(), "NetworkNotReady: network is not ready: container runtime network not ready: NetworkReady=false "
                "reason:NetworkPluginNotReady message:cni plugin not initialized");
    scene.seen.network_ready = true;
    record_unsupported(scene.record, "spec.x is not supported by oarsman");
    for (int i = 0; i < 2; i++)
        record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now, &events);
    assert_string_equal(said(), "Failed: Error: spec.x is not supported by oarsman");
}

FACT(who_is_wanted_no_more_is_remembered_before_the_runtime_has_answered)
{
    scene_see("?", 0);
    assert_int_equal(scene.record->stop, STOP_NONE);
    scene_see("? -source", 0);
    assert_int_equal(scene.record->stop, STOP_REMOVED);
}

FACT(a_creation_is_retried_at_least_as_often_as_on_a_kubelet)
{
    for (int i = 0; i < 8; i++) {
        scene_end((struct pod_result){ .act = ACT_SANDBOX_CREATE, .code = -EIO }, 0);
        scene_end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .container = "a", .code = -EIO }, 0);
    }
    assert_int_equal(scene.record->live.sandbox.delay_ms, 10000);
    assert_int_equal(scene.record->containers[0].live.create.delay_ms, 10000);
}

FACT(a_new_sandbox_clears_the_errors_of_the_runtime_but_not_of_the_configuration)
{
    const struct retry *create = &scene.record->containers[0].live.create;

    end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .code = -ENOENT, .message = "sandbox s0 is not ready" }, 0);
    assert_string_equal(create->reason, "CreateContainerError");
    end((struct pod_result){ .act = ACT_SANDBOX_CREATE }, 1);
    assert_null(create->reason);

    end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .code = -ENOENT, .reason = "CreateContainerConfigError" }, 2);
    end((struct pod_result){ .act = ACT_SANDBOX_CREATE }, 3);
    assert_string_equal(create->reason, "CreateContainerConfigError");
}
