/* SPDX-License-Identifier: Apache-2.0 */
/* service_brief.h - the fields of Services and EndpointSlices that a node needs to forward and to resolve names. */
#pragma once

#include "k8s/endpoint_slice.h"
#include "k8s/service.h"

#define K8S_SERVICE_LABELS_FIELDS(F)                                                  \
    F(value, const char *, service_name, "kubernetes.io/service-name", 0)             \
    F(value, const char *, proxy_name, "service.kubernetes.io/service-proxy-name", 0) \
    F(value, const char *, headless, "service.kubernetes.io/headless", 0)
JSON_STRUCT(k8s_service_labels, K8S_SERVICE_LABELS_FIELDS);

#define K8S_SERVICE_ANNOTATIONS_FIELDS(F) \
    F(value, const char *, trigger_time, "endpoints.kubernetes.io/last-change-trigger-time", 0)
JSON_STRUCT(k8s_service_annotations, K8S_SERVICE_ANNOTATIONS_FIELDS);

#define K8S_SERVICE_META_FIELDS(F)                                 \
    F(value, const char *, name, "name", 0)                        \
    F(value, const char *, namespace, "namespace", 0)              \
    F(value, const char *, resource_version, "resourceVersion", 0) \
    F(embed, k8s_service_labels, labels, "labels", 0)              \
    F(embed, k8s_service_annotations, annotations, "annotations", 0)
JSON_STRUCT(k8s_service_meta, K8S_SERVICE_META_FIELDS);

#define K8S_SERVICE_BRIEF_FIELDS(F)                     \
    F(embed, k8s_service_meta, metadata, "metadata", 0) \
    F(embed, k8s_service_spec, spec, "spec", 0)         \
    F(embed, k8s_service_status, status, "status", 0)
JSON_STRUCT(k8s_service_brief, K8S_SERVICE_BRIEF_FIELDS);

#define K8S_ENDPOINT_BRIEF_FIELDS(F)                               \
    F(values, const char *, addresses, "addresses", 0)             \
    F(embed, k8s_endpoint_conditions, conditions, "conditions", 0) \
    F(value, const char *, hostname, "hostname", 0)                \
    F(value, const char *, node_name, "nodeName", 0)               \
    F(object, k8s_endpoint_hints, hints, "hints", 0)
JSON_STRUCT(k8s_endpoint_brief, K8S_ENDPOINT_BRIEF_FIELDS);

#define K8S_SLICE_BRIEF_FIELDS(F)                             \
    F(embed, k8s_service_meta, metadata, "metadata", 0)       \
    F(value, const char *, address_type, "addressType", 0)    \
    F(objects, k8s_endpoint_brief, endpoints, "endpoints", 0) \
    F(objects, k8s_endpoint_port, ports, "ports", 0)
JSON_STRUCT(k8s_slice_brief, K8S_SLICE_BRIEF_FIELDS);
