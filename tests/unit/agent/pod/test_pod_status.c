/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/status.h"

#include "decide/backoff.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define TWO     "'containers':[{'name':'a','image':'i'},{'name':'b','image':'i'}]"
#define ONE     "'containers':[{'name':'a','image':'i'}]"
#define DELETED "'metadata':{'deletionTimestamp':'2026-01-01T00:00:30Z'},"
#define NEVER   "'restartPolicy':'Never',"
#define SIDECAR "'spec':{'initContainers':[{'name':'s','image':'i','restartPolicy':'Always'}]," ONE "}"
#define RERUN(policy)                                                                          \
    "'status':{'initContainerStatuses':[{'name':'i','state':{'terminated':{'exitCode':0}}}]}," \
    "'spec':{'restartPolicy':'" policy "','initContainers':[{'name':'i','image':'i'}]," ONE "}"

/* What a pod's status tells of what there is; rows without a pod go on with the one above. */
static const struct {
    const char *fact, *pod, *see; /* see scene_see() */
    const char *tells;            /* see scene_tells() */
} cases[] = {
    { "nothing yet", "'spec':{" TWO "}", "s0", "'phase':'Pending'" },
    { "one waits", NULL, "s0 a=run b=made", "'phase':'Pending'" },
    { "both run", NULL, "s0 a=run b=run", "'phase':'Running'" },
    { "one ended, comes again", NULL, "s0 a=exit b=run", "'phase':'Running'" },
    { "both ended, come again", NULL, "s0 a=exit:1 b=exit", "'phase':'Running'" },
    { "both ended well", "'spec':{'restartPolicy':'OnFailure'," TWO "}", "s0 a=exit b=exit", "'phase':'Succeeded'" },
    { "one ended well for good", "'spec':{'restartPolicy':'OnFailure'," TWO "}", "s0 a=exit b=run",
      "'phase':'Running'" },
    { "one failed, comes again", NULL, "s0 a=exit b=exit:1", "'phase':'Running'" },
    { "one failed, one runs", "'spec':{" NEVER TWO "}", "s0 a=exit:1 b=run", "'phase':'Running'" },
    { "one failed for good", NULL, "s0 a=exit:1 b=exit", "'phase':'Failed'" },
    { "both ended well, never", "'spec':{" NEVER TWO "}", "s0 a=exit b=exit", "'phase':'Succeeded'" },
    { "a terminal phase is never left", "'status':{'phase':'Succeeded'},'spec':{" ONE "}", "s0 a=run",
      "'phase':'Succeeded'" },
    { "a deleted pod that never ran has failed", DELETED "'spec':{" ONE "}", "",
      "'phase':'Failed' & 'exitCode':137 & 'reason':'ContainerStatusUnknown' & "
      "'message':'The container could not be located when the pod was terminated'" },
    { "what was killed before its start has no times", DELETED "'spec':{" ONE "}", "s0 a=unborn:137",
      "'terminated':{'exitCode':137,'reason':'Error','containerID':'oarsman://a'}" },
    { "what could not be started has an end", DELETED "'spec':{" ONE "}", "s0 a=unborn:128",
      "'reason':'Error','finishedAt':'2026-01-01T00:00:01Z'" },
    { "main containers that never had their turn are not lost",
      "'spec':{" NEVER "'initContainers':[{'name':'i','image':'i'}]," ONE "}", "s0 i=exit:1 a=made",
      "'phase':'Failed' & 'waiting':{'reason':'PodInitializing'" },
    { "nor are those behind a sidecar that starts only during the deletion", DELETED SIDECAR, "s0 s=run",
      "'phase':'Pending'" },
    { "which leaves the pod uninitialized", NULL, "s0 s=exit",
      "'phase':'Failed' & 'reason':'ContainersNotInitialized' & 'waiting':{'reason':'PodInitializing'" },
    { "what runs", "'spec':{" NEVER ONE "}", "s0 a=run", "'phase':'Running'" },
    { "and is lost by the runtime has ended with 137", NULL, "s0",
      "'phase':'Failed' & 'exitCode':137 & 'reason':'ContainerStatusUnknown'" },
    { "what runs before a reboot", "'spec':{" NEVER ONE "}", "s0 a=run", "'phase':'Running'" },
    { "has ended with 255 after it", NULL, "", "'phase':'Failed' & 'exitCode':255 & 'reason':'Unknown'" },

    { "main containers wait for initialization", "'spec':{'initContainers':[{'name':'i','image':'i'}]," ONE "}", "s0",
      "'waiting':{'reason':'PodInitializing' & 'reason':'ContainersNotInitialized' & containers with incomplete status: [i]" },
    { "an init container that runs again is shown so", RERUN("Always"), "s0 i.1=run i=exit",
      "'state':{'running' & 'restartCount':1" },
    { "unless the API server would reject that", RERUN("OnFailure"), "s0 i.1=run i=exit",
      "'state':{'terminated':{'exitCode':0" },
    { "then only its next exit is shown", NULL, "s0 i.1=exit:1 i=exit",
      "'state':{'terminated':{'exitCode':1 & 'restartCount':1" },
    { "a running container shows itself and the run before", "'spec':{" ONE "}", "s0 a.2=run a.1=exit:7",
      "'state':{'running':{'startedAt':'2026-01-01T00:00:00Z'}} & 'lastState':{'terminated':{'exitCode':7,'reason':'Error','startedAt':'2026-01-01T00:00:00Z',"
      "'finishedAt':'2026-01-01T00:00:01Z','containerID':'oarsman://a'}} & 'restartCount':2 & 'ready':true & "
      "'started':true & 'containerID':'oarsman://a' & 'imageID':'sha256:1' & 'image':'i'" },
    { "resources and mounts are told",
      "'spec':{'containers':[{'name':'a','image':'i','resources':{'requests':{'cpu':'100m'},'limits':{'cpu':'200m'}},"
      "'volumeMounts':[{'name':'v','mountPath':'/v','readOnly':true},{'name':'w','mountPath':'/w'},"
      "{'name':'v','mountPath':'/d','readOnly':true,'recursiveReadOnly':'IfPossible'}]}]}",
      "s0 a=run",
      "'allocatedResources':{'cpu':'100m'} & 'resources':{'limits':{'cpu':'200m'},'requests':{'cpu':'100m'}} & "
      "{'name':'v','mountPath':'/v','readOnly':true,'recursiveReadOnly':'Disabled'},{'name':'w','mountPath':'/w'},"
      "{'name':'v','mountPath':'/d','readOnly':true,'recursiveReadOnly':'Enabled'}" },

    { "addresses, generation, class and start", "'metadata':{'generation':3},'spec':{" ONE "}", "s0",
      "'hostIP':'10.0.0.1' & 'hostIPs':[{'ip':'10.0.0.1'}] & 'podIP':'10.1.0.2' & 'podIPs':[{'ip':'10.1.0.2'},{'ip':'fd00::2'}] & "
      "'qosClass':'BestEffort' & 'observedGeneration':3 & 'startTime':'2026-01-01T00:00:00Z'" },
    { "what it had is not taken back", NULL, "", "'podIP':'10.1.0.2'" },
    { "foreign conditions stay, and gates hold back Ready",
      "'status':{'conditions':[{'type':'x.io/b','status':'False'}]},"
      "'spec':{'readinessGates':[{'conditionType':'x.io/a'},{'conditionType':'x.io/b'}]," ONE "}",
      "s0 a=run",
      "'type':'x.io/b' & 'reason':'ReadinessGatesNotReady' & corresponding condition of pod readiness gate \\'x.io/a\\' "
      "does not exist., the status of pod readiness gate \\'x.io/b\\' is not \\'True\\', but False" },
};

FACT(a_status_tells_what_there_is)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        if (cases[i].pod)
            scene_use("{%s}", cases[i].pod);
        scene_see(cases[i].see, 2000);
        scene_must_tell(cases[i].fact, 2000, cases[i].tells);
    }
}

static const struct k8s_pod_condition *condition(const char *type, int64_t now_ms)
{
    struct now now = fixture_now(now_ms);
    return fixture_condition(pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena),
                             type);
}

FACT(last_words_share_the_room_of_their_pod)
{
    char words[4097] = "";
    for (size_t i = 0; i < sizeof(words) - 1; i += 2)
        (void)memcpy(words + i, "\u00e4", 2);
    static const struct {
        const char *more;
        size_t room;
    } pods[] = { { "", 3072 }, { ",{'name':'e','image':'i'}", 2456 /* 2457 is within a letter */ } };
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        scene_use("{'spec':{" NEVER "'containers':[{'name':'a','image':'i'},{'name':'b','image':'i'},"
                  "{'name':'c','image':'i'},{'name':'d','image':'i'}%s]}}",
                  pods[i].more);
        struct rt_container runs[4];
        for (size_t c = 0; c < 4; c++)
            runs[c] = (struct rt_container){ .id = "x",
                                             .sandbox_id = "s0",
                                             .name = (const char *[]){ "a", "b", "c", "d" }[c],
                                             .state = RT_CONTAINER_EXITED,
                                             .exit_code = 1,
                                             .image = "i",
                                             .message = c == 3 ? "short" : words };
        scene.seen = fixture_seen(NULL, 0, runs, 4);
        const char *reported = strstr(scene_status(2000), "'message':'\u00e4");
        assert_non_null(reported);
        assert_int_equal(strcspn(reported + strlen("'message':'"), "'"), pods[i].room);
        assert_non_null(strstr(reported, "'message':'short'"));
    }
}

FACT(a_terminal_phase_waits_until_nothing_runs)
{
    struct now now = fixture_now(0);
    scene_see("s0 a=run b=exit", 0);
    record_eviction(scene.record, "Preempted", "For another pod.", 30000, &now);
    record_eviction(scene.record, "Interrupted", "Sooner.", 0, &now); /* asks for haste alone */
    assert_int_equal(scene.record->stop_grace_ms, 0);
    scene_tells(0, "'phase':'Running'");
    assert_null(condition("DisruptionTarget", 0));
    scene_see("s0 a=exit:137 b=exit", 0);
    scene_tells(
        0, "'phase':'Failed' & 'reason':'Preempted' & 'message':'For another pod.' & 'reason':'TerminationByKubelet'");
    record_string(&scene.record->verdict_reason, "Evicted"); /* it has used more disk than it may: its own doing */
    assert_null(condition("DisruptionTarget", 0));
}

FACT(a_disruption_by_the_control_plane_stays_until_the_node_reports_its_own)
{
    const struct now now = fixture_now(0);

    scene_use("{'status':{'conditions':[{'type':'DisruptionTarget','status':'True','reason':'EvictionByEvictionAPI'}]},"
              "'spec':{" ONE "}}");
    scene_see("s0 a=run", 0);
    record_eviction(scene.record, "Evicted", "It has exceeded its storage limit.", 30000, &now);
    scene_tells(0, "'phase':'Running' & 'reason':'EvictionByEvictionAPI'");
    scene_see("s0 a=exit:137", 0);
    scene_tells(0, "'phase':'Failed' & 'reason':'EvictionByEvictionAPI'");
    record_string(&scene.record->verdict_reason, "Terminated");
    assert_string_equal(condition("DisruptionTarget", 0)->reason, "TerminationByKubelet");
}

FACT(a_node_shutdown_fails_only_a_pod_that_does_not_exit_with_0)
{
    static const struct {
        const char *reason, *seen, *status;
    } endings[] = {
        { "Terminated", "s0 a=exit b=exit", "'phase':'Succeeded' & 'reason':'Terminated'" },
        { "Terminated", "s0 a=exit b=exit:143", "'phase':'Failed' & 'reason':'Terminated'" },
        { "Terminated", "s0 a=exit", "'phase':'Failed'" },
        { "Preempting", "s0 a=exit b=exit", "'phase':'Failed'" },
    };
    for (size_t i = 0; i < ARRAY_LEN(endings); i++) {
        const struct now now = fixture_now(0);
        scene_use("{'spec':{'containers':[{'name':'a','image':'i'},{'name':'b','image':'i'}]}}");
        record_eviction(scene.record, endings[i].reason, "Why.", 30000, &now);
        scene_see(endings[i].seen, 0);
        scene_tells(0, endings[i].status);
    }
}

FACT(a_refused_pod_has_reason_and_message_and_nothing_else)
{
    scene_use("{'spec':{'containers':[{'name':'a','image':'i','restartPolicy':'Never','restartPolicyRules':["
              "{'action':'RestartAllContainers','exitCodes':{'operator':'In','values':[1]}}]}]}}");
    scene.record->verdict = VERDICT_REJECTED;
    record_string(&scene.record->verdict_reason, "OutOfcpu");
    record_string(&scene.record->verdict_message, "Node didn't have enough resource: cpu");
    scene_tells(
        0,
        "'phase':'Failed' & 'reason':'OutOfcpu' & 'message':'Pod was rejected: Node didn't have enough resource: cpu'");
    static const char *const others[] = { "containerStatuses", "conditions", "hostIP", "resources" };
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_null(strstr(scene_status(0), others[i]));
}

FACT(who_never_came_because_the_pod_ended_before_is_not_lost)
{
    for (int stopped = 0; stopped < 2; stopped++) {
        struct now now = fixture_now(stopped ? 900 : 1100);
        scene_use("{'spec':{'initContainers':[{'name':'i','image':'i'}]," ONE "}}");
        scene_see("i=exit", 2000); /* at 1000 */
        record_stop(scene.record, STOP_DEADLINE, 1000, &now);
        scene_tells(2000, stopped ? "'waiting':{'reason':'PodInitializing'}" : "'exitCode':137");
    }
}

FACT(a_pod_that_ends_before_its_first_init_container_shows_that_one_as_killed)
{
    struct now now = fixture_now(900);
    scene_use("{'spec':{'initContainers':[{'name':'i','image':'i'},{'name':'j','image':'i'}]," ONE "}}");
    record_stop(scene.record, STOP_DEADLINE, 1000, &now);
    scene_tells(2000, "'name':'i','state':{'terminated':{'exitCode':137 & 'name':'j','state':{'waiting' & "
                      "'name':'a','state':{'waiting'");
}

FACT(the_status_names_the_image_of_the_newest_run)
{
    scene_use("{'spec':{'containers':[{'name':'a','image':'new'}]}}");
    scene_tells(0, "'image':'new'");
    scene_see("s0 a=run", 1000);
    scene_tells(1000, "'image':'i'");
}

FACT(an_ephemeral_container_is_never_ready)
{
    scene_use("{'spec':{'ephemeralContainers':[{'name':'e','image':'i'}]," ONE "}}");
    scene_see("s0 e=run", 1000);
    assert_null(strstr(scene_status(1000), "'ready':true"));
}

FACT(the_status_keeps_the_class_that_the_server_has_stored)
{
    scene_use("{'status':{'qosClass':'Burstable'},'spec':{" ONE "}}");
    scene_tells(0, "'qosClass':'Burstable'");
}

FACT(a_completed_init_container_shows_why_it_cannot_run_again)
{
    static const struct {
        const char *pod, *status;
    } reruns[] = {
        { RERUN("Always"), "'waiting':{'reason':'ErrImagePull' & 'lastState':{'terminated':{'exitCode':0" },
        { RERUN("OnFailure"), "'state':{'terminated':{'exitCode':0" }, /* The API server accepts no other state. */
    };
    struct now now = fixture_now(2000);

    for (size_t i = 0; i < ARRAY_LEN(reruns); i++) {
        scene_use("{%s}", reruns[i].pod);
        scene_see("s0 i=exit", 2000);
        backoff_fail(&scene.record->containers[0].live.pull, BACKOFF_PULL, &fixture_policy, &now, "ErrImagePull", "no");
        scene_tells(2000, reruns[i].status);
    }
}

FACT(an_init_container_completes_although_its_start_has_timed_out)
{
    struct now now = fixture_now(2000);

    scene_use("{%s}", RERUN("Always"));
    scene_see("s0 i=exit a=run", 2000);
    backoff_fail(&scene.record->containers[0].live.create, BACKOFF_STEP, &fixture_policy, &now, "RunContainerError",
                 "");
    scene_tells(2000, "'state':{'terminated':{'exitCode':0");
}

FACT(the_error_of_a_start_ends_when_the_container_runs)
{
    struct now now = fixture_now(0);
    struct retry *create = &scene.record->containers[0].live.create;

    backoff_fail(create, BACKOFF_STEP, &fixture_policy, &now, "RunContainerError", "timeout");
    scene_see("s0 a=run", 2000);
    assert_null(create->reason);
}

FACT(a_container_waits_with_the_first_reason_that_holds)
{
    struct now now = fixture_now(0);
    struct container_live *live = &scene.record->containers[0].live;
    scene_see("s0", 0);
    scene_tells(0, "'waiting':{'reason':'ContainerCreating'}");
    backoff_fail(&live->pull, BACKOFF_PULL, &fixture_policy, &now, "ErrImagePull", "not found");
    scene_tells(0, "'waiting':{'reason':'ErrImagePull','message':'not found'}");
    scene_tells(1000,
                "'reason':'ImagePullBackOff','message':'Back-off pulling image \\'i\\': ErrImagePull: not found'");
    backoff_fail(&live->create, BACKOFF_STEP, &fixture_policy, &now, "CreateContainerConfigError", "no such thing");
    scene_tells(0, "'waiting':{'reason':'CreateContainerConfigError','message':'no such thing'}");
    record_unsupported(scene.record, "spec.x is not supported by oarsman");
    scene_tells(0, "'message':'spec.x is not supported by oarsman'");
}

FACT(a_pod_whose_job_the_node_does_is_ready_without_running)
{
    scene_see("", 0);
    record_replaced(scene.record, "x is not run here");
    scene_tells(0, "'phase':'Pending' & 'type':'Ready','status':'True' & 'type':'ContainersReady','status':'False' & "
                   "'waiting':{'reason':'ReplacedByNode','message':'x is not run here'}");
    record_unsupported(scene.record, NULL);
    scene_tells(0, "'type':'Ready','status':'False'");
}

FACT(a_crash_loop_shows_why_and_what_happened)
{
    scene_see("s0 a.1=exit:7 b=run", 2000);
    scene.record->containers[0].backoff_ms = 20000;
    scene.record->containers[0].backoff_wall_ns = fixture_now(0).wall_ns;
    scene_tells(2000,
                "'reason':'CrashLoopBackOff','message':'back-off 20s restarting failed container=a pod=p_ns(u1)' & "
                "'exitCode':7 & 'restartCount':1 & 'ready':false & 'started':false");
}

/* The next run was made and counted, and taken away before it began; then the record is lost. */
FACT(a_count_that_was_told_outlives_the_record)
{
    struct now now = fixture_now(1500);
    scene_use("{'spec':{" ONE "}}");
    scene_see("s0 a.1=made a=exit:7", 1000);
    record_stop(scene.record, STOP_REMOVED, 1000, &now);
    scene_see("", 2000);
    AUTO(free) char *reported = xstrdup(scene_status(2000));
    scene_use("{'spec':{" ONE "},'status':%s}", reported);
    scene_see("", 3000);
    scene_tells(3000, "'restartCount':1 & 'exitCode':7");
}

FACT(whom_it_is_and_how_it_is_stopped_is_told)
{
    const int64_t groups[] = { 7, 2000 };
    const struct rt_user user = { 1000, 7, { groups, 2 } };
    struct rt_container run = {
        .id = "a", .name = "a", .state = RT_CONTAINER_RUNNING, .image = "i", .user = &user, .stop_signal = "SIGINT"
    };
    scene.seen = fixture_seen(NULL, 0, &run, 1);
    assert_null(strstr(scene_status(2000), "stopSignal"));
    scene_use("{'spec':{'containers':[{'name':'a','image':'i','lifecycle':{'stopSignal':'SIGINT'}}]}}");
    scene.seen = fixture_seen(NULL, 0, &run, 1);
    scene_tells(2000, "'stopSignal':'SIGINT' & 'user':{'linux':{'uid':1000,'gid':7,'supplementalGroups':[7,2000]}}");
    scene_see("", 3000);
    scene_tells(3000, "'uid':1000"); /* what was known of it is not forgotten */
}

FACT(a_user_that_the_api_server_would_reject_is_left_out)
{
    static const int64_t groups[] = { INT32_MAX, UINT32_MAX - 1 };
    static const struct rt_user users[] = {
        { INT32_MAX, INT32_MAX, { groups, 1 } }, /* Only this one is valid. */
        { UINT32_MAX - 1, 0, { groups, 1 } },
        { 0, UINT32_MAX - 1, { groups, 1 } },
        { 0, 0, { groups, 2 } },
    };
    for (size_t i = 0; i < ARRAY_LEN(users); i++) {
        const struct rt_container run = { .id = "a", .name = "a", .state = RT_CONTAINER_RUNNING, .user = &users[i] };

        scene.seen = fixture_seen(NULL, 0, &run, 1);
        assert_int_equal(strstr(scene_status(2000), "'user'") != NULL, i == 0);
    }
}

FACT(resources_are_told_as_the_runtime_has_them_and_not_as_they_are_wished)
{
    struct rt_container run = {
        .id = "a",
        .name = "a",
        .state = RT_CONTAINER_RUNNING,
        .image = "i",
        .resources = { .cpu_shares = 102, .cpu_quota_us = 100000, .cpu_period_us = 100000, .memory_bytes = 1 << 29 }
    };
    scene_use("{'spec':{'containers':[{'name':'a','image':'i','resources':{'requests':{'cpu':'100m','memory':'1Gi'},"
              "'limits':{'cpu':'2','memory':'1Gi'}}}]}}");
    scene.seen = fixture_seen(NULL, 0, &run, 1);
    scene_tells(0, "'resources':{'limits':{'cpu':'1','memory':'512Mi'},'requests':{'cpu':'100m'");
}

FACT(a_resize_is_told_while_it_waits_and_while_it_is_under_way)
{
    record_resize_pending(scene.record, scene.pod,
                          &(struct admission_result){ ADMISSION_REJECTED, "OutOfcpu", "too much" }, NULL);
    assert_string_equal(condition("PodResizePending", 0)->reason, "Deferred");
    assert_string_equal(condition("PodResizePending", 0)->message, "too much");
    record_resize(scene.record, scene.pod, scene.pod, NULL);
    assert_null(condition("PodResizePending", 0));
    assert_string_equal(condition("PodResizeInProgress", 0)->status, "True");
    assert_null(condition("PodResizeInProgress", 0)->reason);
}

FACT(a_host_pod_has_the_addresses_of_the_node)
{
    static const struct observed_sandbox host = { .id = "s0", .ready = true };
    scene_use("{'spec':{'hostNetwork':true," ONE "}}");
    scene.seen = fixture_seen(&host, 1, NULL, 0);
    scene_tells(0, "'podIP':'10.0.0.1'");
    assert_string_equal(condition("PodReadyToStartContainers", 0)->status, "True");
}

FACT(a_sandbox_that_is_there_before_the_volumes_is_not_told_of)
{
    static const char type[] = "PodReadyToStartContainers";
    struct now now = fixture_now(0);
    scene.record->live.volumes_ready = false;
    scene_see("s0", 0);
    assert_null(strstr(scene_status(0), "podIP"));
    assert_string_equal(condition(type, 0)->message, "no pod sandbox exists");
    scene.record->live.volumes_ready = true;
    scene_tells(0, "'podIP':");
    assert_string_equal(condition(type, 0)->status, "True");
    record_status(scene.record, pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena));
    scene.record->live.volumes_ready = false; /* the agent has been restarted */
    assert_string_equal(condition(type, 0)->status, "True");
}

FACT(conditions_of_a_life)
{
    static const struct {
        const char *see, *type, *status, *reason, *message;
        int64_t since_ms;
    } reported[] = {
        { "", "PodScheduled", "True", NULL, NULL, 0 },
        { "", "PodReadyToStartContainers", "False", "PodSandboxNotReady", "no pod sandbox exists", 0 },
        { "", "Initialized", "True", NULL, NULL, 0 },
        { "", "ContainersReady", "False", "ContainersNotReady", "containers with unready status: [a b]", 0 },
        { "", "Ready", "False", "ContainersNotReady", "containers with unready status: [a b]", 0 },
        { "s0 a=run b=run", "Ready", "True", NULL, NULL, 3000 },
        { "s0 a=run b=run", "Initialized", "True", NULL, NULL, 0 },
    };
    scene_use("{'metadata':{'generation':3},'spec':{" TWO "}}");
    for (size_t i = 0; i < ARRAY_LEN(reported); i++) {
        struct now now = fixture_now(reported[i].since_ms);
        scene_see(reported[i].see, reported[i].since_ms);
        const struct k8s_pod_status *s =
            pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena);
        const struct k8s_pod_condition *c = fixture_condition(s, reported[i].type);
        if (!c || !str_eq(c->status, reported[i].status) || !str_eq(c->reason, reported[i].reason) ||
            !str_eq(c->message, reported[i].message) || c->last_transition_time.unix_ns != now.wall_ns ||
            c->observed_generation != 3)
            fail_msg("%s", reported[i].type);
        record_status(scene.record, s);
    }
}

FACT(ended_pods_are_not_ready_for_a_reason)
{
    scene.record->phase = PHASE_SUCCEEDED;
    assert_string_equal(condition("Ready", 0)->reason, "PodCompleted");
    assert_string_equal(condition("Initialized", 0)->reason, "PodCompleted");
    scene.record->phase = PHASE_FAILED;
    assert_string_equal(condition("ContainersReady", 0)->reason, "PodFailed");
    assert_string_equal(condition("PodReadyToStartContainers", 0)->message, "no pod sandbox exists");
    scene.record->next_sandbox_attempt = 1; /* there was one */
    assert_string_equal(condition("PodReadyToStartContainers", 0)->message, "pod sandbox is not ready");
}

FACT(what_others_write_is_not_ours)
{
    scene_use(
        "{'status':{'phase':'Running','nominatedNodeName':'n','resourceClaimStatuses':[{'name':'r'}],'podIPs':[{'ip':'1.1.1.1'}],"
        "'conditions':[{'type':'x.io/a','status':'True'},{'type':'Ready','status':'True'}]},'spec':{" ONE "}}");
    const struct k8s_pod_status *ours = pod_status_ours(&scene.pod->status, scene.arena);
    assert_int_equal(ours->conditions.len, 1);
    assert_string_equal(ours->conditions.items[0].type, "Ready");
    assert_null(ours->nominated_node_name);
    assert_int_equal(ours->resource_claim_statuses.len, 0);
    assert_int_equal(ours->pod_ips.len, 1);
    assert_string_equal(ours->phase, "Running");
}

FACT(an_overwritten_status_is_noticed)
{
    static const struct {
        const char *phase, *type, *status;
        bool agrees;
    } reported[] = { { "Running", "Ready", "True", true },
                     { "Running", "Ready", "False", false },
                     { "Failed", "Ready", "True", false },
                     { "Running", "x.io/other", "True", true } }; /* whatever others say is theirs */
    scene_use("{'status':{'phase':'Running','conditions':[{'type':'Ready','status':'True'}]},'spec':{" ONE "}}");
    for (size_t i = 0; i < ARRAY_LEN(reported); i++) {
        struct k8s_pod_condition c = { .type = reported[i].type, .status = reported[i].status };
        struct k8s_pod_status status = { .phase = reported[i].phase, .conditions = { &c, 1 } };
        assert_int_equal(pod_status_agrees(&status, &scene.pod->status), reported[i].agrees);
    }
}

FACT(an_overwritten_detail_is_noticed_but_a_dropped_field_is_not)
{
#define DETAILS(pod, container) \
    "{'status':{'phase':'Running'," pod "'containerStatuses':[{'name':'a'," container "'image':'i'}]}}"
#define CPU(n) "'resources':{'limits':{'cpu':'" n "'}},"
    static const struct {
        const char *object;
        bool is_shown;
    } objects[] = {
        { DETAILS("'podIP':'10.1.0.2','observedGeneration':2,", CPU("1")), true },
        { DETAILS("'podIP':'10.1.0.2',", ""), true },
        { DETAILS("'podIP':'10.1.0.9',", ""), false },
        { DETAILS("'podIP':'10.1.0.2','hostIP':'10.0.0.9',", ""), false },
        { DETAILS("'podIP':'10.1.0.2','observedGeneration':1,", ""), false },
        { DETAILS("'podIP':'10.1.0.2',", "'ready':true,"), false },
        { DETAILS("'podIP':'10.1.0.2',", CPU("2")), false },
    };
    scene_use("%s", objects[0].object);
    for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
        AUTO(k8s_object_unref) struct k8s_object *object = fixture_pod(objects[i].object);
        if (pod_status_is_shown(&scene.pod->status, &POD(object)->status) != objects[i].is_shown)
            fail_msg("%s", objects[i].object);
    }
}

FACT(a_terminal_status_is_final_only_if_it_shows_that_everything_has_ended)
{
#define SHOWN(state) "'containerStatuses':[{'name':'a','containerID':'oarsman://a','state':{" state "}}]"
    static const struct {
        const char *status, *seen;
        bool is_final;
    } statuses[] = {
        { "'phase':'Succeeded'," SHOWN("'terminated':{'exitCode':0}"), "", true },
        { "'phase':'Failed','reason':'OutOfcpu'", "", true },
        { "'phase':'Running'," SHOWN("'terminated':{'exitCode':0}"), "", false },
        { "'phase':'Failed'," SHOWN("'running':{'startedAt':'2026-01-01T00:00:00Z'}"), "", false },
        { "'phase':'Failed','conditions':[{'type':'PodReadyToStartContainers','status':'True'}]", "", false },
        { "'phase':'Succeeded'," SHOWN("'terminated':{'exitCode':0}"), "s0", false },
    };
    for (size_t i = 0; i < ARRAY_LEN(statuses); i++) {
        scene_use("{'status':{%s},'spec':{" ONE "}}", statuses[i].status);
        scene_see(statuses[i].seen, 1000);
        if (pod_status_is_final(scene.pod, scene.record, &scene.seen) != statuses[i].is_final)
            fail_msg("%s with \"%s\"", statuses[i].status, statuses[i].seen);
    }
}

FACT(the_same_facts_give_the_same_status)
{
    struct now now = fixture_now(1000);
    scene_see("s0 a=run", 1000);
    record_status(scene.record, pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena));
    const char *status = scene_status(1000);
    assert_string_equal(scene_status(90000), status);
}

FACT(a_pod_stays_initialized_if_its_sidecar_exits_before_a_main_container_runs)
{
    const struct now now = fixture_now(500);

    scene_use("{" SIDECAR "}");
    scene_see("s0 s=run", 500);
    record_status(scene.record, pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena));
    scene_see("s0 s=exit:1", 1000);
    assert_string_equal(condition("Initialized", 1000)->status, "True");
}

FACT(main_containers_are_lost_if_the_last_sidecar_had_started_before_the_deletion)
{
    const struct now now = fixture_now(500);
    AUTO(k8s_object_unref) struct k8s_object *deleted = fixture_pod("{" DELETED SIDECAR "}");

    scene_use("{" SIDECAR "}");
    scene_see("s0 s=run", 500);
    record_status(scene.record, pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena));
    scene.pod = POD(deleted);
    scene_see("s0 s=run", 1000);
    scene_see("s0 s=exit", 2000);
    scene_tells(2000, "'phase':'Failed' & 'reason':'ContainerStatusUnknown'");
    assert_string_equal(condition("Initialized", 2000)->status, "True");
}

FACT(a_pod_whose_sidecar_is_stopping_does_not_become_initialized)
{
    scene_use("{" DELETED "'spec':{'initContainers':[{'name':'s','image':'i','restartPolicy':'Always'},"
              "{'name':'i','image':'i'}]," ONE "}}");
    scene_see("s0 s=run i=exit", 1000);
    assert_string_equal(condition("Initialized", 1000)->status, "False");
}

FACT(a_deleted_pod_no_longer_shows_why_a_container_could_not_be_created)
{
    scene_use("{" DELETED "'spec':{" TWO "}}");
    scene_see("s0 b=run", 0);
    scene_end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .container = "a", .code = -EIO }, 0);
    scene_tells(0, "'waiting':{'reason':'ContainerCreating'");
}

FACT(a_back_off_ends_in_the_status_even_if_the_container_waits_for_its_turn)
{
    int64_t wake_ms;

    scene_use("{'spec':{'initContainers':[{'name':'i','image':'i'}]," ONE "}}");
    scene_see("s0 a=exit:1 i=exit", 1000);
    scene.record->containers[1].backoff_ms = 10000;
    scene.record->containers[1].backoff_wall_ns = fixture_now(400).wall_ns;
    scene_see("s1 i.1=run", 2000);
    scene_tells(2000, "'reason':'CrashLoopBackOff'");
    assert_string_equal(fixture_plan(scene.pod, scene.record, &scene.seen, 2000, &wake_ms), "");
    assert_int_equal(wake_ms, 9000);
    assert_null(strstr(scene_status(11000), "CrashLoopBackOff"));
}

FACT(a_status_does_not_repeat_a_huge_spec)
{
    scene_use(
        "{'spec':{'containers':[{'name':'a','image':'i','volumeMounts':[{'name':'v','mountPath':'/%0100000d'}]}]}}", 0);
    scene_see("s0", 0);
    assert_non_null(strstr(scene_status(0), "volumeMounts"));
    scene_use(
        "{'spec':{'containers':[{'name':'a','image':'%0200000d','volumeMounts':[{'name':'v','mountPath':'/%0200000d'}]}]}}",
        0, 0);
    scene_see("s0", 0);
    assert_true(strlen(scene_status(0)) < 10000);
}

FACT(a_new_agent_keeps_the_error_of_a_container_that_it_will_not_try_again)
{
    const struct now now = fixture_now(0);

    scene_use("{'spec':{'containers':[{'name':'a','image':'i'}],'ephemeralContainers':[{'name':'e','image':'i'}]},"
              "'status':{'ephemeralContainerStatuses':[{'name':'e','image':'i','imageID':'','ready':false,"
              "'restartCount':0,'state':{'waiting':{'reason':'CreateContainerConfigError','message':'no key'}}}]}}");
    record_eviction(scene.record, "Evicted", "", 1000, &now);
    scene_see("s0 a=exit:1", 1000);
    scene_tells(1000, "'phase':'Failed' & 'reason':'CreateContainerConfigError' & 'message':'no key'");
}
