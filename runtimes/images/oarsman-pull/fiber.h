/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fiber.h - functions that wait without blocking the event loop, each on its own stack.
 *
 * All fibers run on the loop's thread, one at a time. Another one runs only while this one waits, so shared state needs
 * a lock only if it must stay as it is across a wait.
 *
 * Cancellation unwinds a fiber by ordinary returns: from then on, each of its waits fails with -ECANCELED.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/list.h"
#include "base/loop.h"

struct fiber;

/* The function starts later. The caller must pass the fiber to fiber_free(). */
struct fiber *fiber_start(struct loop *loop, void (*run)(void *user), void *user);
bool fiber_is_done(const struct fiber *f);
/* Cancels the fiber and waits for its end, even if the caller is cancelled itself. Outside a fiber, f must be done.
 * Accepts and returns NULL. */
struct fiber *fiber_free(struct fiber *f);
/* Ends a fiber's wait, in this or the next round of the loop. Callbacks may call it. */
void fiber_wake(struct fiber *f);

/* ---- only for fibers ---- */

struct fiber *fiber_current(void);
bool fiber_is_cancelled(void);
/* Waits for fiber_wake(). It may return early, so the caller checks its condition in a loop. */
int fiber_wait(void);
int fiber_sleep(int64_t ms);
/* Waits for LOOP_READ or LOOP_WRITE. It may return early too. */
int fiber_wait_fd(int fd, int events);

/* Fibers that wait for the same change. */
struct fiber_queue {
    struct list waiters;
};
void fiber_queue_init(struct fiber_queue *q);
int fiber_queue_wait(struct fiber_queue *q);
void fiber_queue_wake_all(struct fiber_queue *q);
