/* SPDX-License-Identifier: Apache-2.0 */
/*
 * download.h - downloads the rest of a blob from one host into a window.
 *
 * A download begins as one stream, which costs the least CPU time. If the blob is large, the host supports ranges and
 * the store keeps waiting for the network, the download is split into pieces on several connections. A request that
 * breaks or trickles resumes where it stopped. If a piece fails, one stream takes over again.
 */
#pragma once

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>

#include "registry.h"
#include "window.h"

struct blob {
    const char *path;
    int64_t size_bytes; /* It is negative if it is not known, and max_bytes then limits it. */
    uint64_t max_bytes;
    struct window *window;
};

/* The host works, but so slowly that the next one should be tried. */
enum { DOWNLOAD_TRICKLES = -EINPROGRESS };
bool download_error_is_transient(int code);

/* Returns 0 when the window has received the last byte. Content of a wrong size is -EBADMSG. */
int download_blob(struct host *h, const struct blob *blob, struct err *err);

/* Checks the Content-Range of a 206 response to a request from the offset first. size_bytes may be negative. Pure. */
bool download_range_is_valid(const char *content_range, uint64_t first, int64_t size_bytes);
