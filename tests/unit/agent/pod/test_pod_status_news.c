/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/status.h"
#include "fixture.h"

static void decode(const char *text, struct arena *arena, struct k8s_pod_status *ret)
{
    char *json = arena_strdup(arena, text);
    for (char *c = json; *c; c++)
        *c = *c == '\'' ? '"' : *c;
    assert_int_equal(json_decode(&k8s_pod_status_type, json, strlen(json), NULL, arena, ret, NULL), 0);
}

static const struct {
    const char *what;
    const char *before, *after;
    int64_t may_wait_ms;
} changes[] = {
    { "the same", "{'phase':'Running'}", "{'phase':'Running'}", 200 },
    { "an address", "{'phase':'Pending'}", "{'phase':'Pending','podIP':'10.0.0.1','podIPs':[{'ip':'10.0.0.1'}]}",
      1000 },
    { "a condition of the sandbox", "{'conditions':[{'type':'PodReadyToStartContainers','status':'False'}]}",
      "{'conditions':[{'type':'PodReadyToStartContainers','status':'True'}]}", 200 },
    { "the id of a container that waits",
      "{'containerStatuses':[{'name':'c','state':{'waiting':{'reason':'ContainerCreating'}}}]}",
      "{'containerStatuses':[{'name':'c','containerID':'x://1','state':{'waiting':{'reason':'ContainerCreating'}}}]}",
      200 },
    { "that its containers are being made", "{'phase':'Pending'}",
      "{'phase':'Pending','conditions':[{'type':'Ready','status':'False'}],'containerStatuses':[{'name':'c','state':{"
      "'waiting':{'reason':'ContainerCreating'}}}]}",
      1000 },
    { "a first word that says more", "{'phase':'Pending'}",
      "{'phase':'Pending','containerStatuses':[{'name':'c','state':{'waiting':{'reason':'ErrImagePull'}}}]}", 0 },
    { "a phase", "{'phase':'Pending'}", "{'phase':'Running'}", 0 },
    { "a reason", "{'phase':'Failed'}", "{'phase':'Failed','reason':'Evicted'}", 0 },
    { "readiness", "{'conditions':[{'type':'Ready','status':'False'}]}",
      "{'conditions':[{'type':'Ready','status':'True'}]}", 0 },
    { "why a container waits",
      "{'containerStatuses':[{'name':'c','state':{'waiting':{'reason':'ContainerCreating'}}}]}",
      "{'containerStatuses':[{'name':'c','state':{'waiting':{'reason':'ErrImagePull'}}}]}", 0 },
    { "that a container runs",
      "{'containerStatuses':[{'name':'c','state':{'waiting':{'reason':'ContainerCreating'}}}]}",
      "{'containerStatuses':[{'name':'c','state':{'running':{}}}]}", 0 },
    { "that it has ended", "{'containerStatuses':[{'name':'c','state':{'running':{}}}]}",
      "{'containerStatuses':[{'name':'c','state':{'terminated':{'exitCode':0}}}]}", 0 },
    { "a restart", "{'containerStatuses':[{'name':'c','restartCount':1}]}",
      "{'containerStatuses':[{'name':'c','restartCount':2}]}", 0 },
    { "an init container's end", "{'initContainerStatuses':[{'name':'i','state':{'running':{}}}]}",
      "{'initContainerStatuses':[{'name':'i','state':{'terminated':{'exitCode':0}}}]}", 0 },
    { "an init container that succeeds", "{'phase':'Pending','initContainerStatuses':[{'state':{'running':{}}}]}",
      "{'phase':'Pending','initContainerStatuses':[{'state':{'terminated':{'exitCode':0}}}]}", 200 },
    { "an init container that fails", "{'phase':'Pending','initContainerStatuses':[{'state':{'running':{}}}]}",
      "{'phase':'Pending','initContainerStatuses':[{'state':{'terminated':{'exitCode':1}}}]}", 0 },
    { "an image that fails after the initialization", "{'phase':'Pending'}",
      "{'phase':'Pending','initContainerStatuses':[{'state':{'terminated':{'exitCode':0}}}],'containerStatuses':[{"
      "'state':{'waiting':{'reason':'ErrImagePull'}}}]}",
      0 },
    { "a terminal phase before the sandbox has stopped", "{'phase':'Running'}",
      "{'phase':'Succeeded','conditions':[{'type':'PodReadyToStartContainers','status':'True'}]}", 200 },
    { "a terminal phase after the sandbox has stopped", "{'phase':'Running'}",
      "{'phase':'Succeeded','conditions':[{'type':'PodReadyToStartContainers','status':'False'}]}", 0 },
};

FACT(what_somebody_waits_for_is_news_and_the_rest_is_not)
{
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(1 << 16);
        struct k8s_pod_status before, after;

        decode(changes[i].before, arena, &before);
        decode(changes[i].after, arena, &after);
        if (pod_status_may_wait_ms(&(struct pod_record){ .containers_len = 0 }, &before, &after) !=
            changes[i].may_wait_ms)
            fail_msg("%s", changes[i].what);
    }
}

FACT(the_status_of_a_deleted_pod_waits_for_the_terminal_phase_unless_a_running_pod_has_changed)
{
    static const char ready[] = "{'phase':'Running','containerStatuses':[{'ready':true,'state':{'running':{}}}]}";
    static const struct {
        const char *after;
        int64_t may_wait_ms;
    } cases[] = {
        { "{'phase':'Running','observedGeneration':2,'containerStatuses':[{'ready':true,'state':{'running':{}}}]}",
          1000 },
        { "{'phase':'Running','containerStatuses':[{'state':{'running':{}}}]}", 0 },
        { "{'phase':'Running','containerStatuses':[{'state':{'terminated':{}}}]}", 1000 },
        { "{'phase':'Running','containerStatuses':[{'state':{'terminated':{}}}],"
          "'initContainerStatuses':[{'state':{'running':{}}}]}",
          0 },
        { "{'phase':'Failed','containerStatuses':[{'state':{'terminated':{}}}]}", 0 },
        { "{'phase':'Failed','conditions':[{'type':'PodReadyToStartContainers','status':'True'}]}", 200 },
        { "{'phase':'Failed','conditions':[{'type':'PodReadyToStartContainers','status':'False'}]}", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(1 << 16);
        struct k8s_pod_status before, after;

        decode(ready, arena, &before);
        decode(cases[i].after, arena, &after);
        if (pod_status_deleted_may_wait_ms(&before, &after) != cases[i].may_wait_ms)
            fail_msg("%s", cases[i].after);
    }
}

FACT(what_was_told_stands_while_one_run_takes_the_place_of_another)
{
    static const enum rt_container_state ended = RT_CONTAINER_EXITED, made = RT_CONTAINER_CREATED,
                                         none = RT_CONTAINER_NONE;
    static const struct {
        const char *what;
        enum rt_container_state before, now;
        enum probe_verdict alive;
        bool replaced, counted;
        enum stop_reason stop;
        bool stands;
    } cases[] = {
        { "it runs", ended, RT_CONTAINER_RUNNING, PROBE_PASSED, false, false, STOP_NONE, false },
        { "it has ended by itself", none, ended, PROBE_PASSED, false, false, STOP_NONE, false },
        { "its wait is over", none, ended, PROBE_PASSED, false, true, STOP_NONE, true },
        { "the next is made", ended, made, PROBE_UNDECIDED, false, false, STOP_NONE, true },
        { "the first is made", none, made, PROBE_UNDECIDED, false, false, STOP_NONE, false },
        { "a probe has had it killed", none, ended, PROBE_FAILED, false, false, STOP_NONE, true },
        { "its spec has changed", none, ended, PROBE_PASSED, true, false, STOP_NONE, true },
        { "the pod ends", none, ended, PROBE_FAILED, false, false, STOP_DELETED, false },
    };
    AUTO(k8s_object_unref) struct k8s_object *o = fixture_pod("{'spec':{'containers':[{'name':'a','image':'i'}]}}");
    const struct now now = fixture_now(0), later = fixture_now(10000);
    const int64_t at_ns = now.boot_ns;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(pod_record_free) struct pod_record *r = fixture_record(POD(o));
        struct container_record *c = &r->containers[0];
        record_run(&c->previous, rt_container_keep(&(struct rt_container){ .state = cases[i].before }));
        record_run(&c->current, rt_container_keep(&(struct rt_container){ .state = cases[i].now, .exit_code = 1 }));
        c->health.probes[PROBE_LIVENESS] = cases[i].alive;
        c->live.exit_seen_boot_ns = c->live.began_boot_ns = at_ns;
        c->live.ended.boot_ns = c->live.backoff.boot_ns = at_ns;
        c->stop = cases[i].replaced ? RUN_STOP_IMAGE : RUN_STOP_NONE;
        c->backoff_ms = cases[i].counted;
        r->stop = cases[i].stop;
        int64_t until_ns = pod_status_stands_until(POD(o), r, &fixture_policy, &now);
        if (until_ns != (cases[i].stands ? at_ns + NS_PER_S : 0))
            fail_msg("%s", cases[i].what);
        if (i > 0)
            continue;
        record_run(&c->current, rt_container_keep(&(struct rt_container){ .state = ended, .exit_code = 1 }));
        c->next_attempt = 1;
        c->backoff_ms = 10000; /* told as a crash loop until then, and while the next one is made */
        assert_int_equal(pod_status_stands_until(POD(o), r, &fixture_policy, &now), 0);
        assert_int_equal(pod_status_stands_until(POD(o), r, &fixture_policy, &later), later.boot_ns + NS_PER_S);
    }
}

FACT(the_end_of_a_pod_is_told_at_once_whatever_became_of_its_sidecar)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = fixture_pod("{'spec':{'restartPolicy':'Never','initContainers':[{'name':'s','image':'i',"
                                       "'restartPolicy':'Always'}],'containers':[{'name':'a','image':'i'}]}}");
    AUTO(pod_record_free) struct pod_record *r = fixture_record(POD(o));
    const struct now now = fixture_now(0);
    struct container_record *sidecar = pod_record_container(r, "s"), *main = pod_record_container(r, "a");
    record_run(&sidecar->current, rt_container_keep(&(struct rt_container){ .state = RT_CONTAINER_EXITED }));
    sidecar->health.probes[PROBE_LIVENESS] = PROBE_FAILED;
    sidecar->live.exit_seen_boot_ns = now.boot_ns;
    assert_int_equal(pod_status_stands_until(POD(o), r, &fixture_policy, &now), now.boot_ns + NS_PER_S);
    record_run(&main->current, rt_container_keep(&(struct rt_container){ .state = RT_CONTAINER_EXITED }));
    assert_int_equal(pod_status_stands_until(POD(o), r, &fixture_policy, &now), 0);
}
