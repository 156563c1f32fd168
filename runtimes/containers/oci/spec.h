/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spec.h - the config.json of an OCI bundle.
 *
 * Everything that is looked up (ids, devices, paths) is looked up before; from there it is a pure function, and
 * what containers get by default are tables. Annotations of the pod are not passed on: runtimes take orders by
 * annotation ("run.oci.…").
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/json.h"
#include "base/limits.h"
#include "bundle/process.h"
#include "cgroup/cgroup.h"
#include "init/oci_config.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"
#include "selinux_labels/label.h"

struct spec_device {
    const char *path; /* in the container */
    char type;        /* 'c', 'b' or 'p' */
    uint32_t major, minor;
    uint32_t mode;
    uint32_t uid, gid;
    const char *permissions;       /* "rwm"; "": the cgroup gets no rule for it */
    bool of_node;                  /* the container has it only because it is privileged */
    bool uid_of_user, gid_of_user; /* The container's user or group owns it, instead of uid or gid. */
};

enum spec_seccomp_kind {
    SPEC_SECCOMP_NONE,
    SPEC_SECCOMP_PROGRAM, /* data: struct sock_filter[], for crun's annotation */
    SPEC_SECCOMP_TEXT,    /* data: a linux.seccomp object */
};
struct spec_seccomp {
    enum spec_seccomp_kind kind;
    const void *data;
    size_t len;
    unsigned flags; /* of the system call that loads a program; for oarsman-run alone */
};

#define SPEC_HOOK_FIELDS(F)                                 \
    F(value, const char *, name, "hookName", JSON_REQUIRED) \
    F(value, const char *, path, "path", JSON_REQUIRED)     \
    F(values, const char *, args, "args", 0)                \
    F(values, const char *, env, "env", 0)                  \
    F(value, int64_t, timeout, "timeout", 0)
JSON_STRUCT(spec_hook, SPEC_HOOK_FIELDS); /* a program that the runtime runs: "createContainer" and the like */

struct spec_input {
    const struct rt_container_config *config;
    const struct rt_sandbox_place *place;
    const char *id, *rootfs;
    const char *cgroup_path;
    char *const *args, *const *env;
    const char *cwd;
    const struct user_ids *user;
    uint64_t capabilities;
    int oom_score_adj;
    uint64_t nofile_soft, nofile_hard; /* limits on open files; 0: as inherited */
    const struct spec_device *devices;
    size_t devices_len;
    const struct spec_hook *hooks;
    size_t hooks_len;
    const char *app_armor; /* profile; NULL: none */
    struct selinux_labels selinux;
    struct spec_seccomp seccomp;
    enum rt_namespace_mode pid;
    int64_t target_pid; /* whose pid namespace; 0: none */
    int cgroup_version;
    char *const *masked_paths;           /* NULL-terminated, beside the usual ones; may be NULL */
    bool oarsman_run;                    /* the runtime is oarsman-run */
    bool guards_null;                    /* /dev/null, which the runtime would give to the container's user */
    bool swap_limit;                     /* the kernel counts swap, so it can be limited */
    bool oom_group;                      /* version 2: out of memory ends the container, not one process of it */
    bool writable_cgroup;                /* The container runs in the cgroup RT_CGROUP_DELEGATED below cgroup_path. */
    bool id_mappings;                    /* the runtime does not see by itself which users a namespace has */
    const char *cgroup_procs, *mount_ns; /* for oarsman-run: see bundle/precreate.h; NULL: not for it */
};

/* What a container may do with devices. ret: room for SPEC_DEVICE_RULES and one for each device. Their number. Pure. */
enum { SPEC_DEVICE_RULES = 16 };
size_t spec_device_rules(const struct spec_input *in, struct rt_device_rule *ret);

/* The results of these borrow from the arguments. The arena must have no maximum. Pure. */
int spec_build(const struct spec_input *in, struct arena *arena, struct oci_config *ret, struct err *err);
struct oci_device spec_device_node(const struct spec_device *d, const struct oci_user *user, struct arena *arena);
struct oci_device_rule spec_device_rule(const struct rt_device_rule *rule, struct arena *arena);
struct oci_hooks spec_hooks_by_stage(const struct spec_hook *hooks, size_t len, struct arena *arena);
