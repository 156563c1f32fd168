/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state_file.h - the files that a process writes for its successor, and reads at its start.
 *
 * Such a file may be empty, torn or garbage, and its disk may be full or read-only. Neither stops a start:
 *
 * - A damaged file is renamed to PATH.damaged, which replaces an earlier one, and one warning is logged.
 * - An I/O error is not damage, and neither is a newer format. Both are errors, and the file stays as it is.
 * - A write that a start can do without is retried on a timer (struct write_retry).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/loop.h"

struct err;

/* It does no I/O. -ENOTSUP means a newer format, and every other error means damage. text ends in a NUL. */
typedef int (*state_file_parse_fn)(void *user, const char *text, size_t len, struct err *err);

enum {
    STATE_FILE_BACKUP = 1,    /* PATH.backup holds a copy, which replaces a damaged file. */
    STATE_FILE_READ_ONLY = 2, /* Nothing is renamed or written, because another process owns the file. */
    STATE_FILE_CACHE = 4,     /* The content can be fetched or built again, so a damaged file is deleted. */
};

struct state_file {
    const char *path;
    size_t max_bytes;
    int64_t version; /* the newest known value of the JSON key "version"; 0: the format has no such key */
    unsigned flags;
    state_file_parse_fn parse;
    void *user;
};

enum { STATE_FILE_ABSENT = 1, STATE_FILE_DAMAGED = 2 };
/* Returns 0 if parse() has accepted the file or its backup. err is set only for a negative result. Blocking, any
 * thread. */
int state_file_load(const struct state_file *file, struct err *err);
/* For damage that the caller has found by itself. flags: as in struct state_file. Blocking, any thread. */
void state_file_set_aside(const char *path, unsigned flags, const char *reason);

/* Writes a file with mode 0600, and then its backup. write_flags: as for file_write_atomic(). A backup that cannot be
 * written is removed, so that it is not out of date. */
int state_file_save(const char *path, const void *data, size_t len, int write_flags, struct err *err);
/* For a caller that has written the file by itself. */
void state_file_write_backup(const char *path, const void *data, size_t len);
void state_file_remove(const char *path); /* The backup and the damaged file are removed too. */
/* Works as state_file_remove(), but returns an error if one of the files stays. */
int state_file_unlink(const char *path, struct err *err);

/* Returns true for the errors of a full or read-only file system. */
bool state_file_disk_refuses(int code);
/* Works like path_mkdirs(), but a full or read-only file system is not an error. The user of the directory must then
 * create it before its first write. */
int state_file_try_mkdirs(const char *path, unsigned mode, struct err *err);

/* This is a startup step that writes to a disk. It is embedded in its owner, and must be safe to repeat. */
struct write_retry;
typedef int (*write_retry_fn)(struct write_retry *retry, struct err *err);
struct write_retry {
    struct loop_timer timer;
    write_retry_fn fn;
};
/* Runs fn now. If the disk is full or read-only, this logs one warning, returns 0, and repeats fn until it succeeds.
 * what: a static name for the log. */
int write_retry_start(struct write_retry *retry, struct loop *loop, const char *what, write_retry_fn fn,
                      struct err *err);
void write_retry_stop(struct write_retry *retry); /* Accepts a zeroed struct. */
