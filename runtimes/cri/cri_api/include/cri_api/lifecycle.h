/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lifecycle.h - the CRI messages that create, change and watch sandboxes and containers. Only the client uses them.
 *
 * Spec: k8s.io/cri-api, pkg/apis/runtime/v1/api.proto
 */
#pragma once

#include "cri_api/messages.h"

enum { CRI_SANDBOX_READY, CRI_SANDBOX_NOTREADY };
enum { CRI_CONTAINER_CREATED, CRI_CONTAINER_RUNNING, CRI_CONTAINER_EXITED, CRI_CONTAINER_UNKNOWN };
enum { CRI_EVENT_CREATED, CRI_EVENT_STARTED, CRI_EVENT_STOPPED, CRI_EVENT_DELETED };
enum { CRI_PROFILE_RUNTIME_DEFAULT, CRI_PROFILE_UNCONFINED, CRI_PROFILE_LOCALHOST };
enum { CRI_GROUPS_MERGE, CRI_GROUPS_STRICT };
enum { CRI_DRIVER_SYSTEMD, CRI_DRIVER_CGROUPFS };

/* This stands for every request and response whose only field is the ID of a sandbox or container. */
#define CRI_ID_FIELDS(F) F(1, value, const char *, id)
PROTOBUF_DECLARE(cri_id, CRI_ID_FIELDS);

#define CRI_DNS_CONFIG_FIELDS(F)         \
    F(1, values, const char *, servers)  \
    F(2, values, const char *, searches) \
    F(3, values, const char *, options)
PROTOBUF_DECLARE(cri_dns_config, CRI_DNS_CONFIG_FIELDS);

#define CRI_PORT_MAPPING_FIELDS(F)       \
    F(1, value, int32_t, protocol)       \
    F(2, value, int32_t, container_port) \
    F(3, value, int32_t, host_port)      \
    F(4, value, const char *, host_ip)
PROTOBUF_DECLARE(cri_port_mapping, CRI_PORT_MAPPING_FIELDS);

#define CRI_SELINUX_OPTION_FIELDS(F) \
    F(1, value, const char *, user)  \
    F(2, value, const char *, role)  \
    F(3, value, const char *, type)  \
    F(4, value, const char *, level)
PROTOBUF_DECLARE(cri_selinux_option, CRI_SELINUX_OPTION_FIELDS);

#define CRI_SECURITY_PROFILE_FIELDS(F) \
    F(1, value, int32_t, profile_type) \
    F(2, value, const char *, localhost_ref)
PROTOBUF_DECLARE(cri_security_profile, CRI_SECURITY_PROFILE_FIELDS);

#define CRI_SANDBOX_SECURITY_FIELDS(F)                   \
    F(1, embed, cri_namespace_option, namespace_options) \
    F(2, object, cri_selinux_option, selinux_options)    \
    F(6, value, bool, privileged)                        \
    F(9, object, cri_security_profile, seccomp)
PROTOBUF_DECLARE(cri_sandbox_security, CRI_SANDBOX_SECURITY_FIELDS);

#define CRI_LINUX_POD_SANDBOX_CONFIG_FIELDS(F)           \
    F(1, value, const char *, cgroup_parent)             \
    F(2, embed, cri_sandbox_security, security_context)  \
    F(3, value, struct json_map, sysctls)                \
    F(4, embed, cri_linux_container_resources, overhead) \
    F(5, embed, cri_linux_container_resources, resources)
PROTOBUF_DECLARE(cri_linux_pod_sandbox_config, CRI_LINUX_POD_SANDBOX_CONFIG_FIELDS);

#define CRI_POD_SANDBOX_CONFIG_FIELDS(F)            \
    F(1, embed, cri_pod_sandbox_metadata, metadata) \
    F(2, value, const char *, hostname)             \
    F(3, value, const char *, log_directory)        \
    F(4, object, cri_dns_config, dns_config)        \
    F(5, objects, cri_port_mapping, port_mappings)  \
    F(6, value, struct json_map, labels)            \
    F(7, value, struct json_map, annotations)       \
    F(8, embed, cri_linux_pod_sandbox_config, linux_)
PROTOBUF_DECLARE(cri_pod_sandbox_config, CRI_POD_SANDBOX_CONFIG_FIELDS);

#define CRI_RUN_POD_SANDBOX_REQUEST_FIELDS(F)   \
    F(1, embed, cri_pod_sandbox_config, config) \
    F(2, value, const char *, runtime_handler)
PROTOBUF_DECLARE(cri_run_pod_sandbox_request, CRI_RUN_POD_SANDBOX_REQUEST_FIELDS);

#define CRI_CAPABILITY_FIELDS(F)                 \
    F(1, values, const char *, add_capabilities) \
    F(2, values, const char *, drop_capabilities)
PROTOBUF_DECLARE(cri_capability, CRI_CAPABILITY_FIELDS);

#define CRI_CONTAINER_SECURITY_FIELDS(F)                 \
    F(1, embed, cri_capability, capabilities)            \
    F(2, value, bool, privileged)                        \
    F(3, embed, cri_namespace_option, namespace_options) \
    F(4, object, cri_selinux_option, selinux_options)    \
    F(5, object, cri_int64_value, run_as_user)           \
    F(6, value, const char *, run_as_username)           \
    F(7, value, bool, readonly_rootfs)                   \
    F(8, values, int64_t, supplemental_groups)           \
    F(9, value, const char *, apparmor_profile)          \
    F(11, value, bool, no_new_privs)                     \
    F(12, object, cri_int64_value, run_as_group)         \
    F(13, values, const char *, masked_paths)            \
    F(14, values, const char *, readonly_paths)          \
    F(15, object, cri_security_profile, seccomp)         \
    F(16, object, cri_security_profile, apparmor)        \
    F(17, value, int32_t, supplemental_groups_policy)
PROTOBUF_DECLARE(cri_container_security, CRI_CONTAINER_SECURITY_FIELDS);

#define CRI_LINUX_CONTAINER_CONFIG_FIELDS(F)              \
    F(1, embed, cri_linux_container_resources, resources) \
    F(2, embed, cri_container_security, security_context)
PROTOBUF_DECLARE(cri_linux_container_config, CRI_LINUX_CONTAINER_CONFIG_FIELDS);

#define CRI_DEVICE_FIELDS(F)                  \
    F(1, value, const char *, container_path) \
    F(2, value, const char *, host_path)      \
    F(3, value, const char *, permissions)
PROTOBUF_DECLARE(cri_device, CRI_DEVICE_FIELDS);

#define CRI_CDI_DEVICE_FIELDS(F) F(1, value, const char *, name)
PROTOBUF_DECLARE(cri_cdi_device, CRI_CDI_DEVICE_FIELDS);

#define CRI_CONTAINER_CONFIG_FIELDS(F)               \
    F(1, embed, cri_container_metadata, metadata)    \
    F(2, embed, cri_image_spec, image)               \
    F(3, values, const char *, command)              \
    F(4, values, const char *, args)                 \
    F(5, value, const char *, working_dir)           \
    F(6, value, struct json_map, envs)               \
    F(7, objects, cri_mount, mounts)                 \
    F(8, objects, cri_device, devices)               \
    F(9, value, struct json_map, labels)             \
    F(10, value, struct json_map, annotations)       \
    F(11, value, const char *, log_path)             \
    F(12, value, bool, stdin_)                       \
    F(13, value, bool, stdin_once)                   \
    F(14, value, bool, tty)                          \
    F(15, embed, cri_linux_container_config, linux_) \
    F(17, objects, cri_cdi_device, cdi_devices)      \
    F(18, value, int32_t, stop_signal)
PROTOBUF_DECLARE(cri_container_config, CRI_CONTAINER_CONFIG_FIELDS);

#define CRI_CREATE_CONTAINER_REQUEST_FIELDS(F) \
    F(1, value, const char *, pod_sandbox_id)  \
    F(2, embed, cri_container_config, config)  \
    F(3, embed, cri_pod_sandbox_config, sandbox_config)
PROTOBUF_DECLARE(cri_create_container_request, CRI_CREATE_CONTAINER_REQUEST_FIELDS);

#define CRI_STOP_CONTAINER_REQUEST_FIELDS(F) \
    F(1, value, const char *, container_id)  \
    F(2, value, int64_t, timeout)
PROTOBUF_DECLARE(cri_stop_container_request, CRI_STOP_CONTAINER_REQUEST_FIELDS);

#define CRI_UPDATE_CONTAINER_RESOURCES_REQUEST_FIELDS(F) \
    F(1, value, const char *, container_id)              \
    F(2, embed, cri_linux_container_resources, linux_)
PROTOBUF_DECLARE(cri_update_container_resources_request, CRI_UPDATE_CONTAINER_RESOURCES_REQUEST_FIELDS);

#define CRI_UPDATE_POD_SANDBOX_RESOURCES_REQUEST_FIELDS(F) \
    F(1, value, const char *, pod_sandbox_id)              \
    F(2, embed, cri_linux_container_resources, overhead)   \
    F(3, embed, cri_linux_container_resources, resources)
PROTOBUF_DECLARE(cri_update_pod_sandbox_resources_request, CRI_UPDATE_POD_SANDBOX_RESOURCES_REQUEST_FIELDS);

#define CRI_NETWORK_CONFIG_FIELDS(F) F(1, value, const char *, pod_cidr)
PROTOBUF_DECLARE(cri_network_config, CRI_NETWORK_CONFIG_FIELDS);

#define CRI_RUNTIME_CONFIG_FIELDS(F) F(1, embed, cri_network_config, network_config)
PROTOBUF_DECLARE(cri_runtime_config, CRI_RUNTIME_CONFIG_FIELDS);

#define CRI_UPDATE_RUNTIME_CONFIG_REQUEST_FIELDS(F) F(1, embed, cri_runtime_config, runtime_config)
PROTOBUF_DECLARE(cri_update_runtime_config_request, CRI_UPDATE_RUNTIME_CONFIG_REQUEST_FIELDS);

#define CRI_CONTAINER_EVENT_RESPONSE_FIELDS(F) \
    F(1, value, const char *, container_id)    \
    F(2, value, int32_t, container_event_type) \
    F(4, embed, cri_pod_sandbox_status, pod_sandbox_status)
PROTOBUF_DECLARE(cri_container_event_response, CRI_CONTAINER_EVENT_RESPONSE_FIELDS);
