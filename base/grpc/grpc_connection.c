/* SPDX-License-Identifier: Apache-2.0 */
/* grpc_connection.c - runs the HTTP/2 session on the socket of one client. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/mem.h"
#include "grpc_private.h"

enum { READ_BYTES = 16 * 1024, OUT_BYTES = 64 * 1024 };

void grpc_connection_end(struct grpc_connection *c)
{
    struct grpc_server *s = c->server;
    struct grpc_call *call;

    while ((call = list_first(&c->calls, struct grpc_call, node)))
        grpc_call_close(call);
    list_remove(&c->node);
    s->connections_len--;
    loop_fd_stop(&c->source);
    loop_defer_stop(&c->flush);
    loop_timer_stop(&c->stall);
    nghttp2_session_del(c->session);
    buf_done(&c->out);
    (void)close(c->fd);
    free(c);
    if (s->connections_len == 0 && s->fd >= 0 && s->opts.on_idle)
        s->opts.on_idle(s->opts.user);
}

/* ---- receiving ---- */

static int grpc_on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct grpc_connection *c = user;

    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        struct grpc_call *call = grpc_call_new(c, frame->hd.stream_id);
        (void)nghttp2_session_set_stream_user_data(session, frame->hd.stream_id, call);
        list_remove(&c->node); /* The most recently used connection goes last. */
        list_push_back(&c->server->connections, &c->node);
    }
    return 0;
}

static int grpc_on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                          const uint8_t *value, size_t value_len, uint8_t flags, void *user)
{
    struct grpc_call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

    (void)name_len; /* nghttp2 terminates the name and the value with a NUL. */
    (void)value_len;
    (void)flags;
    (void)user;
    return call && grpc_call_header(call, (const char *)name, (const char *)value) < 0
               ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE
               : 0;
}

static int grpc_on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t len,
                        void *user)
{
    struct grpc_call *call = nghttp2_session_get_stream_user_data(session, stream);

    (void)flags;
    (void)user;
    if (call)
        grpc_call_receive(call, data, len);
    return 0;
}

static int grpc_on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct grpc_call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

    (void)user;
    const bool is_request_frame = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    if (call && is_request_frame && frame->hd.flags & NGHTTP2_FLAG_END_STREAM)
        grpc_call_complete(call);
    return 0;
}

static int grpc_on_stream_close(nghttp2_session *session, int32_t stream, uint32_t error_code, void *user)
{
    struct grpc_call *call = nghttp2_session_get_stream_user_data(session, stream);

    (void)error_code;
    (void)user;
    if (call)
        grpc_call_close(call);
    return 0;
}

/* Returns false if the connection must be closed. */
static bool grpc_connection_read(struct grpc_connection *c)
{
    uint8_t data[READ_BYTES];
    ssize_t n = read(c->fd, data, sizeof(data));

    if (n < 0)
        return errno == EAGAIN || errno == EINTR;
    if (n <= 0)
        return false;
    return nghttp2_session_mem_recv(c->session, data, (size_t)n) == n;
}

/* ---- sending ---- */

/* Returns false if the connection must be closed. */
static bool grpc_connection_flush(struct grpc_connection *c)
{
    const uint8_t *data;
    ssize_t n = 1;

    while (n > 0 || c->out.len) {
        while (c->out.len < OUT_BYTES) {
            n = nghttp2_session_mem_send(c->session, &data);
            if (n <= 0)
                break;
            buf_add(&c->out, data, (size_t)n);
        }
        if (n < 0)
            return false;
        if (!c->out.len)
            break;
        ssize_t sent = send(c->fd, c->out.data, c->out.len, MSG_NOSIGNAL);
        if (sent < 0)
            return errno == EAGAIN || errno == EINTR;
        buf_consume(&c->out, (size_t)sent);
        loop_timer_stop(&c->stall);
    }
    return nghttp2_session_want_read(c->session) || nghttp2_session_want_write(c->session);
}

/* Returns true if output is waiting for the client to read it. */
static bool grpc_connection_has_output(const struct grpc_connection *c)
{
    struct grpc_call *call;

    list_each(call, &c->calls, struct grpc_call, node)
        if ((call->responded || call->is_streaming) && call->sent < call->body.len)
            return true;
    return c->out.len > 0;
}

static void grpc_connection_advance(struct grpc_connection *c)
{
    if (!grpc_connection_flush(c)) {
        struct grpc_server *s = c->server;
        grpc_connection_end(c);
        grpc_server_watch(s);
        return;
    }
    if (!grpc_connection_has_output(c))
        loop_timer_stop(&c->stall);
    else if (!loop_timer_running(&c->stall))
        loop_timer_start(&c->stall, LIMIT_GRPC_STALL_S * 1000);
    (void)loop_fd_start(&c->source, c->fd, LOOP_READ | (c->out.len ? LOOP_WRITE : 0));
}

static void grpc_connection_on_ready(struct loop_fd *f, int events)
{
    struct grpc_connection *c = container_of(f, struct grpc_connection, source);

    if (events & (LOOP_READ | LOOP_HANGUP)) {
        if (!grpc_connection_read(c)) {
            struct grpc_server *s = c->server;
            (void)grpc_connection_flush(c); /* After a protocol error, this sends the reason to the client. */
            grpc_connection_end(c);
            grpc_server_watch(s);
            return;
        }
    }
    grpc_connection_advance(c);
}

static void grpc_connection_on_flush(struct loop_defer *d)
{
    grpc_connection_advance(container_of(d, struct grpc_connection, flush));
}

static void grpc_connection_on_stall(struct loop_timer *t)
{
    struct grpc_connection *c = container_of(t, struct grpc_connection, stall);
    struct grpc_server *s = c->server;

    grpc_connection_end(c);
    grpc_server_watch(s);
}

/* ---- setup ---- */

static nghttp2_session *grpc_session_new(struct grpc_connection *c)
{
    const nghttp2_settings_entry settings[] = { { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, LIMIT_GRPC_STREAMS } };
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    nghttp2_session *session = NULL;

    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        out_of_memory();
    if (nghttp2_option_new(&option) != 0)
        out_of_memory();
    /* grpc-go before 1.57 sends the socket's path as :authority, which HTTP forbids and Go's server accepts. */
    nghttp2_option_set_no_http_messaging(option, 1);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, grpc_on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, grpc_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, grpc_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, grpc_on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, grpc_on_stream_close);
    if (nghttp2_session_server_new2(&session, callbacks, c, option) != 0)
        out_of_memory();
    if (nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, ARRAY_LEN(settings)) != 0)
        out_of_memory();
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(option);
    return session;
}

void grpc_connection_start(struct grpc_server *s, int fd)
{
    struct grpc_connection *c = NEW(struct grpc_connection);

    *c = (struct grpc_connection){ .server = s, .fd = fd, .out = BUF_TEXT };
    list_init(&c->calls);
    list_push_back(&s->connections, &c->node);
    s->connections_len++;
    loop_fd_init(&c->source, s->loop, "grpc", grpc_connection_on_ready);
    loop_defer_init(&c->flush, s->loop, "grpc", grpc_connection_on_flush);
    loop_timer_init(&c->stall, s->loop, "grpc stall", grpc_connection_on_stall);
    c->session = grpc_session_new(c);
    grpc_connection_advance(c);
}
