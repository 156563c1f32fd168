/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reports.h - reads the files that a supervisor writes.
 *
 * A supervisor reads its container's output, so the content of these files is not trusted. No content is an error,
 * because an error is retried for ever. Both functions return PATH_PRESENT, PATH_ABSENT or the error of a system call.
 */
#pragma once

#include <stdint.h>

#include "base/err.h"

/* A file without a valid exit code counts as absent. *ret_wall_ns is the time of the exit. */
int report_read_exit_code(const char *path, int *ret_code, int64_t *ret_wall_ns);
/* A message that is too long is cut. */
int report_read_message(const char *path, char ret[ERR_MSG_MAX]);
