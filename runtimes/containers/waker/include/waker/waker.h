/* SPDX-License-Identifier: Apache-2.0 */
/*
 * waker.h - the process that observes, trims, freezes and thaws one pod, and the calls of its clients.
 *
 * dir is always the sandbox's directory. A connection carries one request. A waker outlives an upgrade of the agent,
 * so the messages must stay compatible. rt/activity.h defines the verbs. These are the waker's responses:
 *
 *   a trim      It comes at the end of the trim. Closing the connection ends the trim early.
 *   a freeze    After the response 0, the connection continues as for AWAIT_THAW.
 *   AWAIT_THAW  It comes once the pod is thawed, and is an enum waker_cause.
 *   AWAIT_USER  There is none. The waker closes the connection when a user's request arrives.
 *   THAW, WAKE  It comes once a trim or a freeze has ended. After WAKE, the waker exits.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "rt/activity.h"

#define WAKER_COMMAND "waker" /* oarsman-run waker DIR CGROUP-VERSION FREEZER-CGROUP MEMORY-CGROUP */
enum { WAKER_LISTENER_FD = 3 };

enum waker_cause { WAKER_BY_TRAFFIC, WAKER_BY_OPERATION, WAKER_BY_FAULT };

/* argv starts at DIR. The process must be in the pod's network namespace. It returns once its child has taken over. */
int waker_main(char **argv);

int waker_listen(const char *dir, struct err *err); /* Returns the descriptor for a new waker. */
/* Returns the connection, without blocking. -ESRCH: the pod has no waker. */
int waker_send(const char *dir, enum rt_sleep_verb verb, int64_t idle_ms, struct err *err);
int waker_receive(int connection, int timeout_ms, struct err *err); /* Returns the response. */
/* Blocks until the waker has responded. */
int waker_sample(const char *dir, const struct rt_monitoring *monitoring, int timeout_ms, struct rt_activity *ret,
                 struct err *err);

/* These two return true if they cannot tell. */
bool waker_was_started(const char *dir);
bool waker_has_undo_record(const char *dir); /* The pod is frozen, or a trim has not been undone yet. */

/* Returns a descriptor that keeps the pod awake until it is closed. -EAGAIN: the waker has been asked to thaw the pod;
 * call again. If the waker has died, the function thaws the pod itself. */
int waker_hold_awake(const char *dir);
void waker_kill(const char *dir); /* for a waker that keeps its pod frozen and does not respond */
/* Restores what a sleep has changed, if anything. The pod's waker must not be in that sleep any more. */
int waker_undo(const char *dir, struct err *err);
