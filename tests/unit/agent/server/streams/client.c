/* SPDX-License-Identifier: Apache-2.0 */
#include "client.h"

#include <sys/socket.h>

static void on_part(void *user, const void *data, size_t len, bool first, bool last)
{
    struct client *c = user;
    const char *at = data;
    (void)last;
    if (first)
        c->channel = -1;
    if (c->channel < 0 && len) {
        c->channel = (unsigned char)*at++;
        len--;
    }
    assert_true(c->channel < CLIENT_CHANNELS);
    if (len)
        buf_add(&c->got[c->channel], at, len);
}

static bool on_ready(void *user)
{
    (void)user;
    return true;
}

static void client_watch(struct client *c)
{
    (void)loop_fd_start(&c->source, c->fd, (c->lazy ? 0 : LOOP_READ) | (c->out.len ? LOOP_WRITE : 0));
}

static void on_socket(struct loop_fd *f, int events)
{
    struct client *c = container_of(f, struct client, source);
    char *room = buf_reserve(&c->raw, 65536);
    ssize_t n = c->lazy ? -1 : recv(c->fd, room, 65536, MSG_DONTWAIT);
    (void)events;
    if (n > 0) {
        buf_commit(&c->raw, (size_t)n);
        n = websocket_read(c->socket, buf_str(&c->raw), c->raw.len, NULL);
        assert_true(n >= 0);
        buf_consume(&c->raw, (size_t)n);
    } else if (n == 0) {
        c->closed = true;
        loop_fd_stop(&c->source);
        return;
    }
    n = c->out.len ? send(c->fd, buf_str(&c->out), c->out.len, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (n > 0)
        buf_consume(&c->out, (size_t)n);
    client_watch(c);
}

int client_open(struct client *c, struct loop *loop)
{
    const struct websocket_events events = { .part = on_part, .ready = on_ready, .user = c };
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), 0);
    *c = (struct client){ .loop = loop, .fd = pair[0] };
    buf_init(&c->raw, 1u << 20);
    buf_init(&c->out, 64u << 20);
    for (size_t i = 0; i < CLIENT_CHANNELS; i++)
        buf_init(&c->got[i], 64u << 20);
    c->socket = websocket_new(&events, &c->out, true);
    loop_fd_init(&c->source, loop, "client", on_socket);
    client_watch(c);
    return pair[1];
}

void client_done(struct client *c)
{
    loop_fd_stop(&c->source);
    if (c->fd >= 0)
        (void)close(c->fd);
    websocket_free(c->socket);
    buf_done(&c->raw);
    buf_done(&c->out);
    for (size_t i = 0; i < CLIENT_CHANNELS; i++)
        buf_done(&c->got[i]);
}

void client_send(struct client *c, unsigned char channel, const void *data, size_t len)
{
    AUTO(buf_done) struct buf message = BUF_INIT(64u << 20);
    buf_putc(&message, (char)channel);
    buf_add(&message, data, len);
    websocket_write(c->socket, buf_str(&message), message.len);
    client_watch(c);
}

void client_end(struct client *c, unsigned char channel)
{
    const unsigned char message[] = { 255, channel };
    websocket_write(c->socket, message, sizeof(message));
    client_watch(c);
}

void client_read(struct client *c, bool reads)
{
    c->lazy = !reads;
    client_watch(c);
}
