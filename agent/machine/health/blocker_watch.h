/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blocker_watch.h - ends the agent when a pod blocks its loop, so that the next agent quarantines the pod.
 *
 * A callback cannot be interrupted safely, but the agent can be ended at any instruction, and that stops no pod.
 */
#pragma once

#include <stdatomic.h>
#include <sys/types.h>
#include <time.h>

#include "base/loop.h"
#include "blockers.h"

struct blocker_watch { /* The members are private. */
    const struct loop *watched_loop;
    const _Atomic uint64_t *watched_subject;
    pid_t watched_thread;
    struct blockers blockers;
    struct loop_fd signals;
    int signal_fd;
    timer_t timer;
    bool has_timer;
};

/* Call it on the thread of the watched loop. */
void blocker_watch_init(struct blocker_watch *w, const struct loop *watched, struct blocker_limits limits);
/* Call these two on the thread of another loop. That thread must block all signals. */
int blocker_watch_start(struct blocker_watch *w, struct loop *loop, struct err *err);
void blocker_watch_stop(struct blocker_watch *w);
