/* SPDX-License-Identifier: Apache-2.0 */
/* test_projected_pem.c - the files of clusterTrustBundle and podCertificate sources. */
#include "environment/projected_pem.h"

#include "fact_object.h"
#include "kind.h"

#define SOURCES                                        \
    "{'clusterTrustBundle':{'name':'b','path':'ca'}}," \
    "{'podCertificate':{'credentialBundlePath':'both','keyPath':'tls/key','certificateChainPath':'tls/chain'}}"
#define BUNDLE     "{'certificates':'A'}"
#define ISSUED     "{'privateKey':'K','certificates':'C'}"
#define NOT_ISSUED "{'error':'not issued'}"

/* Builds the payload of the volume in the test's directory, and returns the error message or "". */
static const char *project(const char *spec, const char *bundle_json, const char *certificate_json, struct payload *ret)
{
    static struct err err;
    AUTO(free)
    char *json = xasprintf("{'spec':{%s'volumes':[{'name':'v','projected':{'sources':[" SOURCES "]}}]}}", spec);
    AUTO(k8s_object_unref) struct k8s_object *object = fact_object(&k8s_pod_type, json);
    AUTO(k8s_object_unref) struct k8s_object *bundle = fact_object(&projected_pem_type, bundle_json);
    AUTO(k8s_object_unref) struct k8s_object *certificate = fact_object(&projected_pem_type, certificate_json);
    const struct fetched items[] = {
        { .kind = REFERENCE_TRUST_BUNDLE, .name = "v", .object = bundle },
        { .kind = REFERENCE_POD_CERTIFICATE, .name = "other", .source_index = 1, .object = bundle },
        { .kind = REFERENCE_POD_CERTIFICATE, .name = "v", .source_index = 1, .object = certificate },
    };
    const struct fetched_set set = { .items = items, .len = ARRAY_LEN(items) };
    const struct volume_request req = { .pod = K8S_OBJECT_AS(object, k8s_pod), .fetched = &set };
    const struct payload_args args = {
        .req = &req, .volume = "v", .dir = fact_path("."), .payload = ret, .mode = 0644
    };

    return payload_add_projected(&args, req.pod->spec.volumes.items[0].projected, &err) < 0 ? err.msg : "";
}

static void write_volume(const char *bundle, const char *certificate)
{
    AUTO(payload_done) struct payload payload = { 0 };
    struct err err = ERR_INIT;

    assert_string_equal(project("", bundle, certificate, &payload), "");
    assert_int_equal(payload_write(fact_path("."), &payload, &err), 0);
}

FACT(the_credential_bundle_has_the_key_before_the_chain)
{
    write_volume(BUNDLE, ISSUED);
    fact_file_says("ca", "A");
    fact_file_says("both", "KC");
    fact_file_says("tls/key", "K");
    fact_file_says("tls/chain", "C");
}

FACT(a_user_or_an_fs_group_makes_the_files_private)
{
    static const struct {
        const char *spec;
        mode_t mode;
        uid_t uid;
    } cases[] = {
        { "'containers':[{}],", 0644, 0 },
        { "'containers':[{'securityContext':{'runAsUser':7}}],", 0600, 7 },
        { "'containers':[{'securityContext':{'runAsUser':7}},{}],", 0644, 0 },
        { "'containers':[{}],'securityContext':{'fsGroup':9},", 0600, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(payload_done) struct payload payload = { 0 };

        assert_string_equal(project(cases[i].spec, BUNDLE, ISSUED, &payload), "");
        assert_int_equal(payload.len, 4);
        for (size_t k = 0; k < payload.len; k++) {
            assert_int_equal(payload.files[k].mode, cases[i].mode);
            assert_int_equal(payload.files[k].uid, cases[i].uid);
        }
    }
}

FACT(the_errors_of_all_sources_are_reported)
{
    AUTO(payload_done) struct payload payload = { 0 };

    assert_string_equal(project("", "{'error':'no bundle'}", NOT_ISSUED, &payload), "[no bundle, not issued]");
}

FACT(the_old_certificate_stays_while_other_sources_change)
{
    write_volume(BUNDLE, ISSUED);
    write_volume("{'certificates':'B'}", NOT_ISSUED);
    fact_file_says("ca", "B");
    fact_file_says("both", "KC");
    fact_file_says("tls/key", "K");
}

FACT(an_old_certificate_is_not_read_through_a_link_out_of_the_volume)
{
    AUTO(payload_done) struct payload payload = { 0 };

    write_volume(BUNDLE, ISSUED);
    assert_int_equal(unlink(fact_path("..data/both")), 0);
    assert_int_equal(symlink(fact_file("outside", "a file of the host"), fact_path("..data/both")), 0);
    assert_string_equal(project("", BUNDLE, NOT_ISSUED, &payload), "not issued");
}
