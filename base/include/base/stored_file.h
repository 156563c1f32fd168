/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_file.h - keeps a small file equal to a value of the event loop, without touching the disk on the loop.
 *
 * A worker replaces the file atomically and syncs it. Changes during a write are combined into the next one. A failure
 * is logged, and retried.
 */
#pragma once

#include <sys/types.h>

struct loop;
struct stored_file;

struct stored_file_opts {
    const char *path; /* copied; missing directories are created */
    mode_t mode;
    const char *subject; /* static, for the log: "the pod CIDR" */
    const char *content; /* copied: what the file has now; NULL if it is absent */
};
struct stored_file *stored_file_new(struct loop *loop, const struct stored_file_opts *opts);
/* A write in progress ends, but no other follows. f may be NULL. */
struct stored_file *stored_file_free(struct stored_file *f);

/* content is copied, and NULL removes the file. Repeating the last value costs nothing. */
void stored_file_set(struct stored_file *f, const char *content);
