/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/boost.h"

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define FOR_POD(value) "'" BOOST_ANNOTATION "':'" value "'"
#define FOR_A(value)   "'" BOOST_CONTAINER_PREFIX "a':'" value "'"

static void use_annotations(const char *annotations)
{
    scene_use("{'metadata':{'annotations':{%s}},'spec':{'containers':[{'name':'a','image':'i',"
              "'readinessProbe':{'tcpSocket':{'port':1}},'resources':{'limits':{'cpu':'200m'}}},"
              "{'name':'b','image':'i','resources':{'limits':{'cpu':'100m'}}}]}}",
              annotations);
}

FACT(the_annotations_and_the_node_limit_the_duration)
{
    static const struct {
        const char *annotations;
        int64_t max_ms, result;
    } cases[] = {
        { "", 60000, 0 },
        { "", 0, 0 },
        { FOR_POD("true"), 60000, 60000 },
        { FOR_POD("30s"), 60000, 30000 },
        { FOR_POD("2h"), 60000, 60000 },
        { FOR_POD("true") "," FOR_A("false"), 60000, 0 },
        { FOR_A("5s"), 60000, 5000 },
        { "'" BOOST_CONTAINER_PREFIX "b':'true'", 60000, 0 },
        { FOR_POD("true"), 0, -EPERM },
        { FOR_POD(""), 60000, -EINVAL },
        { FOR_POD("30"), 60000, -EINVAL },
        { FOR_POD("-5s"), 60000, -EINVAL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        use_annotations(cases[i].annotations);
        const struct container_ref a = containers_at(scene.pod, 0);

        if (boost_duration_ms(scene.pod, &a, cases[i].max_ms, NULL) != cases[i].result)
            fail_msg("case %zu", i);
    }
}

static const struct {
    const char *annotations;
    enum rt_container_state state;
    bool is_ready;
    int64_t quota_us, pod_quota_us, now_ms;
    const char *step; /* the cause or "pod", the quota, and the milliseconds until the next decision */
} steps[] = {
    { FOR_POD("30s"), RT_CONTAINER_CREATED, false, -1, 30000, 0, "pod -1 30000" },
    { FOR_POD("30s"), RT_CONTAINER_CREATED, false, -1, -1, 30000, "pod 30000 1000" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, false, -1, 0, 1000, "pod -1 29000" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, false, -1, -1, 29999, "pod 0 1" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, false, -1, -1, 30000, "the time limit was reached 20000 0" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, false, -1, -1, -5000, "the time limit was reached 20000 0" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, true, -1, -1, 1000, "the container is ready 20000 0" },
    { "", RT_CONTAINER_RUNNING, false, -1, -1, 1000, "the pod or the node no longer enables it 20000 0" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, true, 20000, -1, 1000, "pod 30000 0" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, true, 20000, 0, 1000, "pod 30000 0" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, false, 20000, 30000, 1000, "pod 0 0" },
    { FOR_POD("30s"), RT_CONTAINER_RUNNING, true, 70000, 80000, 1000, "pod 0 0" }, /* A resize is pending. */
    { FOR_POD("30s"), RT_CONTAINER_EXITED, false, -1, -1, 1000, "pod 30000 0" },
};

FACT(the_quotas_follow_the_state_of_the_run)
{
    static const struct compute_facts facts;

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        const struct now now = fixture_now(steps[i].now_ms);
        const struct rt_container *run = rt_container_keep(&(struct rt_container){
            .id = "id",
            .name = "a",
            .state = steps[i].state,
            .created_wall_ns = fixture_now(0).wall_ns,
            .resources.cpu_quota_us = steps[i].quota_us,
        });

        use_annotations(steps[i].annotations);
        record_run(&scene.record->containers[0].current, run);
        scene.record->containers[0].health.probes[PROBE_READINESS] = steps[i].is_ready ? PROBE_PASSED : PROBE_FAILED;
        const struct boost_step step = boost_next_step(
            &(struct boost_input){ scene.pod, scene.record, &run, 1, steps[i].pod_quota_us, &facts, 60000, now });
        const long long wait_ms = step.wake_boot_ns ? (step.wake_boot_ns - now.boot_ns) / NS_PER_MS : 0;
        AUTO(free)
        char *text = xasprintf("%s %lld %lld", step.run ? step.cause : "pod", (long long)step.to.cpu_quota_us, wait_ms);

        if (!str_eq(text, steps[i].step))
            fail_msg("case %zu: %s", i, text);
    }
}
