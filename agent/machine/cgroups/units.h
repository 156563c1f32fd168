/* SPDX-License-Identifier: Apache-2.0 */
/*
 * units.h - the systemd units of cgroupDriver: systemd.
 *
 * Only kubepods.slice is a unit. The slices and scopes below it are plain cgroups with a kubelet's names, so no pod
 * waits for systemd. systemd does not write to cgroups that it does not know, and the kernel does not let it disable a
 * controller that they pass on. When the unit stops, systemd removes the empty ones, and the runtime restores them.
 *
 * A root is a prefix as in struct rt_cgroups_config.
 */
#pragma once

#include <stdbool.h>

struct config;
struct err;

/* Returns 1 if the driver is systemd and systemd runs on this machine, 0 if not, or an error. Blocking. */
int units_are_used(const struct config *config, struct err *err);
/* Returns the name of the unit that holds all pods below this root, or NULL. The caller frees it. Pure. */
char *unit_of_root(const char *root);
/* These two do nothing if the root has no unit. Blocking. */
int unit_start_for_root(const char *root, struct err *err);
int unit_remove_for_root(const char *root, struct err *err);
