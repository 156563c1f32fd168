/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/resources.h"

#include "decide/storage.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

FACT(classes_of_service)
{
    static const struct {
        const char *name, *spec;
        enum qos qos;
    } cases[] = {
        { "nothing", "'containers':[{'name':'a'}]", QOS_BEST_EFFORT },
        { "limits equal requests",
          "'containers':[{'name':'a','resources':{'requests':{'cpu':'1','memory':'1Gi'},"
          "'limits':{'cpu':'1000m','memory':'1Gi'}}}]",
          QOS_GUARANTEED },
        { "limits alone", "'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}}]",
          QOS_GUARANTEED },
        { "only memory",
          "'containers':[{'name':'a','resources':{'requests':{'memory':'1Gi'},'limits':{'memory':'1Gi'}}}]",
          QOS_BURSTABLE },
        { "requests below limits",
          "'containers':[{'name':'a','resources':{'requests':{'cpu':'1','memory':'1Gi'},"
          "'limits':{'cpu':'2','memory':'1Gi'}}}]",
          QOS_BURSTABLE },
        { "one has, one has not",
          "'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}},{'name':'b'}]", QOS_BURSTABLE },
        { "an init container counts",
          "'initContainers':[{'name':'i','resources':{'requests':{'cpu':'1'}}}],'containers':[{'name':'a'}]",
          QOS_BURSTABLE },
        { "resources of the whole pod that set nothing",
          "'resources':{},'containers':[{'name':'a','resources':{'requests':{'cpu':'1'}}}]", QOS_BURSTABLE },
        { "resources of the whole pod", "'resources':{'limits':{'cpu':'1','memory':'1Gi'}},'containers':[{'name':'a'}]",
          QOS_GUARANTEED },
        { "storage does not count", "'containers':[{'name':'a','resources':{'requests':{'ephemeral-storage':'1Gi'}}}]",
          QOS_BEST_EFFORT },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        if (pod_qos(scene.pod) != cases[i].qos)
            fail_msg("%s: %s", cases[i].name, qos_name(pod_qos(scene.pod)));
    }
}

FACT(effective_requests_follow_the_sidecar_rule)
{
    /* init 500m, sidecar 200m, init 900m beside the sidecar, then sidecar + mains */
    scene_use("{'spec':{'overhead':{'cpu':'50m'},'initContainers':["
              "{'name':'i1','resources':{'requests':{'cpu':'500m'}}},"
              "{'name':'s','restartPolicy':'Always','resources':{'requests':{'cpu':'200m'}}},"
              "{'name':'i2','resources':{'requests':{'cpu':'900m'}}}],"
              "'containers':[{'name':'a','resources':{'requests':{'cpu':'300m'}}},"
              "{'name':'b','resources':{'limits':{'cpu':'400m'}}}]}}");
    assert_int_equal(pod_request(scene.pod, "cpu"), 1100 + 50); /* 200 + 900 > 200 + 300 + 400 */
    assert_int_equal(pod_request(scene.pod, "memory"), 0);
}

FACT(shares_and_quotas)
{
    static const struct {
        int64_t milli;
        uint64_t shares;
        int64_t quota_us;
    } cases[] = { { 0, 2, -1 },        { 1, 2, 1000 },         { 10, 10, 1000 },       { 100, 102, 10000 },
                  { 250, 256, 25000 }, { 1000, 1024, 100000 }, { 2500, 2560, 250000 }, { 1000000, 262144, 100000000 } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(rt_cpu_shares(cases[i].milli), cases[i].shares);
        assert_int_equal(cpu_quota_from_milli(cases[i].milli, 100000), cases[i].quota_us);
    }
    assert_int_equal(cpu_quota_from_milli(500, 10000), 5000);
}

FACT(oom_scores)
{
    static const struct {
        const char *name, *spec;
        int adj;
    } cases[] = {
        { "best effort", "'containers':[{'name':'a'}]", 1000 },
        { "guaranteed", "'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}}]", -997 },
        { "a tenth", "'containers':[{'name':'a','resources':{'requests':{'memory':'1Gi'}}}]", 900 },
        { "nearly nothing", "'containers':[{'name':'a','resources':{'requests':{'cpu':'1'}}}]", 999 },
        { "everything", "'containers':[{'name':'a','resources':{'requests':{'memory':'10Gi'}}}]", 3 },
        { "critical", "'priorityClassName':'system-node-critical','containers':[{'name':'a'}]", -997 },
        { "its part of what the pod asks for as a whole",
          "'resources':{'requests':{'memory':'4Gi'}},'containers':[{'name':'a','resources':{'requests':{'memory':'1Gi'}}},"
          "{'name':'b'},{'name':'c'}]",
          800 },
        { "so has an init container",
          "'resources':{'requests':{'memory':'6Gi'}},'initContainers':[{'name':'i'}],"
          "'containers':[{'name':'a','resources':{'requests':{'memory':'2Gi'}}}]",
          800 },
        { "the pod asks for less than its containers",
          "'resources':{'requests':{'memory':'1Gi'}},'containers':[{'name':'a','resources':{'requests':{'memory':'2Gi'}}}]",
          800 },
    };
    struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        struct container_ref c = containers_at(scene.pod, 0);
        int adj = container_compute(scene.pod, &c, &facts).oom_score_adj;
        if (adj != cases[i].adj)
            fail_msg("%s: %d", cases[i].name, adj);
    }
}

FACT(the_oom_scores_of_a_virtual_node_are_relative_to_its_host)
{
    const struct compute_facts facts = { .memory_capacity_bytes = 1ll << 30, .host_memory_bytes = 10ll << 30 };

    scene_use("{'spec':{'containers':[{'name':'a','resources':{'requests':{'memory':'512Mi'}}}]}}");
    const struct container_ref c = containers_at(scene.pod, 0);
    assert_int_equal(container_compute(scene.pod, &c, &facts).oom_score_adj, 950);
}

FACT(a_container_without_a_limit_has_that_of_the_pod)
{
    static const struct {
        const char *name, *whole, *own;
        uint64_t shares;
        int64_t quota_us, memory_bytes;
    } cases[] = {
        { "nothing", "", "", 2, -1, -1 },
        { "nothing of its own", "'limits':{'cpu':'600m','memory':'128Mi'}", "", 614, 60000, 128 << 20 },
        { "what it asks for is its own", "'limits':{'cpu':'600m','memory':'128Mi'}", "'requests':{'cpu':'100m'}", 102,
          60000, 128 << 20 },
        { "one of two", "'limits':{'cpu':'600m','memory':'128Mi'}", "'limits':{'memory':'64Mi'}", 614, 60000,
          64 << 20 },
        { "0 is none", "'limits':{'cpu':'600m','memory':'128Mi'}", "'limits':{'memory':'0','cpu':'1'}", 1024, 100000,
          128 << 20 },
        { "requests of the pod are no container's", "'requests':{'cpu':'1','memory':'1Gi'}", "", 2, -1, -1 },
    };
    struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'resources':{%s},'containers':[{'name':'a','resources':{%s}}]}}", cases[i].whole,
                  cases[i].own);
        struct container_ref ref = containers_at(scene.pod, 0);
        struct compute c = container_compute(scene.pod, &ref, &facts);
        if (c.cpu_shares != cases[i].shares || c.cpu_quota_us != cases[i].quota_us ||
            c.memory_bytes != cases[i].memory_bytes)
            fail_msg("%s: %llu %lld %lld", cases[i].name, (unsigned long long)c.cpu_shares, (long long)c.cpu_quota_us,
                     (long long)c.memory_bytes);
    }
}

FACT(what_a_container_has_from_its_pod_is_reported_beside_what_it_asks_for)
{
    static const struct {
        const char *name, *own, *reported;
    } cases[] = {
        { "nothing", "", "{}" },
        { "one of two", "'limits':{'memory':'64Mi'},'requests':{'memory':'64Mi'}",
          "{'limits':{'cpu':'600m','memory':'64Mi'},'requests':{'cpu':'600m','memory':'64Mi'}}" },
        { "requests alone", "'requests':{'cpu':'50m'}", "{'requests':{'cpu':'50m'}}" },
        { "in their order", "'limits':{'a.b/c':'1','cpu':'200m','x.y/z':'1'}",
          "{'limits':{'a.b/c':'1','cpu':'200m','memory':'128Mi','x.y/z':'1'}}" },
    };
    struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use(
            "{'spec':{'resources':{'limits':{'cpu':'600m','memory':'128Mi'}},'containers':[{'name':'a','resources':{%s}}]}}",
            cases[i].own);
        struct container_ref ref = containers_at(scene.pod, 0);
        struct compute c = container_compute(scene.pod, &ref, &facts);
        const struct rt_resources real = { .cpu_shares = c.cpu_shares,
                                           .cpu_quota_us = c.cpu_quota_us,
                                           .cpu_period_us = c.cpu_period_us,
                                           .memory_bytes = c.memory_bytes };
        AUTO(buf_done) struct buf reported = BUF_INIT(1 << 16);
        const struct k8s_resource_requirements *r = resources_in_force(&ref.spec->resources, &real, 0, scene.arena);
        assert_non_null(r);
        assert_false(resources_differ(scene.pod, ref.spec, &real));
        assert_int_equal(json_encode(&k8s_resource_requirements_type, r, &reported), 0);
        for (char *t = reported.data; *t; t++)
            *t = *t == '"' ? '\'' : *t;
        if (!str_eq(buf_str(&reported), cases[i].reported))
            fail_msg("%s: %s", cases[i].name, buf_str(&reported));
    }
}

FACT(the_pod_has_a_limit_only_if_every_container_has)
{
    struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };
    AUTO(k8s_object_unref)
    struct k8s_object *both =
        fixture_pod("{'spec':{'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}},"
                    "{'name':'b','resources':{'limits':{'cpu':'500m','memory':'1Gi'}}}]}}");
    AUTO(k8s_object_unref)
    struct k8s_object *one = fixture_pod(
        "{'spec':{'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}},{'name':'b'}]}}");
    assert_int_equal(pod_compute(POD(both), &facts).memory_bytes, 2ll << 30);
    assert_int_equal(pod_compute(POD(both), &facts).cpu_quota_us, 150000);
    assert_int_equal(pod_compute(POD(one), &facts).memory_bytes, -1);
    assert_int_equal(pod_compute(POD(one), &facts).cpu_quota_us, -1);
    assert_int_equal(pod_compute(POD(one), &facts).cpu_shares, 1024);
}

FACT(overhead_counts_beside_what_containers_need)
{
#define OVERHEAD "'overhead':{'cpu':'250m','memory':'64Mi'},"
    static const struct {
        const char *name, *spec;
        int64_t cpu_milli, memory_bytes; /* requests */
        uint64_t shares;
        int64_t quota_us, limit_bytes;
    } cases[] = {
        { "guaranteed", OVERHEAD "'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}}]", 1250,
          (1ll << 30) + (64 << 20), 1280, 125000, (1ll << 30) + (64 << 20) },
        { "limits of the pod",
          OVERHEAD "'resources':{'limits':{'cpu':'1','memory':'1Gi'},'requests':{'cpu':'1','memory':'1Gi'}},"
                   "'containers':[{'name':'a'}]",
          1250, (1ll << 30) + (64 << 20), 1280, 125000, (1ll << 30) + (64 << 20) },
        { "without limits", OVERHEAD "'containers':[{'name':'a','resources':{'requests':{'cpu':'750m'}}}]", 1000,
          64 << 20, 1024, -1, -1 },
        { "best effort", OVERHEAD "'containers':[{'name':'a'}]", 250, 64 << 20, 2, -1,
          -1 }, /* counted, and still the least */
    };
    struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        struct compute c = pod_compute(scene.pod, &facts);
        if (pod_request(scene.pod, "cpu") != cases[i].cpu_milli ||
            pod_request(scene.pod, "memory") != cases[i].memory_bytes || c.cpu_shares != cases[i].shares ||
            c.cpu_quota_us != cases[i].quota_us || c.memory_bytes != cases[i].limit_bytes)
            fail_msg("%s: %lld %lld %llu %lld %lld", cases[i].name, (long long)pod_request(scene.pod, "cpu"),
                     (long long)pod_request(scene.pod, "memory"), (unsigned long long)c.cpu_shares,
                     (long long)c.cpu_quota_us, (long long)c.memory_bytes);
    }
}

FACT(a_pod_tells_the_sum_of_its_requests_and_the_limits_of_its_group)
{
    static const char none[] = "{'containers':[{'name':'a'}]}",
                      one[] = "{'containers':[{'name':'a','resources':{'requests':{'cpu':'100m','memory':'64Mi'},"
                              "'limits':{'memory':'64Mi'}}},{'name':'b','resources':{'requests':{'cpu':'1'}}}]}",
                      both[] = "{'overhead':{'cpu':'10m'},'containers':[{'name':'a','resources':{'requests':{'cpu':'1',"
                               "'ephemeral-storage':'1Gi'},'limits':{'cpu':'1'}}}]}";
    static const struct {
        const char *what, *phase, *spec;
        struct rt_resources group;
        const char *reported;
    } cases[] = {
        { "nothing", "Running", none, { .cpu_shares = 2 }, "{'resources':{}}" },
        { "before it runs, all limits",
          "Pending",
          one,
          { .pids = 0 },
          "{'allocatedResources':{'cpu':'1100m','memory':'64Mi'},"
          "'resources':{'limits':{'memory':'64Mi'},'requests':{'cpu':'1100m','memory':'64Mi'}}}" },
        { "then that of the group, which needs one of each",
          "Running",
          one,
          { .pids = 0 },
          "{'allocatedResources':{'cpu':'1100m','memory':'64Mi'},"
          "'resources':{'requests':{'cpu':'1100m','memory':'64Mi'}}}" },
        { "as it was written",
          "Pending",
          "{'resources':{'requests':{'memory':'10m'}},'containers':[{'name':'a'}]}",
          { .pids = 0 },
          "{'allocatedResources':{'memory':'10m'},'resources':{'requests':{'memory':'10m'}}}" },
        { "a limit of zero gets no overhead",
          "Pending",
          "{'overhead':{'cpu':'10m'},'containers':[{'name':'a','resources':{'limits':{'cpu':'0'}}}]}",
          { .pids = 0 },
          "{'allocatedResources':{'cpu':'10m'},'resources':{'limits':{'cpu':'0'},'requests':{'cpu':'10m'}}}" },
        { "what is not in force yet is not reported",
          "Running",
          both,
          { .cpu_quota_us = 51000, .cpu_period_us = 100000 },
          "{'allocatedResources':{'cpu':'1010m','ephemeral-storage':'1Gi'},"
          "'resources':{'limits':{'cpu':'510m'},'requests':{'cpu':'1010m'}}}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':%s,'status':{'phase':'%s'}}", cases[i].spec, cases[i].phase);
        AUTO(buf_done) struct buf reported = BUF_INIT(1 << 16);
        struct k8s_pod_status status = { .phase = NULL };
        assert_true(pod_resources(scene.pod, &cases[i].group, 0, scene.arena, &status));
        assert_int_equal(json_encode(&k8s_pod_status_type, &status, &reported), 0);
        for (char *c = reported.data; *c; c++)
            *c = *c == '"' ? '\'' : *c;
        if (!str_eq(buf_str(&reported), cases[i].reported))
            fail_msg("%s: %s", cases[i].what, buf_str(&reported));
    }
}

/* Stored records have these keys, so they must be read back. */
static void assert_hugepages(struct rt_hugepages limits, const char *expected)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    assert_int_equal(json_encode(&rt_resources_type, &(struct rt_resources){ .hugepages = limits }, &text), 0);
    assert_string_equal(buf_str(&text), fact_json(expected));

    AUTO(arena_unref) struct arena *arena = arena_new(4096);
    struct rt_resources stored = { .pids = 0 };

    assert_int_equal(json_decode(&rt_resources_type, text.data, text.len, NULL, arena, &stored, NULL), 0);
    assert_memory_equal(&stored.hugepages, &limits, sizeof(limits));
}

FACT(each_container_is_limited_to_its_own_huge_pages)
{
    const struct rt_hugepages node = { { [RT_HUGEPAGE_2MB] = 1 << 30, [RT_HUGEPAGE_1GB] = RT_HUGEPAGES_NONE } };
    static const struct {
        const char *pod_limits, *limits, *expected;
    } cases[] = {
        { "", "", "{'hugepages2MiBytes':-1,'hugepages1GiBytes':-1}" },
        { "", "'hugepages-2Mi':'2Mi'", "{'hugepages2MiBytes':2097152,'hugepages1GiBytes':-1}" },
        { "'hugepages-2Mi':'4Mi'", "", "{'hugepages2MiBytes':4194304,'hugepages1GiBytes':-1}" },
        { "'hugepages-2Mi':'4Mi'", "'hugepages-2Mi':'0'", "{'hugepages2MiBytes':-1,'hugepages1GiBytes':-1}" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'resources':{'limits':{%s}},'containers':[{'name':'a','resources':{'limits':{%s}}},"
                  "{'name':'b','resources':{'limits':{'hugepages-2Mi':'4Mi'}}}]}}",
                  cases[i].pod_limits, cases[i].limits);
        assert_hugepages(container_hugepages(scene.pod, &scene.pod->spec.containers.items[0], &node),
                         cases[i].expected);
    }
    assert_hugepages(pod_hugepages(scene.pod, &node), "{'hugepages2MiBytes':4194304}");
}

FACT(a_sandbox_has_the_sum_of_the_limits_that_are_set)
{
    static const struct {
        const char *spec;
        struct compute_facts facts;
        struct rt_sandbox_size size, overhead;
    } cases[] = {
        { "'overhead':{'cpu':'250m','memory':'7'},'initContainers':[{'name':'i'}]", GROUP(.cpu_period_us = 0),
          GROUP(512, 100000, 100000, 80), GROUP(256, 100000, 25000, 7) },
        { "'initContainers':[{'name':'s','restartPolicy':'Always','resources':{'limits':{'memory':'5'}}},"
          "{'name':'i','resources':{'limits':{'memory':'90'}}}]",
          GROUP(.exclusive_cpus = true), GROUP(512, 100000, -1, 95), GROUP(0, 0, 0, 0) },
        { "'resources':{'limits':{'memory':'200'}}", GROUP(.no_cpu_quota = true), GROUP(512, 0, 0, 200),
          GROUP(0, 0, 0, 0) },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s,'containers':[{'name':'a'},{'name':'b','resources':{'requests':{'cpu':'500m'},"
                  "'limits':{'cpu':'1','memory':'80'}}}]}}",
                  cases[i].spec);
        const struct rt_sandbox_size size = sandbox_size(scene.pod, &cases[i].facts);
        const struct rt_sandbox_size overhead = sandbox_overhead(scene.pod, &cases[i].facts);
        assert_memory_equal(&size, &cases[i].size, sizeof(size));
        assert_memory_equal(&overhead, &cases[i].overhead, sizeof(overhead));
    }
}

/* Two containers share a device with 2 CPUs and 1 GiB. It costs each of them another 100m and 100 MiB. */
#define EXTRA_OF_CONTAINER(name)                                              \
    "{'containerName':'" name "','requests':{'cpu':'100m','memory':'100Mi'}," \
    "'limits':{'cpu':'2100m','memory':'1124Mi','hugepages-2Mi':'4Mi','ephemeral-storage':'1Gi'}}"
#define EXTRA_AMOUNTS "{'cpu':'2200m','memory':'1224Mi','hugepages-2Mi':'4Mi','ephemeral-storage':'1Gi'}"
#define EXTRAS                                                                                    \
    "'status':{'extraNodeAllocatableResources':[" EXTRA_OF_CONTAINER("a") "," EXTRA_OF_CONTAINER( \
        "b") ",{'containerName':'','requests':" EXTRA_AMOUNTS ",'limits':" EXTRA_AMOUNTS "}]}"
#define LIMITED \
    "'resources':{'requests':{'cpu':'1','memory':'412Mi'},'limits':{'cpu':'2','memory':'1Gi','ephemeral-storage':'2Gi'}}"

FACT(claims_add_to_the_requests_and_limits_of_containers_and_their_pod)
{
    const struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };
    const struct rt_hugepages node = { .bytes[RT_HUGEPAGE_2MB] = 1 << 30 };
    struct k8s_pod_status status;

    scene_use("{'spec':{'containers':[{'name':'a'," LIMITED "},{'name':'b'," LIMITED "}]}," EXTRAS "}");
    const struct container_ref a = containers_at(scene.pod, 0);
    const struct compute own = container_compute(scene.pod, &a, &facts);
    assert_int_equal(own.cpu_shares, rt_cpu_shares(1100));
    assert_int_equal(own.cpu_quota_us, 410000);
    assert_int_equal(own.memory_bytes, (1024ll + 1124) << 20);
    assert_int_equal(own.oom_score_adj, 900); /* 412 MiB, 100 MiB, and half of the device */
    assert_int_equal(container_hugepages(scene.pod, a.spec, &node).bytes[RT_HUGEPAGE_2MB], 4 << 20);
    const struct k8s_quantity own_storage = storage_container_limit(scene.pod, &a);
    assert_int_equal(k8s_quantity_value(&own_storage), 3ll << 30);

    const struct rt_resources applied = { .cpu_shares = own.cpu_shares,
                                          .cpu_quota_us = own.cpu_quota_us,
                                          .cpu_period_us = own.cpu_period_us,
                                          .memory_bytes = own.memory_bytes };
    assert_false(resources_differ(scene.pod, a.spec, &applied));

    const struct compute whole = pod_compute(scene.pod, &facts);
    assert_int_equal(pod_request(scene.pod, "cpu"), 4200);
    assert_int_equal(whole.cpu_quota_us, 620000);
    assert_int_equal(whole.memory_bytes, (2048ll + 1224) << 20);
    assert_int_equal(pod_hugepages(scene.pod, &node).bytes[RT_HUGEPAGE_2MB], 4 << 20);
    const struct k8s_quantity storage = storage_pod_limit(scene.pod);
    assert_int_equal(k8s_quantity_value(&storage), 5ll << 30);
    assert_true(pod_resources(scene.pod, NULL, 0, scene.arena, &status));
    assert_int_equal(resource_list_amount(&status.allocated_resources, "cpu"), 4200);
    assert_int_equal(resource_list_amount(&status.allocated_resources, "hugepages-2Mi"), 4 << 20);
}

FACT(claims_give_no_limit_to_what_has_none_and_add_nothing_to_the_resources_of_a_whole_pod)
{
    const struct compute_facts facts = { .memory_capacity_bytes = 10ll << 30 };

    scene_use("{'spec':{'containers':[{'name':'a'," LIMITED "},{'name':'b'}]}," EXTRAS "}");
    struct container_ref b = containers_at(scene.pod, 1);
    assert_int_equal(container_compute(scene.pod, &b, &facts).memory_bytes, -1);
    assert_int_equal(container_compute(scene.pod, &b, &facts).cpu_quota_us, -1);
    assert_false(storage_container_limit(scene.pod, &b).has);
    assert_int_equal(pod_compute(scene.pod, &facts).memory_bytes, -1);

    scene_use("{'spec':{'resources':{'requests':{'cpu':'3'},'limits':{'memory':'4Gi'}},"
              "'containers':[{'name':'a'},{'name':'b'}]}," EXTRAS "}");
    b = containers_at(scene.pod, 1);
    assert_int_equal(container_compute(scene.pod, &b, &facts).memory_bytes, 4ll << 30);
    assert_int_equal(pod_compute(scene.pod, &facts).memory_bytes, 4ll << 30);
    assert_int_equal(pod_request(scene.pod, "cpu"), 3000);
}

FACT(the_extras_of_a_large_pod_are_found_by_its_index)
{
    AUTO(buf_done) struct buf containers = BUF_TEXT;

    for (int i = 0; i < 40; i++)
        buf_printf(&containers, "{'name':'c%d'," LIMITED "},", i);
    scene_use("{'spec':{'containers':[%s{'name':'b'," LIMITED "}]}," EXTRAS "}", buf_str(&containers));
    assert_non_null(scene.pod->index);
    assert_int_equal(container_limit_with_extra(scene.pod, containers_at(scene.pod, 39).spec, "cpu"), 2000);
    assert_int_equal(container_limit_with_extra(scene.pod, containers_at(scene.pod, 40).spec, "cpu"), 4100);
    assert_int_equal(pod_request(scene.pod, "cpu"), 41000 + 2200);
}
