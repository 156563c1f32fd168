/* SPDX-License-Identifier: Apache-2.0 */
/* test_early_checks.c - the checks of a probe that has not passed yet. */

#include "base/clock.h"
#include "base/str.h"
#include "fact.h"
#include "probe/early_check.h"
#include "probe_world.h"
#include "sim.h"

EACH_FACT(setup, teardown);

/* ---- ports ---- */

static struct {
    int64_t opens_ms, closes_ms;
    int64_t reported_ms;
    size_t lookups;
    int handles;
} port;

static int fake_port_open(struct port_lookups *lookups, const char *pod_uid)
{
    (void)lookups;
    (void)pod_uid;
    port.handles++;
    return 7;
}

static int fake_port_is_listening(int handle, const char *address, uint16_t number)
{
    assert_int_equal(handle, 7);
    assert_string_equal(address, "10.0.0.1");
    port.lookups++;
    return (number == 80 || number == PORT_LOOKUP_ANY) && sim_now_ms() >= port.opens_ms &&
           sim_now_ms() < port.closes_ms;
}

static void fake_port_close(int handle)
{
    assert_int_equal(handle, 7);
    port.handles--;
}

static void on_listening(void *user, const char *uid, const char *container)
{
    (void)user;
    assert_string_equal(container, "a");
    if (str_eq(uid, "u"))
        port.reported_ms = sim_now_ms();
}

static void watch_port(int64_t opens_ms)
{
    static struct port_lookups lookups = { fake_port_open, fake_port_is_listening, fake_port_close };

    memset(&port, 0, sizeof(port));
    port.opens_ms = opens_ms;
    port.closes_ms = INT64_MAX;
    probes_watch_ports(w.probes, &lookups);
    probes_on_listening(w.probes, on_listening);
}

/* ---- early checks ---- */

static void start_early(enum probe_kind kind, const char *probe, int64_t good_from_ms)
{
    probes_enable_early_checks(w.probes);
    make_pod(probe);
    w.good_from_ms = good_from_ms;
    set(kind, 0, sim_now_ms(), PROBE_UNDECIDED);
}

/* Starts pods with a readiness probe that always fails. They do not appear in the story. */
static void add_other_pods(size_t count, const char *probe)
{
    probes_enable_early_checks(w.probes);
    for (size_t i = 0; i < count; i++) {
        char uid[32];

        (void)snprintf(uid, sizeof(uid), "other-%zu", i);
        struct k8s_object *pod = pod_new(uid, probe);
        const struct k8s_container *spec = &K8S_OBJECT_AS(pod, k8s_pod)->spec.containers.items[0];
        const struct probe_target target = {
            .spec = spec,
            .probe = spec->liveness_probe,
            .kind = PROBE_READINESS,
            .id = "other",
            .address = "10.0.0.1",
            .started_boot_ns = clock_boot_ns(),
        };

        probes_set(w.probes, pod, &target, 1);
        k8s_object_unref(pod);
    }
}

static void start_server(int64_t serves_from_ms, int64_t request_ms)
{
    w.server.listens = true;
    w.server.serves_from_ms = serves_from_ms;
    w.answer_ms = request_ms;
}

/* Runs until the next event or verdict, which must be a verdict with this text. Returns its time. */
static int64_t run_until_verdict(const char *text)
{
    char expected[64];

    while (w.story.len == 0)
        assert_true(sim_step(w.loop));
    (void)snprintf(expected, sizeof(expected), "%lld %s a#0; ", (long long)sim_now_ms(), text);
    expect(expected);
    return sim_now_ms();
}

FACT(early_checks_find_a_ready_server_soon_and_report_no_failure)
{
    start_early(PROBE_READINESS, "'periodSeconds':10,'failureThreshold':1", 3333);
    assert_in_range(run_until_verdict("readiness passed"), 3333, 3433);

    w.checks = 0;
    sim_run_for(w.loop, 35000);
    assert_int_equal(w.checks, 3);
}

FACT(early_checks_wait_for_the_initial_delay)
{
    start_early(PROBE_STARTUP, "'initialDelaySeconds':5", 1);
    assert_int_equal(run_until_verdict("startup passed"), 5000);
    assert_int_equal(w.checks, 1);
}

FACT(early_failures_bring_no_restart_nearer)
{
    start_early(PROBE_STARTUP, "'initialDelaySeconds':5,'periodSeconds':10,'failureThreshold':2", INT64_MAX);
    sim_run_for(w.loop, 60000);
    expect("containers/a Unhealthy: Startup probe failed: so; "
           "containers/a Unhealthy: Startup probe failed: so; 25000 startup failed a#0; ");
    assert_true(w.checks > 100);
}

FACT(successes_stay_a_period_apart_after_an_early_one)
{
    start_early(PROBE_READINESS, "'periodSeconds':10,'successThreshold':3", 9000);
    assert_in_range(run_until_verdict("readiness passed"), 29000, 29100);
}

FACT(a_liveness_probe_gets_no_early_checks)
{
    start_early(PROBE_LIVENESS, "'periodSeconds':10", INT64_MAX);
    sim_run_for(w.loop, 25000);
    assert_int_equal(w.checks, 3);
}

FACT(a_probe_that_has_passed_gets_no_early_checks_when_it_fails)
{
    start_early(PROBE_READINESS, "'periodSeconds':10", 1000);
    (void)run_until_verdict("readiness passed");
    w.good_from_ms = INT64_MAX;
    w.checks = 0;
    sim_run_for(w.loop, 55000);
    assert_int_equal(w.checks, 5);
}

FACT(an_early_check_that_cannot_run_is_neither_retried_nor_reported)
{
    w.answers = "-?+";
    start_early(PROBE_READINESS, "'periodSeconds':10", 0);
    sim_run_for(w.loop, 1000);
    expect("0 ask; 10 ask; 20 ask; 20 readiness passed a#0; ");
}

FACT(a_server_that_is_never_ready_is_checked_rarely_after_a_minute)
{
    start_early(PROBE_READINESS, "'periodSeconds':10", INT64_MAX);
    sim_run_for(w.loop, 60100);
    w.checks = 0;
    sim_run_for(w.loop, 60000);
    assert_in_range(w.checks, 6, 20);

    sim_run_for(w.loop, 120000);
    w.checks = 0;
    sim_run_for(w.loop, 60000);
    assert_int_equal(w.checks, 6);
}

FACT(early_checks_that_time_out_delay_no_restart)
{
    start_server(1000000, 0);
    start_early(PROBE_STARTUP, HTTP "'periodSeconds':10,'timeoutSeconds':9,'failureThreshold':2", INT64_MAX);
    sim_run_for(w.loop, 60000);
    expect("containers/a Unhealthy: Startup probe failed: so; "
           "containers/a Unhealthy: Startup probe failed: so; 29000 startup failed a#0; ");
}

FACT(a_server_that_listens_long_before_it_serves_is_ready_as_soon_as_it_serves)
{
    static const char *const probes[] = { HTTP "'periodSeconds':10,'timeoutSeconds':5",
                                          GRPC "'periodSeconds':10,'timeoutSeconds':5",
                                          HTTP "'periodSeconds':10,'timeoutSeconds':1" };

    for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
        for (int64_t start_ms = 700; start_ms < 30000; start_ms += 700) {
            buf_clear(&w.story);
            start_server(sim_now_ms() + start_ms, 0);
            start_early(PROBE_READINESS, probes[i], 0);
            sim_run_for(w.loop, start_ms + 100);
            assert_non_null(strstr(buf_str(&w.story), "readiness passed"));
            probes_set(w.probes, w.pod, NULL, 0);
        }
    }
}

FACT(a_slow_worker_finds_no_abandoned_early_requests)
{
    start_server(25000, 700);
    start_early(PROBE_STARTUP, HTTP "'periodSeconds':10,'failureThreshold':6", 0);
    sim_run_for(w.loop, 25000);
    assert_int_equal(w.checks, 3); /* Two of them are regular. */
    expect("containers/a Unhealthy: Startup probe failed: so; containers/a Unhealthy: Startup probe failed: so; ");
    assert_int_equal(run_until_verdict("startup passed"), 28500);
    assert_int_equal(w.checks, 5);
}

FACT(a_response_after_the_timeout_is_no_success)
{
    start_server(0, 1500);
    start_early(PROBE_READINESS, HTTP "'periodSeconds':10", 0);
    sim_run_for(w.loop, 300000);
    assert_null(strstr(buf_str(&w.story), "passed"));
    assert_in_range(w.checks, 30, 30 + EARLY_CHECK_RESPONSES_MAX);
}

FACT(a_request_that_is_never_answered_delays_no_regular_check)
{
    start_server(0, 0);
    w.server.ignores_first_connection = true;
    start_early(PROBE_READINESS, HTTP "'periodSeconds':10", 0);
    assert_int_equal(run_until_verdict("readiness passed"), 10000);
    assert_int_equal(w.under_way, 0);
}

FACT(early_checks_resume_when_a_regular_one_overtakes_an_open_request)
{
    start_server(0, 0);
    w.server.ignores_first_connection = true;
    start_early(PROBE_READINESS, HTTP "'periodSeconds':10", 11000);
    sim_run_for(w.loop, 10500);
    expect("containers/a Unhealthy: Readiness probe failed: so; ");
    assert_in_range(run_until_verdict("readiness passed"), 11000, 11200);
}

FACT(a_server_that_hangs_gets_a_single_early_request)
{
    start_server(INT32_MAX, 0);
    start_early(PROBE_READINESS, HTTP "'periodSeconds':3600", 0);
    sim_run_for(w.loop, 3000000);
    assert_int_equal(w.checks, 1);
    assert_int_equal(w.under_way, 0);
}

FACT(the_pauses_grow_once_a_server_has_responded)
{
    start_server(0, 0);
    start_early(PROBE_READINESS, HTTP "'periodSeconds':30", 12000);
    assert_in_range(run_until_verdict("readiness passed"), 12000, 14000);
    assert_in_range(w.checks, 1, 40);
}

FACT(fifty_responses_end_the_early_checks)
{
    start_server(0, 0);
    start_early(PROBE_READINESS, HTTP "'periodSeconds':3600", INT64_MAX);
    sim_run_for(w.loop, 3000000);
    assert_int_equal(w.checks, 50);
}

FACT(a_rate_limit_ends_the_early_checks_but_not_the_regular_ones)
{
    start_server(0, 0);
    w.server.rate_limit = 3;
    start_early(PROBE_READINESS, HTTP "'periodSeconds':30", INT64_MAX);
    sim_run_for(w.loop, 65000);
    assert_int_equal(w.checks, 4 + 2);
}

FACT(successes_stay_a_period_apart_after_an_early_check_has_delayed_a_regular_one)
{
    start_early(PROBE_READINESS, "'periodSeconds':10,'timeoutSeconds':9,'successThreshold':2", 10000);
    sim_run_for(w.loop, 9000);
    w.answer_ms = 9000;
    sim_run_for(w.loop, 1000);
    w.answer_ms = 0;
    assert_in_range(run_until_verdict("readiness passed"), 28000, 28100);
}

FACT(early_and_regular_checks_of_a_command_together_take_a_tenth_of_the_time)
{
    static const int64_t durations_ms[] = { 200, 350, 450, 600, 900 };

    watch_port(0);
    for (size_t i = 0; i < ARRAY_LEN(durations_ms); i++) {
        w.answer_ms = durations_ms[i];
        w.checks = 0;
        start_early(PROBE_READINESS, EXEC "'periodSeconds':10", INT64_MAX);
        sim_run_for(w.loop, 29999);
        assert_in_range((int64_t)w.checks * w.answer_ms, 1, 3000);
        probes_set(w.probes, w.pod, NULL, 0);
    }
}

/* Starts a pod whose command takes 10 ms and can succeed after a second. */
static void expect_prompt_readiness(void)
{
    const int64_t good_from_ms = sim_now_ms() + 1000;

    start_early(PROBE_READINESS, EXEC "'periodSeconds':10", good_from_ms);
    assert_in_range(run_until_verdict("readiness passed") - good_from_ms, 0, 200);
}

FACT(probes_in_their_initial_delay_slow_no_other_down)
{
    watch_port(0);
    w.answer_ms = 10;
    add_other_pods(45, EXEC "'initialDelaySeconds':600");
    expect_prompt_readiness();
}

FACT(probes_that_never_succeed_slow_no_new_one_down)
{
    watch_port(0);
    w.answer_ms = 10;
    add_other_pods(45, EXEC "'periodSeconds':3600");
    sim_run_for(w.loop, 70000);
    expect_prompt_readiness();
}

FACT(the_early_checks_of_many_commands_share_a_budget)
{
    watch_port(0);
    w.answer_ms = 10;
    add_other_pods(50, EXEC "'periodSeconds':3600");
    sim_run_for(w.loop, 2000);
    w.other_checks = 0;
    sim_run_for(w.loop, 5000);
    assert_in_range((int64_t)w.other_checks * w.answer_ms, 1000, 2500);

    sim_run_for(w.loop, 60000);
    w.other_checks = 0;
    sim_run_for(w.loop, 300000);
    assert_in_range((int64_t)w.other_checks * w.answer_ms, 1, 3000);
}

FACT(a_new_agent_checks_a_starting_container_early)
{
    probes_enable_early_checks(w.probes);
    make_pod("'periodSeconds':3600");
    w.good_from_ms = 2000;
    set(PROBE_READINESS, 0, -1000, PROBE_UNDECIDED);
    assert_in_range(run_until_verdict("readiness passed"), 2000, 2100);
}

FACT(a_new_agent_keeps_the_initial_delay)
{
    probes_enable_early_checks(w.probes);
    make_pod("'initialDelaySeconds':5");
    w.good_from_ms = 1;
    set(PROBE_READINESS, 0, -1000, PROBE_UNDECIDED);
    assert_int_equal(run_until_verdict("readiness passed"), 4000);
}

FACT(the_retries_of_a_regular_grpc_check_slow_no_early_one_down)
{
    start_early(PROBE_READINESS, GRPC "'periodSeconds':10,'timeoutSeconds':5", 15000);
    sim_run_for(w.loop, 14500);
    expect("containers/a Unhealthy: Readiness probe failed: so; ");
    assert_in_range(run_until_verdict("readiness passed"), 15000, 15100);
}

FACT(a_pause_does_not_make_an_early_failure_count)
{
    start_early(PROBE_STARTUP, "'periodSeconds':10,'failureThreshold':1", 5000);
    sim_run_for(w.loop, 1000);
    probes_pause(w.probes, "u", true);
    sim_run_for(w.loop, 1000);
    probes_pause(w.probes, "u", false);
    assert_in_range(run_until_verdict("startup passed"), 5000, 5100);
}

FACT(a_new_agent_gives_no_early_checks_to_a_probe_that_has_passed)
{
    probes_enable_early_checks(w.probes);
    make_pod("'periodSeconds':10,'failureThreshold':100");
    w.good_from_ms = INT64_MAX;
    set(PROBE_READINESS, 0, -5000, PROBE_PASSED);
    sim_run_for(w.loop, 29999);
    assert_int_equal(w.checks, 3);
}

FACT(probes_whose_early_checks_have_ended_use_no_budget)
{
    watch_port(0);
    w.answer_ms = 10;
    add_other_pods(45, EXEC "'periodSeconds':10");
    sim_run_for(w.loop, 205000);
    start_early(PROBE_READINESS, EXEC "'periodSeconds':3600", 280000);
    assert_in_range(run_until_verdict("readiness passed"), 280000, 287600);
}

/* ---- watched ports ---- */

FACT(a_port_that_opens_after_minutes_is_checked_at_once_and_then_often)
{
    watch_port(203333);
    start_early(PROBE_READINESS, "'periodSeconds':3600", 204111);
    sim_run_for(w.loop, 59000);
    assert_int_equal(port.lookups, 0);
    assert_in_range(run_until_verdict("readiness passed"), 204111, 204200);
    assert_in_range(port.reported_ms, 203333, 203413);
    assert_int_equal(port.handles, 0);
}

FACT(a_port_that_stays_closed_gets_only_regular_checks_after_a_minute)
{
    watch_port(INT64_MAX);
    start_early(PROBE_READINESS, "'periodSeconds':10", INT64_MAX);
    sim_run_for(w.loop, 65000);
    w.checks = 0;
    sim_run_for(w.loop, 30000);
    assert_int_equal(w.checks, 3);
}

FACT(late_lookups_become_rarer_with_the_number_of_watched_ports)
{
    const struct early_checks late = { .are_on = true, .type = EARLY_CHECK_NETWORK };
    const int64_t now_ms = 96000;

    assert_int_equal(early_checks_port_wait_ms(&late, 0, now_ms), 80);
    assert_int_equal(early_checks_port_wait_ms(&late, 25, now_ms), 80);
    assert_int_equal(early_checks_port_wait_ms(&late, 50, now_ms), 160);
    assert_int_equal(early_checks_port_wait_ms(&late, 250, now_ms), 800);
    assert_false(early_checks_port_wait_is_gap(800, 250));
}

FACT(a_port_that_has_long_been_open_makes_no_checks_frequent_again)
{
    watch_port(1000);
    start_early(PROBE_READINESS, "'periodSeconds':3600", INT64_MAX);
    sim_run_for(w.loop, 60000);
    w.checks = 0;
    sim_run_for(w.loop, 30000);
    assert_in_range(w.checks, 1, 12);
    assert_int_equal(port.lookups, 1);
    assert_int_equal(port.reported_ms, 0);
}

FACT(a_port_that_opened_between_the_initial_delay_and_the_next_lookup_is_not_reported_as_new)
{
    watch_port(20000);
    start_early(PROBE_READINESS, "'initialDelaySeconds':5,'periodSeconds':3600", INT64_MAX);
    sim_run_for(w.loop, 65000);
    w.checks = 0;
    sim_run_for(w.loop, 30000);
    assert_in_range(w.checks, 1, 12);
    assert_int_equal(port.reported_ms, 0);
}

FACT(an_expensive_command_runs_as_soon_as_its_containers_port_opens)
{
    w.answer_ms = 200;
    watch_port(700);
    start_early(PROBE_READINESS, EXEC "'periodSeconds':10", 700);
    assert_in_range(run_until_verdict("readiness passed"), 900, 920);
}

FACT(a_command_has_the_kubelets_timing_while_its_port_is_closed)
{
    static const struct {
        enum probe_kind kind;
        const char *probe, *story;
    } cases[] = {
        { PROBE_READINESS, EXEC "'periodSeconds':10", "100 ask; 1000 ask; 1000 readiness passed a#0; 11000 ask; " },
        { PROBE_READINESS, EXEC "'initialDelaySeconds':1,'periodSeconds':10",
          "1000 ask; 11000 ask; 11000 readiness passed a#0; " },
        { PROBE_STARTUP, EXEC "'periodSeconds':7,'failureThreshold':1",
          "7000 ask; containers/a Unhealthy: Startup probe failed: so; 7000 startup failed a#0; " },
        { PROBE_STARTUP, EXEC "'initialDelaySeconds':2,'periodSeconds':5,'failureThreshold':1",
          "5000 ask; 10000 ask; 10000 startup passed a#0; " },
        { PROBE_STARTUP, EXEC "'initialDelaySeconds':5,'periodSeconds':3,'failureThreshold':1",
          "6000 ask; 9000 ask; 9000 startup passed a#0; " },
        { PROBE_READINESS, EXEC "'initialDelaySeconds':2,'periodSeconds':5",
          "5000 ask; 10000 ask; 10000 readiness passed a#0; " },
        { PROBE_LIVENESS, EXEC "'periodSeconds':7,'failureThreshold':1",
          "7000 ask; containers/a Unhealthy: Liveness probe failed: so; 7000 liveness failed a#0; " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        watch_port(INT64_MAX);
        w.answers = "-+";
        start_early(cases[i].kind, cases[i].probe, 0);
        sim_run_for(w.loop, 12000);
        expect(cases[i].story);
        teardown();
        setup();
    }
}

FACT(a_readiness_command_that_fails_twice_waits_for_its_period)
{
    w.answers = "--+";
    start_early(PROBE_READINESS, EXEC "'periodSeconds':10", 0);
    sim_run_for(w.loop, 12000);
    expect("100 ask; 1000 ask; 11000 ask; 11000 readiness passed a#0; ");
}

FACT(a_startup_command_waits_for_a_period_without_early_checks_too)
{
    make_pod(EXEC "'periodSeconds':10");
    set(PROBE_STARTUP, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 15000);
    expect("10000 ask; 10000 startup passed a#0; ");
}

FACT(a_startup_command_runs_when_the_port_is_open_and_the_initial_delay_is_over)
{
    watch_port(1000);
    start_early(PROBE_STARTUP, EXEC "'initialDelaySeconds':3,'periodSeconds':10", 1);
    assert_int_equal(run_until_verdict("startup passed"), 3000);
    assert_int_equal(w.checks, 1);
}

FACT(the_early_checks_of_a_command_stop_while_the_port_is_closed_again)
{
    watch_port(0);
    port.closes_ms = 2000;
    start_early(PROBE_STARTUP, EXEC "'periodSeconds':3600", 2000);
    sim_run_for(w.loop, 100000);
    expect("");
    port.closes_ms = INT64_MAX;
    assert_in_range(run_until_verdict("startup passed"), 100000, 100080);
}

FACT(a_command_runs_early_only_for_a_listener_of_its_own_container)
{
#define CONTAINER(ports) "{'name':'a','ports':[" ports "],'livenessProbe':{" EXEC "'periodSeconds':10}}"
    static const struct {
        const char *spec;
        size_t checks;
    } cases[] = {
        { "'containers':[" CONTAINER("") "]", 1 },
        { "'containers':[" CONTAINER("{'containerPort':53,'protocol':'UDP'}") "]", 1 },
        { "'containers':[" CONTAINER("") "],'initContainers':[{'name':'b'}]", 1 },
        { "'containers':[" CONTAINER("") "],'initContainers':[{'name':'b','restartPolicy':'Always'}]", 0 },
        { "'containers':[" CONTAINER("") ",{'name':'b'}]", 0 },
        { "'containers':[" CONTAINER("") "],'hostNetwork':true", 0 },
        { "'containers':[" CONTAINER("{'containerPort':80}") ",{'name':'b'}],'hostNetwork':true", 1 },
        { "'containers':[" CONTAINER("{'containerPort':80},{'containerPort':81}") "]", 0 },
    };

    watch_port(0);
    probes_enable_early_checks(w.probes);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *text = xasprintf("{'metadata':{'name':'p','uid':'u'},'spec':{%s}}", cases[i].spec);

        w.pod = k8s_object_unref(w.pod);
        assert_int_equal(k8s_decode(&k8s_pod_type, fact_json(text), strlen(text), &w.pod, NULL), 0);
        w.checks = 0;
        set(PROBE_STARTUP, 0, sim_now_ms(), PROBE_UNDECIDED);
        sim_run_for(w.loop, 9000);
        assert_int_equal(w.checks, cases[i].checks);
        probes_set(w.probes, w.pod, NULL, 0);
    }
}

FACT(an_open_port_is_reported_during_the_initial_delay_but_not_checked)
{
    watch_port(1000);
    start_early(PROBE_READINESS, "'initialDelaySeconds':30", 1000);
    assert_int_equal(run_until_verdict("readiness passed"), 30000);
    assert_int_equal(w.checks, 1);
    assert_in_range(port.reported_ms, 1000, 1080);
}

FACT(a_probe_that_is_dropped_releases_the_pods_network_namespace)
{
    watch_port(INT64_MAX);
    start_early(PROBE_READINESS, "'initialDelaySeconds':30", INT64_MAX);
    sim_run_for(w.loop, 1000);
    assert_int_equal(port.handles, 1);
    probes_set(w.probes, w.pod, NULL, 0);
    assert_int_equal(port.handles, 0);
}
