/* SPDX-License-Identifier: Apache-2.0 */
/* sim_certificates.c - pod certificates, trust bundles and the node's own requests, over hours of virtual time. */
#include "base/limits.h"
#include "base/worker.h"
#include "certificates_server.h"
#include "environment/projected_pem.h"
#include "fact_object.h"
#include "k8s/certificate_signing_request.h"
#include "k8s/cluster_trust_bundle.h"
#include "pem_certificates.h"
#include "pki/pki.h"
#include "pod_certificate_plan.h"
#include "pod_certificates.h"
#include "sim.h"
#include "trust_bundles.h"

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE };

static struct {
    struct pod_certificates *certificates;
    struct trust_bundles *bundles;
    struct list certificate_list, bundle_list;
    struct references refs;
    const void *holders[2 * LIMIT_POD_CERTIFICATES]; /* for each reference, its certificate or its bundle */
    struct k8s_object *pod;
    const char *uid;
    struct buf warnings;
    unsigned changes;
} node;

static void on_changed(void *user, const char *uid)
{
    (void)user;
    assert_string_equal(uid, "pod-uid");
    node.changes++;
}

static void on_bundle_changed(void *context)
{
    on_changed(context, "pod-uid");
}

static void on_warning(void *user, const struct k8s_pod *pod, const char *reason, const char *message)
{
    (void)user, (void)pod;
    buf_printf(&node.warnings, "%s: %s\n", reason, message);
}

static const char *node_uid(void *user)
{
    (void)user;
    return node.uid;
}

static void setup(void)
{
    static const struct refs_events events = {
        .changed = on_changed, .warning = on_warning, .node_uid = node_uid, .node_name = "n1"
    };

    server_start(1);
    memset(&node, 0, sizeof(node));
    node.certificates = pod_certificates_new(NULL, &events);
    node.bundles = trust_bundles_new(NULL);
    node.uid = "node-uid";
    buf_init(&node.warnings, SIZE_MAX);
    list_init(&node.certificate_list);
    list_init(&node.bundle_list);
}

static void remove_pod(void)
{
    pod_certificate_list_free(&node.certificate_list);
    trust_bundle_users_free(&node.bundle_list);
    references_done(&node.refs);
    node.pod = k8s_object_unref(node.pod);
}

static void teardown(void)
{
    remove_pod();
    pod_certificates_free(node.certificates);
    trust_bundles_free(node.bundles);
    worker_drain(server.loop);
    buf_done(&node.warnings);
    server_stop();
}
EACH_FACT(setup, teardown);

static void restart(void)
{
    teardown();
    setup();
}

static void add_pod(const char *phase, const char *sources)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'p','namespace':'ns','uid':'pod-uid'},'status':{'phase':'%s'},'spec':{"
                           "'serviceAccountName':'sa','volumes':[{'name':'v','projected':{'sources':[%s]}}]}}",
                           phase, sources);

    node.pod = fact_object(&k8s_pod_type, json);
    references_of_volume(&node.refs, K8S_OBJECT_AS(node.pod, k8s_pod)->spec.volumes.items);
    for (size_t i = 0; i < node.refs.len; i++) {
        if (node.refs.items[i].kind == REFERENCE_POD_CERTIFICATE)
            node.holders[i] =
                pod_certificate_new(node.certificates, &node.certificate_list, node.pod, &node.refs.items[i]);
        else
            node.holders[i] =
                trust_bundle_user_new(node.bundles, &node.bundle_list, &node.refs.items[i], on_bundle_changed, NULL);
    }
}

static const struct projected_pem *content(size_t source)
{
    const struct reference *ref = &node.refs.items[source];

    return K8S_OBJECT_AS(ref->kind == REFERENCE_POD_CERTIFICATE ? pod_certificate_content(node.holders[source])
                                                                : trust_bundle_content(node.holders[source]),
                         projected_pem);
}

static void run_for(int64_t ms)
{
    sim_run_for(server.loop, ms);
}

static void assert_state(const char *state)
{
    AUTO(free) char *expected = xasprintf("states{signer_name=\"example.com/s\",state=\"%s\"} 1\n", state);
    AUTO(buf_done) struct buf page = BUF_TEXT;

    pod_certificates_write_states(node.certificates, "states", &page);
    assert_string_equal(buf_str(&page), expected);
}

/* ---- signers ---- */

#define CERTIFICATE "{'podCertificate':{'signerName':'example.com/s','keyType':'ED25519','keyPath':'k'}}"

static struct k8s_time server_time_in(int64_t ms)
{
    return k8s_time_at(k8s_client_wall_ns(NULL) + ms * NS_PER_MS);
}

static void decide(const struct k8s_object *object, const char *type, struct k8s_pod_certificate_request_status status)
{
    struct k8s_pod_certificate_request request = *K8S_OBJECT_AS(object, k8s_pod_certificate_request);
    const struct k8s_condition condition = { .type = type, .status = "True", .reason = "Policy", .message = "no" };

    request.status = status;
    request.status.conditions.items = &condition;
    request.status.conditions.len = 1;
    server_put(&k8s_pod_certificate_request_type, &request);
}

/* The node checks only that a certificate contains its public key, so the request's bytes can stand in for one. */
static void issue(const struct k8s_object *object, struct k8s_time refresh, struct k8s_time expiry)
{
    const struct k8s_pod_certificate_request_spec *spec = &K8S_OBJECT_AS(object, k8s_pod_certificate_request)->spec;
    const struct json_bytes *der = spec->pkix_public_key.len ? &spec->pkix_public_key : &spec->stub_pkcs10_request;
    AUTO(buf_done) struct buf chain = BUF_TEXT;

    pem_write_certificate(&chain, der->data, der->len);
    decide(object, "Issued",
           (struct k8s_pod_certificate_request_status){
               .certificate_chain = chain.data, .begin_refresh_at = refresh, .not_after = expiry });
}

static void sign_for_an_hour(struct k8s_object *request)
{
    issue(request, server_time_in(30 * MINUTE), server_time_in(HOUR));
}

static void sign_without_times(struct k8s_object *request)
{
    issue(request, (struct k8s_time){ .has = false }, (struct k8s_time){ .has = false });
}

static void sign_for_the_past(struct k8s_object *request)
{
    issue(request, k8s_time_at(INT64_MIN), k8s_time_at(INT64_MIN));
}

static void sign_without_a_chain(struct k8s_object *request)
{
    decide(request, "Issued", (struct k8s_pod_certificate_request_status){ .certificate_chain = NULL });
}

static void sign_another_key(struct k8s_object *request)
{
    decide(request, "Issued",
           (struct k8s_pod_certificate_request_status){
               .certificate_chain = "-----BEGIN CERTIFICATE-----\nQUFB\n-----END CERTIFICATE-----\n" });
}

static void delete_at_once(struct k8s_object *request)
{
    server_delete(k8s_object_id(request).name);
}

/* ---- pod certificates ---- */

FACT(a_request_names_the_pod_its_account_and_its_node)
{
    add_pod("Pending", "{'podCertificate':{'signerName':'example.com/s','keyType':'ECDSAP256','keyPath':'k',"
                       "'maxExpirationSeconds':3600,'userAnnotations':{'example.com/a':'b'}}}");
    run_for(HOUR);
    const struct k8s_pod_certificate_request *r = K8S_OBJECT_AS(server_newest(), k8s_pod_certificate_request);
    assert_int_equal(server.creates, 1);
    assert_string_equal(r->metadata.namespace, "ns");
    assert_string_equal(r->metadata.owner_references.items[0].uid, "pod-uid");
    assert_string_equal(r->spec.service_account_uid, "account-uid");
    assert_string_equal(r->spec.node_uid, "node-uid");
    assert_int_equal(r->spec.max_expiration_seconds.value, 3600);
    assert_string_equal(json_map_get(&r->spec.unverified_user_annotations, "example.com/a"), "b");
    assert_string_equal(content(0)->error, "credential bundle is not issued yet");
    assert_state("not_yet_issued");
    assert_int_equal(node.changes + node.warnings.len, 0);
}

FACT(a_decision_counts_whether_it_arrives_before_or_after_the_response)
{
    for (int64_t delay_ms = 0; delay_ms <= 100; delay_ms += 100) {
        restart();
        server.response_delay_ms = delay_ms;
        server.on_created = delay_ms ? sign_for_an_hour : NULL;
        add_pod("Pending", CERTIFICATE);
        run_for(SECOND);
        if (!server.on_created)
            sign_for_an_hour(server_newest());
        assert_null(content(0)->error);
        assert_int_equal(node.changes, 1);
        assert_state("fresh");
    }
}

FACT(a_refresh_has_a_new_key_and_follows_the_servers_clock)
{
    static const int64_t ahead_ms[] = { 0, -48 * HOUR, 48 * HOUR };

    for (size_t i = 0; i < ARRAY_LEN(ahead_ms); i++) {
        restart();
        server.clock_ahead_ms = ahead_ms[i];
        server.on_created = sign_for_an_hour;
        add_pod("Pending", CERTIFICATE);
        run_for(30 * MINUTE);
        AUTO(free) char *first = xstrdup(content(0)->private_key);
        assert_int_equal(server.creates, 1);
        run_for(5 * MINUTE + SECOND);
        assert_int_equal(server.creates, 2);
        assert_string_not_equal(content(0)->private_key, first);
        assert_string_equal(buf_str(&node.warnings), "");
    }
}

FACT(a_late_refresh_keeps_the_certificate_and_warns_once)
{
    server.on_created = sign_for_an_hour;
    add_pod("Pending", CERTIFICATE);
    run_for(SECOND);
    server.on_created = NULL;
    run_for(46 * MINUTE);
    assert_state("overdue_for_refresh");
    run_for(2 * HOUR);
    assert_state("expired");
    assert_string_equal(buf_str(&node.warnings), "CertificateOverdueForRefresh: PodCertificate refresh overdue\n"
                                                 "CertificateExpired: PodCertificate expired\n");
    assert_non_null(content(0)->private_key);
    assert_int_equal(server.creates, 2);
    sign_for_an_hour(server_newest());
    assert_state("fresh");
    assert_int_equal(node.changes, 2);
}

FACT(a_running_pod_is_warned_if_no_certificate_follows_a_restart)
{
    add_pod("Running", CERTIFICATE);
    run_for(HOUR);
    assert_string_equal(buf_str(&node.warnings), "CertificateOverdueForRefresh: PodCertificate refresh overdue\n");
}

FACT(denial_and_failure_are_final)
{
    static const struct {
        const char *type, *state, *warning, *error;
    } cases[] = {
        { "Denied", "denied", "Denied: PodCertificateRequest ns/req-1 was denied, reason=\"Policy\", message=\"no\"\n",
          "PodCertificateRequest was permanently denied: reason=\"Policy\" message=\"no\"" },
        { "Failed", "failed", "Failed: PodCertificateRequest ns/req-1 failed, reason=\"Policy\", message=\"no\"\n",
          "PodCertificateRequest was permanently failed: reason=\"Policy\" message=\"no\"" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        restart();
        add_pod("Pending", CERTIFICATE);
        run_for(SECOND);
        decide(server_newest(), cases[i].type,
               (struct k8s_pod_certificate_request_status){ .certificate_chain = NULL });
        server_delete("req-1");
        run_for(24 * HOUR);
        assert_int_equal(server.creates, 1);
        assert_string_equal(buf_str(&node.warnings), cases[i].warning);
        assert_string_equal(content(0)->error, cases[i].error);
        assert_state(cases[i].state);
    }
}

FACT(a_deleted_request_is_replaced)
{
    add_pod("Pending", CERTIFICATE);
    run_for(30 * MINUTE);
    server.on_created = sign_for_an_hour;
    server_delete("req-1");
    run_for(SECOND);
    assert_null(content(0)->error);
}

FACT(no_server_causes_a_request_loop)
{
    static const struct {
        void (*on_created)(struct k8s_object *request);
        enum k8s_outcome create_error;
        unsigned most_per_hour;
        const char *error; /* a part of it; NULL: there is a certificate */
    } cases[] = {
        { sign_without_times, K8S_OK, 2, NULL },
        { sign_for_the_past, K8S_OK, 12, NULL },
        { sign_without_a_chain, K8S_OK, 6, "holds no certificate" },
        { sign_another_key, K8S_OK, 6, "was issued for another key" },
        { delete_at_once, K8S_OK, 6, "not issued yet" },
        { NULL, K8S_FORBIDDEN, 30, "while creating PodCertificateRequest: a webhook denied the request" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        restart();
        server.on_created = cases[i].on_created;
        server.create_error = cases[i].create_error;
        add_pod("Pending", CERTIFICATE);
        run_for(HOUR);
        assert_in_range(TAKE(server.creates, 1000), 1, cases[i].most_per_hour + 10);
        run_for(HOUR);
        assert_in_range(server.creates - 1000, 1, cases[i].most_per_hour);
        assert_true(cases[i].error ? strstr(content(0)->error, cases[i].error) != NULL : !content(0)->error);
    }
}

FACT(a_request_waits_for_the_registration_of_the_node)
{
    node.uid = NULL;
    server.on_created = sign_for_an_hour;
    add_pod("Pending", CERTIFICATE);
    run_for(SECOND);
    assert_int_equal(server.creates, 0);
    node.uid = "node-uid";
    run_for(5 * SECOND);
    assert_null(content(0)->error);
}

FACT(each_served_version_gets_the_proof_that_it_knows)
{
    static const struct {
        const char *version;
        bool knows_stub_request;
        unsigned creates;
    } cases[] = { { "v1", true, 1 }, { "v1beta1", true, 1 }, { "v1beta1", false, 2 }, { "v1alpha1", false, 1 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        restart();
        server.version = cases[i].version;
        server.knows_stub_request = cases[i].knows_stub_request;
        server.on_created = sign_for_an_hour;
        add_pod("Pending", CERTIFICATE);
        run_for(SECOND);
        assert_null(content(0)->error);
        assert_int_equal(server.creates, cases[i].creates);
    }
}

FACT(a_refresh_follows_an_upgrade_of_the_server)
{
    server.version = "v1beta1";
    server.knows_stub_request = false;
    server.on_created = sign_for_an_hour;
    add_pod("Pending", CERTIFICATE);
    run_for(SECOND);
    server.version = "v1";
    server.knows_stub_request = true;
    server.creates = 100;
    run_for(36 * MINUTE);
    assert_int_equal(server.creates, 101);
    assert_string_equal(K8S_OBJECT_AS(server_newest(), k8s_pod_certificate_request)->api_version,
                        "certificates.k8s.io/v1");
}

FACT(a_server_without_the_api_is_named_and_polled_slowly)
{
    server.version = NULL;
    server.on_created = sign_for_an_hour;
    add_pod("Pending", CERTIFICATE);
    run_for(HOUR);
    assert_string_equal(content(0)->error, "credential bundle is not issued yet: the API server does not serve "
                                           "podcertificaterequests in certificates.k8s.io/v1, v1beta1 or v1alpha1");
    assert_false(pod_certificate_is_pending(node.holders[0]));
    assert_in_range(server.lists, 3, 3 * 66);
    assert_int_equal(node.changes, 1);
    server.version = "v1";
    run_for(2 * MINUTE);
    assert_null(content(0)->error);
}

FACT(rsa_keys_are_generated_in_turn_even_if_their_pod_is_deleted)
{
    static const char rsa[] = "{'podCertificate':{'signerName':'example.com/s','keyType':'RSA3072','keyPath':'k'}}";

    server.on_created = sign_for_an_hour;
    add_pod("Pending", rsa);
    assert_true(sim_step(server.loop)); /* This submits the key's job. */
    remove_pod();
    add_pod("Pending", rsa);
    run_for(SECOND);
    assert_null(content(0)->error);
    assert_int_equal(server.creates, 1);
}

FACT(an_unknown_key_type_is_named)
{
    add_pod("Pending", "{'podCertificate':{'signerName':'example.com/s','keyType':'MLDSA65','keyPath':'k'}}");
    run_for(MINUTE);
    assert_non_null(strstr(content(0)->error, "unknown key type \"MLDSA65\""));
    assert_int_equal(server.creates, 0);
}

FACT(a_pod_can_be_deleted_at_any_step)
{
    for (unsigned steps = 0; steps < 12; steps++) {
        restart();
        server.on_created = sign_for_an_hour;
        add_pod("Pending", CERTIFICATE "," CERTIFICATE);
        for (unsigned i = 0; i < steps; i++)
            assert_true(sim_step(server.loop));
        remove_pod();
        const unsigned creates = server.creates;
        run_for(HOUR);
        assert_int_equal(server.creates, creates);
        assert_true(list_empty(&server.watches));
    }
}

/* ---- trust bundles ---- */

#define PEM(base64) "-----BEGIN CERTIFICATE-----\n" base64 "\n-----END CERTIFICATE-----\n"
#define BUNDLE      "{'clusterTrustBundle':{'signerName':'example.com/s','labelSelector':{},'path':'ca'}}"

static void put_bundle(const char *name, const char *signer, const char *pem)
{
    const struct k8s_cluster_trust_bundle bundle = { .metadata = { .name = name }, .spec = { signer, pem } };

    server_put(&k8s_cluster_trust_bundle_type, &bundle);
    run_for(SECOND);
}

FACT(nothing_is_watched_without_a_pod_that_needs_it)
{
    run_for(HOUR);
    assert_int_equal(server.lists, 0);
    add_pod("Pending", BUNDLE);
    assert_null(content(0));
    run_for(SECOND);
    remove_pod();
    add_pod("Pending", BUNDLE);
    run_for(HOUR);
    assert_int_equal(server.lists, 1);
    remove_pod();
    run_for(MINUTE);
    assert_true(list_empty(&server.watches));
}

FACT(a_projection_follows_its_bundles_and_no_others)
{
    server.version = "v1alpha1";
    add_pod("Pending", BUNDLE "," BUNDLE);
    run_for(SECOND);
    assert_non_null(strstr(content(0)->error, "matched zero ClusterTrustBundles"));
    put_bundle("b", "example.com/s", PEM("QkJC"));
    put_bundle("a", "example.com/s", PEM("QUFB"));
    assert_string_equal(content(0)->certificates, PEM("QUFB") PEM("QkJC"));
    assert_ptr_equal(content(0), content(1));
    node.changes = 0;
    put_bundle("other", "example.com/other", PEM("Q0ND"));
    put_bundle("duplicate", "example.com/s", PEM("QUFB"));
    assert_int_equal(node.changes, 0);
    server_delete("b");
    run_for(SECOND);
    assert_string_equal(content(0)->certificates, PEM("QUFB"));
    assert_int_equal(node.changes, 2);
}

FACT(a_bundle_survives_an_upgrade_of_the_server)
{
    server.version = "v1beta1";
    put_bundle("a", "example.com/s", PEM("QUFB"));
    add_pod("Pending", BUNDLE);
    run_for(SECOND);
    server.version = "v1";
    run_for(MINUTE);
    assert_int_equal(node.changes, 1);
    put_bundle("a", "example.com/s", PEM("QkJC"));
    assert_string_equal(content(0)->certificates, PEM("QkJC"));
}

FACT(an_optional_bundle_fails_on_a_server_without_the_api)
{
    server.version = NULL;
    add_pod("Pending", "{'clusterTrustBundle':{'name':'a','optional':true,'path':'ca'}}");
    run_for(SECOND);
    assert_non_null(strstr(content(0)->error, "does not serve clustertrustbundles"));
}

/* ---- the node's CertificateSigningRequests ---- */

static void deny_signing_request(struct k8s_object *object)
{
    struct k8s_certificate_signing_request request = *K8S_OBJECT_AS(object, k8s_certificate_signing_request);
    const struct k8s_certificate_signing_request_condition denied = { .type = "Denied", .status = "True" };

    request.status.conditions.items = &denied;
    request.status.conditions.len = 1;
    server_put(&k8s_certificate_signing_request_type, &request);
}

static void sign_with_garbage(struct k8s_object *object)
{
    struct k8s_certificate_signing_request request = *K8S_OBJECT_AS(object, k8s_certificate_signing_request);

    request.status.certificate = request.spec.request;
    server_put(&k8s_certificate_signing_request_type, &request);
}

static void fail_on_certificate(void *user, const struct certificate *c)
{
    (void)user, (void)c;
    fail_msg("the node took a certificate that nobody issued");
}

FACT(no_server_causes_a_loop_of_signing_requests)
{
    void (*const controllers[])(struct k8s_object *) = { delete_at_once, deny_signing_request, sign_with_garbage };

    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        restart();
        server.on_created = controllers[i];
        server.response_delay_ms = 1;
        struct pki *pki = pki_new(&(struct pki_opts){ .subject = { .use = PKI_CLIENT, .node_name = "n1" },
                                                      .path = fact_path("%zu/kubelet-client-current.pem", i),
                                                      .usable = fail_on_certificate });
        run_for(HOUR);
        pki_free(pki);
        assert_in_range(server.creates, 10, 21);
    }
}
