/* SPDX-License-Identifier: Apache-2.0 */
/*
 * netns.h - the name of a pod's network namespace in /var/run/netns.
 *
 * The daemons of network plugins are pods that mount only that directory, so CNI_NETNS must point into it. The named
 * namespace is a second bind mount of the sandbox's own. It exists from before ADD until after DEL, and only while the
 * attachment has a record. Its name follows from the sandbox ID, so several agents can share the directory.
 *
 * On a virtual node it is a namespace of its own, which lends its address to the pod (transit/link.h).
 */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"

/* Returns the path in the arena, or NULL if dir is NULL. */
const char *cni_netns_path(struct arena *arena, const char *dir, const char *sandbox_id);
/* Bind-mounts the namespace source, or a new one if that is NULL, at path. It creates the directory. Blocking. */
int cni_netns_add(const char *source, const char *path, struct err *err);
/* Undoes cni_netns_add() from any state. Blocking. */
int cni_netns_remove(const char *path, struct err *err);
/* After a reboot, the path of a namespace can still exist as a plain file, which plugins reject. */
bool cni_netns_exists(const char *path);
