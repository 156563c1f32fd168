/* SPDX-License-Identifier: Apache-2.0 */
/* response.h - reads the response to a probe or hook, and accepts what Go's net/http accepts. No I/O. */
#pragma once

#include "base/limits.h"
#include "request.h"

#define PROBE_HEAD_BYTES (10 * MIB) /* Go's limit, for all status lines and headers together */
#define PROBE_BODY_BYTES (10 * KIB) /* The kubelet reads no more. */

struct probe_response {
    bool has_head; /* The final status and its headers have arrived. */
    bool complete; /* So has the whole body. */
    int status;
    int64_t length; /* of the body, as declared; -1: unknown */
    char *location; /* NULL: none */
    bool has_retry_after;
    struct buf body;
    int grpc_status;    /* from the headers or trailers of HTTP/2; -1: none */
    char *grpc_message; /* likewise, percent-encoded; NULL: none */
};

#define PROBE_RESPONSE_INIT \
    ((struct probe_response){ .length = -1, .body = BUF_INIT(PROBE_BODY_BYTES), .grpc_status = -1 })

/* Returns true if the server of a failed check wants fewer requests. */
static inline bool probe_response_is_throttled(const struct probe_response *r)
{
    return r->status == 429 || r->has_retry_after;
}

static inline void probe_response_done(struct probe_response *r)
{
    free(r->location);
    free(r->grpc_message);
    buf_done(&r->body);
    *r = PROBE_RESPONSE_INIT;
}

/*
 * The functions that receive take the next bytes of the connection; len 0 is its end. They return 0, or -EPROTO for a
 * malformed or truncated response. Do not call them again after an error, or once the response is complete.
 */

/* ---- HTTP/1 ---- */

struct http1;
struct http1 *http1_new(struct probe_response *response);
struct http1 *http1_free(struct http1 *h);
int http1_receive(struct http1 *h, const char *data, size_t len, struct err *err);

/* ---- HTTP/2 ---- */

struct http2;
/* The session appends the request to out at once, and later its replies to the server's frames. */
struct http2 *http2_new(const struct probe_request *request, struct probe_response *response, struct buf *out);
struct http2 *http2_free(struct http2 *h);
/* -EAGAIN: the server has refused the stream without processing the request. */
int http2_receive(struct http2 *h, const char *data, size_t len, struct err *err);
