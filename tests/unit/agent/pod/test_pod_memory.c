/* SPDX-License-Identifier: Apache-2.0 */
/* test_pod_memory.c - swap limits and memory QoS, on a node with 8 GiB of memory and 2 GiB of swap. */
#include "decide/memory.h"

#include "decide/resources.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define MI(n)                   ((int64_t)(n) << 20)
#define ONE(resources)          "'containers':[{'name':'a','resources':{" resources "}}]"
#define REQUEST(request)        "'requests':{'memory':'" request "'}"
#define BETWEEN(request, limit) REQUEST(request) ",'limits':{'memory':'" limit "'}"
#define GUARANTEED              "'limits':{'cpu':'1','memory':'1Gi'}"

static const struct compute_facts everything = { .memory_capacity_bytes = MI(8192),
                                                 .memory = { .cgroup_v2 = true,
                                                             .limited_swap = true,
                                                             .tiered_reservation = true,
                                                             .throttling_factor = 0.5,
                                                             .swap_capacity_bytes = MI(2048),
                                                             .allocatable_bytes = MI(6144),
                                                             .page_bytes = 4096 } };

static struct memory_controls of_container(const struct compute_facts *facts)
{
    const struct container_ref c = containers_at(scene.pod, 0);

    return container_compute(scene.pod, &c, facts).memory;
}

static void expect(const char *name, struct memory_controls got, struct memory_controls wanted)
{
    if (got.swap_bytes != wanted.swap_bytes || got.high_bytes != wanted.high_bytes ||
        got.min_bytes != wanted.min_bytes || got.low_bytes != wanted.low_bytes)
        fail_msg("%s: swap %lld, high %lld, min %lld, low %lld", name, (long long)got.swap_bytes,
                 (long long)got.high_bytes, (long long)got.min_bytes, (long long)got.low_bytes);
}

FACT(containers_and_pods_get_the_kubelets_values)
{
    static const struct {
        const char *name, *spec;
        struct memory_controls container, pod; /* swap, high, min, low */
    } cases[] = {
        { "best effort", ONE(""), { 0, MI(3072), 0, 0 }, { 0, 0, 0, 0 } },
        { "guaranteed", ONE(GUARANTEED), { 0, 0, MI(1024), 0 }, { 0, 0, MI(1024), 0 } },
        { "burstable", ONE(BETWEEN("1Gi", "2Gi")), { MI(256), MI(1536), 0, MI(1024) }, { 0, 0, 0, MI(1024) } },
        { "no limit", ONE(REQUEST("2Gi")), { MI(512), MI(4096), 0, MI(2048) }, { 0, 0, 0, MI(2048) } },
        { "request equals limit", ONE(BETWEEN("1Gi", "1Gi")), { 0, 0, 0, MI(1024) }, { 0, 0, 0, MI(1024) } },
        { "only CPU", ONE("'requests':{'cpu':'1'}"), { 0, MI(3072), 0, 0 }, { 0, 0, 0, 0 } },
        { "a request of zero", ONE(BETWEEN("0", "1Gi")), { 0, MI(512), 0, 0 }, { 0, 0, 0, 0 } },
        { "critical",
          "'priority':2000000000," ONE(BETWEEN("1Gi", "2Gi")),
          { 0, MI(1536), 0, MI(1024) },
          { 0, 0, 0, MI(1024) } },
        { "more than the node has", ONE(REQUEST("9Gi")), { 0, 0, 0, MI(9216) }, { 0, 0, 0, MI(9216) } },
        { "rounded down to pages", ONE(BETWEEN("10000", "30000")), { 2500, 16384, 0, 10000 }, { 0, 0, 0, 10000 } },
        { "no page above the request", ONE(BETWEEN("10000", "12000")), { 2500, 0, 0, 10000 }, { 0, 0, 0, 10000 } },
        { "overhead", "'overhead':{'memory':'1Mi'}," ONE(GUARANTEED), { 0, 0, MI(1024), 0 }, { 0, 0, MI(1025), 0 } },
        { "a pod-level limit",
          "'resources':{" BETWEEN("2Gi", "4Gi") "}," ONE(REQUEST("1Gi")),
          { MI(256), 0, 0, MI(1024) },
          { 0, MI(3072), 0, MI(2048) } },
        { "a pod-level request without any limit",
          "'resources':{" REQUEST("2Gi") "}," ONE(""),
          { 0, MI(3072), 0, 0 },
          { 0, 0, 0, MI(2048) } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        expect(cases[i].name, of_container(&everything), cases[i].container);
        expect(cases[i].name, pod_compute(scene.pod, &everything).memory, cases[i].pod);
    }
}

FACT(each_setting_has_only_its_own_effect_and_cgroup_v1_has_none)
{
    struct compute_facts facts = everything;

    scene_use("{'spec':{%s}}", ONE(BETWEEN("1Gi", "2Gi")));
    facts.memory.limited_swap = false;
    expect("NoSwap", of_container(&facts), (struct memory_controls){ 0, MI(1536), 0, MI(1024) });
    facts.memory.throttling_factor = 0;
    expect("no factor", of_container(&facts), (struct memory_controls){ 0, 0, 0, MI(1024) });
    facts.memory.tiered_reservation = false;
    expect("defaults", of_container(&facts), (struct memory_controls){ 0, 0, 0, 0 });
    facts = everything;
    facts.memory.cgroup_v2 = false;
    expect("v1", of_container(&facts), (struct memory_controls){ 0, 0, 0, 0 });
    expect("v1", pod_compute(scene.pod, &facts).memory, (struct memory_controls){ 0, 0, 0, 0 });
}

FACT(the_largest_limit_does_not_overflow)
{
    struct compute_facts facts = everything;

    facts.memory.throttling_factor = 1;
    scene_use("{'spec':{%s}}", ONE(BETWEEN("1", "9223372036854775807")));
    assert_int_equal(of_container(&facts).high_bytes, INT64_MAX - 4095);
}

FACT(an_update_names_only_what_differs)
{
    const struct rt_resources now = { .swap_bytes = 1, .memory_high_bytes = 2, .memory_min_bytes = -1 };
    struct rt_resources update = { .pids = 0 };

    assert_false(memory_controls_update(&now, &(struct memory_controls){ 1, 2, 0, 0 }, &update));
    assert_true(memory_controls_update(&now, &(struct memory_controls){ 1, 0, 0, 4 }, &update));
    assert_int_equal(update.swap_bytes, 0);
    assert_int_equal(update.memory_high_bytes, -1);
    assert_int_equal(update.memory_min_bytes, 0);
    assert_int_equal(update.memory_low_bytes, 4);
}

FACT(a_resize_may_not_change_the_request_of_a_container_that_swaps)
{
#define RESTARTING(resources)                                                                                  \
    "'containers':[{'name':'a','resizePolicy':[{'resourceName':'memory','restartPolicy':'RestartContainer'}]," \
    "'resources':{" resources "}}]"
    static const struct {
        const char *from, *to;
        bool affects_swap;
    } cases[] = {
        { ONE(BETWEEN("1Gi", "3Gi")), ONE(BETWEEN("2Gi", "3Gi")), true },
        { ONE(BETWEEN("1Gi", "2Gi")), ONE(BETWEEN("2Gi", "2Gi")), true },
        { ONE(BETWEEN("2Gi", "2Gi")), ONE(BETWEEN("1Gi", "2Gi")), true },
        { ONE(BETWEEN("1Gi", "1Gi")), ONE(BETWEEN("2Gi", "2Gi")), false },
        { ONE(BETWEEN("1Gi", "2Gi")), ONE(BETWEEN("1Gi", "3Gi")), false },
        { RESTARTING(BETWEEN("1Gi", "3Gi")), RESTARTING(BETWEEN("2Gi", "3Gi")), false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *json = xasprintf("{'spec':{%s}}", cases[i].to);
        AUTO(k8s_object_unref) struct k8s_object *to = fixture_pod(json);

        scene_use("{'spec':{%s}}", cases[i].from);
        if (memory_resize_affects_swap(scene.pod, POD(to), &everything.memory) != cases[i].affects_swap)
            fail_msg("case %zu", i);
        assert_false(memory_resize_affects_swap(scene.pod, POD(to), &(struct memory_policy){ .cgroup_v2 = true }));
    }
}
