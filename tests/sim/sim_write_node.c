/* SPDX-License-Identifier: Apache-2.0 */
/* sim_write_node.c - the writers of the Node, its Lease and events settle, whatever the API server stores. */
#include "api_server.h"
#include "events/events.h"
#include "fact.h"
#include "fake/fake.h"
#include "k8s/event.h"
#include "k8s/lease.h"
#include "k8s/version.h"
#include "machine_info/usage.h"
#include "node_private.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60000 };

#define DROPS_NEW_FIELDS \
    "{'status':{'declaredFeatures':null,'features':null,'nodeInfo':{'runningInUserNamespace':null}}}"
#define MARKS_UNKNOWN "{'status':{'conditions':[{'type':'Ready','status':'Unknown'}]}}"

/* ---- The machine never changes. ---- */

void machine_load_measure(const struct config *config, struct machine_usage *ret)
{
    (void)config;
    *ret = (struct machine_usage){ .waiting_percent = 0 };
}

void machine_energy_measure(struct machine_energy *e, const char *sys, const char *proc)
{
    (void)e, (void)sys, (void)proc;
}

uint64_t machine_energy_joules(const struct machine_energy *e)
{
    (void)e;
    return 0;
}

size_t devices_resources(struct devices *d, const struct device_resource **ret)
{
    (void)d, (void)ret;
    return 0;
}

const char *config_reported_version(const struct config *c)
{
    return c->version;
}

bool config_enforces(const struct config *c, const char *what)
{
    (void)c, (void)what;
    return false;
}

/* The machine has no template for its Node. */
int node_template_load(struct k8s_node *node, struct arena *arena, struct err *err)
{
    (void)node, (void)arena, (void)err;
    return 0;
}

/* ---- the agent ---- */

static struct rt_fake *fake;
static struct events *events;
static struct node *node;

static bool uses_volume, in_use_is_settled;

static size_t volumes_in_use(void *user, const char **ret, size_t max)
{
    (void)user;
    if (max)
        *ret = "disk";
    return uses_volume;
}

static void on_in_use_settled(void *user)
{
    (void)user;
    in_use_is_settled = true;
}

static void start_node(void)
{
    static char name[] = "n1", ip[] = "10.0.0.1";
    static char *ips[] = { ip, NULL };
    static const char *const features[] = { "NewFeature", NULL };
    static const struct machine_facts facts = {
        .name = name, .ips = ips, .cpus = 2, .memory_bytes = GIB, .boot_id = "b1", .architecture = "amd64"
    };
    static const struct config config = { .register_node = true,
                                          .max_pods = 110,
                                          .lease_duration_s = 40,
                                          .status_update_ms = 10LL * SECOND_MS,
                                          .status_report_ms = 5LL * MINUTE_MS };

    node = node_new(&(struct node_opts){ .events = events,
                                         .config = &config,
                                         .facts = &facts,
                                         .runtime = rt_fake_runtime(fake),
                                         .volumes_in_use = volumes_in_use,
                                         .in_use_settled = on_in_use_settled,
                                         .declared_features = features });
}

static void setup(void)
{
    static uint64_t seed;

    api_server_start(++seed);
    uses_volume = false;
    assert_int_equal(rt_fake_new(api.loop, &fake, NULL), 0);
    events = events_new(&(struct events_opts){ .component = "kubelet", .host = "n1" });
    start_node();
}

static void teardown(void)
{
    node_free(node);
    events_free(events);
    rt_fake_free(fake);
    api_server_stop();
}

EACH_FACT(setup, teardown);

static const struct k8s_node_status *stored_status(void)
{
    return &API_OBJECT(K8S_KIND_NODE, k8s_node)->status;
}

static bool reports_version(const char *version)
{
    return str_has_prefix(stored_status()->node_info.kubelet_version, version) &&
           str_eq(node_kubernetes_version(node), version);
}

/* ---- volumesInUse ---- */

static void set_volume_in_use(bool in_use)
{
    uses_volume = in_use;
    in_use_is_settled = false;
    node_status_soon(node);
    sim_run_for(api.loop, SECOND_MS);
}

static enum k8s_outcome time_out(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return K8S_UNREACHABLE;
}

FACT(volumes_in_use_is_not_settled_while_a_failed_patch_may_have_changed_it)
{
    set_volume_in_use(true);
    api.kinds[K8S_KIND_NODE].validate = time_out;
    set_volume_in_use(false);
    set_volume_in_use(true); /* The agent's Node is as desired again, but the server's may not be. */
    assert_false(in_use_is_settled);
    api.kinds[K8S_KIND_NODE].validate = NULL;
    sim_run_for(api.loop, 5LL * SECOND_MS);
    assert_true(in_use_is_settled);
}

FACT(volumes_in_use_is_written_at_once_although_the_server_rewrites_other_fields)
{
    api.kinds[K8S_KIND_NODE].mutation = DROPS_NEW_FIELDS;
    sim_run_for(api.loop, MINUTE_MS);
    for (size_t i = 1; i <= 9; i++) {
        set_volume_in_use(i % 2);
        assert_int_equal(stored_status()->volumes_in_use.len, i % 2);
        assert_true(in_use_is_settled);
    }
    api_patch(K8S_KIND_NODE, "{'status':{'volumesInUse':null}}");
    sim_run_for(api.loop, SECOND_MS);
    assert_int_equal(stored_status()->volumes_in_use.len, 1);
}

/* ---- the Node ---- */

FACT(an_idle_node_sends_only_heartbeats_whatever_the_server_stores)
{
    static const char *const mutations[] = {
        NULL,
        DROPS_NEW_FIELDS,
        "{'status':null}",
        "{'status':{'nodeInfo':{'kubeProxyVersion':'default'},'daemonEndpoints':{'kubeletEndpoint':{'Port':1}}}}",
        "{'status':{'capacity':{'cpu':'8'},'allocatable':{'cpu':'#'}}}",
        "{'status':{'addresses':[{'type':'ExternalIP','address':'192.0.2.1'}]}}",
        "{'status':{'conditions':[{'type':'Ready','status':'False','message':'#'}]}}",
        "{'status':{'conditions':[{'type':'Ready','lastTransitionTime':null,'lastHeartbeatTime':null}]}}",
        "{'status':{'conditions':[{'type':'DiskPressure','$patch':'delete'},{'type':'Other','status':'#'}]}}",
        "{'metadata':{'labels':{'kubernetes.io/hostname':'#'}}}",
        "{'metadata':{'labels':null,'annotations':null}}",
    };

    for (size_t i = 0; i < ARRAY_LEN(mutations); i++) {
        teardown();
        setup();
        api.kinds[K8S_KIND_NODE].mutation = mutations[i];
        const unsigned at_start = api_requests_during(K8S_KIND_NODE, 2LL * MINUTE_MS);
        const unsigned later = api_requests_during(K8S_KIND_NODE, 30LL * MINUTE_MS);
        if (at_start > 4 || later < 5 || later > 6 || api.version_requests != 1)
            fail_msg("%u requests at the start and %u later: %s", at_start, later, str_or(mutations[i], "unchanged"));
    }
}

FACT(nodes_that_start_together_report_at_different_times)
{
    unsigned early = 0;

    for (int i = 0; i < 40; i++) {
        teardown();
        setup();
        sim_run_for(api.loop, 2LL * MINUTE_MS);
        early += api_requests_during(K8S_KIND_NODE, 170LL * SECOND_MS);
    }
    assert_in_range(early, 8, 30);
}

FACT(a_server_that_drops_fields_still_gets_changes_and_corrections)
{
    api.kinds[K8S_KIND_NODE].mutation = DROPS_NEW_FIELDS;
    sim_run_for(api.loop, MINUTE_MS);
    node_set_stall(node, "stalled");
    assert_int_equal(api_requests_during(K8S_KIND_NODE, SECOND_MS), 1);
    assert_false(node_status_ready(stored_status()));
    node_set_stall(node, NULL);
    assert_int_equal(api_requests_during(K8S_KIND_NODE, SECOND_MS), 1);
    api_patch(K8S_KIND_NODE, MARKS_UNKNOWN);
    assert_int_equal(api_requests_during(K8S_KIND_NODE, SECOND_MS), 1);
    assert_true(node_status_ready(stored_status()));
}

FACT(an_overwrite_that_crosses_a_write_is_corrected)
{
    sim_run_for(api.loop, MINUTE_MS);
    api.kinds[K8S_KIND_NODE].mutation = MARKS_UNKNOWN; /* Only the response to the heartbeat shows it. */
    while (node_status_ready(stored_status()))
        assert_true(sim_step(api.loop));
    api.kinds[K8S_KIND_NODE].mutation = NULL;
    sim_run_for(api.loop, SECOND_MS);
    assert_true(node_status_ready(stored_status()));
}

FACT(the_writes_of_other_clients_cause_none)
{
    api.kinds[K8S_KIND_NODE].mutation = DROPS_NEW_FIELDS;
    api_patch(K8S_KIND_NODE, "{'metadata':{'name':'n1'},'status':{'conditions':[{'type':'Other','status':'True'}]}}");
    sim_run_for(api.loop, MINUTE_MS);
    for (int i = 0; i < 100; i++) {
        api_patch(K8S_KIND_NODE, "{'status':{'conditions':[{'type':'Other','message':'#'}]}}");
        assert_int_equal(api_requests_during(K8S_KIND_NODE, SECOND_MS), 0);
    }
}

FACT(the_last_of_many_changes_arrives_and_their_rate_is_limited)
{
    unsigned requests = 0;

    api.kinds[K8S_KIND_NODE].mutation = DROPS_NEW_FIELDS;
    sim_run_for(api.loop, 3LL * MINUTE_MS);
    for (int round = 0; round < 10; round++) {
        for (int i = 0; i <= 200 + round; i++) {
            node_set_stall(node, i % 2 ? "stalled" : NULL);
            requests += api_requests_during(K8S_KIND_NODE, 10);
        }
        requests += api_requests_during(K8S_KIND_NODE, SECOND_MS);
        assert_int_equal(node_status_ready(stored_status()), round % 2 == 0);
    }
    assert_in_range(requests, 10, K8S_WRITER_BURST + 31 * SECOND_MS / K8S_WRITER_INTERVAL_MS);
}

static void mark_unknown(void)
{
    api_patch(K8S_KIND_NODE, MARKS_UNKNOWN);
}

static void delete_node(void)
{
    api_delete(K8S_KIND_NODE);
}

FACT(a_controller_that_undoes_each_write_is_corrected_every_ten_seconds)
{
    void (*const controllers[])(void) = { mark_unknown, delete_node };

    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        teardown();
        setup();
        api.kinds[K8S_KIND_NODE].controller = controllers[i];
        assert_in_range(api_requests_during(K8S_KIND_NODE, MINUTE_MS), 6, 30);
        assert_in_range(api_requests_during(K8S_KIND_NODE, MINUTE_MS), 6, 18);
        api.kinds[K8S_KIND_NODE].controller = NULL;
        sim_run_for(api.loop, 11LL * SECOND_MS);
        assert_true(node_status_ready(stored_status()));
    }
}

static enum k8s_outcome reject(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return K8S_FORBIDDEN;
}

FACT(rejected_writes_back_off)
{
    api.kinds[K8S_KIND_NODE].validate = api.kinds[K8S_KIND_LEASE].validate = reject;
    assert_in_range(api_requests_during(K8S_KIND_NODE, MINUTE_MS), 12, 18);
    api.kinds[K8S_KIND_NODE].validate = NULL;
    assert_in_range(api_requests_during(K8S_KIND_LEASE, MINUTE_MS), 20, 34);
    assert_true(node_status_ready(stored_status()));
}

static enum k8s_outcome fail_on_labels(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored;
    return k8s_object_metadata(written)->labels.len ? K8S_SERVER_ERROR : K8S_OK;
}

FACT(a_failing_label_patch_does_not_block_the_status)
{
    api_patch(K8S_KIND_NODE, "{'metadata':{'name':'n1'}}");
    api.kinds[K8S_KIND_NODE].validate = fail_on_labels;
    sim_run_for(api.loop, SECOND_MS);
    assert_true(node_status_ready(stored_status()));
    assert_in_range(api_requests_during(K8S_KIND_NODE, 10LL * MINUTE_MS), 8, 20);
    node_set_stall(node, "stalled");
    sim_run_for(api.loop, SECOND_MS);
    assert_false(node_status_ready(stored_status()));

    api.kinds[K8S_KIND_NODE].validate = NULL;
    sim_run_for(api.loop, 2LL * MINUTE_MS);
    assert_non_null(json_map_get(&API_OBJECT(K8S_KIND_NODE, k8s_node)->metadata.labels, "kubernetes.io/hostname"));
}

/* ---- the Lease and events ---- */

FACT(a_lease_is_renewed_every_ten_seconds_whatever_the_server_stores)
{
    static const char *const mutations[] = {
        "{'spec':null}",
        "{'spec':{'leaseDurationSeconds':0,'holderIdentity':'#','renewTime':'2000-01-01T00:00:00.000000Z'}}",
        "{'metadata':{'ownerReferences':null}}",
    };

    sim_run_for(api.loop, MINUTE_MS);
    for (size_t i = 0; i < ARRAY_LEN(mutations); i++) {
        api.kinds[K8S_KIND_LEASE].mutation = mutations[i];
        assert_in_range(api_requests_during(K8S_KIND_LEASE, 10LL * MINUTE_MS), 57, 60);
    }
}

FACT(a_lease_that_another_client_has_changed_is_repaired)
{
    for (int i = 0; i < 6; i++) {
        sim_run_for(api.loop, MINUTE_MS + 10LL * i * SECOND_MS);
        api_patch(K8S_KIND_LEASE, "{'spec':{'leaseDurationSeconds':1}}");
        sim_run_for(api.loop, 80LL * SECOND_MS);
        assert_int_equal(API_OBJECT(K8S_KIND_LEASE, k8s_lease)->spec.lease_duration_seconds.value, 40);
    }
}

static void delete_event(void)
{
    api_delete(K8S_KIND_EVENT);
}

FACT(an_event_takes_at_most_two_requests_and_a_flood_is_dropped)
{
    const struct k8s_object_reference about = { .kind = "Pod", .namespace = "ns", .name = "p", .uid = "u" };
    unsigned requests = 0;

    sim_run_for(api.loop, MINUTE_MS);
    api.kinds[K8S_KIND_EVENT].mutation = "{'count':null,'message':'#','lastTimestamp':null}";
    api.kinds[K8S_KIND_EVENT].controller = delete_event;
    for (int i = 0; i < 200; i++) {
        events_record(events, &about, EVENT_WARNING, "Reason", "message");
        requests += api_requests_during(K8S_KIND_EVENT, SECOND_MS);
    }
    assert_int_equal(requests, 1 + 2 * 24);
    assert_int_equal(api_requests_during(K8S_KIND_EVENT, 60LL * MINUTE_MS), 0);
}

/* ---- the version ---- */

static enum k8s_outcome expect_version_32(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored;
    assert_true(str_has_prefix(K8S_OBJECT_AS(written, k8s_node)->status.node_info.kubelet_version, "v1.32.0+"));
    return K8S_OK;
}

FACT(the_node_is_never_newer_than_the_server_and_follows_an_upgrade)
{
    api.version = "{'major':'1','minor':'32+'}";
    api.kinds[K8S_KIND_NODE].validate = expect_version_32;
    sim_run_for(api.loop, MINUTE_MS);
    assert_true(reports_version("v1.32.0"));

    api.kinds[K8S_KIND_NODE].validate = NULL;
    api.version = "{'major':'1','minor':'33'}";
    api_interrupt_watches();
    sim_run_for(api.loop, 11LL * SECOND_MS);
    assert_true(reports_version("v1.33.0"));

    api.version = "{'major':'1','minor':'39'}"; /* A load balancer can hide the restart. */
    sim_run_for(api.loop, 61LL * MINUTE_MS);
    assert_true(reports_version(KUBERNETES_VERSION));
    assert_int_equal(api.version_requests, 3);
}

FACT(without_access_to_the_version_the_node_keeps_the_one_that_it_had)
{
    api.version = NULL;
    api_patch(K8S_KIND_NODE, "{'metadata':{'name':'n1'},'status':{'nodeInfo':{'kubeletVersion':'v1.34.2'}}}");
    node_free(node);
    start_node();
    sim_run_for(api.loop, 10LL * MINUTE_MS);
    assert_true(node_status_ready(stored_status()));
    assert_true(reports_version("v1.34.0"));
    assert_int_equal(api.version_requests, 20);
    sim_run_for(api.loop, 540LL * MINUTE_MS);
    api.version_requests = 0;
    sim_run_for(api.loop, 180LL * MINUTE_MS);
    assert_int_equal(api.version_requests, 3); /* The interval has reached one hour. */
}

FACT(the_node_follows_a_server_that_has_refused_its_version_for_minutes)
{
    api.version = NULL;
    sim_run_for(api.loop, 5LL * MINUTE_MS);
    api.version = "{'major':'1','minor':'33'}";
    sim_run_for(api.loop, MINUTE_MS);
    assert_true(reports_version("v1.33.0"));
}
