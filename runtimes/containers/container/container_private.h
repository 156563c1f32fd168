/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_private.h - a container, its record, and the manager that holds them all.
 *
 * Operations that change a container run one at a time. A stop sends its signal, and then waits for the exit without
 * blocking later operations. container_state() derives a container's state:
 *
 *   record.made   refused  started  exited    state
 *   no            -        -        -         NONE     (remains of an unfinished creation)
 *   yes           yes      -        -         CREATED until start is called, then EXITED 128 StartError
 *   yes           no       no       no        CREATED
 *   yes           no       yes      no        RUNNING, unsupervised if the supervisor has died
 *   yes           no       -        yes       EXITED
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/isolate.h"
#include "base/loop.h"
#include "base/proc.h"
#include "container/manager.h"
#include "nri/nri.h"
#include "operation/object.h"

/* The record is rewritten before each step that creates something (the bundle, the start), and after each step whose
 * result a restarted agent could not recover (the pids). A process is identified by its pid and start time. */
#define CONTAINER_RECORD_FIELDS(F)                                                                      \
    RT_RECORD_FIELDS(F)                                                                                 \
    RT_CONTAINER_FIELDS(F)                                                                              \
    F(value, const char *, cgroup_path, "cgroupPath", 0)                                                \
    F(value, const char *, method, "method", 0) /* struct rt_method; NULL in older records */           \
    F(value, const char *, runtime, "runtime", 0)                                                       \
    F(value, bool, shares_pids, "sharesPIDs", 0)                                                        \
    F(value, const char *, joins, "joins", 0)                /* older records: cgroup files for exec */ \
    F(value, int64_t, starting_wall_ns, "startingWallNs", 0) /* set just before start is called */      \
    F(value, const char *, refused, "refused", 0)            /* the runtime's create or start error */  \
    F(value, uint64_t, pid_start_ticks, "pidStartTicks", 0)                                             \
    F(value, int64_t, conmon_pid, "conmonPID", 0)                                                       \
    F(value, uint64_t, conmon_start_ticks, "conmonStartTicks", 0)                                       \
    F(value, struct json_bytes, overrides, "nriResources", 0) /* update.c: an nri_resources */          \
    F(embed, rt_strings, cdi_devices, "cdiDevices", 0)        /* Only plugins read these three. */      \
    F(value, bool, seccomp_default, "seccompDefault", 0)                                                \
    F(value, const char *, seccomp_path, "seccompPath", 0)                                              \
    F(value, bool, stop_signal_sent, "stopSignalSent", 0)                                               \
    F(value, int64_t, lost_wall_ns, "lostWallNs", 0) /* It exited while its supervisor was dead. */
JSON_STRUCT(container_record, CONTAINER_RECORD_FIELDS);
RT_RECORD_CHECK(container_record);

struct rt_container_manager {
    struct loop *loop;
    struct rt_containers containers;
    struct rt_containers_ops ops;
    struct rt_objects objects;
    struct arena *arena; /* The arena owns the strings that follow. */
    const char *run_dir, *exits_dir, *state_dir;
    const char *conmon, *oarsman_run, *supervisor_cgroup; /* supervisor_cgroup may be NULL */
    enum rt_cgroup_weights weights;
    bool oarsman_run_is_default;
    char **supervisor_v1_files; /* the v1 cgroup files that a supervisor joins before execve; may be NULL */
    char **supervisor_v2_files; /* A supervisor starts in these v2 cgroups, or is moved once its container exists. */
    struct rt_cgroups *cgroups;
    struct rt_sandboxes *sandboxes;
    struct nri *nri; /* may be NULL */
    struct rt_bundler *bundlers;
    size_t bundlers_len;
    const struct rt_container **listed; /* the last result of list() */
    size_t listed_len, listed_cap;
    struct rt_log_limit log_limit;
    int exits_fd; /* inotify; -1: it is unavailable, and exits_poll runs */
    struct loop_fd exits_watch;
    struct loop_timer exits_poll;
    rt_event_fn event_fn;
    void *event_user;
    struct list execs; /* exec.c: the running streaming execs */
    struct list kills; /* gvisor.c: the running "runsc kill" commands */
    int agent_pipe[2]; /* supervisor.c: see RT_EXEC_PIPE_AGENT; -1 until it is needed */
    int null_fd;       /* exec.c: /dev/null on a read-only mount; -1 until it is needed */
};

/* The steps that have failed and are retried, because no caller would repeat them. */
struct container_retries {
    int signal; /* 0: none */
    bool save, kill_cgroup, move_supervisor, watch, write_exit_file, report_log_error;
};

struct container {
    struct rt_object object; /* first */
    struct container_record record;
    struct rt_container_manager *s;
    const struct rt_container *seen; /* the last view that list() returned; reference-counted */
    struct arena *resources_arena;   /* It holds the strings of record.resources after an update. */
    enum nri_phase nri_phase;
    bool exited;
    int exit_code;
    int64_t finished_wall_ns;
    bool oom_killed;
    bool supervisor_lost;
    bool log_error_reported;
    bool exit_unknown;    /* The container has exited, but its exit code is lost. */
    bool start_requested; /* Start was called, so a refused container is EXITED. */
    int watch_fd;         /* pidfd of the supervisor, or of the container if the supervisor has died; -1: none */
    struct loop_fd watch;
    int init_fd; /* pidfd of the container; -1: none */
    struct {
        struct loop_fd watch; /* of init_fd */
        struct loop_timer timer;
        unsigned checks;
    } stuck;              /* stuck_supervisor.c */
    struct list for_exit; /* the operations that wait for the exit */
    struct loop_timer kill_timer;
    int64_t kill_at_ms; /* the time of the SIGKILL on the boot clock; 0: no stop is in progress */
    struct container_retries retries;
    struct loop_timer retry_timer;
    struct list jobs; /* container.c: the background jobs that are in progress */
};

/* ---- supervisor.c: one command of the OCI runtime, called without a supervisor ---- */
struct runtime_command;
/* err is set if the command could not be run, timed out or failed. It holds the runtime's own message. */
typedef void (*runtime_command_fn)(struct runtime_command *c, const struct err *err);
struct runtime_command {
    struct proc proc;
    runtime_command_fn fn;
    const char *verb;
};
/* Builds the command line from the runtime, its options, the verb and args, which may be NULL. The caller owns it.
 * Pure. */
char **runtime_command_line(const struct rt_container_manager *s, const char *runtime, const char *verb,
                            const char *const *args);
/* args is NULL-terminated and follows the verb. fn is not called if this returns an error. */
int runtime_command_start(struct runtime_command *c, const struct rt_container_manager *s, const char *runtime,
                          const char *verb, const char *const *args, runtime_command_fn fn, struct err *err);
/* Returns 1 if the runtime reports the container as started or exited, 0 if it does not, and an error if it could not
 * be queried. Blocking. */
int runtime_command_has_started(const struct rt_container_manager *s, const char *runtime, const char *id);
/* Extracts the message from the last line of a runtime's log, without fields such as "time=" and "level=". It changes
 * text, and the result points into it. Pure. */
const char *runtime_command_message(char *text);
/* Copies the runtime's error into the arena, and adds the program's name if it is missing. program may be NULL.
 * Pure. */
const char *runtime_command_refusal(struct arena *a, const char *program, const char *message);

enum { SIGNAL_NAME_BYTES = 24 };
/* Prints a signal in the API's spelling, such as "SIGRTMIN+3". Returns -EINVAL if it is unknown. Pure. */
int signal_name_print(int signum, char ret[SIGNAL_NAME_BYTES]);

/* ---- supervisor.c ---- */
/*
 * A supervisor forks. The spawned process writes its child's pid to DIR/conmon.pid and exits. The child creates the
 * container, and writes one line of JSON to the descriptor in _OCI_SYNCPIPE: the pid of the init process, or -1 and the
 * runtime's error.
 *
 * oarsman-run first waits for one byte on _OCI_STARTPIPE, and exits if none comes. It can therefore be spawned while
 * the bundle is still being written.
 */
struct supervisor_launch;
struct supervisor_result {
    int64_t pid;         /* the container's pid; -1: the runtime refused it */
    const char *message; /* the runtime's error if pid is -1 */
    pid_t conmon_pid;    /* 0: the supervisor has already exited */
    bool in_cgroup;      /* The supervisor is in its v2 cgroup already. */
};
/* Exactly one of result and err is set. Both are borrowed. */
typedef void (*supervisor_fn)(struct supervisor_launch *l, const struct supervisor_result *result,
                              const struct err *err);
struct supervisor_launch {
    struct proc proc;
    struct loop_fd sync;
    struct loop_timer deadline;
    int sync_fd;
    struct buf line;
    bool waits, exited, responded;
    struct proc_exit exit;
    char *pid_path; /* NULL: nothing is spawned */
    supervisor_fn fn;
};
/* program: the absolute path of the supervisor of the bundle's method. */
int supervisor_spawn(struct supervisor_launch *l, const struct container *c, const struct rt_bundle *b,
                     const char *program, struct err *err);
/* Call this when the bundle is complete. After an error, l has been released and fn is not called. */
int supervisor_proceed(struct supervisor_launch *l, supervisor_fn fn, struct err *err);
/* Releases l instead of proceeding. It does nothing if no supervisor was spawned. */
void supervisor_launch_done(struct supervisor_launch *l);
/* Writes the request to DIR/ctl without blocking. Returns -ENXIO if no supervisor is reading. */
int supervisor_reopen_log(const char *dir, struct err *err);
/* Gives a running oarsman-run the current limit, which may have changed since the container was created. */
void supervisor_send_log_limit(const struct container *c);
/* Sends the read end of a command's output pipe to the supervisor (rt/exec_pipes.h), without blocking. After a failure,
 * only the agent has the pipe. fd is borrowed, and may be -1. */
void supervisor_share_pipe(const struct container *c, int fd);

/* ---- operations ---- */

struct container_operation {
    struct rt_operation op; /* first */
    struct runtime_command command;
    struct supervisor_launch launch;
    /* create */
    struct rt_bundle bundle;
    struct rt_sandbox_limits pod_limits;
    const struct rt_bundler *bundler; /* the backend that has accepted the container */
    const char *supervisor;           /* absolute path */
    const char *attached;             /* the output of the bundler's attach() */
    /* create, remove */
    struct isolated child; /* for external mounts, and for relabelling */
    rt_operation_fn after_child;
    /* remove */
    struct err command_err;
    unsigned pending; /* the number of parallel steps that have not finished */
    /* start */
    bool begun_before; /* An earlier agent has called start, which may still be running. */
    int has_started;   /* the result of runtime_command_has_started() */
    struct {           /* RT_START_SOCKET */
        int fd;
        struct loop_fd watch;
    } start_socket;
    /* stop */
    int64_t grace_ms;
    /* update, stats */
    struct rt_resources resources;
    struct rt_container_stats stats;
    const char *gvisor_cgroup;
    struct {
        rt_operation_fn next;
        const struct nri_merge *result;     /* create */
        const struct nri_resources *update; /* a plugin's; NULL: the update is the agent's */
        struct nri_resources overrides;     /* after the update */
    } nri;
};

/* ---- plugins.c, adjust.c: NRI. All arenas are unbounded ---- */
/* ret_text may be NULL. */
int container_read_spec(const struct container *c, struct arena *a, struct json_raw *ret_text,
                        struct nri_container *ret, struct err *err);
/* Describes the container and its pod. After an error, only the contents of config.json are missing. */
int container_fill_event(const struct container *c, struct nri_event *e, struct err *err);
void container_notify_plugins(struct container *c, enum nri_event_type type); /* A stop is sent once. */
/* These call next() with the result in the operation's err, and do so at once if there are no plugins. */
void container_announce_start(struct rt_operation *o, rt_operation_fn next);
void container_announce_removal(struct container_operation *o, rt_operation_fn next);
void container_adjust(struct container_operation *o, rt_operation_fn next);

/* ---- update.c ---- */
struct rt_op *container_update_call(struct rt_containers *cs, const char *id, const struct rt_resources *r,
                                    const struct rt_call *call);
void container_override_call(void *manager, const char *id, const struct nri_resources *r, const struct rt_call *call);
struct nri_resources container_overrides(const struct container *c, struct arena *arena);
/* Copies the overrides and the strings of record.resources into the record. */
void container_record_resources(struct container *c, const struct nri_resources *overrides);
/* Worker: applies the overrides to a new container's cgroup, or completes spec for the runtime that creates it. */
int container_prepare_overrides(const struct container *c, const struct nri_resources *overrides,
                                struct nri_resources *spec, struct arena *arena, struct err *err);

/* ---- external.c ---- */
/* Runs the bundler's attach() and finish() if the container has external mounts, and then calls next(). */
void container_attach_external(struct container_operation *o, rt_operation_fn next);
/* Unmounts the volumes in the bundle, and then calls next(). A failure ends the removal instead. */
void container_release_external(struct container_operation *o, rt_operation_fn next);

/* ---- container.c ---- */
extern const struct rt_kind container_kind;
enum rt_container_state container_state(const struct container *c);  /* Pure */
bool container_is_alive(const struct container *c);                  /* It was created and has not exited. Pure. */
struct rt_container container_show(const struct container *c);       /* The strings are borrowed from c. */
const struct rt_method *container_method(const struct container *c); /* Pure */
/* Calls next() when the container has exited. */
void container_wait_for_exit(struct rt_operation *o, rt_operation_fn next);
/* Sends a signal to the init process. Returns -ESRCH if it has exited. */
int container_signal(const struct container *c, int signum);
void container_kill(struct container *c); /* Sends SIGKILL immediately, and retries that until it succeeds. */
/* Runs the steps in c->retries after a pause. */
void container_retry_later(struct container *c);
void container_save(struct container *c); /* Writes the record, and retries that until it succeeds. */
/* Gives the pipes among the standard streams of process pid to the container's user, so that it can open /dev/stderr.
 * This is needed only in a user namespace; elsewhere the runtime does it. */
void container_chown_pipes(const struct container *c, pid_t pid);
/* Kills all remaining processes of the container's cgroup, on a worker. */
void container_kill_cgroup(struct container *c);
struct rt_op *container_once_awake(struct rt_op *op);     /* Makes a new operation wake the pod first. Returns op. */
void container_update_sandbox(const struct container *c); /* after container_is_alive() has changed */
void container_move_supervisor(struct container *c);      /* Moves the supervisor into its v2 cgroup, on a worker. */

/* ---- manager.c: detects the exit of a container or of its supervisor ---- */
void exits_watch(struct rt_container_manager *s);
void exits_unwatch(struct rt_container_manager *s);
/* Watches the supervisor of a created container, and handles an exit that has already happened. quiet suppresses
 * events. */
void exits_watch_container(struct container *c, bool quiet);
void exits_unwatch_container(struct container *c);
/* Reads exits/ID into c. Returns PATH_PRESENT, PATH_ABSENT or an error. */
int exits_collect(struct container *c);
void exits_write_file(struct container *c);       /* Stores an exit code that the supervisor has failed to store. */
void exits_report_log_error(struct container *c); /* Reports the supervisor's log error, if there is one. */
void exits_take_over(struct container *c, int exit_code); /* Reports an exit in the supervisor's place. */

/* ---- stuck_supervisor.c ---- */
void stuck_supervisor_init(struct container *c);
int stuck_supervisor_watch(struct container *c); /* watch_fd must be the supervisor's pidfd until the next function. */
void stuck_supervisor_unwatch(struct container *c);

/* ---- create.c, remove.c: the callbacks that struct rt_kind documents ---- */
const void *container_copy_config(struct arena *a, const void *config);
void container_describe(struct rt_objects *all, const void *config, struct arena *a, void *record);
void container_build(struct rt_operation *o);
void container_destroy(struct rt_operation *o);
int container_clean(struct rt_objects *all, const char *id, struct err *err);

/* ---- manager.c ---- */
struct rt_container_manager *manager_of(struct rt_containers *cs);
bool container_refuse_unless_alive(struct rt_operation *o); /* Returns true if it has ended the operation. */

/* ---- the entries of struct rt_containers_ops, which rt/runtime.h documents ---- */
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
void exec_end_all(struct rt_container_manager *s); /* Kills all streaming execs, and reports their end. */

/* ---- gvisor.c ---- */
bool container_is_in_gvisor(const struct container *c); /* c may be NULL. Pure. */
/* Requests the start, and calls next() once it has a result, unless this returns an error. */
int gvisor_start(struct container_operation *o, rt_operation_fn next);
/* Returns 1 after a successful start. Otherwise it sets err, and returns 0, or an error if the result is unknown. */
int gvisor_has_started(const struct container *c, struct err *err);
/* Kills a process, by its pid in the sandbox, or all processes of the container (0), in the background. */
int gvisor_kill(const struct container *c, int64_t pid);
void gvisor_abandon_kills(struct rt_container_manager *s);
int gvisor_remove_state(const struct container *c, struct err *err); /* for any container. Blocking. */
/* Confines the sandbox to the union of its containers' cpusets, and calls next(). An error is left in o. */
void gvisor_pin(struct rt_operation *o, rt_operation_fn next);
void gvisor_release_cpus(struct container *c);             /* for any container that has exited */
void gvisor_report_ignored(struct container_operation *o); /* during a creation, once pod_limits is set */
struct rt_container_usage gvisor_usage(struct rt_containers *cs, const char *id);

struct gvisor_forward;
/* The callback owns fd, a non-blocking socket. It is -1 if err is set. */
typedef void (*gvisor_forward_fn)(struct gvisor_forward *f, int fd, const struct err *err);
struct gvisor_forward {
    struct runtime_command command;
    int dir_fd, listen_fd;
    char name[48];
    gvisor_forward_fn fn;
};
/* Connects to a port on the sandbox's own localhost. fn is called once, possibly from within. */
void gvisor_forward(struct gvisor_forward *f, const struct rt_container_manager *s,
                    const struct rt_sandbox_place *sandbox, uint16_t port, gvisor_forward_fn fn);

/* ---- relabel.c ---- */

/* Calls next() at once if the container has no SELinux labels. An error is left in the operation. */
void container_relabel(struct container_operation *o, rt_operation_fn next);
