/* SPDX-License-Identifier: Apache-2.0 */
/*
 * supervisor.h - a container, its record, and the supervisor that holds them all.
 *
 * Operations that change a container take turns; stop gives its turn on once it has sent its signal, and then waits
 * beside the others. A container's state is derived (container_view()):
 *
 *   record.made   refused  started  exited    state
 *   no            -        -        -         NONE     (remains of an unfinished creation)
 *   yes           yes      -        -         CREATED until start is asked for, then EXITED 128 StartError
 *   yes           no       no       no        CREATED
 *   yes           no       yes      no        RUNNING, unsupervised when conmon is lost
 *   yes           no       -        yes       EXITED
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/loop.h"
#include "base/proc.h"
#include "container/supervise.h"
#include "operation/object.h"

/* The record is rewritten before each step that makes something (the bundle, the start) and after those whose result a
 * successor could not find out again (pids). A process is named by pid and start time. */
#define CONTAINER_RECORD_FIELDS(F)                                                                          \
    RT_RECORD_FIELDS(F)                                                                                     \
    RT_CONTAINER_FIELDS(F)                                                                                  \
    F(value, const char *, cgroup_path, "cgroupPath", 0)                                                    \
    F(value, const char *, method, "method", 0) /* struct rt_method; NULL in older records */               \
    F(value, const char *, runtime, "runtime", 0)                                                           \
    F(value, bool, shares_pids, "sharesPIDs", 0)                                                            \
    F(value, const char *, joins, "joins", 0)                /* older records: cgroup files for exec */     \
    F(value, int64_t, starting_wall_ns, "startingWallNs", 0) /* start was about to be called */             \
    F(value, const char *, refused, "refused", 0)            /* the runtime would not create or start it */ \
    F(value, uint64_t, pid_start_ticks, "pidStartTicks", 0)                                                 \
    F(value, int64_t, conmon_pid, "conmonPID", 0)                                                           \
    F(value, uint64_t, conmon_start_ticks, "conmonStartTicks", 0)                                           \
    F(value, int64_t, lost_wall_ns, "lostWallNs", 0) /* it ended unseen: the supervisor was dead */
JSON_STRUCT(container_record, CONTAINER_RECORD_FIELDS);
RT_RECORD_CHECK(container_record);

struct rt_supervisor {
    struct loop *loop;
    struct rt_containers containers;
    struct rt_containers_ops ops;
    struct rt_objects objects;
    struct arena *arena; /* of the strings that follow */
    const char *run_dir, *exits_dir, *state_dir;
    const char *conmon, *launcher, *cgroup_prefix, *conmon_group; /* conmon_group: NULL: none of its own */
    enum rt_cgroup_weights weights;
    bool launcher_is_default;
    char **conmon_joins; /* files of its group, version 1: joined before it is executed; NULL: it stays with us */
    char **conmon_moves; /* version 2: it is moved afterwards, off the path of the start */
    struct rt_cgroups *cgroups;
    struct rt_sandboxes *sandboxes;
    struct rt_bundler *bundlers;
    size_t bundlers_len;
    const struct rt_container **listed; /* the last result of list() */
    size_t listed_len, listed_cap;
    int exits_fd; /* inotify */
    struct loop_fd exits_watch;
    rt_event_fn event_fn;
    void *event_user;
    struct list execs; /* exec.c: commands with streams */
    int null_fd;       /* exec.c; -1: not needed yet */
};

struct container {
    struct rt_object object; /* first */
    struct container_record record;
    struct rt_supervisor *s;
    const struct rt_container *seen; /* as list() has shown it last; counted */
    bool exited;
    int exit_code;
    int64_t finished_wall_ns;
    bool oom_killed;
    bool supervisor_lost;
    bool ended_unseen; /* exited, but its exit code is lost */
    bool start_asked;  /* makes a refused container EXITED */
    int watch_fd;      /* pidfd of conmon, or of the container when conmon is lost; -1 */
    struct loop_fd watch;
    struct list for_exit; /* struct rt_operation.task: those that wait for the exit */
    struct loop_timer kill_timer;
    int64_t kill_at_ms; /* boot time; 0: no stop under way */
};

/* ---- monitor.c: one call of the OCI runtime's command line, outside of conmon ---- */
struct runtime_command;
/* err: filled when the command could not be run, ran too long or failed; its message is the runtime's own. */
typedef void (*runtime_command_fn)(struct runtime_command *c, const struct err *err);
struct runtime_command {
    struct proc proc;
    runtime_command_fn fn;
    const char *verb;
};
/* The runtime with its options, the verb and args, which may be NULL. Caller owns. Pure */
char **runtime_command_line(const struct rt_supervisor *s, const char *runtime, const char *verb,
                            const char *const *args);
/* args: NULL-terminated, after the verb. On an error fn does not come. */
int runtime_command_start(struct runtime_command *c, const struct rt_supervisor *s, const char *runtime,
                          const char *verb, const char *const *args, runtime_command_fn fn, struct err *err);
/* Whether the runtime has started the container, or reports its end. Not known: it has not, and start will say so.
 * Blocking. */
bool runtime_command_has_started(const struct rt_supervisor *s, const char *runtime, const char *id);
/* The text that a runtime printed, made fit for one line: the message of its last line of log, without colours,
 * "time=… level=…" and the like. text is changed in place; the result points into it. Pure. */
const char *runtime_command_message(char *text);
/* Why a program was not run, naming it also where the runtime does not; in the arena. program may be NULL. Pure. */
const char *runtime_command_refusal(struct arena *a, const char *program, const char *message);

enum { SIGNAL_NAME_BYTES = 24 };
/* "SIGTERM", "term", "15", "SIGRTMIN+3" as a number. 0; -EINVAL. Pure. */
int signal_name_parse(const char *name, int *ret_signal);
/* As the API writes it: "SIGTERM", "SIGRTMIN+3". 0; -EINVAL: there is none of this number. Pure. */
int signal_name_print(int signum, char ret[SIGNAL_NAME_BYTES]);

/* ---- monitor.c ---- */
/*
 * conmon forks: the process started here ends at once, having written the pid of the one that stays to
 * DIR/conmon.pid. That one calls the runtime's create and writes one line of JSON to the pipe named by
 * _OCI_SYNCPIPE: the pid of the container's first process, or -1 and what the runtime said.
 *
 * A program in conmon's place first waits for a byte there (_OCI_STARTPIPE), and ends if none comes. So it is spawned
 * while its bundle is still being made.
 */
struct conmon_launch;
struct conmon_result {
    int64_t pid;         /* of the container; -1: refused */
    const char *message; /* what the runtime said then */
    pid_t conmon_pid;    /* 0: not known (it has gone) */
};
/* Exactly one of result and err. Borrowed. */
typedef void (*conmon_fn)(struct conmon_launch *l, const struct conmon_result *result, const struct err *err);
struct conmon_launch {
    struct proc proc;
    struct loop_fd sync;
    struct loop_timer deadline;
    int sync_fd;
    struct buf line;
    bool waits, exited, answered;
    struct proc_exit exit;
    char *pid_path; /* NULL: nothing is spawned */
    conmon_fn fn;
};
/* program: the absolute path of the monitor of the bundle's method. */
int conmon_launch_spawn(struct conmon_launch *l, const struct container *c, const struct rt_bundle *b,
                        const char *program, struct err *err);
/* The bundle is there. On an error the launch is done, and fn does not come. */
int conmon_launch_go(struct conmon_launch *l, conmon_fn fn, struct err *err);
void conmon_launch_done(struct conmon_launch *l); /* in the place of that; nothing spawned is fine */
/* Writes one order to DIR/ctl. Does not block; -ENXIO: no conmon listens. */
int conmon_reopen_log(const char *dir, struct err *err);

/* ---- operations ---- */

struct container_operation {
    struct rt_operation op; /* first */
    struct runtime_command command;
    struct conmon_launch conmon;
    /* create */
    struct rt_bundle bundle;
    const struct rt_bundler *bundler; /* the one that makes it */
    const char *monitor;              /* absolute path */
    /* unmake */
    struct err command_err;
    unsigned pending; /* steps that run side by side */
    /* start */
    bool begun_before; /* by a predecessor, whose start may still run */
    bool has_started;
    /* stop */
    int64_t grace_ms;
    /* update, stats */
    struct rt_resources resources;
    struct rt_container_stats stats;
};

/* ---- container.c ---- */
extern const struct rt_kind container_kind;
enum rt_container_state container_state(const struct container *c);  /* Pure */
bool container_is_alive(const struct container *c);                  /* made, and it has not ended. Pure */
struct rt_container container_show(const struct container *c);       /* strings are c's */
const struct rt_method *container_method(const struct container *c); /* Pure */
/* Waits beside the other operations, and comes back with next() when the container has exited. */
void container_wait_for_exit(struct rt_operation *o, rt_operation_fn next);
/* To the container's first process, if it is still that. 0; -ESRCH: it has ended. */
int container_signal(const struct container *c, int signum);
void container_kill(struct container *c); /* SIGKILL, now */
/* The pipes that process pid has for its input and outputs become the container's user's, who may open them once more
 * (/dev/stderr). Of a pod with a user namespace of its own: elsewhere the runtime does it. */
void container_give_pipes(const struct container *c, pid_t pid);
/* Kills whatever is left in its group, in a worker. */
void container_kill_group(const struct container *c);
void container_move_conmon(const struct container *c); /* into its group, with version 2; likewise */

/* ---- supervise.c: how the end of a container or of its supervisor becomes known ---- */
int exits_watch(struct rt_supervisor *s, struct err *err);
void exits_unwatch(struct rt_supervisor *s);
/* Watches the supervisor of a made container; notices at once what has happened already, with events or without. */
void exits_watch_container(struct container *c, bool quiet);
void exits_unwatch_container(struct container *c);
bool exits_collect(struct container *c); /* reads exits/ID; false: there is none */

/* ---- create.c, remove.c: struct rt_kind says what they are for ---- */
const void *container_copy_config(struct arena *a, const void *config);
void container_describe(struct rt_objects *all, const void *config, struct arena *a, void *record);
void container_build(struct rt_operation *o);
void container_unmake(struct rt_operation *o);
int container_clean(struct rt_objects *all, const char *id, struct err *err);

/* ---- supervise.c ---- */
struct rt_supervisor *supervisor_of(struct rt_containers *cs);

/* ---- the entries of struct rt_containers_ops. Their contract is rt/runtime.h's ---- */
struct rt_op *container_start_call(struct rt_containers *cs, const char *id, const struct rt_call *call);
struct rt_op *container_stop_call(struct rt_containers *cs, const char *id, int64_t grace_ms,
                                  const struct rt_call *call);
struct rt_op *exec_sync_call(struct rt_containers *cs, const char *id, const struct rt_strings *command,
                             const struct rt_call *call);
struct rt_op *exec_call(struct rt_containers *cs, const struct rt_exec_request *req, const struct rt_call *call);
struct rt_op *attach_call(struct rt_containers *cs, const char *id, bool with_input, const struct rt_call *call);
bool container_is_running(struct rt_containers *cs, const char *id);
struct rt_op *port_forward_call(struct rt_containers *cs, const char *sandbox_id, uint16_t port,
                                const struct rt_call *call);
void exec_end_all(struct rt_supervisor *s); /* kills them, and says so */
