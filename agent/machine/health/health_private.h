/* SPDX-License-Identifier: Apache-2.0 */
/* health_private.h - what the files of health/ share. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/loop.h"
#include "base/worker_sample.h"
#include "blockers.h"
#include "health/health.h"

/* ---- stall.c: the decisions, which are pure ---- */

struct pool_progress { /* It starts zeroed. */
    struct worker_sample last;
    int64_t blocked_ms;    /* for how long all threads have been busy without using the CPU */
    int64_t unfinished_ms; /* for how long all threads have been busy without finishing a job */
};
enum pool_state { POOL_HEALTHY, POOL_BLOCKED, POOL_ENDLESS };
enum { POOL_ENDLESS_TIMEOUTS = 30 }; /* Jobs that use the CPU get this many timeouts. */

/* The time between two samples. Time is counted in samples, so a stopped process or a suspend causes no stall. */
int64_t stall_interval_ms(int64_t timeout_ms);
/* Takes the next sample of a pool. */
enum pool_state pool_progress_update(struct pool_progress *p, const struct worker_sample *now, int64_t timeout_ms);

struct loop_progress { /* It starts zeroed. */
    uint64_t beats;
    int64_t silent_ms;
};
/* Takes the next sample of the loop's heartbeat counter. Returns whether the loop is blocked. */
bool loop_progress_update(struct loop_progress *p, uint64_t beats, int64_t timeout_ms);

/* ---- monitor.c: the thread that watches the loop ---- */

struct loop_monitor;
/* Call it on the watched loop. */
int loop_monitor_new(const struct loop *watched, const struct health_opts *opts, struct blocker_limits limits,
                     struct loop_monitor **ret, struct err *err);
struct loop_monitor *loop_monitor_free(struct loop_monitor *m);
void loop_monitor_beat(struct loop_monitor *m);
/* Returns " in the kernel function NAME" if the thread of this process sleeps, or "". The caller frees. */
char *thread_wait_location(pid_t thread_id);

/* ---- watchdog.c: systemd's notification socket ---- */

/* Returns 0 and the time between two notifications, which is 0 if no watchdog is set for this process. Pure. */
int watchdog_interval(const char *usec, const char *watchdog_pid, pid_t pid, int64_t *ret_ms, struct err *err);
