/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch_ingest.h - puts a blob's bytes in order, verifies them, and writes them to a file or a pipe.
 *
 * The bytes wait in a window that moves along the blob. Several writers may fill it at once, if each begins at a
 * multiple of DOWNLOAD_CHUNK_BYTES or where another has stopped. A worker hashes the bytes and writes the file. The
 * loop writes the pipe, without blocking. If the pipe's reader has gone, the rest is only verified.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/loop.h"
#include "download_budget.h"

struct ingest_opts {
    struct loop *loop;
    struct download_budget *budget; /* It may be NULL. */
    const char *path;               /* This file is created. If it is NULL, sink_fd is used. */
    int sink_fd;                    /* The ingest takes this non-blocking pipe. */
    const char *digest;             /* It is NULL if it is not known. */
    int64_t size_bytes;             /* If it is negative, the size is not known and max_bytes limits it. */
    uint64_t max_bytes;
    uint64_t min_free_bytes;      /* for path, as in struct disk_budget */
    void (*on_space)(void *user); /* The window has moved. */
    /* It runs once, and also early if a write fails. Wrong content is -EBADMSG. The descriptor is closed by then. */
    void (*on_finish)(void *user, const struct err *err);
    void *user;
};

struct ingest;
/* The strings are copied. No callback runs from within a function of this header. */
int ingest_new(const struct ingest_opts *opts, struct ingest **ret, struct err *err);
/* Returns NULL. No callback runs afterwards, and a file that was not verified is removed. NULL is fine. */
struct ingest *ingest_free(struct ingest *in);

enum { INGEST_TAKEN, INGEST_FULL };
/* Takes all of the data or, with INGEST_FULL, none of it. len is at most DOWNLOAD_CHUNK_BYTES. Data beyond the blob's
 * size is -EBADMSG. */
int ingest_put(struct ingest *in, uint64_t offset, const void *data, size_t len, struct err *err);
/* Extends the window up to this offset, if the budget allows it. */
bool ingest_reserve(struct ingest *in, uint64_t end);
/* Drops the bytes behind the first gap, and the reservation. */
void ingest_rewind(struct ingest *in);
uint64_t ingest_bytes(const struct ingest *in); /* This many bytes have arrived before the first gap. */
/* Returns whether more than half a minimum window of those bytes waits for the consumer. If so, on_space will run. */
bool ingest_has_backlog(const struct ingest *in);
void ingest_finish(struct ingest *in); /* Signals the end of the data. */
