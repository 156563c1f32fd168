/* SPDX-License-Identifier: Apache-2.0 */
/*
 * programs.h - the programs that volumes need, in children, one after the other.
 *
 * They hang for as long as another machine is away, or take the time that a disk takes. Each is ended when its time is
 * up, unless it is at work on a disk; meanwhile nobody waits but its pod.
 */
#pragma once

#include "base/err.h"
#include "base/proc.h"
#include "volume/volume.h"

struct programs {
    struct proc proc;
    struct loop_timer give_up; /* for a program that SIGKILL does not end */
    int output_fd;             /* a file in memory: a program may outlive us, but no pipe that nobody reads */
    struct volume_tasks todo;
    size_t done_len;
    int64_t deadline_ms; /* of each */
    bool cancelled;
    struct err err;
    void (*done)(struct programs *p); /* err says how it went; may free p */
};
/* todo is set, and p's from now on. done may be called from within. */
void programs_start(struct programs *p, struct loop *loop);
void programs_cancel(struct programs *p); /* done comes soon, with an error */
void programs_done(struct programs *p);   /* frees; done is not called any more */
