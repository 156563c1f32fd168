/* SPDX-License-Identifier: Apache-2.0 */
/* One pod that may sleep. check_invariants() runs after every step of every test. */
#include <sys/param.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/sleep.h"
#include "k8s/runtime_class.h"
#include "pod/pinning.h"
#include "story.h"
#include "world_private.h"

enum { AFTER_MS = 20000, ASLEEP_BY_MS = 30000, PROBE_CPU_MS = 200, RANDOM_RUNS = 60 };
enum { USER_PORT = 80, METRICS_PORT = 9187 };
#define VISITOR "192.0.2.7"
#define METRICS "'ports':[{'name':'metrics','containerPort':9187}],"

/* The probe passes in the given seconds of its container's life. */
#define PROBE(kind, from, until) \
    "'" kind "Probe':{'exec':{'command':['" from "','" until "','999999']},'periodSeconds':2,'timeoutSeconds':9},"
#define PROBES PROBE("readiness", "0", "999999") PROBE("liveness", "0", "999999")

static struct sleeper {
    const char *uid;
    uint64_t cpu_ns;
    uint64_t resident_bytes, swap_bytes;
    int64_t traffic_ms, frozen_ms, longest_freeze_ms;
    size_t freezes, probes;
    bool was_frozen, was_probed;
} pod;

static const struct rt_sandbox *sandbox_of_pod(void)
{
    struct rt_sandboxes *sandboxes = world.providers.runtime->sandboxes;
    const struct rt_sandbox_list list = sandboxes->ops->list(sandboxes, str_or(pod.uid, ""));

    return list.len ? list.items : NULL;
}

static bool is_frozen(void)
{
    const struct rt_sandbox *sandbox = sandbox_of_pod();

    return sandbox && sandbox->is_frozen;
}

static bool pod_is_asleep(const char *uid)
{
    struct pod_view view;

    return pods_find_uid(world.pods, uid, &view) && view.sleep.is_asleep;
}

static void check_invariants(void)
{
    const bool frozen = is_frozen();
    bool is_probed = false;
    struct answer *a;

    list_each(a, &world.pending, struct answer, node)
        is_probed = is_probed || (a->checked && a->effect);
    if (!TAKE(pod.was_probed, is_probed) && is_probed) {
        pod.probes++;
        pod.cpu_ns += PROBE_CPU_MS * NS_PER_MS;
    }
    assert_false(frozen && is_probed);
    if (pod.was_frozen)
        pod.longest_freeze_ms = MAX(pod.longest_freeze_ms, sim_now_ms() - pod.frozen_ms);
    if (!TAKE(pod.was_frozen, frozen) && frozen) {
        pod.freezes++;
        pod.frozen_ms = sim_now_ms();
        assert_true(sim_now_ms() - pod.traffic_ms >= AFTER_MS);
    }
}

static void ignore_change(void)
{
}

static void ignore_fact(const struct rt_fake_fact *fact)
{
    (void)fact;
}

static uint64_t meter_cpu(struct pod_meter *m, const struct rt_sandbox *sandbox)
{
    (void)m, (void)sandbox;
    return pod.cpu_ns;
}

static struct pod_memory meter_memory(struct pod_meter *m, const struct rt_sandbox *sandbox)
{
    (void)m, (void)sandbox;
    return (struct pod_memory){ (int64_t)pod.resident_bytes, (int64_t)pod.swap_bytes };
}

static void restart_agent(void)
{
    world_kill_agent(&world);
    world_start_agent(&world);
}

static void begin_world(uint64_t seed)
{
    static const struct world_extension extension = { ignore_change, ignore_change, ignore_change, ignore_fact,
                                                      check_invariants };
    static struct pod_meter meter = { .cpu_time = meter_cpu, .memory = meter_memory };

    pod = (struct sleeper){ .cpu_ns = 1 };
    world_init(&world, seed);
    rt_fake_script(world.fake, "server:1", &(struct rt_fake_script){ .present = true });
    world.extension = &extension;
    world.providers.meter = &meter;
    world.settings.allows_sleep = true;
    world_start_agent(&world);
}

static void setup(void)
{
    begin_world(1);
}
EACH_FACT(setup, story_teardown);

static void annotate(const char *value)
{
    world_annotate(&world, pod.uid, SLEEP_ANNOTATION, value);
}

static void create_pod(const char *value, const char *spec, const char *container)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'web'},'spec':{%s'containers':[{%s'name':'c','image':'server:1',"
                           "'resources':{'requests':{'cpu':'1'},'limits':{'cpu':'1'}}}]}}",
                           spec, container);

    pod.uid = world_create(&world, json);
    annotate(value);
}

static bool sleeps_after(int64_t ms)
{
    sim_run_for(world.loop, ms);
    return pod_is_asleep(pod.uid);
}

static bool is_frozen_after(int64_t ms)
{
    sim_run_for(world.loop, ms);
    return is_frozen();
}

static void send_packet(const char *source, uint16_t port)
{
    if (!sandbox_of_pod())
        return;
    rt_fake_traffic(world.fake, sandbox_of_pod()->id, source, port);
    pod.traffic_ms = sim_now_ms();
    pod.was_frozen = false;
}

static void send_traffic(void)
{
    send_packet(VISITOR, USER_PORT);
}

static size_t count_calls(const char *call)
{
    size_t count = 0;

    for (size_t i = 0; rt_fake_journal(world.fake, i); i++)
        count += str_has_prefix(rt_fake_journal(world.fake, i), call);
    return count;
}

static void resize_to(int64_t cpus)
{
    struct k8s_resource cpu = { "cpu", k8s_quantity_from_value(cpus, K8S_DECIMAL_SI) };

    world_set_resources(&world, pod.uid, "c",
                        &(struct k8s_resource_requirements){ .limits = { &cpu, 1 }, .requests = { &cpu, 1 } });
}

static const char *condition_status(const char *type)
{
    const struct k8s_pod_status *s = world_status(&world, pod.uid);

    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, type))
            return s->conditions.items[i].status;
    return "";
}

static const char *sleep_message(void)
{
    const struct k8s_pod_status *s = world_status(&world, pod.uid);

    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, SLEEP_CONDITION))
            return str_or(s->conditions.items[i].message, "");
    return "";
}

static void assert_runtime_is_left_alone(void)
{
    rt_fake_journal_clear(world.fake);
    sim_run_for(world.loop, 600000);
    assert_null(rt_fake_journal(world.fake, 0));
}

FACT(an_idle_pod_sleeps_despite_costly_probes_which_resume_after_traffic)
{
    create_pod("20s", "", PROBES);
    assert_true(sleeps_after(ASLEEP_BY_MS));
    assert_string_equal(condition_status(SLEEP_CONDITION), "True");
    assert_string_equal(condition_status("Ready"), "True");
    assert_true(is_frozen());
    pod.probes = 0;
    sim_run_for(world.loop, 600000);
    assert_int_equal(pod.probes, 0);
    send_traffic();
    assert_false(sleeps_after(10000));
    assert_true(pod.probes >= 4);
    assert_string_equal(condition_status(SLEEP_CONDITION), "False");
}

FACT(traffic_work_and_sessions_keep_a_pod_awake)
{
    create_pod("20s", "", "");
    for (int i = 0; i < 10; i++) {
        sim_run_for(world.loop, AFTER_MS - 1000);
        if (i < 5)
            send_traffic();
        else
            pod.cpu_ns += 300 * NS_PER_MS;
    }
    assert_int_equal(pod.freezes, 0);
    assert_true(sleeps_after(ASLEEP_BY_MS));
    pods_count_session(world.pods, pod.uid, 1);
    assert_false(sleeps_after(100000));
    pods_count_session(world.pods, pod.uid, -1);
    assert_false(sleeps_after(AFTER_MS - 1000));
    assert_true(sleeps_after(5000));
}

FACT(a_busy_pod_with_a_tiny_idle_time_is_sampled_once_a_second)
{
    create_pod("1ms", "", "");
    for (int i = 0; i < 6000; i++) {
        send_traffic();
        sim_run_for(world.loop, 10);
    }
    assert_non_null(rt_fake_journal(world.fake, 60));
    assert_null(rt_fake_journal(world.fake, 90));
}

FACT(a_probe_that_runs_all_the_time_neither_hides_work_nor_prevents_sleep)
{
    world.slower_ms[CALL_PROBE] = 3000;
    create_pod("20s", "", PROBES);
    for (int i = 0; i < 1000; i++) {
        pod.cpu_ns += 50 * NS_PER_MS;
        assert_false(sleeps_after(100));
    }
    assert_true(sleeps_after(ASLEEP_BY_MS));
}

FACT(the_idle_time_starts_when_the_pod_is_ready)
{
    create_pod("20s", "'readinessGates':[{'conditionType':'gate'}],", PROBE("readiness", "50", "999999"));
    assert_false(sleeps_after(100000));
    world_set_condition(&world, pod.uid, "gate", "True");
    assert_false(sleeps_after(AFTER_MS - 1000));
    assert_true(sleeps_after(5000));
}

FACT(a_failing_probe_reaches_its_threshold)
{
    create_pod("20s", "", PROBE("liveness", "0", "17"));
    assert_false(sleeps_after(ASLEEP_BY_MS));
    assert_int_equal(world_container(&world, pod.uid, "c")->restart_count, 1);
}

FACT(a_running_pod_follows_its_annotation)
{
    static const char *const opt_outs[] = { NULL, "0s", "1h", "soon", "-1s", "", "60", "1001h" };

    create_pod(NULL, "", "");
    sim_run_for(world.loop, 1000);
    assert_runtime_is_left_alone();
    assert_string_equal(condition_status(SLEEP_CONDITION), "");
    for (size_t i = 0; i < ARRAY_LEN(opt_outs); i++) {
        annotate("20s");
        assert_true(sleeps_after(ASLEEP_BY_MS));
        annotate(opt_outs[i]);
        if (str_eq(opt_outs[i], "1h"))
            send_traffic();
        assert_false(sleeps_after(100000));
    }
    assert_int_equal(world_count_events(&world, "SleepRefused"), 5);
}

FACT(a_runtime_class_requests_sleep_also_across_a_restart)
{
    const struct json_pair after = { SLEEP_ANNOTATION, "20s" };
    const struct k8s_runtime_class class = { .metadata = { .name = "idle", .annotations = { &after, 1 } } };

    assert_int_equal(k8s_object_new(&k8s_runtime_class_type, &class, NULL, &world.runtime_class, NULL), 0);
    create_pod("0s", "'runtimeClassName':'idle',", PROBES);
    assert_false(sleeps_after(100000));
    annotate(NULL);
    assert_true(sleeps_after(ASLEEP_BY_MS));
    world_pod(&world, pod.uid)->reports = 0;
    restart_agent();
    assert_true(sleeps_after(100000));
    assert_int_equal(count_calls("sandbox.trim"), 1);
    assert_int_equal(world_pod(&world, pod.uid)->reports, 0);
    world_set_runtime_class(&world, "idle", "");
    assert_false(sleeps_after(1000));
}

FACT(an_agent_without_the_setting_wakes_the_pod_and_says_why)
{
    create_pod("20s", "", PROBES);
    assert_true(sleeps_after(ASLEEP_BY_MS));
    world.settings.allows_sleep = false;
    restart_agent();
    assert_false(sleeps_after(1000));
    assert_runtime_is_left_alone();
    assert_int_equal(world_count_events(&world, "--pod-sleep"), 1);
    assert_string_equal(condition_status(SLEEP_CONDITION), "False");
}

FACT(a_refusal_of_the_runtime_is_reported_once)
{
    create_pod("20s", "'hostNetwork':true,", "");
    assert_false(sleeps_after(ASLEEP_BY_MS));
    assert_runtime_is_left_alone();
    assert_int_equal(world_count_events(&world, "SleepRefused The pod does not sleep: it uses hostNetwork"), 1);
}

FACT(a_deleted_pod_runs_during_its_pre_stop_hook)
{
    create_pod("20s", "", "'lifecycle':{'preStop':{'exec':{'command':['25000']}}},");
    assert_true(is_frozen_after(ASLEEP_BY_MS));
    world_delete(&world, pod.uid, 30);
    assert_false(is_frozen_after(100));
    assert_false(sleeps_after(24000));
}

FACT(a_pod_that_wakes_often_causes_few_writes)
{
    create_pod("20s", "", "");
    for (int i = 0; i < 100; i++) {
        send_traffic();
        assert_true(is_frozen_after(ASLEEP_BY_MS));
    }
    assert_in_range(world_pod(&world, pod.uid)->reports, 6, 30);
    sim_run_for(world.loop, 301000);
    assert_string_equal(condition_status(SLEEP_CONDITION), "True");
}

FACT(a_pod_with_an_open_connection_sleeps_and_is_probed_but_is_frozen_only_on_request)
{
    create_pod("20s", "", PROBES);
    sim_run_for(world.loop, 1000);
    rt_fake_set_connected(world.fake, sandbox_of_pod()->id, true);
    assert_true(sleeps_after(ASLEEP_BY_MS));
    pod.probes = 0;
    assert_true(sleeps_after(3600000));
    assert_int_equal(pod.freezes, 0);
    assert_in_range(pod.probes, 1700, 3600);
    assert_in_range(count_calls("sandbox.sleep"), 1, 20);
    assert_string_equal(condition_status(SLEEP_CONDITION), "True");

    world_pod(&world, pod.uid)->reports = 0;
    restart_agent();
    assert_true(sleeps_after(1000));
    assert_int_equal(world_pod(&world, pod.uid)->reports, 0);

    world_annotate(&world, pod.uid, SLEEP_FREEZE_ANNOTATION, "always");
    assert_true(is_frozen_after(ASLEEP_BY_MS));
    world_annotate(&world, pod.uid, SLEEP_FREEZE_ANNOTATION, "never");
    assert_false(is_frozen_after(100));
    assert_true(sleeps_after(ASLEEP_BY_MS));
}

FACT(a_request_ends_the_sleep_of_a_running_pod_at_once)
{
    create_pod("20s", "", "");
    world_annotate(&world, pod.uid, SLEEP_FREEZE_ANNOTATION, "never");
    for (int i = 0; i < 3; i++) {
        assert_true(sleeps_after(ASLEEP_BY_MS + 1700));
        send_traffic();
        assert_false(sleeps_after(50));
    }
}

FACT(a_pod_that_is_meant_to_finish_is_never_frozen)
{
    create_pod("20s", "'restartPolicy':'OnFailure',", "");
    world_annotate(&world, pod.uid, SLEEP_FREEZE_ANNOTATION, "always");
    assert_true(sleeps_after(3600000));
    assert_int_equal(pod.freezes, 0);
}

FACT(a_frozen_pod_runs_its_timers_at_growing_intervals_without_waking)
{
    create_pod("20s", "", "");
    assert_true(is_frozen_after(ASLEEP_BY_MS));
    world_pod(&world, pod.uid)->reports = 0;
    sim_run_for(world.loop, 60000);
    assert_in_range(pod.longest_freeze_ms, 10000, 50000);
    assert_true(sleeps_after(3600000));
    assert_in_range(pod.longest_freeze_ms, 299000, 301000);
    assert_in_range(pod.freezes, 12, 20);
    assert_int_equal(world_pod(&world, pod.uid)->reports, 0);
}

FACT(scrapes_neither_prevent_nor_end_a_sleep)
{
    create_pod("20s", "", METRICS);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(sleeps_after(i == 0 ? 1000 : 10000), i >= 2);
        send_packet(VISITOR, METRICS_PORT);
        pod.cpu_ns += 120 * NS_PER_MS;
    }
    assert_int_equal(pod.freezes, 0);
    assert_true(is_frozen_after(ASLEEP_BY_MS));
    send_packet(VISITOR, METRICS_PORT);
    assert_true(sleeps_after(10000));
    assert_false(is_frozen());
    send_traffic();
    assert_false(sleeps_after(10000));
}

FACT(the_requests_of_a_sleeping_pod_keep_no_other_pod_awake)
{
    const char *client =
        world_create(&world, "{'metadata':{'name':'client'},'spec':{'containers':[{'name':'c','image':'server:1'}]}}");
    struct rt_sandboxes *sandboxes = world.providers.runtime->sandboxes;

    create_pod("20s", "", "");
    sim_run_for(world.loop, 1000);
    AUTO(free) char *address = xstrdup(sandboxes->ops->list(sandboxes, client).items[0].ips.items[0]);
    for (int i = 0; i < 20; i++) {
        if (i == 10)
            world_annotate(&world, client, SLEEP_ANNOTATION, "1s");
        send_packet(address, USER_PORT);
        if (sleeps_after(7000))
            assert_true(i > 10);
    }
    assert_true(pod_is_asleep(pod.uid));
}

FACT(a_pod_that_grows_in_its_sleep_is_trimmed_again)
{
    create_pod("20s", "", "");
    world_annotate(&world, pod.uid, SLEEP_FREEZE_ANNOTATION, "never");
    pod.resident_bytes = 4 * MIB;
    assert_true(sleeps_after(3600000));
    assert_int_equal(count_calls("sandbox.trim"), 1);
    pod.resident_bytes = 8 * MIB;
    assert_true(sleeps_after(3600000));
    assert_int_equal(count_calls("sandbox.trim"), 2);
    pod.resident_bytes = 9 * MIB;
    assert_true(sleeps_after(3500000));
    assert_int_equal(count_calls("sandbox.trim"), 2 + 6);
}

FACT(the_condition_says_why_a_pod_is_awake_and_rarely_changes)
{
    create_pod("20s", "", "");
    sim_run_for(world.loop, 1000);
    assert_string_equal(condition_status(SLEEP_CONDITION), "False");
    assert_non_null(strstr(sleep_message(), "once it has been Ready and idle"));
    send_traffic();
    sim_run_for(world.loop, 6000);
    assert_non_null(strstr(sleep_message(), "traffic from " VISITOR " to port 80"));
    pod.cpu_ns += NS_PER_S;
    sim_run_for(world.loop, 6000);
    assert_non_null(strstr(sleep_message(), "CPU usage"));
    world_pod(&world, pod.uid)->reports = 0;
    for (uint16_t port = 1; port <= 100; port++) {
        send_packet(VISITOR, port);
        sim_run_for(world.loop, 6000);
    }
    assert_in_range(world_pod(&world, pod.uid)->reports, 2, 4);
    annotate("soon");
    sim_run_for(world.loop, 1000);
    assert_non_null(strstr(sleep_message(), "got \"soon\""));
}

FACT(a_pod_accounts_for_its_time_asleep_and_its_saved_memory)
{
    struct pod_view view;

    create_pod("20s", "", "");
    pod.resident_bytes = 50 * MIB;
    sim_run_for(world.loop, 25000);
    pod.resident_bytes = 10 * MIB;
    sim_run_for(world.loop, 95000);
    assert_true(pods_find_uid(world.pods, pod.uid, &view));
    assert_int_equal(view.sleep.saved_bytes, 40 * MIB);
    send_traffic();
    sim_run_for(world.loop, 10000);
    assert_true(pods_find_uid(world.pods, pod.uid, &view));
    assert_in_range(view.sleep.slept_ns / NS_PER_S, 98, 105);
    assert_int_equal(view.sleep.saved_bytes, 0);
    assert_int_equal(view.sleep.wakeups, 1);
}

FACT(a_resize_does_not_end_a_sleep)
{
    create_pod("20s", "", "");
    assert_true(is_frozen_after(ASLEEP_BY_MS));
    resize_to(2);
    assert_true(sleeps_after(1000));
    assert_int_equal(sandbox_of_pod()->resources.cpu_quota_us, 200000);
}

/* ---- The budget, for which the tests take the part of eviction ---- */

static void ignore_memory_check(void *user)
{
    (void)user;
}

static void balance_with(int64_t headroom_mib)
{
    const struct pods_memory memory = { .headroom_bytes = headroom_mib * (int64_t)MIB, .swap_free_bytes = GIB };

    world.settings.compute.memory.allocatable_bytes = GIB;
    pods_on_memory_check(world.pods, ignore_memory_check, NULL);
    (void)pods_balance_memory(world.pods, &memory);
    sim_run_for(world.loop, 500);
}

static void create_tenants(const char **ret_uids, int len)
{
    for (int i = 0; i < len; i++) {
        AUTO(free)
        char *json = xasprintf("{'metadata':{'name':'t%d'},'spec':{'containers':[{'name':'c','image':'server:1',"
                               "'lifecycle':{'preStop':{'exec':{'command':['4000']}}}}]}}",
                               i);

        ret_uids[i] = world_create(&world, json);
        world_annotate(&world, ret_uids[i], SLEEP_ANNOTATION, "20s");
    }
    sim_run_for(world.loop, 1000);
}

static int count_asleep(const char *const *uids, int len)
{
    int count = 0;

    for (int i = 0; i < len; i++)
        count += pod_is_asleep(uids[i]);
    return count;
}

FACT(pods_start_in_batches_that_fit)
{
    const char *uids[5];

    balance_with(600);
    create_tenants(uids, 5);
    assert_int_equal(count_calls("create "), 0);
    balance_with(600);
    balance_with(600);
    assert_int_equal(count_calls("create "), 2);
    sim_run_for(world.loop, 2000);
    balance_with(600);
    assert_int_equal(count_calls("create "), 4);
}

FACT(deleted_pods_wake_in_batches_and_all_within_their_grace_periods)
{
    const char *uids[5];

    create_tenants(uids, 5);
    sim_run_for(world.loop, ASLEEP_BY_MS);
    pod.swap_bytes = 80 * MIB;
    balance_with(250);
    for (int i = 0; i < 5; i++)
        world_delete(&world, uids[i], 30);
    sim_run_for(world.loop, 250);
    restart_agent();
    pods_on_memory_check(world.pods, ignore_memory_check, NULL);
    sim_run_for(world.loop, 250);
    assert_int_equal(count_asleep(uids, 5), 5);
    balance_with(250);
    balance_with(250);
    assert_int_equal(count_asleep(uids, 5), 3);
    sim_run_for(world.loop, 6000);
    balance_with(250);
    assert_int_equal(count_asleep(uids, 5), 1);
    sim_run_for(world.loop, 13000);
    assert_int_equal(count_asleep(uids, 5), 0);
    sim_run_for(world.loop, 8000);
    for (int i = 0; i < 5; i++)
        assert_string_equal(world_phase(&world, uids[i]), "gone");
}

FACT(a_lack_of_memory_ends_the_idle_time_early)
{
    create_pod("1h", "", PROBES);
    pod.resident_bytes = 100 * MIB;
    sim_run_for(world.loop, 5000);
    balance_with(500);
    assert_false(sleeps_after(1000));
    balance_with(50);
    assert_true(sleeps_after(1000));
    assert_false(is_frozen_after(60000));
}

/* ---- The offer of a node with one CPU ---- */

static void overcommit_one_cpu(void)
{
    static struct k8s_resource items[3];
    static const struct k8s_resource_list allocatable = { items, ARRAY_LEN(items) };

    items[0] = (struct k8s_resource){ "cpu", k8s_quantity_from_value(1, K8S_DECIMAL_SI) };
    items[1] = (struct k8s_resource){ "memory", k8s_quantity_from_value(GIB, K8S_BINARY_SI) };
    items[2] = (struct k8s_resource){ "pods", k8s_quantity_from_value(110, K8S_DECIMAL_SI) };
    world.settings.node.allocatable = &allocatable;
    world.settings.overcommit_factor = 4;
}

/* Returns the offered millicores if they have changed, or else -1. */
static int64_t new_offer_after(int64_t ms, int64_t swap_free_bytes)
{
    const struct pods_memory memory = { .headroom_bytes = GIB, .swap_free_bytes = swap_free_bytes };
    struct overcommit_amounts offer;

    sim_run_for(world.loop, ms);
    return pods_update_offer(world.pods, &memory, &offer) ? offer.cpu_milli : -1;
}

FACT(a_new_agent_offers_nothing_before_it_knows_its_pods_and_their_swap)
{
    overcommit_one_cpu();
    create_pod("20s", "", "");
    pod.swap_bytes = 80 * MIB;
    assert_true(is_frozen_after(ASLEEP_BY_MS));
    restart_agent();
    assert_int_equal(new_offer_after(0, 0), -1);
    assert_int_equal(new_offer_after(500, 0), -1);
    assert_int_equal(new_offer_after(4000, 0), 992);
    assert_int_equal(new_offer_after(10000, 0), -1);
}

FACT(a_guaranteed_pod_adds_nothing_on_a_node_that_pins_cpus)
{
    static struct pod_pinning pinning;

    overcommit_one_cpu();
    pod.uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':'server:1',"
                                   "'resources':{'requests':{'cpu':'1','memory':'1Mi'},"
                                   "'limits':{'cpu':'1','memory':'1Mi'}}}]}}");
    annotate("20s");
    assert_int_equal(new_offer_after(ASLEEP_BY_MS, GIB), -1);
    assert_int_equal(new_offer_after(4000, GIB), 992);
    world.providers.pinning = &pinning; /* It has no operations, so the loop must not run. */
    struct overcommit_amounts offer;
    assert_true(pods_update_offer(world.pods, &(struct pods_memory){ .swap_free_bytes = GIB }, &offer));
    world.providers.pinning = NULL;
    assert_int_equal(offer.cpu_milli, 0);
}

FACT(a_new_agent_admits_a_pod_into_the_room_of_one_that_sleeps_by_its_runtime_class)
{
    const struct json_pair after = { SLEEP_ANNOTATION, "20s" };
    const struct k8s_runtime_class class = { .metadata = { .name = "idle", .annotations = { &after, 1 } } };

    overcommit_one_cpu();
    assert_int_equal(k8s_object_new(&k8s_runtime_class_type, &class, NULL, &world.runtime_class, NULL), 0);
    create_pod(NULL, "'runtimeClassName':'idle',", "");
    assert_true(sleeps_after(ASLEEP_BY_MS));
    world_kill_agent(&world);
    const char *next = world_create(&world, "{'metadata':{'name':'next'},'spec':{'containers':[{'name':'c',"
                                            "'image':'server:1','resources':{'requests':{'cpu':'500m'}}}]}}");
    world_start_agent(&world);
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, next), "Running");
}

/* Half of the changes come while a call of the runtime is under way at the end of the idle time. */
static void wait_for_a_race(void)
{
    const int64_t until_ms = sim_now_ms() + (int64_t)sim_random(60000);
    const bool aims = sim_chance(50);

    while (aims && sim_now_ms() < until_ms) {
        rt_fake_journal_clear(world.fake);
        if (!sim_step(world.loop) || str_eq(rt_fake_journal(world.fake, 0), "sandbox.sleep web"))
            break;
    }
    sim_run_for(world.loop, aims ? (int64_t)sim_random(3) : until_ms - sim_now_ms());
}

static void run_random_changes(void)
{
    world.odds = (struct fault_odds){ .per_mille = 20, .deadly_per_cent = 20 };
    for (int i = 0; i < 12; i++) {
        const uint64_t change = sim_random(10);

        wait_for_a_race();
        if (change < 4)
            send_traffic();
        else if (change < 6)
            resize_to(1 + (int64_t)sim_random(3));
        else if (change < 8)
            restart_agent();
        else if (change < 9)
            annotate(sim_chance(70) ? "20s" : NULL);
        else
            world_cut_power(&world);
        if (!world.pods)
            world_start_agent(&world);
    }
    world.odds.per_mille = 0;
}

FACT(sleep_races_with_traffic_resizes_restarts_faults_and_deletion)
{
    size_t sleeps = 0;

    for (uint64_t seed = 1; seed <= RANDOM_RUNS; seed++) {
        story_teardown();
        begin_world(seed);
        rt_fake_faults(world.fake, &(struct rt_fake_faults){ .latency_ms = 5 });
        create_pod("20s", "", PROBES);
        run_random_changes();
        annotate("20s");
        resize_to(4);
        if (!sleeps_after(900000) || !str_eq(condition_status(SLEEP_CONDITION), "True"))
            fail_msg("seed %d: the pod does not sleep", (int)seed);
        assert_int_equal(sandbox_of_pod()->resources.cpu_quota_us, 400000);
        world_check_calm(&world);
        send_traffic();
        wait_for_a_race();
        world_delete(&world, pod.uid, 30);
        sim_run_for(world.loop, 5000);
        assert_string_equal(world_phase(&world, pod.uid), "gone");
        assert_true(world_is_clean(&world, pod.uid));
        sleeps += pod.freezes;
    }
    assert_true(sleeps / RANDOM_RUNS >= 3);
}
