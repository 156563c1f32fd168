/* SPDX-License-Identifier: Apache-2.0 */
/* cached_stat.h - stat() that does not wait for the server of a FUSE or network file system. */
#pragma once

#include <sys/stat.h>

/* Like fstatat(), but from the kernel's cache, and without sizes in bytes and times. It is safe on a mount point that
 * hangs. It is not safe on a path below one, because the lookup needs the server. */
int cached_stat(int dirfd, const char *path, int flags, struct stat *ret);
