/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fake.h - a runtime in memory: the whole contract of rt/runtime.h without a process, a file or a
 * mount.
 *
 * All waiting is a loop timer and all time comes from base/clock.h, so that under a simulator's
 * loop and clock it runs in virtual time. Nothing is random: a behaviour is scripted for an image,
 * or for one container of one pod, and the same script gives the same run.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "rt/runtime.h"

struct loop;
struct rt_fake;

/* What an image does when it is pulled and run. All zero: pulled at once, runs until stopped, ends
 * on SIGTERM at once with 143 (a program without a handler). */
struct rt_fake_script {
    /* pull */
    bool present;             /* on the node without a pull */
    int64_t pull_ms;          /* how long a pull takes */
    int pull_failures;        /* this many pulls fail before one succeeds; -1: all */
    const char *pull_reason;  /* "ErrImagePull", …; NULL: that */
    const char *pull_message; /* NULL: "not found" */
    uint64_t size_bytes;      /* 0: 1 MiB */
    bool has_uid;
    int64_t uid;
    const char *username;
    const char *artifact_type;
    /* create and start */
    int64_t create_ms, start_ms;
    int create_failures, start_failures; /* as pull_failures */
    const char *failure_message;         /* of create and start; NULL: "scripted failure" */
    /* run */
    bool exits; /* ends on its own after run_ms */
    int64_t run_ms;
    int exit_code;
    bool oom;               /* ends by the kernel's out-of-memory killer: 137, OOMKilled */
    int runs_before_steady; /* exits (or oom) holds for the first n runs, later ones run on; 0: for
                               all */
    bool ignores_stop;      /* only SIGKILL ends it */
    int64_t stop_ms;        /* time from the stop signal to the end */
    int stop_exit_code;     /* 0 as given, with exits_zero_on_stop; else 0 means 143 */
    bool exits_zero_on_stop;
    struct rt_container_stats stats; /* what stats() tells while it runs */
    /* exec */
    int64_t exec_ms; /* how long a command runs */
    int exec_exit_code;
    const char *exec_output; /* on its stdout; at most 4096 bytes; NULL: nothing */
};

int rt_fake_new(struct loop *loop, struct rt_fake **ret, struct err *err); /* caller owns */
struct rt_fake *rt_fake_free(struct rt_fake *f); /* ends all operations without done(). NULL */
DEFINE_CLEANUP(struct rt_fake *, rt_fake_free)
struct rt_runtime *rt_fake_runtime(struct rt_fake *f); /* borrowed until rt_fake_free(); its free() does nothing */

/* Strings are copied. Images without a script do not exist: a pull fails with ErrImagePull, "not
 * found". */
void rt_fake_script(struct rt_fake *f, const char *image, const struct rt_fake_script *script);
/* For one container only: run, create and start parts; wins over the image's. name:
 * "namespace/pod/container". */
void rt_fake_script_container(struct rt_fake *f, const char *name, const struct rt_fake_script *script);

/* Faults of the node, in effect until changed. */
struct rt_fake_faults {
    int64_t latency_ms;   /* between the effect of an operation and its done() */
    bool hangs;           /* operations never end but by deadline or cancel */
    int sandbox_failures; /* this many sandbox creations fail; -1: all */
    const char *sandbox_message;
    const char *runtime_down; /* not NULL: health says so, every operation fails with it */
    const char *network_down; /* not NULL: health says so, creation of a sandbox with a network of
                                 its own fails */
};
void rt_fake_faults(struct rt_fake *f, const struct rt_fake_faults *faults);

/* Things that happen by themselves. -ENOENT: no such container or sandbox. */
int rt_fake_lose_supervisor(struct rt_fake *f, const char *container_id); /* state UNKNOWN, event SUPERVISOR_LOST */
int rt_fake_break_sandbox(struct rt_fake *f, const char *sandbox_id);     /* NOTREADY, its containers end with 137 */
/* For these two, the sandbox must exist. The first delivers a request. */
void rt_fake_traffic(struct rt_fake *f, const char *sandbox_id, const char *source, uint16_t port);
void rt_fake_set_connected(struct rt_fake *f, const char *sandbox_id, bool has_connection);
/* The machine restarts: containers end with 255 and no event, sandboxes are NOTREADY, operations
 * are dropped. */
void rt_fake_reboot(struct rt_fake *f);
/* The same for a runtime with its records on a tmpfs: no container or sandbox is listed afterwards. */
void rt_fake_power_cut(struct rt_fake *f);
/* The agent is killed: operations under way are dropped without done(), events go nowhere until
 * set_events(). What runs, runs on. An operation takes effect first and is reported
 * faults.latency_ms later: a drop in between leaves the effect, as a real kill would. */
void rt_fake_agent_restart(struct rt_fake *f);

/*
 * Chance, for whoever simulates it: what becomes of each operation is asked when it is begun, and what has really
 * happened is said when it happens, whatever the caller of the operation is told of it.
 */
enum rt_fake_call {
    RT_FAKE_IMAGE_PULL,
    RT_FAKE_IMAGE_STATUS,
    RT_FAKE_IMAGE_LIST,
    RT_FAKE_IMAGE_REMOVE,
    RT_FAKE_IMAGE_MOUNT,
    RT_FAKE_SANDBOX_CREATE,
    RT_FAKE_SANDBOX_STOP,
    RT_FAKE_SANDBOX_REMOVE,
    RT_FAKE_CREATE,
    RT_FAKE_START,
    RT_FAKE_STOP,
    RT_FAKE_REMOVE,
    RT_FAKE_UPDATE,
    RT_FAKE_REOPEN_LOG,
    RT_FAKE_STATS,
    RT_FAKE_EXEC,
    RT_FAKE_SLEEP,
    RT_FAKE_CALL_NR,
};
struct rt_fake_fate {            /* all zero: it goes as it should */
    int64_t before_ms, after_ms; /* more time until the effect, and until the answer */
    bool hangs;                  /* no effect; it ends by its deadline, by cancel or after two minutes */
    bool fails;                  /* no effect, and an error */
    bool lies;                   /* an error, although it has taken effect */
    bool kills;                  /* killed() is called when it has taken effect, and nothing is answered */
};
enum rt_fake_fact_kind {
    RT_FAKE_SANDBOX_MADE,
    RT_FAKE_SANDBOX_ENDED, /* it is not ready any more */
    RT_FAKE_SANDBOX_GONE,
    RT_FAKE_CREATED,
    RT_FAKE_START_ASKED, /* somebody wants it to run; it may take a while */
    RT_FAKE_STARTED,
    RT_FAKE_STOP_ASKED,
    RT_FAKE_SIGNALLED, /* a stop with grace_ms has reached it while it ran */
    RT_FAKE_ENDED,
    RT_FAKE_GONE,
};
struct rt_fake_fact {
    enum rt_fake_fact_kind kind;
    const struct rt_sandbox *sandbox;     /* NULL: it has gone before its container */
    const struct rt_container *container; /* NULL: the fact is about the sandbox */
    int64_t grace_ms;
    bool asked; /* of an end: somebody had asked for it */
};
struct rt_fake_watcher {
    struct rt_fake_fate (*fate)(void *user, enum rt_fake_call call);
    void (*killed)(void *user);
    void (*fact)(void *user, const struct rt_fake_fact *fact);
    void *user;
};
void rt_fake_watch(struct rt_fake *f, const struct rt_fake_watcher *watcher); /* copied */

/* What was asked for, in order, for tests: "pull busybox", "sandbox.create default/web#0", "start
 * web/app#0" … Borrowed; NULL past the end. After 100,000 lines nothing more is noted until it is
 * cleared. */
const char *rt_fake_journal(const struct rt_fake *f, size_t i);
void rt_fake_journal_clear(struct rt_fake *f);
struct rt_fake_counts {
    size_t sandboxes, containers, running, images, operations;
    size_t ran_twice; /* starts of a container while one of the same sandbox and name ran: must stay
                         0 */
};
struct rt_fake_counts rt_fake_counts(const struct rt_fake *f);
/* What a group that pods lie in was given; all 0: nothing. */
struct rt_resources rt_fake_parent(const struct rt_fake *f, const char *cgroup);
/* Sandboxes and containers of one pod; with running_only its running containers alone. */
size_t rt_fake_count_pod(const struct rt_fake *f, const char *uid, bool running_only);
