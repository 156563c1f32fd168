/* SPDX-License-Identifier: Apache-2.0 */
/*
 * connection.c - one client: handshake, relay, farewell.
 *
 *   HANDSHAKE ──▶ FIRST_LINE ──▶ OPEN ──plain side has ended, all is sent──▶ DRAIN ──client has ended──▶ CUT
 *       └───────────────────────────── failure, or too slow ──────────────────────────────────────────────▲
 *
 * FIRST_LINE: the length of the first request line selects the memory that the HTTP library gives to the connection.
 * OPEN: each direction has one buffer. It is filled only when it is empty, so neither side can outrun the other. The
 * client's end (close_notify, FIN) becomes an end of file for the plain side, which may still answer.
 * DRAIN: for a moment we read and drop data that the client still sends. Closing at once would reset the connection,
 * and with it the answer that the client has not read yet.
 *
 * The object outlives its network for as long as the HTTP library looks at it (httpd_connection_share).
 */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/str.h"
#include "base/tls_peer_key.h"
#include "httpd_private.h"

enum { RELAY_AT_ONCE = 8, DRAIN_MS = 2000, CLOSE_STEPS = 64 };

void httpd_connection_carry(struct httpd_connection *c, struct httpd_request *r)
{
    c->request = r;
    if (r && !c->greeted && c->stage == HTTPD_OPEN && !c->out.len)
        loop_timer_stop(&c->deadline);
    c->greeted = c->greeted || r;
}

struct httpd_connection *httpd_connection_to_cut(struct httpd_listener *l, const char *peer)
{
    struct httpd_connection *c, *oldest = NULL, *oldest_of_peer = NULL;
    size_t of_peer = 0;

    list_each(c, &l->connections, struct httpd_connection, node) {
        if (c->standing == HTTPD_VOUCHED)
            continue;
        oldest = oldest ? oldest : c;
        if (!str_eq(c->peer, peer))
            continue;
        oldest_of_peer = oldest_of_peer ? oldest_of_peer : c;
        of_peer++;
    }
    return of_peer >= LIMIT_HTTPD_STRANGERS ? oldest_of_peer : l->connections_len >= l->connections_max ? oldest : NULL;
}

bool httpd_connection_has_room(const struct httpd_listener *l)
{
    struct httpd_connection *c;

    if (l->connections_len < l->connections_max)
        return true;
    list_each(c, &l->connections, struct httpd_connection, node)
        if (c->standing != HTTPD_VOUCHED)
            return true;
    return false;
}

static void free_if_unused(struct httpd_connection *c)
{
    if (c->stage != HTTPD_CUT || c->shared)
        return;
    if (c->session)
        gnutls_deinit(c->session);
    httpd_credentials_unref(c->credentials);
    explicit_bzero(&c->in, sizeof(c->in)); /* tokens pass here */
    free(c);
}

void httpd_connection_share(struct httpd_connection *c, bool shared)
{
    c->shared = shared;
    free_if_unused(c);
}

void httpd_connection_cut(struct httpd_connection *c)
{
    struct httpd_listener *l = c->listener;

    if (c->stage == HTTPD_CUT)
        return;
    c->stage = HTTPD_CUT;
    loop_fd_stop(&c->net);
    loop_fd_stop(&c->plain);
    loop_timer_stop(&c->deadline);
    loop_defer_stop(&c->more);
    httpd_strangers_remove(&l->httpd->strangers, c);
    (void)close(c->net_fd);
    if (c->plain_fd >= 0)
        (void)close(c->plain_fd);
    list_remove(&c->node);
    l->connections_len--;
    httpd_listener_watch(l);
    if (c->request)
        httpd_request_leave(c->request);
    free_if_unused(c);
}

/* ---- the network, with TLS or without: -EAGAIN: wait for the descriptor; other errors end the connection ---- */

static ssize_t result_of(const struct httpd_connection *c, ssize_t n)
{
    bool later = c->session ? n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED
                            : n < 0 && (errno == EAGAIN || errno == EINTR);

    return later ? -EAGAIN : n < 0 ? -EIO : n;
}

static ssize_t net_recv(struct httpd_connection *c, void *data, size_t len)
{
    return result_of(c, c->session ? gnutls_record_recv(c->session, data, len) : recv(c->net_fd, data, len, 0));
}

static ssize_t net_send(struct httpd_connection *c, const void *data, size_t len)
{
    return result_of(c,
                     c->session ? gnutls_record_send(c->session, data, len) : send(c->net_fd, data, len, MSG_NOSIGNAL));
}

/* ---- the relay: each returns whether something moved; -1: the connection is lost ---- */

static int fill_in(struct httpd_connection *c)
{
    if (c->in.len || c->in_ended)
        return 0;
    ssize_t n = net_recv(c, c->in.data, sizeof(c->in.data));
    if (n < 0)
        return n == -EAGAIN ? 0 : -1;
    c->in_ended = n == 0;
    c->in.at = 0;
    c->in.len = (size_t)n;
    return 1;
}

static int empty_in(struct httpd_connection *c)
{
    if (c->in_ended && !c->in.len && !c->in_passed) {
        c->in_passed = true;
        (void)shutdown(c->plain_fd, SHUT_WR);
        if (c->request)
            httpd_request_client_ended(c->request);
    }
    if (!c->in.len)
        return 0;
    ssize_t n = send(c->plain_fd, c->in.data + c->in.at, c->in.len, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (n < 0) /* the plain side reads no more */
        n = (ssize_t)c->in.len;
    c->in.at += (size_t)n;
    c->in.len -= (size_t)n;
    return 1;
}

static int fill_out(struct httpd_connection *c)
{
    if (c->out.len || c->out_ended)
        return 0;
    ssize_t n = recv(c->plain_fd, c->out.data, sizeof(c->out.data), MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    c->out_ended = n <= 0;
    c->out.at = 0;
    c->out.len = n > 0 ? (size_t)n : 0;
    return 1;
}

static int empty_out(struct httpd_connection *c)
{
    if (!c->out.len)
        return 0;
    ssize_t n = net_send(c, c->out.data + c->out.at, c->out.len);
    if (n < 0)
        return n == -EAGAIN ? 0 : -1;
    c->out.at += (size_t)n;
    c->out.len -= (size_t)n;
    return 1;
}

static int relay(struct httpd_connection *c)
{
    int (*const moves[])(struct httpd_connection * c) = { fill_in, empty_in, fill_out, empty_out };
    int moved = 0;

    for (size_t i = 0; i < ARRAY_LEN(moves); i++) {
        int r = moves[i](c);
        if (r < 0)
            return r;
        moved |= r;
    }
    return moved;
}

/* ---- the stages ---- */

static void httpd_connection_watch(struct httpd_connection *c)
{
    int net = (!c->in.len && !c->in_ended ? LOOP_READ : 0) | (c->out.len ? LOOP_WRITE : 0);
    int plain = (!c->out.len && !c->out_ended ? LOOP_READ : 0) | (c->in.len ? LOOP_WRITE : 0);

    (void)loop_fd_start(&c->net, c->net_fd, net);
    (void)loop_fd_start(&c->plain, c->plain_fd, plain);
}

static void begin_drain(struct httpd_connection *c)
{
    c->stage = HTTPD_DRAIN;
    if (c->session)
        (void)gnutls_bye(c->session, GNUTLS_SHUT_WR); /* a farewell that does not fit is not waited for */
    (void)shutdown(c->net_fd, SHUT_WR);
    loop_fd_stop(&c->plain);
    loop_timer_start(&c->deadline, DRAIN_MS);
    (void)loop_fd_start(&c->net, c->net_fd, LOOP_READ);
}

static void advance_open(struct httpd_connection *c)
{
    size_t unsent = c->out.len;
    int moved = 1;

    for (int i = 0; i < RELAY_AT_ONCE && moved > 0; i++)
        moved = relay(c);
    if (moved < 0) {
        httpd_connection_cut(c);
        return;
    }
    if (c->out_ended && !c->out.len) {
        begin_drain(c);
        return;
    }
    httpd_connection_watch(c);
    if (moved > 0)
        loop_defer_start(&c->more);
    if (!c->greeted) /* its time runs on */
        return;
    if (!c->out.len)
        loop_timer_stop(&c->deadline);
    else if (c->out.len != unsent || !loop_timer_running(&c->deadline))
        loop_timer_start(&c->deadline, c->stall_s * 1000);
}

static void advance_drain(struct httpd_connection *c)
{
    char dropped[4096];
    ssize_t n = 0;

    for (int i = 0; i < RELAY_AT_ONCE; i++) {
        n = recv(c->net_fd, dropped, sizeof(dropped), MSG_DONTWAIT);
        if (n <= 0)
            break;
    }
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        httpd_connection_cut(c);
}

/* The last output may be the status of an exec session, without which a client assumes success. Unread input is
 * discarded, because it would turn the close into a reset. */
void httpd_connection_close(struct httpd_connection *c)
{
    for (int i = 0; c->stage == HTTPD_OPEN && i < CLOSE_STEPS; i++) {
        (void)fill_out(c);
        if (empty_out(c) <= 0)
            break;
    }
    for (int i = 0; i < CLOSE_STEPS && recv(c->net_fd, c->in.data, sizeof(c->in.data), MSG_DONTWAIT) > 0; i++)
        ;
    httpd_connection_cut(c);
}

static void open_connection(struct httpd_connection *c, bool long_head)
{
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0) {
        httpd_connection_cut(c);
        return;
    }
    c->plain_fd = pair[0];
    c->stage = HTTPD_OPEN;
    httpd_take(c->listener->httpd, c, pair[1], long_head);
    if (c->stage == HTTPD_OPEN)
        advance_open(c);
}

static void advance_first_line(struct httpd_connection *c)
{
    c->stage = HTTPD_FIRST_LINE;
    for (int i = 0; i < RELAY_AT_ONCE; i++) {
        char *end = c->in.data + c->in.len;
        const ssize_t n = net_recv(c, end, sizeof(c->in.data) - c->in.len);

        if (n == -EAGAIN)
            break;
        if (n <= 0) {
            httpd_connection_cut(c);
            return;
        }
        c->in.len += (size_t)n;
        const bool is_complete = memchr(end, '\n', (size_t)n);

        if (is_complete || c->in.len == sizeof(c->in.data)) {
            open_connection(c, !is_complete);
            return;
        }
    }
    if (loop_fd_start(&c->net, c->net_fd, LOOP_READ) < 0)
        httpd_connection_cut(c);
}

static void advance_handshake(struct httpd_connection *c)
{
    int r = gnutls_handshake(c->session);

    if (r >= 0) {
        advance_first_line(c);
    } else if (!gnutls_error_is_fatal(r)) {
        (void)loop_fd_start(&c->net, c->net_fd, gnutls_record_get_direction(c->session) ? LOOP_WRITE : LOOP_READ);
    } else {
        (void)gnutls_alert_send_appropriate(c->session, r);
        httpd_connection_cut(c);
    }
}

void httpd_connection_advance(struct httpd_connection *c)
{
    static void (*const stages[])(struct httpd_connection * c) = {
        [HTTPD_HANDSHAKE] = advance_handshake,
        [HTTPD_FIRST_LINE] = advance_first_line,
        [HTTPD_OPEN] = advance_open,
        [HTTPD_DRAIN] = advance_drain,
    };
    stages[c->stage](c);
}

/* Each stage but the last watches the network again at the end of its step. */
static void httpd_connection_advance_in_turn(struct httpd_connection *c)
{
    if (!c->session || c->standing == HTTPD_VOUCHED || c->stage == HTTPD_DRAIN) {
        httpd_connection_advance(c);
        return;
    }
    loop_fd_stop(&c->net);
    httpd_strangers_add(&c->listener->httpd->strangers, c);
}

static void httpd_connection_on_net(struct loop_fd *f, int events)
{
    (void)events;
    httpd_connection_advance_in_turn(container_of(f, struct httpd_connection, net));
}

static void httpd_connection_on_plain(struct loop_fd *f, int events)
{
    (void)events;
    httpd_connection_advance(container_of(f, struct httpd_connection, plain));
}

static void httpd_connection_on_more(struct loop_defer *d)
{
    httpd_connection_advance_in_turn(container_of(d, struct httpd_connection, more));
}

static void httpd_connection_on_deadline(struct loop_timer *t)
{
    httpd_connection_cut(container_of(t, struct httpd_connection, deadline));
}

/* Requests a certificate from every client, without a list of authorities: they may change while the server runs, and a
 * client with a list sends no certificate that does not match it. */
static bool open_session(struct httpd_connection *c)
{
    if (gnutls_init(&c->session, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) < 0)
        return false;
    if (gnutls_priority_set_direct(c->session, c->listener->priorities, NULL) < 0 ||
        gnutls_credentials_set(c->session, GNUTLS_CRD_CERTIFICATE, c->listener->credentials->pair) < 0) {
        gnutls_deinit(c->session);
        return false;
    }
    c->credentials = httpd_credentials_ref(c->listener->credentials);
    gnutls_certificate_server_set_request(c->session, GNUTLS_CERT_REQUEST);
    gnutls_certificate_send_x509_rdn_sequence(c->session, 1);
    gnutls_handshake_set_hook_function(c->session, GNUTLS_HANDSHAKE_ANY, GNUTLS_HOOK_PRE, tls_limit_peer_key);
    gnutls_handshake_set_timeout(c->session, GNUTLS_INDEFINITE_TIMEOUT); /* the loop keeps the time */
    gnutls_transport_set_int(c->session, c->net_fd);
    return true;
}

void httpd_connection_start(struct httpd_listener *l, int fd, const char *peer)
{
    struct httpd_connection *c = NEW(struct httpd_connection);
    struct loop *loop = l->httpd->loop;

    c->listener = l;
    list_init(&c->turn);
    c->net_fd = fd;
    c->plain_fd = -1;
    c->stall_s = LIMIT_HTTPD_IDLE_S;
    (void)snprintf(c->peer, sizeof(c->peer), "%s", peer);
    if (l->credentials && !open_session(c)) {
        (void)close(fd);
        free(c);
        return;
    }
    list_push_back(&l->connections, &c->node);
    l->connections_len++;
    loop_fd_init(&c->net, loop, "httpd.net", httpd_connection_on_net);
    loop_fd_init(&c->plain, loop, "httpd.plain", httpd_connection_on_plain);
    loop_timer_init(&c->deadline, loop, "httpd.deadline", httpd_connection_on_deadline);
    loop_defer_init(&c->more, loop, "httpd.more", httpd_connection_on_more);
    loop_timer_start(&c->deadline, (int64_t)LIMIT_HTTPD_HEAD_S * 1000);
    if (c->session)
        (void)loop_fd_start(&c->net, fd, LOOP_READ);
    else
        advance_first_line(c);
}
