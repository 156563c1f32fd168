/* SPDX-License-Identifier: Apache-2.0 */
/*
 * messages.h - the messages of NRI 0.12 (pkg/api/api.proto). Messages with the same wire format share a type.
 *
 * The first member of a list's element is its key. In an adjustment, a key with a leading "-" removes the element.
 */
#pragma once

#include "base/protobuf.h"
#include "init/oci_config.h"

/* The optional numbers and booleans that a plugin can own, and LinuxPids. */
#define NRI_INT_FIELDS(F) F(1, value, int64_t, value)
PROTOBUF_DECLARE(nri_int, NRI_INT_FIELDS);

/* OptionalString and CDIDevice. */
#define NRI_STRING_FIELDS(F) F(1, value, const char *, value)
PROTOBUF_DECLARE(nri_string, NRI_STRING_FIELDS);

/* ---- the parts of a container ---- */

/* These messages mirror the OCI specification, so they are the structs of config.json. messages.c has their tables. */
extern const struct protobuf_type oci_mount_message, oci_hook_message, oci_hooks_message, oci_namespace_message,
    oci_device_message, oci_device_rule_message, oci_rlimit_message, oci_user_message;

#define NRI_IMAGE_FIELDS(F)         \
    F(1, value, const char *, name) \
    F(3, value, const char *, config_digest)
PROTOBUF_DECLARE(nri_image, NRI_IMAGE_FIELDS);

#define NRI_MEMORY_FIELDS(F)                  \
    F(1, object, nri_int, limit)              \
    F(2, object, nri_int, reservation)        \
    F(3, object, nri_int, swap)               \
    F(4, object, nri_int, kernel)             \
    F(5, object, nri_int, kernel_tcp)         \
    F(6, object, nri_int, swappiness)         \
    F(7, object, nri_int, disable_oom_killer) \
    F(8, object, nri_int, use_hierarchy)
PROTOBUF_DECLARE(nri_memory, NRI_MEMORY_FIELDS);

#define NRI_CPU_FIELDS(F)                   \
    F(1, object, nri_int, shares)           \
    F(2, object, nri_int, quota)            \
    F(3, object, nri_int, period)           \
    F(4, object, nri_int, realtime_runtime) \
    F(5, object, nri_int, realtime_period)  \
    F(6, value, const char *, cpus)         \
    F(7, value, const char *, mems)
PROTOBUF_DECLARE(nri_cpu, NRI_CPU_FIELDS);

#define NRI_HUGEPAGE_LIMIT_FIELDS(F)     \
    F(1, value, const char *, page_size) \
    F(2, value, uint64_t, limit)
PROTOBUF_DECLARE(nri_hugepage_limit, NRI_HUGEPAGE_LIMIT_FIELDS);

#define NRI_RESOURCES_FIELDS(F)                        \
    F(1, embed, nri_memory, memory)                    \
    F(2, embed, nri_cpu, cpu)                          \
    F(3, objects, nri_hugepage_limit, hugepage_limits) \
    F(4, object, nri_string, blockio_class)            \
    F(5, object, nri_string, rdt_class)                \
    F(6, value, struct json_map, unified)              \
    F(7, objects, oci_device_rule, devices)            \
    F(8, object, nri_int, pids)
PROTOBUF_DECLARE(nri_resources, NRI_RESOURCES_FIELDS);

#define NRI_IO_PRIORITY_FIELDS(F) \
    F(1, value, int32_t, class_)  \
    F(2, value, int32_t, priority)
PROTOBUF_DECLARE(nri_io_priority, NRI_IO_PRIORITY_FIELDS);

#define NRI_SCHEDULER_FIELDS(F)     \
    F(1, value, int32_t, policy)    \
    F(2, value, int32_t, nice)      \
    F(3, value, int32_t, priority)  \
    F(4, values, int32_t, flags)    \
    F(5, value, uint64_t, runtime)  \
    F(6, value, uint64_t, deadline) \
    F(7, value, uint64_t, period)
PROTOBUF_DECLARE(nri_scheduler, NRI_SCHEDULER_FIELDS);

#define NRI_MEMORY_POLICY_FIELDS(F)  \
    F(1, value, int32_t, mode)       \
    F(2, value, const char *, nodes) \
    F(3, values, int32_t, flags)
PROTOBUF_DECLARE(nri_memory_policy, NRI_MEMORY_POLICY_FIELDS);

enum { NRI_PROFILE_RUNTIME_DEFAULT, NRI_PROFILE_UNCONFINED, NRI_PROFILE_LOCALHOST };
#define NRI_SECURITY_PROFILE_FIELDS(F) \
    F(1, value, int32_t, type)         \
    F(2, value, const char *, localhost_ref)
PROTOBUF_DECLARE(nri_security_profile, NRI_SECURITY_PROFILE_FIELDS);

#define NRI_SECCOMP_ARG_FIELDS(F)    \
    F(1, value, uint32_t, index)     \
    F(2, value, uint64_t, value)     \
    F(3, value, uint64_t, value_two) \
    F(4, value, const char *, op)
PROTOBUF_DECLARE(nri_seccomp_arg, NRI_SECCOMP_ARG_FIELDS);

#define NRI_SYSCALL_FIELDS(F)              \
    F(1, values, const char *, names)      \
    F(2, value, const char *, action)      \
    F(3, value, struct opt_i64, errno_ret) \
    F(4, objects, nri_seccomp_arg, args)
PROTOBUF_DECLARE(nri_syscall, NRI_SYSCALL_FIELDS);

#define NRI_SECCOMP_FIELDS(F)                    \
    F(1, value, const char *, default_action)    \
    F(2, value, struct opt_i64, default_errno)   \
    F(3, values, const char *, architectures)    \
    F(4, values, const char *, flags)            \
    F(5, value, const char *, listener_path)     \
    F(6, value, const char *, listener_metadata) \
    F(7, objects, nri_syscall, syscalls)
PROTOBUF_DECLARE(nri_seccomp, NRI_SECCOMP_FIELDS);

#define NRI_RDT_FIELDS(F)                    \
    F(1, object, nri_string, clos_id)        \
    F(2, value, struct json_bytes, schemata) \
    F(3, object, nri_int, enable_monitoring)
PROTOBUF_DECLARE(nri_rdt, NRI_RDT_FIELDS);

/* ---- pods and containers ---- */

#define NRI_LINUX_POD_FIELDS(F)                \
    F(1, object, nri_resources, overhead)      \
    F(2, object, nri_resources, pod_resources) \
    F(3, value, const char *, cgroup_parent)   \
    F(4, value, const char *, cgroups_path)    \
    F(5, objects, oci_namespace, namespaces)   \
    F(6, embed, nri_resources, resources)
PROTOBUF_DECLARE(nri_linux_pod, NRI_LINUX_POD_FIELDS);

#define NRI_POD_FIELDS(F)                      \
    F(1, value, const char *, id)              \
    F(2, value, const char *, name)            \
    F(3, value, const char *, uid)             \
    F(4, value, const char *, namespace_)      \
    F(5, value, struct json_map, labels)       \
    F(6, value, struct json_map, annotations)  \
    F(7, value, const char *, runtime_handler) \
    F(8, embed, nri_linux_pod, linux_)         \
    F(9, value, uint32_t, pid)                 \
    F(10, values, const char *, ips)
PROTOBUF_DECLARE(nri_pod, NRI_POD_FIELDS);

#define NRI_LINUX_CONTAINER_FIELDS(F)                   \
    F(1, objects, oci_namespace, namespaces)            \
    F(2, objects, oci_device, devices)                  \
    F(3, embed, nri_resources, resources)               \
    F(4, object, nri_int, oom_score_adj)                \
    F(5, value, const char *, cgroups_path)             \
    F(6, object, nri_io_priority, io_priority)          \
    F(7, object, nri_security_profile, seccomp_profile) \
    F(8, object, nri_seccomp, seccomp_policy)           \
    F(9, value, struct json_map, sysctl)                \
    F(11, object, nri_scheduler, scheduler)
PROTOBUF_DECLARE(nri_linux_container, NRI_LINUX_CONTAINER_FIELDS);

enum { NRI_STATE_UNKNOWN, NRI_STATE_CREATED, NRI_STATE_PAUSED, NRI_STATE_RUNNING, NRI_STATE_STOPPED };
#define NRI_CONTAINER_FIELDS(F)               \
    F(1, value, const char *, id)             \
    F(2, value, const char *, pod_id)         \
    F(3, value, const char *, name)           \
    F(4, value, int32_t, state)               \
    F(5, value, struct json_map, labels)      \
    F(6, value, struct json_map, annotations) \
    F(7, values, const char *, args)          \
    F(8, values, const char *, env)           \
    F(9, objects, oci_mount, mounts)          \
    F(10, embed, oci_hooks, hooks)            \
    F(11, embed, nri_linux_container, linux_) \
    F(12, value, uint32_t, pid)               \
    F(13, objects, oci_rlimit, rlimits)       \
    F(14, value, int64_t, created_wall_ns)    \
    F(15, value, int64_t, started_wall_ns)    \
    F(16, value, int64_t, finished_wall_ns)   \
    F(17, value, int32_t, exit_code)          \
    F(18, value, const char *, reason)        \
    F(20, objects, nri_string, cdi_devices)   \
    F(21, embed, oci_user, user)              \
    F(22, embed, nri_image, image)
PROTOBUF_DECLARE(nri_container, NRI_CONTAINER_FIELDS);

/* ---- the changes that plugins request ---- */

#define NRI_LINUX_ADJUSTMENT_FIELDS(F)         \
    F(1, objects, oci_device, devices)         \
    F(2, embed, nri_resources, resources)      \
    F(3, value, const char *, cgroups_path)    \
    F(4, object, nri_int, oom_score_adj)       \
    F(5, object, nri_io_priority, io_priority) \
    F(6, object, nri_seccomp, seccomp_policy)  \
    F(7, objects, oci_namespace, namespaces)   \
    F(8, value, struct json_map, sysctl)       \
    F(9, objects, nri_string, net_devices)     \
    F(10, object, nri_scheduler, scheduler)    \
    F(11, embed, nri_rdt, rdt)                 \
    F(12, object, nri_memory_policy, memory_policy)
PROTOBUF_DECLARE(nri_linux_adjustment, NRI_LINUX_ADJUSTMENT_FIELDS);

#define NRI_ADJUSTMENT_FIELDS(F)              \
    F(2, value, struct json_map, annotations) \
    F(3, objects, oci_mount, mounts)          \
    F(4, value, struct json_map, env)         \
    F(5, embed, oci_hooks, hooks)             \
    F(6, embed, nri_linux_adjustment, linux_) \
    F(7, objects, oci_rlimit, rlimits)        \
    F(8, objects, nri_string, cdi_devices)    \
    F(9, values, const char *, args)
PROTOBUF_DECLARE(nri_adjustment, NRI_ADJUSTMENT_FIELDS);

#define NRI_LINUX_UPDATE_FIELDS(F) F(1, embed, nri_resources, resources)
PROTOBUF_DECLARE(nri_linux_update, NRI_LINUX_UPDATE_FIELDS);

#define NRI_UPDATE_FIELDS(F)                \
    F(1, value, const char *, container_id) \
    F(2, embed, nri_linux_update, linux_)   \
    F(3, value, bool, ignore_failure)
PROTOBUF_DECLARE(nri_update, NRI_UPDATE_FIELDS);

#define NRI_EVICTION_FIELDS(F)              \
    F(1, value, const char *, container_id) \
    F(2, value, const char *, reason)
PROTOBUF_DECLARE(nri_eviction, NRI_EVICTION_FIELDS);

/* The request and the response of UpdateContainers, and the responses of UpdateContainer and StopContainer. */
#define NRI_CHANGES_FIELDS(F)          \
    F(1, objects, nri_update, updates) \
    F(2, objects, nri_eviction, evictions)
PROTOBUF_DECLARE(nri_changes, NRI_CHANGES_FIELDS);

/* ---- calls ---- */

#define NRI_REGISTRATION_FIELDS(F)  \
    F(1, value, const char *, name) \
    F(2, value, const char *, index)
PROTOBUF_DECLARE(nri_registration, NRI_REGISTRATION_FIELDS);

#define NRI_CONFIGURE_REQUEST_FIELDS(F)           \
    F(1, value, const char *, config)             \
    F(2, value, const char *, runtime_name)       \
    F(3, value, const char *, runtime_version)    \
    F(4, value, int64_t, registration_timeout_ms) \
    F(5, value, int64_t, request_timeout_ms)      \
    F(6, value, const char *, nri_version)
PROTOBUF_DECLARE(nri_configure_request, NRI_CONFIGURE_REQUEST_FIELDS);

#define NRI_CONFIGURE_RESPONSE_FIELDS(F) F(2, value, uint32_t, events)
PROTOBUF_DECLARE(nri_configure_response, NRI_CONFIGURE_RESPONSE_FIELDS);

/* Both objects are repeated fields, so a request is a concatenation of these messages. */
#define NRI_SYNC_REQUEST_FIELDS(F)         \
    F(1, object, nri_pod, pod)             \
    F(2, object, nri_container, container) \
    F(3, value, bool, more)
PROTOBUF_DECLARE(nri_sync_request, NRI_SYNC_REQUEST_FIELDS);

#define NRI_SYNC_RESPONSE_FIELDS(F)    \
    F(1, objects, nri_update, updates) \
    F(2, value, bool, more)
PROTOBUF_DECLARE(nri_sync_response, NRI_SYNC_RESPONSE_FIELDS);

#define NRI_EVENT_REQUEST_FIELDS(F)        \
    F(1, object, nri_pod, pod)             \
    F(2, object, nri_container, container) \
    F(3, object, nri_resources, resources)
PROTOBUF_DECLARE(nri_event_request, NRI_EVENT_REQUEST_FIELDS);

#define NRI_POD_UPDATE_REQUEST_FIELDS(F)  \
    F(1, object, nri_pod, pod)            \
    F(2, object, nri_resources, overhead) \
    F(3, object, nri_resources, resources)
PROTOBUF_DECLARE(nri_pod_update_request, NRI_POD_UPDATE_REQUEST_FIELDS);

#define NRI_STATE_CHANGE_FIELDS(F) \
    F(1, value, int32_t, event)    \
    F(2, object, nri_pod, pod)     \
    F(3, object, nri_container, container)
PROTOBUF_DECLARE(nri_state_change, NRI_STATE_CHANGE_FIELDS);

#define NRI_CREATE_RESPONSE_FIELDS(F)       \
    F(1, embed, nri_adjustment, adjustment) \
    F(2, objects, nri_update, updates)      \
    F(3, objects, nri_eviction, evictions)
PROTOBUF_DECLARE(nri_create_response, NRI_CREATE_RESPONSE_FIELDS);

/* ---- validation ---- */

#define NRI_SIMPLE_OWNER_FIELDS(F) \
    F(1, value, int32_t, field)    \
    F(2, value, const char *, plugin)
PROTOBUF_DECLARE(nri_simple_owner, NRI_SIMPLE_OWNER_FIELDS);

#define NRI_KEY_OWNERS_FIELDS(F) F(1, value, struct json_map, plugins)
PROTOBUF_DECLARE(nri_key_owners, NRI_KEY_OWNERS_FIELDS);

#define NRI_COMPOUND_OWNER_FIELDS(F) \
    F(1, value, int32_t, field)      \
    F(2, embed, nri_key_owners, keys)
PROTOBUF_DECLARE(nri_compound_owner, NRI_COMPOUND_OWNER_FIELDS);

#define NRI_FIELD_OWNERS_FIELDS(F)          \
    F(1, objects, nri_simple_owner, simple) \
    F(2, objects, nri_compound_owner, compound)
PROTOBUF_DECLARE(nri_field_owners, NRI_FIELD_OWNERS_FIELDS);

#define NRI_CONTAINER_OWNERS_FIELDS(F)      \
    F(1, value, const char *, container_id) \
    F(2, embed, nri_field_owners, fields)
PROTOBUF_DECLARE(nri_container_owners, NRI_CONTAINER_OWNERS_FIELDS);

#define NRI_OWNERS_FIELDS(F) F(1, objects, nri_container_owners, containers)
PROTOBUF_DECLARE(nri_owners, NRI_OWNERS_FIELDS);

#define NRI_VALIDATE_REQUEST_FIELDS(F)       \
    F(1, object, nri_pod, pod)               \
    F(2, object, nri_container, container)   \
    F(3, object, nri_adjustment, adjustment) \
    F(4, objects, nri_update, updates)       \
    F(5, embed, nri_owners, owners)          \
    F(6, objects, nri_registration, plugins)
PROTOBUF_DECLARE(nri_validate_request, NRI_VALIDATE_REQUEST_FIELDS);

#define NRI_VALIDATE_RESPONSE_FIELDS(F) \
    F(1, value, bool, reject)           \
    F(2, value, const char *, reason)
PROTOBUF_DECLARE(nri_validate_response, NRI_VALIDATE_RESPONSE_FIELDS);

/* Decodes a plugin's message into an unbounded arena, if it stays within a fixed amount of memory. */
int nri_decode(const struct protobuf_type *type, struct json_bytes data, struct arena *arena, void *ret,
               struct err *err);
struct json_bytes nri_encode(const struct protobuf_type *type, const void *message, struct arena *arena);
const struct nri_int *nri_int_new(struct arena *arena, int64_t value);
