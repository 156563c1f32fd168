/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_certificate_request.h - PodCertificateRequest, with the fields of certificates.k8s.io/v1, v1beta1 and v1alpha1.
 *
 * Servers before 1.36 take pkixPublicKey and proofOfPossession in place of stubPKCS10Request. v1 lacks those two.
 */
#pragma once

#include "k8s/meta.h"

#define K8S_POD_CERTIFICATE_REQUEST_SPEC_FIELDS(F)                                  \
    F(value, const char *, signer_name, "signerName", JSON_ALWAYS)                  \
    F(value, const char *, pod_name, "podName", JSON_ALWAYS)                        \
    F(value, const char *, pod_uid, "podUID", JSON_ALWAYS)                          \
    F(value, const char *, service_account_name, "serviceAccountName", JSON_ALWAYS) \
    F(value, const char *, service_account_uid, "serviceAccountUID", JSON_ALWAYS)   \
    F(value, const char *, node_name, "nodeName", JSON_ALWAYS)                      \
    F(value, const char *, node_uid, "nodeUID", JSON_ALWAYS)                        \
    F(value, struct opt_i32, max_expiration_seconds, "maxExpirationSeconds", 0)     \
    F(value, struct json_bytes, pkix_public_key, "pkixPublicKey", 0)                \
    F(value, struct json_bytes, proof_of_possession, "proofOfPossession", 0)        \
    F(value, struct json_bytes, stub_pkcs10_request, "stubPKCS10Request", 0)        \
    F(value, struct json_map, unverified_user_annotations, "unverifiedUserAnnotations", 0)
JSON_STRUCT(k8s_pod_certificate_request_spec, K8S_POD_CERTIFICATE_REQUEST_SPEC_FIELDS);

#define K8S_POD_CERTIFICATE_REQUEST_STATUS_FIELDS(F)                 \
    F(objects, k8s_condition, conditions, "conditions", 0)           \
    F(value, const char *, certificate_chain, "certificateChain", 0) \
    F(embed, k8s_time, not_before, "notBefore", 0)                   \
    F(embed, k8s_time, begin_refresh_at, "beginRefreshAt", 0)        \
    F(embed, k8s_time, not_after, "notAfter", 0)
JSON_STRUCT(k8s_pod_certificate_request_status, K8S_POD_CERTIFICATE_REQUEST_STATUS_FIELDS);

#define K8S_POD_CERTIFICATE_REQUEST_FIELDS(F)                             \
    F(value, const char *, kind, "kind", 0)                               \
    F(value, const char *, api_version, "apiVersion", 0)                  \
    F(embed, k8s_object_meta, metadata, "metadata", 0)                    \
    F(embed, k8s_pod_certificate_request_spec, spec, "spec", JSON_ALWAYS) \
    F(embed, k8s_pod_certificate_request_status, status, "status", 0)
JSON_STRUCT(k8s_pod_certificate_request, K8S_POD_CERTIFICATE_REQUEST_FIELDS);
