/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_stream.h - a connection to the host of a URL, over which the caller speaks its own protocol.
 *
 * Name resolution, proxies, TLS and the detection of a silent peer work as for a request of http.h.
 */
#pragma once

#include <sys/types.h>

#include "base/http.h"

struct http_stream_opts {
    const char *url;   /* With the scheme http, the connection is plain TCP. */
    const char *proxy; /* as in struct http_pool_opts */
    struct http_tls *tls;
    int64_t dial_timeout_ms; /* as in struct http_request */
    /* Called once, later. It may free the stream. On success, err is NULL and fd is the stream's socket. */
    void (*on_open)(void *user, int fd, const struct err *err);
    void *user;
};

struct http_stream *http_stream_new(struct loop *loop, const struct http_stream_opts *opts);
struct http_stream *http_stream_free(struct http_stream *s); /* NULL */

enum { HTTP_STREAM_RECORD_BYTES = 16384 }; /* A smaller read can leave data behind that the socket does not signal. */
/* Both return a length, -EAGAIN or -ECONNRESET. After -EAGAIN, the next write must start with the same data. */
ssize_t http_stream_read(struct http_stream *s, void *data, size_t len);
ssize_t http_stream_write(struct http_stream *s, const void *data, size_t len);
/* Returns true if the next read must not wait for the socket, because the TLS session with a proxy may hold data. */
bool http_stream_may_have_input(const struct http_stream *s);
