/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task.h - an operation of a backend: waits for its turn, reports once, and may outlive its report.
 *
 *   rt_task_start() ─▶ waits ─▶ run(), in its turn ─▶ … steps … ─▶ rt_task_end(): reports, gives the turn on, free()
 *                        └─ cancelled, or too late: ends like this, and nothing has been done
 *
 * What has begun (a mount, a child process) cannot be torn off in the middle, so a cancel or a deadline then ends only
 * the caller's waiting: done() is called with -ECANCELED or -ETIMEDOUT at once, while the steps under way go on to
 * their natural end and leave the thing in a known state.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/fair_queue.h"
#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"
#include "rt/backend.h"
#include "rt/runtime.h"

/* Operations on a thing take turns on its lane, in order of arrival. */
struct rt_lane {
    unsigned width;      /* turns at the same time */
    unsigned taken;      /* of them */
    unsigned users;      /* tasks that wait, have a turn, or have given it on and are not at their end yet */
    struct list waiting; /* struct rt_task.node */
    void (*unused)(struct rt_lane *lane); /* the last user has gone: may free it. NULL: nothing to do */
    struct fair_queue *shares;            /* If it is set, it replaces the waiting list. */
};
void rt_lane_init(struct rt_lane *lane, unsigned width, void (*unused)(struct rt_lane *lane));
/* Initializes a lane for all pods, and its queue. One pod gets at most half of the turns and one tenant three quarters,
 * rounded up. A width of 0 means no limit. */
void rt_lane_init_shared(struct rt_lane *lane, struct fair_queue *shares, unsigned width);

struct rt_task;
typedef void (*rt_task_fn)(struct rt_task *t);
/* Runs in the task's fiber. The task reports err and ends when this returns. */
typedef int (*rt_task_body_fn)(struct rt_task *t, struct err *err);

struct rt_task {
    struct rt_op op; /* first: what rt_op_cancel() gets */
    struct rt_call call;
    uint64_t subject; /* under which the task was created, and under which it reports */
    int64_t bound_ms; /* It is 0 if the call has a deadline of its own. */
    struct loop_timer deadline;
    struct loop_defer cancelled, later;
    struct rt_lane *lane; /* NULL: none */
    struct list node;     /* in lane->waiting; from its turn on the owner's */
    bool is_queued, begun, has_turn, reported;
    rt_task_fn run, step;
    rt_task_body_fn body;
    struct fiber *fiber; /* NULL until the body begins */
    rt_task_fn free;
    rt_task_fn early; /* after an early report, which ended nothing: what only waits may stop. NULL: nothing does */
    bool (*is_ready)(struct rt_task *t); /* see rt_op_when_ready() */
    struct loop_timer ready_timer;
    int ready_pause_ms;
    int hold_fd; /* is_ready() may leave a lock here, which is closed at the end. */
};

/* bound_ms: the deadline when the call has none; 0: none. free_fn releases the owner, in rt_task_end(). Returns what
 * the backend gives to its caller. */
struct rt_op *rt_task_init(struct rt_task *t, struct loop *loop, const struct rt_call *call, int64_t bound_ms,
                           rt_task_fn free_fn);
/* Runs body() in its turn. If lane is NULL, that is in the next round. An early report cancels the fiber. */
void rt_task_run(struct rt_task *t, struct rt_lane *lane, rt_task_body_fn body);
/* Runs it without a turn, beside the others: for operations that only read. The lane is in use until the end. */
void rt_task_run_beside(struct rt_task *t, struct rt_lane *lane, rt_task_body_fn body);
/* A body that has a result passes it to done() with this, unless the task has reported early. It returns 0. */
int rt_task_succeed(struct rt_task *t, const void *result);
/* run() comes on the loop in its turn, never from within. lane NULL: in the next round. */
void rt_task_start(struct rt_task *t, struct rt_lane *lane, rt_task_fn run);
/* Without a turn, beside the others: for operations that only read. The lane is in use until the end. */
void rt_task_start_beside(struct rt_task *t, struct rt_lane *lane, rt_task_fn run);
/* A task that has just been started keeps its turn, but does not run, until is_ready() returns true. Returns op. */
struct rt_op *rt_op_when_ready(struct rt_op *op, bool (*is_ready)(struct rt_task *t));
/* Suspends the bound while the task waits for work that has its own time limit. The caller's deadline still applies,
 * and its error names the activity. The bound starts from the beginning when the wait ends. */
void rt_task_wait_begin(struct rt_task *t, const char *activity);
void rt_task_wait_end(struct rt_task *t);
/* step() comes in this round or the next, never from within. */
void rt_task_later(struct rt_task *t, rt_task_fn step);
void rt_task_give_turn(struct rt_task *t); /* to the next, before the end: what follows must not change the thing */
/* A body leaves its lane, if it has one, and waits for a turn on another. t->node must be unused. */
int rt_task_change_lane(struct rt_task *t, struct rt_lane *lane, struct err *err);
/* Calls done() unless that has happened, and frees. err NULL or empty: success; err and result may be the owner's. */
void rt_task_end(struct rt_task *t, const struct err *err, const void *result);
