/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_private.h - a container, its record, and the manager that holds them all.
 *
 * Operations that change a container run one at a time. A stop sends its signal, and then waits for the exit without
 * blocking later operations. Functions that are marked "Fiber" wait. container_state() derives a container's state:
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
#include "base/fiber_child.h"
#include "base/loop.h"
#include "base/proc.h"
#include "container/manager.h"
#include "nri/nri.h"
#include "operation/object.h"

/* The record is rewritten before each step that creates something (the bundle, the start), and after each step whose
 * result a restarted agent could not recover (the pids). A process is identified by its pid and start time. */
#define CONTAINER_RECORD_FIELDS(F)                                                                     \
    RT_RECORD_FIELDS(F)                                                                                \
    RT_CONTAINER_FIELDS(F)                                                                             \
    F(value, const char *, cgroup_path, "cgroupPath", 0)                                               \
    F(value, const char *, method, "method", 0) /* struct rt_method; NULL in older records */          \
    F(value, const char *, runtime, "runtime", 0)                                                      \
    F(value, bool, shares_pids, "sharesPIDs", 0)                                                       \
    F(value, int64_t, starting_wall_ns, "startingWallNs", 0) /* set just before start is called */     \
    F(value, const char *, refused, "refused", 0)            /* the runtime's create or start error */ \
    F(value, uint64_t, pid_start_ticks, "pidStartTicks", 0)                                            \
    F(value, int64_t, conmon_pid, "conmonPID", 0)                                                      \
    F(value, uint64_t, conmon_start_ticks, "conmonStartTicks", 0)                                      \
    F(value, struct json_bytes, overrides, "nriResources", 0) /* update.c: an nri_resources */         \
    F(embed, rt_strings, cdi_devices, "cdiDevices", 0)        /* Only plugins read these three. */     \
    F(value, bool, seccomp_default, "seccompDefault", 0)                                               \
    F(value, const char *, seccomp_path, "seccompPath", 0)                                             \
    F(value, bool, stop_signal_sent, "stopSignalSent", 0)                                              \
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
    } stuck; /* stuck_supervisor.c */
    struct fiber_queue exit_waiters;
    struct loop_timer kill_timer;
    int64_t kill_at_ms; /* the time of the SIGKILL on the boot clock; 0: no stop is in progress */
    struct container_retries retries;
    struct loop_timer retry_timer;
    struct list jobs; /* container.c: the background jobs that are in progress */
};

/* ---- supervisor.c: one command of the OCI runtime, called without a supervisor ---- */
struct runtime_command { /* It starts zeroed. */
    struct fiber_child child;
    const char *verb;
};
/* Builds the command line from the runtime, its options, the verb and args, which may be NULL. The caller owns it.
 * Pure. */
char **runtime_command_line(const struct rt_container_manager *s, const char *runtime, const char *verb,
                            const char *const *args);
/* Fiber. args is NULL-terminated and follows the verb. An error means that the command was not run. */
int runtime_command_start(struct runtime_command *c, const struct rt_container_manager *s, const char *runtime,
                          const char *verb, const char *const *args, struct err *err);
/* Fiber. Returns -ETIMEDOUT, or -EIO with the runtime's own message if the command has failed. */
int runtime_command_wait(struct runtime_command *c, struct err *err);
void runtime_command_done(struct runtime_command *c); /* Kills the command if it still runs. */
DEFINE_CLEANUP_DONE(struct runtime_command, runtime_command_done)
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
struct supervisor_result {
    int64_t pid;      /* the container's pid; -1: the runtime refused it */
    char *message;    /* the runtime's error if pid is -1 */
    pid_t conmon_pid; /* 0: the supervisor has already exited */
    bool in_cgroup;   /* The supervisor is in its v2 cgroup already. */
};
struct supervisor_launch { /* It starts zeroed. */
    bool is_spawned;
    bool has_start_pipe;
    struct fiber_child child;
    int sync_fd;
    struct loop_timer deadline;
    struct supervisor_result result; /* after supervisor_proceed() */
};
/* Fiber. program: the absolute path of the supervisor of the bundle's method. */
int supervisor_spawn(struct supervisor_launch *l, const struct container *c, const struct rt_bundle *b,
                     const char *program, struct err *err);
/* Fiber: lets the supervisor create the container from the complete bundle, and waits for the result. */
int supervisor_proceed(struct supervisor_launch *l, const struct container *c, struct err *err);
void supervisor_launch_done(struct supervisor_launch *l); /* Kills a supervisor that has not forked yet. */
/* Writes the request to DIR/ctl without blocking. Returns -ENXIO if no supervisor is reading. */
int supervisor_reopen_log(const char *dir, struct err *err);
/* Gives a running oarsman-run the current limit, which may have changed since the container was created. */
void supervisor_send_log_limit(const struct container *c);
/* Sends the read end of a command's output pipe to the supervisor (rt/exec_pipes.h), without blocking. After a failure,
 * only the agent has the pipe. fd is borrowed, and may be -1. */
void supervisor_share_pipe(const struct container *c, int fd);

/* ---- create.c ---- */

/* What the steps of a creation share. It is on the fiber's stack. */
struct container_creation {
    struct container *container;
    const struct rt_container_config *config;
    struct rt_task *task;
    struct arena *arena;
    struct rt_bundle bundle;
    const struct rt_bundler *bundler; /* the backend that holds data in the bundle; NULL: none does */
    struct fiber_event ready;         /* the end of the bundler's await() */
    struct err ready_err;
    struct rt_sandbox_limits pod_limits;
    const char *supervisor; /* absolute path */
    struct supervisor_launch launch;
};

/* ---- plugins.c, adjust.c: NRI. All arenas are unbounded ---- */
/* ret_text may be NULL. */
int container_read_spec(const struct container *c, struct arena *a, struct oci_config *ret_config,
                        struct nri_container *ret, struct err *err);
/* Describes the container and its pod. After an error, only the contents of config.json are missing. */
int container_fill_event(const struct container *c, struct nri_event *e, struct err *err);
void container_notify_plugins(struct container *c, enum nri_event_type type); /* A stop is sent once. */
/* Fiber: these wait for the plugins, if there are any. */
int container_announce_start(const struct container *c, struct err *err);
int container_announce_removal(struct container *c, struct err *err);
int container_adjust(struct container_creation *creation, struct err *err);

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

/* ---- external.c, relabel.c: steps of a fiber, which do nothing for most containers ---- */
/* Runs the bundler's attach() and finish() if the container has external mounts. */
int container_attach_external(struct container_creation *creation, struct err *err);
int container_release_external(struct container *c, struct err *err);        /* Unmounts the volumes in the bundle. */
int container_relabel(struct container_creation *creation, struct err *err); /* if it has SELinux labels */

/* ---- container.c ---- */
extern const struct rt_kind container_kind;
enum rt_container_state container_state(const struct container *c);  /* Pure */
bool container_is_alive(const struct container *c);                  /* It was created and has not exited. Pure. */
struct rt_container container_show(const struct container *c);       /* The strings are borrowed from c. */
const struct rt_method *container_method(const struct container *c); /* Pure */
int container_wait_for_exit(struct container *c, struct err *err);   /* Fiber */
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
struct rt_op *container_once_awake(struct rt_operation *o); /* Makes a new operation wake the pod first. */
void container_update_sandbox(const struct container *c);   /* after container_is_alive() has changed */
void container_move_supervisor(struct container *c);        /* Moves the supervisor into its v2 cgroup, on a worker. */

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

/* ---- config.c, create.c, remove.c: the functions that struct rt_kind documents ---- */
const void *container_copy_config(struct arena *a, const void *config);
void container_describe(struct rt_objects *all, const void *config, struct arena *a, void *record);
int rt_container_create(void *object, const void *config, struct rt_operation *o, struct err *err);
int rt_container_destroy(void *object, struct err *err);
int container_clean(struct rt_objects *all, const char *id, struct err *err);

/* ---- manager.c ---- */
struct rt_container_manager *manager_of(struct rt_containers *cs);
int container_check_alive(const struct container *c, struct err *err); /* c may be NULL. */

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
bool container_is_in_gvisor(const struct container *c);       /* c may be NULL. Pure. */
int gvisor_start(const struct container *c, struct err *err); /* Fiber. gvisor_has_started() has the result. */
/* Returns 1 after a successful start. Otherwise it sets err, and returns 0, or an error if the result is unknown. */
int gvisor_has_started(const struct container *c, struct err *err);
/* Kills a process, by its pid in the sandbox, or all processes of the container (0), in the background. */
int gvisor_kill(const struct container *c, int64_t pid);
void gvisor_abandon_kills(struct rt_container_manager *s);
int gvisor_remove_state(const struct container *c, struct err *err); /* for any container. Blocking. */
/* Fiber: confines the sandbox to the union of its containers' cpusets. */
int gvisor_pin(const struct container *c, struct err *err);
void gvisor_release_cpus(struct container *c); /* for any container that has exited */
void gvisor_report_ignored(struct rt_bundle *b, const struct rt_resources *pod_limits);
struct rt_container_usage gvisor_usage(struct rt_containers *cs, const char *id);
/* Fiber: returns a non-blocking socket that is connected to a port on the sandbox's own localhost. */
int gvisor_forward(const struct rt_container_manager *s, const struct rt_sandbox_place *sandbox, uint16_t port,
                   struct err *err);
