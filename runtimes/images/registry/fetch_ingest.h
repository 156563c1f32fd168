/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch_ingest.h - verifies a blob's bytes, and writes them to a file or a pipe.
 *
 * The bytes pass through a ring in this process's own memory, so the consumer gets exactly those that are hashed. A
 * worker hashes the bytes and writes the files. The loop writes the pipe, without blocking. If the pipe's reader has
 * gone, the rest is only verified.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/loop.h"

#define INGEST_CHUNK_BYTES ((size_t)(256 * KIB))
#define INGEST_RING_BYTES  (8 * INGEST_CHUNK_BYTES)

struct partial;

struct ingest_opts {
    struct loop *loop;
    const char *path;   /* This file is created. If it is NULL, sink_fd is used. */
    int sink_fd;        /* The ingest takes this non-blocking pipe. */
    const char *digest; /* It is NULL if it is not known. */
    int64_t size_bytes; /* If it is negative, the size is not known and max_bytes limits it. */
    uint64_t max_bytes;
    uint64_t min_free_bytes;      /* for path, as in struct disk_budget */
    void (*on_space)(void *user); /* The ring has more space. */
    /* It runs once, and also early if a write fails. Wrong content is -EBADMSG. The descriptor is closed by then. */
    void (*on_finish)(void *user, const struct err *err);
    void *user;
};

struct ingest;
/* The strings are copied. No callback runs from within a function of this header. */
struct ingest *ingest_new(const struct ingest_opts *opts);
/* Returns NULL. No callback runs afterwards, and a worker removes a file that was not verified. NULL is fine. */
struct ingest *ingest_free(struct ingest *in);
/* Takes a file that gets the bytes too, before the first of them. It is removed if they are wrong. */
void ingest_keep_in(struct ingest *in, struct partial *partial);

/* Returns the memory for the next bytes. It is empty if the ring is full. */
struct iovec ingest_space(const struct ingest *in);
/* Takes len bytes of that memory. Data beyond the blob's size is -EBADMSG. */
int ingest_commit(struct ingest *in, size_t len, struct err *err);
uint64_t ingest_bytes(const struct ingest *in);

/* Signals the end of the data. If the source has failed, on_finish gets that error. Otherwise it is NULL. */
void ingest_finish(struct ingest *in, const struct err *source_err);
