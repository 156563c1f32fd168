/* SPDX-License-Identifier: Apache-2.0 */
/* test_pod_timeline.c - the steps of a start, and the wait that "oarsman diagnose" names. */
#include <errno.h>

#include "base/str.h"
#include "decide/timeline.h"
#include "fixture.h"

static struct pod_timeline timeline;
static struct buf text = BUF_TEXT;

static void timeline_teardown(void)
{
    pod_timeline_done(&timeline);
    buf_done(&text);
    scene_done();
}
EACH_FACT(scene_setup, timeline_teardown);

#define WITH_PROBE(kind, fields) \
    "{'spec':{'containers':[{'name':'a','image':'i','" kind "Probe':{'tcpSocket':{'port':80}," fields "}}]}}"

/* The pod has arrived at 0 ms. */
static void run_pass(const char *state, int64_t now_ms)
{
    const struct now now = fixture_now(now_ms);

    scene_see(state, now_ms);
    record_status(scene.record, pod_status(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, scene.arena));
    scene.record->containers[0].live.started = (struct moment){ .boot_ns = fixture_now(0).boot_ns };
    pod_timeline_update(&timeline, scene.pod, scene.record, &scene.seen, fixture_now(0).boot_ns, &now);
}

static void pass_probe(enum probe_kind kind, int64_t now_ms)
{
    assert_true(record_probe_result(scene.record, "a", 0, kind, PROBE_PASSED));
    run_pass("s0 a=run", now_ms);
}

static void start_container(const char *pod)
{
    scene_use("%s", pod);
    run_pass("s0", 0);
    run_pass("s0 a=run", 0);
}

static void listen_at(int64_t now_ms)
{
    const struct now now = fixture_now(now_ms);

    pod_timeline_record_listening(&timeline, scene.pod, "a", &now);
}

static const char *describe_at(int64_t now_ms)
{
    const struct now now = fixture_now(now_ms);

    buf_clear(&text);
    pod_timeline_describe(&timeline, scene.pod, &now, &text);
    return buf_str(&text);
}

static void expect_part(int64_t now_ms, const char *part)
{
    if (!strstr(describe_at(now_ms), part))
        fail_msg("\"%s\" is not in:\n%s", part, buf_str(&text));
}

FACT(an_initial_delay_after_the_port_has_opened_is_the_removable_wait)
{
    start_container(WITH_PROBE("readiness", "'initialDelaySeconds':30"));
    listen_at(1000);
    expect_part(11000, "last start: not ready after 11.000 s");
    expect_part(11000, "largest removable wait: 10.0 s");

    pass_probe(PROBE_READINESS, 30002);
    assert_string_equal(
        describe_at(99000),
        "last start: ready after 30.002 s\n"
        "        BEGIN   DURATION  STEP\n"
        "      0.000 s    0.000 s  admission\n"
        "      0.000 s   30.002 s  container a: until its readiness probe passes\n"
        "      0.000 s    1.000 s  container a: until it listens\n"
        "largest removable wait: 29.0 s\n"
        "    container a: its readiness probe has initialDelaySeconds: 30, but it listened after 1.0 s\n"
        "    → remove the delay: a readiness probe that fails restarts nothing\n");
}

FACT(without_a_known_port_a_success_at_the_first_check_is_the_evidence)
{
    start_container(WITH_PROBE("startup", "'initialDelaySeconds':8"));
    assert_null(strstr(describe_at(4000), "removable"));
    pass_probe(PROBE_STARTUP, 8010);
    expect_part(9000, "its startup probe has initialDelaySeconds: 8, but passed at its first check");
}

FACT(a_delay_that_the_program_needed_is_not_named)
{
    start_container(WITH_PROBE("readiness", "'initialDelaySeconds':5"));
    listen_at(1000);
    pass_probe(PROBE_READINESS, 9000);
    assert_null(strstr(describe_at(9000), "→"));
}

FACT(a_success_threshold_is_a_removable_wait)
{
    start_container(WITH_PROBE("readiness", "'successThreshold':3,'periodSeconds':4"));
    pass_probe(PROBE_READINESS, 9000);
    expect_part(9000, "largest removable wait: 8.0 s\n    container a: its readiness probe has successThreshold: 3");
}

FACT(without_an_idle_wait_the_longest_step_is_named)
{
    scene_use("{'spec':{'initContainers':[{'name':'i','image':'i'}],'containers':[{'name':'a','image':'i'}]}}");
    run_pass("s0 -volumes", 0);
    run_pass("s0 i=run", 2000);
    expect_part(2500, "2.000 s    0.500 s  init container i: run until its exit (in progress)\n");
    expect_part(2500, "longest step that can be shortened: 2.0 s\n    volumes\n");
    run_pass("s0 i=exit:0 a=run", 9000);
    expect_part(9000, "longest step that can be shortened: 7.0 s\n    init container i: run until its exit\n");
}

FACT(a_short_idle_wait_does_not_hide_a_long_step)
{
    scene_use(WITH_PROBE("readiness", "'successThreshold':2,'periodSeconds':1"));
    run_pass("s0 -volumes", 0);
    run_pass("s0 a=run", 90000);
    pass_probe(PROBE_READINESS, 92000);
    expect_part(92000, "largest removable wait: 1.0 s\n");
    expect_part(92000, "longest step that can be shortened: 90.0 s\n    volumes\n");
}

FACT(a_container_that_has_exited_has_not_passed_its_probe)
{
    scene_use("{'spec':{'restartPolicy':'Never','containers':[{'name':'a','image':'i','readinessProbe':"
              "{'tcpSocket':{'port':80},'initialDelaySeconds':30}},{'name':'b','image':'i'}]}}");
    run_pass("s0", 0);
    run_pass("s0 a=run b=run", 0);
    run_pass("s0 a=exit:1 b=run", 5000);
    assert_null(strstr(describe_at(6000), "removable"));
}

FACT(a_pull_that_fails_is_not_blamed_on_the_size_of_the_image)
{
    scene_use("{'spec':{'containers':[{'name':'a','image':'i'}]}}");
    run_pass("s0", 0);
    scene_end((struct pod_result){ .act = ACT_IMAGE_PULL, .container = "a", .code = -ENOENT }, 100);
    run_pass("s0", 100);
    expect_part(9000, "container a: image pull, with failures and their back-off\n    → correct the error");
}

FACT(a_restart_replaces_the_timeline)
{
    start_container(WITH_PROBE("readiness", "'periodSeconds':10"));
    pass_probe(PROBE_READINESS, 1000);
    run_pass("s0 a=exit:1", 50000);
    run_pass("s0 a.1=run a=exit:1", 52000);
    expect_part(53000, "last restart: not ready after 3.000 s");
    assert_null(strstr(buf_str(&text), "admission"));
}

FACT(a_start_under_an_earlier_agent_is_not_made_up)
{
    const struct now now = fixture_now(0);

    scene_see("s0 a=run b=run", 0);
    pod_timeline_update(&timeline, scene.pod, scene.record, &scene.seen, 0, &now);
    expect_part(0, "last start: not recorded");
}
