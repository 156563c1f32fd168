/* SPDX-License-Identifier: Apache-2.0 */
/*
 * messages.h - the messages of the Container Runtime Interface that both the server (agent/server/cri_server) and the
 * client (runtimes/cri) use. Each has only the fields that one of them reads or writes.
 *
 * Spec: k8s.io/cri-api, pkg/apis/runtime/v1/api.proto
 */
#pragma once

#include "base/protobuf.h"

#define CRI_VERSION_RESPONSE_FIELDS(F)         \
    F(1, value, const char *, version)         \
    F(2, value, const char *, runtime_name)    \
    F(3, value, const char *, runtime_version) \
    F(4, value, const char *, runtime_api_version)
PROTOBUF_DECLARE(cri_version_response, CRI_VERSION_RESPONSE_FIELDS);

#define CRI_RUNTIME_CONDITION_FIELDS(F) \
    F(1, value, const char *, type)     \
    F(2, value, bool, status)           \
    F(3, value, const char *, reason)   \
    F(4, value, const char *, message)
PROTOBUF_DECLARE(cri_runtime_condition, CRI_RUNTIME_CONDITION_FIELDS);

#define CRI_RUNTIME_STATUS_FIELDS(F) F(1, objects, cri_runtime_condition, conditions)
PROTOBUF_DECLARE(cri_runtime_status, CRI_RUNTIME_STATUS_FIELDS);

#define CRI_STATUS_REQUEST_FIELDS(F) F(1, value, bool, verbose)
PROTOBUF_DECLARE(cri_status_request, CRI_STATUS_REQUEST_FIELDS);

#define CRI_RUNTIME_FEATURES_FIELDS(F)            \
    F(1, value, bool, supplemental_groups_policy) \
    F(3, value, bool, mount_options)
PROTOBUF_DECLARE(cri_runtime_features, CRI_RUNTIME_FEATURES_FIELDS);

#define CRI_RUNTIME_HANDLER_FEATURES_FIELDS(F)    \
    F(1, value, bool, recursive_read_only_mounts) \
    F(2, value, bool, user_namespaces)
PROTOBUF_DECLARE(cri_runtime_handler_features, CRI_RUNTIME_HANDLER_FEATURES_FIELDS);

#define CRI_RUNTIME_HANDLER_FIELDS(F) \
    F(1, value, const char *, name)   \
    F(2, embed, cri_runtime_handler_features, features)
PROTOBUF_DECLARE(cri_runtime_handler, CRI_RUNTIME_HANDLER_FIELDS);

#define CRI_STATUS_RESPONSE_FIELDS(F)                    \
    F(1, object, cri_runtime_status, status)             \
    F(2, value, struct json_map, info)                   \
    F(3, objects, cri_runtime_handler, runtime_handlers) \
    F(4, object, cri_runtime_features, features)
PROTOBUF_DECLARE(cri_status_response, CRI_STATUS_RESPONSE_FIELDS);

#define CRI_LINUX_RUNTIME_CONFIGURATION_FIELDS(F) F(1, value, int32_t, cgroup_driver)
PROTOBUF_DECLARE(cri_linux_runtime_configuration, CRI_LINUX_RUNTIME_CONFIGURATION_FIELDS);

#define CRI_RUNTIME_CONFIG_RESPONSE_FIELDS(F) F(1, object, cri_linux_runtime_configuration, linux_)
PROTOBUF_DECLARE(cri_runtime_config_response, CRI_RUNTIME_CONFIG_RESPONSE_FIELDS);

#define CRI_UINT64_VALUE_FIELDS(F) F(1, value, uint64_t, value)
PROTOBUF_DECLARE(cri_uint64_value, CRI_UINT64_VALUE_FIELDS);

#define CRI_INT64_VALUE_FIELDS(F) F(1, value, int64_t, value)
PROTOBUF_DECLARE(cri_int64_value, CRI_INT64_VALUE_FIELDS);

#define CRI_POD_SANDBOX_METADATA_FIELDS(F) \
    F(1, value, const char *, name)        \
    F(2, value, const char *, uid)         \
    F(3, value, const char *, namespace_)  \
    F(4, value, uint32_t, attempt)
PROTOBUF_DECLARE(cri_pod_sandbox_metadata, CRI_POD_SANDBOX_METADATA_FIELDS);

#define CRI_POD_SANDBOX_STATE_VALUE_FIELDS(F) F(1, value, int32_t, state)
PROTOBUF_DECLARE(cri_pod_sandbox_state_value, CRI_POD_SANDBOX_STATE_VALUE_FIELDS);

#define CRI_POD_SANDBOX_FILTER_FIELDS(F)             \
    F(1, value, const char *, id)                    \
    F(2, object, cri_pod_sandbox_state_value, state) \
    F(3, value, struct json_map, label_selector)
PROTOBUF_DECLARE(cri_pod_sandbox_filter, CRI_POD_SANDBOX_FILTER_FIELDS);

#define CRI_LIST_POD_SANDBOX_REQUEST_FIELDS(F) F(1, object, cri_pod_sandbox_filter, filter)
PROTOBUF_DECLARE(cri_list_pod_sandbox_request, CRI_LIST_POD_SANDBOX_REQUEST_FIELDS);

#define CRI_POD_SANDBOX_FIELDS(F)                   \
    F(1, value, const char *, id)                   \
    F(2, embed, cri_pod_sandbox_metadata, metadata) \
    F(3, value, int32_t, state)                     \
    F(4, value, int64_t, created_at)                \
    F(5, value, struct json_map, labels)            \
    F(6, value, struct json_map, annotations)       \
    F(7, value, const char *, runtime_handler)
PROTOBUF_DECLARE(cri_pod_sandbox, CRI_POD_SANDBOX_FIELDS);

#define CRI_LIST_POD_SANDBOX_RESPONSE_FIELDS(F) F(1, objects, cri_pod_sandbox, items)
PROTOBUF_DECLARE(cri_list_pod_sandbox_response, CRI_LIST_POD_SANDBOX_RESPONSE_FIELDS);

#define CRI_POD_SANDBOX_STATUS_REQUEST_FIELDS(F) \
    F(1, value, const char *, pod_sandbox_id)    \
    F(2, value, bool, verbose)
PROTOBUF_DECLARE(cri_pod_sandbox_status_request, CRI_POD_SANDBOX_STATUS_REQUEST_FIELDS);

#define CRI_POD_IP_FIELDS(F) F(1, value, const char *, ip)
PROTOBUF_DECLARE(cri_pod_ip, CRI_POD_IP_FIELDS);

#define CRI_POD_SANDBOX_NETWORK_STATUS_FIELDS(F) \
    F(1, value, const char *, ip)                \
    F(2, objects, cri_pod_ip, additional_ips)
PROTOBUF_DECLARE(cri_pod_sandbox_network_status, CRI_POD_SANDBOX_NETWORK_STATUS_FIELDS);

#define CRI_ID_MAPPING_FIELDS(F)        \
    F(1, value, uint32_t, host_id)      \
    F(2, value, uint32_t, container_id) \
    F(3, value, uint32_t, length)
PROTOBUF_DECLARE(cri_id_mapping, CRI_ID_MAPPING_FIELDS);

#define CRI_USER_NAMESPACE_FIELDS(F)    \
    F(1, value, int32_t, mode)          \
    F(2, objects, cri_id_mapping, uids) \
    F(3, objects, cri_id_mapping, gids)
PROTOBUF_DECLARE(cri_user_namespace, CRI_USER_NAMESPACE_FIELDS);

#define CRI_NAMESPACE_OPTION_FIELDS(F)   \
    F(1, value, int32_t, network)        \
    F(2, value, int32_t, pid)            \
    F(3, value, int32_t, ipc)            \
    F(4, value, const char *, target_id) \
    F(5, object, cri_user_namespace, userns_options)
PROTOBUF_DECLARE(cri_namespace_option, CRI_NAMESPACE_OPTION_FIELDS);

#define CRI_NAMESPACE_FIELDS(F) F(2, object, cri_namespace_option, options)
PROTOBUF_DECLARE(cri_namespace, CRI_NAMESPACE_FIELDS);

#define CRI_LINUX_POD_SANDBOX_STATUS_FIELDS(F) F(1, object, cri_namespace, namespaces)
PROTOBUF_DECLARE(cri_linux_pod_sandbox_status, CRI_LINUX_POD_SANDBOX_STATUS_FIELDS);

#define CRI_POD_SANDBOX_STATUS_FIELDS(F)                  \
    F(1, value, const char *, id)                         \
    F(2, embed, cri_pod_sandbox_metadata, metadata)       \
    F(3, value, int32_t, state)                           \
    F(4, value, int64_t, created_at)                      \
    F(5, object, cri_pod_sandbox_network_status, network) \
    F(6, object, cri_linux_pod_sandbox_status, linux_)    \
    F(7, value, struct json_map, labels)                  \
    F(8, value, struct json_map, annotations)             \
    F(9, value, const char *, runtime_handler)
PROTOBUF_DECLARE(cri_pod_sandbox_status, CRI_POD_SANDBOX_STATUS_FIELDS);

#define CRI_POD_SANDBOX_STATUS_RESPONSE_FIELDS(F) \
    F(1, object, cri_pod_sandbox_status, status)  \
    F(2, value, struct json_map, info)
PROTOBUF_DECLARE(cri_pod_sandbox_status_response, CRI_POD_SANDBOX_STATUS_RESPONSE_FIELDS);

#define CRI_STOP_POD_SANDBOX_REQUEST_FIELDS(F) F(1, value, const char *, pod_sandbox_id)
PROTOBUF_DECLARE(cri_stop_pod_sandbox_request, CRI_STOP_POD_SANDBOX_REQUEST_FIELDS);

#define CRI_REMOVE_POD_SANDBOX_REQUEST_FIELDS(F) F(1, value, const char *, pod_sandbox_id)
PROTOBUF_DECLARE(cri_remove_pod_sandbox_request, CRI_REMOVE_POD_SANDBOX_REQUEST_FIELDS);

#define CRI_IMAGE_SPEC_FIELDS(F)                     \
    F(1, value, const char *, image)                 \
    F(18, value, const char *, user_specified_image) \
    F(19, value, const char *, runtime_handler)
PROTOBUF_DECLARE(cri_image_spec, CRI_IMAGE_SPEC_FIELDS);

#define CRI_CONTAINER_METADATA_FIELDS(F) \
    F(1, value, const char *, name)      \
    F(2, value, uint32_t, attempt)
PROTOBUF_DECLARE(cri_container_metadata, CRI_CONTAINER_METADATA_FIELDS);

#define CRI_CONTAINER_STATE_VALUE_FIELDS(F) F(1, value, int32_t, state)
PROTOBUF_DECLARE(cri_container_state_value, CRI_CONTAINER_STATE_VALUE_FIELDS);

#define CRI_CONTAINER_FILTER_FIELDS(F)             \
    F(1, value, const char *, id)                  \
    F(2, object, cri_container_state_value, state) \
    F(3, value, const char *, pod_sandbox_id)      \
    F(4, value, struct json_map, label_selector)
PROTOBUF_DECLARE(cri_container_filter, CRI_CONTAINER_FILTER_FIELDS);

#define CRI_LIST_CONTAINERS_REQUEST_FIELDS(F) F(1, object, cri_container_filter, filter)
PROTOBUF_DECLARE(cri_list_containers_request, CRI_LIST_CONTAINERS_REQUEST_FIELDS);

#define CRI_CONTAINER_FIELDS(F)                   \
    F(1, value, const char *, id)                 \
    F(2, value, const char *, pod_sandbox_id)     \
    F(3, embed, cri_container_metadata, metadata) \
    F(4, embed, cri_image_spec, image)            \
    F(5, value, const char *, image_ref)          \
    F(6, value, int32_t, state)                   \
    F(7, value, int64_t, created_at)              \
    F(8, value, struct json_map, labels)          \
    F(9, value, struct json_map, annotations)     \
    F(10, value, const char *, image_id)
PROTOBUF_DECLARE(cri_container, CRI_CONTAINER_FIELDS);

#define CRI_LIST_CONTAINERS_RESPONSE_FIELDS(F) F(1, objects, cri_container, containers)
PROTOBUF_DECLARE(cri_list_containers_response, CRI_LIST_CONTAINERS_RESPONSE_FIELDS);

#define CRI_CONTAINER_STATUS_REQUEST_FIELDS(F) \
    F(1, value, const char *, container_id)    \
    F(2, value, bool, verbose)
PROTOBUF_DECLARE(cri_container_status_request, CRI_CONTAINER_STATUS_REQUEST_FIELDS);

#define CRI_MOUNT_FIELDS(F)                     \
    F(1, value, const char *, container_path)   \
    F(2, value, const char *, host_path)        \
    F(3, value, bool, readonly)                 \
    F(4, value, bool, selinux_relabel)          \
    F(5, value, int32_t, propagation)           \
    F(6, objects, cri_id_mapping, uid_mappings) \
    F(7, objects, cri_id_mapping, gid_mappings) \
    F(8, value, bool, recursive_read_only)      \
    F(9, object, cri_image_spec, image)         \
    F(10, value, const char *, image_sub_path)  \
    F(11, values, const char *, mount_options)
PROTOBUF_DECLARE(cri_mount, CRI_MOUNT_FIELDS);

#define CRI_HUGEPAGE_LIMIT_FIELDS(F)     \
    F(1, value, const char *, page_size) \
    F(2, value, uint64_t, limit)
PROTOBUF_DECLARE(cri_hugepage_limit, CRI_HUGEPAGE_LIMIT_FIELDS);

#define CRI_LINUX_CONTAINER_RESOURCES_FIELDS(F)        \
    F(1, value, int64_t, cpu_period)                   \
    F(2, value, int64_t, cpu_quota)                    \
    F(3, value, int64_t, cpu_shares)                   \
    F(4, value, int64_t, memory_limit_in_bytes)        \
    F(5, value, int64_t, oom_score_adj)                \
    F(6, value, const char *, cpuset_cpus)             \
    F(7, value, const char *, cpuset_mems)             \
    F(8, objects, cri_hugepage_limit, hugepage_limits) \
    F(9, value, struct json_map, unified)              \
    F(10, value, int64_t, memory_swap_limit_in_bytes)
PROTOBUF_DECLARE(cri_linux_container_resources, CRI_LINUX_CONTAINER_RESOURCES_FIELDS);

#define CRI_CONTAINER_RESOURCES_FIELDS(F) F(1, object, cri_linux_container_resources, linux_)
PROTOBUF_DECLARE(cri_container_resources, CRI_CONTAINER_RESOURCES_FIELDS);

#define CRI_LINUX_CONTAINER_USER_FIELDS(F) \
    F(1, value, int64_t, uid)              \
    F(2, value, int64_t, gid)              \
    F(3, values, int64_t, supplemental_groups)
PROTOBUF_DECLARE(cri_linux_container_user, CRI_LINUX_CONTAINER_USER_FIELDS);

#define CRI_CONTAINER_USER_FIELDS(F) F(1, object, cri_linux_container_user, linux_)
PROTOBUF_DECLARE(cri_container_user, CRI_CONTAINER_USER_FIELDS);

#define CRI_CONTAINER_STATUS_FIELDS(F)                \
    F(1, value, const char *, id)                     \
    F(2, embed, cri_container_metadata, metadata)     \
    F(3, value, int32_t, state)                       \
    F(4, value, int64_t, created_at)                  \
    F(5, value, int64_t, started_at)                  \
    F(6, value, int64_t, finished_at)                 \
    F(7, value, int32_t, exit_code)                   \
    F(8, embed, cri_image_spec, image)                \
    F(9, value, const char *, image_ref)              \
    F(10, value, const char *, reason)                \
    F(11, value, const char *, message)               \
    F(12, value, struct json_map, labels)             \
    F(13, value, struct json_map, annotations)        \
    F(14, objects, cri_mount, mounts)                 \
    F(15, value, const char *, log_path)              \
    F(16, object, cri_container_resources, resources) \
    F(17, value, const char *, image_id)              \
    F(18, object, cri_container_user, user)           \
    F(19, value, int32_t, stop_signal)
PROTOBUF_DECLARE(cri_container_status, CRI_CONTAINER_STATUS_FIELDS);

#define CRI_CONTAINER_STATUS_RESPONSE_FIELDS(F) \
    F(1, object, cri_container_status, status)  \
    F(2, value, struct json_map, info)
PROTOBUF_DECLARE(cri_container_status_response, CRI_CONTAINER_STATUS_RESPONSE_FIELDS);

#define CRI_EXEC_SYNC_REQUEST_FIELDS(F)     \
    F(1, value, const char *, container_id) \
    F(2, values, const char *, cmd)         \
    F(3, value, int64_t, timeout)
PROTOBUF_DECLARE(cri_exec_sync_request, CRI_EXEC_SYNC_REQUEST_FIELDS);

#define CRI_EXEC_SYNC_RESPONSE_FIELDS(F)    \
    F(1, value, struct json_bytes, stdout_) \
    F(2, value, struct json_bytes, stderr_) \
    F(3, value, int32_t, exit_code)
PROTOBUF_DECLARE(cri_exec_sync_response, CRI_EXEC_SYNC_RESPONSE_FIELDS);

#define CRI_EXEC_REQUEST_FIELDS(F)          \
    F(1, value, const char *, container_id) \
    F(2, values, const char *, cmd)         \
    F(3, value, bool, tty)                  \
    F(4, value, bool, stdin_)               \
    F(5, value, bool, stdout_)              \
    F(6, value, bool, stderr_)
PROTOBUF_DECLARE(cri_exec_request, CRI_EXEC_REQUEST_FIELDS);

#define CRI_ATTACH_REQUEST_FIELDS(F)        \
    F(1, value, const char *, container_id) \
    F(2, value, bool, stdin_)               \
    F(3, value, bool, tty)                  \
    F(4, value, bool, stdout_)              \
    F(5, value, bool, stderr_)
PROTOBUF_DECLARE(cri_attach_request, CRI_ATTACH_REQUEST_FIELDS);

#define CRI_PORT_FORWARD_REQUEST_FIELDS(F)    \
    F(1, value, const char *, pod_sandbox_id) \
    F(2, values, int32_t, port)
PROTOBUF_DECLARE(cri_port_forward_request, CRI_PORT_FORWARD_REQUEST_FIELDS);

#define CRI_EXEC_RESPONSE_FIELDS(F) F(1, value, const char *, url)
PROTOBUF_DECLARE(cri_exec_response, CRI_EXEC_RESPONSE_FIELDS);

#define CRI_CONTAINER_ATTRIBUTES_FIELDS(F)        \
    F(1, value, const char *, id)                 \
    F(2, embed, cri_container_metadata, metadata) \
    F(3, value, struct json_map, labels)          \
    F(4, value, struct json_map, annotations)
PROTOBUF_DECLARE(cri_container_attributes, CRI_CONTAINER_ATTRIBUTES_FIELDS);

#define CRI_CPU_USAGE_FIELDS(F)     \
    F(1, value, int64_t, timestamp) \
    F(2, object, cri_uint64_value, usage_core_nano_seconds)
PROTOBUF_DECLARE(cri_cpu_usage, CRI_CPU_USAGE_FIELDS);

#define CRI_MEMORY_USAGE_FIELDS(F)                    \
    F(1, value, int64_t, timestamp)                   \
    F(2, object, cri_uint64_value, working_set_bytes) \
    F(4, object, cri_uint64_value, usage_bytes)       \
    F(5, object, cri_uint64_value, rss_bytes)         \
    F(6, object, cri_uint64_value, page_faults)       \
    F(7, object, cri_uint64_value, major_page_faults)
PROTOBUF_DECLARE(cri_memory_usage, CRI_MEMORY_USAGE_FIELDS);

#define CRI_FILESYSTEM_IDENTIFIER_FIELDS(F) F(1, value, const char *, mountpoint)
PROTOBUF_DECLARE(cri_filesystem_identifier, CRI_FILESYSTEM_IDENTIFIER_FIELDS);

#define CRI_FILESYSTEM_USAGE_FIELDS(F)             \
    F(1, value, int64_t, timestamp)                \
    F(2, object, cri_filesystem_identifier, fs_id) \
    F(3, object, cri_uint64_value, used_bytes)     \
    F(4, object, cri_uint64_value, inodes_used)
PROTOBUF_DECLARE(cri_filesystem_usage, CRI_FILESYSTEM_USAGE_FIELDS);

#define CRI_CONTAINER_STATS_FIELDS(F)                 \
    F(1, embed, cri_container_attributes, attributes) \
    F(2, object, cri_cpu_usage, cpu)                  \
    F(3, object, cri_memory_usage, memory)            \
    F(4, object, cri_filesystem_usage, writable_layer)
PROTOBUF_DECLARE(cri_container_stats, CRI_CONTAINER_STATS_FIELDS);

#define CRI_CONTAINER_STATS_REQUEST_FIELDS(F) F(1, value, const char *, container_id)
PROTOBUF_DECLARE(cri_container_stats_request, CRI_CONTAINER_STATS_REQUEST_FIELDS);

#define CRI_CONTAINER_STATS_RESPONSE_FIELDS(F) F(1, object, cri_container_stats, stats)
PROTOBUF_DECLARE(cri_container_stats_response, CRI_CONTAINER_STATS_RESPONSE_FIELDS);

#define CRI_CONTAINER_STATS_FILTER_FIELDS(F)  \
    F(1, value, const char *, id)             \
    F(2, value, const char *, pod_sandbox_id) \
    F(3, value, struct json_map, label_selector)
PROTOBUF_DECLARE(cri_container_stats_filter, CRI_CONTAINER_STATS_FILTER_FIELDS);

#define CRI_LIST_CONTAINER_STATS_REQUEST_FIELDS(F) F(1, object, cri_container_stats_filter, filter)
PROTOBUF_DECLARE(cri_list_container_stats_request, CRI_LIST_CONTAINER_STATS_REQUEST_FIELDS);

#define CRI_LIST_CONTAINER_STATS_RESPONSE_FIELDS(F) F(1, objects, cri_container_stats, stats)
PROTOBUF_DECLARE(cri_list_container_stats_response, CRI_LIST_CONTAINER_STATS_RESPONSE_FIELDS);

#define CRI_POD_SANDBOX_ATTRIBUTES_FIELDS(F)        \
    F(1, value, const char *, id)                   \
    F(2, embed, cri_pod_sandbox_metadata, metadata) \
    F(3, value, struct json_map, labels)            \
    F(4, value, struct json_map, annotations)
PROTOBUF_DECLARE(cri_pod_sandbox_attributes, CRI_POD_SANDBOX_ATTRIBUTES_FIELDS);

#define CRI_PROCESS_USAGE_FIELDS(F) \
    F(1, value, int64_t, timestamp) \
    F(2, object, cri_uint64_value, process_count)
PROTOBUF_DECLARE(cri_process_usage, CRI_PROCESS_USAGE_FIELDS);

#define CRI_NETWORK_INTERFACE_USAGE_FIELDS(F) \
    F(1, value, const char *, name)           \
    F(2, object, cri_uint64_value, rx_bytes)  \
    F(3, object, cri_uint64_value, rx_errors) \
    F(4, object, cri_uint64_value, tx_bytes)  \
    F(5, object, cri_uint64_value, tx_errors)
PROTOBUF_DECLARE(cri_network_interface_usage, CRI_NETWORK_INTERFACE_USAGE_FIELDS);

#define CRI_NETWORK_USAGE_FIELDS(F)                              \
    F(1, value, int64_t, timestamp)                              \
    F(2, object, cri_network_interface_usage, default_interface) \
    F(3, objects, cri_network_interface_usage, interfaces)
PROTOBUF_DECLARE(cri_network_usage, CRI_NETWORK_USAGE_FIELDS);

#define CRI_LINUX_POD_SANDBOX_STATS_FIELDS(F) \
    F(1, object, cri_cpu_usage, cpu)          \
    F(2, object, cri_memory_usage, memory)    \
    F(3, object, cri_network_usage, network)  \
    F(4, object, cri_process_usage, process)  \
    F(5, objects, cri_container_stats, containers)
PROTOBUF_DECLARE(cri_linux_pod_sandbox_stats, CRI_LINUX_POD_SANDBOX_STATS_FIELDS);

#define CRI_POD_SANDBOX_STATS_FIELDS(F)                 \
    F(1, embed, cri_pod_sandbox_attributes, attributes) \
    F(2, object, cri_linux_pod_sandbox_stats, linux_)
PROTOBUF_DECLARE(cri_pod_sandbox_stats, CRI_POD_SANDBOX_STATS_FIELDS);

#define CRI_POD_SANDBOX_STATS_REQUEST_FIELDS(F) F(1, value, const char *, pod_sandbox_id)
PROTOBUF_DECLARE(cri_pod_sandbox_stats_request, CRI_POD_SANDBOX_STATS_REQUEST_FIELDS);

#define CRI_POD_SANDBOX_STATS_RESPONSE_FIELDS(F) F(1, object, cri_pod_sandbox_stats, stats)
PROTOBUF_DECLARE(cri_pod_sandbox_stats_response, CRI_POD_SANDBOX_STATS_RESPONSE_FIELDS);

#define CRI_POD_SANDBOX_STATS_FILTER_FIELDS(F) \
    F(1, value, const char *, id)              \
    F(2, value, struct json_map, label_selector)
PROTOBUF_DECLARE(cri_pod_sandbox_stats_filter, CRI_POD_SANDBOX_STATS_FILTER_FIELDS);

#define CRI_LIST_POD_SANDBOX_STATS_REQUEST_FIELDS(F) F(1, object, cri_pod_sandbox_stats_filter, filter)
PROTOBUF_DECLARE(cri_list_pod_sandbox_stats_request, CRI_LIST_POD_SANDBOX_STATS_REQUEST_FIELDS);

#define CRI_LIST_POD_SANDBOX_STATS_RESPONSE_FIELDS(F) F(1, objects, cri_pod_sandbox_stats, stats)
PROTOBUF_DECLARE(cri_list_pod_sandbox_stats_response, CRI_LIST_POD_SANDBOX_STATS_RESPONSE_FIELDS);

#define CRI_IMAGE_FILTER_FIELDS(F) F(1, embed, cri_image_spec, image)
PROTOBUF_DECLARE(cri_image_filter, CRI_IMAGE_FILTER_FIELDS);

#define CRI_LIST_IMAGES_REQUEST_FIELDS(F) F(1, object, cri_image_filter, filter)
PROTOBUF_DECLARE(cri_list_images_request, CRI_LIST_IMAGES_REQUEST_FIELDS);

#define CRI_IMAGE_FIELDS(F)                  \
    F(1, value, const char *, id)            \
    F(2, values, const char *, repo_tags)    \
    F(3, values, const char *, repo_digests) \
    F(4, value, uint64_t, size)              \
    F(5, object, cri_int64_value, uid)       \
    F(6, value, const char *, username)      \
    F(8, value, bool, pinned)
PROTOBUF_DECLARE(cri_image, CRI_IMAGE_FIELDS);

#define CRI_LIST_IMAGES_RESPONSE_FIELDS(F) F(1, objects, cri_image, images)
PROTOBUF_DECLARE(cri_list_images_response, CRI_LIST_IMAGES_RESPONSE_FIELDS);

#define CRI_IMAGE_STATUS_REQUEST_FIELDS(F) \
    F(1, embed, cri_image_spec, image)     \
    F(2, value, bool, verbose)
PROTOBUF_DECLARE(cri_image_status_request, CRI_IMAGE_STATUS_REQUEST_FIELDS);

#define CRI_IMAGE_STATUS_RESPONSE_FIELDS(F) \
    F(1, object, cri_image, image)          \
    F(2, value, struct json_map, info)
PROTOBUF_DECLARE(cri_image_status_response, CRI_IMAGE_STATUS_RESPONSE_FIELDS);

#define CRI_AUTH_CONFIG_FIELDS(F)             \
    F(1, value, const char *, username)       \
    F(2, value, const char *, password)       \
    F(3, value, const char *, auth)           \
    F(4, value, const char *, server_address) \
    F(5, value, const char *, identity_token) \
    F(6, value, const char *, registry_token)
PROTOBUF_DECLARE(cri_auth_config, CRI_AUTH_CONFIG_FIELDS);

extern const struct protobuf_type cri_pod_sandbox_config_message; /* See lifecycle.h. */
#define CRI_PULL_IMAGE_REQUEST_FIELDS(F) \
    F(1, embed, cri_image_spec, image)   \
    F(2, object, cri_auth_config, auth)  \
    F(3, object, cri_pod_sandbox_config, sandbox_config)
PROTOBUF_DECLARE(cri_pull_image_request, CRI_PULL_IMAGE_REQUEST_FIELDS);

#define CRI_PULL_IMAGE_RESPONSE_FIELDS(F) F(1, value, const char *, image_ref)
PROTOBUF_DECLARE(cri_pull_image_response, CRI_PULL_IMAGE_RESPONSE_FIELDS);

#define CRI_REMOVE_IMAGE_REQUEST_FIELDS(F) F(1, embed, cri_image_spec, image)
PROTOBUF_DECLARE(cri_remove_image_request, CRI_REMOVE_IMAGE_REQUEST_FIELDS);

#define CRI_IMAGE_FS_INFO_RESPONSE_FIELDS(F)               \
    F(1, objects, cri_filesystem_usage, image_filesystems) \
    F(2, objects, cri_filesystem_usage, container_filesystems)
PROTOBUF_DECLARE(cri_image_fs_info_response, CRI_IMAGE_FS_INFO_RESPONSE_FIELDS);
