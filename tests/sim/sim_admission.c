/* SPDX-License-Identifier: Apache-2.0 */
/* A node whose labels change while pods come: which of them are taken on. */
#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "pod/pinning.h"
#include "story.h"

static const struct json_pair gpu[] = { { "gpu", "yes" } };
static const struct json_map with_gpu = { gpu, 1 }, without = { NULL, 0 };

static size_t doubts;

static void on_doubt(void *user)
{
    (void)user;
    doubts++;
}

static void setup(void)
{
    doubts = 0;
    story_setup();
    world.settings.node.labels = &without;
    pods_on_stale_node(world.pods, on_doubt, NULL);
}
EACH_FACT(setup, story_teardown);

static const char *pod_for_gpu(void)
{
    const char *uid = world_create(&world, "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeSelector\":{\"gpu\":"
                                           "\"yes\"},\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}");
    sim_run_for(world.loop, 1000);
    return uid;
}

static void node_is_read(const struct json_map *labels)
{
    world.settings.node.labels = labels;
    world.settings.node_read_boot_ns = clock_boot_ns();
    pods_settings_changed(world.pods);
    sim_run_for(world.loop, 1000);
}

FACT(a_label_that_comes_after_its_pod_is_waited_for)
{
    const char *uid = pod_for_gpu();
    assert_true(doubts > 0);
    assert_string_equal(world_phase(&world, uid), "Pending");
    node_is_read(&with_gpu);
    assert_string_equal(world_phase(&world, uid), "Running");
}

FACT(a_label_that_is_not_there_refuses_the_pod)
{
    const char *uid = pod_for_gpu();
    node_is_read(&without);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_string_equal(world_status(&world, uid)->reason, "NodeAffinity");
}

FACT(a_pod_that_is_listed_before_the_node_waits_for_the_labels)
{
    world.settings.node.labels = NULL;
    const char *uid = pod_for_gpu();
    assert_string_equal(world_phase(&world, uid), "Pending");
    node_is_read(&without);
    assert_string_equal(world_phase(&world, uid), "Failed");
}

FACT(a_pod_in_doubt_can_be_deleted)
{
    const char *uid = pod_for_gpu();
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 10000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

static void expect_selinux_warnings(bool lacks_module, size_t count)
{
    world.settings.node.lacks_selinux_module = lacks_module;
    const char *uid = world_create(&world,
                                   "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"securityContext\":{"
                                   "\"seLinuxOptions\":{\"level\":\"s0:c1,c2\"}},\"containers\":[{\"name\":\"c\","
                                   "\"image\":\"crash:1\"}]}}");

    sim_run_for(world.loop, 600 * 1000);
    assert_true(world_container(&world, uid, "c")->restart_count > 1);
    assert_int_equal(world_count_events(&world, "SELinux seLinuxOptions have no effect"), count);
}

FACT(selinux_options_cause_no_warning_on_a_node_without_selinux)
{
    expect_selinux_warnings(false, 0);
}

FACT(selinux_options_cause_one_warning_if_the_policy_module_is_missing)
{
    expect_selinux_warnings(true, 1);
}

FACT(a_critical_pod_takes_the_place_of_one_that_is_not)
{
    struct k8s_resource items[] = { { "cpu", k8s_quantity_from_value(2, K8S_DECIMAL_SI) },
                                    { "pods", k8s_quantity_from_value(110, K8S_DECIMAL_SI) } };
    struct k8s_resource_list allocatable = { items, 2 };
    const char *uids[3], *const names[] = { "large", "small", "system" }, *const cpus[] = { "1", "500m", "1" };
    world.settings.node.allocatable = &allocatable;
    for (size_t i = 0; i < 3; i++) {
        AUTO(free)
        char *json =
            xasprintf("{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"priority\":%d,\"containers\":[{\"name\":\"c\","
                      "\"image\":\"server:1\",\"resources\":{\"requests\":{\"cpu\":\"%s\"}}}]}}",
                      names[i], i == 2 ? 2000000000 : 0, cpus[i]);
        uids[i] = world_create(&world, json);
        sim_run_for(world.loop, 2000);
    }
    assert_string_equal(world_phase(&world, uids[0]), "Running"); /* what the other one has is enough */
    assert_string_equal(world_phase(&world, uids[1]), "Failed");
    assert_string_equal(world_status(&world, uids[1])->reason, "Preempting");
    assert_string_equal(world_phase(&world, uids[2]), "Running");
    assert_true(world_saw_event(&world, "small/ Preempting Preempted in order to admit critical pod"));
}

static void use_4_cpus(void)
{
    static struct k8s_resource items[2];
    static const struct k8s_resource_list allocatable = { items, 2 };

    items[0] = (struct k8s_resource){ "cpu", k8s_quantity_from_value(4, K8S_DECIMAL_SI) };
    items[1] = (struct k8s_resource){ "pods", k8s_quantity_from_value(110, K8S_DECIMAL_SI) };
    world.settings.node.allocatable = &allocatable;
    rt_fake_script(world.fake, "deaf:1", &(struct rt_fake_script){ .present = true, .ignores_stop = true });
}

/* It ignores its stop signal. */
static const char *pod_with_cpus(const char *name, int cpus, bool is_critical)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'%s'},'spec':{'priority':%d,'containers':[{'name':'c',"
                           "'image':'deaf:1','resources':{'requests':{'cpu':'%d'}}}]}}",
                           name, is_critical ? 2000000000 : 0, cpus);
    const char *uid = world_create(&world, json);

    sim_run_for(world.loop, 2000);
    return uid;
}

FACT(pods_that_arrive_during_a_preemption_get_only_what_it_leaves)
{
    use_4_cpus();
    const char *victim = pod_with_cpus("victim", 3, false), *critical = pod_with_cpus("critical", 2, true);
    const char *fits = pod_with_cpus("fits", 2, false), *late = pod_with_cpus("late", 1, false);

    assert_string_equal(world_status(&world, late)->reason, "OutOfcpu");
    assert_string_equal(world_phase(&world, fits), "Pending");
    sim_run_for(world.loop, 40000);
    assert_string_equal(world_phase(&world, victim), "Failed");
    assert_string_equal(world_phase(&world, critical), "Running");
    assert_string_equal(world_phase(&world, fits), "Running");
    assert_int_equal(world_count_events(&world, "Preempting"), 1);
}

static struct admission_result refuse_alignment(struct pod_pinning *p, const struct k8s_pod *pod,
                                                const struct pod_ledger *l, struct arena *arena)
{
    (void)p, (void)pod, (void)arena;
    assert_true(l->len == 1 && l->entries[0].is_victim);
    world.providers.pinning = NULL; /* This provider has no other operation. */
    return admission_rejected("TopologyAffinityError", "no NUMA node has room");
}

FACT(nobody_is_preempted_for_a_pod_that_would_fail_the_topology_check)
{
    static const struct pod_pinning_ops ops = { .check_preemption = refuse_alignment };
    static struct pod_pinning pinning = { &ops };

    use_4_cpus();
    const char *other = pod_with_cpus("other", 3, false);
    world.providers.pinning = &pinning;
    const char *critical = pod_with_cpus("critical", 2, true);

    assert_string_equal(world_status(&world, critical)->reason, "TopologyAffinityError");
    assert_string_equal(world_phase(&world, other), "Running");
    assert_int_equal(world_count_events(&world, "Preempting"), 0);
}

bool pod_devices_provides(const struct devices *d, const char *resource)
{
    (void)d;
    return str_eq(resource, "example.com/gpu");
}

static int64_t plugin_gpus;

int64_t pod_devices_count(const struct devices *d, const char *resource)
{
    return pod_devices_provides(d, resource) ? plugin_gpus : -1;
}

/* With no GPUs, their plugin is away. */
static void use_4_cpus_and_gpus(int64_t gpus)
{
    static struct k8s_resource items[3];
    static const struct k8s_resource_list allocatable = { items, 3 };

    use_4_cpus();
    plugin_gpus = gpus ? gpus : -1;
    items[0] = world.settings.node.allocatable->items[0];
    items[1] = (struct k8s_resource){ "example.com/gpu", k8s_quantity_from_value(gpus, K8S_DECIMAL_SI) };
    items[2] = world.settings.node.allocatable->items[1];
    world.settings.node.allocatable = &allocatable;
}

static const char *pod_with_a_gpu(const char *name, int cpus, bool is_critical)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'%s'},'spec':{'priority':%d,'containers':[{'name':'c','image':"
                           "'server:1','resources':{'requests':{'cpu':'%d'},'limits':{'example.com/gpu':'1'}}}]}}",
                           name, is_critical ? 2000000000 : 0, cpus);
    const char *uid = world_create(&world, json);

    sim_run_for(world.loop, 40000);
    return uid;
}

FACT(nobody_is_preempted_for_a_pod_that_would_still_lack_a_device)
{
    use_4_cpus_and_gpus(1);
    (void)pod_with_a_gpu("holder", 0, false);
    (void)pod_with_cpus("large", 3, false);
    const char *critical = pod_with_a_gpu("critical", 2, true);

    assert_int_equal(world_count_events(&world, "Preempting"), 0);
    assert_string_equal(world_status(&world, critical)->reason, "UnexpectedAdmissionError");
}

FACT(nobody_is_preempted_if_the_plugin_has_no_healthy_device)
{
    use_4_cpus_and_gpus(0);
    plugin_gpus = 0;
    (void)pod_with_cpus("large", 3, false);
    const char *critical = pod_with_a_gpu("critical", 2, true);

    assert_int_equal(world_count_events(&world, "Preempting"), 0);
    assert_string_equal(world_status(&world, critical)->reason, "UnexpectedAdmissionError");
}

FACT(an_unhealthy_device_of_another_pod_is_not_subtracted_twice)
{
    use_4_cpus_and_gpus(1);
    plugin_gpus = 2;
    (void)pod_with_a_gpu("holder", 0, false);
    (void)pod_with_cpus("large", 3, false);
    assert_string_equal(world_phase(&world, pod_with_a_gpu("critical", 2, true)), "Running");
}

static void preempt_the_holder_of_a_gpu(int64_t allocatable_gpus)
{
    use_4_cpus_and_gpus(allocatable_gpus);
    const char *victim = pod_with_a_gpu("victim", 3, false), *critical = pod_with_a_gpu("critical", 2, true);

    assert_string_equal(world_status(&world, victim)->reason, "Preempting");
    assert_string_equal(world_phase(&world, critical), "Running");
}

FACT(the_device_of_a_victim_counts_as_free)
{
    preempt_the_holder_of_a_gpu(1);
}

FACT(an_absent_device_plugin_does_not_reject_a_critical_pod)
{
    preempt_the_holder_of_a_gpu(0);
}

static bool is_remnant(const char *uid)
{
    struct pod_view view;

    return pods_find_uid(world.pods, uid, &view) && view.is_remnant;
}

static void restart_agent(void)
{
    world_kill_agent(&world);
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
}

FACT(a_preempted_pod_becomes_a_remnant_only_with_the_next_agent)
{
    use_4_cpus();
    const char *victim = pod_with_cpus("victim", 3, false);

    restart_agent();
    (void)pod_with_cpus("critical", 2, true);
    sim_run_for(world.loop, 40000);
    assert_false(is_remnant(victim));
    restart_agent();
    assert_true(is_remnant(victim));
}

FACT(pods_that_are_listed_together_are_admitted_by_age)
{
    const char *uids[6];

    use_4_cpus();
    world_kill_agent(&world);
    for (size_t i = 0; i < ARRAY_LEN(uids); i++) {
        AUTO(free)
        char *json = xasprintf("{'metadata':{'name':'p%zu','creationTimestamp':'2020-01-01T00:00:0%zuZ'},'spec':{"
                               "'containers':[{'name':'c','image':'server:1','resources':{'requests':{'cpu':'2'}}}]}}",
                               i, 9 - i);
        uids[i] = world_create(&world, json);
    }
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
    for (size_t i = 0; i < ARRAY_LEN(uids); i++)
        assert_string_equal(world_phase(&world, uids[i]), i < 4 ? "Failed" : "Running");
}

static void on_shut_down(void *user)
{
    *(int64_t *)user = sim_now_ms();
}

FACT(a_machine_that_goes_down_ends_its_pods_those_of_the_system_last)
{
    static const char pod[] = "{\"metadata\":{\"name\":\"p%d\"},\"spec\":{\"priority\":%d,\"containers\":[{\"name\":"
                              "\"c\",\"image\":\"deaf:1\"}]}}";
    AUTO(free) char *ordinary = xasprintf(pod, 1, 0), *system = xasprintf(pod, 2, 2000000000);
    AUTO(free) char *late = xasprintf(pod, 3, 0);
    static const struct pods_shutdown_group groups[] = { { 0, 10000 },
                                                         { 1000, 60000 },
                                                         { 2000000000, 5000 } }; /* one has none */
    int64_t began_ms, over_ms = 0;
    rt_fake_script(world.fake, "deaf:1", &(struct rt_fake_script){ .present = true, .ignores_stop = true });
    const char *first = world_create(&world, ordinary), *last = world_create(&world, system);
    sim_run_for(world.loop, 2000);
    began_ms = sim_now_ms();
    oracle_evicts(world.oracle, first, 10000);
    oracle_evicts(world.oracle, last, 5000);
    pods_shut_down(world.pods, groups, ARRAY_LEN(groups), on_shut_down, &over_ms);
    const char *refused = world_create(&world, late);
    sim_run_for(world.loop, 30000);
    assert_string_equal(world_status(&world, first)->reason, "Terminated");
    assert_string_equal(world_status(&world, last)->reason, "Terminated");
    assert_string_equal(world_status(&world, refused)->reason, "NodeShutdown");
    const struct oracle_run *before = oracle_run(world.oracle, first, "c", 0);
    assert_true(before->ended_ms <= oracle_run(world.oracle, last, "c", 0)->stop_ms);
    assert_in_range(over_ms - began_ms, 14000, 16000);
}

struct at_exit {
    const char *uid;
    bool failed;
};

static void note_phase_at_exit(void *user)
{
    struct at_exit *at_exit = user;
    at_exit->failed = str_eq(world_phase(&world, at_exit->uid), "Failed");
}

FACT(a_pod_that_is_killed_at_the_end_of_a_shutdown_is_reported_before_the_agent_exits)
{
    static const struct pods_shutdown_group groups[] = { { 0, 30000 }, { 2000000000, 0 } };
    rt_fake_script(world.fake, "deaf:1", &(struct rt_fake_script){ .present = true, .ignores_stop = true });
    const char *uid = world_create(
        &world, fact_json("{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'deaf:1'}]}}"));
    struct at_exit at_exit = { .uid = uid };
    sim_run_for(world.loop, 2000);
    oracle_evicts(world.oracle, uid, 30000);
    pods_shut_down(world.pods, groups, ARRAY_LEN(groups), note_phase_at_exit, &at_exit);
    sim_run_for(world.loop, 40000);
    assert_true(at_exit.failed);
}
