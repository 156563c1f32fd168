/* SPDX-License-Identifier: Apache-2.0 */
/* The two waits of a pod's end: the hold before its signal, and the drain after its exit. */
#include "decide/drain.h"
#include "decide/stop_hold.h"
#include "fixture.h"

enum { STEP_MS = 50, NEVER = 1000000 };

EACH_FACT(scene_setup, scene_done);

#define SERVER      "'spec':{'containers':[{'name':'a','image':'i'}]}"
#define HOST_SERVER "'spec':{'containers':[{'name':'a','image':'i','ports':[{'containerPort':80,'hostPort':80}]}]}"

static void stop_ready(const char *pod, enum stop_reason why, int64_t grace_ms)
{
    const struct now now = fixture_now(0);

    scene_use("%s", pod);
    scene_see("s0 a=run +saved", 0);
    record_string(&pod_record_add_condition(scene.record, "Ready")->status, "True");
    record_stop(scene.record, why, grace_ms, &now);
}

static void stop_ready_pod(enum stop_reason why, int64_t grace_ms)
{
    stop_ready("{" SERVER "}", why, grace_ms);
}

static bool is_held_at(int64_t ms)
{
    const struct now now = fixture_now(ms);

    return stop_hold_applies(scene.record, &now);
}

/* Returns the duration of a hold. The rules drop the pod at dropped_ms, which is -1 for another program's rules. */
static int64_t hold_ms(int64_t dropped_ms, int64_t last_connection_ms)
{
    struct now now = fixture_now(0);
    struct stop_hold hold = stop_hold_begin(scene.record, &now);
    uint64_t connections = 0;

    for (int64_t ms = 0;; ms += STEP_MS) {
        enum service_rules rules = ms < dropped_ms ? SERVICE_RULES_HAVE_POD : SERVICE_RULES_LACK_POD;

        if (dropped_ms < 0)
            rules = SERVICE_RULES_UNKNOWN;
        if (ms <= last_connection_ms)
            connections++;
        now = fixture_now(ms);
        stop_hold_record_connections(&hold, connections, &now);
        stop_hold_record_rules(&hold, rules, &now);
        if (!stop_hold_continues(&hold, scene.record, &now))
            return ms;
    }
}

FACT(only_the_graceful_stop_of_a_ready_pod_is_held)
{
    stop_ready_pod(STOP_DELETED, 1000);
    assert_true(is_held_at(0));
    assert_false(is_held_at(STOP_HOLD_MAX_MS));
    record_string(&pod_record_condition(scene.record, "Ready")->status, "False");
    assert_false(is_held_at(0));

    stop_ready_pod(STOP_DELETED, 0);
    assert_false(is_held_at(0));
    stop_ready_pod(STOP_EVICTED, 1000);
    assert_false(is_held_at(0));
    stop_ready_pod(STOP_EVICTED, 30000);
    assert_true(is_held_at(0));
    scene.record->live.stop_is_own = false;
    assert_false(is_held_at(0));
}

FACT(the_hold_lasts_until_the_rules_have_changed_and_connections_have_stopped)
{
    stop_ready_pod(STOP_DELETED, 30000);
    assert_int_equal(hold_ms(100, 0), 600);
    assert_int_equal(hold_ms(100, 900), 1400);
    assert_int_equal(hold_ms(-1, 0), 1500);
    assert_int_equal(hold_ms(-1, 1200), 1700);
    assert_int_equal(hold_ms(NEVER, 0), STOP_HOLD_MAX_MS);
    assert_int_equal(hold_ms(100, NEVER), STOP_HOLD_MAX_MS);
}

FACT(a_pause_of_the_agent_is_not_taken_for_silence)
{
    struct now now = fixture_now(0);

    stop_ready_pod(STOP_DELETED, 30000);
    struct stop_hold hold = stop_hold_begin(scene.record, &now);
    stop_hold_record_connections(&hold, 7, &now);
    stop_hold_record_rules(&hold, SERVICE_RULES_LACK_POD, &now);
    now = fixture_now(900);
    assert_true(stop_hold_continues(&hold, scene.record, &now));
}

FACT(the_program_gets_its_whole_grace_period_after_the_hold)
{
    AUTO(pod_plan_done) struct pod_plan plan = { .len = 0 };
    const struct now end = fixture_now(STOP_HOLD_MAX_MS);

    stop_ready_pod(STOP_DELETED, 10000);
    scene.seen.dependencies.holds_stop = true;
    assert_string_equal(scene_plan(0), "");

    assert_int_equal(hold_ms(NEVER, 0), STOP_HOLD_MAX_MS);
    scene.seen.dependencies.holds_stop = false;
    pod_plan(scene.pod, scene.record, &scene.seen, &fixture_policy, &end, &plan);
    assert_int_equal(plan.len, 1);
    assert_int_equal(plan.actions[0].grace_ms, 10000);
}

FACT(a_hold_and_the_grace_period_together_fit_into_a_shutdown)
{
    static const struct {
        int64_t left_ms, own_ms, hold_ms, grace_ms;
    } cases[] = {
        { 30000, 10000, 3000, 10000 },
        { 11000, 10000, 3000, 8000 },
        { 10000, 10000, 3000, 7000 },
        { 4000, 4000, 2000, 2000 },
    };
    const struct now begin = fixture_now(0);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(pod_plan_done) struct pod_plan plan = { .len = 0 };
        const struct now end = fixture_now(cases[i].hold_ms);

        stop_ready_pod(STOP_EVICTED, cases[i].own_ms);
        record_stop_deadline(scene.record, cases[i].left_ms, &begin);
        assert_int_equal(hold_ms(NEVER, 0), cases[i].hold_ms);
        pod_plan(scene.pod, scene.record, &scene.seen, &fixture_policy, &end, &plan);
        assert_int_equal(plan.len, 1);
        assert_int_equal(plan.actions[0].grace_ms, cases[i].grace_ms);
    }
}

FACT(a_shutdown_leaves_all_of_its_time_to_a_pod_with_a_hook)
{
    const struct now now = fixture_now(0);

    stop_ready("{'spec':{'containers':[{'name':'a','image':'i','lifecycle':{'preStop':{'sleep':{'seconds':5}}}}]}}",
               STOP_EVICTED, 10000);
    assert_false(stop_hold_would_shorten_hook(scene.pod, scene.record, &now));
    record_stop_deadline(scene.record, 10000 + STOP_HOLD_MAX_MS, &now);
    assert_false(stop_hold_would_shorten_hook(scene.pod, scene.record, &now));
    record_stop_deadline(scene.record, 10000, &now);
    assert_true(stop_hold_would_shorten_hook(scene.pod, scene.record, &now));

    stop_ready_pod(STOP_EVICTED, 10000);
    record_stop_deadline(scene.record, 10000, &now);
    assert_false(stop_hold_would_shorten_hook(scene.pod, scene.record, &now));
}

FACT(a_shorter_grace_period_ends_the_hold)
{
    struct now now = fixture_now(0);

    stop_ready_pod(STOP_DELETED, 30000);
    const struct stop_hold hold = stop_hold_begin(scene.record, &now);
    now = fixture_now(100);
    record_stop(scene.record, STOP_DELETED, 30000, &now);
    assert_true(stop_hold_continues(&hold, scene.record, &now));
    record_stop(scene.record, STOP_DELETED, 0, &now);
    assert_false(stop_hold_continues(&hold, scene.record, &now));
}

/* Returns the duration of a hold whose status is refused at denied_ms. The collector deletes the pod at gone_ms. */
static int64_t denied_hold_ms(int64_t denied_ms, int64_t gone_ms)
{
    struct now now = fixture_now(0);
    struct stop_hold hold = stop_hold_begin(scene.record, &now);

    for (int64_t ms = 0;; ms += STEP_MS) {
        now = fixture_now(ms);
        scene.seen.in_source = ms < gone_ms;
        stop_hold_record_connections(&hold, 0, &now);
        stop_hold_record_rules(&hold, SERVICE_RULES_UNKNOWN, &now);
        stop_hold_record_report(&hold, scene.pod, scene.record, &scene.seen, ms >= denied_ms, &now);
        if (!stop_hold_continues(&hold, scene.record, &now))
            return ms;
    }
}

FACT(a_pod_whose_end_cannot_be_reported_serves_until_it_is_collected)
{
    stop_ready_pod(STOP_EVICTED, 30000);
    assert_int_equal(denied_hold_ms(4000, 50000), 50000 - STEP_MS + STOP_HOLD_MAX_MS);
    stop_ready_pod(STOP_EVICTED, 30000);
    assert_int_equal(denied_hold_ms(0, NEVER), STOP_HOLD_DENIED_MS - STEP_MS + STOP_HOLD_MAX_MS);
}

FACT(a_status_without_a_response_is_awaited_only_briefly)
{
    stop_ready_pod(STOP_EVICTED, 30000);
    assert_int_equal(denied_hold_ms(NEVER, NEVER), STOP_HOLD_REPORT_MS - STEP_MS + 1500);
    stop_ready_pod(STOP_EVICTED, 30000);
    scene.record->live.status_delivered = true;
    assert_int_equal(denied_hold_ms(NEVER, NEVER), 1500);
}

FACT(the_collector_does_not_shorten_its_grace_period)
{
    AUTO(k8s_object_unref)
    struct k8s_object *collected = fixture_pod(
        "{'metadata':{'deletionTimestamp':'2020-01-01T00:00:00Z','deletionGracePeriodSeconds':0}," SERVER "}");

    stop_ready_pod(STOP_EVICTED, 30000);
    const int64_t end_ms = denied_hold_ms(0, 50000);
    scene.pod = POD(collected);
    scene_see("s0 a=run +saved -source", end_ms);
    assert_int_equal(scene.record->stop_grace_ms, 30000);
}

FACT(a_pod_that_must_not_run_twice_does_not_wait_for_the_collector)
{
    static const char *const pods[] = {
        "{'metadata':{'labels':{'statefulset.kubernetes.io/pod-name':'p'}}," SERVER "}",
        "{'spec':{'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}],"
        "'containers':[{'name':'a','image':'i','volumeMounts':[{'name':'v','mountPath':'/v'}]}]}}",
    };

    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        stop_ready(pods[i], STOP_EVICTED, 30000);
        assert_int_equal(denied_hold_ms(0, NEVER), 1500);
    }
}

FACT(an_evicted_pod_leaves_its_services_by_its_status)
{
    stop_ready_pod(STOP_EVICTED, 30000);
    scene.seen.dependencies.leaves_services = true;
    scene_tells(0, "'reason':'PodTerminating'");
}

static void lose_address(void)
{
    scene_use("{" SERVER "}");
    scene_see("s0 a=run +saved", 0);
    record_string(&pod_record_add_condition(scene.record, "Ready")->status, "True");
    assert_false(stop_hold_applies_to_lost_address(scene.record, &scene.seen));
    scene_see("s0! a=run +saved", 0);
}

FACT(a_ready_pod_that_loses_its_address_is_held_before_its_restart)
{
    lose_address();
    assert_true(stop_hold_applies_to_lost_address(scene.record, &scene.seen));
    scene.seen.dependencies.holds_stop = true;
    assert_null(strstr(scene_plan(2000), "stop"));
    scene.seen.dependencies.holds_stop = false;
    assert_non_null(strstr(scene_plan(2000), "stop"));

    assert_int_equal(hold_ms(-1, 1200), 1700);
    assert_int_equal(scene.record->live.ending_boot_ns, 0);
    record_string(&pod_record_condition(scene.record, "Ready")->status, "False");
    assert_false(stop_hold_applies_to_lost_address(scene.record, &scene.seen));
}

FACT(that_hold_outlasts_the_start_of_a_shutdown_but_not_an_urgent_end)
{
    struct now now = fixture_now(0);

    lose_address();
    const struct stop_hold hold = stop_hold_begin(scene.record, &now);
    now = fixture_now(100);
    record_stop(scene.record, STOP_EVICTED, 30000, &now);
    assert_true(stop_hold_continues(&hold, scene.record, &now));

    now = fixture_now(STOP_HOLD_MAX_MS);
    assert_false(stop_hold_continues(&hold, scene.record, &now));
    assert_int_equal(scene.record->live.ending_boot_ns, now.boot_ns);

    lose_address();
    now = fixture_now(100);
    record_stop(scene.record, STOP_EVICTED, 1000, &now);
    assert_false(stop_hold_continues(&hold, scene.record, &now));
}

FACT(a_pod_that_its_service_cannot_reach_is_not_ready)
{
    stop_ready_pod(STOP_DELETED, 30000);
    scene.seen.dependencies.is_unreachable = true;
    scene_tells(0, "'reason':'UnreachableEndpoint'");
}

/* ---- The drain ---- */

static struct drain drain;
static struct drain_conditions conditions;

static void begin_drain(const char *pod, enum stop_reason why, int64_t grace_ms)
{
    const struct now now = fixture_now(0);

    scene_use("{%s}", pod);
    scene.record->live.ending_boot_ns = now.boot_ns;
    if (why != STOP_NONE)
        record_stop(scene.record, why, grace_ms, &now);
    drain = drain_begin(&now);
    conditions = (struct drain_conditions){ .in_source = true };
}

static enum drain_state drain_after(int64_t ms, struct socket_sample sample)
{
    const struct now now = fixture_now(ms);

    drain_record_sample(&drain, &sample, &now);
    return drain_state_of(&drain, scene.pod, scene.record, &conditions, &now);
}

static struct socket_sample unsent(uint64_t bytes)
{
    return (struct socket_sample){ .unsent_bytes = bytes, .unsent_fins = 1 };
}

FACT(a_pod_without_unsent_bytes_does_not_wait)
{
    begin_drain(SERVER, STOP_DELETED, 30000);
    assert_int_equal(drain_after(0, (struct socket_sample){ .connections = 5 }), DRAIN_NONE);
}

FACT(unsent_bytes_keep_the_network_for_the_grace_period)
{
    begin_drain(SERVER, STOP_DELETED, 30000);
    assert_int_equal(drain_after(0, unsent(900)), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(2000, unsent(900)), DRAIN_BACKGROUND);
    assert_int_equal(drain_after(9000, unsent(500)), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(29999, unsent(400)), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(30000, unsent(300)), DRAIN_NONE);
}

FACT(a_short_grace_period_applies_while_somebody_waits_for_the_pod)
{
    begin_drain(SERVER, STOP_DELETED, 1000);
    assert_int_equal(drain_after(1500, unsent(900)), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(2000, unsent(800)), DRAIN_NONE);

    begin_drain(SERVER, STOP_DELETED, 0);
    scene.record->phase = PHASE_SUCCEEDED;
    assert_int_equal(drain_after(29000, unsent(900)), DRAIN_BACKGROUND);

    begin_drain(SERVER, STOP_REMOVED, 0);
    conditions.in_source = false;
    assert_int_equal(drain_after(29000, unsent(900)), DRAIN_BACKGROUND);
}

FACT(a_silent_peer_does_not_keep_a_bare_fin)
{
    begin_drain(SERVER, STOP_DELETED, 30000);
    assert_int_equal(drain_after(0, unsent(0)), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(2000, unsent(0)), DRAIN_NONE);
}

FACT(a_slow_peer_keeps_a_host_port_only_until_another_pod_wants_it)
{
    begin_drain(HOST_SERVER, STOP_DELETED, 30000);
    assert_int_equal(drain_after(0, unsent(900)), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(2000, unsent(800)), DRAIN_BACKGROUND);
    conditions.host_port_is_wanted = true;
    assert_int_equal(drain_after(2100, unsent(700)), DRAIN_NONE);
}

FACT(the_object_of_a_tied_pod_never_goes_before_its_sandbox)
{
    begin_drain(SERVER, STOP_NONE, 0);
    conditions.is_tied = true;
    assert_int_equal(drain_after(9000, unsent(900)), DRAIN_FOREGROUND);

    begin_drain(SERVER, STOP_DELETED, 30000);
    conditions.is_tied = true;
    assert_int_equal(drain_after(9000, (struct socket_sample){ .unsent_bytes = 900, .closed_windows = 1 }),
                     DRAIN_FOREGROUND);
    assert_int_equal(drain_after(9100, unsent(900)), DRAIN_NONE);
}

FACT(a_failed_sample_is_not_taken_for_an_empty_one)
{
    const struct now now = fixture_now(0);

    begin_drain(SERVER, STOP_DELETED, 30000);
    assert_int_equal(drain_state_of(&drain, scene.pod, scene.record, &conditions, &now), DRAIN_UNKNOWN);
    drain_record_sample(&drain, NULL, &now);
    assert_int_equal(drain_state_of(&drain, scene.pod, scene.record, &conditions, &now), DRAIN_FOREGROUND);
}

FACT(a_pod_with_its_own_stack_keeps_its_network_while_it_sends)
{
    begin_drain(SERVER, STOP_DELETED, 30000);
    conditions.is_opaque = true;
    assert_int_equal(drain_after(0, (struct socket_sample){ .link_packets = 5 }), DRAIN_BACKGROUND);
    assert_int_equal(drain_after(1900, (struct socket_sample){ .link_packets = 9 }), DRAIN_FOREGROUND);
    assert_int_equal(drain_after(3900, (struct socket_sample){ .link_packets = 9 }), DRAIN_NONE);
}

FACT(the_phase_waits_only_for_a_drain_in_the_foreground)
{
    scene_use("{'spec':{'restartPolicy':'Never','containers':[{'name':'a','image':'i'}]}}");
    scene_see("s0 a=exit:0 +saved", 0);
    scene.seen.dependencies.drain = DRAIN_FOREGROUND;
    assert_null(strstr(scene_plan(0), "sandbox.stop"));
    assert_null(strstr(scene_status(0), "'phase':'Succeeded'"));

    scene.seen.dependencies.drain = DRAIN_BACKGROUND;
    assert_null(strstr(scene_plan(0), "sandbox.stop"));
    scene_tells(0, "'phase':'Succeeded'");

    scene.seen.dependencies.drain = DRAIN_NONE;
    assert_non_null(strstr(scene_plan(0), "sandbox.stop"));
}
