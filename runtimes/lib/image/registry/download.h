/* SPDX-License-Identifier: Apache-2.0 */
/*
 * download.h - downloads the rest of a blob from one host of a registry into an ingest.
 *
 * A download begins as one stream, which costs the least CPU time. If the blob is large, the host supports ranges and
 * the consumer keeps waiting for the network, the download is split into pieces on several connections. A request that
 * breaks resumes where it stopped.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "fetch_ingest.h"
#include "registry.h"

#define DOWNLOAD_CONNECTIONS 4
#define DOWNLOAD_PIECE_BYTES (16 * (uint64_t)DOWNLOAD_CHUNK_BYTES)

struct download_opts {
    struct registry *registry;
    size_t host;
    const char *path;   /* It is borrowed until download_free(). */
    int64_t size_bytes; /* It is negative if it is not known. */
    struct ingest *ingest;
    void (*on_progress)(void *user); /* It must not free the download. */
    /* It runs once, and may free the download. After an error, the ingest holds nothing behind its first gap. */
    void (*on_done)(void *user, const struct err *err);
    void *user;
};

struct download;
struct download *download_start(const struct download_opts *opts); /* It runs no callback synchronously. */
struct download *download_free(struct download *d);                /* Accepts and returns NULL. */
void download_on_space(struct download *d);                        /* The ingest's window has moved. */

/* Checks the Content-Range of a 206 response to a request from the offset first. size_bytes may be negative. Pure. */
bool download_range_is_valid(const char *content_range, uint64_t first, int64_t size_bytes);
