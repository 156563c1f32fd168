/* SPDX-License-Identifier: Apache-2.0 */
#include "trust_anchors.h"

#include "environment/projected_pem.h"
#include "fact_object.h"

#define BEGIN       "-----BEGIN CERTIFICATE-----"
#define END         "-----END CERTIFICATE-----"
#define PEM(base64) BEGIN "\n" base64 "\n" END "\n"
#define FULL_LINE   "QUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFB"

static const struct k8s_cluster_trust_bundle_projection by_name = { .name = "a" };

static struct k8s_object *merge_texts(const char *first, const char *second)
{
    const struct k8s_cluster_trust_bundle a = { .spec.trust_bundle = first }, b = { .spec.trust_bundle = second };
    const struct k8s_cluster_trust_bundle *const both[] = { &a, &b };

    return trust_anchors_merge(&by_name, both, ARRAY_LEN(both));
}

FACT(certificates_are_normalized_deduplicated_and_sorted)
{
    static const struct {
        const char *first, *second, *merged;
    } cases[] = {
        { PEM("QkJC"), PEM("QUFB") PEM("QkJC"), PEM("QUFB") PEM("QkJC") },
        { "a comment\n" PEM("QUFB") "another\n", NULL, PEM("QUFB") },
        { BEGIN " \r\nQU\r\n F\tB\r\n" END, PEM("QUFB"), PEM("QUFB") },
        { PEM("Header: value\n\nQUFB"), "", PEM("QUFB") },
        { PEM(FULL_LINE "QQ=="), "", PEM(FULL_LINE "\nQQ==") },
        { PEM(FULL_LINE), "", PEM(FULL_LINE) },
        { PEM("QUF") PEM("!!!!") PEM("") PEM("QkJC"), "", PEM("QkJC") },
        { BEGIN "\nQUFB\n" PEM("QkJC") BEGIN "\nQ0ND\n", END, PEM("QkJC") },
        { "-----BEGIN PRIVATE KEY-----\nQUFB\n-----END PRIVATE KEY-----\n", "x" PEM("QUFB"), "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *merged = merge_texts(cases[i].first, cases[i].second);
        assert_string_equal(K8S_OBJECT_AS(merged, projected_pem)->certificates, cases[i].merged);
    }
}

FACT(the_merged_file_has_a_limit)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    buf_puts(&text, BEGIN "\n");
    while (text.len <= LIMIT_TRUST_ANCHORS_BYTES)
        buf_puts(&text, FULL_LINE "\n");
    buf_puts(&text, END);
    AUTO(k8s_object_unref) struct k8s_object *merged = merge_texts(text.data, "");
    assert_string_equal(K8S_OBJECT_AS(merged, projected_pem)->error,
                        "the selected ClusterTrustBundles hold more than 8388608 bytes of certificates");
}

#define SELECTOR(text) "{'signerName':'x/s','labelSelector':" text "}"
#define EXPRESSION(key, op, values) \
    SELECTOR("{'matchExpressions':[{'key':'" key "','operator':'" op "','values':[" values "]}]}")

FACT(bundles_are_selected_by_name_or_by_signer_and_labels)
{
    static const struct {
        const char *source;
        bool selected;
    } cases[] = {
        { "{'name':'a'}", true },
        { "{'name':'b'}", false },
        { "{}", false },
        { "{'signerName':'x/s'}", false },
        { "{'signerName':'x/t','labelSelector':{}}", false },
        { SELECTOR("{}"), true },
        { SELECTOR("{'matchLabels':{'k':'v'}}"), true },
        { SELECTOR("{'matchLabels':{'k':'v','l':''}}"), false },
        { EXPRESSION("k", "In", "'u','v'"), true },
        { EXPRESSION("k", "In", "'u'"), false },
        { EXPRESSION("k", "NotIn", "'v'"), false },
        { EXPRESSION("l", "NotIn", "'v'"), true },
        { EXPRESSION("k", "Exists", ""), true },
        { EXPRESSION("l", "Exists", ""), false },
        { EXPRESSION("k", "DoesNotExist", ""), false },
        { EXPRESSION("l", "DoesNotExist", ""), true },
        { EXPRESSION("k", "Unknown", "'v'"), false },
    };
    AUTO(k8s_object_unref)
    struct k8s_object *bundle = fact_object(&k8s_cluster_trust_bundle_type,
                                            "{'metadata':{'name':'a','labels':{'k':'v'}},'spec':{'signerName':'x/s'}}");
    AUTO(strv_free) char **keys = strv_new();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref)
        struct k8s_object *source = fact_object(&k8s_cluster_trust_bundle_projection_type, cases[i].source);
        AUTO(free) char *key = trust_anchors_key(k8s_object_get(source));

        if (trust_anchors_selects(k8s_object_get(source), k8s_object_get(bundle)) != cases[i].selected)
            fail_msg("%s has the wrong result", cases[i].source);
        if (strv_has(keys, key))
            fail_msg("%s shares its key with another selection", cases[i].source);
        strv_push(&keys, key);
    }
}

FACT(a_missing_bundle_is_an_error_unless_it_is_optional)
{
    static const struct {
        const char *source, *error;
    } cases[] = {
        { "{'name':'a'}", "while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io \"a\" not found" },
        { SELECTOR("{}"), "combination of signerName and labelSelector matched zero ClusterTrustBundles" },
        { "{'optional':true}", "ClusterTrustBundle projection requires either name or signerName to be set" },
        { "{'name':'a','optional':true}", NULL },
        { "{'signerName':'x/s','optional':true}", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref)
        struct k8s_object *source = fact_object(&k8s_cluster_trust_bundle_projection_type, cases[i].source);
        AUTO(k8s_object_unref) struct k8s_object *merged = trust_anchors_merge(k8s_object_get(source), NULL, 0);
        const struct projected_pem *pem = K8S_OBJECT_AS(merged, projected_pem);

        assert_string_equal(cases[i].error ? pem->error : pem->certificates, str_or(cases[i].error, ""));
    }
}
