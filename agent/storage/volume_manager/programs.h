/* SPDX-License-Identifier: Apache-2.0 */
/*
 * programs.h - the programs that volumes need, in children. Tasks run concurrently, and each has its own result.
 *
 * They hang for as long as another machine is away, or take the time that a disk takes. Each is ended when its time is
 * up, unless it is at work on a disk; meanwhile nobody waits but its pod.
 */
#pragma once

#include "base/err.h"
#include "base/proc.h"
#include "volume/volume.h"

enum { PROGRAMS_AT_ONCE = 16 }; /* for one pod */

struct programs {
    struct volume_tasks todo;
    int64_t deadline_ms;              /* of each program */
    void (*done)(struct programs *p); /* Each task has its result. It may free p. */
    /* The rest is private. */
    struct loop *loop;
    struct task_run *runs; /* one for each task */
    size_t running_len;
    bool disk_is_busy, cancelled;
};
/* todo is set, and p's from now on. done may be called from within. */
void programs_start(struct programs *p, struct loop *loop);
bool programs_task_has_ended(const struct programs *p, size_t i);
/* Returns true if other tasks of the same pod must wait, because disks take turns. */
bool programs_hold_back(const struct programs *p, const struct volume_tasks *others);
bool programs_await_only_servers(const struct programs *p); /* All tasks have begun, and none is at work on a disk. */
void programs_cancel(struct programs *p);                   /* done comes soon, and unfinished tasks fail */
void programs_done(struct programs *p);                     /* frees; done is not called any more */
