/* SPDX-License-Identifier: Apache-2.0 */
/*
 * persistent_volume.h - PersistentVolume and PersistentVolumeClaim, core/v1: the fields that a node needs.
 */
#pragma once

#include "k8s/meta.h"
#include "k8s/reference.h"
#include "k8s/scheduling.h"
#include "k8s/volume.h"

#define K8S_LOCAL_VOLUME_SOURCE_FIELDS(F)             \
    F(value, const char *, path, "path", JSON_ALWAYS) \
    F(value, const char *, fs_type, "fsType", 0)
JSON_STRUCT(k8s_local_volume_source, K8S_LOCAL_VOLUME_SOURCE_FIELDS);

#define K8S_SECRET_REFERENCE_FIELDS(F)      \
    F(value, const char *, name, "name", 0) \
    F(value, const char *, namespace, "namespace", 0)
JSON_STRUCT(k8s_secret_reference, K8S_SECRET_REFERENCE_FIELDS);

#define K8S_CSI_PERSISTENT_VOLUME_SOURCE_FIELDS(F)                                                  \
    F(value, const char *, driver, "driver", JSON_ALWAYS)                                           \
    F(value, const char *, volume_handle, "volumeHandle", JSON_ALWAYS)                              \
    F(value, bool, read_only, "readOnly", 0)                                                        \
    F(value, const char *, fs_type, "fsType", 0)                                                    \
    F(value, struct json_map, volume_attributes, "volumeAttributes", 0)                             \
    F(object, k8s_secret_reference, controller_publish_secret_ref, "controllerPublishSecretRef", 0) \
    F(object, k8s_secret_reference, node_stage_secret_ref, "nodeStageSecretRef", 0)                 \
    F(object, k8s_secret_reference, node_publish_secret_ref, "nodePublishSecretRef", 0)             \
    F(object, k8s_secret_reference, controller_expand_secret_ref, "controllerExpandSecretRef", 0)   \
    F(object, k8s_secret_reference, node_expand_secret_ref, "nodeExpandSecretRef", 0)
JSON_STRUCT(k8s_csi_persistent_volume_source, K8S_CSI_PERSISTENT_VOLUME_SOURCE_FIELDS);

/* Volumes of plugins that Kubernetes had itself once: drivers have them now (csi/csi.h). Of each kind only some
 * fields are set. */
#define K8S_IN_TREE_VOLUME_SOURCE_FIELDS(F)                        \
    F(value, const char *, volume_id, "volumeID", 0)               \
    F(value, const char *, pd_name, "pdName", 0)                   \
    F(value, const char *, disk_uri, "diskURI", 0)                 \
    F(ignored, json_any, disk_name, "diskName", 0)                 \
    F(value, const char *, volume_path, "volumePath", 0)           \
    F(value, const char *, share_name, "shareName", 0)             \
    F(value, const char *, secret_name, "secretName", 0)           \
    F(value, const char *, secret_namespace, "secretNamespace", 0) \
    F(ignored, json_any, secret_ref, "secretRef", 0)               \
    F(value, const char *, fs_type, "fsType", 0)                   \
    F(value, int64_t, partition, "partition", 0)                   \
    F(value, const char *, kind, "kind", 0)                        \
    F(value, const char *, caching_mode, "cachingMode", 0)         \
    F(value, const char *, storage_policy, "storagePolicyName", 0) \
    F(ignored, json_any, storage_policy_id, "storagePolicyID", 0)  \
    F(value, bool, read_only, "readOnly", 0)
JSON_STRUCT(k8s_in_tree_volume_source, K8S_IN_TREE_VOLUME_SOURCE_FIELDS);

#define K8S_VOLUME_NODE_AFFINITY_FIELDS(F) F(object, k8s_node_selector, required, "required", 0)
JSON_STRUCT(k8s_volume_node_affinity, K8S_VOLUME_NODE_AFFINITY_FIELDS);

/* Sources that this node cannot mount. Their contents are not decoded. */
#define K8S_PERSISTENT_VOLUME_LEGACY_FIELDS(F)                                   \
    F(value, struct json_raw, cephfs, "cephfs", 0)                               \
    F(value, struct json_raw, rbd, "rbd", 0)                                     \
    F(value, struct json_raw, glusterfs, "glusterfs", 0)                         \
    F(value, struct json_raw, iscsi, "iscsi", 0)                                 \
    F(value, struct json_raw, fc, "fc", 0)                                       \
    F(value, struct json_raw, flex_volume, "flexVolume", 0)                      \
    F(value, struct json_raw, flocker, "flocker", 0)                             \
    F(value, struct json_raw, quobyte, "quobyte", 0)                             \
    F(value, struct json_raw, photon_persistent_disk, "photonPersistentDisk", 0) \
    F(value, struct json_raw, scale_io, "scaleIO", 0)                            \
    F(value, struct json_raw, storageos, "storageos", 0)
JSON_STRUCT(k8s_persistent_volume_legacy, K8S_PERSISTENT_VOLUME_LEGACY_FIELDS);

#define K8S_PERSISTENT_VOLUME_SPEC_FIELDS(F)                                                 \
    F(embed, k8s_resource_list, capacity, "capacity", 0)                                     \
    F(values, const char *, access_modes, "accessModes", 0)                                  \
    F(object, k8s_object_reference, claim_ref, "claimRef", 0)                                \
    F(value, const char *, storage_class_name, "storageClassName", 0)                        \
    F(value, const char *, volume_mode, "volumeMode", 0)                                     \
    F(values, const char *, mount_options, "mountOptions", 0)                                \
    F(object, k8s_host_path_volume_source, host_path, "hostPath", 0)                         \
    F(object, k8s_local_volume_source, local, "local", 0)                                    \
    F(object, k8s_nfs_volume_source, nfs, "nfs", 0)                                          \
    F(object, k8s_csi_persistent_volume_source, csi, "csi", 0)                               \
    F(object, k8s_volume_node_affinity, node_affinity, "nodeAffinity", 0)                    \
    F(value, const char *, reclaim_policy, "persistentVolumeReclaimPolicy", 0)               \
    F(value, const char *, volume_attributes_class_name, "volumeAttributesClassName", 0)     \
    /* of drivers: not read here            */                                               \
    F(object, k8s_in_tree_volume_source, gce_persistent_disk, "gcePersistentDisk", 0)        \
    F(object, k8s_in_tree_volume_source, aws_elastic_block_store, "awsElasticBlockStore", 0) \
    F(object, k8s_in_tree_volume_source, azure_disk, "azureDisk", 0)                         \
    F(object, k8s_in_tree_volume_source, azure_file, "azureFile", 0)                         \
    F(object, k8s_in_tree_volume_source, vsphere_volume, "vsphereVolume", 0)                 \
    F(object, k8s_in_tree_volume_source, cinder, "cinder", 0)                                \
    F(object, k8s_in_tree_volume_source, portworx_volume, "portworxVolume", 0)               \
    F(rare, k8s_persistent_volume_legacy, legacy, "", 0)
JSON_STRUCT(k8s_persistent_volume_spec, K8S_PERSISTENT_VOLUME_SPEC_FIELDS);

#define K8S_PERSISTENT_VOLUME_FIELDS(F)                  \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, k8s_persistent_volume_spec, spec, "spec", 0)
JSON_STRUCT(k8s_persistent_volume, K8S_PERSISTENT_VOLUME_FIELDS);

#define K8S_PERSISTENT_VOLUME_CLAIM_CONDITION_FIELDS(F)               \
    F(value, const char *, type, "type", JSON_ALWAYS)                 \
    F(value, const char *, status, "status", JSON_ALWAYS)             \
    F(embed, k8s_time, last_probe_time, "lastProbeTime", 0)           \
    F(embed, k8s_time, last_transition_time, "lastTransitionTime", 0) \
    F(value, const char *, reason, "reason", 0)                       \
    F(value, const char *, message, "message", 0)
JSON_STRUCT(k8s_persistent_volume_claim_condition, K8S_PERSISTENT_VOLUME_CLAIM_CONDITION_FIELDS);

#define K8S_PERSISTENT_VOLUME_CLAIM_STATUS_FIELDS(F)                               \
    F(value, const char *, phase, "phase", 0)                                      \
    F(values, const char *, access_modes, "accessModes", 0)                        \
    F(embed, k8s_resource_list, capacity, "capacity", 0)                           \
    F(objects, k8s_persistent_volume_claim_condition, conditions, "conditions", 0) \
    F(embed, k8s_resource_list, allocated_resources, "allocatedResources", 0)      \
    F(value, struct json_map, allocated_resource_statuses, "allocatedResourceStatuses", 0)
JSON_STRUCT(k8s_persistent_volume_claim_status, K8S_PERSISTENT_VOLUME_CLAIM_STATUS_FIELDS);

#define K8S_PERSISTENT_VOLUME_CLAIM_FIELDS(F)                   \
    F(value, const char *, kind, "kind", 0)                     \
    F(value, const char *, api_version, "apiVersion", 0)        \
    F(embed, k8s_object_meta, metadata, "metadata", 0)          \
    F(embed, k8s_persistent_volume_claim_spec, spec, "spec", 0) \
    F(embed, k8s_persistent_volume_claim_status, status, "status", 0)
JSON_STRUCT(k8s_persistent_volume_claim, K8S_PERSISTENT_VOLUME_CLAIM_FIELDS);
