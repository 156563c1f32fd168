/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sandbox_internal.h - a sandbox, its record, and the steps of its life.
 *
 * Its state is derived: READY when it is made, not stopped, its oarsman-pause, if it has one, lives, and its address is
 * of the node's range.
 */
#pragma once

#include <stdbool.h>

#include "base/buf.h"
#include "base/fiber.h"
#include "base/loop.h"
#include "base/proc.h"
#include "nri/nri.h"
#include "operation/object.h"
#include "sandbox/sandbox.h"
#include "waker/waker.h"

extern const struct json_type rt_sandbox_size_type;

/* It is written before anything is made, with the network that is planned, and again when all is there. */
#define SANDBOX_RECORD_FIELDS(F)                                 \
    RT_RECORD_FIELDS(F)                                          \
    F(value, const char *, id, "id", JSON_REQUIRED)              \
    F(value, const char *, uid, "uid", JSON_REQUIRED)            \
    F(value, const char *, name, "name", 0)                      \
    F(value, const char *, namespace_, "namespace", 0)           \
    F(value, int64_t, attempt, "attempt", 0)                     \
    F(value, const char *, hostname, "hostname", 0)              \
    F(value, const char *, log_directory, "logDirectory", 0)     \
    F(value, const char *, cgroup_parent, "cgroupParent", 0)     \
    F(value, const char *, runtime_handler, "runtimeHandler", 0) \
    F(value, bool, own_network, "ownNetwork", 0)                 \
    F(value, bool, own_ipc, "ownIPC", 0)                         \
    F(value, bool, shared_pid, "sharedPID", 0)                   \
    F(value, bool, host_pid, "hostPID", 0)                       \
    F(embed, rt_ids, users, "users", 0)                          \
    F(value, const char *, selinux_level, "seLinuxLevel", 0)     \
    F(value, struct json_map, labels, "labels", 0)               \
    F(value, struct json_map, annotations, "annotations", 0)     \
    F(value, int64_t, created_wall_ns, "createdWallNs", 0)       \
    F(value, bool, stopped, "stopped", 0)                        \
    F(values, const char *, ips, "ips", 0)                       \
    F(value, struct json_raw, network, "network", 0)             \
    F(embed, rt_resources, resources, "resources", 0)            \
    F(embed, rt_sandbox_size, size, "size", 0)                   \
    F(embed, rt_sandbox_size, overhead, "overhead", 0)           \
    F(value, const char *, runtime, "runtime", 0)                \
    F(value, bool, is_gvisor, "gvisor", 0)                       \
    F(value, int64_t, pause_pid, "pausePID", 0)                  \
    F(value, uint64_t, pause_start_ticks, "pauseStartTicks", 0)
JSON_STRUCT(sandbox_record, SANDBOX_RECORD_FIELDS);
RT_RECORD_CHECK(sandbox_record);

struct sandboxes {
    struct rt_sandboxes handle; /* first */
    struct rt_sandboxes_ops ops;
    struct rt_objects objects;
    struct arena *arena; /* of the strings */
    const char *run_dir, *pause, *waker, *waker_cgroup;
    struct rt_network *network;
    bool has_cidr;        /* the node's range is known; before that there is only a configured one */
    bool needs_old_files; /* A record of version 1 could not be rewritten, so the next start reads its files again. */
    struct rt_cgroups *cgroups;
    struct map parent_limits;  /* path → struct rt_resources: what update_parent() has written */
    struct rt_sandbox *listed; /* the last result of list() */
    size_t listed_len, listed_cap;
    struct nri *nri; /* may be NULL */
    rt_event_fn event_fn;
    void *event_user;
    rt_sandbox_runtime_fn find_runtime; /* may be NULL */
    void *find_runtime_user;
};

enum standby_state { STANDBY_ABSENT, STANDBY_RUNNING, STANDBY_UNKNOWN };
struct standby {
    enum standby_state state;
    bool is_enabled;
    bool is_occupied;        /* The sandbox has a live container. */
    bool is_busy;            /* A worker is starting or killing the process. */
    struct fiber_queue idle; /* A teardown waits here for that worker. */
    struct loop_timer timer;
    int pidfd; /* -1 unless the process is running */
    struct loop_fd exit_watch;
};

struct sleeper {
    bool has_waker;    /* One may have been started. */
    bool has_reported; /* The result of the last activity() has reached its caller. */
    bool is_frozen;
    bool thaws_for_timers;        /* thaw() has been called since the freeze. */
    int64_t kill_at_ms;           /* when the waker has had its time to thaw the pod; 0: nobody is waiting */
    enum waker_cause cause;       /* for the next event */
    struct rt_operation *request; /* the sleep() that waits for the waker */
    int connection;               /* It is open from a freeze until the thaw. */
    struct loop_fd watch;
    struct loop_timer wake_timer;
    int user_connection; /* It is open from a trim until a user's request. */
    struct loop_fd user_watch;
};

struct sandbox {
    struct rt_object object; /* first */
    struct sandbox_record record;
    struct sandboxes *s;
    /* below its folder, in the arena */
    const char *net_path, *ipc_path, *uts_path, *user_path, *pid_path, *shm_path, *files_path, *resolv_path,
        *hostname_path;
    struct rt_sandbox_place place;
    const char *pause_label;  /* the SELinux label of oarsman-pause, during the creation; NULL: none */
    const char *disable_ipv6; /* during the creation; as in struct namespaces_request */
    bool pause_dead;
    int pause_fd; /* pidfd; -1 */
    struct loop_fd pause_watch;
    struct loop_timer pause_retry; /* It runs after an error that leaves unknown whether the process exists. */
    struct standby standby;
    struct sleeper sleeper;
    enum nri_phase nri_phase;
};

/* ---- sandbox.c ---- */
extern const struct rt_kind sandbox_kind;
void sandbox_fill_place(struct sandbox *b); /* from its record */
/* Watches oarsman-pause, if there is one. */
void sandbox_watch_pause(struct sandbox *b, bool quiet);

/* ---- config.c, create.c, remove.c. struct rt_kind and struct rt_sandboxes_ops say what they are for ---- */
const void *sandbox_copy_config(struct arena *a, const void *config);
void sandbox_describe(struct rt_objects *all, const void *config, struct arena *a, void *record);
int rt_sandbox_create(void *object, const void *config, struct rt_operation *o, struct err *err);
int rt_sandbox_destroy(void *object, struct err *err);
struct rt_op *sandbox_stop_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call);

/* ---- pause.c. Blocking ---- */
struct pause_process {
    int64_t pid; /* 0: none */
    uint64_t start_ticks;
};
char *pause_cgroup(const struct sandbox *b); /* The caller frees it. Pure. */
int pause_create_cgroup(const struct sandbox *b, char ***ret_procs, struct err *err);
int pin_pid_namespace(const struct sandbox *b, int64_t pid, struct err *err);
int pause_spawn(const struct sandbox *b, const char *selinux_label, int64_t *ret_pid, struct err *err);
/* Starts the init process of a shared pid namespace. A process that runs is in *ret, even after a failure. */
int pause_start(const struct sandbox *b, struct pause_process *ret, struct err *err);
int pause_kill(struct sandbox *b, struct err *err);

/* ---- files.c. Blocking ---- */
int sandbox_create_namespace_files(const struct sandbox *b, struct err *err);
int sandbox_mount_shm(const struct sandbox *b, uint64_t bytes, struct err *err); /* 0 bytes: the default */
int sandbox_mount_files(const struct sandbox *b, const struct rt_sandbox_config *config, struct err *err);
/* "search …", "nameserver …", "options …", as resolv.conf(5) has it. Pure. */
void sandbox_resolv_conf(const struct rt_strings *servers, const struct rt_strings *searches,
                         const struct rt_strings *options, struct buf *out);

/* ---- sandbox_container.c ---- */
/* Fiber. It does nothing if the pod has no sandboxed runtime. */
int sandbox_container_start(struct sandbox *b, const struct rt_sandbox_config *config,
                            const struct rt_sandbox_runtime *runtime, struct err *err);
int sandbox_container_remove(const struct sandbox *b, struct err *err); /* Blocking. */
/* The part of that which needs no record. */
int sandbox_container_remove_files(const struct sandboxes *s, const char *id, struct err *err);
/* Swap is otherwise limited in the cgroups of containers. Blocking. */
int sandbox_forbid_gvisor_swap(const struct sandbox *b, int64_t pod_memory_bytes, struct err *err);

/* ---- mount_hints.c ---- */

/* Writes members of the sandbox container's annotations. Pure. */
struct json_map mount_hints_as_annotations(const struct rt_sandbox_config *config, const char *shm_dir,
                                           struct arena *arena);
/* Returns one of the pod's annotations for gVisor that has no effect, or NULL. Pure. */
const char *mount_hints_first_ignored(const struct rt_sandbox_config *config);
/* The content of these volumes ends with their sandbox, but its file does not. Blocking. */
int mount_hints_remove_old_storage(const struct rt_sandbox_config *config, struct err *err);

/* ---- cgroups.c ---- */
bool sandbox_has_cgroup(const struct sandbox *b); /* b may be NULL. */
void sandbox_copy_limits(const struct sandbox *b, struct arena *a, struct rt_sandbox_limits *ret);
int sandbox_restore_parents(const struct rt_sandbox_limits *l, struct err *err); /* Blocking. */
void sandbox_adopt_cgroup(const struct sandbox *b);                              /* Blocking. */
struct rt_op *sandbox_update_call(struct rt_sandboxes *h, const char *id, const struct rt_resources *r,
                                  const struct rt_call *call);
struct rt_op *sandbox_update_parent_call(struct rt_sandboxes *h, const char *cgroup, const struct rt_resources *r,
                                         const struct rt_call *call);

/* ---- plugins.c ---- */
/* Both send the event if it is due. The second is for a fiber: it waits for the plugins, and returns a refusal. */
void sandbox_notify_plugins(struct sandbox *b, enum nri_event_type type);
/* update is for NRI_UPDATE_POD, and otherwise NULL. */
int sandbox_call_plugins(struct sandbox *b, enum nri_event_type type, const struct rt_resources *update,
                         struct err *err);

/* ---- sleep.c ---- */
void sleeper_init(struct sandbox *b);
void sleeper_adopt(struct sandbox *b);
void sleeper_done(struct sleeper *sleeper);                 /* A sleeping pod sleeps on. */
struct rt_op *sandbox_once_awake(struct rt_operation *o);   /* Makes a new operation wake the pod first. */
int sandbox_stop_waker(struct sandbox *b, struct err *err); /* Blocking. */
struct rt_op *sandbox_activity_call(struct rt_sandboxes *h, const char *id, const struct rt_monitoring *monitoring,
                                    const struct rt_call *call);
struct rt_op *sandbox_sleep_call(struct rt_sandboxes *h, const char *id, enum rt_sleep_verb verb, int64_t idle_ms,
                                 const struct rt_call *call);
struct rt_op *sandbox_thaw_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call);
struct rt_op *sandbox_wake_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call);

/* ---- standby.c ---- */
void standby_init(struct sandbox *b);
void standby_enable(struct sandbox *b); /* for a new sandbox */
void standby_adopt(struct sandbox *b);  /* for one that an earlier agent has created */
/* These three leave running processes alone. The last two also wait for the jobs in progress. */
void standby_disable(struct sandbox *b);
void standby_disable_and_wait(struct sandbox *b); /* Fiber. */
void standby_disable_all(struct sandboxes *s);
int standby_kill(const struct sandbox *b, struct err *err); /* Blocking. */

/* ---- namespaces.c: makes namespaces that live without a process, held by bind mounts. Workers ---- */
struct namespaces_request {
    const char *net_path, *ipc_path, *uts_path; /* existing files; NULL: not this one */
    const char *user_path;                      /* of one with these users, which owns the others; NULL: none */
    struct rt_ids users;
    const char *hostname;            /* of the uts namespace */
    const struct rt_sysctl *sysctls; /* the pod's; one that fails is a failure */
    size_t sysctls_len;
    const char *disable_ipv6; /* that sysctl's value for interfaces that come later; NULL: the kernel's default */
};
/* One child makes them all: lo is up, the hostname and the sysctls other than net.* are set. On failure nothing is
 * held. */
int namespaces_make(const struct namespaces_request *req, struct err *err);
/* Sets the sysctls net.*. They must follow the attachment of the network, because they can name its interfaces, and
 * because plugins write sysctls too: Calico turns off net.ipv4.ip_forward. */
int namespaces_set_network_sysctls(const struct namespaces_request *req, struct err *err);
bool namespaces_have_network_sysctls(const struct rt_sysctl *sysctls, size_t len); /* Pure. */
/* Releases one; a path where nothing is held, or no file, is fine. The file stays. */
int namespaces_drop(const char *path, struct err *err);
/* "net.core.somaxconn" as "/proc/sys/net/core/somaxconn"; a name with '/' keeps its dots. -EINVAL: not a name,
 * or of something that is not the namespace's. Pure. */
int namespaces_sysctl_path(const char *name, char *ret, size_t ret_bytes);

/* ---- level.c ---- */
/* Puts an SELinux level into a new sandbox's record, if the node labels containers. */
int sandbox_assign_level(struct sandbox *b, const struct rt_selinux_options *options, struct err *err);

/* ---- run_dir.c ---- */
struct mount_entry;
int run_dir_is_mount_point(const char *path, bool *ret, struct err *err);
/* Returns whether oarsman creates such a mount: a tmpfs with its name, or a bind mount of a directory. Any other whole
 * file system, such as /run, was there before. m may be NULL. Pure. */
bool run_dir_is_ours(const struct mount_entry *m);
