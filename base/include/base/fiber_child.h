/* SPDX-License-Identifier: Apache-2.0 */
/* fiber_child.h - child processes that a fiber waits for. */
#pragma once

#include "base/fiber.h"
#include "base/isolate.h"
#include "base/proc.h"

/* A program. It starts zeroed, and needs fiber_child_done(), which kills it if it still runs. */
struct fiber_child {
    struct proc proc;      /* has the captured output */
    struct proc_exit exit; /* valid after a successful wait */
    struct fiber_event end;
};

/* name is static, for logs. See proc_start() for the other arguments. */
int fiber_child_start(struct fiber_child *c, const char *name, const struct proc_spec *spec,
                      const struct proc_opts *opts, struct err *err);
/* Returns 0 whatever the exit code is. After -ECANCELED the child still runs. */
int fiber_child_wait(struct fiber_child *c, struct err *err);
/* Starts the child and waits for it. */
int fiber_child_run(struct fiber_child *c, const char *name, const struct proc_spec *spec, const struct proc_opts *opts,
                    struct err *err);
void fiber_child_done(struct fiber_child *c);
DEFINE_CLEANUP_DONE(struct fiber_child, fiber_child_done)

/* Runs a function in a fork, under the rules of base/isolate.h. A cancellation kills it. What it writes is appended to
 * output, also after a failure. output may be NULL. An empty one gets no memory if the fork cannot start. */
int fiber_run_isolated(int64_t deadline_ms, int (*run)(void *user, struct err *err), void *user, struct buf *output,
                       struct err *err);
