/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proc.h - child processes that execute a program. isolate.h has the only other kind.
 *
 * We compute everything that a child needs before we make it. Until its exec the child shares our memory and makes only
 * system calls, while our thread waits. The pidfd identifies it. It inherits exactly the descriptors in its spec (all
 * others are CLOEXEC, and closed besides).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/loop.h"

struct err;

struct proc_fd {
    int fd;       /* borrowed, in the parent */
    int child_fd; /* its number in the child */
};

struct proc_spec {
    const char *path;          /* absolute, or looked up in PATH when it has no slash */
    const char *const *argv;   /* NULL-terminated, argv[0] included */
    const char *const *env;    /* NULL-terminated "K=V"; NULL: a minimal environment (PATH only) */
    const char *cwd;           /* NULL: "/" */
    const struct proc_fd *fds; /* beyond 0..2 or instead of them; 0..2 not named are /dev/null */
    size_t fds_len;
    bool new_session; /* setsid() */
    bool terminal;    /* with new_session: descriptor 0 is the terminal that controls it */
    int death_signal; /* PR_SET_PDEATHSIG; 0: none */
    int mount_ns_fd;  /* 0: stay; else setns() to this mount namespace first */
    int net_ns_fd;    /* 0: stay */
    bool mount_proc;  /* The child gets a copy of its mount namespace, with a /proc of our PID namespace. */
    /* NULL-terminated paths of files of control groups: the child writes "0" into each before exec */
    const char *const *cgroup_procs;
    uid_t uid; /* used when set_ids */
    gid_t gid;
    bool set_ids;       /* setgroups(0), setgid, setuid */
    bool drop_all_caps; /* with no_new_privs */
    /* resource limits; 0: inherit */
    uint64_t limit_as_bytes, limit_cpu_s, limit_fsize_bytes;
};

/* How a child ended. */
struct proc_exit {
    int code;       /* exit code, or 128 + signal */
    int signal;     /* 0: it exited */
    bool timed_out; /* we killed it because its deadline had passed */
};

struct proc;
typedef void (*proc_exit_fn)(struct proc *p, const struct proc_exit *exit);

/*
 * A child on the loop, embedded in its owner. After a successful proc_start(), fn is called exactly once, with out and
 * error_out complete: the child's stdout and stderr if capture_* was set, cut at the limit. That happens when the child
 * ends, even if a descendant keeps its pipes open; later output is lost. A child past its deadline gets SIGKILL; its
 * descendants do not. After fn the owner may start again, or free itself after proc_done().
 */
struct proc {
    struct loop *loop;
    const char *name; /* static, for logs */
    proc_exit_fn fn;
    pid_t pid;
    int pidfd;
    struct buf out, error_out; /* valid until proc_done() */
    void *impl;
};

struct proc_opts {
    int64_t deadline_ms; /* 0: none */
    bool capture_out, capture_error;
    size_t capture_max_bytes; /* 0: LIMIT_PROC_CAPTURE_BYTES; more is read and dropped */
    const void *input;        /* written to the child's stdin, then closed; borrowed until fn */
    size_t input_len;
    bool outlives_owner; /* proc_done() leaves it alone: it should not write to our pipes then */
    /* If set, pipes that descendants still hold at the end go to proc_discard() with this owner. Otherwise they are
     * closed. Borrowed during the call. */
    const char *discard_for;
};

void proc_init(struct proc *p, struct loop *loop, const char *name, proc_exit_fn fn);
/* Returns when the program is executed. An error before that (not found, namespace, cgroup, folder, …) names program
 * and step. spec and opts (may be NULL) are borrowed during the call. */
int proc_start(struct proc *p, const struct proc_spec *spec, const struct proc_opts *opts, struct err *err);
void proc_kill(struct proc *p, int signum); /* no effect once ended */
void proc_done(struct proc *p);             /* frees; a running child is killed, and reaped without a call */
/* Returns our end of the pipe that captures descriptor 1 or 2 of a running child, or -1. It is borrowed. */
int proc_capture_fd(const struct proc *p, int child_fd);

/* Takes the non-blocking read end of a pipe, and discards its data until the last writer has closed it or the loop is
 * freed, so that the writers get no SIGPIPE. Beyond LIMIT_PROC_DISCARDS_EACH pipes of one owner, or LIMIT_PROC_DISCARDS
 * in all, the pipe is closed instead. It first gets the status flag PROC_PIPE_ABANDONED, for another process that has
 * a duplicate. */
#define PROC_PIPE_ABANDONED O_APPEND /* It has no other meaning for a read end. */
void proc_discard(struct loop *loop, int fd, const char *owner);

/* Blocking twin for workers, helpers and tests: 0 and the exit, or -errno. out and error_out (may
 * be NULL) take as much as their maximum; more is dropped. deadline_ms 0: none. */
int proc_run(const struct proc_spec *spec, int64_t deadline_ms, struct buf *out, struct buf *error_out,
             struct proc_exit *ret_exit, struct err *err);

/* Runs fn in a child that shares only memory and descriptors with the caller, and waits: for a few system calls in
 * another namespace, working directory or identity. Blocking, brief, any thread. fn may not allocate, lock or log. 0
 * and the result of fn, or -errno. */
int proc_call(int (*fn)(void *arg), void *arg, int *ret_result, struct err *err);

/* Makes a user namespace whose ids 0, 1, … are first, first + 1, … outside, len of them, users and groups alike. It
 * lasts as long as the descriptor or a mount of it. Blocking, brief, any thread. */
int proc_user_ns(uint32_t first, uint32_t len, int *ret_fd, struct err *err);

/* Identity of a process that survives the reuse of pids: its start time in clock ticks since boot,
 * from /proc/PID/stat. 0 and *ret; -ESRCH: no such process. */
int proc_start_time(pid_t pid, uint64_t *ret_ticks);
/* Opens a pidfd if the process is still the one meant; -ESRCH otherwise. */
int proc_open(pid_t pid, uint64_t start_ticks, int *ret_pidfd);
