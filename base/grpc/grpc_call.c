/* SPDX-License-Identifier: Apache-2.0 */
/* grpc_call.c - handles one call on the server, from the request headers to the response. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/grpc_frame.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "grpc_private.h"

static void grpc_call_free_unless_used(struct grpc_call *c)
{
    if (c->owned || c->connection)
        return;
    loop_timer_stop(&c->deadline);
    arena_unref(c->arena);
    buf_done(&c->body);
    free(c->message);
    free(c->path);
    free(c);
}

static void grpc_call_cancel(struct grpc_call *c)
{
    void (*cancel)(void *user) = TAKE_PTR(c->cancel);

    if (c->owned && cancel)
        cancel(c->cancel_user);
}

/* ---- the response ---- */

#define HEADER(header, text)                                                                                      \
    {                                                                                                             \
        .name = (uint8_t *)(uintptr_t)(header), .value = (uint8_t *)(uintptr_t)(text), .namelen = strlen(header), \
        .valuelen = strlen(text), .flags = NGHTTP2_NV_FLAG_NONE                                                   \
    }

static int grpc_call_submit_trailers(const struct grpc_call *c, nghttp2_session *session)
{
    char status[16];

    (void)snprintf(status, sizeof(status), "%d", (int)c->code);
    const nghttp2_nv trailers[] = { HEADER("grpc-status", status), HEADER("grpc-message", str_or(c->message, "")) };
    return nghttp2_submit_trailer(session, c->stream, trailers, c->message ? 2 : 1);
}

static ssize_t grpc_call_on_read(nghttp2_session *session, int32_t stream, uint8_t *out, size_t len, uint32_t *flags,
                                 nghttp2_data_source *source, void *user)
{
    struct grpc_call *c = source->ptr;
    size_t left = c->body.len - c->sent;

    (void)stream;
    (void)user;
    if (len > left)
        len = left;
    memcpy(out, buf_str(&c->body) + c->sent, len);
    c->sent += len;
    if (c->sent < c->body.len)
        return (ssize_t)len;
    if (c->responded) {
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        return grpc_call_submit_trailers(c, session) == 0 ? (ssize_t)len : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (len == 0)
        return NGHTTP2_ERR_DEFERRED;
    buf_done(&c->body);
    c->sent = 0;
    if (c->drained)
        loop_defer_start(c->drained);
    return (ssize_t)len;
}

static void grpc_call_submit_body(struct grpc_call *c)
{
    const nghttp2_nv headers[] = { HEADER(":status", "200"), HEADER("content-type", "application/grpc") };
    const nghttp2_data_provider data = { .source.ptr = c, .read_callback = grpc_call_on_read };

    (void)nghttp2_submit_response(c->connection->session, c->stream, headers, ARRAY_LEN(headers), &data);
}

/* Only the first response is sent. The deadline may have expired before the owner responds. */
static bool grpc_call_begin_response(struct grpc_call *c)
{
    bool first = c->connection && !c->responded;

    c->responded = true;
    loop_timer_stop(&c->deadline);
    if (first)
        loop_defer_start(&c->connection->flush);
    return first;
}

static void grpc_call_send_error(struct grpc_call *c, enum grpc_code code, const char *text)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;
    char status[16];

    if (!grpc_call_begin_response(c))
        return;
    (void)snprintf(status, sizeof(status), "%d", (int)code);
    grpc_message_write(text, &message);
    if (c->is_streaming) {
        c->code = code;
        c->message = buf_take(&message);
        (void)nghttp2_session_resume_data(c->connection->session, c->stream);
        return;
    }
    const nghttp2_nv headers[] = { HEADER(":status", "200"), HEADER("content-type", "application/grpc"),
                                   HEADER("grpc-status", status), HEADER("grpc-message", buf_str(&message)) };
    (void)nghttp2_submit_response(c->connection->session, c->stream, headers, ARRAY_LEN(headers), NULL);
}

void grpc_respond(struct grpc_call *c, const void *response)
{
    if (arena_failed(c->arena)) { /* A list without the items that did not fit would look complete. */
        grpc_call_send_error(c, GRPC_RESOURCE_EXHAUSTED, "the response is too large");
    } else if (grpc_call_begin_response(c)) {
        grpc_frame_write(c->method->response, response, &c->body);
        grpc_call_submit_body(c);
    }
    c->owned = false;
    grpc_call_free_unless_used(c);
}

void grpc_fail(struct grpc_call *c, enum grpc_code code, const char *fmt, ...)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&text, fmt, ap);
    va_end(ap);
    grpc_call_send_error(c, code, buf_str(&text));
    c->owned = false;
    grpc_call_free_unless_used(c);
}

void grpc_send(struct grpc_call *c, const void *message)
{
    if (c->responded)
        return;
    if (c->sent > c->body.len / 2) {
        buf_consume(&c->body, c->sent);
        c->sent = 0;
    }
    grpc_frame_write(c->method->response, message, &c->body);
    if (c->is_streaming) {
        (void)nghttp2_session_resume_data(c->connection->session, c->stream); /* It fails unless the stream waits. */
    } else {
        c->is_streaming = true;
        grpc_call_submit_body(c);
    }
    loop_defer_start(&c->connection->flush);
}

size_t grpc_call_backlog_bytes(const struct grpc_call *c)
{
    return c->body.len - c->sent;
}

void grpc_call_on_drained(struct grpc_call *c, struct loop_defer *drained)
{
    c->drained = drained;
}

/* ---- the request ---- */

static void grpc_call_drop_request(struct grpc_call *c)
{
    c->connection->held_bytes -= c->body.len;
    buf_done(&c->body);
}

static void grpc_call_on_deadline(struct loop_timer *t)
{
    struct grpc_call *c = container_of(t, struct grpc_call, deadline);

    grpc_call_send_error(c, GRPC_DEADLINE_EXCEEDED,
                         c->owned ? "context deadline exceeded" : "the request is not complete");
    grpc_call_cancel(c);
}

struct grpc_call *grpc_call_new(struct grpc_connection *connection, int32_t stream)
{
    struct grpc_call *c = NEW(struct grpc_call);

    c->connection = connection;
    c->stream = stream;
    buf_init(&c->body, LIMIT_GRPC_REQUEST_BYTES);
    list_push_back(&connection->calls, &c->node);
    loop_timer_init(&c->deadline, connection->server->loop, "grpc deadline", grpc_call_on_deadline);
    loop_timer_start(&c->deadline, LIMIT_GRPC_REQUEST_S * 1000);
    return c;
}

int grpc_call_header(struct grpc_call *c, const char *name, const char *value)
{
    if (str_eq(name, ":path")) {
        free(c->path);
        c->path = xstrdup(value);
    }
    return str_eq(name, "grpc-timeout") ? grpc_timeout_parse(value, &c->timeout_ms) : 0;
}

void grpc_call_receive(struct grpc_call *c, const void *data, size_t len)
{
    if (c->responded)
        return;
    int r = -E2BIG;
    if (c->connection->held_bytes + len <= LIMIT_GRPC_HELD_BYTES)
        r = buf_receive(&c->body, data, len);
    if (r < 0) {
        grpc_call_drop_request(c);
        grpc_call_send_error(c, GRPC_RESOURCE_EXHAUSTED, "the request is too large");
    } else {
        c->connection->held_bytes += len;
    }
}

static void grpc_call_refuse_method(struct grpc_call *c)
{
    const char *why = c->connection->server->opts.others;
    AUTO(free) char *text = xasprintf("unknown method %s%s%s", str_or(c->path, ""), why ? ": " : "", str_or(why, ""));

    grpc_call_send_error(c, GRPC_UNIMPLEMENTED, text);
}

void grpc_call_complete(struct grpc_call *c)
{
    struct grpc_server *s = c->connection->server;
    struct err err = ERR_INIT;
    const char *message;
    size_t len;

    if (c->responded)
        return;
    for (size_t i = 0; i < s->opts.methods_len && !c->method; i++)
        if (str_eq(s->opts.methods[i].path, c->path))
            c->method = &s->opts.methods[i];
    if (!c->method) {
        grpc_call_refuse_method(c);
        return;
    }
    c->arena = arena_new(LIMIT_GRPC_ARENA_BYTES);
    void *request = arena_alloc(c->arena, c->method->request->size);
    int r = grpc_frame_read(&c->body, &message, &len, &err);
    if (r == 0)
        r = protobuf_decode(c->method->request, message, len, c->arena, request, &err);
    grpc_call_drop_request(c);
    if (r < 0) {
        enum grpc_code code = GRPC_INTERNAL;
        if (r == -ENOTSUP)
            code = GRPC_UNIMPLEMENTED;
        else if (r == -E2BIG)
            code = GRPC_RESOURCE_EXHAUSTED;
        grpc_call_send_error(c, code, err.msg);
        return;
    }
    if (c->timeout_ms)
        loop_timer_start(&c->deadline, c->timeout_ms);
    else
        loop_timer_stop(&c->deadline);
    c->owned = true;
    c->method->serve(s->opts.user, c, request);
}

void grpc_call_close(struct grpc_call *c)
{
    list_remove(&c->node);
    if (!c->responded && !c->owned)
        grpc_call_drop_request(c);
    c->responded = true;
    loop_timer_stop(&c->deadline);
    grpc_call_cancel(c); /* The connection still holds the call, because the owner may release it here. */
    c->connection = NULL;
    grpc_call_free_unless_used(c);
}

struct arena *grpc_call_arena(struct grpc_call *c)
{
    return c->arena;
}

void grpc_call_on_cancel(struct grpc_call *c, void (*fn)(void *user), void *user)
{
    c->cancel = fn;
    c->cancel_user = user;
}
