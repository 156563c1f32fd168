/* SPDX-License-Identifier: Apache-2.0 */
/*
 * counted.h - tracks the disk usage of directories with project quotas, which avoids walking them. path_disk_use()
 * relies on it.
 *
 * The project ID of a directory is its inode number with the highest bit set. This needs no state file, and stays
 * clear of the IDs that an administrator assigns. No quota limit is set. All functions block briefly.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Starts tracking a directory, if it is empty and its file system supports project quotas. Renaming or linking files
 * into it from elsewhere then fails with EXDEV. */
void path_count(const char *path);
/* Gets the usage of the tracked directory that is, or contains, the open directory. Returns false if there is none. */
bool directory_counted(int fd, int64_t *ret_bytes, int64_t *ret_files);
