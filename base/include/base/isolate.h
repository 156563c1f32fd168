/* SPDX-License-Identifier: Apache-2.0 */
/*
 * isolate.h - runs a function that accesses a file system that can hang, in a child process with a deadline.
 *
 * No thread of ours may access such a file system: nothing interrupts the thread, and the process cannot even exit.
 *
 * The child is a fork, so the function sees a snapshot of our memory and needs no serialized arguments. It has none of
 * our descriptors, and its results come back through isolated_write(). It may allocate, but it must not take any other
 * lock, log, or use the loop. It is killed when the thread that started it ends.
 *
 * A child in uninterruptible sleep survives SIGKILL. Its owner gets the error anyway, and the child is remembered as
 * stuck on its path. Until it exits, isolated_enter() fails for that path in new children, so retries do not pile up.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct loop;

enum { ISOLATED_DEADLINE_MS = 10 * 1000 }; /* for an operation that a pod waits for */

struct isolated {                 /* The owner embeds it, zeroed. */
    struct isolated_child *child; /* private; NULL: not running */
};

struct isolated_result {
    const struct err *err; /* NULL after success. The code is -ETIMEDOUT if a path did not respond. */
    const void *output;    /* everything that the child wrote, also before a failure; aligned for any type */
    size_t output_len;
};

typedef int (*isolated_run_fn)(struct isolated *job, struct err *err);
typedef void (*isolated_done_fn)(struct isolated *job, const struct isolated_result *result);

/* ---- on the loop ---- */

/* run() runs in the child, and may block for deadline_ms at a time. After a successful start, done() is called once,
 * later, on the loop; it may free the owner or start the job again. */
int isolated_start(struct isolated *job, struct loop *loop, int64_t deadline_ms, isolated_run_fn run,
                   isolated_done_fn done, struct err *err);
/* Kills the child, if there is one, without waiting for it. done() is not called. */
void isolated_cancel(struct isolated *job);

/* Remembers another child, which SIGKILL has not ended, as stuck on path. Takes pidfd. */
void isolated_adopt_stuck(struct loop *loop, int pidfd, const char *path);
/* Fails with -ETIMEDOUT if a child is stuck on path or on a directory above it, or if the subject has too many. */
int isolated_check_path(struct loop *loop, const char *path, struct err *err);
size_t isolated_stuck_len(struct loop *loop);

/* ---- in the child; in any other process these do nothing ---- */

/* Names the path that the following calls access, for the error message, and restarts the deadline. */
void isolated_set_path(const char *path);
/* Does the same, but follows the symbolic links in the absolute path, and fails as isolated_check_path() does. */
int isolated_enter(const char *path, struct err *err);
/* Enters dir/relative. It follows no link in relative, so that part may be under the control of a pod. */
int isolated_enter_below(const char *dir, const char *relative, struct err *err);
/* Restarts the deadline. A long operation calls this for each piece of its work. */
void isolated_progress(void);
/* Appends to the output. The job fails with -E2BIG if its output exceeds 4 MiB. */
void isolated_write(const void *data, size_t len);
bool isolated_is_child(void);
