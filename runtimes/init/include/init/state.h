/* SPDX-License-Identifier: Apache-2.0 */
/*
 * launch_state.h - the state of a container between two commands: ROOT/ID/state.json, and a fifo.
 *
 * The folder is made before anything else, and goes last. The guest holds the only reading end of the fifo: it waits
 * there for one byte, and closes it. So a container waits for its start while its fifo has a reader and is empty. No
 * file records the start, which a kill could leave wrong.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/json.h"

#define STATE_VERSION 1
#define STATE_FIELDS(F)                                         \
    F(value, int64_t, version, "version", JSON_REQUIRED)        \
    F(value, const char *, id, "id", JSON_REQUIRED)             \
    F(value, const char *, bundle, "bundle", JSON_REQUIRED)     \
    F(value, int64_t, pid, "pid", 0) /* 0: there is none yet */ \
    F(value, uint64_t, start_ticks, "startTicks", 0)            \
    F(value, const char *, cgroup, "cgroup", 0) /* made here; NULL: the caller's */
JSON_STRUCT(launch_state, STATE_FIELDS);

enum launch_status { LAUNCH_CREATING, LAUNCH_CREATED, LAUNCH_RUNNING, LAUNCH_STOPPED };
const char *launch_status_name(enum launch_status status); /* "created", … Pure */

/* Makes ROOT/ID with its fifo, opened for the guest. -EEXIST: there is such a container. */
int launch_state_new(const char *root, const char *id, int *ret_fifo_fd, struct err *err);
int launch_state_write(const char *root, const struct launch_state *s, struct err *err);
/* -ENOENT: no such container, or one that is only half made. */
int launch_state_read(const char *root, const char *id, struct arena *arena, struct launch_state *ret, struct err *err);
enum launch_status launch_state_status(const char *root, const struct launch_state *s);
/* Lets it run. -ESRCH: it has ended. -EALREADY: it runs. */
int launch_state_start(const char *root, const struct launch_state *s, struct err *err);
/* -ESRCH: it has ended. */
int launch_state_signal(const struct launch_state *s, int signum, struct err *err);
bool launch_state_wait(const struct launch_state *s, int timeout_ms); /* blocks. Has it ended? */
int launch_state_remove(const char *root, const char *id, struct err *err);
