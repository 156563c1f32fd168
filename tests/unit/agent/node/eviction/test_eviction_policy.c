/* SPDX-License-Identifier: Apache-2.0 */
#include "policy.h"

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define PLAIN                "'containers':[{'name':'c'}]"
#define REQUESTS(name, text) "'containers':[{'name':'c','resources':{'requests':{'" name "':'" text "'}}}]"
#define MEMORY(text)         REQUESTS("memory", text)
#define LIMIT(text)          "'resources':{'limits':{'ephemeral-storage':'" text "'}}"

enum { UNKNOWN = -1, CANDIDATES_MAX = 3 };

FACT(pods_are_ranked_by_request_priority_and_usage)
{
    static const struct {
        enum eviction_resource resource;
        const char *victim;
        struct {
            const char *name, *spec;
            int64_t used;
        } pods[CANDIDATES_MAX];
    } cases[] = {
        { RESOURCE_MEMORY,
          "above",
          { { "at", MEMORY("100"), 100 },
            { "above", "'priority':1000," MEMORY("10"), 11 },
            { "below", MEMORY("9999"), 9000 } } },
        { RESOURCE_MEMORY, "low", { { "high", "'priority':5," PLAIN, 900 }, { "low", "'priority':-4," PLAIN, 1 } } },
        { RESOURCE_MEMORY, "most", { { "large", MEMORY("800"), 900 }, { "most", PLAIN, 200 }, { "few", PLAIN, 101 } } },
        { RESOURCE_MEMORY, "closest", { { "far", MEMORY("900"), 500 }, { "closest", MEMORY("100"), 90 } } },
        /* A pod called "sleeper" is overcommitted. */
        { RESOURCE_MEMORY,
          "sleeper",
          { { "closest", MEMORY("100"), 99 }, { "sleeper", "'priority':1," MEMORY("900"), 500 } } },
        { RESOURCE_MEMORY, "above", { { "sleeper", MEMORY("900"), 900 }, { "above", MEMORY("10"), 11 } } },
        /* The overhead adds to a request, but is not a request by itself. */
        { RESOURCE_MEMORY,
          "bare",
          { { "with", "'overhead':{'memory':'100'}," MEMORY("1"), 90 },
            { "bare", "'priority':1,'overhead':{'memory':'100'}," PLAIN, 10 } } },
        { RESOURCE_MEMORY,
          "small",
          { { "whole", "'resources':{'requests':{'memory':'500'}}," MEMORY("1"), 400 }, { "small", PLAIN, 1 } } },
        { RESOURCE_MEMORY, "unknown", { { "known", PLAIN, 900 }, { "unknown", MEMORY("100"), UNKNOWN } } },
        { RESOURCE_MEMORY, "low", { { "unknown", "'priority':1," PLAIN, UNKNOWN }, { "low", PLAIN, 1 } } },
        { RESOURCE_MEMORY, "unknown", { { "within", MEMORY("9"), 1 }, { "unknown", "'priority':1," PLAIN, UNKNOWN } } },
        { RESOURCE_MEMORY, "small", { { "large", MEMORY("900"), UNKNOWN }, { "small", MEMORY("1"), UNKNOWN } } },
        { RESOURCE_STORAGE,
          "above",
          { { "within", REQUESTS("ephemeral-storage", "1Ki"), 1000 }, { "above", PLAIN, 20 } } },
        { RESOURCE_INODES, "most", { { "few", PLAIN, 3 }, { "most", REQUESTS("ephemeral-storage", "1Gi"), 4 } } },
        { RESOURCE_PIDS,
          "more",
          { { "high", "'priority':2," PLAIN, 999 },
            { "fewer", "'priority':1," PLAIN, 2 },
            { "more", "'priority':1," PLAIN, 3 } } },
        { RESOURCE_PIDS, "low", { { "high", "'priority':2," PLAIN, 999 }, { "low", PLAIN, 0 } } },
        { RESOURCE_MEMORY,
          "ordinary",
          { { "critical", "'priority':2000000000," PLAIN, 999 },
            { "static", PLAIN, 999 },
            { "ordinary", "'priority':1999999999," PLAIN, 1 } } },
        { RESOURCE_MEMORY, NULL, { { "critical", "'priority':2000001000," PLAIN, 999 } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct shortage shortage = { .resource = cases[i].resource, .on_nodefs = true };
        struct candidate candidates[CANDIDATES_MAX];
        struct pod_usage usage[CANDIDATES_MAX];
        struct k8s_object *objects[CANDIDATES_MAX];
        size_t len = 0;

        for (; len < CANDIDATES_MAX && cases[i].pods[len].name; len++) {
            const char *name = cases[i].pods[len].name, *source = str_eq(name, "static") ? "file" : "api";
            const int64_t used = cases[i].pods[len].used;

            objects[len] = fixture_pod(arena_printf(
                scene.arena,
                "{'metadata':{'name':'%s','annotations':{'kubernetes.io/config.source':'%s'}},'spec':{%s}}", name,
                source, cases[i].pods[len].spec));
            usage[len] = (struct pod_usage){
                .complete = used != UNKNOWN, .working_set_bytes = used, .pids = used, .hosts = { NULL, used, used }
            };
            candidates[len] = (struct candidate){ POD(objects[len]), &usage[len], str_eq(name, "sleeper") };
        }
        const struct candidate *victim = policy_choose_victim(&shortage, candidates, len);
        if (!str_eq(victim ? victim->pod->metadata.name : NULL, cases[i].victim))
            fail_msg("row %zu: %s", i, victim ? victim->pod->metadata.name : "no pod");
        for (size_t k = 0; k < len; k++)
            k8s_object_unref(objects[k]);
    }
}

static struct container_usage containers[] = {
    { .name = "a", .working_set_bytes = 2048, .layer = { NULL, 200, 1 }, .logs = { NULL, 300, 2 } },
    { .name = "b", .working_set_bytes = 1024, .layer = { NULL, 50, 4 } },
    { .name = "a", .is_history = true, .layer = { NULL, 7000, 32 } },
};
static struct volume_usage volumes[] = { { "v", { NULL, 600, 8 } } };
static const struct pod_usage measured = {
    .complete = true,
    .working_set_bytes = 4096,
    .containers = containers,
    .containers_len = ARRAY_LEN(containers),
    .volumes = volumes,
    .volumes_len = ARRAY_LEN(volumes),
    .hosts = { NULL, 50, 16 },
};

FACT(only_the_files_on_the_short_file_system_count)
{
    static const struct {
        struct shortage shortage;
        int64_t used;
    } cases[] = {
        { { .resource = RESOURCE_STORAGE, .on_nodefs = true, .on_imagefs = true }, 8200 },
        { { .resource = RESOURCE_STORAGE, .on_nodefs = true }, 950 },
        { { .resource = RESOURCE_STORAGE, .on_imagefs = true }, 7250 },
        { { .resource = RESOURCE_INODES, .on_nodefs = true }, 26 },
        { { .resource = RESOURCE_INODES, .on_imagefs = true }, 37 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(policy_usage(&cases[i].shortage, &measured), cases[i].used);
}

FACT(messages_and_annotations_are_the_kubelets)
{
#define A_AND_B "'containers':[{'name':'a'},{'name':'b','resources':{'requests':{'memory':'1Ki'}}}]"
    static const struct {
        enum eviction_resource resource;
        const struct pod_usage *usage;
        const char *spec, *details, *annotations;
    } cases[] = {
        { RESOURCE_MEMORY, &measured, A_AND_B,
          "Container a was using 2Ki, request is 0, has larger consumption of memory. ",
          "offending_containers=a offending_containers_usage=2Ki starved_resource=memory " },
        { RESOURCE_MEMORY, &measured, "'resources':{'requests':{'memory':'3Ki'}},'containers':[{'name':'other'}]",
          "Pod p was using 4Ki, request is 3Ki, has larger consumption of memory. ",
          "offending_pod=p offending_pod_usage=4Ki offending_containers= offending_containers_usage= "
          "starved_resource=memory " },
        { RESOURCE_STORAGE, &measured, A_AND_B,
          "Container a was using 500, request is 0, has larger consumption of ephemeral-storage. "
          "Container b was using 50, request is 0, has larger consumption of ephemeral-storage. ",
          "offending_containers=a,b offending_containers_usage=500,50 starved_resource=ephemeral-storage " },
        { RESOURCE_INODES, &measured, A_AND_B, "",
          "offending_containers= offending_containers_usage= starved_resource=inodes " },
        { RESOURCE_MEMORY, NULL, "'resources':{'requests':{'memory':'3Ki'}}," A_AND_B, "", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct shortage shortage = { .resource = cases[i].resource,
                                           .threshold = k8s_quantity_from_value(100 << 20, K8S_BINARY_SI),
                                           .available = k8s_quantity_from_value(80 << 20, K8S_BINARY_SI),
                                           .on_nodefs = true };
        AUTO(buf_done) struct buf text = BUF_TEXT;
        struct json_map annotations;

        scene_use("{'metadata':{'name':'p'},'spec':{%s}}", cases[i].spec);
        const struct candidate victim = { .pod = scene.pod, .usage = cases[i].usage };
        assert_string_equal(
            policy_message(&shortage, &victim, scene.arena, &annotations),
            arena_printf(scene.arena,
                         "The node was low on resource: %s. Threshold quantity: 100Mi, available: 80Mi. %s",
                         eviction_resource_name(cases[i].resource), cases[i].details));
        for (size_t k = 0; k < annotations.len; k++)
            buf_printf(&text, "%s=%s ", annotations.items[k].key, annotations.items[k].value);
        assert_string_equal(buf_str(&text), cases[i].annotations);
    }
}

FACT(only_a_soft_threshold_grants_a_grace_period)
{
    static const struct {
        bool hard;
        int64_t pod_s, max_s, grace_ms;
    } cases[] = {
        { true, 60, 90, 1000 },
        { false, 60, 90, 60000 },
        { false, 60, 20, 20000 },
        { false, 60, 0, 1000 },
        { false, 0, 90, 1000 },
        { false, 60, -1, 60000 },
        { false, INT64_MAX, -1, INT32_MAX * INT64_C(1000) },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'terminationGracePeriodSeconds':%lld," PLAIN "}}", (long long)cases[i].pod_s);
        assert_int_equal(policy_grace_ms(&(struct shortage){ .hard = cases[i].hard }, scene.pod, cases[i].max_s),
                         cases[i].grace_ms);
    }
}

FACT(a_pod_that_exceeds_a_storage_limit_is_evicted)
{
#define VOLUME(options) "'volumes':[{'name':'v','emptyDir':{" options "}}],'containers':[{'name':'a'}]"
#define TWO(a, b)       "'containers':[{'name':'a'," LIMIT(a) "},{'name':'b'," LIMIT(b) "}]"
#define FIRST(options)  "'initContainers':[{'name':'a'," options "}],'containers':[{'name':'b'," LIMIT("2Ki") "}]"
#define A_EXCEEDS(text) \
    "ephemeralcontainerfs.limit: Container a exceeded its local ephemeral storage limit \"" text "\". "
    static const struct {
        const char *spec;
        bool dedicated_imagefs;
        const char *result;
    } cases[] = {
        { VOLUME("'sizeLimit':'600'"), false, NULL },
        { VOLUME("'sizeLimit':'599'"), false,
          "emptydirfs.limit: Usage of EmptyDir volume \"v\" exceeds the limit \"599\". " },
        { "'priority':2000000000," VOLUME("'sizeLimit':'599'"), false, NULL },
        { TWO("600", "600"), false, NULL },
        { TWO("600", "599"), true,
          "ephemeralpodfs.limit: Pod ephemeral local storage usage exceeds the total limit of containers 1199. " },
        { "'initContainers':[{'name':'i'," LIMIT("1200") "}]," TWO("500", "50"), false, NULL },
        { TWO("500", "1Ki"), false, NULL },
        { TWO("499", "1Ki"), false, A_EXCEEDS("499") },
        { TWO("499", "1Ki"), true, NULL },
        { TWO("299", "1Ki"), true, A_EXCEEDS("299") },
        { TWO("0", "2Ki"), false, NULL },
        { FIRST(LIMIT("1")), false, NULL },
        { FIRST("'restartPolicy':'Always'," LIMIT("1")), false, A_EXCEEDS("1") },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pod_usage usage = measured;
        enum storage_limit limit;

        usage.dedicated_imagefs = cases[i].dedicated_imagefs;
        usage.complete = false; /* A lower bound that exceeds a limit is proof enough. */
        scene_use("{'spec':{%s}}", cases[i].spec);
        const char *result = policy_exceeded_limit(scene.pod, &usage, scene.arena, &limit);
        if (result)
            result = arena_printf(scene.arena, "%s: %s", storage_limit_signal(limit), result);
        if (!str_eq(result, cases[i].result))
            fail_msg("row %zu: %s", i, str_or(result, "not evicted"));
    }
}

FACT(compressed_swap_counts_for_the_machine_but_not_for_the_cgroup_of_all_pods)
{
    const struct pod_usage sleeper = { .complete = true, .working_set_bytes = 1, .swap_pool_bytes = 50 };
    struct shortage shortage = { .resource = RESOURCE_MEMORY, .signal = SIGNAL_MEMORY };

    assert_int_equal(policy_usage(&shortage, &sleeper), 51);
    shortage.signal = SIGNAL_PODS_MEMORY;
    assert_int_equal(policy_usage(&shortage, &sleeper), 1);
}
