/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oci_config.h - config.json as a struct. Pure, except for the arena.
 *
 * The backends fill it in, NRI plugins adjust it, and oarsman-run and oarsman-wasm read it. An empty value is left out
 * of the text unless its row says JSON_ALWAYS. oarsman-run rejects the fields that are not listed here, so a new row
 * needs its support, or a check in oarsman-run/config.c.
 *
 * See config.md and config-linux.md of the OCI runtime specification 1.0.
 */
#pragma once

#include <sys/types.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/json.h"

#define OCI_USER_FIELDS(F)                      \
    F(value, int64_t, uid, "uid", JSON_ALWAYS)  \
    F(value, int64_t, gid, "gid", JSON_ALWAYS)  \
    F(value, struct opt_i64, umask, "umask", 0) \
    F(values, int64_t, additional_gids, "additionalGids", 0)
JSON_STRUCT(oci_user, OCI_USER_FIELDS);

#define OCI_RLIMIT_FIELDS(F)                            \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(value, uint64_t, hard, "hard", JSON_ALWAYS)       \
    F(value, uint64_t, soft, "soft", JSON_ALWAYS)
JSON_STRUCT(oci_rlimit, OCI_RLIMIT_FIELDS);

/* Empty sets must be written. Without this object, runc would leave the process all of its own capabilities. */
#define OCI_CAPABILITIES_FIELDS(F)                               \
    F(values, const char *, bounding, "bounding", JSON_ALWAYS)   \
    F(values, const char *, effective, "effective", JSON_ALWAYS) \
    F(values, const char *, permitted, "permitted", JSON_ALWAYS) \
    F(values, const char *, inheritable, "inheritable", 0)       \
    F(values, const char *, ambient, "ambient", 0)
JSON_STRUCT(oci_capabilities, OCI_CAPABILITIES_FIELDS);

#define OCI_SCHEDULER_FIELDS(F)                             \
    F(value, const char *, policy, "policy", JSON_REQUIRED) \
    F(value, int32_t, nice, "nice", 0)                      \
    F(value, int32_t, priority, "priority", 0)              \
    F(values, const char *, flags, "flags", 0)              \
    F(value, uint64_t, runtime, "runtime", 0)               \
    F(value, uint64_t, deadline, "deadline", 0)             \
    F(value, uint64_t, period, "period", 0)
JSON_STRUCT(oci_scheduler, OCI_SCHEDULER_FIELDS);
#define OCI_IO_PRIORITY_FIELDS(F)                          \
    F(value, const char *, class_, "class", JSON_REQUIRED) \
    F(value, int32_t, priority, "priority", JSON_ALWAYS)
JSON_STRUCT(oci_io_priority, OCI_IO_PRIORITY_FIELDS);
#define OCI_MEMORY_POLICY_FIELDS(F)                     \
    F(value, const char *, mode, "mode", JSON_REQUIRED) \
    F(value, const char *, nodes, "nodes", 0)           \
    F(values, const char *, flags, "flags", 0)
JSON_STRUCT(oci_memory_policy, OCI_MEMORY_POLICY_FIELDS);

#define OCI_PROCESS_FIELDS(F)                                         \
    F(value, bool, terminal, "terminal", JSON_ALWAYS)                 \
    F(embed, oci_user, user, "user", JSON_ALWAYS)                     \
    F(values, const char *, args, "args", 0)                          \
    F(values, const char *, env, "env", 0)                            \
    F(value, const char *, cwd, "cwd", 0)                             \
    F(object, oci_capabilities, capabilities, "capabilities", 0)      \
    F(objects, oci_rlimit, rlimits, "rlimits", 0)                     \
    F(value, const char *, app_armor_profile, "apparmorProfile", 0)   \
    F(value, const char *, selinux_label, "selinuxLabel", 0)          \
    F(value, bool, no_new_privileges, "noNewPrivileges", JSON_ALWAYS) \
    F(value, struct opt_i64, oom_score_adj, "oomScoreAdj", 0)         \
    F(object, oci_scheduler, scheduler, "scheduler", 0)               \
    F(object, oci_io_priority, io_priority, "ioPriority", 0)
JSON_STRUCT(oci_process, OCI_PROCESS_FIELDS);

#define OCI_ROOT_FIELDS(F)                  \
    F(value, const char *, path, "path", 0) \
    F(value, bool, readonly, "readonly", JSON_ALWAYS)
JSON_STRUCT(oci_root, OCI_ROOT_FIELDS);

#define OCI_MOUNT_FIELDS(F)                                           \
    F(value, const char *, destination, "destination", JSON_REQUIRED) \
    F(value, const char *, type, "type", 0)                           \
    F(value, const char *, source, "source", 0)                       \
    F(values, const char *, options, "options", 0)
JSON_STRUCT(oci_mount, OCI_MOUNT_FIELDS);

#define OCI_NAMESPACE_FIELDS(F)                         \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(value, const char *, path, "path", 0)
JSON_STRUCT(oci_namespace, OCI_NAMESPACE_FIELDS);

/* Only NRI plugins set the values of these two tables, and only for another runtime than ours. */
#define OCI_MEMORY_TUNING_FIELDS(F)                                      \
    F(value, struct opt_i64, reservation, "reservation", 0)              \
    F(value, struct opt_i64, kernel, "kernel", 0)                        \
    F(value, struct opt_i64, kernel_tcp, "kernelTCP", 0)                 \
    F(value, struct opt_i64, swappiness, "swappiness", 0)                \
    F(value, struct opt_bool, disable_oom_killer, "disableOOMKiller", 0) \
    F(value, struct opt_bool, use_hierarchy, "useHierarchy", 0)
JSON_STRUCT(oci_memory_tuning, OCI_MEMORY_TUNING_FIELDS);
#define OCI_REALTIME_FIELDS(F)                              \
    F(value, struct opt_i64, runtime, "realtimeRuntime", 0) \
    F(value, struct opt_i64, period, "realtimePeriod", 0)
JSON_STRUCT(oci_realtime, OCI_REALTIME_FIELDS);

#define OCI_MEMORY_FIELDS(F)             \
    F(value, int64_t, limit, "limit", 0) \
    F(value, int64_t, swap, "swap", 0)   \
    F(inline, oci_memory_tuning, tuning, "", 0)
JSON_STRUCT(oci_memory, OCI_MEMORY_FIELDS);
#define OCI_CPU_FIELDS(F)                   \
    F(value, uint64_t, shares, "shares", 0) \
    F(value, int64_t, quota, "quota", 0)    \
    F(value, uint64_t, period, "period", 0) \
    F(value, const char *, cpus, "cpus", 0) \
    F(value, const char *, mems, "mems", 0) \
    F(inline, oci_realtime, realtime, "", 0)
JSON_STRUCT(oci_cpu, OCI_CPU_FIELDS);
#define OCI_PIDS_FIELDS(F) F(value, int64_t, limit, "limit", 0)
JSON_STRUCT(oci_pids, OCI_PIDS_FIELDS);
#define OCI_DEVICE_RULE_FIELDS(F)               \
    F(value, bool, allow, "allow", JSON_ALWAYS) \
    F(value, const char *, type, "type", 0)     \
    F(value, struct opt_i64, major, "major", 0) \
    F(value, struct opt_i64, minor, "minor", 0) \
    F(value, const char *, access, "access", 0)
JSON_STRUCT(oci_device_rule, OCI_DEVICE_RULE_FIELDS);
#define OCI_RESOURCES_FIELDS(F)                        \
    F(objects, oci_device_rule, devices, "devices", 0) \
    F(embed, oci_cpu, cpu, "cpu", 0)                   \
    F(embed, oci_memory, memory, "memory", 0)          \
    F(embed, oci_pids, pids, "pids", 0)                \
    F(value, struct json_map, unified, "unified", 0)
JSON_STRUCT(oci_resources, OCI_RESOURCES_FIELDS);

#define OCI_DEVICE_FIELDS(F)                            \
    F(value, const char *, path, "path", JSON_REQUIRED) \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(value, int64_t, major, "major", JSON_ALWAYS)      \
    F(value, int64_t, minor, "minor", JSON_ALWAYS)      \
    F(value, struct opt_i64, file_mode, "fileMode", 0)  \
    F(value, struct opt_i64, uid, "uid", 0)             \
    F(value, struct opt_i64, gid, "gid", 0)
JSON_STRUCT(oci_device, OCI_DEVICE_FIELDS);

#define OCI_ID_MAPPING_FIELDS(F)                                \
    F(value, int64_t, container_id, "containerID", JSON_ALWAYS) \
    F(value, int64_t, host_id, "hostID", JSON_ALWAYS)           \
    F(value, int64_t, size, "size", JSON_ALWAYS)
JSON_STRUCT(oci_id_mapping, OCI_ID_MAPPING_FIELDS);

#define OCI_LINUX_FIELDS(F)                                            \
    F(objects, oci_namespace, namespaces, "namespaces", 0)             \
    F(objects, oci_id_mapping, uid_mappings, "uidMappings", 0)         \
    F(objects, oci_id_mapping, gid_mappings, "gidMappings", 0)         \
    F(values, const char *, masked_paths, "maskedPaths", 0)            \
    F(values, const char *, readonly_paths, "readonlyPaths", 0)        \
    F(value, const char *, mount_label, "mountLabel", 0)               \
    F(value, const char *, cgroups_path, "cgroupsPath", 0)             \
    F(value, struct json_map, sysctl, "sysctl", 0)                     \
    F(embed, oci_resources, resources, "resources", 0)                 \
    F(objects, oci_device, devices, "devices", 0)                      \
    F(value, const char *, rootfs_propagation, "rootfsPropagation", 0) \
    F(object, oci_memory_policy, memory_policy, "memoryPolicy", 0)     \
    F(value, struct json_raw, seccomp, "seccomp", 0)
JSON_STRUCT(oci_linux, OCI_LINUX_FIELDS);

#define OCI_HOOK_FIELDS(F)                              \
    F(value, const char *, path, "path", JSON_REQUIRED) \
    F(values, const char *, args, "args", 0)            \
    F(values, const char *, env, "env", 0)              \
    F(value, struct opt_i64, timeout, "timeout", 0) /* seconds */
JSON_STRUCT(oci_hook, OCI_HOOK_FIELDS);
#define OCI_HOOKS_FIELDS(F)                                      \
    F(objects, oci_hook, prestart, "prestart", 0)                \
    F(objects, oci_hook, create_runtime, "createRuntime", 0)     \
    F(objects, oci_hook, create_container, "createContainer", 0) \
    F(objects, oci_hook, start_container, "startContainer", 0)   \
    F(objects, oci_hook, poststart, "poststart", 0)              \
    F(objects, oci_hook, poststop, "poststop", 0)
JSON_STRUCT(oci_hooks, OCI_HOOKS_FIELDS);

#define OCI_CONFIG_FIELDS(F)                                         \
    F(value, const char *, oci_version, "ociVersion", JSON_REQUIRED) \
    F(embed, oci_process, process, "process", 0)                     \
    F(embed, oci_root, root, "root", JSON_ALWAYS)                    \
    F(value, const char *, hostname, "hostname", 0)                  \
    F(objects, oci_mount, mounts, "mounts", 0)                       \
    F(embed, oci_linux, linux_, "linux", 0)                          \
    F(embed, oci_hooks, hooks, "hooks", 0)                           \
    F(value, struct json_map, annotations, "annotations", 0)
JSON_STRUCT(oci_config, OCI_CONFIG_FIELDS);

#define OCI_VERSION "1.0.2"

/* An unlimited value becomes 0, which is not written: it is the default of a new cgroup, and crun before 1.9 writes -1
 * as a huge number. */
static inline int64_t oci_limit(int64_t value)
{
    return value > 0 ? value : 0;
}

/* Returns -EINVAL and names the field if a value is invalid. An absent working directory becomes "/". */
int oci_process_check(struct oci_process *p, struct err *err);
/* Checks that every destination is absolute and is not the root. */
int oci_mounts_check(const struct oci_config *c, struct err *err);
size_t oci_hooks_len(const struct oci_hooks *h);
bool oci_has_hooks(const struct oci_config *c);
enum oci_stage {
    OCI_PRESTART,
    OCI_CREATE_RUNTIME,
    OCI_CREATE_CONTAINER,
    OCI_START_CONTAINER,
    OCI_POSTSTART,
    OCI_POSTSTOP
};
struct oci_stage_hooks {
    const char *name; /* "createRuntime" */
    const struct oci_hook *items;
    size_t len;
};
struct oci_stage_hooks oci_hooks_of_stage(const struct oci_hooks *h, enum oci_stage stage);
/* Returns the entry of this type ("network"), or NULL if the namespace is inherited. A new namespace has no path. */
const struct oci_namespace *oci_find_namespace(const struct oci_config *c, const char *type);
/* Map a uid or gid of the container to the host's. Without mappings the id is unchanged. An unmapped id becomes -1. */
uid_t oci_host_uid(const struct oci_config *c, int64_t uid);
gid_t oci_host_gid(const struct oci_config *c, int64_t gid);

enum mount_kind {
    MOUNT_BIND,
    MOUNT_TMPFS,
    MOUNT_KERNEL_FS, /* /proc, /sys, /dev, … */
};
enum { MOUNT_DATA_MAX = 8 };
struct mount_options {
    enum mount_kind kind;
    bool recursive;
    bool readonly, recursive_readonly;
    uint64_t propagation;             /* MS_PRIVATE, MS_SLAVE, MS_SHARED */
    const char *size, *mode;          /* the tmpfs options, borrowed from the mount; NULL: not given */
    const char *data[MOUNT_DATA_MAX]; /* all file system options, such as "gid=5" */
    size_t data_len;
    uint64_t attributes; /* the MOUNT_ATTR_* flags to set, except MOUNT_ATTR_RDONLY */
    uint64_t cleared;    /* the flags that a bind mount must not inherit from its source */
};
enum mount_kind mount_kind_of(const struct oci_mount *m);
/* Returns -EOPNOTSUPP for an unsupported file system or option, and -EINVAL if the source is missing. err names the
 * mount. */
int mount_options_parse(const struct oci_mount *m, struct mount_options *ret, struct err *err);
