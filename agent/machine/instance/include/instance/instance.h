/* SPDX-License-Identifier: Apache-2.0 */
/*
 * instance.h - the instance of this process: its registration, its locked run directory and its root directory.
 *
 * An instance is an agent or a play process, with everything that it has created on the machine. Its run directory
 * identifies it. All functions block, so call them only at startup and at exit.
 */
#pragma once

#include <stdbool.h>

#include "base/cleanup.h"
#include "config/config.h"

struct err;
struct instance;
struct loop;

/* Registers this process, and prepares and locks the run directory. Returns -EBUSY if another process has it. config
 * is borrowed until the instance is closed or removed. */
int instance_open(struct loop *loop, const struct config *config, struct instance **ret, struct err *err);
/* Releases the locks, and leaves everything else for the next process. instance may be NULL. */
struct instance *instance_close(struct instance *instance);
DEFINE_CLEANUP(struct instance *, instance_close)
/* Closes the instance and removes its mounts and its run directory. No pod may be left. Failures go to warn. After a
 * failure, and with has_leftovers, the registration stays so that "oarsman reset" can finish the removal. */
struct instance *instance_remove(struct instance *instance, bool has_leftovers, const struct config_warn *warn);

/* Removes the root directory that a guest has left when the machine went down. Does nothing for an agent. */
int instance_remove_stale_root(const struct instance *instance, struct err *err);
/* Makes the root directory a shared mount, unless it lies on one. A full run directory is no error, so the caller must
 * call instance_record_shared_root() afterwards until that succeeds. */
int instance_share_root(struct instance *instance, struct err *err);
int instance_record_shared_root(const struct instance *instance, struct err *err);
