/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fiber.h - functions that wait without blocking the event loop, each on its own stack.
 *
 * An operation with several steps is one function that runs in a fiber. What only reacts to an event is a callback of
 * the loop. All fibers run on the loop's thread, one at a time, and another one runs only while this one waits. So any
 * shared state may have changed after a wait, and nothing changes between two waits.
 *
 * There is one rule for cancellation: from then on, each wait fails with -ECANCELED and starts nothing. The fiber
 * unwinds by ordinary returns. A worker's job that has begun cannot be interrupted, so its wait returns its result.
 * Steps that must not be left half done, such as a rollback, run under FIBER_UNCANCELLABLE.
 *
 * A fiber keeps the subject (base/subject.h) under which it was started. Its stack exists only while it runs.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/worker.h"

struct fiber;
typedef void (*fiber_fn)(void *user);

/* ---- for fibers and callbacks ---- */

/* The function starts later, even if the fiber is cancelled first. name is static, for logs. The caller must pass the
 * fiber to fiber_free(). */
struct fiber *fiber_start(struct loop *loop, const char *name, fiber_fn run, void *user);
/* Starts a fiber that frees itself. The result is valid until run() returns. */
struct fiber *fiber_start_detached(struct loop *loop, const char *name, fiber_fn run, void *user);
bool fiber_is_done(const struct fiber *f);
void fiber_cancel(struct fiber *f); /* Does not wait. Accepts NULL. */
/* Cancels the fiber and waits for its end, even if the caller is cancelled itself. Outside a fiber it runs the loop
 * meanwhile, so a callback may pass only a fiber that is done. Accepts and returns NULL. */
struct fiber *fiber_free(struct fiber *f);
DEFINE_CLEANUP(struct fiber *, fiber_free)
/* Ends the fiber's fiber_wait(), in this or the next round of the loop. */
void fiber_wake(struct fiber *f);
/* Runs the fiber at once, until its next wait. So it can use a result that a callback has only borrowed, or unwind
 * before its owner is freed. It does nothing if the fiber is running. */
void fiber_wake_now(struct fiber *f);

/*
 * The fibers of an owner that may be freed at any time. It starts zeroed. The owner cancels the group when it is freed,
 * so a fiber uses the owner only while it is not cancelled:
 *
 *     static void reload(void *user)
 *     {
 *         struct owner *o = user;
 *         AUTO(request_done) struct request request = { .path = xstrdup(o->path) };
 *         struct err err = ERR_INIT;
 *
 *         const int r = fiber_run_on_worker(WORKER_READ, read_file, &request, &err);
 *         if (fiber_is_cancelled())
 *             return;
 *         apply(o, r, &request);
 *     }
 */
struct fiber_group {
    struct list fibers;
};
/* Starts a fiber that frees itself, and runs it at once until its first wait. Until then, user may point to the
 * caller's stack. A first job is submitted before this returns, so worker_drain() waits for it. group may be NULL. */
void fiber_spawn(struct fiber_group *group, struct loop *loop, const char *name, fiber_fn run, void *user);
bool fiber_group_is_empty(const struct fiber_group *group);
/* Cancels the fibers and removes them from the group. Does not wait. One of them may be the caller. */
void fiber_group_cancel(struct fiber_group *group);
/* The same with fiber_wake_now(), for an owner after which the loop may not run again. */
void fiber_group_cancel_now(struct fiber_group *group);

/* ---- only for fibers ---- */

struct fiber *fiber_current(void);
struct loop *fiber_loop(void);
bool fiber_is_cancelled(void);              /* It is false under FIBER_UNCANCELLABLE. */
int fiber_check_cancelled(struct err *err); /* Returns 0, or -ECANCELED with a message. */

/* Postpones a cancellation until the end of the enclosing block. */
#define FIBER_UNCANCELLABLE                                                                        \
    __attribute__((cleanup(fiber_allow_cancellation), unused)) struct fiber *const uncancellable = \
        fiber_hold_cancellation()
struct fiber *fiber_hold_cancellation(void);
void fiber_allow_cancellation(struct fiber *const *f);

/* Waits for fiber_wake(). It may return early, so the caller checks its condition in a loop. */
int fiber_wait(void);
int fiber_sleep(int64_t ms);
/* Waits for one of the loop's events, such as LOOP_READ. -ETIMEDOUT after timeout_ms, unless that is negative. */
int fiber_wait_fd(int fd, int events, int64_t timeout_ms);
/* Waits for the end of a fiber from fiber_start(), which still needs fiber_free(). */
int fiber_join(struct fiber *f);

/* Returns the result of run(), which executes on a pool thread under the rules of base/worker.h. */
typedef int (*fiber_worker_fn)(void *user, struct err *err);
int fiber_run_on_worker(enum worker_class class_, fiber_worker_fn run, void *user, struct err *err);

/* Something that happens once and that one fiber waits for, such as the callback of a request. It starts zeroed. */
struct fiber_event {
    struct fiber *waiter;
    bool is_set;
};
void fiber_event_set(struct fiber_event *e); /* Callbacks may call it. */
int fiber_event_wait(struct fiber_event *e); /* Returns 0 if the event is set, even in a cancelled fiber. */

/* Fibers that wait for the same change. */
struct fiber_queue {
    struct list waiters;
};
void fiber_queue_init(struct fiber_queue *q);
int fiber_queue_wait(struct fiber_queue *q);      /* It may return early too. */
void fiber_queue_wake_all(struct fiber_queue *q); /* Callbacks may call it. */
