/* SPDX-License-Identifier: Apache-2.0 */
/* run.h - the parts of oarsman-run. */
#pragma once

#include <fcntl.h>
#include <linux/filter.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/limits.h"
#include "init/init.h"
#include "rt/log_limit.h"

/* ---- config.c: reads config.json, and rejects what this program does not support ---- */

/* These annotations control the runtime. They are never copied from a pod. */
#define RUN_BUNDLE_CGROUP_PROCS  "dev.oarsman.run.cgroup-procs"    /* cgroup files, separated by ':' */
#define RUN_BUNDLE_MOUNT_NS      "dev.oarsman.run.mount-namespace" /* path of the empty mount namespace */
#define RUN_BUNDLE_SECCOMP       "run.oci.seccomp_bpf_data"        /* the compiled filter in base64 */
#define RUN_BUNDLE_SECCOMP_FLAGS "dev.oarsman.run.seccomp-flags"   /* the flags of seccomp(2) */

struct run_privileges {
    uint64_t bounding, effective, permitted; /* capabilities */
    bool no_new_privileges;
    const char *app_armor; /* profile; NULL: none */
    struct run_filter {
        struct sock_fprog program; /* len 0: none */
        unsigned flags;
    } seccomp;
};
struct run_bundle {
    struct arena *arena; /* holds all allocations */
    const char *dir;     /* absolute; borrowed */
    struct oci_config config;
    struct run_privileges privileges;
};
/* Returns -EOPNOTSUPP and names the first unsupported field. */
int run_bundle_read(const char *dir, struct arena *arena, struct run_bundle *ret, struct err *err);
/* Does the same with the text of config.json. Pure, except for the arena. */
int run_bundle_decode(const char *text, size_t len, const char *dir, struct arena *arena, struct run_bundle *ret,
                      struct err *err);
/* Combines the privileges of a process with the container's seccomp filter. */
int run_privileges_read(const struct oci_process *p, const struct run_filter *seccomp, struct run_privileges *ret,
                        struct err *err);
bool run_creates_namespace(const struct oci_config *c, const char *type); /* Pure */
/* Such hooks need the node's files, and the container's root at root.path, in the container's mount namespace. Pure. */
bool run_has_create_hooks(const struct oci_config *c);

/*
 * ---- rootfs.c: the mounts of a container, in the order of the calls ----
 *
 * Each mount is created detached and used by its descriptor. So no path that an image, a volume or another container
 * controls is followed out of the container's root, and a masked path is looked up in the mount that it belongs to.
 * The descriptors and the memory last until the process closes all descriptors and calls execve.
 */
enum { RUN_HIERARCHIES_MAX = 32 };
struct run_rootfs {
    int namespace_fd; /* the empty mount namespace; -1: the node's is copied */
    int root_fd;
    struct statx root;      /* identifies the root directory */
    int dev_fd, pts_fd;     /* /dev and /dev/pts, if they are new file systems; else -1 */
    int null_fd;            /* the verified /dev/null, for masks and streams; -1: not opened yet */
    uint64_t proc_mount_id; /* 0: there is no /proc */
    struct run_mount {
        const struct oci_mount *spec;
        int tree_fd;
        bool directory, readonly;
        bool kernel; /* a kernel file system or /dev: its path may not contain a link */
    } * mounts;
    size_t len;
    struct { /* cgroup v1: attached inside cgroups_mount */
        char *name;
        int tree_fd;
    } cgroups[RUN_HIERARCHIES_MAX];
    size_t cgroups_len;
    const struct run_mount *cgroups_mount;
    bool has_pinned_namespace; /* run_rootfs_attach() failed because a volume contains a mount namespace file */
};
/* Creates the detached mounts. The caller is in the node's mount and user namespaces, and in the container's others. */
int run_rootfs_open(const struct run_bundle *b, const struct init_process *init, struct run_rootfs *ret,
                    struct err *err);
/* Joins the user namespace and creates the mount namespace. If the container has a user namespace and a new pid
 * namespace, this returns in another process: see init_child_enter_new_pid_ns(). */
int run_rootfs_unshare(const struct run_bundle *b, struct init_process *init, struct run_rootfs *f, struct err *err);
int run_rootfs_attach(const struct run_bundle *b, struct run_rootfs *f, struct err *err); /* mounts and devices */
/* Masks paths and changes the root. If the container has a terminal, its master is sent to socket_fd and
 * *ret_terminal is its slave; else f->null_fd is open. */
int run_rootfs_enter(const struct run_bundle *b, struct run_rootfs *f, int socket_fd, int *ret_terminal,
                     struct err *err);
/* Opens /dev/pts below root_fd (AT_FDCWD: the caller's root) and follows no symbolic link. Returns as open(2). */
int run_open_devpts(int root_fd);
/* Opens a new terminal of the devpts at dir_fd. Returns -EINVAL if that is not a devpts. */
int run_open_terminal(int dir_fd, int *ret_master, int *ret_slave, struct err *err);

/* ---- devices.c: device nodes ---- */

/* Gives a new file to the container's root. name "" means dir_fd itself. Returns as fchownat(2). */
int run_chown_to_root(const struct oci_config *c, int dir_fd, const char *name);
/* Creates the default nodes and links, and the bundle's devices below /dev. dev_fd is still detached. */
int run_fill_dev(const struct oci_config *c, int dev_fd, struct err *err);
/* Creates the bundle's other devices, such as a block volume at /data/disk, after the mounts are attached. */
int run_create_other_devices(const struct oci_config *c, int root_fd, struct err *err);

/* ---- confine.c: the steps from oarsman-run's privileges to those of the container, in this order ---- */

/* Does what needs the node's root: raises the hard rlimits, and gives the pipes among the streams (-1: none) to the
 * user, so that it can open /dev/stdout. */
int run_prepare_on_node(const struct oci_config *c, const struct oci_process *p, const int streams[3], struct err *err);
/* Selects the AppArmor profile and the SELinux label for the next execve. It needs the node's /proc. */
int run_set_labels(const struct oci_process *p, const struct run_privileges *r, struct err *err);
/* Replaces the inherited session keyring with that of container id, or with an anonymous one if id is NULL. The caller
 * is the root of the container's user namespace. create: the caller is the init process. */
int run_join_keyring(const char *id, bool create, struct err *err);

struct run_program { /* the arguments of execve; never freed */
    char *path;
    char **args, **env;
};
enum run_role { RUN_INIT, RUN_EXEC }; /* an exec creates no working directory, and dies with its parent */
/* Enters the working directory, becomes the user, finds HOME and the program, drops the capabilities and loads the
 * seccomp filter. The caller is in the container's root directory and has closed the node's descriptors. */
int run_confine(const struct oci_process *p, const struct run_privileges *r, enum run_role role,
                struct run_program *ret, struct err *err);
int run_execute(const struct run_program *program, struct err *err); /* returns only on failure */

/* ---- hook.c ---- */

/* The agent waits only 60 s for delete. */
enum { LIMIT_HOOK_DEFAULT_S = 50 };

#define RUN_HOOKS_FIELDS(F)                                                                       \
    F(value, const char *, id, "id", JSON_REQUIRED)                                               \
    F(value, const char *, bundle, "bundle", JSON_REQUIRED)                                       \
    F(value, const char *, root, "root", JSON_REQUIRED)                                           \
    F(value, struct json_map, annotations, "annotations", 0)                                      \
    F(value, const char *, cgroup, "cgroup", 0) /* It is emptied before poststop; may be NULL. */ \
    F(value, bool, supervised, "supervised", 0)                                                   \
    F(embed, oci_hooks, hooks, "hooks", 0)
JSON_STRUCT(run_hooks, RUN_HOOKS_FIELDS);

struct run_hook_call {
    const struct run_hooks *container;
    enum oci_stage stage;
    pid_t pid; /* the init process as the hook sees it; 0: it has exited */
    const char *cwd;
    const char *const *env; /* for a hook that has none; NULL: only PATH */
    bool bounded;           /* A timeout above the default does not apply. */
};
int run_hook(const struct run_hook_call *call, size_t index, struct err *err);
int run_hook_stage(const struct run_hook_call *call, struct err *err); /* It stops at the first failure. */

/* ---- lifecycle.c ---- */
struct buf;
struct run_log;
extern const struct init_callbacks run_hook_callbacks; /* for a process of run_init_process() */
int run_start_command(const struct init_options *o, const struct init_state *state, struct err *err);
/* Runs the poststop hooks that have not run yet. Each failure adds a line to warnings. */
void run_poststop(const struct init_options *o, struct buf *warnings);
void run_before_delete(const struct init_options *o);

/* ---- init.c: the container's init process ---- */
struct run_init_args {
    const struct run_bundle *bundle;
    int streams[3];         /* the standard streams; -1: /dev/null. They are unused with a terminal. */
    struct run_log *log;    /* NULL: there is no supervisor */
    struct run_hooks hooks; /* run_init_process() sets it */
};
struct init_process run_init_process(struct run_init_args *plan, const struct init_options *o); /* for init_spawn() */

/* ---- create.c ---- */
int run_create_command(const struct init_options *o, struct err *err);

/* ---- exec.c ---- */
int run_exec_command(const struct init_options *o, struct err *err);

/* ---- exit_file.c: the files in which the supervisor reports to the agent ---- */
enum { RUN_REPORT_FLAGS = O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, RUN_REPORT_MODE = 0600 };
struct run_report {
    const char *path;
    const char *temporary; /* in the same directory */
};
/* All files that a confined supervisor can touch. A copy of one of these strings does not pass its filter. */
struct run_paths {
    const char *log, *log_overflow;
    struct run_report exit, log_error, log_full; /* in the exit directory */
    struct run_report refused, bundle_exit;      /* These and the rest are in the bundle. */
    const char *exit_reserved, *oom_reserved, *oom;
};
struct run_result {
    int exit_code;
    bool oom_killed;
};
int run_report_write(const struct run_report *report, const char *text, size_t len); /* atomically */
int run_exit_file_reserve(const struct run_paths *paths, int *ret_fd, struct err *err);
/* Publishes the result as report. It blocks until that has succeeded or cannot succeed. fd is the reserved file. */
void run_exit_file_write(const struct run_paths *paths, int fd, const struct run_report *report,
                         const struct run_result *result);
/* Moves bundle_exit to the exit directory. That keeps the time of the exit. */
void run_exit_file_move(const struct run_paths *paths, const struct run_result *result);

/* ---- log.c: the container's log, in the format of the CRI ---- */
enum { RUN_LOG_FLAGS = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, RUN_LOG_MODE = 0640 };
enum run_log_stream { RUN_LOG_STDOUT, RUN_LOG_STDERR, RUN_LOG_STREAMS };
struct run_log {
    const char *path;
    int fd;
    uint64_t lost;                       /* bytes that could not be written; the log reports them as soon as it can */
    int error;                           /* the errno of the last failed write; 0: none has failed */
    size_t pending_len[RUN_LOG_STREAMS]; /* bytes of a line that has no end yet; a process has one log */
    size_t record_bytes;                 /* If this is not 0, it lowers LIMIT_CONTAINER_LOG_RECORD_BYTES. */
    struct rt_log_limit limit;
    int64_t rotation_deadline_boot_ms; /* 0: no rotation has been requested */
    int64_t missed_rotations;          /* deadlines that have passed since the log was new */
    bool is_unattended;                /* The agent has not taken the last request for a rotation. */
    bool has_dropped;                  /* An overflow file has been replaced. */
    size_t rotations;                  /* by the agent */
    int64_t overflow_bytes;            /* the size of the overflow file; 0: there is none */
    int64_t dropped_bytes;             /* the loss that the log reports in its first line */
    int64_t overflow_dropped_bytes;    /* the same for the overflow file */
};
int run_log_open(struct run_log *log, struct err *err); /* Closes the previous file, if there is one. */
/* Writes the complete lines, and keeps the rest for the next call. Only a line of more than
 * LIMIT_CONTAINER_LOG_RECORD_BYTES is split into partial records ("P"). */
void run_log_write(struct run_log *log, enum run_log_stream stream, const char *data, size_t len);
/* Writes the rest as a partial record, and reports lost bytes, at the end of the stream. */
void run_log_flush(struct run_log *log, enum run_log_stream stream);

/* ---- log_limit.c ---- */
void run_log_set_limit(struct run_log *log, const struct rt_log_limit *limit); /* An invalid limit counts as none. */
/* Returns how many bytes of output the log can take now, and requests its rotation if that is due. The result is 0 only
 * if may_wait is set. Call it again when the log has been reopened, or after run_log_wait_ms(). */
size_t run_log_capacity(struct run_log *log, const struct run_paths *paths, bool may_wait);
int run_log_wait_ms(const struct run_log *log);
/* Opens a new log after a rotation, and counts the old one against the limit. After an error that one stays in use. */
int run_log_reopen(struct run_log *log, struct err *err);

/* ---- exec_pipes.c: keeps the background jobs of commands from getting SIGPIPE when the agent ends ---- */
struct pollfd;
struct run_exec_pipe {
    int fd;
    int agent_fd;          /* -1: the agent has ended, or has abandoned the pipe */
    int64_t check_boot_ms; /* Until then, data is no reason to check for the latter. */
};
struct run_exec_pipes {
    int socket_fd;
    int64_t resume_boot_ms; /* No pipe is read before then. */
    size_t len;
    struct run_exec_pipe items[LIMIT_PROC_DISCARDS_EACH];
};
enum { RUN_EXEC_PIPES_WATCHES_MAX = 1 + 2 * LIMIT_PROC_DISCARDS_EACH };
int run_exec_pipes_open(struct run_exec_pipes *pipes, struct err *err); /* in the working directory */
/* Fills p for poll(), and may shorten its timeout. Returns the number of entries. */
size_t run_exec_pipes_watch(const struct run_exec_pipes *pipes, struct pollfd *p, int *timeout_ms);
void run_exec_pipes_handle(struct run_exec_pipes *pipes, const struct pollfd *p);

/*
 * ---- supervisor_loop.c ----
 *
 * The supervisor does conmon's job as the parent of the container's init process. It writes the log and the exit code,
 * and serves attach and ctl in the bundle.
 */
struct run_supervisor {
    struct init_options options;
    const char *exit_dir, *supervisor_pid_file, *log_path;
    struct rt_log_limit log_limit;
    const char *runtime; /* the program that creates the container; NULL: this one */
    char **runtime_args; /* the arguments of that program */
    int64_t gvisor_pid;  /* the kernel of the gVisor sandbox that the container joins; 0: none */
    bool stdin_open, leave_stdin_open, terminal;
    bool in_cgroup; /* The supervisor was created in the cgroup of INIT_SUPERVISOR_CGROUP_VARIABLE. */
    int sync_fd;    /* receives one line of JSON with the pid or an error; -1: none */
};
int run_supervisor(struct run_supervisor *s); /* returns the exit code */

/* ---- supervisor_confine.c ---- */

/* The filter allows only these addresses for SO_SNDBUF and FIONBIO. */
extern const int run_client_buffer_bytes, run_is_nonblocking;
int run_paths_create(const struct run_supervisor *s, struct run_paths *ret, struct err *err); /* never freed */
/* Closes all descriptors but fds. pidfd is the one process that can still be signalled. Then malloc() can fail. */
int run_confine_supervisor(const struct run_paths *paths, int pidfd, const int *fds, size_t fds_len, struct err *err);

/* ---- finisher.c ---- */
struct run_finisher {
    pid_t pid;
    int fd; /* a socket; -1: the container has no finisher */
};
int run_finisher_spawn(const struct run_supervisor *s, int pidfd, struct run_finisher *ret, struct err *err);
/* Call this once, after the container's exit. It waits for the finisher, and returns false if that has died. */
bool run_finisher_run(const struct run_finisher *finisher, struct run_log *log);

/* ---- delegate.c: replaces init_spawn() if s->runtime creates the container ---- */

/* streams are as in struct run_init_args. It sets the process, its terminal and the files of its memory cgroup in
 * *ret. */
int run_call_runtime(const struct run_supervisor *s, const int streams[3], struct init_process *ret, struct err *err);

/* ---- gvisor_proxy.c ---- */

/* Creates the process that represents a gVisor container, and sets its pid in *init. */
int run_gvisor_spawn(const struct run_supervisor *s, const int streams[3], struct init_process *init, struct err *err);
/* Call this when that process has exited. Afterwards the container has no processes. */
void run_gvisor_delete(const struct run_supervisor *s, struct buf *warnings);
int run_gvisor_kernel_fd(void); /* the descriptor that run_gvisor_delete() needs; -1: the container is not in gVisor */
