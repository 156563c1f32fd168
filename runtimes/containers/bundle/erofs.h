/* SPDX-License-Identifier: Apache-2.0 */
/* erofs.h - mounts an EROFS file, from the file itself or through a loop device. All functions block. */
#pragma once

#include <stdbool.h>

#include "base/err.h"

enum { EROFS_NO_LOOP = -1 };

/*
 * Both return a detached mount that is read-only, nodev and nosuid. With direct, the kernel reads the file with direct
 * I/O where it can, so that only the mount caches its content.
 *
 * erofs_mount_file() fails with -ENOTBLK if the kernel needs a block device for this file. The loop device of
 * erofs_mount_loop() is read-only, and the kernel frees it together with the last mount.
 */
int erofs_mount_file(int file_fd, bool direct, int *ret_mount_fd, struct err *err);
int erofs_mount_loop(int file_fd, bool direct, int *ret_mount_fd, int *ret_loop, struct err *err);

/* Switches a mount to direct I/O. A kernel that cannot do so keeps reading through the file's page cache. */
void erofs_use_direct_io(int mount_fd, int loop);
