/* SPDX-License-Identifier: Apache-2.0 */
/* mount_resolve.h - follows the symbolic links in a path as the container will see them. */
#pragma once

#include "base/path_tree.h"

/* Returns 0 for a path outside /sys, /proc and /dev, and otherwise the position of that directory among the mounts. */
size_t mount_rank(const char *path);

/*
 * Returns the path without symbolic links, or NULL if there are too many. The caller frees it.
 *
 * The values in mounts are the container's earlier mounts, which are elements of one array of struct rt_mount in the
 * order in which they are mounted. Their paths are resolved already.
 */
char *mount_resolve_path(int root_fd, const struct path_tree *mounts, const char *path);
