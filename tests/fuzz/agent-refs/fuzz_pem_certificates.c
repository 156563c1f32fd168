/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_pem_certificates.c - the PEM text of a ClusterTrustBundle or of a signer's certificate chain.
 *
 * The normalized text must normalize to itself, and a chain and a bundle must hold the same certificates.
 */
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "environment/projected_pem.h"
#include "fuzz.h"
#include "k8s/object.h"
#include "pod_certificate_plan.h"
#include "trust_anchors.h"

static char *normalize_bundle(const char *text)
{
    static const struct k8s_cluster_trust_bundle_projection source = { .name = "a" };
    const struct k8s_cluster_trust_bundle bundle = { .spec.trust_bundle = text }, *selected = &bundle;
    AUTO(k8s_object_unref) struct k8s_object *merged = trust_anchors_merge(&source, &selected, 1);

    return xstrdup(str_or(K8S_OBJECT_AS(merged, projected_pem)->certificates, ""));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct json_bytes key = { (const unsigned char *)"A", 1 };
    AUTO(free) char *text = xstrndup((const char *)data, len);
    AUTO(free) char *once = normalize_bundle(text);
    AUTO(free) char *twice = normalize_bundle(once);
    AUTO(buf_done) struct buf chain = BUF_TEXT;

    assert(str_eq(once, twice));
    if (pod_certificate_clean_chain(text, &key, &chain, NULL) == 0) {
        AUTO(free) char *of_chain = normalize_bundle(buf_str(&chain));
        assert(*once && str_eq(of_chain, once));
    }
    return 0;
}
