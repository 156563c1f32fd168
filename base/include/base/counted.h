/* SPDX-License-Identifier: Apache-2.0 */
/*
 * counted.h - folders whose use the file system counts by itself, with project quotas, so that nobody has to walk
 * through them. path_disk_use() (file.h) makes use of it.
 *
 * A folder's project is the number of its inode with the highest bit set: nothing has to be kept, and projects that an
 * administrator numbers are left alone. No limit is set. All functions block for a short while.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* From now on, if the folder is empty and its file system can. Files cannot be renamed or linked from elsewhere into it
 * any more (EXDEV). */
void path_count(const char *path);
/* What is in the counted folder that path is, or lies in. False: it is not counted. */
bool path_counted(const char *path, int64_t *ret_bytes, int64_t *ret_files);
bool directory_counted(int fd, int64_t *ret_bytes, int64_t *ret_files); /* does the same for an open directory */
