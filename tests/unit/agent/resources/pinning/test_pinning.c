/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the managers on a sysfs of plain files. The test decides when the fake runtime completes an update. */
#include "base/clock.h"
#include "base/file.h"
#include "base/worker.h"
#include "fact.h"
#include "pinning_private.h"
#include "scenario.h"

#define STATIC "--cpu-manager-policy=static --reserved-cpus=0"
#define MEMORY " --memory-manager-policy=Static --reserved-memory=0:memory=1Gi"

enum { POD_A, POD_B, PODS, PATIENCE_MS = 60 * 1000 };
static const char *const uids[PODS] = { "a", "b" }; /* A pod's container has the same ID. */

static struct {
    struct loop *loop;
    struct loop_timer tick;
    struct arena *arena;
    struct config config;
    struct pinning *pinning;
    const struct rt_container *containers[PODS];
    enum pod_liveness liveness[PODS];
    struct rt_call calls[PODS];
    struct rt_resources requests[PODS];
    bool is_woken[PODS], holds_updates, fails_updates;
    const char *warning;
} bed;

static struct rt_container_list bed_list(struct rt_containers *s, const char *uid)
{
    (void)s;
    return (struct rt_container_list){ &bed.containers[*uid - 'a'], bed.containers[*uid - 'a'] != NULL };
}

static const char *bed_next_pod(struct rt_containers *s, size_t *i)
{
    (void)s;
    return *i < PODS ? uids[(*i)++] : NULL;
}

static struct rt_op *bed_update(struct rt_containers *s, const char *id, const struct rt_resources *r,
                                const struct rt_call *call)
{
    (void)s;
    assert_null(bed.calls[*id - 'a'].done);
    bed.calls[*id - 'a'] = *call;
    bed.requests[*id - 'a'] = rt_resources_copy(bed.arena, r);
    return NULL;
}

static enum pod_liveness bed_liveness(void *user, const char *uid)
{
    (void)user;
    return bed.liveness[*uid - 'a'];
}

static void bed_wake(void *user, const char *uid)
{
    (void)user;
    bed.is_woken[*uid - 'a'] = true;
}

static void bed_on_tick(struct loop_timer *t)
{
    static const struct err busy = { .code = -EBUSY, .msg = "busy" };

    (void)t;
    for (size_t i = 0; i < PODS && !bed.holds_updates; i++) {
        const rt_done_fn done = TAKE(bed.calls[i].done, NULL);

        if (!done)
            continue;
        struct rt_container c = *bed.containers[i];
        if (!bed.fails_updates)
            rt_resources_change(&c.resources, &bed.requests[i]);
        rt_container_unref(TAKE(bed.containers[i], rt_container_keep(&c)));
        done(bed.calls[i].user, bed.fails_updates ? &busy : NULL, NULL);
    }
    loop_stop(bed.loop);
}

static void bed_turn(int64_t give_up_ms)
{
    assert_true(clock_boot_ms() < give_up_ms);
    loop_timer_start(&bed.tick, 2);
    loop_run(bed.loop);
}
#define UNTIL(condition)                                                   \
    for (const int64_t end = clock_boot_ms() + PATIENCE_MS; !(condition);) \
    bed_turn(end)

static void bed_await_checkpoint(void)
{
    UNTIL(bed.pinning->checkpoint.written == bed.pinning->revision);
    bed_turn(INT64_MAX);
}

static void bed_stop_agent(void)
{
    worker_drain(bed.loop);
    bed.pinning = pinning_free(bed.pinning);
    worker_drain(bed.loop);
    memset(bed.calls, 0, sizeof(bed.calls));
}

static void bed_restart(const char *flags)
{
    static const struct rt_containers_ops ops = { .list = bed_list,
                                                  .next_pod = bed_next_pod,
                                                  .update_resources = bed_update };
    static struct rt_containers containers = { &ops };
    const struct pinning_opts opts = { .config = &bed.config,
                                       .containers = &containers,
                                       .system_dir = fact_path("sys"),
                                       .cpuset_dir = fact_path("cgroup/kubepods") };
    struct err err = ERR_INIT;

    bed_stop_agent();
    config_done(&bed.config);
    scenario_config(arena_printf(bed.arena, "%s --cpu-manager-reconcile-period=100ms --state-dir=%s --root-dir=%s",
                                 flags, fact_path("state"), fact_path("root")),
                    &bed.config);
    assert_int_equal(pinning_new(bed.loop, &opts, &bed.pinning, &err), 0);
    if (bed.pinning)
        bed.pinning->port.ops->listen(&bed.pinning->port,
                                      &(struct pod_devices_listener){ bed_liveness, bed_wake, NULL });
}

/* The machine has the nodes 0 and 2, and CPU 4 is outside the pods' cpuset. */
static void bed_set_up(void)
{
    static const char *const files[][2] = {
        { "sys/cpu/online", "0-4\n" },
        { "sys/node/online", "0,2\n" },
        { "sys/node/node0/cpulist", "0-1\n" },
        { "sys/node/node2/cpulist", "2-4\n" },
        { "sys/node/node0/distance", "10 21\n" },
        { "sys/node/node2/distance", "21 10\n" },
        { "sys/node/node0/meminfo", "Node 0 MemTotal: 2097152 kB\n" },
        { "sys/node/node2/meminfo", "Node 2 MemTotal: 4194304 kB\n" },
        { "sys/node/node2/hugepages/hugepages-2048kB/nr_hugepages", "512\n" },
        { "sys/cpu/cpu3/topology/thread_siblings_list", "2-3\n" },
        { "cgroup/cpuset.cpus.effective", "0-3\n" },
        { "cgroup/cpuset.mems.effective", "0,2\n" },
        { "state/other", "" },
        { "root/other", "" },
    };

    memset(&bed, 0, sizeof(bed));
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        (void)fact_file(files[i][0], files[i][1]);
    assert_int_equal(loop_new(&bed.loop, NULL), 0);
    loop_timer_init(&bed.tick, bed.loop, "tick", bed_on_tick);
    bed.arena = arena_new(SIZE_MAX);
    config_init(&bed.config);
    bed_restart(STATIC);
}

static void bed_tear_down(void)
{
    bed_stop_agent();
    config_done(&bed.config);
    for (size_t i = 0; i < PODS; i++)
        rt_container_unref(bed.containers[i]);
    loop_free(bed.loop);
    arena_unref(bed.arena);
}
EACH_FACT(bed_set_up, bed_tear_down);

static enum admission_outcome bed_request(size_t pod, const char *containers, bool is_admitted)
{
    AUTO(k8s_object_unref) struct k8s_object *object = scenario_pod(uids[pod], containers);

    bed.is_woken[pod] = false;
    return pinning_request(&bed.pinning->port, K8S_OBJECT_AS(object, k8s_pod), is_admitted, bed.arena).outcome;
}

static void bed_create(size_t pod, enum rt_container_state state)
{
    struct rt_container c = { .id = uids[pod], .name = "c0", .state = state };

    pinning_fill_cpuset(&bed.pinning->port, uids[pod], c.name, bed.arena, &c.resources);
    (void)rt_container_renew(&bed.containers[pod], &c);
}

static void bed_pin(size_t pod, const char *containers, enum rt_container_state state)
{
    assert_int_equal(bed_request(pod, containers, false), ADMISSION_ADMITTED);
    bed_create(pod, state);
    bed_await_checkpoint();
}

static bool bed_may_start(size_t pod)
{
    bed.warning = NULL;
    return pinning_may_start(&bed.pinning->port, uids[pod], bed.containers[pod], &bed.warning);
}

static bool bed_runs_on(size_t pod, const char *cpus)
{
    return str_eq(bed.containers[pod]->resources.cpuset_cpus, cpus);
}

FACT(the_topology_comes_from_sysfs_and_the_cgroup)
{
    bed_restart(STATIC MEMORY);
    assert_int_equal(pinning_allocatable_cpus(bed.pinning).words[0], 0xe);
    assert_int_equal(bed.pinning->topology.units[3][LEVEL_CORE], 2);
    assert_int_equal(bed.pinning->topology.node[0].distances[2], 21);
    assert_int_equal(pinning_allocatable_bytes(bed.pinning, 0, MEMORY_REGULAR), GIB);
    assert_int_equal(pinning_allocatable_bytes(bed.pinning, 2, MEMORY_REGULAR), 3 * GIB);
    assert_int_equal(pinning_allocatable_bytes(bed.pinning, 2, MEMORY_HUGE_2MI), GIB);
    assert_int_equal(unlink(fact_path("cgroup/cpuset.cpus.effective")), 0);
    bed_restart(STATIC);
    assert_null(bed.pinning);
}

FACT(a_pinned_container_starts_after_the_shared_pool_has_shrunk)
{
    bed_create(POD_A, RT_CONTAINER_RUNNING);
    bed.holds_updates = true;
    bed_pin(POD_B, "m2", RT_CONTAINER_CREATED);
    assert_false(bed_may_start(POD_B));
    bed.holds_updates = false;
    UNTIL(bed.is_woken[POD_B]);
    assert_true(bed_may_start(POD_B) && bed_runs_on(POD_A, "0-1") && bed_runs_on(POD_B, "2-3"));
    fact_file_says(
        "root/cpu_manager_state",
        fact_json("{'policyName':'static','defaultCpuSet':'0-1','entries':{'b':{'c0':'2-3'}},'checksum':0}"));
}

FACT(a_pinned_container_waits_for_a_growth_of_the_pool_that_is_in_flight)
{
    bed_pin(POD_B, "m2", RT_CONTAINER_EXITED);
    bed_create(POD_A, RT_CONTAINER_RUNNING);
    bed.holds_updates = true;
    bed.liveness[POD_B] = POD_ENDED;
    UNTIL(bed.calls[POD_A].done);
    bed.liveness[POD_B] = POD_ACTIVE;
    bed_pin(POD_B, "m2", RT_CONTAINER_CREATED);
    assert_false(bed_may_start(POD_B));
    bed.holds_updates = false;
    UNTIL(bed_may_start(POD_B));
    assert_true(bed_runs_on(POD_A, "0-1"));
}

FACT(a_container_that_was_created_with_an_old_pool_is_updated_before_it_starts)
{
    bed_create(POD_A, RT_CONTAINER_CREATED);
    const struct rt_container *unlisted = TAKE_PTR(bed.containers[POD_A]);
    bed_pin(POD_B, "m2", RT_CONTAINER_RUNNING);
    bed.containers[POD_A] = unlisted;
    assert_false(bed_may_start(POD_A));
    UNTIL(bed.is_woken[POD_A]);
    assert_true(bed_may_start(POD_A) && bed_runs_on(POD_A, "0-1"));
}

FACT(a_container_that_cannot_be_moved_is_reported_and_retried)
{
    bed_create(POD_A, RT_CONTAINER_RUNNING);
    bed.fails_updates = true;
    bed_pin(POD_B, "m2", RT_CONTAINER_CREATED);
    UNTIL(bed_may_start(POD_B));
    assert_string_equal(bed.warning, "container a cannot be moved off the exclusive CPUs: busy");
    bed.fails_updates = false;
    UNTIL(bed_runs_on(POD_A, "0-1"));
    UNTIL(bed_may_start(POD_B) && !bed.warning);
}

FACT(a_new_pod_waits_only_for_pods_that_are_being_stopped)
{
    bed_pin(POD_A, "m3", RT_CONTAINER_RUNNING);
    assert_int_equal(bed_request(POD_B, "m1", false), ADMISSION_REJECTED);
    bed.liveness[POD_A] = POD_UNCERTAIN;
    assert_int_equal(bed_request(POD_B, "m4", false), ADMISSION_REJECTED);
    assert_int_equal(bed_request(POD_B, "m1", false), ADMISSION_WAITS_FOR_ALLOCATION);
    bed.liveness[POD_A] = POD_ENDED;
    assert_int_equal(bed_request(POD_B, "m1", false), ADMISSION_ADMITTED);
}

/* Checks a new pod B, for which pod A is preempted or not. */
static enum admission_outcome bed_check_preemption(const char *containers, bool preempts_a)
{
    AUTO(k8s_object_unref) struct k8s_object *a = scenario_pod(uids[POD_A], "m2");
    AUTO(k8s_object_unref) struct k8s_object *b = scenario_pod(uids[POD_B], containers);
    struct ledger_entry entry = { .pod = K8S_OBJECT_AS(a, k8s_pod), .role = LEDGER_HOLDS, .is_victim = preempts_a };
    const struct pod_ledger ledger = { .entries = &entry, .len = 1 };

    return pinning_check_preemption(&bed.pinning->port, K8S_OBJECT_AS(b, k8s_pod), &ledger, bed.arena).outcome;
}

FACT(a_preemption_is_checked_as_if_its_victims_had_ended)
{
    bed_pin(POD_A, "m2", RT_CONTAINER_RUNNING);
    assert_int_equal(bed_check_preemption("m2", false), ADMISSION_REJECTED);
    assert_int_equal(bed_check_preemption("m2", true), ADMISSION_ADMITTED);
    assert_int_equal(bed_check_preemption("m4", true), ADMISSION_REJECTED);
    assert_null(pinning_find(bed.pinning, uids[POD_B], "c0"));
    bed.liveness[POD_A] = POD_UNCERTAIN;
    assert_int_equal(bed_check_preemption("m2", false), ADMISSION_ADMITTED);
}

FACT(a_pod_that_loses_a_cpu_shares_until_there_is_another)
{
    bed_pin(POD_A, "m1", RT_CONTAINER_RUNNING);
    bed_pin(POD_B, "m2", RT_CONTAINER_RUNNING);
    (void)fact_file("sys/cpu/online", "0,2-3\n");
    UNTIL(bed_runs_on(POD_A, "0"));
    assert_true(bed_runs_on(POD_B, "2-3"));
    assert_int_equal(bed_request(POD_A, "m1", true), ADMISSION_REJECTED);
    bed.liveness[POD_B] = POD_ENDED;
    UNTIL(bed.is_woken[POD_A]);
    assert_int_equal(bed_request(POD_A, "m1", true), ADMISSION_ADMITTED);
    UNTIL(bed_runs_on(POD_A, "2"));
}

FACT(a_restart_keeps_the_assignments_that_still_fit)
{
    bed_pin(POD_A, "m1", RT_CONTAINER_RUNNING);
    bed_pin(POD_B, "m2", RT_CONTAINER_RUNNING);
    (void)fact_file("state/pinning.json",
                    fact_json("{'version':1,'pods':[{'uid':'b','containers':[{'name':'c0','memoryNodes':1}]}]}"));
    bed_restart(STATIC " --reserved-cpus=1"); /* The backup replaces the damaged file. */
    assert_string_equal(pinning_find(bed.pinning, "b", "c0")->cpus, "2-3");
    assert_null(pinning_find(bed.pinning, "a", "c0"));
    assert_int_equal(bed_request(POD_A, "m1", true), ADMISSION_ADMITTED);
    UNTIL(bed_runs_on(POD_A, "0"));
}

FACT(a_displaced_pod_stays_near_its_memory_and_the_reserved_cpu_does_not_move)
{
    static const char flags[] = "--cpu-manager-policy=static --kube-reserved=cpu=1" MEMORY;

    bed_restart(flags);
    bed_pin(POD_A, "m1", RT_CONTAINER_EXITED);
    bed_pin(POD_B, "m1", RT_CONTAINER_RUNNING);
    assert_true(bed_runs_on(POD_B, "2"));
    bed.liveness[POD_A] = POD_ENDED;
    bed_stop_agent();
    (void)fact_file("sys/cpu/online", "0-1,3\n");
    bed_restart(flags);
    UNTIL(bed_runs_on(POD_B, "0-1,3"));
    bed_await_checkpoint();
    bed_restart(flags); /* The pod has no assignment in this checkpoint. */
    assert_int_equal(bed_request(POD_B, "m1", true), ADMISSION_ADMITTED);
    assert_string_equal(pinning_find(bed.pinning, "b", "c0")->cpus, "3");
    assert_int_equal(pinning_find(bed.pinning, "b", "c0")->memory_nodes, NODE_BIT(2));
    UNTIL(bed_runs_on(POD_B, "3"));
    assert_string_equal(bed.containers[POD_B]->resources.cpuset_mems, "2");
}

/* Pod B gets CPU 2 on node 2. Afterwards, a new pod would get a CPU on node 0. */
static void bed_pin_on_second_node(void)
{
    bed_pin(POD_A, "m1", RT_CONTAINER_EXITED);
    bed_pin(POD_B, "m1", RT_CONTAINER_RUNNING);
    assert_true(bed_runs_on(POD_B, "2"));
    bed.liveness[POD_A] = POD_ENDED;
}

FACT(a_displaced_pod_stays_on_its_node_under_the_cpu_policy_alone)
{
    bed_pin_on_second_node();
    bed_restart("--cpu-manager-policy=static --reserved-cpus=0,2");
    assert_int_equal(bed_request(POD_B, "m1", true), ADMISSION_ADMITTED);
    assert_string_equal(pinning_find(bed.pinning, "b", "c0")->cpus, "3");
}

FACT(a_running_pod_stays_on_its_node_when_a_second_policy_is_enabled)
{
    bed_pin_on_second_node();
    bed_restart(STATIC MEMORY);
    assert_int_equal(bed_request(POD_B, "m1", true), ADMISSION_ADMITTED);
    assert_string_equal(pinning_find(bed.pinning, "b", "c0")->cpus, "2");
    assert_int_equal(pinning_find(bed.pinning, "b", "c0")->memory_nodes, NODE_BIT(2));
}

FACT(a_strict_reservation_yields_only_to_an_empty_pool)
{
    bed_restart(STATIC " --cpu-manager-policy-options=strict-cpu-reservation=true");
    bed_create(POD_A, RT_CONTAINER_RUNNING);
    assert_true(bed_runs_on(POD_A, "1-3"));
    bed_pin(POD_B, "m3", RT_CONTAINER_RUNNING);
    UNTIL(bed_runs_on(POD_A, "0"));
}

FACT(memory_is_confined_at_the_next_start_and_disabled_policies_are_undone)
{
    bed_pin(POD_A, "m2/2", RT_CONTAINER_RUNNING);
    bed_restart(STATIC MEMORY);
    assert_int_equal(bed_request(POD_A, "m2/2", true), ADMISSION_ADMITTED);
    bed_await_checkpoint();
    assert_null(bed.containers[POD_A]->resources.cpuset_mems);
    bed_create(POD_A, RT_CONTAINER_RUNNING);
    assert_string_equal(bed.containers[POD_A]->resources.cpuset_mems, "2");

    bed_restart("--cpu-manager-policy=none");
    bed_await_checkpoint();
    assert_true(bed_runs_on(POD_A, "0-3"));
    assert_string_equal(bed.containers[POD_A]->resources.cpuset_mems, "0,2");
    assert_false(path_exists(fact_path("root/cpu_manager_state")));
    bed_restart("--cpu-manager-policy=none");
    assert_null(bed.pinning);
}

FACT(the_next_agent_finishes_undoing_one_of_two_policies)
{
    bed_restart(STATIC MEMORY);
    bed_pin(POD_A, "m2", RT_CONTAINER_RUNNING);
    bed.holds_updates = true;
    bed_restart("--cpu-manager-policy=none" MEMORY);
    UNTIL(bed.calls[POD_A].done);
    bed_restart("--cpu-manager-policy=none" MEMORY);
    assert_true(bed.pinning->checkpoint.static_cpus);
    bed.holds_updates = false;
    bed_await_checkpoint();
    assert_true(bed_runs_on(POD_A, "0-3"));
}

FACT(reused_memory_survives_a_restart_on_a_node_whose_size_has_changed)
{
    bed_restart(STATIC MEMORY);
    bed_pin(POD_A, "i1/2+m1/2", RT_CONTAINER_RUNNING);
    (void)fact_file("sys/node/node2/meminfo", "Node 2 MemTotal: 4190000 kB\n");
    bed_restart(STATIC MEMORY);
    assert_int_equal(pinning_find(bed.pinning, "a", "c1")->memory_nodes, NODE_BIT(2));
}
