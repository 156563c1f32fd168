/* SPDX-License-Identifier: Apache-2.0 */
/*
 * init.h - creates a container's init process. oarsman-run and oarsman-wasm share this code.
 *
 * Nothing is opened as root through a path that an image, a volume or another container controls.
 */
#pragma once

#include <stdbool.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "init/oci_config.h"
#include "init/state.h"

/* ---- mount.c ---- */

/* Opens path with O_PATH, resolved as if root_fd were "/". If it is missing, it is created with its parents, as an
 * empty file or as a directory. The root is untrusted: symbolic links are followed inside it, and the target of a
 * dangling link is created. An existing file is not changed. Returns -ELOOP after too many links. */
int init_open_or_create(int root_fd, const char *path, bool file, int *ret_fd, struct err *err);

/* Opens the agent's nearly empty mount namespace. A container starts from a copy of it, because copying the mounts of a
 * node with a thousand pods would double its start time. *ret_fd is -1 if path is NULL or no mount namespace. The
 * container's root is attached to INIT_STAGING_DIR there until it becomes "/". */
#define INIT_STAGING_DIR "/guest"
void init_open_empty_mount_ns(const char *path, int *ret_fd);
/* Creates the container's mount namespace as a copy of namespace_fd (-1: of the node's), and attaches the detached
 * mount root_fd to the directory stage. If user_fd is not -1, the caller first becomes the root of that user namespace,
 * which then owns the copy. */
int init_enter_mount_ns(int namespace_fd, int user_fd, int root_fd, const char *stage, struct err *err);
/* Refuses a mount point that is the root directory itself: an exec would get that mount as its root. root: the result
 * of init_stat_mount() for that directory. ret may be NULL. */
int init_check_mount_point(int fd, const struct statx *root, struct statx *ret, struct err *err);
int init_stat_mount(int fd, struct statx *ret); /* Reads the type, inode and mount id. Returns as statx(2). */
/* Makes root_fd the root directory, and detaches all other mounts. */
int init_pivot_root(int root_fd, struct err *err);
/* Replaces init_pivot_root() in a copy of the empty mount namespace that holds nothing but the container's root. */
int init_stack_root(int root_fd, struct err *err);

/*
 * ---- cgroup.c: the container's cgroup ----
 *
 * Either the caller has created the cgroup and passes its files, or it is created here at linux.cgroupsPath.
 */
struct init_cgroup {
    char **files;           /* the "tasks" and "cgroup.procs" files to write to; NULL-terminated */
    int *fds;               /* one descriptor for each file */
    int v2_fd;              /* the directory of the v2 cgroup; -1: there is none */
    const char *clone_into; /* the file of the cgroup that clone3() puts the process into; may be NULL */
};

/* Sets *ret to the path of the cgroup that must be created here and removed with the container, or to NULL. given holds
 * the caller's files, separated by ':', or is NULL. Returns -EOPNOTSUPP for a path in systemd's notation. Pure. */
int init_cgroup_path(const struct oci_config *c, const char *given, struct arena *arena, const char **ret,
                     struct err *err);
/* Opens the cgroup's files, which needs the node's mount namespace. If path is not NULL, that cgroup is created first;
 * the caller must have recorded it. Returns -EEXIST if it already has processes, and -EINVAL if a file is not in a
 * cgroup file system. */
int init_cgroup_open(const struct oci_config *c, const char *given, const char *path, struct init_cgroup *ret,
                     struct err *err);
/* Works like fork(2), with the flags of clone3() and a pidfd. If the kernel can, it creates the child inside the v2
 * cgroup, because moving a process there takes 7 to 15 ms. */
pid_t init_cgroup_fork(struct init_cgroup *g, uint64_t flags, int *ret_pidfd);
/* Works like fork(2), but fails unless the child can be created in the v2 cgroup that has this cgroup.procs file. */
pid_t init_cgroup_fork_into(const char *procs_file);
/* This environment variable gives oarsman-run such a file for its supervisor. */
#define INIT_SUPERVISOR_CGROUP_VARIABLE "_OARSMAN_SUPERVISOR_CGROUP"
/* Joins the remaining cgroups. The child calls this while it has only one thread. */
int init_cgroup_join(const struct init_cgroup *g, struct err *err);
/* The agent may be confined to some processors (CPUAffinity= of systemd), and a container would inherit that. This
 * allows process pid (0: the caller) all processors of its cpuset. As with runc, a failure is ignored. */
void init_reset_cpu_affinity(pid_t pid);
/* Likewise for Nice=, CPUSchedulingPolicy= and IOSchedulingClass=: process pid gets the kernel's defaults. */
void init_reset_priority(pid_t pid);
/* Applies process.scheduler, process.ioPriority and linux.memoryPolicy, once the process is in its cgroup. */
int init_set_scheduling(const struct oci_config *c, struct err *err);
/* cgroup v2 takes no process into a cgroup that enables controllers for its children, as systemd and dockerd do in a
 * container. init_cgroup_follow() then selects the cgroup of process pid, if that is below the container's. */
bool init_cgroup_has_controllers_enabled(const struct init_cgroup *g);
bool init_cgroup_is_delegated(const struct init_cgroup *g); /* The container may be about to enable them. Pure. */
int init_cgroup_follow(struct init_cgroup *g, pid_t pid, struct err *err);
void init_cgroup_remove(const char *path); /* path may be NULL. */

/*
 * ---- namespaces.c: all namespaces except the mount namespace ----
 *
 * A namespace that has a path in config.json is joined, and one without a path is created.
 */
struct init_namespaces {
    int net_fd, ipc_fd, uts_fd, pid_fd; /* -1: the namespace is created or inherited */
    int user_fd;                        /* init_enter_mount_ns() joins it, after the others. */
};

/* Opens the namespaces to join, which needs the node's mount namespace. */
int init_namespaces_open(const struct oci_config *c, struct init_namespaces *ret, struct err *err);
/* The parent calls this, so that its children are created in the pid namespace. */
int init_namespaces_join_pid(const struct init_namespaces *n, struct err *err);
int init_namespaces_leave_pid(const struct init_namespaces *n, struct err *err); /* Reverts that. */
/* The child calls this. It joins or creates the namespaces, configures new ones, and closes the descriptors. */
int init_namespaces_enter(const struct init_namespaces *n, const struct oci_config *c, struct err *err);

/* ---- process.c: limits and credentials ---- */

int init_set_oom_score_adj(const struct oci_process *p, struct err *err); /* It needs the node's /proc. */
/* Raises the hard rlimits. This is not allowed after joining a user namespace. */
int init_raise_rlimits(const struct oci_process *p, struct err *err);
/* Sets the rlimits and the umask. Call it before dropping the capabilities. */
int init_set_rlimits(const struct oci_process *p, struct err *err);
/* Sets the supplementary groups, the gid and the uid. */
int init_set_credentials(const struct oci_user *u, struct err *err);

/* Becomes uid 0 of the user namespace that the caller has joined. The node's root owns no files in it. */
int init_become_userns_root(struct err *err);

/*
 * ---- spawn.c: creates the init process, and waits until it is ready to be started ----
 *
 * The order is safe against a kill at any point. The state directory comes first, then the state without a pid, the
 * cgroup, the process, the state with its pid, and the pid file. Until then the process dies with its parent.
 *
 *    parent                                        init process
 *      ── clone ──────────────────────────────────▶ init_child_begin(), then the program's own steps
 *    records the pid
 *      ◀── the terminal, if there is one ────────── init_send_terminal()
 *      ◀── "R", or an error message ─────────────── init_child_ready(), init_child_fail()
 *      ── "K" ────────────────────────────────────▶ no longer dies with its parent
 *    start: writing to the FIFO ──────────────────▶ init_child_await_start() returns
 */
struct init_options;
struct init_process;
struct init_callbacks { /* They run in the parent, and their children are in the parent's pid namespace. */
    int (*prepare)(struct init_process *init, struct err *err);  /* The state directory exists, and nothing else. */
    int (*on_pause)(struct init_process *init, struct err *err); /* The child waits in init_child_pause(). */
    void (*on_destroy)(struct init_process *init);               /* Only the state directory is left. */
};
struct init_process {
    const struct init_options *options;
    const struct oci_config *config;
    const char *bundle;       /* the absolute path of the bundle */
    const char *cgroup_files; /* the files of the caller's cgroup; NULL: create linux.cgroupsPath */
    uint64_t clone_flags;     /* the namespaces that clone3() creates */
    struct arena *arena;      /* holds all allocations */
    void (*child_main)(struct init_process *init); /* runs in the child and does not return */
    const struct init_callbacks *callbacks;        /* may be NULL */
    void *user;

    /* The child uses these fields. */
    struct init_namespaces namespaces;
    struct init_cgroup cgroup;
    int sync_fd;   /* this side's end of the socket between parent and child */
    int start_fd;  /* the FIFO from which the child reads one byte to start */
    int result_fd; /* prepare() may open it, and only the child keeps it; -1: none */
    bool retried;  /* an earlier process has called init_child_retry() */
    /* The parent uses these fields. */
    struct init_state state;
    pid_t pid;
    int pidfd;
    int terminal_fd; /* -1: none */
};
int init_spawn(struct init_process *init, struct err *err);
/* Kills the process, and removes what init_spawn() has created. */
void init_destroy(struct init_process *init);

/* The child calls this first. It sets the parent death signal, starts a session and resets all signals. */
void init_child_begin(void);
_Noreturn void init_child_fail(const struct init_process *init, const char *message);
/* Exits, and has the parent create the process once more. This works once, and only before a terminal is sent. */
_Noreturn void init_child_retry(const struct init_process *init);
/* Returns when the parent's on_pause() has succeeded. */
void init_child_pause(const struct init_process *init);
/* Returns in a new process, which is pid 1 of a new pid namespace and takes the caller's role; the caller exits. The
 * namespace belongs to the caller's user namespace, which the parent is not in. */
int init_child_enter_new_pid_ns(const struct init_process *init, struct err *err);
/* Clears the parent death signal, reports readiness, and waits until the parent has recorded the process. */
void init_child_ready(const struct init_process *init);
/* Does the same in a process that has already cleared its death signal. It calls only read and write, because a seccomp
 * filter may be loaded. */
void init_child_report_ready(const struct init_process *init);
void init_child_await_start(struct init_process *init);

/* ---- terminal.c: passes the master of a terminal through a Unix socket ---- */

int init_connect_console(const char *path, int *ret_fd, struct err *err);
int init_send_terminal(int socket_fd, int terminal_fd, struct err *err);
/* Makes fd the controlling terminal and the three standard streams. */
int init_set_controlling_terminal(int fd, struct err *err);

/*
 * ---- command.c: the OCI runtime's command line ----
 */
struct init_options {
    const struct init_program *program; /* init_run_command_line() sets it */
    const char *root;                   /* --root: the state directory */
    const char *log;                    /* --log: a file that also receives errors; may be NULL */
    bool log_json;                      /* --log-format=json */
    const char *cache;                  /* --cache */
    const char *bundle;                 /* --bundle; NULL: the working directory */
    const char *pid_file;               /* --pid-file; NULL: none */
    const char *console_socket;         /* --console-socket; NULL: none */
    const char *process;                /* --process; NULL: none */
    bool force;                         /* --force */
    const char *id;
    const char *argument; /* the signal that follows the id; may be NULL */
};
struct init_program {
    const char *name;
    const char *version; /* text of --version */
    struct init_options defaults;
    int (*create)(const struct init_options *o, struct err *err);
    /* Returns the command's exit code, or an error if it was not run. It is NULL in a program without exec. */
    int (*exec)(const struct init_options *o, struct err *err);
    /* These may be NULL. start() replaces init_state_start(). before_delete() runs when only the state is left. */
    int (*start)(const struct init_options *o, const struct init_state *state, struct err *err);
    void (*before_delete)(const struct init_options *o);
};
/* Opens /dev/null for missing standard streams, closes all other descriptors except keep_fd (-1: none), and sets the
 * umask to 022. */
void init_reset_fds(int keep_fd);
/* Runs the command in argv, and returns the exit code. All programs share start, state, kill and delete. */
int init_run_command_line(const struct init_program *p, int argc, char **argv);
