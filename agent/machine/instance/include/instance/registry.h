/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry.h - the list of the instances on this machine.
 *
 * Each run directory has a file in the registry, which is locked while the instance's process lives. A killed process
 * leaves its file behind, so that "oarsman reset" finds what it has created, even after a reboot.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "config/config.h"

struct err;

#define INSTANCE_REGISTRY "/var/lib/oarsman/places"

struct instance_info {
    bool alive;           /* Its process is running. */
    int64_t pid;          /* of its last process */
    struct config config; /* only its image settings, and those that are needed to find and remove its resources */
};

/* Registers this process for config->run_dir, for as long as *lock_fd is open. *lock_fd is -1 at the first call, and
 * may be set although the settings could not be written. A retry then only writes them. Returns -EBUSY if another
 * process has that run directory, and err names the process. */
int instance_register(const char *dir, const struct config *config, int *lock_fd, struct err *err);
/* Call this when none of the instance's resources is left. */
void instance_unregister(const char *dir, const char *run_dir);

/* Calls fn for each instance, in no order, until it returns non-zero, and returns that value. Invalid files are
 * skipped. info is borrowed. */
typedef int (*instance_fn)(void *user, const struct instance_info *info);
int instances_each(const char *dir, instance_fn fn, void *user, struct err *err);
/* Returns 1 if another running process is missing from instances_each(), because its file is empty, damaged or has
 * flags of a newer release. Otherwise it returns 0 or an error. */
int instances_have_unknown(const char *dir, const char *own_run_dir, struct err *err);
/* Returns the first default run directory for a guest that has no running process. The caller owns it. */
char *instance_choose_guest_run_dir(const char *dir);
