/* SPDX-License-Identifier: Apache-2.0 */
/*
 * storage.h - CSIDriver, CSINode and VolumeAttachment, storage.k8s.io/v1.
 */
#pragma once

#include "k8s/meta.h"

#define K8S_CSI_TOKEN_REQUEST_FIELDS(F)                       \
    F(value, const char *, audience, "audience", JSON_ALWAYS) \
    F(value, struct opt_i64, expiration_seconds, "expirationSeconds", 0)
JSON_STRUCT(k8s_csi_token_request, K8S_CSI_TOKEN_REQUEST_FIELDS);

#define K8S_CSI_DRIVER_SPEC_FIELDS(F)                                                                         \
    F(value, struct opt_bool, attach_required, "attachRequired", 0)                                           \
    F(value, struct opt_bool, pod_info_on_mount, "podInfoOnMount", 0)                                         \
    F(values, const char *, volume_lifecycle_modes, "volumeLifecycleModes", 0)                                \
    F(value, struct opt_bool, storage_capacity, "storageCapacity", 0)                                         \
    F(value, const char *, fs_group_policy, "fsGroupPolicy", 0)                                               \
    F(objects, k8s_csi_token_request, token_requests, "tokenRequests", 0)                                     \
    F(value, struct opt_bool, requires_republish, "requiresRepublish", 0)                                     \
    F(value, struct opt_bool, se_linux_mount, "seLinuxMount", 0)                                              \
    F(value, struct opt_i64, node_allocatable_update_period_seconds, "nodeAllocatableUpdatePeriodSeconds", 0) \
    F(value, struct opt_bool, service_account_token_in_secrets, "serviceAccountTokenInSecrets", 0)            \
    F(value, struct opt_bool, prevent_pod_scheduling_if_missing, "preventPodSchedulingIfMissing", 0)
JSON_STRUCT(k8s_csi_driver_spec, K8S_CSI_DRIVER_SPEC_FIELDS);

#define K8S_CSI_DRIVER_FIELDS(F)                         \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, k8s_csi_driver_spec, spec, "spec", JSON_ALWAYS)
JSON_STRUCT(k8s_csi_driver, K8S_CSI_DRIVER_FIELDS);

#define K8S_VOLUME_NODE_RESOURCES_FIELDS(F) F(value, struct opt_i32, count, "count", 0)
JSON_STRUCT(k8s_volume_node_resources, K8S_VOLUME_NODE_RESOURCES_FIELDS);

#define K8S_CSI_NODE_DRIVER_FIELDS(F)                                   \
    F(value, const char *, name, "name", JSON_ALWAYS)                   \
    F(value, const char *, node_id, "nodeID", JSON_ALWAYS)              \
    F(values, const char *, topology_keys, "topologyKeys", JSON_ALWAYS) \
    F(object, k8s_volume_node_resources, allocatable, "allocatable", 0)
JSON_STRUCT(k8s_csi_node_driver, K8S_CSI_NODE_DRIVER_FIELDS);

#define K8S_CSI_NODE_SPEC_FIELDS(F) F(objects, k8s_csi_node_driver, drivers, "drivers", JSON_ALWAYS)
JSON_STRUCT(k8s_csi_node_spec, K8S_CSI_NODE_SPEC_FIELDS);

#define K8S_STORAGE_HEALTH_CONDITION_FIELDS(F)            \
    F(value, const char *, status, "status", JSON_ALWAYS) \
    F(value, const char *, reason, "reason", JSON_ALWAYS) \
    F(value, const char *, message, "message", 0)         \
    F(value, const char *, access_mode, "accessMode", 0)  \
    F(value, const char *, volume_mode, "volumeMode", 0)  \
    F(embed, k8s_time, last_transition_time, "lastTransitionTime", 0)
JSON_STRUCT(k8s_storage_health_condition, K8S_STORAGE_HEALTH_CONDITION_FIELDS);

#define K8S_STORAGE_HEALTH_FIELDS(F)                  \
    F(value, const char *, name, "name", JSON_ALWAYS) \
    F(objects, k8s_storage_health_condition, health_conditions, "healthConditions", 0)
JSON_STRUCT(k8s_storage_health, K8S_STORAGE_HEALTH_FIELDS);

#define K8S_CSI_NODE_STATUS_FIELDS(F) F(objects, k8s_storage_health, storage_health, "storageHealth", 0)
JSON_STRUCT(k8s_csi_node_status, K8S_CSI_NODE_STATUS_FIELDS);

#define K8S_CSI_NODE_FIELDS(F)                             \
    F(value, const char *, kind, "kind", 0)                \
    F(value, const char *, api_version, "apiVersion", 0)   \
    F(embed, k8s_object_meta, metadata, "metadata", 0)     \
    F(embed, k8s_csi_node_spec, spec, "spec", JSON_ALWAYS) \
    F(embed, k8s_csi_node_status, status, "status", 0)
JSON_STRUCT(k8s_csi_node, K8S_CSI_NODE_FIELDS);

/* A node never writes a VolumeAttachment, so these tables have only the fields that it reads. */
#define K8S_VOLUME_ERROR_FIELDS(F)                \
    F(ignored, json_any, time, "time", 0)         \
    F(value, const char *, message, "message", 0) \
    F(value, struct opt_i32, error_code, "errorCode", 0)
JSON_STRUCT(k8s_volume_error, K8S_VOLUME_ERROR_FIELDS);

#define K8S_VOLUME_ATTACHMENT_STATUS_FIELDS(F)                              \
    F(value, bool, attached, "attached", JSON_ALWAYS)                       \
    F(value, struct json_map, attachment_metadata, "attachmentMetadata", 0) \
    F(object, k8s_volume_error, attach_error, "attachError", 0)             \
    F(ignored, json_any, detach_error, "detachError", 0)
JSON_STRUCT(k8s_volume_attachment_status, K8S_VOLUME_ATTACHMENT_STATUS_FIELDS);

#define K8S_VOLUME_ATTACHMENT_FIELDS(F)                  \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(ignored, json_any, spec, "spec", 0)                \
    F(embed, k8s_volume_attachment_status, status, "status", 0)
JSON_STRUCT(k8s_volume_attachment, K8S_VOLUME_ATTACHMENT_FIELDS);
