/* SPDX-License-Identifier: Apache-2.0 */
/*
 * connection.c - one client: handshake, requests, farewell.
 *
 *   HANDSHAKE ──▶ REQUESTS ──▶ UPGRADED
 *                    └────────────┴──the last output is sent──▶ DRAIN
 *
 * A failure or a timeout cuts the connection in any stage. The client's end (close_notify, FIN) does not, because the
 * client may still read its response.
 * DRAIN: for a moment we read and drop data that the client still sends. Closing at once would reset the connection,
 * and with it the answer that the client has not read yet.
 */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/tls_peer_key.h"
#include "httpd_private.h"

enum { STEPS_AT_ONCE = 8, DRAIN_MS = 2000, CLOSE_STEPS = 64 };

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

void httpd_connection_cut(struct httpd_connection *c)
{
    struct httpd_listener *l = c->listener;

    c->request = httpd_request_free(c->request);
    loop_fd_stop(&c->net);
    loop_fd_stop(&c->owner);
    loop_timer_stop(&c->deadline);
    loop_defer_stop(&c->more);
    httpd_strangers_remove(&l->httpd->strangers, c);
    (void)close(c->net_fd);
    if (c->owner_fd >= 0)
        (void)close(c->owner_fd);
    list_remove(&c->node);
    l->connections_len--;
    httpd_listener_watch(l);
    if (c->session)
        gnutls_deinit(c->session);
    httpd_credentials_unref(c->credentials);
    explicit_bzero(&c->in, sizeof(c->in)); /* tokens pass here */
    buf_done(&c->out);
    free(c);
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

/* ---- the steps: each returns 1 after progress, 0 without any, and -1 if the connection must be cut ---- */

static int receive_input(struct httpd_connection *c)
{
    if (c->in.len || c->in_ended)
        return 0;
    const ssize_t n = net_recv(c, c->in.data, sizeof(c->in.data));

    if (n < 0)
        return n == -EAGAIN ? 0 : -1;
    c->in_ended = n == 0;
    c->in.at = 0;
    c->in.len = (size_t)n;
    return 1;
}

static bool awaits_request(const struct httpd_connection *c)
{
    return c->stage == HTTPD_REQUESTS && !c->out_ended && !(c->request && c->request->is_complete);
}

/* Unread line ends behind a request would hide the client's end from a stream that waits. */
static int skip_line_ends(struct httpd_input *in)
{
    const size_t len = in->len;

    while (in->len > 0 && (in->data[in->at] == '\r' || in->data[in->at] == '\n')) {
        in->at++;
        in->len--;
    }
    return in->len < len;
}

static int parse_input(struct httpd_connection *c)
{
    if (c->request && c->request->stream)
        return skip_line_ends(&c->in);
    if (!awaits_request(c))
        return 0;
    if (c->in_ended) {
        c->out_ended = true;
        return 1;
    }
    if (c->in.len == 0)
        return 0;
    if (!c->request)
        c->request = httpd_request_new(c);
    struct httpd_request *r = c->request;
    const size_t used = httpd_parser_feed(r, c->in.data + c->in.at, c->in.len);

    c->in.at += used;
    c->in.len -= used;
    if (r->has_head)
        c->greeted = true;
    if (r->is_complete)
        httpd_request_serve(r);
    else if (TAKE(r->expects_continue, false))
        buf_puts(&c->out, "HTTP/1.1 100 Continue\r\n\r\n");
    return 1;
}

static int consume_input(struct httpd_connection *c)
{
    return c->stage == HTTPD_UPGRADED ? httpd_upgrade_pass_input(c) : parse_input(c);
}

/* The whole response has been sent. */
static int finish_request(struct httpd_connection *c)
{
    if (c->request->upgrade) {
        if (httpd_upgrade_begin(c) < 0)
            return -1;
        c->stage = HTTPD_UPGRADED;
    } else if (!c->request->keeps_alive) {
        c->out_ended = true;
    }
    c->request = httpd_request_free(c->request);
    buf_done(&c->out); /* It may have held a large body. */
    c->out = (struct buf)BUF_TEXT;
    return 1;
}

static int produce_output(struct httpd_connection *c)
{
    struct httpd_request *r = c->request;

    if (c->out.len || c->out_ended)
        return 0;
    if (c->stage == HTTPD_UPGRADED)
        return httpd_upgrade_fill_output(c);
    if (!r)
        return 0;
    if (r->response_stage == RESPONSE_DONE)
        return finish_request(c);
    if (r->stream_pause == HTTPD_BODY_WAIT && c->in_ended) {
        c->out_ended = true;
        return 1;
    }
    return httpd_response_fill(r, &c->out);
}

static int send_output(struct httpd_connection *c)
{
    if (!c->out.len)
        return 0;
    const ssize_t n = net_send(c, c->out.data + c->out_sent, c->out.len - c->out_sent);

    if (n < 0)
        return n == -EAGAIN ? 0 : -1;
    c->out_sent += (size_t)n;
    if (c->out_sent == c->out.len) {
        buf_clear(&c->out);
        c->out_sent = 0;
    }
    return 1;
}

static int run_steps(struct httpd_connection *c)
{
    static int (*const steps[])(struct httpd_connection *) = { receive_input, consume_input, produce_output,
                                                               send_output };
    int progress = 0;

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        const int r = steps[i](c);

        if (r < 0)
            return r;
        progress |= r;
    }
    return progress;
}

/* ---- the stages ---- */

static void httpd_connection_watch(struct httpd_connection *c)
{
    const int net = (!c->in.len && !c->in_ended ? LOOP_READ : 0) | (c->out.len ? LOOP_WRITE : 0);
    const int owner = (!c->out.len && !c->out_ended ? LOOP_READ : 0) | (c->in.len ? LOOP_WRITE : 0);

    (void)loop_fd_start(&c->net, c->net_fd, net);
    if (c->stage == HTTPD_UPGRADED)
        (void)loop_fd_start(&c->owner, c->owner_fd, owner);
}

static void update_deadline(struct httpd_connection *c, bool has_progressed)
{
    const bool is_stream = c->stage == HTTPD_UPGRADED || (c->request && c->request->stream);
    const int64_t limit_s = is_stream ? LIMIT_HTTPD_STALL_S : LIMIT_HTTPD_IDLE_S;

    if (!c->greeted) /* The time for the first head runs on. */
        return;
    if (!c->out.len && !awaits_request(c))
        loop_timer_stop(&c->deadline);
    else if (has_progressed || !loop_timer_running(&c->deadline))
        loop_timer_start(&c->deadline, limit_s * 1000);
}

static void begin_drain(struct httpd_connection *c)
{
    c->stage = HTTPD_DRAIN;
    c->request = httpd_request_free(c->request);
    if (c->session)
        (void)gnutls_bye(c->session, GNUTLS_SHUT_WR); /* a farewell that does not fit is not waited for */
    (void)shutdown(c->net_fd, SHUT_WR);
    loop_fd_stop(&c->owner);
    loop_timer_start(&c->deadline, DRAIN_MS);
    (void)loop_fd_start(&c->net, c->net_fd, LOOP_READ);
}

static void advance_open(struct httpd_connection *c)
{
    int progress = run_steps(c);
    const bool has_progressed = progress > 0;

    for (int i = 1; i < STEPS_AT_ONCE && progress > 0; i++)
        progress = run_steps(c);
    if (progress < 0) {
        httpd_connection_cut(c);
        return;
    }
    if (c->out_ended && !c->out.len) {
        begin_drain(c);
        return;
    }
    httpd_connection_watch(c);
    update_deadline(c, has_progressed);
    if (progress > 0)
        loop_defer_start(&c->more);
    else
        loop_defer_stop(&c->more); /* The steps have already seen what the owner did in them. */
}

static void advance_drain(struct httpd_connection *c)
{
    char dropped[4096];
    ssize_t n = 0;

    for (int i = 0; i < STEPS_AT_ONCE; i++) {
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
    for (int i = 0; i < CLOSE_STEPS; i++) {
        if (c->stage == HTTPD_UPGRADED)
            (void)produce_output(c);
        if (send_output(c) <= 0)
            break;
    }
    for (int i = 0; i < CLOSE_STEPS && recv(c->net_fd, c->in.data, sizeof(c->in.data), MSG_DONTWAIT) > 0; i++)
        ;
    httpd_connection_cut(c);
}

static void advance_handshake(struct httpd_connection *c)
{
    int r = gnutls_handshake(c->session);

    if (r >= 0) {
        c->stage = HTTPD_REQUESTS;
        advance_open(c);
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
        [HTTPD_REQUESTS] = advance_open,
        [HTTPD_UPGRADED] = advance_open,
        [HTTPD_DRAIN] = advance_drain,
    };
    stages[c->stage](c);
}

void httpd_connection_wake(struct httpd_connection *c)
{
    loop_defer_start(&c->more);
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

static void httpd_connection_on_owner(struct loop_fd *f, int events)
{
    (void)events;
    httpd_connection_advance(container_of(f, struct httpd_connection, owner));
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
    c->owner_fd = -1;
    c->out = (struct buf)BUF_TEXT;
    c->stage = l->credentials ? HTTPD_HANDSHAKE : HTTPD_REQUESTS;
    (void)snprintf(c->peer, sizeof(c->peer), "%s", peer);
    if (l->credentials && !open_session(c)) {
        (void)close(fd);
        free(c);
        return;
    }
    list_push_back(&l->connections, &c->node);
    l->connections_len++;
    loop_fd_init(&c->net, loop, "httpd.net", httpd_connection_on_net);
    loop_fd_init(&c->owner, loop, "httpd.upgraded", httpd_connection_on_owner);
    loop_timer_init(&c->deadline, loop, "httpd.deadline", httpd_connection_on_deadline);
    loop_defer_init(&c->more, loop, "httpd.more", httpd_connection_on_more);
    loop_timer_start(&c->deadline, (int64_t)LIMIT_HTTPD_HEAD_S * 1000);
    (void)loop_fd_start(&c->net, fd, LOOP_READ);
}
