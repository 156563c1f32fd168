/* SPDX-License-Identifier: Apache-2.0 */
/* disk_use.h - measures a directory tree for callers that must not take an error for an empty tree. */
#pragma once

#include <stdint.h>

#include "base/err.h"

/*
 * Measures like path_disk_use(), without the file systems that are mounted in the tree. A missing path uses nothing.
 * A file with several hard links in the tree counts once.
 * After an error the results are lower bounds. It blocks, possibly for a long time.
 */
int path_measure(const char *path, int64_t *ret_bytes, int64_t *ret_files, struct err *err);
