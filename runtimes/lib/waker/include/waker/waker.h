/* SPDX-License-Identifier: Apache-2.0 */
/*
 * waker.h - the process that freezes an idle pod and thaws it for the next packet, and the calls of its clients.
 *
 * dir is always the sandbox's directory. A connection carries one request. A waker outlives an upgrade of the agent,
 * so the messages must stay compatible.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define WAKER_COMMAND "waker" /* oarsman-run waker DIR CGROUP-VERSION FREEZER-CGROUP MEMORY-CGROUP */
enum { WAKER_LISTENER_FD = 3 };

enum waker_verb {
    WAKER_ACTIVITY = 1, /* The response is 1 if there was traffic since the last such request, and otherwise 0. */
    WAKER_SLEEP = 2,    /* After the response 0, the connection continues as for WAKER_WATCH. */
    WAKER_WATCH = 3,    /* The response comes once the pod is awake, and is an enum waker_cause. */
    WAKER_WAKE = 4,
    WAKER_QUIT = 5,
};
enum waker_cause { WAKER_BY_TRAFFIC, WAKER_BY_OPERATION, WAKER_BY_FAULT };

/* argv starts at DIR. The process must be in the pod's network namespace. It returns once its child has taken over. */
int waker_main(char **argv);

int waker_listen(const char *dir, struct err *err); /* Returns the descriptor for a new waker. */
/* Returns the connection, without blocking. -ESRCH: the pod has no waker. */
int waker_send(const char *dir, enum waker_verb verb, int64_t idle_ms, struct err *err);
int waker_receive(int connection, int timeout_ms, struct err *err); /* Returns the response. */

/* These two return true if they cannot tell. */
bool waker_was_started(const char *dir);
bool waker_pod_is_asleep(const char *dir);

/* Returns a descriptor that keeps the pod awake until it is closed. -EAGAIN: the waker has been asked to thaw the pod;
 * call again. If the waker has died, the function thaws the pod itself. */
int waker_hold_awake(const char *dir);
void waker_kill(const char *dir); /* for a waker that keeps its pod asleep and does not respond */
/* Restores what a sleep has changed, if anything. The pod's waker must not be in that sleep any more. */
int waker_undo(const char *dir, struct err *err);
