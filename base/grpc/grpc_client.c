/* SPDX-License-Identifier: Apache-2.0 */
/* grpc_client.c - sends a gRPC call as an HTTP/2 request, and reads its status from the trailers. */
#include "base/grpc.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/grpc_frame.h"
#include "base/http.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

enum { CHUNK_BYTES = 64 * 1024 }; /* This is enough for one read that follows an incomplete message. */

struct grpc_exchange {
    struct grpc_client_call *call; /* It is NULL once the call is cancelled. */
    struct http_call http;
    const struct protobuf_type *response_type;
    char *endpoint; /* "unix /run/x.sock" */
    struct buf received;
    bool delivering; /* on_message is running. */
};

static void grpc_exchange_free(struct grpc_exchange *x)
{
    http_call_cancel(&x->http);
    buf_done(&x->received);
    free(x->endpoint);
    free(x);
}

static void grpc_exchange_end(struct grpc_exchange *x, const struct grpc_status *status, const void *response)
{
    struct grpc_client_call *call = x->call;

    call->impl = NULL;
    x->call = NULL;
    call->on_done(call, status, response);
}

/* ---- responses ---- */

/* Maps a decoding error to the status code that grpc-go reports. */
static enum grpc_code grpc_code_of(int error)
{
    if (error == -E2BIG)
        return GRPC_RESOURCE_EXHAUSTED;
    if (error == -ENOTSUP)
        return GRPC_UNIMPLEMENTED;
    return GRPC_INTERNAL;
}

static int grpc_exchange_deliver(struct grpc_exchange *x, const char *data, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_GRPC_ARENA_BYTES);
    void *message = arena_alloc(arena, x->response_type->size);
    int r = protobuf_decode(x->response_type, data, len, arena, message, err);

    if (r < 0)
        return r;
    x->delivering = true;
    x->call->on_message(x->call, message);
    x->delivering = false;
    return 0;
}

static enum http_data grpc_exchange_on_data(struct http_call *call, const void *data, size_t len)
{
    struct grpc_exchange *x = container_of(call, struct grpc_exchange, http);
    struct err err = ERR_INIT;
    const char *message = NULL;
    size_t message_len = 0;
    int r = buf_receive(&x->received, data, len);

    if (r < 0)
        err_set(&err, r, "the response exceeds the maximum message size");
    while (r >= 0) {
        r = grpc_frame_first(x->received.data, x->received.len, &message, &message_len, &err);
        if (r <= 0 || !x->call->on_message)
            break;
        r = grpc_exchange_deliver(x, message, message_len, &err);
        if (!x->call) {
            grpc_exchange_free(x);
            return HTTP_DATA_OK;
        }
        buf_consume(&x->received, (size_t)(message + message_len - x->received.data));
    }
    if (r < 0) {
        grpc_exchange_end(x, &(struct grpc_status){ .code = grpc_code_of(r), .message = err.msg }, NULL);
        grpc_exchange_free(x);
    }
    return HTTP_DATA_OK;
}

static void grpc_exchange_decode_response(struct grpc_exchange *x)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_GRPC_ARENA_BYTES);
    void *response = arena_alloc(arena, x->response_type->size);
    struct err err = ERR_INIT;
    const char *message = NULL;
    size_t len = 0;
    int r = grpc_frame_read(&x->received, &message, &len, &err);

    x->call->arena = arena;
    if (r == 0)
        r = protobuf_decode(x->response_type, message, len, arena, response, &err);
    if (r < 0)
        grpc_exchange_end(x, &(struct grpc_status){ .code = grpc_code_of(r), .message = err.msg }, NULL);
    else
        grpc_exchange_end(x, &(struct grpc_status){ .code = GRPC_OK, .message = err.msg }, response);
}

static void grpc_exchange_read_status(struct grpc_exchange *x)
{
    const char *status = http_call_header(&x->http, "grpc-status");
    AUTO(buf_done) struct buf message = BUF_TEXT;
    int64_t code = GRPC_UNKNOWN;

    if (!status || str_to_i64(status, 0, INT32_MAX, &code) < 0)
        buf_printf(&message, "unexpected HTTP status code received from server: %d", http_call_status(&x->http));
    else
        buf_add_percent_decoded(&message, str_or(http_call_header(&x->http, "grpc-message"), ""));
    if (code == GRPC_OK && !x->call->on_message)
        grpc_exchange_decode_response(x);
    else
        grpc_exchange_end(x, &(struct grpc_status){ .code = (enum grpc_code)code, .message = buf_str(&message) }, NULL);
}

/* ---- connection errors ---- */

static char *grpc_connection_error_text(const struct grpc_exchange *x, const struct err *err)
{
    const char *why = NULL;

    switch (err->code) {
    case -ETIMEDOUT:
        return xstrdup("context deadline exceeded");
    case -ECONNRESET:
        return xstrdup("error reading from server: EOF");
    case -ENOENT:
        why = "no such file or directory";
        break;
    case -ECONNREFUSED:
        why = "connection refused";
        break;
    case -EACCES:
        why = "permission denied";
        break;
    default:
        return xasprintf("connection error: desc = \"%s\"", err->msg);
    }
    return xasprintf("connection error: desc = \"transport: Error while dialing: dial %s: connect: %s\"", x->endpoint,
                     why);
}

static void grpc_exchange_on_done(struct http_call *call, const struct err *err)
{
    struct grpc_exchange *x = container_of(call, struct grpc_exchange, http);

    if (err->code) {
        AUTO(free) char *why = grpc_connection_error_text(x, err);
        enum grpc_code code = err->code == -ETIMEDOUT ? GRPC_DEADLINE_EXCEEDED : GRPC_UNAVAILABLE;
        grpc_exchange_end(x, &(struct grpc_status){ .code = code, .message = why, .error = err->code }, NULL);
    } else {
        grpc_exchange_read_status(x);
    }
    grpc_exchange_free(x);
}

/* ---- public functions ---- */

char *grpc_status_text(const struct grpc_status *s)
{
    static const char *const names[] = {
        "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
        "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
        "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
        "DataLoss", "Unauthenticated"
    };

    if ((size_t)s->code < ARRAY_LEN(names))
        return xasprintf("rpc error: code = %s desc = %s", names[s->code], s->message);
    return xasprintf("rpc error: code = Code(%d) desc = %s", (int)s->code, s->message);
}

void grpc_client_init(struct grpc_client_call *a, grpc_message_fn on_message, grpc_done_fn on_done)
{
    *a = (struct grpc_client_call){ .on_message = on_message, .on_done = on_done };
}

int grpc_client_start(struct grpc_client_call *a, struct http_pool *pool, const struct grpc_request *r, struct err *err)
{
    AUTO(free) char *url = xasprintf("http://localhost%s", r->method);
    AUTO(free) char *timeout = xasprintf("%lldS", (long long)(r->timeout_ms + 999) / 1000);
    AUTO(buf_done) struct buf body = BUF_TEXT;
    const struct http_header headers[] = { { "Content-Type", "application/grpc" },
                                           { "TE", "trailers" },
                                           { "grpc-timeout", timeout } };
    struct grpc_exchange *x = NEW(struct grpc_exchange);

    grpc_frame_write(r->type, r->message, &body);
    x->call = a;
    x->response_type = r->response_type;
    x->endpoint = xasprintf("unix %s", r->socket);
    buf_init(&x->received, LIMIT_GRPC_RESPONSE_BYTES + CHUNK_BYTES);
    http_call_init(&x->http, NULL, grpc_exchange_on_data, grpc_exchange_on_done);
    const struct http_request request = {
        .method = "POST",
        .url = url,
        .socket = r->socket,
        .headers = headers,
        .headers_len = ARRAY_LEN(headers) - (r->timeout_ms ? 0 : 1),
        .body = body.data,
        .body_len = body.len,
        .total_timeout_ms = r->timeout_ms,
        .body_max_bytes = SIZE_MAX,
    };
    int ret = http_call_start(&x->http, pool, &request, err);
    if (ret < 0)
        grpc_exchange_free(x);
    else
        a->impl = x;
    return ret;
}

void grpc_client_cancel(struct grpc_client_call *a)
{
    struct grpc_exchange *x = TAKE_PTR(a->impl);

    if (!x)
        return;
    x->call = NULL;
    if (!x->delivering)
        grpc_exchange_free(x);
}

struct http_pool *grpc_pool_new(struct loop *loop, const char *name)
{
    return http_pool_new(loop,
                         &(struct http_pool_opts){ .name = name, .proxy = "", .http2_only = true, .single_use = true });
}
