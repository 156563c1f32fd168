/* SPDX-License-Identifier: Apache-2.0 */
/* sim_write_mirror.c - the writer of mirror pods settles, whatever the API server stores. */
#include "api_server.h"
#include "decide/status.h"
#include "fact.h"
#include "io/cluster.h"
#include "k8s/watch.h"
#include "static/mirrors.h"
#include "static/static_pods.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60000 };

#define MARKS_NOT_READY "{'status':{'conditions':[{'type':'Ready','status':'False'}]}}"

static const struct k8s_pod_condition ready = { .type = "Ready", .status = "True" };
static const struct k8s_pod_status running = { .phase = "Running", .conditions = { &ready, 1 } };

static struct cluster_api *cluster;
static struct mirrors *mirrors;
static struct k8s_watch watch;
static const char *exported_version; /* the manifest's resourceVersion */

static void on_pod(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after, struct k8s_object *last)
{
    (void)w, (void)before;
    if (pod_is_mirror(K8S_OBJECT_AS(last, k8s_pod)))
        mirrors_seen(mirrors, "ns", "web-n1", after);
}

static void on_status_accepted(void *user, const struct err *err)
{
    (void)user;
    assert_null(err);
}

/* A manifest with another hash is another pod of the same name. */
static void report_static_pod(uint64_t manifest_hash, const struct k8s_pod_status *status)
{
    const struct k8s_pod pod = { .metadata = {
                                     .name = "web", .namespace = "ns", .resource_version = exported_version } };
    const struct static_origin origin = {
        .source = "file", .place = "web.yaml", .node_name = "n1", .text_hash = manifest_hash
    };
    AUTO(k8s_object_unref) struct k8s_object *manifest = NULL;
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    struct pod_cluster *port = mirrors_port(mirrors);

    assert_int_equal(k8s_object_new(&k8s_pod_type, &pod, NULL, &manifest, NULL), 0);
    assert_int_equal(static_pod_make(manifest, &origin, &object, NULL), 0);
    mirrors_set(mirrors, object);
    port->ops->status(port, object, NULL, status, on_status_accepted, NULL);
}

static void run_static_pod(uint64_t manifest_hash)
{
    report_static_pod(manifest_hash, &running);
}

static void setup(void)
{
    static uint64_t seed;

    api_server_start(++seed);
    exported_version = NULL;
    cluster = cluster_api_new(NULL, NULL, NULL, NULL);
    mirrors = mirrors_new(NULL, cluster_api_port(cluster));
    mirrors_node(mirrors, "node-uid");
    mirrors_ready(mirrors);
    k8s_watch_init(&watch, on_pod, NULL, NULL);
    k8s_watch_start(&watch, NULL, &(struct k8s_watch_opts){ .kind = K8S_KIND_POD });
}

static void teardown(void)
{
    k8s_watch_stop(&watch);
    cluster_api_free(cluster);
    mirrors_free(mirrors);
    api_server_stop();
}

EACH_FACT(setup, teardown);

static bool shows_running(void)
{
    const struct k8s_pod *mirror = API_OBJECT(K8S_KIND_POD, k8s_pod);

    return mirror && pod_status_agrees(&running, &mirror->status);
}

FACT(a_mirror_settles_whatever_the_server_stores)
{
    static const char *const mutations[] = {
        NULL,
        MARKS_NOT_READY,
        "{'status':null}",
        "{'status':{'phase':'Pending','message':'#'}}",
        "{'status':{'conditions':[{'type':'Ready','$patch':'delete'},{'type':'Other','status':'#'}]}}",
        "{'metadata':{'annotations':{'kubernetes.io/config.mirror':'#'}}}",
        "{'spec':{'priority':7,'containers':[{'name':'injected','image':'i'}]}}",
    };

    for (size_t i = 0; i < 5 * ARRAY_LEN(mutations); i++) {
        const char *mutation = mutations[i % ARRAY_LEN(mutations)];
        teardown();
        setup();
        api.kinds[K8S_KIND_POD].mutation = mutation;
        run_static_pod(1); /* This sends the first request. */
        const unsigned at_start = 1 + api_requests_during(K8S_KIND_POD, 4LL * MINUTE_MS);
        const unsigned later = api_requests_during(K8S_KIND_POD, 30LL * MINUTE_MS);
        if (at_start < 2 || at_start > 3 || later > (shows_running() ? 0 : 6))
            fail_msg("%u requests at the start and %u later: %s", at_start, later, str_or(mutation, "unchanged"));
    }
}

FACT(a_rewritten_mirror_is_replaced_with_its_pod)
{
    api.kinds[K8S_KIND_POD].mutation = "{'metadata':{'annotations':{'kubernetes.io/config.mirror':'other'}}}";
    run_static_pod(1);
    sim_run_for(api.loop, MINUTE_MS);
    run_static_pod(2);
    sim_run_for(api.loop, MINUTE_MS);
    assert_int_equal(api.kinds[K8S_KIND_POD].requests[K8S_DELETE], 1);
    assert_int_equal(api.kinds[K8S_KIND_POD].requests[K8S_CREATE], 2);
    assert_true(shows_running());
}

FACT(an_overwritten_status_is_corrected_each_time)
{
    run_static_pod(1);
    for (int i = 0; i < 10; i++) {
        sim_run_for(api.loop, MINUTE_MS);
        api_patch(K8S_KIND_POD, MARKS_NOT_READY);
        assert_int_equal(api_requests_during(K8S_KIND_POD, SECOND_MS), 1);
        assert_true(shows_running());
    }
}

static void mark_not_ready(void)
{
    api_patch(K8S_KIND_POD, MARKS_NOT_READY);
}

static void delete_mirror(void)
{
    api_delete(K8S_KIND_POD);
}

FACT(a_controller_that_undoes_each_write_is_corrected_every_ten_seconds)
{
    void (*const controllers[])(void) = { mark_not_ready, delete_mirror };

    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        teardown();
        setup();
        api.kinds[K8S_KIND_POD].controller = controllers[i];
        run_static_pod(1);
        assert_in_range(api_requests_during(K8S_KIND_POD, MINUTE_MS), 6, 30);
        assert_in_range(api_requests_during(K8S_KIND_POD, MINUTE_MS), 6, 18);
        api.kinds[K8S_KIND_POD].controller = NULL;
        sim_run_for(api.loop, 11LL * SECOND_MS);
        assert_true(shows_running());
    }
}

static enum k8s_outcome lack_namespace(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return K8S_NOT_FOUND;
}

FACT(a_missing_namespace_causes_a_back_off)
{
    api.kinds[K8S_KIND_POD].validate = lack_namespace;
    run_static_pod(1);
    assert_in_range(api_requests_during(K8S_KIND_POD, 10LL * MINUTE_MS), 10, 16);
    api.kinds[K8S_KIND_POD].validate = NULL;
    sim_run_for(api.loop, 2LL * MINUTE_MS);
    assert_true(shows_running());
}

static enum k8s_outcome be_unreachable(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return K8S_UNREACHABLE;
}

FACT(a_mirror_is_current_ten_seconds_after_a_long_outage)
{
    for (uint64_t i = 1; i <= 5; i++) {
        api.kinds[K8S_KIND_POD].validate = be_unreachable;
        run_static_pod(i);
        assert_in_range(api_requests_during(K8S_KIND_POD, 5LL * MINUTE_MS), 5, 40);
        assert_false(shows_running());
        api.kinds[K8S_KIND_POD].validate = NULL;
        sim_run_for(api.loop, 11LL * SECOND_MS);
        assert_true(shows_running());
    }
}

FACT(an_ordinary_pod_of_the_same_name_causes_a_back_off)
{
    api_patch(K8S_KIND_POD, "{'metadata':{'name':'web-n1','namespace':'ns'}}");
    run_static_pod(1);
    assert_in_range(api_requests_during(K8S_KIND_POD, 10LL * MINUTE_MS), 10, 16);
    api_delete(K8S_KIND_POD);
    sim_run_for(api.loop, 2LL * MINUTE_MS);
    assert_true(shows_running());
}

static bool shows_exit(const struct k8s_object *object)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    const struct k8s_container_status *c = pod ? pod_status_container(&pod->status, "c") : NULL;

    return c && c->state.terminated;
}

static enum k8s_outcome keep_exits(const struct k8s_object *stored, const struct k8s_object *written)
{
    return shows_exit(stored) && !shows_exit(written) ? K8S_INVALID : K8S_OK;
}

FACT(a_mirror_is_replaced_only_if_the_server_lets_none_of_its_containers_run_again)
{
    static const struct k8s_container_state_running run = { .started_at = { .has = false } };
    static const struct k8s_container_status rerun = { .name = "c", .state = { .running = &run } };
    static const struct {
        const char *shown;
        struct k8s_pod_status next;
    } cases[] = {
        { "{'status':{'initContainerStatuses':[{'name':'c','state':{'terminated':{'exitCode':0}}}]}}",
          { .phase = "Running", .conditions = { &ready, 1 }, .init_container_statuses = { &rerun, 1 } } },
        { "{'status':{'containerStatuses':[{'name':'c','state':{'terminated':{'exitCode':0}}}]}}",
          { .phase = "Running", .conditions = { &ready, 1 }, .container_statuses = { &rerun, 1 } } },
    };

    for (size_t i = 0; i < 10 * ARRAY_LEN(cases); i++) {
        const bool rejects = i / ARRAY_LEN(cases) % 2;

        teardown();
        setup();
        api.kinds[K8S_KIND_POD].validate = rejects ? keep_exits : NULL;
        run_static_pod(1);
        sim_run_for(api.loop, MINUTE_MS);
        api_patch(K8S_KIND_POD, cases[i % ARRAY_LEN(cases)].shown);
        report_static_pod(1, &cases[i % ARRAY_LEN(cases)].next);
        sim_run_for(api.loop, 5LL * SECOND_MS);
        assert_true(shows_running());
        assert_false(shows_exit(api.kinds[K8S_KIND_POD].object));
        assert_int_equal(api_requests_during(K8S_KIND_POD, 10LL * MINUTE_MS), 0);
        assert_int_equal(api.kinds[K8S_KIND_POD].requests[K8S_DELETE], rejects);
    }
}

static void stop_mutating(void)
{
    api.kinds[K8S_KIND_POD].mutation = NULL;
}

static enum k8s_outcome keep_qos_class(const struct k8s_object *stored, const struct k8s_object *written)
{
    const char *qos_class = K8S_OBJECT_AS(written, k8s_pod)->status.qos_class;

    return stored && !str_eq(qos_class, "Burstable") ? K8S_INVALID : K8S_OK;
}

FACT(a_mirror_keeps_the_qos_class_that_admission_has_given_it)
{
    struct k8s_pod_status status = running;

    status.qos_class = "BestEffort";
    api.kinds[K8S_KIND_POD].validate = keep_qos_class;
    api.kinds[K8S_KIND_POD].mutation = "{'status':{'qosClass':'Burstable'}}";
    api.kinds[K8S_KIND_POD].controller = stop_mutating;
    report_static_pod(1, &status);
    sim_run_for(api.loop, MINUTE_MS);
    assert_true(shows_running());
}

static enum k8s_outcome reject_version(const struct k8s_object *stored, const struct k8s_object *written)
{
    return !stored && k8s_object_metadata(written)->resource_version ? K8S_INVALID : K8S_OK;
}

FACT(an_exported_manifest_gets_a_mirror)
{
    exported_version = "7";
    api.kinds[K8S_KIND_POD].validate = reject_version;
    run_static_pod(1);
    sim_run_for(api.loop, MINUTE_MS);
    assert_true(shows_running());
}
