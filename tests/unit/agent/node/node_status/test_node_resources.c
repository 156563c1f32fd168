/* SPDX-License-Identifier: Apache-2.0 */
#include "node_private.h"

#include "fact.h"

static char *text(const struct k8s_resource_list *l)
{
    struct buf b = BUF_INIT(10000);
    for (size_t i = 0; i < l->len; i++) {
        char q[K8S_QUANTITY_TEXT_BYTES];
        buf_printf(&b, "%s=%s ", l->items[i].name, k8s_quantity_print(&l->items[i].quantity, q));
    }
    return buf_take(&b);
}

FACT(reserved_resources_are_not_allocatable)
{
    struct config_pair kube[] = { { (char[]){ "cpu" }, (char[]){ "250m" } },
                                  { (char[]){ "memory" }, (char[]){ "1Gi" } } };
    struct config_pair sys[] = { { (char[]){ "memory" }, (char[]){ "1Gi" } } };
    struct config_pair hard[] = { { (char[]){ "memory.available" }, (char[]){ "100Mi" } },
                                  { (char[]){ "nodefs.available" }, (char[]){ "10%" } } };
    const struct config config = {
        .max_pods = 110, .kube_reserved = { kube, 2 }, .system_reserved = { sys, 1 }, .eviction_hard = { hard, 2 }
    };
    const struct machine_facts facts = {
        .cpus = 2,
        .memory_bytes = 24684084ll * 1024,
        .hugepages_bytes = 4 << 20,
        .hugepages.bytes = { [RT_HUGEPAGE_2MB] = 4 << 20, [RT_HUGEPAGE_512MB] = RT_HUGEPAGES_NONE },
        .nodefs_bytes = 1000 * 1024
    };
    struct k8s_resource_list capacity, allocatable;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    node_resources(&facts, &config, NULL, NULL, arena, &capacity, &allocatable);
    AUTO(free) char *a = text(&capacity);
    AUTO(free) char *b = text(&allocatable);
    assert_string_equal(
        a, "cpu=2 ephemeral-storage=1000Ki hugepages-2Mi=4Mi hugepages-512Mi=0 memory=24684084Ki pods=110 ");
    assert_string_equal(
        b, "cpu=1750m ephemeral-storage=900Ki hugepages-2Mi=4Mi hugepages-512Mi=0 memory=22480436Ki pods=110 ");
}

FACT(all_pods_together_get_what_is_not_reserved)
{
    struct config_pair kube[] = { { (char[]){ "cpu" }, (char[]){ "500m" } },
                                  { (char[]){ "memory" }, (char[]){ "1Gi" } } };
    struct config_pair sys[] = { { (char[]){ "memory" }, (char[]){ "1Gi" } },
                                 { (char[]){ "pid" }, (char[]){ "100" } } };
    struct config_pair hard[] = { { (char[]){ "memory.available" }, (char[]){ "100Mi" } } };
    char *pods[] = { (char[]){ "pods" }, NULL };
    struct config config = { .kube_reserved = { kube, 2 },
                             .system_reserved = { sys, 2 },
                             .eviction_hard = { hard, 1 },
                             .enforce_node_allocatable = pods };
    const struct machine_facts facts = {
        .cpus = 2, .memory_bytes = 8ll << 30, .hugepages.bytes[RT_HUGEPAGE_2MB] = RT_HUGEPAGES_NONE, .pids = 1000
    };
    struct rt_resources limits = node_pods_limits(&facts, &config);
    assert_int_equal(limits.cpu_shares, 1536);
    assert_int_equal(limits.memory_bytes, 6ll << 30); /* the thresholds of eviction are within */
    assert_int_equal(limits.pids, 900);
    assert_int_equal(limits.hugepages.bytes[RT_HUGEPAGE_2MB], RT_HUGEPAGES_NONE);
    assert_int_equal(limits.hugepages.bytes[RT_HUGEPAGE_1GB], 0);
    config.enforce_node_allocatable = NULL;
    limits = node_pods_limits(&facts, &config);
    assert_int_equal(limits.cpu_shares, 2048);
    assert_int_equal(limits.memory_bytes, 8ll << 30);
    assert_int_equal(limits.pids, 1000);

    limits = node_reserved_limits(&config.kube_reserved, false);
    assert_int_equal(limits.cpu_shares, 512);
    assert_int_equal(limits.memory_bytes, 1 << 30);
    assert_int_equal(limits.pids, 0);
    limits = node_reserved_limits(&config.system_reserved, true);
    assert_int_equal(limits.cpu_shares, 0);
    assert_int_equal(limits.memory_bytes, 0);
}

FACT(huge_pages_can_be_reserved)
{
    struct config_pair kube[] = { { (char[]){ "hugepages-2Mi" }, (char[]){ "2Mi" } },
                                  { (char[]){ "hugepages-1Gi" }, (char[]){ "0" } } };
    struct config_pair sys[] = { { (char[]){ "hugepages-2Mi" }, (char[]){ "4Mi" } },
                                 { (char[]){ "hugepages-1Gi" }, (char[]){ "1Gi" } } };
    char *pods[] = { (char[]){ "pods" }, NULL };
    struct config config = { .kube_reserved = { kube, 2 },
                             .system_reserved = { sys, 1 },
                             .enforce_node_allocatable = pods };
    struct machine_facts facts = { .memory_bytes = 1 << 30,
                                   .hugepages_bytes = 8 << 20,
                                   .hugepages.bytes[RT_HUGEPAGE_2MB] = 8 << 20 };
    struct k8s_resource_list capacity, allocatable;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    struct err err = ERR_INIT;

    assert_int_equal(node_resources_check(&facts, &config, &err), 0);
    node_resources(&facts, &config, NULL, NULL, arena, &capacity, &allocatable);
    AUTO(free) char *shown = text(&allocatable);
    assert_string_equal(shown, "cpu=0 ephemeral-storage=0 hugepages-2Mi=2Mi memory=1016Mi pods=0 ");
    assert_int_equal(node_pods_limits(&facts, &config).hugepages.bytes[RT_HUGEPAGE_2MB], 2 << 20);
    assert_int_equal(node_reserved_limits(&config.system_reserved, false).hugepages.bytes[RT_HUGEPAGE_2MB], 4 << 20);
    assert_int_equal(node_reserved_limits(&config.system_reserved, true).hugepages.bytes[RT_HUGEPAGE_2MB], 0);

    facts.hugepages.bytes[RT_HUGEPAGE_2MB] = 6 << 20;
    assert_int_equal(node_pods_limits(&facts, &config).hugepages.bytes[RT_HUGEPAGE_2MB], RT_HUGEPAGES_NONE);

    config.system_reserved.len = 2;
    assert_int_equal(node_resources_check(&facts, &config, &err), -EINVAL);
    assert_non_null(strstr(err.msg, "\"hugepages-1Gi\" has a reservation of 1Gi but capacity of 0."));
}

FACT(more_reserved_than_there_is_ends_the_start)
{
    struct config_pair kube[] = { { (char[]){ "cpu" }, (char[]){ "1500m" } },
                                  { (char[]){ "memory" }, (char[]){ "999Gi" } } };
    struct config_pair sys[] = { { (char[]){ "cpu" }, (char[]){ "1" } } };
    struct config_pair hard[] = { { (char[]){ "memory.available" }, (char[]){ "1Gi" } },
                                  { (char[]){ "nodefs.available" }, (char[]){ "100%" } } };
    struct config config = {
        .max_pods = 110, .kube_reserved = { kube, 2 }, .system_reserved = { sys, 1 }, .eviction_hard = { hard, 2 }
    };
    const struct machine_facts facts = { .cpus = 2, .memory_bytes = 8ll << 30, .nodefs_bytes = 1000 };
    struct err err = ERR_INIT;
    assert_int_equal(node_resources_check(&facts, &config, &err), -EINVAL);
    assert_string_equal(
        err.msg,
        "invalid Node Allocatable configuration. Resource \"cpu\" has a reservation of 2500m but capacity of 2. Expected "
        "capacity >= reservation. Resource \"memory\" has a reservation of 1000Gi but capacity of 8Gi. Expected capacity "
        ">= reservation.");
    config.system_reserved.len = 0;
    config.kube_reserved.len = 1;
    assert_int_equal(node_resources_check(&facts, &config, &err), 0);
}

FACT(resources_of_others_stay_and_none_is_negative)
{
    struct config_pair kube[] = { { (char[]){ "memory" }, (char[]){ "99Gi" } },
                                  { (char[]){ "cpu" }, (char[]){ "x" } } };
    const struct config config = { .max_pods = 5, .kube_reserved = { kube, 2 } };
    const struct machine_facts facts = { .cpus = 1, .memory_bytes = 1 << 30, .nodefs_bytes = 1 << 30 };
    const struct k8s_resource foreign[] = { { "cpu", k8s_quantity_from_value(999, K8S_DECIMAL_SI) },
                                            { "example.com/thing", k8s_quantity_from_value(3, K8S_DECIMAL_SI) },
                                            { "zzz.com/x", k8s_quantity_from_value(1, K8S_DECIMAL_SI) } };
    const struct k8s_resource_list before = { foreign, 3 };
    struct k8s_resource_list capacity, allocatable;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    node_resources(&facts, &config, &before, &before, arena, &capacity, &allocatable);
    AUTO(free) char *a = text(&capacity);
    AUTO(free) char *b = text(&allocatable);
    assert_string_equal(a, "cpu=1 ephemeral-storage=1Gi example.com/thing=3 memory=1Gi pods=5 zzz.com/x=1 ");
    assert_string_equal(b, "cpu=1 ephemeral-storage=1Gi example.com/thing=3 memory=0 pods=5 zzz.com/x=1 ");
}

FACT(pods_are_limited_by_node_and_by_cpu)
{
    static const struct {
        int64_t max_pods, per_core;
        const char *pods;
    } cases[] = { { 110, 0, "110" }, { 110, 10, "40" }, { 30, 10, "30" }, { 0, 10, "0" } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct config config = { .max_pods = cases[i].max_pods, .pods_per_core = cases[i].per_core };
        const struct machine_facts facts = { .cpus = 4, .memory_bytes = 1 << 30, .nodefs_bytes = 1 << 30 };
        AUTO(arena_unref) struct arena *arena = arena_new(100000);
        struct k8s_resource_list capacity, allocatable;
        node_resources(&facts, &config, NULL, NULL, arena, &capacity, &allocatable);
        AUTO(free) char *all = text(&capacity);
        AUTO(free) char *wanted = xasprintf("pods=%s", cases[i].pods);
        if (!strstr(all, wanted))
            fail_msg("%s is not in %s", wanted, all);
    }
}

FACT(a_stored_offer_stays_if_it_is_within_the_factor)
{
    const struct k8s_resource real[] = { { "cpu", k8s_quantity_from_value(2, K8S_DECIMAL_SI) },
                                         { "memory", k8s_quantity_from_value(1 << 30, K8S_BINARY_SI) } };
    const struct k8s_resource stored[] = { { "cpu", k8s_quantity_from_milli(6500, K8S_DECIMAL_SI) },
                                           { "memory", k8s_quantity_from_value(3ll << 30, K8S_BINARY_SI) } };
    static const char *const expected[] = { [2] = "cpu=2 memory=1Gi ", "cpu=2 memory=3Gi ", "cpu=6500m memory=3Gi " };
    AUTO(arena_unref) struct arena *arena = arena_new(100000);

    for (int64_t factor = 2; factor <= 4; factor++) {
        const struct k8s_resource_list list = node_with_stored_offer(
            &(struct k8s_resource_list){ real, 2 }, &(struct k8s_resource_list){ stored, 2 }, factor, arena);
        AUTO(free) char *shown = text(&list);

        assert_string_equal(shown, expected[factor]);
    }
}
