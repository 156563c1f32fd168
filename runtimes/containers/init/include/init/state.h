/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state.h - a container's state between two commands: ROOT/ID/state.json and a FIFO.
 *
 * The directory is created first and removed last. The init process holds the only read end of the FIFO. It waits there
 * for one byte, and then closes it. A container is therefore waiting for its start while its FIFO has a reader and is
 * empty. The start writes two bytes, so that the FIFO is not empty between that read and the close. No file records the
 * start, because a kill could leave such a file wrong.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/json.h"

#define STATE_VERSION 1
#define STATE_FIELDS(F)                                             \
    F(value, int64_t, version, "version", JSON_REQUIRED)            \
    F(value, const char *, id, "id", JSON_REQUIRED)                 \
    F(value, const char *, bundle, "bundle", JSON_REQUIRED)         \
    F(value, int64_t, pid, "pid", 0) /* 0: no process exists yet */ \
    F(value, uint64_t, start_ticks, "startTicks", 0)                \
    F(value, const char *, cgroup, "cgroup", 0) /* the cgroup that was created here; NULL: the caller owns it */
JSON_STRUCT(init_state, STATE_FIELDS);

enum init_status { INIT_CREATING, INIT_CREATED, INIT_RUNNING, INIT_STOPPED };
const char *init_status_name(enum init_status status); /* Returns the OCI name, such as "created". Pure. */

/* Creates ROOT/ID and the FIFO, and opens that for the init process. Returns -EEXIST if the container exists. */
int init_state_create(const char *root, const char *id, int *ret_fifo_fd, struct err *err);
int init_state_write(const char *root, const struct init_state *s, struct err *err);
/* Returns -ENOENT if the container does not exist or has no state file yet. */
int init_state_read(const char *root, const char *id, struct arena *arena, struct init_state *ret, struct err *err);
/* Returns an enum init_status, or an error if the status is unknown. */
int init_state_status(const char *root, const struct init_state *s, struct err *err);
/* Starts the container. Returns -ESRCH if it has exited, and -EALREADY if it is running. */
int init_state_start(const char *root, const struct init_state *s, struct err *err);
/* Returns -ESRCH if the container has exited. */
int init_state_signal(const struct init_state *s, int signum, struct err *err);
/* Blocks until the container exits or the time is up, and returns true if it is known to have exited. */
bool init_state_wait(const struct init_state *s, int timeout_ms);
int init_state_remove(const char *root, const char *id, struct err *err);
