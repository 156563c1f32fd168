/* SPDX-License-Identifier: Apache-2.0 */
/* Swap and memory QoS while pods start, are resized and end, on a node with 1 GiB of memory and 512 MiB of swap. */
#include "story.h"

static struct {
    int limits;
    int64_t min_bytes, low_bytes;
} reported;

static void count_limits(void *user, const struct err *err)
{
    (void)user, (void)err;
    reported.limits++;
}

static void remember_protection(void *user, int64_t min_bytes, int64_t low_bytes)
{
    (void)user;
    reported.min_bytes = min_bytes;
    reported.low_bytes = low_bytes;
}

static void setup(void)
{
    story_setup();
    world.settings.all_pods.cpu_shares = 4096;
    world.settings.compute.memory_capacity_bytes = GIB;
    world.settings.compute.memory = (struct memory_policy){ .cgroup_v2 = true,
                                                            .tiered_reservation = true,
                                                            .throttling_factor = 0.5,
                                                            .swap_capacity_bytes = 512 * MIB,
                                                            .allocatable_bytes = GIB,
                                                            .page_bytes = 4096 };
    memset(&reported, 0, sizeof(reported));
    pods_on_limited(world.pods, count_limits, NULL);
    pods_on_protected(world.pods, remember_protection, NULL);
}
EACH_FACT(setup, story_teardown);

static const char *start_pod(const char *name, const char *resources)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'%s','generation':1},'spec':{'containers':[{'name':'c',"
                           "'image':'server:1','resources':{%s}}]}}",
                           name, resources);
    const char *uid = world_create(&world, fact_json(json));

    sim_run_for(world.loop, 2000);
    return uid;
}

static const char *start_burstable_pod(void)
{
    return start_pod("burstable", "'requests':{'memory':'64Mi'},'limits':{'memory':'128Mi'}");
}

static void resize_memory(const char *uid, int64_t request_bytes, int64_t limit_bytes)
{
    const struct k8s_resource request = { "memory", k8s_quantity_from_value(request_bytes, K8S_BINARY_SI) };
    const struct k8s_resource limit = { "memory", k8s_quantity_from_value(limit_bytes, K8S_BINARY_SI) };

    world_set_resources(&world, uid, "c",
                        &(struct k8s_resource_requirements){ .limits = { &limit, 1 }, .requests = { &request, 1 } });
    sim_run_for(world.loop, 2000);
}

static const struct rt_sandbox *sandbox_of(const char *uid)
{
    struct rt_sandboxes *sandboxes = world.providers.runtime->sandboxes;
    const struct rt_sandbox_list list = sandboxes->ops->list(sandboxes, uid);

    assert_int_equal(list.len, 1);
    return &list.items[0];
}

static struct rt_resources container_resources(const char *uid)
{
    struct rt_containers *containers = world.providers.runtime->containers;
    const struct rt_container_list list = containers->ops->list(containers, uid);

    assert_int_equal(list.len, 1);
    return list.items[0]->resources;
}

FACT(the_qos_cgroups_cover_the_protection_of_their_pods)
{
    const char *burstable = start_burstable_pod();
    const int limits = reported.limits;

    (void)start_pod("guaranteed", "'limits':{'cpu':'1','memory':'32Mi'}");
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods").memory_min_bytes, 96 * MIB);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods").memory_low_bytes, 64 * MIB);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods/burstable").memory_low_bytes, 64 * MIB);
    assert_int_equal(reported.low_bytes, 64 * MIB);
    world_delete(&world, burstable, 1);
    sim_run_for(world.loop, 10000);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods").memory_min_bytes, 32 * MIB);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods/burstable").memory_low_bytes, -1);
    assert_int_equal(reported.min_bytes, 32 * MIB);
    assert_int_equal(reported.low_bytes, 0);
    assert_int_equal(reported.limits, limits); /* Each report would be an event. */
}

FACT(an_agent_without_the_policy_removes_the_protection_of_the_qos_cgroups)
{
    (void)start_burstable_pod();
    world_kill_agent(&world);
    world.settings.compute.memory.tiered_reservation = false;
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods").memory_min_bytes, -1);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods/burstable").memory_low_bytes, -1);
}

FACT(a_new_request_alone_changes_throttling_and_protection)
{
    const char *uid = start_burstable_pod();

    assert_int_equal(container_resources(uid).memory_high_bytes, 96 * MIB);
    resize_memory(uid, 96 * MIB, 128 * MIB);
    assert_int_equal(container_resources(uid).memory_high_bytes, 112 * MIB);
    assert_int_equal(container_resources(uid).memory_low_bytes, 96 * MIB);
    assert_int_equal(sandbox_of(uid)->resources.memory_low_bytes, 96 * MIB);
    assert_int_equal(rt_fake_parent(world.fake, "/kubepods/burstable").memory_low_bytes, 96 * MIB);
    resize_memory(uid, 128 * MIB, 128 * MIB);
    assert_int_equal(container_resources(uid).memory_high_bytes, -1);
}

FACT(a_container_with_swap_keeps_its_request_but_may_change_its_limit)
{
    world.settings.compute.memory.limited_swap = true;
    const char *uid = start_burstable_pod();

    assert_int_equal(container_resources(uid).swap_bytes, 32 * MIB);
    resize_memory(uid, 96 * MIB, 128 * MIB);
    assert_true(world_saw_event(&world, "burstable/ ResizeInfeasible Pod resize Infeasible: "));
    assert_int_equal(container_resources(uid).memory_low_bytes, 64 * MIB);
    resize_memory(uid, 64 * MIB, 256 * MIB);
    assert_int_equal(container_resources(uid).memory_bytes, 256 * MIB);
    assert_int_equal(container_resources(uid).swap_bytes, 32 * MIB);
}

FACT(a_new_request_of_a_container_with_swap_is_infeasible_also_on_a_full_node)
{
    const struct k8s_resource items[] = { { "memory", k8s_quantity_from_value(160 * MIB, K8S_BINARY_SI) },
                                          { "pods", k8s_quantity_from_value(10, K8S_DECIMAL_SI) } };
    const struct k8s_resource_list allocatable = { items, ARRAY_LEN(items) };

    world.settings.node.allocatable = &allocatable;
    world.settings.compute.memory.limited_swap = true;
    const char *uid = start_burstable_pod();

    (void)start_pod("neighbour", "'requests':{'memory':'96Mi'}");
    resize_memory(uid, 96 * MIB, 128 * MIB);
    assert_true(world_saw_event(&world, "burstable/ ResizeInfeasible Pod resize Infeasible: "));
    world.settings.node.allocatable = NULL;
}
