/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_trust_bundle.h - ClusterTrustBundle. It has the same fields in v1, v1beta1 and v1alpha1. */
#pragma once

#include "k8s/meta.h"

#define K8S_CLUSTER_TRUST_BUNDLE_SPEC_FIELDS(F)          \
    F(value, const char *, signer_name, "signerName", 0) \
    F(value, const char *, trust_bundle, "trustBundle", JSON_ALWAYS)
JSON_STRUCT(k8s_cluster_trust_bundle_spec, K8S_CLUSTER_TRUST_BUNDLE_SPEC_FIELDS);

#define K8S_CLUSTER_TRUST_BUNDLE_FIELDS(F)               \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, k8s_cluster_trust_bundle_spec, spec, "spec", JSON_ALWAYS)
JSON_STRUCT(k8s_cluster_trust_bundle, K8S_CLUSTER_TRUST_BUNDLE_FIELDS);
