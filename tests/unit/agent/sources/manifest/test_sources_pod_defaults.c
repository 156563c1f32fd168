/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "manifest/manifest.h"

static struct arena *arena;
static struct k8s_object *object;

static void setup(void)
{
    arena = arena_new(1u << 20);
}
static void teardown(void)
{
    object = k8s_object_unref(object);
    arena = arena_unref(arena);
}
ALL_FACTS(setup, teardown);

static const struct k8s_pod *defaulted(const char *spec)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'name':'p'},'spec':{%s}}", spec);
    struct err err = ERR_INIT;
    object = k8s_object_unref(object);
    if (k8s_decode(&k8s_pod_type, fact_json(json), strlen(json), &object, &err) < 0)
        fail_msg("%s", err.msg);
    const struct k8s_pod *pod = pod_with_defaults(K8S_OBJECT_AS(object, k8s_pod), arena);
    assert_non_null(pod);
    return pod;
}

FACT(defaults_of_the_api_server)
{
    const struct k8s_pod *pod =
        defaulted("'containers':[{'name':'a','image':'i','ports':[{'containerPort':80}],"
                  "'env':[{'name':'N','valueFrom':{'fieldRef':{'fieldPath':'metadata.name'}}}]}]");
    const struct k8s_container *c = &pod->spec.containers.items[0];
    assert_string_equal(pod->api_version, "v1");
    assert_string_equal(pod->kind, "Pod");
    assert_string_equal(pod->metadata.namespace, "default");
    assert_string_equal(pod->spec.restart_policy, "Always");
    assert_string_equal(pod->spec.dns_policy, "ClusterFirst");
    assert_string_equal(pod->spec.scheduler_name, "default-scheduler");
    assert_int_equal(pod->spec.termination_grace_period_seconds.value, 30);
    assert_true(pod->spec.enable_service_links.value);
    assert_non_null(pod->spec.security_context);
    assert_string_equal(c->termination_message_path, "/dev/termination-log");
    assert_string_equal(c->termination_message_policy, "File");
    assert_string_equal(c->image_pull_policy, "Always");
    assert_string_equal(c->ports.items[0].protocol, "TCP");
    assert_int_equal(c->ports.items[0].host_port, 0);
    assert_string_equal(c->env.items[0].value_from->field_ref->api_version, "v1");
}

FACT(given_values_stay)
{
    const struct k8s_pod *pod =
        defaulted("'restartPolicy':'Never','terminationGracePeriodSeconds':0,'enableServiceLinks':false,"
                  "'containers':[{'name':'a','image':'i:latest','imagePullPolicy':'Never'}]");
    assert_string_equal(pod->spec.restart_policy, "Never");
    assert_int_equal(pod->spec.termination_grace_period_seconds.value, 0);
    assert_false(pod->spec.enable_service_links.value);
    assert_string_equal(pod->spec.containers.items[0].image_pull_policy, "Never");
}

FACT(the_pull_policy_follows_the_tag)
{
    static const struct {
        const char *image, *policy;
    } cases[] = {
        { "busybox", "Always" },
        { "busybox:latest", "Always" },
        { "busybox:1", "IfNotPresent" },
        { "r.example:5000/busybox", "Always" },
        { "r.example:5000/busybox:1", "IfNotPresent" },
        { "busybox@sha256:abc", "IfNotPresent" },
        { "busybox:latest@sha256:abc", "Always" },
        { "r:5000/a/b:1@sha256:abc", "IfNotPresent" },
        { "file:/srv/a.wasm", "Always" },
        { "file:///srv/a:1@2.wasm", "Always" },
        { "fs/srv/a.wasm", "Always" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *spec = xasprintf("'containers':[{'name':'a','image':'%s'}]", cases[i].image);
        const struct k8s_pod *pod = defaulted(spec);
        if (!str_eq(pod->spec.containers.items[0].image_pull_policy, cases[i].policy))
            fail_msg("%s: %s", cases[i].image, pod->spec.containers.items[0].image_pull_policy);
    }
}

FACT(a_limit_is_also_the_request)
{
    const struct k8s_pod *pod =
        defaulted("'initContainers':[{'name':'i','image':'i','resources':{'limits':{'cpu':'2'}}}],"
                  "'containers':[{'name':'a','image':'i','resources':{'limits':{'cpu':'1','memory':'1Gi'},"
                  "'requests':{'cpu':'100m'}}}]");
    const struct k8s_resource_list *r = &pod->spec.containers.items[0].resources.requests;
    assert_int_equal(r->len, 2);
    assert_int_equal(k8s_quantity_milli(k8s_resource_list_get(r, "cpu")), 100);
    assert_int_equal(k8s_quantity_value(k8s_resource_list_get(r, "memory")), 1 << 30);
    assert_int_equal(
        k8s_quantity_value(k8s_resource_list_get(&pod->spec.init_containers.items[0].resources.requests, "cpu")), 2);
}

FACT(a_request_is_found_among_many_defaulted_ones)
{
    AUTO(buf_done) struct buf spec = BUF_TEXT;

    buf_puts(&spec, "'containers':[{'name':'a','image':'i','resources':{'requests':{'memory':'1Mi'},'limits':{");
    for (size_t i = 0; i < K8S_RESOURCES_UNSORTED_MAX; i++)
        buf_printf(&spec, "'example.com/r%zu':'1',", i);
    buf_puts(&spec, "'memory':'1Gi'}}}]");
    const struct k8s_pod *pod = defaulted(buf_str(&spec));
    const struct k8s_resource_list *r = &pod->spec.containers.items[0].resources.requests;

    assert_int_equal(r->len, K8S_RESOURCES_UNSORTED_MAX + 1);
    for (size_t i = 0; i < r->len; i++)
        assert_ptr_equal(k8s_resource_list_get(r, r->items[i].name), &r->items[i].quantity);
}

FACT(ports_on_the_hosts_network_are_host_ports)
{
    const struct k8s_pod *pod =
        defaulted("'hostNetwork':true,'containers':[{'name':'a','image':'i','ports':[{'containerPort':80}]}]");
    assert_int_equal(pod->spec.containers.items[0].ports.items[0].host_port, 80);
}

FACT(probes_and_hooks)
{
    const struct k8s_pod *pod = defaulted(
        "'containers':[{'name':'a','image':'i','livenessProbe':{'httpGet':{'port':80},'periodSeconds':3},"
        "'readinessProbe':{'exec':{'command':['x']}},'lifecycle':{'preStop':{'httpGet':{'port':80,'path':'/bye'}}}}]");
    const struct k8s_container *c = &pod->spec.containers.items[0];
    assert_int_equal(c->liveness_probe->period_seconds, 3);
    assert_int_equal(c->liveness_probe->timeout_seconds, 1);
    assert_int_equal(c->liveness_probe->success_threshold, 1);
    assert_int_equal(c->liveness_probe->failure_threshold, 3);
    assert_string_equal(c->liveness_probe->http_get->path, "/");
    assert_string_equal(c->liveness_probe->http_get->scheme, "HTTP");
    assert_int_equal(c->readiness_probe->period_seconds, 10);
    assert_null(c->startup_probe);
    assert_string_equal(c->lifecycle->pre_stop->http_get->path, "/bye");
    assert_string_equal(c->lifecycle->pre_stop->http_get->scheme, "HTTP");
}

FACT(volumes)
{
    const struct k8s_pod *pod = defaulted(
        "'volumes':[{'name':'none'},{'name':'cm','configMap':{'name':'x'}},"
        "{'name':'se','secret':{'secretName':'x','defaultMode':256}},{'name':'nfs','nfs':{'server':'s','path':'/'}},"
        "{'name':'pr','projected':{'sources':[{'serviceAccountToken':{'path':'t'}},{'secret':{'name':'x'}}]}}]");
    assert_non_null(pod->spec.volumes.items[0].empty_dir);
    assert_int_equal(pod->spec.volumes.items[1].config_map->default_mode.value, 0644);
    assert_null(pod->spec.volumes.items[1].empty_dir);
    assert_int_equal(pod->spec.volumes.items[2].secret->default_mode.value, 0400);
    assert_null(pod->spec.volumes.items[3].empty_dir);
    assert_int_equal(pod->spec.volumes.items[4].projected->default_mode.value, 0644);
    assert_int_equal(
        pod->spec.volumes.items[4].projected->sources.items[0].service_account_token->expiration_seconds.value, 3600);
}

FACT(the_original_is_unchanged_and_a_full_arena_is_an_error)
{
    AUTO(arena_unref) struct arena *tiny = arena_new(64);
    const struct k8s_pod *pod = defaulted("'containers':[{'name':'a','image':'i'}]");
    assert_ptr_not_equal(pod, k8s_object_get(object));
    assert_null(K8S_OBJECT_AS(object, k8s_pod)->spec.restart_policy);
    assert_null(pod_with_defaults(K8S_OBJECT_AS(object, k8s_pod), tiny));
}
