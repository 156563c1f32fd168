/* SPDX-License-Identifier: Apache-2.0 */
/* messages.h - the protobuf messages of the device plugin, DRA and PodResources APIs. */
#pragma once

#include "base/protobuf.h"

/* ---- k8s.io/kubelet/pkg/apis/deviceplugin/v1beta1 ---- */

#define PLUGIN_OPTIONS_FIELDS(F)          \
    F(1, value, bool, pre_start_required) \
    F(2, value, bool, get_preferred_allocation_available)
PROTOBUF_DECLARE(plugin_options, PLUGIN_OPTIONS_FIELDS);
#define REGISTER_REQUEST_FIELDS(F)      \
    F(1, value, const char *, version)  \
    F(2, value, const char *, endpoint) \
    F(3, value, const char *, resource_name)
PROTOBUF_DECLARE(register_request, REGISTER_REQUEST_FIELDS);
#define NUMA_NODE_FIELDS(F) F(1, value, int64_t, id)
PROTOBUF_DECLARE(numa_node, NUMA_NODE_FIELDS);
#define TOPOLOGY_INFO_FIELDS(F) F(1, objects, numa_node, nodes)
PROTOBUF_DECLARE(topology_info, TOPOLOGY_INFO_FIELDS);
#define PLUGIN_DEVICE_FIELDS(F)       \
    F(1, value, const char *, id)     \
    F(2, value, const char *, health) \
    F(3, embed, topology_info, topology)
PROTOBUF_DECLARE(plugin_device, PLUGIN_DEVICE_FIELDS);
#define LIST_AND_WATCH_FIELDS(F) F(1, objects, plugin_device, devices)
PROTOBUF_DECLARE(list_and_watch, LIST_AND_WATCH_FIELDS);
#define DEVICE_IDS_FIELDS(F) F(1, values, const char *, ids)
PROTOBUF_DECLARE(device_ids, DEVICE_IDS_FIELDS); /* also PreStartContainerRequest */
#define DEVICE_ID_LISTS_FIELDS(F) F(1, objects, device_ids, containers)
PROTOBUF_DECLARE(device_id_lists, DEVICE_ID_LISTS_FIELDS); /* AllocateRequest and PreferredAllocationResponse */
#define CONTAINER_PREFERENCE_FIELDS(F)       \
    F(1, values, const char *, available)    \
    F(2, values, const char *, must_include) \
    F(3, value, int32_t, size)
PROTOBUF_DECLARE(container_preference, CONTAINER_PREFERENCE_FIELDS);
#define PREFERENCE_REQUEST_FIELDS(F) F(1, objects, container_preference, containers)
PROTOBUF_DECLARE(preference_request, PREFERENCE_REQUEST_FIELDS);
#define PLUGIN_MOUNT_FIELDS(F)                \
    F(1, value, const char *, container_path) \
    F(2, value, const char *, host_path)      \
    F(3, value, bool, read_only)
PROTOBUF_DECLARE(plugin_mount, PLUGIN_MOUNT_FIELDS);
#define DEVICE_SPEC_FIELDS(F)                 \
    F(1, value, const char *, container_path) \
    F(2, value, const char *, host_path)      \
    F(3, value, const char *, permissions)
PROTOBUF_DECLARE(device_spec, DEVICE_SPEC_FIELDS);
#define CDI_NAME_FIELDS(F) F(1, value, const char *, name)
PROTOBUF_DECLARE(cdi_name, CDI_NAME_FIELDS);
#define CONTAINER_RESPONSE_FIELDS(F)          \
    F(1, value, struct json_map, envs)        \
    F(2, objects, plugin_mount, mounts)       \
    F(3, objects, device_spec, devices)       \
    F(4, value, struct json_map, annotations) \
    F(5, objects, cdi_name, cdi_devices)
PROTOBUF_DECLARE(container_response, CONTAINER_RESPONSE_FIELDS);
#define ALLOCATE_RESPONSE_FIELDS(F) F(1, objects, container_response, containers)
PROTOBUF_DECLARE(allocate_response, ALLOCATE_RESPONSE_FIELDS);

/* ---- k8s.io/kubelet/pkg/apis/dra/v1 ---- */

#define DRA_CLAIM_FIELDS(F)               \
    F(1, value, const char *, namespace_) \
    F(2, value, const char *, uid)        \
    F(3, value, const char *, name)
PROTOBUF_DECLARE(dra_claim, DRA_CLAIM_FIELDS);
#define DRA_REQUEST_FIELDS(F) F(1, objects, dra_claim, claims)
PROTOBUF_DECLARE(dra_request, DRA_REQUEST_FIELDS);
#define DRA_DEVICE_FIELDS(F)                   \
    F(1, values, const char *, request_names)  \
    F(2, value, const char *, pool_name)       \
    F(3, value, const char *, device_name)     \
    F(4, values, const char *, cdi_device_ids) \
    F(5, value, const char *, share_id)
PROTOBUF_DECLARE(dra_device, DRA_DEVICE_FIELDS);
#define PREPARE_RESULT_FIELDS(F)       \
    F(1, objects, dra_device, devices) \
    F(2, value, const char *, error)
PROTOBUF_DECLARE(prepare_result, PREPARE_RESULT_FIELDS);
#define PREPARE_ENTRY_FIELDS(F)    \
    F(1, value, const char *, uid) \
    F(2, embed, prepare_result, result)
PROTOBUF_DECLARE(prepare_entry, PREPARE_ENTRY_FIELDS);
#define PREPARE_RESPONSE_FIELDS(F) F(1, objects, prepare_entry, claims)
PROTOBUF_DECLARE(prepare_response, PREPARE_RESPONSE_FIELDS);
#define UNPREPARE_RESULT_FIELDS(F) F(1, value, const char *, error)
PROTOBUF_DECLARE(unprepare_result, UNPREPARE_RESULT_FIELDS);
#define UNPREPARE_ENTRY_FIELDS(F)  \
    F(1, value, const char *, uid) \
    F(2, embed, unprepare_result, result)
PROTOBUF_DECLARE(unprepare_entry, UNPREPARE_ENTRY_FIELDS);
#define UNPREPARE_RESPONSE_FIELDS(F) F(1, objects, unprepare_entry, claims)
PROTOBUF_DECLARE(unprepare_response, UNPREPARE_RESPONSE_FIELDS);

/* ---- k8s.io/kubelet/pkg/apis/dra-health/v1 ---- */

#define DEVICE_IDENTIFIER_FIELDS(F)      \
    F(1, value, const char *, pool_name) \
    F(2, value, const char *, device_name)
PROTOBUF_DECLARE(device_identifier, DEVICE_IDENTIFIER_FIELDS);
#define DEVICE_HEALTH_FIELDS(F)            \
    F(1, embed, device_identifier, device) \
    F(2, value, int32_t, health)           \
    F(4, value, int64_t, timeout_s)        \
    F(5, value, const char *, message)
PROTOBUF_DECLARE(device_health, DEVICE_HEALTH_FIELDS);
#define HEALTH_REPORT_FIELDS(F) F(1, objects, device_health, devices)
PROTOBUF_DECLARE(health_report, HEALTH_REPORT_FIELDS);

/* ---- k8s.io/kubelet/pkg/apis/podresources/v1 ---- */

#define CONTAINER_DEVICES_FIELDS(F)          \
    F(1, value, const char *, resource_name) \
    F(2, values, const char *, device_ids)   \
    F(3, object, topology_info, topology)
PROTOBUF_DECLARE(container_devices, CONTAINER_DEVICES_FIELDS);
#define CLAIM_RESOURCE_FIELDS(F)           \
    F(1, objects, cdi_name, cdi_devices)   \
    F(2, value, const char *, driver_name) \
    F(3, value, const char *, pool_name)   \
    F(4, value, const char *, device_name) \
    F(5, value, const char *, share_id)
PROTOBUF_DECLARE(claim_resource, CLAIM_RESOURCE_FIELDS);
#define DYNAMIC_RESOURCE_FIELDS(F)             \
    F(2, value, const char *, claim_name)      \
    F(3, value, const char *, claim_namespace) \
    F(4, objects, claim_resource, resources)
PROTOBUF_DECLARE(dynamic_resource, DYNAMIC_RESOURCE_FIELDS);
#define CONTAINER_MEMORY_FIELDS(F)  \
    F(1, value, const char *, type) \
    F(2, value, uint64_t, size)     \
    F(3, embed, topology_info, topology)
PROTOBUF_DECLARE(container_memory, CONTAINER_MEMORY_FIELDS);
#define CONTAINER_RESOURCES_FIELDS(F)         \
    F(1, value, const char *, name)           \
    F(2, objects, container_devices, devices) \
    F(3, values, int64_t, cpu_ids)            \
    F(4, objects, container_memory, memory)   \
    F(5, objects, dynamic_resource, dynamic_resources)
PROTOBUF_DECLARE(container_resources, CONTAINER_RESOURCES_FIELDS);
#define POD_RESOURCES_FIELDS(F)           \
    F(1, value, const char *, name)       \
    F(2, value, const char *, namespace_) \
    F(3, objects, container_resources, containers)
PROTOBUF_DECLARE(pod_resources, POD_RESOURCES_FIELDS);
#define POD_RESOURCES_LIST_FIELDS(F) F(1, objects, pod_resources, pods)
PROTOBUF_DECLARE(pod_resources_list, POD_RESOURCES_LIST_FIELDS); /* With one pod it is also the response of Get. */
#define ALLOCATABLE_RESPONSE_FIELDS(F)        \
    F(1, objects, container_devices, devices) \
    F(2, values, int64_t, cpu_ids)            \
    F(3, objects, container_memory, memory)
PROTOBUF_DECLARE(allocatable_response, ALLOCATABLE_RESPONSE_FIELDS);
#define GET_POD_REQUEST_FIELDS(F)       \
    F(1, value, const char *, pod_name) \
    F(2, value, const char *, pod_namespace)
PROTOBUF_DECLARE(get_pod_request, GET_POD_REQUEST_FIELDS);
