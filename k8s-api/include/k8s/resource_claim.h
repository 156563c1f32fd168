/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resource_claim.h - ResourceClaim, resource.k8s.io/v1, with the allocation fields that a node needs.
 */
#pragma once

#include "k8s/meta.h"

#define K8S_ALLOCATED_DEVICE_FIELDS(F)             \
    F(value, const char *, request, "request", 0)  \
    F(value, const char *, driver, "driver", 0)    \
    F(value, const char *, pool, "pool", 0)        \
    F(value, const char *, device, "device", 0)    \
    F(value, bool, admin_access, "adminAccess", 0) \
    F(value, const char *, share_id, "shareID", 0) \
    F(values, const char *, skip_node_operations, "skipNodeOperations", 0)
JSON_STRUCT(k8s_allocated_device, K8S_ALLOCATED_DEVICE_FIELDS);

#define K8S_DEVICE_ALLOCATION_FIELDS(F) F(objects, k8s_allocated_device, results, "results", 0)
JSON_STRUCT(k8s_device_allocation, K8S_DEVICE_ALLOCATION_FIELDS);

#define K8S_ALLOCATION_FIELDS(F) F(embed, k8s_device_allocation, devices, "devices", 0)
JSON_STRUCT(k8s_allocation, K8S_ALLOCATION_FIELDS);

#define K8S_CLAIM_CONSUMER_FIELDS(F)                \
    F(value, const char *, resource, "resource", 0) \
    F(value, const char *, name, "name", 0)         \
    F(value, const char *, uid, "uid", 0)
JSON_STRUCT(k8s_claim_consumer, K8S_CLAIM_CONSUMER_FIELDS);

#define K8S_RESOURCE_CLAIM_STATUS_FIELDS(F)                \
    F(object, k8s_allocation, allocation, "allocation", 0) \
    F(objects, k8s_claim_consumer, reserved_for, "reservedFor", 0)
JSON_STRUCT(k8s_resource_claim_status, K8S_RESOURCE_CLAIM_STATUS_FIELDS);

#define K8S_RESOURCE_CLAIM_OBJECT_FIELDS(F)              \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, k8s_resource_claim_status, status, "status", 0)
/* The name k8s_resource_claim is taken by a container's reference to a claim. */
JSON_STRUCT(k8s_resource_claim_object, K8S_RESOURCE_CLAIM_OBJECT_FIELDS);
