/* SPDX-License-Identifier: Apache-2.0 */
/* Other cpu and memory for pods that run, on a node with 4 cpus; what their groups weigh by that. */
#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "story.h"

static struct k8s_resource items[3];
static const struct k8s_resource_list allocatable = { items, 3 };

static void use_memory(uint64_t bytes)
{
    rt_fake_script(world.fake, "server:1",
                   &(struct rt_fake_script){ .present = true, .stats = { .memory_usage_bytes = bytes } });
}

static void setup(void)
{
    items[0] = (struct k8s_resource){ "cpu", k8s_quantity_from_value(4, K8S_DECIMAL_SI) };
    items[1] = (struct k8s_resource){ "memory", k8s_quantity_from_value(GIB, K8S_BINARY_SI) };
    items[2] = (struct k8s_resource){ "pods", k8s_quantity_from_value(110, K8S_DECIMAL_SI) };
    story_setup();
    world.settings.node.allocatable = &allocatable;
    world.settings.all_pods.cpu_shares = 4096;
    use_memory(10 * MIB);
}
EACH_FACT(setup, story_teardown);

static const char *pod_of_1_cpu(const char *name, const char *more)
{
    AUTO(free)
    char *json = xasprintf("{\"metadata\":{\"name\":\"%s\",\"generation\":1},\"spec\":{\"restartPolicy\":\"OnFailure\","
                           "\"containers\":[{\"name\":\"c\",\"image\":\"server:1\",%s\"resources\":{\"limits\":{"
                           "\"cpu\":\"1\",\"memory\":\"64Mi\"},\"requests\":{\"cpu\":\"1\"}}}]}}",
                           name, more);
    const char *uid = world_create(&world, json);
    sim_run_for(world.loop, 2000);
    rt_fake_journal_clear(world.fake);
    return uid;
}

static void resize(const char *uid, int64_t cpu, int64_t memory_bytes)
{
    struct k8s_resource request = { "cpu", k8s_quantity_from_value(cpu, K8S_DECIMAL_SI) };
    struct k8s_resource limits[] = { request, { "memory", k8s_quantity_from_value(memory_bytes, K8S_BINARY_SI) } };
    world_set_resources(&world, uid, "c",
                        &(struct k8s_resource_requirements){ .limits = { limits, 2 }, .requests = { &request, 1 } });
    sim_run_for(world.loop, 1500);
}

static const char *journal(void)
{
    static char text[512];
    size_t len = 0;
    const char *line;
    for (size_t i = 0; (line = rt_fake_journal(world.fake, i)); i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s", i ? ", " : "", line);
    text[len] = '\0';
    return text;
}

static const struct k8s_pod_condition *condition(const char *uid, const char *type)
{
    const struct k8s_pod_status *s = world_status(&world, uid);
    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, type))
            return &s->conditions.items[i];
    return NULL;
}

/* Whether the status says that the container has so much, and was allocated so much. */
static bool has_cpus(const char *uid, int64_t in_force, int64_t allocated)
{
    const struct k8s_container_status *c = world_container(&world, uid, "c");
    return k8s_quantity_value(k8s_resource_list_get(&c->resources->limits, "cpu")) == in_force &&
           k8s_quantity_value(k8s_resource_list_get(&c->allocated_resources, "cpu")) == allocated;
}

FACT(the_group_of_the_pod_grows_first_and_shrinks_last)
{
    const char *uid = pod_of_1_cpu("p", "");
    assert_true(has_cpus(uid, 1, 1));
    resize(uid, 2, 128 * MIB);
    assert_string_equal(journal(), "sandbox.update p, update c, sandbox.update p, update c");
    assert_true(has_cpus(uid, 2, 2));
    assert_null(condition(uid, "PodResizeInProgress"));
    assert_true(world_saw_event(&world, "p/ ResizeStarted Pod resize started: {\"containers\":[{\"name\":\"c\","));
    assert_true(world_saw_event(&world, "p/ ResizeCompleted Pod resize completed: "));
    rt_fake_journal_clear(world.fake);
    resize(uid, 1, 32 * MIB);
    assert_string_equal(journal(), "update c, sandbox.update p, update c, sandbox.update p");
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 0);
}

FACT(limits_of_the_whole_pod_change_with_those_of_containers_that_have_none)
{
    struct k8s_resource more[] = { { "cpu", k8s_quantity_from_value(2, K8S_DECIMAL_SI) },
                                   { "memory", k8s_quantity_from_value(128 * MIB, K8S_BINARY_SI) } };
    const struct k8s_resource_requirements wish = { .limits = { more, 2 }, .requests = { more, 2 } };
    const char *uid = world_create(
        &world, "{\"metadata\":{\"name\":\"p\",\"generation\":1},\"spec\":{\"resources\":{"
                "\"limits\":{\"cpu\":\"1\",\"memory\":\"64Mi\"},\"requests\":{\"cpu\":\"1\",\"memory\":\"64Mi\"}},"
                "\"containers\":[{\"name\":\"none\",\"image\":\"server:1\"},{\"name\":\"anew\","
                "\"image\":\"server:1\",\"resizePolicy\":[{\"resourceName\":\"cpu\","
                "\"restartPolicy\":\"RestartContainer\"}]},{\"name\":\"own\",\"image\":\"server:1\","
                "\"resources\":{\"requests\":{\"cpu\":\"1\"},\"limits\":{\"cpu\":\"1\",\"memory\":\"64Mi\"}}}]}}");
    sim_run_for(world.loop, 2000);
    rt_fake_journal_clear(world.fake);
    world_set_resources(&world, uid, NULL, &wish);
    sim_run_for(world.loop, 1500);
    assert_string_equal(journal(), "stop anew, sandbox.update p, update none, sandbox.update p, update none, "
                                   "create anew#1, start anew");
    assert_int_equal(world_container(&world, uid, "anew")->restart_count, 1);
    assert_int_equal(world_container(&world, uid, "none")->restart_count, 0);
    const struct k8s_pod_status *s = world_status(&world, uid);
    assert_int_equal(k8s_quantity_value(k8s_resource_list_get(&s->resources->limits, "cpu")), 2);
    assert_int_equal(k8s_quantity_value(k8s_resource_list_get(&s->allocated_resources, "memory")), 128 * MIB);
}

FACT(a_wish_that_does_not_fit_waits_for_room)
{
    const char *other = pod_of_1_cpu("other", ""), *uid = pod_of_1_cpu("p", "");
    resize(uid, 4, 64 * MIB);
    const struct k8s_pod_condition *c = condition(uid, "PodResizePending");
    assert_non_null(c);
    assert_string_equal(c->reason, "Deferred");
    assert_string_equal(c->message,
                        "Node didn't have enough resource: cpu, requested: 4000, used: 1000, capacity: 4000");
    assert_true(has_cpus(uid, 1, 1));
    assert_string_equal(journal(), "");
    assert_int_equal(world_count_events(&world, "ResizeDeferred Pod resize OutOfcpu: {"), 1);
    world_kill_agent(&world); /* what was allocated is remembered */
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
    assert_true(has_cpus(uid, 1, 1));
    assert_non_null(condition(uid, "PodResizePending"));
    world_delete(&world, other, 1);
    sim_run_for(world.loop, 5000);
    assert_true(has_cpus(uid, 4, 4));
    assert_null(condition(uid, "PodResizePending"));
}

FACT(a_resize_beyond_the_node_is_infeasible)
{
    const char *uid = pod_of_1_cpu("p", "");
    (void)pod_of_1_cpu("other", "");
    resize(uid, 5, 64 * MIB);
    assert_string_equal(condition(uid, "PodResizePending")->reason, "Infeasible");
    assert_string_equal(condition(uid, "PodResizePending")->message,
                        "Node didn't have enough capacity: cpu, requested: 5000, capacity: 4000");
    assert_int_equal(world_count_events(&world, "ResizeInfeasible Pod resize Infeasible: {"), 1);
    resize(uid, 4, 64 * MIB);
    assert_string_equal(condition(uid, "PodResizePending")->reason, "Deferred");

    struct k8s_resource memory = { "memory", k8s_quantity_from_value(2 * GIB, K8S_BINARY_SI) };
    world_set_resources(&world, uid, "c", &(struct k8s_resource_requirements){ .requests = { &memory, 1 } });
    sim_run_for(world.loop, 1500);
    assert_string_equal(condition(uid, "PodResizePending")->reason, "Infeasible");
    assert_string_equal(journal(), "");
}

FACT(a_wish_that_is_taken_back_leaves_nothing)
{
    const char *uid = pod_of_1_cpu("p", "");
    resize(uid, 5, 64 * MIB);
    assert_non_null(condition(uid, "PodResizePending"));
    resize(uid, 1, 64 * MIB);
    assert_null(condition(uid, "PodResizePending"));
    assert_string_equal(journal(), "");
}

FACT(a_limit_below_what_is_used_changes_nothing_until_less_is_used)
{
    const char *uid = pod_of_1_cpu("p", "");
    use_memory(48 * MIB);
    resize(uid, 2, 32 * MIB);
    const struct k8s_pod_condition *c = condition(uid, "PodResizeInProgress");
    assert_non_null(c);
    assert_string_equal(c->reason, "Error");
    assert_string_equal(
        c->message, "cannot decrease memory limits: [attempting to set container \"c\" memory limit (33554432) below "
                    "current usage (50331648), attempting to set pod memory limit (33554432) below current usage "
                    "(50331648)]");
    assert_true(has_cpus(uid, 1, 2));
    assert_string_equal(journal(), "");
    assert_int_equal(world_count_events(&world, "ResizeError Pod resize error: {"), 1);
    use_memory(10 * MIB);
    sim_run_for(world.loop, 70 * 1000);
    assert_null(condition(uid, "PodResizeInProgress"));
    assert_true(has_cpus(uid, 2, 2));
}

static uint64_t pod_working_set;

static uint64_t measure_pod(struct pod_meter *m, const struct rt_sandbox *sandbox)
{
    (void)m, (void)sandbox;
    return pod_working_set;
}

static int64_t memory_request(const struct k8s_resource_requirements *r)
{
    return k8s_quantity_value(k8s_resource_list_get(&r->requests, "memory"));
}

static void set_requests_and_limits(const char *uid, int64_t cpu, int64_t memory_bytes)
{
    const struct k8s_resource both[] = { { "cpu", k8s_quantity_from_value(cpu, K8S_DECIMAL_SI) },
                                         { "memory", k8s_quantity_from_value(memory_bytes, K8S_BINARY_SI) } };
    world_set_resources(&world, uid, "c",
                        &(struct k8s_resource_requirements){ .limits = { both, 2 }, .requests = { both, 2 } });
    sim_run_for(world.loop, 1500);
}

FACT(a_shrink_below_the_usage_of_the_pods_cgroup_releases_nothing_until_it_is_applied)
{
    static struct pod_meter meter = { .working_set = measure_pod };
    const char *uid = pod_of_1_cpu("p", ""), *other = pod_of_1_cpu("other", "");
    world.providers.meter = &meter;
    pod_working_set = 48 * MIB;
    set_requests_and_limits(uid, 3, 64 * MIB);
    set_requests_and_limits(uid, 1, 32 * MIB);
    resize(other, 3, 64 * MIB);
    world_kill_agent(&world);
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
    assert_string_equal(condition(uid, "PodResizeInProgress")->message,
                        "cannot decrease memory limits: attempting to set pod memory limit (33554432) below current "
                        "usage (50331648)");
    assert_int_equal(memory_request(world_container(&world, uid, "c")->resources), 64 * MIB);
    assert_int_equal(memory_request(world_status(&world, uid)->resources), 64 * MIB);
    assert_true(has_cpus(other, 1, 1));
    pod_working_set = 10 * MIB;
    sim_run_for(world.loop, 70 * 1000);
    assert_int_equal(memory_request(world_container(&world, uid, "c")->resources), 32 * MIB);
    assert_int_equal(memory_request(world_status(&world, uid)->resources), 32 * MIB);
    assert_true(has_cpus(other, 3, 3));
}

FACT(a_critical_pod_preempts_in_order_to_grow)
{
    const char *victim = pod_of_1_cpu("victim", "");
    const char *uid = world_create(&world, "{'metadata':{'name':'p','generation':1},'spec':{'priority':2000000000,"
                                           "'containers':[{'name':'c','image':'server:1','resources':{'limits':{"
                                           "'cpu':'1','memory':'64Mi'}}}]}}");
    sim_run_for(world.loop, 2000);
    resize(uid, 4, 64 * MIB);
    assert_string_equal(world_status(&world, victim)->reason, "Preempting");
    assert_true(has_cpus(uid, 4, 4));
    assert_null(condition(uid, "PodResizePending"));
}

FACT(a_resize_during_the_post_start_hook_restarts_the_container_unless_it_is_reverted)
{
    static const char more[] = "'resizePolicy':[{'resourceName':'cpu','restartPolicy':'RestartContainer'}],"
                               "'lifecycle':{'postStart':{'sleep':{'seconds':20}}},";
    const char *resized = pod_of_1_cpu("resized", more), *reverted = pod_of_1_cpu("reverted", more);
    resize(resized, 2, 64 * MIB);
    resize(reverted, 2, 64 * MIB);
    resize(reverted, 1, 64 * MIB);
    sim_run_for(world.loop, 120 * 1000);
    assert_int_equal(world_container(&world, resized, "c")->restart_count, 1);
    assert_true(has_cpus(resized, 2, 2));
    assert_int_equal(world_container(&world, reverted, "c")->restart_count, 0);
    assert_null(condition(reverted, "PodResizeInProgress"));
}

FACT(a_container_whose_policy_asks_for_it_is_started_anew)
{
    const char *uid =
        pod_of_1_cpu("p", "\"resizePolicy\":[{\"resourceName\":\"cpu\",\"restartPolicy\":\"RestartContainer\"}],");
    resize(uid, 1, 128 * MIB);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 0);
    resize(uid, 2, 128 * MIB);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 1);
    assert_true(has_cpus(uid, 2, 2));
    assert_true(world_saw_event(&world, "p/c Killing Container c resize requires restart"));
    sim_run_for(world.loop, 600 * 1000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 1);
}

/* ---- the groups that all pods lie in ---- */

static const char *burstable_pod(const char *name, const char *image, const char *cpu)
{
    AUTO(free)
    char *json = xasprintf("{\"metadata\":{\"name\":\"%s\",\"generation\":1},\"spec\":{\"restartPolicy\":\"Never\","
                           "\"containers\":[{\"name\":\"c\",\"image\":\"%s\",\"resources\":{\"requests\":{"
                           "\"cpu\":\"%s\"}}}]}}",
                           name, image, cpu);
    return world_create(&world, json);
}

static void ignore_answer(void *user, const struct err *err, const void *result)
{
    (void)user, (void)err, (void)result;
}

static void assert_weighs(const char *group, uint64_t cpu_shares)
{
    assert_int_equal(rt_fake_parent(world.fake, group).cpu_shares, cpu_shares);
}

FACT(the_group_of_burstable_pods_weighs_what_those_that_run_ask_for)
{
    rt_fake_script(world.fake, "job:1", &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 20000 });
    const char *stays = burstable_pod("stays", "server:1", "500m"), *goes = burstable_pod("goes", "server:1", "1");
    (void)burstable_pod("ends", "job:1", "2");
    (void)pod_of_1_cpu("guaranteed", "");
    assert_weighs("/kubepods", 4096);
    assert_weighs("/kubepods/besteffort", 2);
    assert_weighs("/kubepods/burstable", 3584);
    sim_run_for(world.loop, 30000);
    assert_weighs("/kubepods/burstable", 1536);
    world_delete(&world, goes, 1);
    sim_run_for(world.loop, 10000);
    assert_weighs("/kubepods/burstable", 512);
    struct k8s_resource request = { "cpu", k8s_quantity_from_value(3, K8S_DECIMAL_SI) };
    world_set_resources(&world, stays, "c", &(struct k8s_resource_requirements){ .requests = { &request, 1 } });
    sim_run_for(world.loop, 2000);
    assert_weighs("/kubepods/burstable", 3072);
}

FACT(an_agent_that_starts_weighs_the_groups_of_pods_that_run)
{
    const char *uid = burstable_pod("p", "server:1", "2");
    sim_run_for(world.loop, 2000);
    world_kill_agent(&world);
    struct rt_sandboxes *s = world.providers.runtime->sandboxes;
    const struct rt_resources other = { .cpu_shares = 1024 }; /* as an agent that knew nothing of it has left them */
    (void)s->ops->update_parent(s, "/kubepods/burstable", &other, &(struct rt_call){ .done = ignore_answer });
    sim_run_for(world.loop, 1000);
    assert_weighs("/kubepods/burstable", 1024);
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
    assert_weighs("/kubepods/burstable", 2048);
    world_delete(&world, uid, 1);
    sim_run_for(world.loop, 10000);
    assert_weighs("/kubepods/burstable", 2);
}
