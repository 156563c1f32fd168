/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stream.c - copies between the connection to a streaming server and the caller's sockets.
 *
 *   server ─▶ in ─▶ codec ─▶ pending ─▶ stdout, stderr
 *   server ◀─ codec.out ◀────────────── stdin, terminal size
 *
 * The server is not read while output is pending, and the caller's input is not read while codec.out is full. The two
 * directions do not wait for each other. The caller's sockets reach their end only when the result is known.
 */
#include "stream.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "base/limits.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "stream_protocol.h"

enum { CHUNK_BYTES = 32 * 1024, PING_MS = 30 * 1000 };

struct session_socket {
    struct cri_session *session;
    struct loop_fd source;
    int fd;             /* -1 if it is unused or closed */
    bool tracks_reader; /* A hang-up on this socket means that the caller has closed an output. */
};

struct cri_session {
    struct list node;
    struct cri_codec codec;
    char *authority;
    struct session_socket server, local[CRI_CHANNEL_NR];
    struct loop_timer deadline; /* It limits the handshake, and the time that an abandoned session remains. */
    struct loop_timer ping;
    struct buf in;
    size_t parsed;             /* This many bytes at the front of "in" have been parsed. */
    struct cri_output pending; /* It points into "in". */
    bool idle;                 /* Nothing has been received since the ping timer last fired. */
    bool abandoned;            /* The caller has closed all outputs. */
    bool has_result;
    int exit_code;
    struct err err;
    void (*exited)(void *user, int exit_code, const struct err *err);
    void *user;
};

static bool cri_io_must_wait(ssize_t result)
{
    return result < 0 && (errno == EAGAIN || errno == EINTR);
}

static void session_socket_close(struct session_socket *socket)
{
    loop_fd_stop(&socket->source);
    cleanup_close(&socket->fd);
    socket->tracks_reader = false;
}

static void cri_session_free(struct cri_session *s)
{
    list_remove(&s->node);
    session_socket_close(&s->server);
    for (enum cri_channel channel = 0; channel < CRI_CHANNEL_NR; channel++)
        session_socket_close(&s->local[channel]);
    loop_timer_stop(&s->deadline);
    loop_timer_stop(&s->ping);
    cri_codec_done(&s->codec);
    buf_done(&s->in);
    free(s->authority);
    free(s);
}

static void cri_session_end(struct cri_session *s)
{
    const struct cri_session ended = *s;

    cri_session_free(s);
    if (ended.exited)
        ended.exited(ended.user, ended.exit_code, ended.err.code ? &ended.err : NULL);
}

/* Records the first result, which is an exit code or an error. */
static void cri_session_set_result(struct cri_session *s, int result, const struct err *err)
{
    if (s->has_result)
        return;
    s->has_result = true;
    s->pending.len = 0;
    if (result < 0)
        err_copy(&s->err, err);
    else
        s->exit_code = result;
    session_socket_close(&s->server);
}

static void cri_session_fail(struct cri_session *s, int code, const char *reason)
{
    struct err err = ERR_INIT;

    cri_session_set_result(s, err_set(&err, code, "the runtime's streaming server at %s: %s", s->authority, reason),
                           &err);
}

/* ---- To the caller ---- */

/* Returns the number of bytes of data that were sent, as send() does. */
static ssize_t cri_session_send_packet(struct cri_session *s, enum rt_packet_type type, const char *data, size_t len)
{
    char packet[1 + RT_PACKET_BYTES];

    len = len < RT_PACKET_BYTES ? len : RT_PACKET_BYTES;
    packet[0] = (char)type;
    memcpy(packet + 1, data, len);
    return send(s->local[CRI_CHANNEL_STDOUT].fd, packet, 1 + len, MSG_NOSIGNAL) < 0 ? -1 : (ssize_t)len;
}

/* Returns false if the caller has to read first. Output that has no reader is dropped. */
static bool cri_session_deliver_output(struct cri_session *s)
{
    struct cri_output *o = &s->pending;
    const enum rt_packet_type type = o->channel == CRI_CHANNEL_STDOUT ? RT_PACKET_STDOUT : RT_PACKET_STDERR;

    while (o->len) {
        const ssize_t n = s->codec.kind == CRI_STREAM_ATTACH
                              ? cri_session_send_packet(s, type, o->data, o->len)
                              : send(s->local[o->channel].fd, o->data, o->len, MSG_NOSIGNAL);
        if (cri_io_must_wait(n))
            return false;
        if (n < 0 && errno != EPIPE && errno != ECONNRESET && errno != EBADF) {
            cri_session_fail(s, -errno, strerror(errno));
            return false;
        }
        const size_t used = n < 0 ? o->len : (size_t)n;
        o->data += used;
        o->len -= used;
    }
    return true;
}

/* Returns false if the caller has to read first. */
static bool cri_session_deliver_result(struct cri_session *s)
{
    const size_t len = strlen(s->err.msg);

    if (s->codec.kind == CRI_STREAM_ATTACH)
        return !cri_io_must_wait(
            cri_session_send_packet(s, s->err.code ? RT_PACKET_ERROR : RT_PACKET_END, s->err.msg, len));
    if (s->codec.kind == CRI_STREAM_PORT_FORWARD && s->err.code)
        (void)send(s->local[CRI_CHANNEL_STDERR].fd, s->err.msg, len, MSG_NOSIGNAL); /* The socket is empty. */
    return true;
}

/* Parses and delivers the received bytes. Returns whether it needs more. */
static bool cri_session_parse(struct cri_session *s)
{
    struct err err = ERR_INIT;

    while (!s->has_result) {
        if (!cri_session_deliver_output(s))
            return false;
        const ssize_t n =
            cri_codec_read(&s->codec, buf_str(&s->in) + s->parsed, s->in.len - s->parsed, &s->pending, &err);
        if (n == 0)
            return true;
        if (n < 0)
            cri_session_fail(s, err.code, err.msg);
        else if (s->codec.finished)
            cri_session_set_result(s, cri_codec_result(&s->codec, &err), &err);
        else
            s->parsed += (size_t)n;
    }
    return false;
}

static void cri_session_receive(struct cri_session *s)
{
    struct err err = ERR_INIT;

    if (!cri_session_parse(s))
        return;
    buf_consume(&s->in, s->parsed);
    s->parsed = 0;
    char *space = buf_reserve(&s->in, CHUNK_BYTES);
    if (!space) {
        cri_session_fail(s, -ENOMEM, strerror(ENOMEM));
        return;
    }
    const ssize_t n = recv(s->server.fd, space, CHUNK_BYTES, 0);
    if (cri_io_must_wait(n))
        return;
    if (n > 0) {
        s->idle = false;
        buf_commit(&s->in, (size_t)n);
        (void)cri_session_parse(s);
    } else if (n < 0 && !s->codec.upgraded) {
        cri_session_fail(s, -errno, strerror(errno));
    } else {
        cri_session_set_result(s, cri_codec_result(&s->codec, &err), &err);
    }
}

/* ---- To the server ---- */

static bool cri_session_takes_input(const struct cri_session *s)
{
    return s->codec.upgraded && !s->has_result && s->codec.out.len < CRI_CODEC_OUT_BYTES;
}

/* rt_terminal_resize() writes "1 ROWS COLUMNS\n" to a descriptor that is not a terminal. */
static void cri_session_resize(struct cri_session *s, const char *message, size_t len)
{
    AUTO(free) char *line = xstrndup(message, len - 1);
    AUTO(strv_free) char **fields = strv_split(line, ' ');
    uint64_t rows, columns;

    if (strv_len(fields) == 3 && str_to_u64(fields[1], UINT16_MAX, &rows) == 0 &&
        str_to_u64(fields[2], UINT16_MAX, &columns) == 0)
        cri_codec_write_size(&s->codec, (uint16_t)rows, (uint16_t)columns);
}

static void cri_session_read_input(struct cri_session *s, enum cri_channel channel)
{
    struct session_socket *socket = &s->local[channel];
    UNINITIALIZED char data[CHUNK_BYTES];

    while (socket->fd >= 0 && cri_session_takes_input(s)) {
        const ssize_t n = recv(socket->fd, data, sizeof(data), 0);
        if (cri_io_must_wait(n))
            return;
        if (channel == CRI_CHANNEL_STDIN)
            cri_codec_write_input(&s->codec, data, n > 0 ? (size_t)n : 0);
        else if (n > 0)
            cri_session_resize(s, data, (size_t)n);
        if (n <= 0)
            session_socket_close(socket);
    }
}

static void cri_session_send(struct cri_session *s)
{
    struct buf *out = &s->codec.out;

    if (s->has_result || !out->len)
        return;
    const ssize_t n = send(s->server.fd, out->data, out->len, MSG_NOSIGNAL);
    if (cri_io_must_wait(n))
        return;
    if (n >= 0) {
        buf_consume(out, (size_t)n);
    } else if (s->codec.upgraded && (errno == EPIPE || errno == ECONNRESET)) {
        /* The command has exited without reading all input. Its output and its result can still be received. */
        buf_clear(out);
        session_socket_close(&s->local[CRI_CHANNEL_STDIN]);
    } else {
        cri_session_fail(s, -errno, strerror(errno));
    }
}

/* ---- Events ---- */

static int cri_session_local_events(const struct cri_session *s, enum cri_channel channel)
{
    const bool is_blocked = s->codec.kind == CRI_STREAM_ATTACH ? s->pending.len || s->has_result
                                                               : s->pending.len && s->pending.channel == channel;

    if (channel == CRI_CHANNEL_STDIN || channel == CRI_CHANNEL_RESIZE)
        return cri_session_takes_input(s) ? LOOP_READ : 0;
    int events = is_blocked ? LOOP_WRITE : 0;
    if (s->local[channel].tracks_reader)
        events |= LOOP_HANGUP;
    return events;
}

static void session_socket_watch(struct session_socket *socket, int events)
{
    if (socket->fd >= 0)
        (void)loop_fd_start(&socket->source, socket->fd, events);
}

static void cri_session_advance(struct cri_session *s)
{
    cri_session_receive(s);
    cri_session_read_input(s, CRI_CHANNEL_RESIZE);
    cri_session_read_input(s, CRI_CHANNEL_STDIN);
    cri_session_send(s);

    if (s->codec.upgraded && !s->abandoned)
        loop_timer_stop(&s->deadline);
    /* The server ends a port-forward by itself after the end of the input. Closing earlier could lose some input. */
    if (s->abandoned && s->codec.kind != CRI_STREAM_PORT_FORWARD && s->local[CRI_CHANNEL_STDIN].fd < 0 &&
        !s->codec.out.len)
        cri_session_fail(s, -EPIPE, "the output has no reader");
    if (s->has_result) {
        if (cri_session_deliver_result(s)) {
            cri_session_end(s);
            return;
        }
    }
    int server_events = s->pending.len ? 0 : LOOP_READ;
    if (s->codec.out.len)
        server_events |= LOOP_WRITE;
    session_socket_watch(&s->server, server_events);
    for (enum cri_channel channel = 0; channel < CRI_CHANNEL_NR; channel++)
        session_socket_watch(&s->local[channel], cri_session_local_events(s, channel));
}

static void cri_session_on_socket(struct loop_fd *source, int events)
{
    struct session_socket *socket = container_of(source, struct session_socket, source);
    struct cri_session *s = socket->session;

    if (socket->tracks_reader && (events & LOOP_HANGUP)) {
        session_socket_close(socket);
        s->abandoned = !s->local[CRI_CHANNEL_STDOUT].tracks_reader && !s->local[CRI_CHANNEL_STDERR].tracks_reader;
        if (s->abandoned && s->codec.upgraded)
            loop_timer_start(&s->deadline, (int64_t)LIMIT_STREAM_FAREWELL_S * 1000);
    }
    cri_session_advance(s);
}

static void cri_session_on_deadline(struct loop_timer *timer)
{
    struct cri_session *s = container_of(timer, struct cri_session, deadline);

    cri_session_fail(s, -ETIMEDOUT, "timed out");
    cri_session_advance(s);
}

/* The pings of kubectl end at the agent, so these keep the server's idle timeout from closing the session. A server
 * that has closed responds with a reset and drops its unsent output, so a busy session sends no ping. */
static void cri_session_on_ping(struct loop_timer *timer)
{
    struct cri_session *s = container_of(timer, struct cri_session, ping);

    if (s->idle && !s->pending.len && cri_session_takes_input(s))
        cri_codec_write_ping(&s->codec);
    s->idle = true;
    loop_timer_start(timer, PING_MS);
    cri_session_advance(s);
}

/* ---- Opening ---- */

static int cri_session_add_socket(struct cri_session *s, enum cri_channel channel, int type, int *ret_fd)
{
    int pair[2];

    if (socketpair(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
        return -errno;
    s->local[channel].fd = pair[0];
    s->local[channel].tracks_reader = channel == CRI_CHANNEL_STDOUT || channel == CRI_CHANNEL_STDERR;
    *ret_fd = pair[1];
    return 0;
}

static int cri_session_add_sockets(struct cri_session *s, struct rt_streams *ret, struct err *err)
{
    const bool is_attach = s->codec.kind == CRI_STREAM_ATTACH, is_forward = s->codec.kind == CRI_STREAM_PORT_FORWARD;
    const bool *channels = s->codec.channels;
    AUTO(close) int in = -1, out = -1, error = -1, terminal = -1;
    int r = 0;

    if (channels[CRI_CHANNEL_STDIN])
        r = cri_session_add_socket(s, CRI_CHANNEL_STDIN, SOCK_STREAM, &in);
    if (r == 0 && (is_attach || channels[CRI_CHANNEL_STDOUT]))
        r = cri_session_add_socket(s, CRI_CHANNEL_STDOUT, is_attach ? SOCK_SEQPACKET : SOCK_STREAM, &out);
    const bool needs_error_socket = is_forward || (channels[CRI_CHANNEL_STDERR] && !is_attach);
    if (r == 0 && needs_error_socket)
        r = cri_session_add_socket(s, CRI_CHANNEL_STDERR, SOCK_STREAM, &error);
    if (r == 0 && channels[CRI_CHANNEL_RESIZE])
        r = cri_session_add_socket(s, CRI_CHANNEL_RESIZE, SOCK_SEQPACKET, &terminal);
    if (r == 0 && is_forward) { /* One socket carries both directions. */
        s->local[CRI_CHANNEL_STDOUT].fd = fcntl(s->local[CRI_CHANNEL_STDIN].fd, F_DUPFD_CLOEXEC, 3);
        r = s->local[CRI_CHANNEL_STDOUT].fd < 0 ? -errno : 0;
    }
    if (r < 0)
        return err_errno(err, -r, "create the sockets of a stream");

    ret->stdin_fd = TAKE_FD(in);
    ret->stdout_fd = is_forward ? ret->stdin_fd : TAKE_FD(out);
    ret->stderr_fd = TAKE_FD(error);
    ret->terminal_fd = TAKE_FD(terminal);
    ret->packets = is_attach;
    return 0;
}

static int cri_session_connect(struct cri_session *s, const struct cri_stream_url *url, struct err *err)
{
    const int on = 1;

    s->server.fd = socket(url->address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (s->server.fd < 0)
        return err_errno(err, errno, "the runtime's streaming server at %s", s->authority);
    if (setsockopt(s->server.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0)
        return err_errno(err, errno, "the runtime's streaming server at %s", s->authority);
    if (connect(s->server.fd, &url->address.any, sizeof(url->address)) < 0 && errno != EINPROGRESS)
        return err_errno(err, errno, "the runtime's streaming server at %s", s->authority);
    return 0;
}

static void session_socket_init(struct session_socket *socket, struct cri_session *s, struct loop *loop)
{
    *socket = (struct session_socket){ .session = s, .fd = -1 };
    loop_fd_init(&socket->source, loop, "CRI stream", cri_session_on_socket);
}

int cri_stream_open(struct cri_streams *streams, const struct cri_stream_request *request, struct rt_streams *ret,
                    struct err *err)
{
    struct cri_stream_url url;
    int r = cri_stream_url_parse(request->url, &url, err);

    if (r < 0)
        return r;

    struct cri_session *s = NEW(struct cri_session);
    s->authority = xstrdup(url.authority);
    s->exited = request->kind == CRI_STREAM_EXEC ? request->exited : NULL;
    s->user = request->user;
    buf_init(&s->in, SPDY_HEADER_BYTES + LIMIT_STREAM_FRAME_BYTES + CHUNK_BYTES);
    session_socket_init(&s->server, s, streams->loop);
    for (enum cri_channel channel = 0; channel < CRI_CHANNEL_NR; channel++)
        session_socket_init(&s->local[channel], s, streams->loop);
    loop_timer_init(&s->deadline, streams->loop, "CRI stream", cri_session_on_deadline);
    loop_timer_init(&s->ping, streams->loop, "CRI stream", cri_session_on_ping);
    list_push_back(&streams->sessions, &s->node);

    r = cri_codec_init(&s->codec, request, &url, err);
    if (r == 0)
        r = cri_session_connect(s, &url, err);
    if (r == 0)
        r = cri_session_add_sockets(s, ret, err);
    if (r < 0) {
        cri_session_free(s);
        return r;
    }
    session_socket_watch(&s->server, LOOP_WRITE);
    loop_timer_start(&s->deadline, (int64_t)LIMIT_STREAM_CREATION_S * 1000);
    loop_timer_start(&s->ping, PING_MS);
    return 0;
}

void cri_streams_init(struct cri_streams *streams, struct loop *loop)
{
    streams->loop = loop;
    list_init(&streams->sessions);
}

void cri_streams_done(struct cri_streams *streams)
{
    struct cri_session *s;

    list_each(s, &streams->sessions, struct cri_session, node) {
        cri_session_fail(s, -ECANCELED, "the session was cancelled");
        (void)cri_session_deliver_result(s);
        cri_session_end(s);
    }
}
