/* SPDX-License-Identifier: Apache-2.0 */
/*
 * presence.h - file operations for which a missing file is a result and not an error. Blocking.
 *
 * Only ENOENT and ENOTDIR prove that a file is absent. Any other error leaves that unknown, so these functions return
 * it, and the caller must fail, retry or take the choice that is safe in both cases.
 */
#pragma once

struct buf;
struct err;

enum { PATH_PRESENT, PATH_ABSENT };

/* Returns PATH_PRESENT, PATH_ABSENT or an error. It follows symbolic links. */
int path_presence(const char *path, struct err *err) __attribute__((warn_unused_result));
/* Works as file_read(), but returns PATH_ABSENT for a missing file. */
int file_read_optional(int dirfd, const char *path, struct buf *ret, struct err *err)
    __attribute__((warn_unused_result));
/* Removes a file. A missing file is not an error. */
int path_unlink(const char *path, struct err *err) __attribute__((warn_unused_result));
