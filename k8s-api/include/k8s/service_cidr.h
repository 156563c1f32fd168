/* SPDX-License-Identifier: Apache-2.0 */
/* service_cidr.h - ServiceCIDR, networking.k8s.io/v1: ranges from which cluster IPs are allocated. */
#pragma once

#include "k8s/meta.h"

#define K8S_SERVICE_CIDR_SPEC_FIELDS(F) F(values, const char *, cidrs, "cidrs", 0)
JSON_STRUCT(k8s_service_cidr_spec, K8S_SERVICE_CIDR_SPEC_FIELDS);

#define K8S_SERVICE_CIDR_FIELDS(F)                       \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, k8s_service_cidr_spec, spec, "spec", 0)
JSON_STRUCT(k8s_service_cidr, K8S_SERVICE_CIDR_FIELDS);
