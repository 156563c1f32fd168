/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The control loop of eviction over the real pod lifecycle, on a node whose measurements can fail or hang.
 *
 * The node has 1000 units of memory and of disk. A pod uses its share until its containers or its volumes are gone.
 */
#include "eviction/eviction.h"

#include "base/clock.h"
#include "events/events.h"
#include "image_gc/image_gc.h"
#include "measure.h"
#include "node_status/node.h"
#include "pod/reclaim.h"
#include "story.h"

enum { CAPACITY = 1000, PODS_MAX = 64 };

enum outcome { SUCCEEDS, FAILS, HANGS };

struct load {
    const char *name, *uid;
    int64_t memory, disk;
    enum outcome scan;
};

struct reply {
    struct list node;
    struct loop_timer timer;
    struct arena *arena;
    const struct pod_usage *pods;
    size_t len;
    measure_done_fn done;
    void *user;
};

static struct machine {
    struct eviction *eviction;
    struct config config;
    struct load pods[PODS_MAX];
    size_t pods_len;
    int64_t system_memory, system_disk, images;
    int64_t image_disk; /* the usage of a separate image file system; 0 if there is none */
    bool signals_fail, image_removal_hangs;
    enum outcome cgroups;
    struct list replies;
    size_t checks, measurements, status_updates, log_reclaims;
    struct buf evicted, events; /* hold names of pods and reasons of events, each followed by a space */
    void (*low_memory)(void *user);
} machine;

/* ---- the simulated node ---- */

static int64_t memory_of(const struct load *pod)
{
    struct rt_containers *containers = world.providers.runtime->containers;
    const struct rt_container_list list = containers->ops->list(containers, pod->uid);

    return list.len && list.items[0]->state == RT_CONTAINER_RUNNING ? pod->memory : 0;
}

static int64_t disk_of(const struct load *pod)
{
    return map_get(&world.mounted, pod->uid) ? pod->disk : 0;
}

static struct load *load_of(const char *uid)
{
    for (size_t i = 0; i < machine.pods_len; i++)
        if (str_eq(machine.pods[i].uid, uid))
            return &machine.pods[i];
    abort();
}

void measure_disks(struct measurer *m, void (*fn)(void *user), void *user)
{
    (void)m;
    fn(user);
}

void measure_signals(struct measurer *m, struct observations *ret)
{
    int64_t memory = CAPACITY - machine.system_memory, disk = CAPACITY - machine.system_disk - machine.images;

    (void)m;
    machine.checks++;
    for (size_t i = 0; i < machine.pods_len; i++) {
        memory -= memory_of(&machine.pods[i]);
        disk -= disk_of(&machine.pods[i]);
    }
    memset(ret->of, 0xff, sizeof(ret->of));
    ret->dedicated_imagefs = machine.image_disk > 0;
    ret->boot_ms = clock_boot_ms();
    if (machine.signals_fail)
        return;
    ret->of[SIGNAL_MEMORY] = (struct observation){ memory > 0 ? memory : 0, CAPACITY };
    ret->of[SIGNAL_NODEFS] = (struct observation){ disk > 0 ? disk : 0, CAPACITY };
    if (ret->dedicated_imagefs)
        ret->of[SIGNAL_IMAGEFS] = (struct observation){ CAPACITY - machine.image_disk, CAPACITY };
}

static void reply_free(struct reply *r)
{
    list_remove(&r->node);
    loop_timer_stop(&r->timer);
    arena_unref(r->arena);
}

static void reply_on_timer(struct loop_timer *t)
{
    struct reply *r = container_of(t, struct reply, timer);

    r->done(r->user, r->pods, r->len);
    reply_free(r);
}

static void reply_later(struct reply reply, enum outcome outcome)
{
    struct reply *r = arena_copy(reply.arena, &reply, sizeof(reply));

    machine.measurements++;
    list_push_back(&machine.replies, &r->node);
    loop_timer_init(&r->timer, world.loop, "measurement", reply_on_timer);
    if (outcome != HANGS)
        loop_timer_start(&r->timer, 3);
}

void measure_pod_cgroups(struct measurer *m, measure_done_fn done, void *user)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct pod_usage *pods = arena_alloc(arena, (machine.pods_len + 1) * sizeof(*pods));

    (void)m;
    for (size_t i = 0; i < machine.pods_len; i++)
        pods[i] = (struct pod_usage){ .arena = arena,
                                      .uid = machine.pods[i].uid,
                                      .complete = machine.cgroups != FAILS,
                                      .working_set_bytes = machine.cgroups != FAILS ? memory_of(&machine.pods[i]) : 0 };
    reply_later((struct reply){ .arena = arena, .pods = pods, .len = machine.pods_len, .done = done, .user = user },
                machine.cgroups);
}

void measure_pod_files(struct measurer *m, const struct k8s_pod *pod, bool background, measure_done_fn done, void *user)
{
    const struct load *load = load_of(pod->metadata.uid);
    struct arena *arena = arena_new(SIZE_MAX);
    struct pod_usage *usage = ARENA_NEW(arena, struct pod_usage);

    (void)m;
    (void)background;
    *usage = (struct pod_usage){ .arena = arena, .uid = load->uid, .complete = load->scan != FAILS };
    usage->hosts.bytes = usage->complete ? disk_of(load) : 0;
    reply_later((struct reply){ .arena = arena, .pods = usage, .len = 1, .done = done, .user = user }, load->scan);
}

struct measurer *measurer_new(struct loop *loop, struct rt_runtime *runtime, struct node_cgroups *cgroups,
                              const struct config *config, const struct pod_settings *settings)
{
    (void)loop;
    (void)runtime;
    (void)cgroups;
    (void)config;
    (void)settings;
    list_init(&machine.replies);
    return NULL;
}

struct measurer *measurer_free(struct measurer *m)
{
    struct reply *r;

    list_each(r, &machine.replies, struct reply, node)
        reply_free(r);
    return m;
}

void measure_notify_low_memory(struct measurer *m, void (*fn)(void *user), void *user)
{
    (void)m;
    (void)user;
    machine.low_memory = fn;
}

void measure_set_memory_alarm(struct measurer *m, int64_t bytes)
{
    (void)m;
    (void)bytes;
}

void node_set_offer(struct node *n, int64_t cpu_milli, int64_t memory_bytes)
{
    (void)n, (void)cpu_milli, (void)memory_bytes;
}

void node_status_soon(struct node *n)
{
    (void)n;
    machine.status_updates++;
}

void image_gc_remove_unused(struct image_gc *gc, void (*done)(void *user), void *user)
{
    (void)gc;
    if (machine.image_removal_hangs)
        return;
    machine.images = 0;
    done(user);
}

void events_record(struct events *e, const struct k8s_object_reference *about, const char *type, const char *reason,
                   const char *fmt, ...)
{
    (void)e;
    (void)type;
    (void)fmt;
    buf_printf(&machine.events, "%s/%s ", about->name, reason);
}

/* The linker redirects pods_evict() here, so that the oracle knows of each eviction. */
__typeof__(pods_evict) __real_pods_evict, __wrap_pods_evict;
int __wrap_pods_evict(struct pods *p, const char *uid, const char *reason, const char *message,
                      const struct json_map *annotations, int64_t grace_ms)
{
    oracle_evicts(world.oracle, uid, grace_ms);
    if (message)
        buf_printf(&machine.evicted, "%s ", load_of(uid)->name);
    return __real_pods_evict(p, uid, reason, message, annotations, grace_ms);
}

__typeof__(pods_reclaim_logs) __real_pods_reclaim_logs, __wrap_pods_reclaim_logs;
void __wrap_pods_reclaim_logs(struct pods *p)
{
    machine.log_reclaims++;
    __real_pods_reclaim_logs(p);
}

/* ---- the stories ---- */

static void start_eviction(void)
{
    static char name[] = "node-1";
    static const struct machine_facts facts = { .name = name, .cpus = 1 };
    void *opaque = &machine;

    machine.eviction = eviction_new(world.loop, world.pods, &world.settings, NULL, NULL, &machine.config);
    eviction_watch_node(machine.eviction, opaque, opaque, &facts, opaque);
}

static void restart_agent(void)
{
    eviction_free(machine.eviction);
    world_kill_agent(&world);
    world_start_agent(&world);
    start_eviction();
}

static void setup(void)
{
    static char memory[] = "memory.available", nodefs[] = "nodefs.available", low[] = "100", high[] = "200";
    static char imagefs[] = "imagefs.available", period[] = "10s";
    static struct config_pair hard[] = { { memory, low }, { nodefs, low }, { imagefs, low } };
    static struct config_pair soft[] = { { memory, high } }, grace[] = { { memory, period } };

    story_setup();
    machine = (struct machine){ .config = { .eviction_hard = { hard, ARRAY_LEN(hard) },
                                            .eviction_soft = { soft, 1 },
                                            .eviction_soft_grace = { grace, 1 },
                                            .eviction_max_grace_s = 120,
                                            .eviction_transition_ms = 60000 },
                                .evicted = BUF_TEXT,
                                .events = BUF_TEXT };
    start_eviction();
}

static void teardown(void)
{
    eviction_free(machine.eviction);
    buf_done(&machine.evicted);
    buf_done(&machine.events);
    story_teardown();
}
EACH_FACT(setup, teardown);

static void run_for(int64_t seconds)
{
    sim_run_for(world.loop, seconds * 1000);
}

/* Starts a pod that has a grace period of 300 s. spec and container are further members of those objects. */
static struct load *add_pod(const char *name, const char *image, const char *spec, const char *container)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'%s'},'spec':{%s'terminationGracePeriodSeconds':300,"
                           "'containers':[{%s'name':'c','image':'%s'}]}}",
                           name, spec, container, image);
    struct load *pod = &machine.pods[machine.pods_len++];

    pod->uid = world_create(&world, json);
    pod->name = name;
    run_for(2);
    assert_string_equal(world_phase(&world, pod->uid), "Running");
    return pod;
}

static struct load *add_server(const char *name, int64_t memory, int64_t disk)
{
    struct load *pod = add_pod(name, "server:1", "", "");

    pod->memory = memory;
    pod->disk = disk;
    return pod;
}

#define STORAGE_LIMIT         "'resources':{'limits':{'ephemeral-storage':'50'}},"
#define assert_evicted(names) assert_string_equal(buf_str(&machine.evicted), names)

FACT(pods_are_evicted_one_at_a_time_until_the_shortage_ends)
{
    add_server("small", 100, 0);
    const struct load *large = add_server("large", 300, 0);
    add_server("medium", 200, 0);
    machine.system_memory = 690;
    run_for(5);
    assert_evicted("large medium ");
    assert_string_equal(world_status(&world, large->uid)->reason, "Evicted");
    assert_true(eviction_conditions(machine.eviction)[NODE_MEMORY_PRESSURE] && world.settings.node.memory_pressure);
    run_for(120);
    assert_evicted("large medium ");
    assert_false(eviction_conditions(machine.eviction)[NODE_MEMORY_PRESSURE] || world.settings.node.memory_pressure);
    assert_int_equal(machine.status_updates, 2);
}

FACT(a_victim_has_its_whole_grace_period_and_is_not_polled)
{
    struct load *slow = add_pod("slow", "deaf:1", "", "");
    add_server("other", 100, 0);
    slow->memory = 750;
    run_for(15);
    assert_evicted("slow ");
    machine.checks = 0;
    run_for(100);
    assert_string_equal(world_phase(&world, slow->uid), "Running");
    assert_in_range(machine.checks, 1, 101);
    run_for(100);
    assert_string_equal(world_phase(&world, slow->uid), "Failed");
    assert_evicted("slow ");
}

FACT(a_hard_threshold_cuts_the_grace_period_of_a_victim)
{
    struct load *slow = add_pod("slow", "deaf:1", "", "");
    add_server("other", 100, 0);
    slow->memory = 750;
    run_for(20);
    slow->memory = 850;
    run_for(10);
    assert_string_equal(world_phase(&world, slow->uid), "Failed");
    assert_evicted("slow ");
}

FACT(the_next_pod_is_evicted_if_a_victim_cannot_be_killed)
{
    const struct load *deleted = add_server("deleted", 600, 0);
    add_server("next", 100, 0);
    world.fails[RT_FAKE_STOP] = FAULT_FAIL;
    world_delete(&world, deleted->uid, 300);
    run_for(1);
    machine.system_memory = 250;
    run_for(25);
    assert_evicted("deleted ");
    run_for(200);
    assert_evicted("deleted next ");
    assert_non_null(strstr(buf_str(&machine.events), "deleted/ExceededGracePeriod "));
}

FACT(the_next_pod_is_evicted_if_a_volume_of_a_victim_cannot_be_unmounted)
{
    add_server("stuck", 0, 600);
    add_server("next", 0, 100);
    world.fails[CALL_VOLUMES_TEARDOWN] = FAULT_FAIL;
    machine.system_disk = 250;
    run_for(25);
    assert_evicted("stuck ");
    run_for(15);
    assert_evicted("stuck next ");
    assert_null(strstr(buf_str(&machine.events), "ExceededGracePeriod"));
}

FACT(a_restarted_agent_waits_for_the_victim_of_its_predecessor)
{
    struct load *slow = add_pod("slow", "deaf:1", "", "");
    add_server("other", 100, 0);
    slow->memory = 750;
    run_for(20);
    restart_agent();
    run_for(200);
    assert_string_equal(world_phase(&world, slow->uid), "Failed");
    assert_evicted("slow ");
}

FACT(a_hard_threshold_cuts_the_grace_period_that_an_earlier_agent_has_given)
{
    struct load *slow = add_pod("slow", "deaf:1", "", "");
    add_server("other", 100, 0);
    slow->memory = 750;
    run_for(20);
    restart_agent();
    slow->memory = 850;
    run_for(60);
    assert_string_equal(world_phase(&world, slow->uid), "Failed");
    assert_evicted("slow ");
}

FACT(a_preempted_pod_does_not_delay_an_eviction)
{
    const struct load *preempted = add_pod("preempted", "deaf:1", "", "");
    struct load *large = add_server("large", 0, 0);
    assert_int_equal(world_evict(&world, preempted->uid, "Preempting", "preempted", 300000), 0);
    buf_clear(&machine.evicted);
    large->memory = 950;
    run_for(5);
    assert_evicted("large ");
    run_for(60);
    assert_string_equal(world_phase(&world, preempted->uid), "Running");
    assert_null(strstr(buf_str(&machine.events), "ExceededGracePeriod"));
}

FACT(an_agent_that_starts_without_the_api_server_evicts)
{
    add_server("other", 10, 0);
    struct load *large = add_server("large", 0, 0);
    world.api_down = true;
    restart_agent();
    large->memory = 950;
    run_for(60);
    assert_false(world.listed);
    assert_int_equal(memory_of(large), 0);
    world.api_down = false;
    run_for(60);
    assert_evicted("large ");
    assert_string_equal(world_status(&world, large->uid)->reason, "Evicted");
    assert_null(strstr(buf_str(&machine.events), "ExceededGracePeriod"));
}

FACT(a_pod_is_evicted_although_the_full_disk_takes_no_record)
{
    add_server("other", 0, 10);
    const struct load *writer = add_server("writer", 0, 990);
    world.fails[CALL_SAVE] = FAULT_FAIL;
    run_for(120);
    assert_int_equal(disk_of(writer), 0);
    assert_string_equal(world_status(&world, writer->uid)->reason, "Evicted");
    assert_evicted("writer ");
}

FACT(no_pod_is_evicted_if_removing_images_is_enough)
{
    add_server("writer", 0, 500);
    machine.images = 450;
    run_for(60);
    assert_int_equal(machine.images, 0);
    assert_evicted("");
}

FACT(logs_are_removed_only_for_their_own_file_system)
{
    machine.image_disk = 950;
    run_for(60);
    assert_true(eviction_conditions(machine.eviction)[NODE_DISK_PRESSURE]);
    assert_int_equal(machine.log_reclaims, 0);
    machine.system_disk = 950;
    run_for(60);
    assert_true(machine.log_reclaims > 0);
}

FACT(no_pod_is_evicted_for_the_files_of_a_pod_that_is_being_cleaned_up)
{
    add_server("other", 0, 10);
    struct load *deleted = add_server("deleted", 0, 0);
    world.fails[CALL_VOLUMES_TEARDOWN] = FAULT_HANG;
    world_delete(&world, deleted->uid, 1);
    run_for(3);
    deleted->disk = 950;
    run_for(8);
    assert_evicted("");
    run_for(30); /* The wait has a deadline. */
    assert_non_null(strstr(buf_str(&machine.evicted), "other "));
}

FACT(a_hung_image_removal_delays_only_the_first_eviction_for_the_disk)
{
    struct load *greedy = add_server("greedy", 0, 0);
    add_server("first", 0, 50);
    add_server("second", 0, 40);
    machine.image_removal_hangs = true;
    machine.system_disk = 880;
    run_for(10);
    greedy->memory = 950;
    run_for(5);
    assert_evicted("greedy ");
    run_for(115);
    assert_evicted("greedy first second ");
}

FACT(a_measurement_that_fails_once_is_repeated_before_a_pod_is_chosen)
{
    add_server("small", 10, 0);
    struct load *large = add_server("large", 0, 0);
    machine.cgroups = FAILS;
    machine.measurements = 0;
    large->memory = 950;
    while (machine.measurements == 0)
        assert_true(sim_step(world.loop));
    machine.cgroups = SUCCEEDS;
    run_for(30);
    assert_evicted("large ");
}

static void evict_without_cgroups(enum outcome outcome)
{
    add_pod("important", "server:1", "'priority':10,", "");
    struct load *large = add_server("large", 0, 0);
    machine.cgroups = outcome;
    large->memory = 950;
    run_for(60);
    assert_evicted("large ");
}

FACT(priority_decides_if_the_cgroups_cannot_be_read)
{
    evict_without_cgroups(FAILS);
}

FACT(priority_decides_if_reading_the_cgroups_hangs)
{
    evict_without_cgroups(HANGS);
    assert_int_equal(list_len(&machine.replies), 1);
}

FACT(no_pod_is_evicted_while_the_node_cannot_be_measured)
{
    add_server("large", 850, 0);
    run_for(5);
    machine.signals_fail = true;
    run_for(300);
    assert_evicted("");
    assert_true(eviction_conditions(machine.eviction)[NODE_MEMORY_PRESSURE]);
    machine.signals_fail = false;
    run_for(2);
    assert_evicted("large ");
}

FACT(a_hung_scan_of_one_pod_does_not_protect_the_others)
{
    add_pod("hung", "server:1", "'priority':10,", STORAGE_LIMIT)->scan = HANGS;
    struct load *limited = add_pod("limited", "server:1", "", STORAGE_LIMIT);
    struct load *writer = add_server("writer", 0, 0);
    limited->disk = 51;
    run_for(60);
    assert_evicted("limited ");
    writer->disk = 950;
    run_for(10);
    assert_evicted("limited writer ");
    assert_int_equal(list_len(&machine.replies), 1);
}

FACT(several_hung_scans_do_not_protect_the_others)
{
    static const char *const hung[] = { "first", "second", "third" };

    for (size_t i = 0; i < ARRAY_LEN(hung); i++)
        add_pod(hung[i], "server:1", "", STORAGE_LIMIT)->scan = HANGS;
    struct load *limited = add_pod("limited", "server:1", "", STORAGE_LIMIT);
    run_for(300);
    limited->disk = 51;
    run_for(60);
    assert_evicted("limited ");
    assert_int_equal(list_len(&machine.replies), ARRAY_LEN(hung));
}

FACT(a_scan_that_ends_after_its_deadline_still_enforces_the_limit)
{
    struct load *slow = add_pod("slow", "server:1", "", STORAGE_LIMIT);
    slow->scan = HANGS;
    slow->disk = 51;
    run_for(300);
    assert_evicted("");
    loop_timer_start(&list_entry(machine.replies.next, struct reply, node)->timer, 0);
    run_for(1);
    assert_evicted("slow ");
}

FACT(a_pod_above_its_own_limit_is_evicted_before_any_other)
{
    struct load *limited = add_pod("limited", "server:1", "'priority':10,", STORAGE_LIMIT);
    add_server("other", 0, 700);
    limited->disk = 250;
    run_for(60);
    assert_evicted("limited ");
}

FACT(a_pending_resize_does_not_protect_a_pod)
{
    static const struct k8s_resource huge = { "memory", { .whole = INT64_C(1) << 50, .has = true } };
    static const struct k8s_resource amounts[] = { { "memory", { .whole = CAPACITY, .has = true } },
                                                   { "pods", { .whole = 10, .has = true } } };
    static const struct k8s_resource_list allocatable = { amounts, ARRAY_LEN(amounts) };

    world.settings.node.allocatable = &allocatable;
    add_server("small", 10, 0);
    struct load *large = add_pod("large", "server:1", "", "'resources':{'requests':{'memory':'1'}},");
    world_set_resources(&world, large->uid, "c", &(struct k8s_resource_requirements){ .requests = { &huge, 1 } });
    run_for(2);
    large->memory = 950;
    run_for(5);
    assert_evicted("large ");
}

FACT(notifications_of_the_kernel_cause_checks_at_a_bounded_rate)
{
    run_for(1);
    machine.checks = 0;
    for (int i = 0; i < 500; i++) {
        machine.low_memory(machine.eviction);
        sim_run_for(world.loop, 1);
    }
    assert_in_range(machine.checks, 9, 11);
}

FACT(an_eviction_measures_each_pod_once)
{
    static char names[50][8];

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        (void)snprintf(names[i], sizeof(names[i]), "p%zu", i);
        add_server(names[i], 0, 1);
    }
    assert_int_equal(machine.measurements, 0);
    machine.pods[17].disk = 900;
    run_for(60);
    assert_evicted("p17 ");
    assert_int_equal(machine.measurements, ARRAY_LEN(names));
}
