/* SPDX-License-Identifier: Apache-2.0 */
/*
 * runtime.h - what a runtime backend is: the Container Runtime Interface (v1), said in C.
 *
 * It never sees a Pod: the agent translates. Three tables of functions, because a pod's containers may run in
 * different backends while they share one sandbox, and because the image decides the backend.
 *
 * Every operation is start(…, done, user):
 *   - it is called on the loop and never blocks;
 *   - the request is copied as far as needed before start() returns: the caller may free it at once;
 *   - done() runs on the loop exactly once, never from within start(), with err == NULL on success;
 *     result and err are borrowed for the duration of the call;
 *   - rt_op_cancel() asks for an early end (done() still comes, with -ECANCELED unless the work was finished);
 *   - past deadline_ms the operation ends with -ETIMEDOUT. 0 means the backend's own bound.
 * Operations are idempotent where CRI says so (stop, remove; creating an object whose identity exists already
 * returns the existing one), because the agent may be killed between any two instructions and asks again.
 *
 * What there is, a backend answers at once, by a plain call: list(). One that lives behind a socket keeps a picture of
 * its own for that. Events are pushed, never polled: an event comes once list() has the change.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/metrics.h"
#include "base/rlimits.h"
#include "rt/activity.h"
#include "rt/attach.h"
#include "rt/container.h"

struct loop;
struct rt_op; /* an operation under way; owned by the backend, gone after done() */

typedef void (*rt_done_fn)(void *user, const struct err *err, const void *result);

struct rt_call { /* common to all operations */
    int64_t deadline_ms;
    rt_done_fn done;
    void *user;
};

void rt_op_cancel(struct rt_op *op);
/* Is the operation waiting for long work, such as a compilation? The backend's own bound does not apply meanwhile, and
 * cancelling the operation leaves nothing half done. */
bool rt_op_is_waiting(const struct rt_op *op);

/* What was asked of the runtime, how much of it failed and how long it took, by CRI's names: "run_podsandbox". Noted by
 * those who ask. */
extern struct metric rt_calls, rt_call_errors, rt_call_seconds;
void rt_call_note(const char *operation, int64_t took_ns, bool failed);

struct rt_strings {
    const char *const *items;
    size_t len;
};
extern const struct json_type rt_strings_type;
struct rt_names { /* in JSON the keys of a map whose values say nothing: {"/data": {}} */
    const char *const *items;
    size_t len;
};
extern const struct json_type rt_names_type;
/* Deep copies. See arena_failed() for a full one. */
struct rt_strings rt_strings_copy(struct arena *a, const struct rt_strings *from);
struct json_map rt_labels_copy(struct arena *a, const struct json_map *from);

/* A user or group as images and people write it. The check of a user and the start of its process must read it
 * alike. 0 and the number; -ERANGE: not a valid id; -EINVAL: a name. Pure */
#define RT_ID_MAX INT32_MAX /* as the API has it, and as far as every runtime takes it */
int rt_id_parse(const char *text, int64_t *ret);

/* ---- Images -------------------------------------------------------------------------------------------- */

struct rt_auth { /* one credential; all NULL: anonymous */
    const char *username;
    const char *password;
    const char *identity_token;
    const char *registry_token;
    const char *key;   /* The key that it has in a keyring (image/keyring.h), or NULL. */
    const char *owner; /* The principal that it belongs to (image/access.h). NULL means the node, and so every pod. */
};
struct rt_auth rt_auth_copy(struct arena *a, const struct rt_auth *from);
struct rt_auths { /* tried in this order */
    const struct rt_auth *items;
    size_t len;
    const struct rt_auth *others; /* These are for other registries. A mirror uses those whose key matches it. */
    size_t others_len;
};

struct rt_image {
    const char *id; /* "sha256:…" of the image configuration */
    struct rt_strings repo_tags;
    struct rt_strings repo_digests;
    uint64_t size_bytes; /* as it came: compressed */
    uint64_t disk_bytes; /* what its files take here, also those that it shares with others; 0: not known */
    bool has_uid;        /* user is numeric */
    int64_t uid;
    const char *username;      /* user part of the image's configuration when not numeric, NULL: none (root) */
    const char *artifact_type; /* "" for an ordinary image; a media type for an artifact such as a Wasm module */
    struct rt_strings grants;  /* They say which pods may use it (image/access.h). */
    bool pinned;               /* The garbage collector must keep it. */
};
struct rt_image_list {
    const struct rt_image *items;
    size_t len;
};
struct rt_pull_progress {
    uint64_t bytes_done, bytes_total; /* total 0: not known yet */
    unsigned layers_done, layers_total;
};
struct rt_pull_request {
    const char *image; /* any reference: name[:tag][@digest]; a file of the node, where the store takes those */
    struct rt_auths auths;
    /* Of an index, the entries for WebAssembly before those for this machine, where the node takes both: for a pod
     * whose RuntimeClass is one of Wasm. A reference names one image here, the one pulled last: after a pull with the
     * other preference it names the other entry's, and an image that is here is used as it is, however it came. */
    bool wasm_first;
    bool for_files; /* It need not be run, only mounted: an artifact may hold anything */
    bool for_pod;   /* The pull grants access only to the owner of the credential. Otherwise it preloads the image. */
    bool is_provisional; /* A later pull must resolve the tag again, so it shares only the layers with this one. */
    void (*progress)(void *user, const struct rt_pull_progress *p); /* NULL: not wanted; same user as done */

    const char *runtime_handler; /* The pod's handler can select a snapshotter. It may be NULL. */
    /* The pod's configuration, by which a CRI runtime selects a snapshotter or a signature policy. It may be NULL. */
    const struct rt_sandbox_config *sandbox;
};

struct rt_images {
    const struct rt_images_ops *ops;
};
struct rt_images_ops {
    const char *name;
    /* result: struct rt_image. err->reason: ErrImagePull, InvalidImageName, RegistryUnavailable, … */
    struct rt_op *(*pull)(struct rt_images *s, const struct rt_pull_request *req, const struct rt_call *call);
    /* result: struct rt_image, or NULL when the image is not here (no error, but for an InvalidImageName) */
    struct rt_op *(*status)(struct rt_images *s, const char *image, const struct rt_call *call);
    struct rt_op *(*list)(struct rt_images *s, const struct rt_call *call); /* result: struct rt_image_list */
    struct rt_op *(*remove)(struct rt_images *s, const char *image, const struct rt_call *call);
    /* Its files on the folder target, read-only; of what has no file system each layer is one, by its title; done when
     * something is mounted there already. The caller unmounts it. users: of the pod's, whose its files are; none: the
     * node's. It is NULL in a backend that mounts rt_mount.image_id by itself. */
    struct rt_op *(*mount)(struct rt_images *s, const char *image, const char *target, const struct rt_ids *users,
                           const struct rt_call *call);
    /* Adds grants to an image, if it is still present. It is NULL in a backend whose images have no grants. */
    void (*grant)(struct rt_images *s, const char *id, const struct rt_strings *grants);
    /* Removes what failed pulls have kept for a later attempt. It has no result, and may be NULL. */
    struct rt_op *(*discard_partial)(struct rt_images *s, const struct rt_call *call);
};

/* ---- Sandbox: what the containers of a pod share ---------------------------------------------------------- */

enum rt_namespace_mode { RT_NS_POD, RT_NS_CONTAINER, RT_NS_NODE, RT_NS_TARGET };

enum rt_protocol { RT_TCP, RT_UDP, RT_SCTP };

struct rt_port_mapping {
    enum rt_protocol protocol;
    uint16_t container_port;
    uint16_t host_port;
    const char *host_ip; /* NULL: all */
};
struct rt_sysctl {
    const char *name;
    const char *value;
};
struct rt_selinux_options { /* Each part that is not NULL replaces that of the backend's SELinux label. */
    const char *user, *role, *type, *level;
};
struct rt_sandbox_config {
    const char *uid;  /* the pod's; also the identity of the sandbox together with attempt */
    const char *name; /* for logs and CNI */
    const char *namespace_;
    uint32_t attempt;
    const char *hostname;                                     /* NULL: the machine's, for a pod in the node's network */
    const char *log_directory;                                /* absolute */
    struct rt_strings dns_servers, dns_searches, dns_options; /* all empty: the host's resolv.conf is used */
    const struct rt_port_mapping *ports;
    size_t ports_len;
    struct json_map labels, annotations; /* opaque to the backend */
    struct json_map sandbox_volumes;     /* name → host path of the emptyDirs that gVisor keeps in its sandbox */
    const char *cgroup_parent;           /* pod cgroup, as a path below each hierarchy: "/kubepods/burstable/podUID" */
    struct rt_resources resources;       /* of that group; all 0: it is made without limits */
    struct rt_sandbox_size size, overhead; /* of the containers, and of the runtime class */
    enum rt_namespace_mode network;        /* POD or NODE */
    enum rt_namespace_mode pid;            /* CONTAINER, POD (shared by the pod's containers) or NODE */
    enum rt_namespace_mode ipc;            /* POD or NODE */
    struct rt_ids users;                   /* of a user namespace of its own, which then owns the others */
    const struct rt_sysctl *sysctls;
    size_t sysctls_len;
    struct rt_selinux_options selinux;
    uint64_t ingress_bits, egress_bits; /* a second, to the pod and from it; 0: as many as there are */
    uint64_t shm_bytes;                 /* 0: 64 MiB */
    const char *runtime_handler;        /* one of the runtime's handlers; "" default */
    bool privileged;                    /* The pod has a privileged container. */
};
enum rt_sandbox_state { RT_SANDBOX_READY, RT_SANDBOX_NOTREADY };
struct rt_sandbox {
    const char *id;
    const char *uid, *name, *namespace_;
    uint32_t attempt;
    enum rt_sandbox_state state;
    int64_t created_wall_ns;
    struct rt_strings ips;         /* none for the node's network */
    struct rt_resources resources; /* of its group, that are in force; all 0: not known */
    struct json_map labels, annotations;
    struct rt_ids users;     /* The IDs of its user namespace, if it has one. */
    const char *cgroup;      /* The pod's cgroup, which is normally cgroup_parent. It is NULL if there is none. */
    bool cgroup_is_absolute; /* The cgroups of the pod and its containers are not below the node's cgroup prefix. */
    bool own_network;
    bool shows_sockets; /* open_network() leads to the pod's sockets. gVisor has a network stack of its own. */
    bool is_frozen;     /* It stays READY, and its containers stay RUNNING. */
};
struct rt_sandbox_list {
    const struct rt_sandbox *items;
    size_t len;
};
/* A probe sets this IP_TTL or IPV6_UNICAST_HOPS, so that its packets are not traffic. A socket's mark would be lost
 * between network namespaces. No system starts its packets near this value. */
enum { RT_PROBE_TTL = 160 };
struct rt_sandboxes {
    const struct rt_sandboxes_ops *ops;
};
struct rt_sandboxes_ops {
    const char *name;
    struct rt_op *(*create)(struct rt_sandboxes *s, const struct rt_sandbox_config *config,
                            const struct rt_call *call); /* result: struct rt_sandbox; ready, with addresses */
    /* Network torn down. Containers, which may be another backend's, are the caller's to stop and remove before. */
    struct rt_op *(*stop)(struct rt_sandboxes *s, const char *id, const struct rt_call *call);
    struct rt_op *(*remove)(struct rt_sandboxes *s, const char *id,
                            const struct rt_call *call); /* nothing is left; what still runs in it is killed */
    /* Those of a pod, or of all (NULL), newest first, also remains of unfinished creations. Borrowed until the loop's
     * next round or the next list(). */
    struct rt_sandbox_list (*list)(struct rt_sandboxes *s, const char *pod_uid);
    /* Of the pod's group; what is 0 stays as it is. */
    struct rt_op *(*update_resources)(struct rt_sandboxes *s, const char *id, const struct rt_resources *r,
                                      const struct rt_call *call);
    /* Likewise of a group that those of pods lie in, the front of their cgroup_parent; made where it is missing. */
    struct rt_op *(*update_parent)(struct rt_sandboxes *s, const char *cgroup, const struct rt_resources *r,
                                   const struct rt_call *call);

    /* Returns a new descriptor of the network namespace that the pod uses, or -errno. It may be NULL. */
    int (*open_network)(struct rt_sandboxes *s, const char *id);

    /* The last four are NULL in a backend whose pods cannot sleep. The first two fail with -ENOTSUP and a message for
     * the user if this sandbox cannot. The first call of activity() starts the observation, and monitoring applies
     * until the next call. result: struct rt_activity */
    struct rt_op *(*activity)(struct rt_sandboxes *s, const char *id, const struct rt_monitoring *monitoring,
                              const struct rt_call *call);
    /* A trim ends once the memory has been reclaimed. A freeze ends once the containers are frozen, and their memory is
     * reclaimed afterwards. Both fail with -EBUSY while an operation or a command needs the pod. Any packet, the exit
     * of a container, and every such operation thaw the pod, and RT_EVENT_SANDBOX_WOKE follows. */
    struct rt_op *(*sleep)(struct rt_sandboxes *s, const char *id, enum rt_sleep_verb verb, int64_t idle_ms,
                           const struct rt_call *call);
    /* Both thaw the pod. wake() also ends the observation. After thaw(), the event has the cause "timer". */
    struct rt_op *(*wake)(struct rt_sandboxes *s, const char *id, const struct rt_call *call);
    struct rt_op *(*thaw)(struct rt_sandboxes *s, const char *id, const struct rt_call *call);
};

/* ---- Containers ------------------------------------------------------------------------------------------- */

enum rt_mount_propagation { RT_PROPAGATION_PRIVATE, RT_PROPAGATION_HOST_TO_CONTAINER, RT_PROPAGATION_BIDIRECTIONAL };
/* What files of a mount are not: programs, devices, or givers of rights. */
enum { RT_MOUNT_NOEXEC = 1, RT_MOUNT_NODEV = 2, RT_MOUNT_NOSUID = 4, RT_MOUNT_DATA = 7 };
/* A WebAssembly handler may publish all that it can open, so it gets no credentials that nobody has requested. */
enum rt_mount_origin {
    RT_MOUNT_REQUESTED,
    RT_MOUNT_INJECTED,       /* Admission has added this token by default. */
    RT_MOUNT_MAYBE_INJECTED, /* The creation of a handler fails with -ENOKEY, and the caller has to find out. */
};
struct rt_mount {
    const char *container_path;
    const char *host_path; /* absolute, exists */
    bool readonly;
    bool recursive_readonly;
    unsigned denied;      /* RT_MOUNT_NOEXEC | … */
    bool selinux_relabel; /* Its files get the container's SELinux file label. */
    enum rt_mount_propagation propagation;
    bool mapped;      /* its files belong to the pod's own users already */
    bool managed;     /* the agent writes its files, so mount points are created in it even if it is read-only */
    bool external;    /* its file system can hang, so only child processes access host_path */
    unsigned allowed; /* RT_MOUNT_NOEXEC | …: flags of the node's mount that the container's does not inherit */
    /* These replace host_path for an image volume if the backend has no mount(). image_sub_path may be NULL. */
    const char *image_id, *image_sub_path;
    const char *volume_name; /* in the pod's spec; NULL: the node has added this mount */
    enum rt_mount_origin origin;
};
struct rt_device {
    const char *container_path, *host_path;
    const char *permissions; /* "rwm" */
};
enum rt_seccomp { RT_SECCOMP_UNCONFINED, RT_SECCOMP_RUNTIME_DEFAULT, RT_SECCOMP_LOCALHOST };
enum rt_app_armor {
    RT_APP_ARMOR_AS_USUAL,
    RT_APP_ARMOR_RUNTIME_DEFAULT,
    RT_APP_ARMOR_UNCONFINED,
    RT_APP_ARMOR_LOCALHOST
};
struct rt_security {
    bool privileged;
    bool readonly_rootfs;
    bool no_new_privs;
    struct rt_strings add_capabilities, drop_capabilities; /* "NET_ADMIN", "ALL", without CAP_ */
    bool has_uid, has_gid;
    int64_t uid, gid;
    bool not_root;        /* refuse to make a container that would run as uid 0, also by the image's user */
    const char *username; /* resolved in the image's /etc/passwd when has_uid is false; NULL: the image's user */
    const int64_t *supplemental_groups;
    size_t supplemental_groups_len;
    bool supplemental_groups_strict; /* do not merge the groups of the image's /etc/group */
    enum rt_seccomp seccomp;
    const char *seccomp_localhost_path; /* absolute */
    enum rt_app_armor app_armor;        /* AS_USUAL: the default profile where there is one */
    const char *app_armor_profile;      /* of LOCALHOST: one that is loaded */
    struct rt_selinux_options selinux;
    bool unmasked_proc;
    enum rt_namespace_mode pid; /* as the sandbox, or RT_NS_TARGET with target_container_id */
    const char *target_container_id;
};

#define RT_IMAGE_RUN_FIELDS(F) /* what an image says about running it, in the words of its own configuration */ \
    F(value, const char *, user, "User", 0)                                                                     \
    F(embed, rt_strings, env, "Env", 0) /* "NAME=value" */                                                      \
    F(embed, rt_strings, entrypoint, "Entrypoint", 0)                                                           \
    F(embed, rt_strings, cmd, "Cmd", 0)                                                                         \
    F(embed, rt_names, volumes, "Volumes", 0) /* "/data" */                                                     \
    F(value, const char *, working_dir, "WorkingDir", 0)                                                        \
    F(value, const char *, stop_signal, "StopSignal", 0)
JSON_STRUCT(rt_image_run, RT_IMAGE_RUN_FIELDS);

struct rt_container_config {
    const char *sandbox_id;
    const char *name;
    uint32_t attempt;          /* restart count; with sandbox_id and name the container's identity */
    const char *image;         /* reference as the user wrote it, for status */
    const char *image_id;      /* "sha256:…" */
    struct rt_strings command; /* empty: the image's entry point (and its arguments, unless args) */
    struct rt_strings args;
    const char *working_dir;      /* NULL: the image's */
    const struct json_pair *envs; /* complete but for the image's own, which come first and lose */
    size_t envs_len;
    const struct rt_mount *mounts;
    size_t mounts_len;
    const struct rt_device *devices;
    size_t devices_len;
    struct rt_strings cdi_devices; /* "vendor.com/class=name", as files of this node describe them */
    struct json_map labels, annotations;
    const char *log_path; /* relative to the sandbox's log_directory */
    uint16_t
        listen_port;  /* first declared container port (TCP); 0: none. For containers whose socket the backend makes */
    uint32_t idle_ms; /* without a request, then such a container may sleep until the next one; 0: it never does */
    bool stdin_open, stdin_once, tty;
    struct rt_resources resources;
    struct rlimits rlimits; /* of the first process and of exec; the backend's default for those that are not set */
    struct rt_security security;
    const char *stop_signal; /* "SIGTERM"; NULL: the image's, else SIGTERM */
};
struct rt_container_list {
    const struct rt_container *const *items;
    size_t len;
};
struct rt_container_stats {
    uint64_t cpu_usage_ns;
    uint64_t memory_usage_bytes, memory_working_set_bytes, memory_rss_bytes;
    uint64_t rootfs_bytes;
    uint64_t pids;
    uint64_t rootfs_inodes;
    uint64_t page_faults, major_page_faults;
};
/* The agent reads a container's cgroup if that exists on the node. Otherwise, as for a container in a virtual machine,
 * it uses the figures that the backend has reported. */
struct rt_container_usage {
    const char *cgroup; /* It has the form of rt_sandbox.cgroup, or is NULL. */
    struct rt_container_stats reported;
    int64_t reported_wall_ns; /* It is 0 until the first report. */
};

/* Descriptors handed over by exec, attach and port-forward. None of them blocks; the caller closes them. */
struct rt_streams {
    int stdin_fd, stdout_fd,
        stderr_fd;   /* -1: not asked for. stdin ends with shutdown(), where it is a socket, and close() */
    int terminal_fd; /* for rt_terminal_resize(); -1: there is no terminal */
    /* stdout_fd gives the packets of rt/attach.h, and stdin_fd takes packets of up to RT_PACKET_BYTES. */
    bool packets;
};
void rt_terminal_resize(int terminal_fd, uint16_t rows, uint16_t columns);

struct rt_attach_result {
    struct rt_streams streams;
    /* The session ends with the client's input, and the container's stdin stays open. Otherwise it ends with the
     * container. */
    bool ends_with_input;
    int hold_fd; /* It keeps the pod awake until the caller closes it. -1: there is none. */
};

struct rt_exec_request {
    const char *container_id;
    struct rt_strings command;
    bool stdin_open, stdout_open, stderr_open, tty;
    int64_t timeout_ms; /* 0: none */
    /* Once, after a done() without error. err: it was not run, or it was killed because its time had passed. */
    void (*exited)(void *user, int exit_code, const struct err *err);
};

enum { RT_EXEC_OUTPUT_BYTES = 10 * 1024 }; /* of a command: the rest is dropped */
struct rt_exec_result {
    int exit_code; /* 128 + signal when it was killed */
    const char
        *output; /* what it wrote to its standard output, and behind it what went to standard error; not a string */
    size_t output_len;
};

struct rt_containers {
    const struct rt_containers_ops *ops;
};
/* A NULL entry means that the backend cannot do it: the agent says so instead of asking. */
struct rt_containers_ops {
    const char *name; /* also the scheme of container ids: "oarsman" → oarsman://ID */
    struct rt_op *(*create)(struct rt_containers *s, const struct rt_container_config *config,
                            const struct rt_call *call); /* result: struct rt_container (CREATED) */
    struct rt_op *(*start)(struct rt_containers *s, const char *id, const struct rt_call *call);
    /* Stop signal, then SIGKILL after grace_ms; done() when it has exited. Twice is fine: the smaller grace wins. */
    struct rt_op *(*stop)(struct rt_containers *s, const char *id, int64_t grace_ms, const struct rt_call *call);
    struct rt_op *(*remove)(struct rt_containers *s, const char *id,
                            const struct rt_call *call); /* kills if need be; log stays */
    /* Those of a pod (RT_LABEL_POD_UID), or of all (NULL), by name and then newest first, also remains of unfinished
     * creations. The list is borrowed as that of sandboxes; a container in it can be kept (rt_container_ref()). */
    struct rt_container_list (*list)(struct rt_containers *s, const char *pod_uid);
    const struct rt_container *(*find)(struct rt_containers *s, const char *id); /* as in that list; NULL if unknown */
    const char *(*next_pod)(struct rt_containers *s, size_t *i); /* each pod that has containers; NULL: no more */
    struct rt_op *(*update_resources)(struct rt_containers *s, const char *id, const struct rt_resources *r,
                                      const struct rt_call *call);
    struct rt_op *(*reopen_log)(struct rt_containers *s, const char *id, const struct rt_call *call);
    struct rt_op *(*stats)(struct rt_containers *s, const char *id,
                           const struct rt_call *call); /* rt_container_stats */
    /* Runs a command in a running container to its end, without a terminal and with nothing to read. An error: it was
     * not run (-ENOTSUP: what runs there cannot run commands), or it was killed because the deadline had passed or the
     * call was cancelled. Without a deadline it may take for ever. Whatever happens to the container is not held up by
     * it. */
    struct rt_op *(*exec_sync)(struct rt_containers *s, const char *id, const struct rt_strings *command,
                               const struct rt_call *call); /* rt_exec_result */
    /* Runs a command with streams. It ends by itself, with the container, or with the agent. When its output is read
     * no more, it learns that as from any pipe or terminal. */
    struct rt_op *(*exec)(struct rt_containers *s, const struct rt_exec_request *req,
                          const struct rt_call *call); /* rt_streams */
    /* Without with_input, stdin_fd is -1, and the end of the session does not close the container's stdin. */
    struct rt_op *(*attach)(struct rt_containers *s, const char *id, bool with_input,
                            const struct rt_call *call); /* rt_attach_result */
    /* Whether the container's first process exists now. list() learns of an exit later. Required with attach. */
    bool (*is_running)(struct rt_containers *s, const char *id);
    /* If stderr_fd is not -1, it has the message of a late failure by the time that the socket reaches its end. */
    struct rt_op *(*port_forward)(
        struct rt_containers *s, const char *sandbox_id, uint16_t port,
        const struct rt_call *call); /* rt_streams: stdin_fd == stdout_fd, a connected socket */
    /* Returns the cached usage of a running container, which is borrowed until the loop's next round. It is NULL in a
     * backend whose containers have the cgroup rt_sandbox.cgroup/ID. */
    struct rt_container_usage (*usage)(struct rt_containers *s, const char *id);
};

/* ---- Events ------------------------------------------------------------------------------------------------ */

enum rt_event_kind {
    RT_EVENT_CONTAINER_EXITED,
    RT_EVENT_CONTAINER_OOM,
    RT_EVENT_SUPERVISOR_LOST, /* the container may live on, but its exit code will not be known */
    RT_EVENT_LOG_ERROR,       /* Output of the container was lost. This is reported once for each container. */
    RT_EVENT_LOG_FULL,        /* The container's log should be rotated now, or the container will have to wait. */
    RT_EVENT_SANDBOX_CHANGED,
    RT_EVENT_IMAGES_CHANGED,
    RT_EVENT_HEALTH_CHANGED,
    RT_EVENT_SANDBOX_WOKE,    /* The message is "traffic", "operation" or "fault". */
    RT_EVENT_SANDBOX_VISITED, /* A hint, at most once after each trim, that activity() has a request to report. */
    /* These concern a container that is being created, and their messages are for its user. */
    RT_EVENT_COMPILING,
    RT_EVENT_SETTING_IGNORED,
    RT_EVENT_UNSUPPORTED_IMPORT,
};
struct rt_event {
    enum rt_event_kind kind;
    const char *pod_uid; /* NULL where it is about none, as the others */
    const char *sandbox_id;
    const char *container_id;
    const char *message; /* the cause of RT_EVENT_LOG_ERROR */
};
typedef void (*rt_event_fn)(void *user, const struct rt_event *event); /* on the loop */

/* ---- The backend as a whole -------------------------------------------------------------------------------- */

struct rt_health {
    bool runtime_ready;
    const char *runtime_message; /* for people, when not ready */
    bool network_ready;
    const char *network_message; /* "cni plugin not initialized", … */
    /* The lists are incomplete or out of date, because the runtime cannot be reached. A sandbox or container that is
     * not listed may then exist, so the agent leaves the backend's pods alone. */
    bool lists_are_stale;
};
struct rt_handler {   /* one RuntimeClass handler that this node offers */
    const char *name; /* "" default */
    bool recursive_readonly_mounts, user_namespaces;
    bool wasm; /* its pods prefer an image's WebAssembly to the native one */
};
/* Whether handler is one of these; "" is the default one. Pure */
bool rt_handlers_have(const struct rt_handler *handlers, size_t len, const char *handler);
/* The data members can change with RT_EVENT_HEALTH_CHANGED, except for the three tables. */
struct rt_runtime {
    const char *name; /* containerRuntimeVersion is name://version */
    const char *version;
    struct rt_images *images;
    struct rt_sandboxes *sandboxes;
    struct rt_containers *containers;
    const struct rt_handler *handlers;
    size_t handlers_len;
    struct rt_health (*health)(struct rt_runtime *rt); /* strings live until the next call */
    void (*set_events)(struct rt_runtime *rt, rt_event_fn fn, void *user);
    void (*free)(struct rt_runtime *rt); /* stops watching; containers run on */

    /* The remaining members are optional. */
    const char *images_dir; /* It is on the file system of the images and the writable layers. */
    const char *layers_dir; /* A container's writable layer is layers_dir/ID. Without it, usage() reports the size. */
    uint64_t images_bytes, images_inodes; /* With layers_dir, the agent measures images_dir/images instead. */
    bool uses_slices;                     /* The cgroups of pods are systemd slices (cgroup/slice.h). */
    /* Passes the node's pod CIDRs, separated by commas. The backend copies them, and retries by itself. */
    void (*set_pod_cidrs)(struct rt_runtime *rt, const char *cidrs);
    /* Only a router has these two. Use the functions below. */
    struct rt_runtime *(*route)(struct rt_runtime *rt, const char *pod_uid, const char *handler);
    struct rt_runtime *(*backend_at)(struct rt_runtime *rt, size_t index);
};
/* Returns the backend that has a sandbox of the pod, or else the one that serves the handler, or else NULL. Either
 * argument may be NULL. Images, health and directories differ by backend. A plain backend returns itself. */
struct rt_runtime *rt_backend_of(struct rt_runtime *rt, const char *pod_uid, const char *handler);
/* Iterates over the backends, and returns NULL after the last one. The set never changes. */
struct rt_runtime *rt_backend_at(struct rt_runtime *rt, size_t index);
