/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define WITH_SIDECAR(fields)                                                                                    \
    "{'spec':{'restartPolicy':'Never','containers':[{'name':'m','image':'i'}],'initContainers':[{'name':'s','i" \
    "mage':'i','restartPolicy':'Always'" fields "}]}}"

/* Each run of the fixture lasts from 500 ms to 1000 ms. Returns the first action, or the time of the next pass. */
static const char *next_step(const char *words, int64_t now_ms)
{
    static char text[64];
    AUTO(pod_plan_done) struct pod_plan plan = { .actions = NULL };
    struct pod_policy policy = fixture_policy;
    const struct now now = fixture_now(now_ms);

    policy.head_start_ms = 1000;
    scene_see(words, now_ms);
    pod_plan(scene.pod, scene.record, &scene.seen, &policy, &now, &plan);
    if (plan.len > 0)
        return act_name(plan.actions[0].act);
    (void)snprintf(text, sizeof(text), "wait until %lld",
                   (long long)((plan.wake_boot_ns - fixture_now(0).boot_ns) / NS_PER_MS));
    return text;
}

FACT(a_container_restarts_no_sooner_than_a_second_after_its_start)
{
    assert_string_equal(next_step("s0 a=exit:1 b=run +images", 1000), "wait until 1500");
    assert_string_equal(next_step("s0 a=exit:1 b=run +images", 1500), "container.create");
}

FACT(a_run_that_kubectl_will_attach_to_is_reported_only_if_it_lasts)
{
    scene_see("s0 a=run b=run", 500);
    assert_int_equal(pod_status_attach_wait_boot_ns(scene.pod, scene.record), 0);

    scene_use("{'spec':{'containers':[{'name':'a','image':'i','stdin':true,'stdinOnce':true}]}}");
    scene_see("s0 a=run", 500);
    assert_int_equal(pod_status_attach_wait_boot_ns(scene.pod, scene.record), 0);

    scene_use(
        "{'spec':{'restartPolicy':'Never','containers':[{'name':'a','image':'i','stdin':true,'stdinOnce':true}]}}");
    scene_see("s0 a=run", 500);
    assert_int_equal(pod_status_attach_wait_boot_ns(scene.pod, scene.record), fixture_now(700).boot_ns);
    scene_see("s0 a=exit", 1000);
    assert_int_equal(pod_status_attach_wait_boot_ns(scene.pod, scene.record), 0);
}

FACT(a_sidecar_without_a_probe_gets_a_second_to_start)
{
    scene_use("%s", WITH_SIDECAR(""));
    assert_string_equal(next_step("s0 s=run +images", 600), "wait until 1500");
    assert_string_equal(next_step("s0 s=run +images", 1500), "container.create");
}

FACT(a_sidecar_that_says_when_it_has_started_delays_nothing)
{
    scene_use("%s", WITH_SIDECAR(",'lifecycle':{'postStart':{'exec':{'command':['wait']}}}"));
    assert_string_equal(next_step("s0 s=run +images", 600), "container.create");

    scene_use("%s", WITH_SIDECAR(",'startupProbe':{'tcpSocket':{'port':80}}"));
    scene_see("s0 s=run", 600);
    assert_true(record_probe_result(scene.record, "s", 0, PROBE_STARTUP, PROBE_PASSED));
    assert_string_equal(next_step("s0 s=run +images", 600), "container.create");
}

FACT(a_sidecar_that_has_exited_before_delays_nothing)
{
    scene_use("%s", WITH_SIDECAR(""));
    assert_string_equal(next_step("s0 s.1=run s=exit:1 +images", 600), "container.create");
}

FACT(sidecars_outlive_a_pod_that_completes_by_a_second_unless_it_is_deleted)
{
    const struct now now = fixture_now(5500);

    scene_use("%s", WITH_SIDECAR(""));
    assert_string_equal(next_step("s0 s=run m=exit:0", 5000), "wait until 6000");
    assert_string_equal(next_step("s0 s=run m=exit:0", 6000), "container.stop");

    scene_use("%s", WITH_SIDECAR(""));
    scene_see("s0 s=run m=exit:0", 5000);
    record_stop(scene.record, STOP_DELETED, 30000, &now);
    assert_string_equal(next_step("s0 s=run m=exit:0", 5500), "container.stop");
}
