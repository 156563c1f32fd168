/* SPDX-License-Identifier: Apache-2.0 */
/* mount_point.h - removes a mount and its mount point. */
#pragma once

struct err;

/* Unmounts path and removes it, unless it is a directory with files of its own. A missing path is no error.
 * It can hang, so it is for a child process (base/isolate.h). */
int mount_point_remove(const char *path, struct err *err);
