/* SPDX-License-Identifier: Apache-2.0 */
/*
 * init.h - how a container's first process is made: what the programs share that make one (oarsman-run,
 * oarsman-wasm).
 *
 * Rule zero: nothing is opened as root by a path that an image, a volume or another container has arranged.
 */
#pragma once

#include <stdbool.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "init/oci_config.h"
#include "init/state.h"

/* ---- mount.c ---- */

/*
 * launch_place() - opens (O_PATH) a path as seen with root_fd as "/", and makes it if it is missing.
 *
 * file: an empty file is made, else a folder; missing parents as well. The root file system is not trusted: symbolic
 * links are followed within the root, and the target of a dangling link is made. An existing file is found, not
 * opened, and not changed. -ELOOP.
 */
int launch_place(int root_fd, const char *path, bool file, int *ret_fd, struct err *err);

/*
 * A mount namespace with next to nothing in it, to be joined and copied: a copy of all mounts of a node with a thousand
 * pods takes as long as the rest of a start. path: the caller's; NULL, or one that is none: *ret_fd is -1. Its root is
 * put on the folder LAUNCH_STAGE there, for a moment.
 */
#define LAUNCH_STAGE "/guest"
void launch_open_small_namespace(const char *path, int *ret_fd);
/* Joins it (-1: copies the node's) and puts the detached mount on stage, a folder there. user_fd: of a user namespace
 * whose root we become and who owns the copy; -1: none. */
int launch_enter_mounts(int namespace_fd, int user_fd, int root_fd, const char *stage, struct err *err);
/* Refuses a mount point that is the root directory itself: an exec would get that mount as its root. root: the result
 * of launch_identify() for that directory. ret may be NULL. */
int launch_check_mount_point(int fd, const struct statx *root, struct statx *ret, struct err *err);
int launch_identify(int fd, struct statx *ret); /* statx(2) for type, inode and mount id */
/* "/" is the mount that root_fd leads to, and nothing else is left. */
int launch_change_root(int root_fd, struct err *err);

/*
 * ---- cgroup.c: the control group of a container ----
 *
 * The caller's, which it has made and limited and names by its files, or one that is made here at linux.cgroupsPath.
 */
struct launch_group {
    char **files;        /* to join it by, NULL-terminated; NULL: none to join. Lives as long as the process */
    int *fds;            /* the same, opened */
    int v2_fd;           /* folder of one of version 2; -1: there is none */
    const char *born_in; /* one of them, whose group the process is in from the first */
};

/* Path of the group that is to be made here, and removed with the container, in the arena; NULL: none is. given: the
 * caller's files, separated by ':'; NULL: none. Pure. -EOPNOTSUPP: one that only systemd can make. */
int launch_group_path(const struct oci_config *c, const char *given, struct arena *arena, const char **ret,
                      struct err *err);
/* path: of launch_group_path(), recorded before. Makes it, or takes the given one, and opens its files, while the
 * node's can be reached. -EEXIST: it is there, with processes in it. -EINVAL: one of the files is none of a control
 * group. */
int launch_group_make(const struct oci_config *c, const char *given, const char *path, struct launch_group *ret,
                      struct err *err);
/* As fork(2), with flags of clone3() and a pidfd if one is asked for. A group of version 2 has the child in it from the
 * first where the kernel can do that: joining one makes the kernel wait for 7 to 15 ms. */
pid_t launch_group_fork(struct launch_group *g, uint64_t flags, int *ret_pidfd);
/* For the process itself, while it has but one thread: the rest of the groups. */
int launch_group_join(const struct launch_group *g, struct err *err);
/* The agent may be confined to some processors (CPUAffinity= of systemd), and a container would inherit that. This
 * allows process pid (0: the caller) all processors of its cpuset. As with runc, a failure is ignored. */
void launch_reset_cpu_affinity(pid_t pid);
/* cgroup v2 takes no process into a cgroup that enables controllers for its children, as systemd and dockerd do in a
 * container. launch_cgroup_follow() then selects the cgroup of process pid, if that is below the container's. */
bool launch_cgroup_has_controllers_enabled(const struct launch_group *g);
int launch_cgroup_follow(struct launch_group *g, pid_t pid, struct err *err);
void launch_group_remove(const char *made); /* NULL is fine */

/*
 * ---- namespaces.c: the namespaces of the process, but for its mounts ----
 *
 * Namespaces that the bundle names are joined, those without a path are made.
 */
struct launch_namespaces {
    int net_fd, ipc_fd, uts_fd, pid_fd; /* to be joined; -1: made, or the caller's */
    int user_fd;                        /* the last one: launch_enter_mounts() */
};

/* Opens them while the caller's files can be reached. They are closed by the end of the process. */
int launch_namespaces_open(const struct oci_config *c, struct launch_namespaces *ret, struct err *err);
/* For the parent: its children are born there. */
int launch_namespaces_join_pid(const struct launch_namespaces *n, struct err *err);
/* For the process itself: joins and makes them, sets up new ones, and closes their descriptors. */
int launch_namespaces_enter(const struct launch_namespaces *n, const struct oci_config *c, struct err *err);

/* ---- process.c: what the process is allowed to use ---- */

int launch_set_score(const struct oci_process *p, struct err *err); /* oom_score_adj: while /proc is there */
/* As far up as they will be wanted: a user namespace takes the right to do so. */
int launch_raise_limits(const struct oci_process *p, struct err *err);
int launch_set_limits(const struct oci_process *p, struct err *err); /* rlimits, umask: before the capabilities go */
int launch_set_ids(const struct oci_user *u, struct err *err);       /* groups, group, user */

/* Becomes uid 0 of the user namespace that the caller has joined. The node's root owns no files in it. */
int launch_become_root(struct err *err);

/*
 * ---- spawn.c: makes the process of a container, and waits until it is ready to be started ----
 *
 * The order against a kill at any point: the folder of the state, the state without a process, the group; the process
 * (which dies with its maker until it is recorded), the state with it, the pid file; only then it lives on alone.
 *
 *   maker                                         first process
 *     ── clone ──────────────────────────────────▶ launch_begin(), its own steps
 *   records it meanwhile
 *     ◀── a terminal, if it has made one ───────── launch_send_terminal()
 *     ◀── "R", or why there is none ────────────── launch_ready(), launch_refuse()
 *     ── "K" ────────────────────────────────────▶ lives on without its maker
 *   start: a byte into the fifo ─────────────────▶ launch_await_start() returns
 */
struct launch_options;
struct launch {
    const struct launch_options *options;
    const struct oci_config *config;
    const char *bundle;              /* its folder, absolute */
    const char *group_files;         /* of the caller's group; NULL: linux.cgroupsPath is made here */
    uint64_t clone_flags;            /* namespaces that it is born in */
    struct arena *arena;             /* everything lies in it */
    void (*first)(struct launch *l); /* in the process; does not return */
    void *user;

    /* for the process */
    struct launch_namespaces namespaces;
    struct launch_group group;
    int maker_fd; /* socket between the two; either has its own end */
    int start_fd; /* fifo: one byte starts it */
    bool retried; /* an earlier process has called launch_retry() */
    /* for the maker */
    struct launch_state state;
    pid_t pid;
    int pidfd;
    int terminal_fd; /* -1: none */
};
int launch_make(struct launch *l, struct err *err);
/* A process that was made and is not wanted: kills it, and takes away what launch_make() made. */
void launch_unmake(struct launch *l);

void launch_begin(void); /* the first step: dies with its maker, has a session and usual signals */
_Noreturn void launch_refuse(const struct launch *l, const char *why);
/* Exits, and has the parent create the process once more. This works once, and only before a terminal is sent. */
_Noreturn void launch_retry(const struct launch *l);
/* Returns in a new process, which is pid 1 of a new pid namespace and takes the caller's role; the caller exits. The
 * namespace belongs to the caller's user namespace, which the parent is not in. */
int launch_continue_in_pid_namespace(const struct launch *l, struct err *err);
void launch_ready(const struct launch *l); /* is recorded, and lives on without its maker */
/* The same for a process that has cleared its death signal. It calls only read and write, as a seccomp filter may be
 * loaded. */
void launch_report_ready(const struct launch *l);
void launch_await_start(struct launch *l);

/* ---- terminal.c: the caller's end of a terminal goes to its socket as a descriptor ---- */

int launch_connect_console(const char *path, int *ret_fd, struct err *err);
int launch_send_terminal(int socket_fd, int terminal_fd, struct err *err);
/* A text and perhaps a terminal with it, else *ret_fd is -1. As recv(2). */
ssize_t launch_receive(int socket_fd, char *text, size_t room, int *ret_fd);
/* Makes the caller's terminal, the process's own, its three standard streams. */
int launch_take_terminal(int fd, struct err *err);

/*
 * ---- command.c: the OCI runtime's command line ----
 */
struct launch_options {
    const char *root;           /* --root: where states are */
    const char *log;            /* --log: errors go there, too; NULL: nowhere else */
    bool log_json;              /* --log-format=json */
    const char *cache;          /* --cache */
    const char *bundle;         /* --bundle; NULL: the working directory */
    const char *pid_file;       /* --pid-file; NULL: none */
    const char *console_socket; /* --console-socket; NULL: none */
    const char *process;        /* --process; NULL: none */
    bool force;                 /* --force */
    const char *id;
    const char *argument; /* after the id: a signal; NULL: none */
};
struct launch_program {
    const char *name;
    const char *version; /* text of --version */
    struct launch_options defaults;
    int (*create)(const struct launch_options *o, struct err *err);
    /* Its result is the program's exit code; below 0: err says why the command was not run. NULL: it has none. */
    int (*exec)(const struct launch_options *o, struct err *err);
};
/* The three standard streams are there, and no other descriptor but keep_fd (-1: none); the umask is 022. */
void launch_own_streams(int keep_fd);
/* start, state, kill and delete are the same for all. Returns the exit code. */
int launch_command_line(const struct launch_program *p, int argc, char **argv);
