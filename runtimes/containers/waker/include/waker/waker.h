/* SPDX-License-Identifier: Apache-2.0 */
/*
 * waker.h - the process that observes, trims, freezes and thaws one pod, and the calls of its clients.
 *
 * dir is always the sandbox's directory. A connection carries one request. A waker outlives an upgrade of the agent,
 * so the messages must stay compatible.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "rt/activity.h"

#define WAKER_COMMAND "waker" /* oarsman-run waker DIR CGROUP-VERSION FREEZER-CGROUP MEMORY-CGROUP */
enum { WAKER_LISTENER_FD = 3 };

enum waker_verb {
    WAKER_FREEZE_CONNECTED = 2, /* After the response 0, the connection continues as for WAKER_WATCH. */
    WAKER_WATCH = 3,            /* The response comes once the pod is thawed, and is an enum waker_cause. */
    WAKER_WAKE = 4,
    WAKER_QUIT = 5,
    WAKER_SAMPLE = 6,
    WAKER_FREEZE = 7, /* like WAKER_FREEZE_CONNECTED */
    WAKER_TRIM = 8,   /* The response comes at the end of the trim. Closing the connection ends it early. */
    WAKER_TRIM_AGAIN = 9,
    WAKER_TRIM_URGENT = 10,
    WAKER_AWAIT_USER = 11, /* There is no response. The waker closes the connection when a request arrives. */
};
enum waker_cause { WAKER_BY_TRAFFIC, WAKER_BY_OPERATION, WAKER_BY_FAULT };

/* argv starts at DIR. The process must be in the pod's network namespace. It returns once its child has taken over. */
int waker_main(char **argv);

int waker_listen(const char *dir, struct err *err); /* Returns the descriptor for a new waker. */
/* Returns the connection, without blocking. -ESRCH: the pod has no waker. */
int waker_send(const char *dir, enum waker_verb verb, int64_t idle_ms, struct err *err);
int waker_receive(int connection, int timeout_ms, struct err *err); /* Returns the response. */
/* Blocks until the waker has responded. */
int waker_sample(const char *dir, const struct rt_monitoring *monitoring, int timeout_ms, struct rt_activity *ret,
                 struct err *err);

/* These two return true if they cannot tell. */
bool waker_was_started(const char *dir);
bool waker_pod_is_asleep(const char *dir);

/* Returns a descriptor that keeps the pod awake until it is closed. -EAGAIN: the waker has been asked to thaw the pod;
 * call again. If the waker has died, the function thaws the pod itself. */
int waker_hold_awake(const char *dir);
void waker_kill(const char *dir); /* for a waker that keeps its pod asleep and does not respond */
/* Restores what a sleep has changed, if anything. The pod's waker must not be in that sleep any more. */
int waker_undo(const char *dir, struct err *err);
