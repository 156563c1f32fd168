/* SPDX-License-Identifier: Apache-2.0 */
/*
 * multiplexer.c - the connections inside a tunnel, and their flow control.
 *
 * The server has one "paused" flag for both directions of a connection. While it is set, the server sends neither data
 * nor Pause. When it reads our data and little is left, it clears the flag and says Resume. So:
 *
 * - Our Pause does not last, and we repeat it after each Resume. It bounds nothing: at LIMIT_TUNNEL_QUEUED_BYTES we
 *   stop reading the WebSocket, and close a connection that makes no progress.
 * - Our Pause suppresses the server's, whose buffer has no limit. We therefore wait for Resume after WINDOW_BYTES.
 * - Our Resume can cancel a Pause that is on its way, and no Resume would follow. Before we wait, we therefore send
 *   a Pause and one more byte.
 * - Clearing the flag does not wake the server's own blocked writer, but our Resume does. So we answer every Resume.
 *
 * SyncConnections is not sent. It repairs lost Error messages, but closes a connection that is just opening.
 */
#include "multiplexer.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>

#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/websocket.h"
#include "remotedialer.h"

enum {
    CHUNK_BYTES = 16 << 10,
    MESSAGE_BYTES = (64 << 10) - 8, /* With its frame header, it fills four TLS records. */
    OUTPUT_FULL_BYTES = 128 << 10,  /* No connection is read while this much waits for the server. */
    BULK_BYTES = 4 << 10,           /* A read of this size suggests that more follows. */
    GATHER_MS = 1,
    WINDOW_BYTES = 1 << 20,
    PAUSE_CHUNKS = 32,
    RESUME_CHUNKS = 8,
    BLOCKING_TICKS = 2, /* how long a connection may make no progress while the queues are full */
    DRAIN_TICKS = 12,   /* likewise, after the server has closed it */
};

struct queued_chunk {
    struct list node;
    size_t start, end;
    uint8_t data[CHUNK_BYTES];
};

struct tunneled {
    struct list node;
    struct multiplexer *owner;
    int64_t id;
    int fd, events;
    struct loop_fd source;
    struct loop_timer gather; /* While it runs, bulk data collects in the socket. Full messages cost less CPU time. */
    struct list queue;        /* struct queued_chunk, for the socket */
    size_t chunks;
    unsigned stalled_ticks;
    uint64_t credit; /* the bytes that may be sent before the next Resume */
    bool pausing;    /* Our last flow control message was Pause. */
    bool must_confirm_pause;
    bool draining; /* The server has closed it, but the queue is not empty. */
};

struct multiplexer {
    struct multiplexer_opts opts;
    struct websocket *websocket;
    struct remotedialer_message message;
    bool malformed;
    struct list connections;
    size_t chunks;
};

static void multiplexer_send(struct multiplexer *m, int64_t id, enum remotedialer_type type, const char *text)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;
    uint8_t header[REMOTEDIALER_HEADER_BYTES];

    buf_add(&message, header, remotedialer_put_header(header, id, type));
    buf_puts(&message, text);
    websocket_write(m->websocket, message.data, message.len);
}

/* ---- one connection ---- */

static void tunneled_drop_chunk(struct tunneled *c, struct queued_chunk *chunk)
{
    list_remove(&chunk->node);
    free(chunk);
    c->chunks--;
    c->owner->chunks--;
}

static void tunneled_free(struct tunneled *c)
{
    struct queued_chunk *chunk;

    list_each(chunk, &c->queue, struct queued_chunk, node)
        tunneled_drop_chunk(c, chunk);
    loop_fd_stop(&c->source);
    loop_timer_stop(&c->gather);
    cleanup_close(&c->fd);
    list_remove(&c->node);
    free(c);
}

static void tunneled_close(struct tunneled *c, const char *reason)
{
    if (!c->draining)
        multiplexer_send(c->owner, c->id, REMOTEDIALER_ERROR, reason);
    tunneled_free(c);
}

static bool tunneled_may_read(const struct tunneled *c)
{
    if (c->draining)
        return true;
    return c->credit && !loop_timer_running(&c->gather) && c->owner->opts.out->len < OUTPUT_FULL_BYTES;
}

static void tunneled_send_pause(struct tunneled *c)
{
    multiplexer_send(c->owner, c->id, REMOTEDIALER_PAUSE, "");
    c->pausing = true;
    c->must_confirm_pause = false;
    c->credit = c->credit < WINDOW_BYTES ? c->credit : WINDOW_BYTES;
}

static void tunneled_send_resume(struct tunneled *c)
{
    multiplexer_send(c->owner, c->id, REMOTEDIALER_RESUME, "");
    c->pausing = c->must_confirm_pause = false;
    c->credit = UINT64_MAX;
}

/* It may free the connection. */
static void tunneled_update(struct tunneled *c)
{
    if (c->draining && !c->chunks) {
        tunneled_free(c);
        return;
    }
    if (c->chunks >= PAUSE_CHUNKS && !c->pausing)
        tunneled_send_pause(c);
    if (c->chunks <= RESUME_CHUNKS && c->pausing && c->credit)
        tunneled_send_resume(c);
    int events = 0;
    if (tunneled_may_read(c))
        events |= LOOP_READ;
    if (c->chunks)
        events |= LOOP_WRITE;
    if (events == c->events)
        return;
    c->events = events;
    const int r = loop_fd_start(&c->source, c->fd, events);
    if (r < 0)
        tunneled_close(c, strerror(-r));
}

static void tunneled_enqueue(struct tunneled *c, const uint8_t *data, size_t len)
{
    while (len) {
        struct queued_chunk *last = c->chunks ? list_entry(c->queue.prev, struct queued_chunk, node) : NULL;

        if (!c->chunks || last->end == CHUNK_BYTES) {
            last = NEW(struct queued_chunk);
            list_push_back(&c->queue, &last->node);
            c->chunks++;
            c->owner->chunks++;
        }
        const size_t n = len < CHUNK_BYTES - last->end ? len : CHUNK_BYTES - last->end;
        memcpy(last->data + last->end, data, n);
        last->end += n;
        data += n;
        len -= n;
    }
}

/* After an error the queue is dropped. The connection ends when all that the socket still holds has been read. */
static void tunneled_flush(struct tunneled *c)
{
    struct queued_chunk *chunk;

    list_each(chunk, &c->queue, struct queued_chunk, node) {
        const ssize_t n = send(c->fd, chunk->data + chunk->start, chunk->end - chunk->start, MSG_NOSIGNAL);

        if (n < 0 && errno == EAGAIN)
            return;
        if (n < 0)
            (void)shutdown(c->fd, SHUT_WR);
        c->stalled_ticks = 0;
        chunk->start = n < 0 ? chunk->end : chunk->start + (size_t)n;
        if (chunk->start < chunk->end)
            return;
        tunneled_drop_chunk(c, chunk);
    }
}

/* Returns why the connection has ended, or NULL. */
static const char *tunneled_read(struct tunneled *c)
{
    UNINITIALIZED uint8_t message[MESSAGE_BYTES];
    const size_t header_len = remotedialer_put_header(message, c->id, REMOTEDIALER_DATA);
    const size_t capacity = sizeof(message) - header_len;
    const ssize_t n = recv(c->fd, message + header_len, c->credit < capacity ? (size_t)c->credit : capacity, 0);

    if (n < 0)
        return errno == EAGAIN ? NULL : strerror(errno);
    if (n == 0)
        return "EOF";
    if (c->draining)
        return NULL;
    if (c->must_confirm_pause)
        tunneled_send_pause(c);
    c->credit -= (size_t)n;
    if (n >= BULK_BYTES && (size_t)n < capacity)
        loop_timer_start(&c->gather, GATHER_MS);
    websocket_write(c->owner->websocket, message, header_len + (size_t)n);
    list_remove(&c->node); /* Others go first when the output has capacity again. */
    list_push_back(&c->owner->connections, &c->node);
    return NULL;
}

static void tunneled_on_ready(struct loop_fd *f, int events)
{
    struct tunneled *c = container_of(f, struct tunneled, source);
    const char *end = NULL;

    if (events & LOOP_READ && tunneled_may_read(c))
        end = tunneled_read(c);
    loop_defer_start(c->owner->opts.wake);
    if (end) {
        tunneled_close(c, end);
        return;
    }
    tunneled_flush(c);
    tunneled_update(c);
}

static void tunneled_on_gathered(struct loop_timer *timer)
{
    tunneled_on_ready(&container_of(timer, struct tunneled, gather)->source, LOOP_READ);
}

/* ---- messages from the server ---- */

static struct tunneled *multiplexer_find(const struct multiplexer *m, int64_t id)
{
    struct tunneled *c;

    list_each(c, &m->connections, struct tunneled, node)
        if (c->id == id && !c->draining)
            return c;
    return NULL;
}

/* Returns why there is no connection, or NULL. The server's address is only compared, and never dialed. */
static const char *multiplexer_dial(struct multiplexer *m)
{
    struct sockaddr_storage address;
    const socklen_t len = host_port_to_sockaddr(&m->opts.target, &address);

    if (!remotedialer_asks_for(&m->message, m->opts.target.port))
        return "connect not allowed: only the kubelet's port is served; remove the label egress.k3s.io/cluster";
    if (list_len(&m->connections) >= LIMIT_TUNNEL_CONNECTIONS)
        return "too many connections";
    AUTO(close) int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return strerror(errno);
    if (connect(fd, (struct sockaddr *)&address, len) < 0 && errno != EINPROGRESS)
        return strerror(errno);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));

    struct tunneled *c = NEW(struct tunneled);
    *c = (struct tunneled){ .owner = m, .id = m->message.connection, .fd = TAKE_FD(fd), .credit = UINT64_MAX };
    list_init(&c->queue);
    list_push_front(&m->connections, &c->node);
    loop_timer_init(&c->gather, m->opts.loop, "tunneled connection", tunneled_on_gathered);
    loop_fd_init(&c->source, m->opts.loop, "tunneled connection", tunneled_on_ready);
    tunneled_update(c);
    return NULL;
}

static void multiplexer_on_connect(struct multiplexer *m)
{
    const char *refusal = multiplexer_dial(m);

    if (!refusal)
        return;
    multiplexer_send(m, m->message.connection, REMOTEDIALER_ERROR, refusal);
    if (log_is_news(clock_boot_ms(), "tunnel refusal %s", refusal))
        log_warn("tunnel", "refused a connection", "address=" LOG_Q " reason=" LOG_Q, LOG_QUOTE(m->message.text),
                 LOG_QUOTE(refusal));
}

static void multiplexer_on_part(void *user, const void *data, size_t len, bool first, bool last)
{
    struct multiplexer *m = user;

    if (first)
        m->message = (struct remotedialer_message){ 0 };
    const ssize_t used = remotedialer_parse(&m->message, data, len);
    const int64_t type = m->message.type;
    if (used < 0 || (last && !m->message.has_header))
        m->malformed = true;
    if (m->malformed || (type != REMOTEDIALER_DATA && !last))
        return;

    struct tunneled *c = multiplexer_find(m, m->message.connection);
    if (!c) {
        if (type == REMOTEDIALER_CONNECT)
            multiplexer_on_connect(m);
        return;
    }
    switch (type) {
    case REMOTEDIALER_DATA:
        tunneled_enqueue(c, (const uint8_t *)data + used, len - (size_t)used);
        break;
    case REMOTEDIALER_CONNECT:
        m->malformed = true;
        break;
    case REMOTEDIALER_ERROR:
        c->draining = true;
        c->credit = UINT64_MAX;
        break;
    case REMOTEDIALER_PAUSE:
        c->must_confirm_pause = true;
        c->credit = 1;
        break;
    case REMOTEDIALER_RESUME:
        c->credit = UINT64_MAX;
        if (c->chunks > RESUME_CHUNKS)
            tunneled_send_pause(c);
        else
            tunneled_send_resume(c);
        break;
    default:
        break;
    }
    tunneled_update(c);
}

static bool multiplexer_has_capacity(void *user)
{
    const struct multiplexer *m = user;

    return m->chunks < LIMIT_TUNNEL_QUEUED_BYTES / CHUNK_BYTES;
}

ssize_t multiplexer_receive(struct multiplexer *m, const void *data, size_t len, struct err *err)
{
    const ssize_t used = websocket_read(m->websocket, data, len, err);

    if (m->malformed)
        return err_set(err, -EBADMSG, "the server sent an invalid message");
    if (websocket_is_closed(m->websocket))
        return err_set(err, -ECONNRESET, "the server closed the tunnel");
    if (m->opts.out->len > LIMIT_TUNNEL_OUTPUT_BYTES)
        return err_set(err, -ENOBUFS, "the server does not read its responses");
    return used;
}

void multiplexer_output_sent(struct multiplexer *m)
{
    struct tunneled *c;

    list_each(c, &m->connections, struct tunneled, node)
        tunneled_update(c);
}

static void multiplexer_close_blocker(struct multiplexer *m)
{
    struct tunneled *c, *largest = NULL;

    list_each(c, &m->connections, struct tunneled, node)
        if (!largest || c->chunks > largest->chunks)
            largest = c;
    if (!largest || largest->stalled_ticks <= BLOCKING_TICKS)
        return;
    log_warn("tunnel", "closed a connection whose unread input blocked all others", "bytes=%zu",
             largest->chunks * CHUNK_BYTES);
    tunneled_close(largest, "its unread input has filled the node's buffers");
}

void multiplexer_tick(struct multiplexer *m)
{
    struct tunneled *c;

    websocket_ping(m->websocket);
    list_each(c, &m->connections, struct tunneled, node) {
        if (c->chunks > 0)
            c->stalled_ticks++;
        if (c->draining && c->stalled_ticks > DRAIN_TICKS)
            tunneled_free(c);
    }
    if (!multiplexer_has_capacity(m))
        multiplexer_close_blocker(m);
    loop_defer_start(m->opts.wake);
}

struct multiplexer *multiplexer_new(const struct multiplexer_opts *opts)
{
    struct multiplexer *m = NEW(struct multiplexer);
    const struct websocket_events events = { .part = multiplexer_on_part,
                                             .ready = multiplexer_has_capacity,
                                             .user = m };

    m->opts = *opts;
    m->websocket = websocket_new(&events, opts->out, true);
    list_init(&m->connections);
    return m;
}

struct multiplexer *multiplexer_free(struct multiplexer *m)
{
    if (!m)
        return NULL;
    list_destroy(&m->connections, struct tunneled, node, tunneled_free);
    websocket_free(m->websocket);
    free(m);
    return NULL;
}
