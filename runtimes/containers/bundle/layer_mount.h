/* SPDX-License-Identifier: Apache-2.0 */
/* layer_mount.h - references to the cached mounts of bundle/layers.h. */
#pragma once

#include "base/cleanup.h"
#include "layer_ns.h"

struct layer_mount;

/* Returns the mount of an EROFS file, and creates it if necessary. It is not dropped before layer_mount_unref(). */
int layer_mount_get(const char *layer, struct layer_mount **ret, struct err *err);
struct layer_mount *layer_mount_unref(struct layer_mount *m); /* It accepts and returns NULL. */
DEFINE_CLEANUP(struct layer_mount *, layer_mount_unref)
const struct layer_slot *layer_mount_slot(const struct layer_mount *m);
