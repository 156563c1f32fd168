/* SPDX-License-Identifier: Apache-2.0 */
/*
 * local_ports.c - forwards TCP connections from loopback ports to the API servers. TLS stays between the two ends.
 *
 * API connections go to the agent's server, which is known to work. Those to another port go to each server in
 * turn, because konnectivity's agent dials until it has reached them all. If a server fails, the next one is tried.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>

#include "api_servers_private.h"
#include "base/clock.h"
#include "base/http_stream.h"
#include "base/list.h"
#include "base/log.h"
#include "base/str.h"
#include "config/local_port.h"

enum {
    LIMIT_RELAYS = 256 /* of one listener */,
    RELAY_BUFFER_BYTES = 16384,
    DIAL_TIMEOUT_MS = 2000,
    LISTEN_RETRY_MS = 1000
};

struct local_ports {
    struct loop *loop;
    const struct server_list *list;
    const struct host_port *current;
    struct list listeners;
};

struct local_listener {
    struct list node;
    struct local_ports *owner;
    struct host_port at;
    uint16_t remote_port; /* 0: the API */
    int fd, error;
    struct loop_fd source;
    struct loop_timer retry;
    size_t turn;
    struct list relays;
};

struct relay_end {
    struct port_relay *relay;
    int fd;
    struct loop_fd source;
    struct buf unsent; /* for this socket */
    bool at_eof;
};

struct port_relay {
    struct list node;
    struct local_listener *listener;
    struct relay_end client, server;
    struct http_stream *dialing;
    struct host_port to;
    size_t first, attempts;
};

/* ---- one connection ---- */

static void relay_end_done(struct relay_end *e)
{
    loop_fd_stop(&e->source);
    cleanup_close(&e->fd);
    buf_done(&e->unsent);
}

static void port_relay_free(struct port_relay *r)
{
    relay_end_done(&r->client);
    relay_end_done(&r->server);
    http_stream_free(r->dialing);
    list_remove(&r->node);
    free(r);
}

static bool relay_end_copy(struct relay_end *from, struct relay_end *to)
{
    if (!from->at_eof && !to->unsent.len) {
        char data[RELAY_BUFFER_BYTES];
        const ssize_t n = recv(from->fd, data, sizeof(data), 0);

        if (n < 0)
            return errno == EAGAIN;
        from->at_eof = n == 0;
        if (from->at_eof)
            (void)shutdown(to->fd, SHUT_WR); /* A read reports a broken connection. */
        buf_add(&to->unsent, data, (size_t)n);
    }
    if (!to->unsent.len)
        return true;
    const ssize_t sent = send(to->fd, to->unsent.data, to->unsent.len, MSG_NOSIGNAL);
    if (sent < 0)
        return errno == EAGAIN;
    buf_consume(&to->unsent, (size_t)sent);
    return true;
}

static bool relay_end_watch(struct relay_end *e, const struct relay_end *other)
{
    int events = 0;

    if (!e->at_eof && !other->unsent.len)
        events |= LOOP_READ;
    if (e->unsent.len)
        events |= LOOP_WRITE;
    return loop_fd_start(&e->source, e->fd, events) == 0;
}

/* Copies in both directions, and waits for more. Returns false if the relay has failed or both sides have closed. */
static bool relay_ends_advance(struct relay_end *a, struct relay_end *b)
{
    if (!relay_end_copy(a, b))
        return false;
    if (!relay_end_copy(b, a))
        return false;
    if (a->at_eof && b->at_eof)
        return false;
    if (!relay_end_watch(a, b))
        return false;
    return relay_end_watch(b, a);
}

static void port_relay_pump(struct port_relay *r)
{
    if (!relay_ends_advance(&r->server, &r->client))
        port_relay_free(r);
}

static void relay_end_on_ready(struct loop_fd *f, int events)
{
    (void)events;
    port_relay_pump(container_of(f, struct relay_end, source)->relay);
}

static void relay_end_init(struct relay_end *e, struct port_relay *r, int fd)
{
    *e = (struct relay_end){ .relay = r, .fd = fd, .unsent = BUF_TEXT };
    loop_fd_init(&e->source, r->listener->owner->loop, "loopback port", relay_end_on_ready);
}

static void port_relay_dial_next(struct port_relay *r);

static void port_relay_on_open(void *user, int fd, const struct err *err)
{
    struct port_relay *r = user;

    r->server.fd = err ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 0);
    r->dialing = http_stream_free(r->dialing);
    if (r->server.fd < 0)
        port_relay_dial_next(r);
    else
        port_relay_pump(r);
}

static void port_relay_dial_next(struct port_relay *r)
{
    const struct local_listener *l = r->listener;
    const struct server_list *list = l->owner->list;

    while (r->attempts < list->len) {
        const struct known_server *server = &list->items[(r->first + r->attempts++) % list->len];

        if (server->sources == SERVER_FORMER && !host_port_equal(&server->at, l->owner->current))
            continue;
        r->to = server->at;
        if (l->remote_port)
            r->to.port = l->remote_port;
        if (local_ports_serve(l->owner, &r->to))
            continue;
        AUTO(free) char *url = xasprintf("http://%s:%u", r->to.host, r->to.port);
        const struct http_stream_opts opts = { .url = url,
                                               .proxy = "",
                                               .dial_timeout_ms = r->attempts < list->len ? DIAL_TIMEOUT_MS : 0,
                                               .on_open = port_relay_on_open,
                                               .user = r };
        r->dialing = http_stream_new(l->owner->loop, &opts);
        return;
    }
    if (log_is_news(clock_boot_ms(), "loopback port %u", l->at.port))
        log_warn(MOD, "no server accepts the connections of a loopback port", "port=%u", l->at.port);
    port_relay_free(r);
}

static void port_relay_start(struct local_listener *l, int fd)
{
    struct port_relay *r = NEW(struct port_relay);

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
    r->listener = l;
    r->first = l->remote_port ? l->turn++ : server_list_index(l->owner->list, l->owner->current);
    relay_end_init(&r->client, r, fd);
    relay_end_init(&r->server, r, -1);
    list_push_back(&l->relays, &r->node);
    port_relay_dial_next(r);
}

/* ---- listeners ---- */

static void local_listener_pause(struct local_listener *l, int error)
{
    l->error = error;
    if (log_is_news(clock_boot_ms(), "listen %s %u", l->at.host, l->at.port))
        log_warn(MOD, "cannot serve a loopback port, retrying", "address=%s:%u error=" LOG_Q, l->at.host, l->at.port,
                 LOG_QUOTE(strerror(error)));
    loop_fd_stop(&l->source);
    loop_timer_start(&l->retry, LISTEN_RETRY_MS);
}

static void local_listener_on_ready(struct loop_fd *f, int events)
{
    struct local_listener *l = container_of(f, struct local_listener, source);

    (void)events;
    if (list_len(&l->relays) >= LIMIT_RELAYS) {
        local_listener_pause(l, EUSERS);
        return;
    }
    const int fd = accept4(l->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0)
        port_relay_start(l, fd);
    else if (errno != EAGAIN && errno != ECONNABORTED)
        local_listener_pause(l, errno);
}

static int local_listener_bind(struct local_listener *l)
{
    struct sockaddr_storage address;
    const socklen_t len = host_port_to_sockaddr(&l->at, &address);
    AUTO(close) int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -errno;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) < 0)
        return -errno;
    if (bind(fd, (struct sockaddr *)&address, len) < 0)
        return -errno;
    if (listen(fd, SOMAXCONN) < 0)
        return -errno;
    l->fd = TAKE_FD(fd);
    return 0;
}

static void local_listener_start(struct loop_timer *timer)
{
    struct local_listener *l = container_of(timer, struct local_listener, retry);
    int r = l->fd < 0 ? local_listener_bind(l) : 0;
    const bool lacks_ipv6 = l->at.host[0] == '[' && (r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL);

    l->error = 0;
    if (r == 0)
        r = loop_fd_start(&l->source, l->fd, LOOP_READ);
    if (r < 0 && !lacks_ipv6)
        local_listener_pause(l, -r);
}

static void local_listener_add(struct local_ports *p, const struct host_port *at, uint16_t remote_port)
{
    struct local_listener *l = NEW(struct local_listener);

    *l = (struct local_listener){ .owner = p, .at = *at, .remote_port = remote_port, .fd = -1 };
    list_init(&l->relays);
    list_push_back(&p->listeners, &l->node);
    loop_fd_init(&l->source, p->loop, "loopback port", local_listener_on_ready);
    loop_timer_init(&l->retry, p->loop, "loopback port", local_listener_start);
    local_listener_start(&l->retry);
}

static void local_listener_free(struct local_listener *l)
{
    list_destroy(&l->relays, struct port_relay, node, port_relay_free);
    loop_timer_stop(&l->retry);
    loop_fd_stop(&l->source);
    cleanup_close(&l->fd);
    list_remove(&l->node);
    free(l);
}

struct local_ports *local_ports_new(struct loop *loop, char *const *ports, const struct server_list *list,
                                    const struct host_port *current)
{
    struct local_ports *p = NEW(struct local_ports);
    struct config_local_port port;

    *p = (struct local_ports){ .loop = loop, .list = list, .current = current };
    list_init(&p->listeners);
    for (; *ports; ports++) {
        if (!config_parse_local_port(*ports, &port))
            break;
        local_listener_add(p, &(struct host_port){ "127.0.0.1", port.local }, port.remote);
        local_listener_add(p, &(struct host_port){ "[::1]", port.local }, port.remote);
    }
    return p;
}

void local_ports_free(struct local_ports *p)
{
    if (p)
        list_destroy(&p->listeners, struct local_listener, node, local_listener_free);
    free(p);
}

bool local_ports_serve(const struct local_ports *p, const struct host_port *at)
{
    const struct local_listener *l;

    if (!p)
        return false;
    list_each(l, &p->listeners, struct local_listener, node)
        if (at->port == l->at.port && (str_eq(at->host, l->at.host) || str_eq(at->host, "localhost")))
            return true;
    return false;
}

/* The kernel of a frozen server keeps its connections alive, so their clients would wait for a long time. */
void local_ports_disconnect(struct local_ports *p, const struct host_port *server)
{
    struct local_listener *l;
    struct port_relay *r;

    if (!p)
        return;
    list_each(l, &p->listeners, struct local_listener, node)
        list_each(r, &l->relays, struct port_relay, node)
            if (!r->dialing && host_port_equal(&r->to, server))
                port_relay_free(r);
}

void local_ports_trouble(const struct local_ports *p, struct buf *out)
{
    const struct local_listener *l;

    if (!p)
        return;
    list_each(l, &p->listeners, struct local_listener, node)
        if (l->error)
            buf_printf(out, "loopback port %s:%u: %s\n", l->at.host, l->at.port, strerror(l->error));
}
