/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_stream.h - reads a container's log by the given options, across rotations.
 *
 * The caller pulls: log_stream_read() returns what a worker has read and starts the next piece. So a slow client
 * occupies only its position in a file, and a slow disk delays only its reader.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/loop.h"
#include "logs/log_options.h"

struct err;
struct log_stream;

enum log_outcome {
    LOG_STREAM_END = 1, /* everything has been returned */
    LOG_STREAM_WAIT,    /* nothing now, and perhaps never: on_change will announce more */
    LOG_STREAM_SOON,    /* a worker reads: on_change will follow */
};

struct log_stream_events {
    /* There may be more to read. On the loop; may free the stream. */
    void (*on_change)(void *user);
    /* Can the container still write? Called at the end of the file when following. */
    bool (*is_running)(void *user);
    void *user;
};

/* path: of the current log file ("…/0.log"). It is opened with the first piece. */
int log_stream_open(struct loop *loop, const char *path, const struct log_options *options,
                    const struct log_stream_events *events, struct log_stream **ret, struct err *err);
struct log_stream *log_stream_free(struct log_stream *s); /* NULL */
DEFINE_CLEANUP(struct log_stream *, log_stream_free)

/* Appends whole pieces to out, about max_bytes (out's own maximum must leave room for one piece and one line more). 0:
 * something was appended; LOG_STREAM_*; < 0: `unable to open log file`; when following, an absent file counts as empty.
 * */
int log_stream_read(struct log_stream *s, struct buf *out, size_t max_bytes, struct err *err);
/* The error of the last piece, if it has failed. */
int log_stream_error(const struct log_stream *s, struct err *err);
/* The container has ended: a waiting follower reads the rest, and then ends. */
void log_stream_wake(struct log_stream *s);

/* The last lines of a log file, and of them the last max_bytes, without NUL bytes. "": there is no file. Caller frees.
 * NULL: a transient error. It blocks: for workers. */
char *log_tail(const char *path, int64_t lines, size_t max_bytes);
