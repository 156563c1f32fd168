/* SPDX-License-Identifier: Apache-2.0 */
/* log_reader.h - from the records of a log file to lines. Private to logs/. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/buf.h"
#include "logs/log_options.h"

struct err;

/* ---- log_text.c: records and lines. Pure ----
 *
 * A record is "TIME stdout|stderr F|P text": the CRI log format (kubernetes design proposals, "CRI: Log management").
 * A program's line has several records if it is long or was written in parts. It waits for its last record, so that
 * stdout and stderr do not cut each other's lines. */

struct log_record {
    const char *time; /* RFC 3339, not NUL-terminated; all borrowed from the input */
    size_t time_len;
    int stream;   /* LOG_STDOUT or LOG_STDERR */
    bool partial; /* the program's line continues in the next record of the same stream */
    const char *text;
    size_t text_len; /* without the newline */
};
/* data: without its newline. -EINVAL: not such a record. */
int log_record_parse(const char *data, size_t len, struct log_record *ret);

struct log_text {
    bool timestamps;    /* before each line: the time of its first record */
    int64_t left_bytes; /* of the limit */
    bool in_line;       /* the last output has not ended its line */
    struct {
        struct buf data; /* time and text of an unfinished line; empty: there is none */
        size_t time_len;
    } open[2]; /* of stdout and stderr */
};
void log_text_init(struct log_text *t, bool timestamps, int64_t limit_bytes);
void log_text_done(struct log_text *t);
/* Appends a line that the record completes. One longer than LIMIT_CONTAINER_LOG_LINE_BYTES comes in parts. */
void log_text_add(struct log_text *t, const struct log_record *r, struct buf *out);
/* Appends the unfinished lines as they are. */
void log_text_flush(struct log_text *t, struct buf *out);
bool log_text_waits(const struct log_text *t); /* is there an unfinished line? */

/* ---- log_reader.c: a position in a log file that moves on across rotations. It blocks: for workers ---- */

struct log_reader {
    char *path;
    struct log_options options;
    int fd;
    int last_fd;        /* a later file, which follows fd and the rotated files between them; -1: none is open */
    off_t from[2];      /* records of stdout and stderr before it are not wanted */
    bool is_new;        /* this file has a line that is new enough: the later ones are, too */
    struct buf pending; /* read, not yet cut into records */
    off_t offset;       /* of the first of them, in the file */
    off_t end;          /* Reading stops at this offset. It is -1 if the reader continues to the end of the file. */
    struct log_text text;
    bool rotated; /* was known before the rest was read */
};
void log_reader_init(struct log_reader *r, const char *path, const struct log_options *options);
void log_reader_done(struct log_reader *r);
/* Opens the file at the position where the options let it start. An absent file counts as empty when following;
 * -EINVAL: not a regular file. */
int log_reader_open(struct log_reader *r, struct err *err);
/* As log_stream_read(), but never returns LOG_STREAM_SOON. running: the writer could still write when this was called.
 * impatient: also returns unfinished lines. */
int log_reader_read(struct log_reader *r, bool running, bool impatient, struct buf *out, size_t max_bytes);
