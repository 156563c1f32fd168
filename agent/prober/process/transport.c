/* SPDX-License-Identifier: Apache-2.0 */
#include "transport.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/tls_peer_key.h"
#include "suspect.h"

#define READ_BYTES    (20 * KIB) /* more than any TLS record, so that GnuTLS keeps nothing that poll cannot see */
#define BACKLOG_BYTES (64 * KIB) /* Reading pauses while an HTTP/2 server leaves more of our frames unread. */

/* The versions and algorithms of Go's client. */
#define TLS_PRIORITIES                                                                                             \
    "NONE:+VERS-TLS1.3:+VERS-TLS1.2:+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305:+AES-128-CBC:+AES-256-CBC:+AEAD:" \
    "+SHA1:+ECDHE-ECDSA:+ECDHE-RSA:+GROUP-X25519:+GROUP-SECP256R1:+GROUP-SECP384R1:+GROUP-SECP521R1:+SIGN-ALL:"    \
    "+COMP-NULL"

struct transport {
    const struct probe_request *request;
    struct probe_response response;
    transport_fn fn;
    void *user;
    struct loop_fd source;
    int fd;
    struct buf out;
    struct http1 *http1; /* One of these two is set once the connection is established. */
    struct http2 *http2;
    gnutls_session_t tls;
    gnutls_certificate_credentials_t credentials;
    int tls_errno;                  /* of the socket */
    char greeting[sizeof("HTTP/")]; /* the first bytes from a server that should speak TLS */
    size_t greeting_len;
};

/* ---- TLS ---- */

static ssize_t tls_pull(gnutls_transport_ptr_t user, void *data, size_t size)
{
    struct transport *t = user;
    const ssize_t len = recv(t->fd, data, size, 0);

    t->tls_errno = len < 0 ? errno : 0;
    for (ssize_t i = 0; i < len && t->greeting_len < sizeof(t->greeting) - 1; i++)
        t->greeting[t->greeting_len++] = ((const char *)data)[i];
    return len;
}

/* The default of GnuTLS is sendmsg(), which the prober's filter does not allow. */
static ssize_t tls_push(gnutls_transport_ptr_t user, const giovec_t *parts, int count)
{
    const struct transport *t = user;

    return writev(t->fd, parts, count);
}

static int tls_before_message(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                              const gnutls_datum_t *message)
{
    /* Go ignores the key usage of the certificate, and GnuTLS does so only in its compatibility mode. Enabled before
     * the hello messages, that mode would also drop the extended master secret, which some servers require. */
    if (type == GNUTLS_HANDSHAKE_CERTIFICATE_PKT)
        gnutls_session_enable_compatibility_mode(session);
    return tls_limit_peer_key(session, type, when, incoming, message);
}

static int tls_error(const struct transport *t, int code, struct err *err)
{
    if (code == GNUTLS_E_FATAL_ALERT_RECEIVED)
        return err_set(err, -EPROTO, "remote error: tls: %s",
                       str_or(gnutls_alert_get_name(gnutls_alert_get(t->tls)), "unknown alert"));
    if (code == GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE)
        return err_set(err, -EPROTO, "tls: the key of the server's certificate is too large or of an unsupported type");
    if (code == GNUTLS_E_PULL_ERROR && t->tls_errno)
        return err_errno(err, t->tls_errno, "read");
    if (code == GNUTLS_E_PREMATURE_TERMINATION)
        return err_set(err, -EPROTO, "unexpected EOF");
    return err_set(err, code == GNUTLS_E_MEMORY_ERROR ? -ENOMEM : -EPROTO, "tls: %s", gnutls_strerror(code));
}

/* The server's certificate is not verified, because only its address identifies a pod. */
static int tls_start(struct transport *t, struct err *err)
{
    static unsigned char h2[] = "h2", http1[] = "http/1.1";
    const gnutls_datum_t protocols[] = { { h2, sizeof(h2) - 1 }, { http1, sizeof(http1) - 1 } };
    const char *host = t->request->url.host;
    unsigned char address[16];
    gnutls_session_t session;
    int r = gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_KEY_SHARE_TOP);

    if (r >= 0) {
        t->tls = session;
        r = gnutls_certificate_allocate_credentials(&t->credentials);
    }
    if (r >= 0)
        r = gnutls_credentials_set(t->tls, GNUTLS_CRD_CERTIFICATE, t->credentials);
    if (r >= 0)
        r = gnutls_priority_set_direct(t->tls, TLS_PRIORITIES, NULL);
    if (r >= 0 && probe_request_offers_http2(t->request))
        r = gnutls_alpn_set_protocols(t->tls, protocols, t->request->only_http2 ? 1 : ARRAY_LEN(protocols), 0);
    if (r >= 0 && !ip_parse(host, address)) {
        const size_t name_len = str_has_suffix(host, ".") ? strlen(host) - 1 : strlen(host);

        r = gnutls_server_name_set(t->tls, GNUTLS_NAME_DNS, host, name_len);
    }
    if (r < 0)
        return tls_error(t, r, err);
    gnutls_handshake_set_hook_function(t->tls, GNUTLS_HANDSHAKE_ANY, GNUTLS_HOOK_PRE, tls_before_message);
    gnutls_handshake_set_timeout(t->tls, 0);
    gnutls_transport_set_ptr(t->tls, t);
    gnutls_transport_set_vec_push_function(t->tls, tls_push);
    gnutls_transport_set_pull_function(t->tls, tls_pull);
    return 0;
}

/* Returns -EAGAIN until the handshake is complete. */
static int tls_handshake(struct transport *t, struct err *err)
{
    const int r = gnutls_handshake(t->tls);

    if (r >= 0)
        return 0;
    if (str_eq(t->greeting, "HTTP/"))
        return err_set(err, TRANSPORT_NOT_TLS, "http: server gave HTTP response to HTTPS client");
    return gnutls_error_is_fatal(r) ? tls_error(t, r, err) : -EAGAIN;
}

/* ---- the connection ---- */

/* Returns the number of bytes, 0 at the end, -EAGAIN without setting err, or another error. */
static ssize_t transport_read(struct transport *t, char *data, struct err *err)
{
    const ssize_t n = t->tls ? gnutls_record_recv(t->tls, data, READ_BYTES) : recv(t->fd, data, READ_BYTES, 0);

    if (n >= 0)
        return n;
    if (!t->tls)
        return errno == EAGAIN || errno == EINTR ? -EAGAIN : err_errno(err, errno, "read");
    if (n == GNUTLS_E_PREMATURE_TERMINATION)
        return 0; /* Many servers close without a notification. A truncated record is another error. */
    return gnutls_error_is_fatal((int)n) || n == GNUTLS_E_REHANDSHAKE ? tls_error(t, (int)n, err) : -EAGAIN;
}

/* A failed write is no error, because the server may have responded already. Otherwise the next read fails. */
static int transport_flush(struct transport *t, struct err *err)
{
    while (t->out.len) {
        const ssize_t n = t->tls ? gnutls_record_send(t->tls, t->out.data, t->out.len)
                                 : write(t->fd, t->out.data, t->out.len);
        if (n >= 0) {
            buf_consume(&t->out, (size_t)n);
            continue;
        }
        if (t->tls) {
            if (!gnutls_error_is_fatal((int)n))
                break;
        } else if (errno == EAGAIN || errno == EINTR) {
            break;
        } else if (errno == ENOBUFS || errno == ENOMEM) {
            return err_errno(err, errno, "write");
        }
        buf_consume(&t->out, t->out.len);
    }
    const bool backlog = t->http2 && t->out.len > BACKLOG_BYTES;
    int events = backlog ? 0 : LOOP_READ;
    if (t->out.len)
        events |= LOOP_WRITE;
    const int r = loop_fd_start(&t->source, t->fd, events);
    return r < 0 ? err_errno(err, -r, "poll") : 0;
}

/* Continues the TLS handshake, if there is one, and then sends the request. */
static int transport_establish(struct transport *t, struct err *err)
{
    gnutls_datum_t protocol = { .size = 0 };
    int r = t->tls ? tls_handshake(t, err) : 0;

    if (r == -EAGAIN) {
        r = loop_fd_start(&t->source, t->fd, gnutls_record_get_direction(t->tls) ? LOOP_WRITE : LOOP_READ);
        return r < 0 ? err_errno(err, -r, "poll") : 0;
    }
    if (r < 0)
        return r;
    if (t->tls)
        (void)gnutls_alpn_get_selected_protocol(t->tls, &protocol); /* It fails if there is none. */
    const bool has_selected_http2 = protocol.size == strlen("h2");
    if (t->tls && t->request->only_http2 && !has_selected_http2)
        return err_set(err, -EPROTO, "credentials: cannot check peer: missing selected ALPN property");

    if (t->request->only_http2 || has_selected_http2) {
        t->http2 = http2_new(t->request, &t->response, &t->out);
    } else {
        t->http1 = http1_new(&t->response);
        probe_request_write(t->request, &t->out);
    }
    return transport_flush(t, err);
}

static void transport_on_ready(struct loop_fd *f, int events)
{
    struct transport *t = container_of(f, struct transport, source);
    struct err err = ERR_INIT;
    char data[READ_BYTES];

    suspect_mark();
    if (!t->http1 && !t->http2) {
        (void)transport_establish(t, &err);
    } else {
        const ssize_t n = events & (LOOP_READ | LOOP_HANGUP) ? transport_read(t, data, &err) : -EAGAIN;
        if (n >= 0 && t->http1)
            (void)http1_receive(t->http1, data, (size_t)n, &err);
        else if (n >= 0)
            (void)http2_receive(t->http2, data, (size_t)n, &err);
        if (!err.code && !t->response.complete)
            (void)transport_flush(t, &err);
    }
    if (err.code || t->response.has_head)
        t->fn(t->user, &t->response, err.code ? &err : NULL);
}

int transport_start(struct loop *loop, const struct probe_request *request, int fd, transport_fn fn, void *user,
                    struct transport **ret, struct err *err)
{
    struct transport *t = NEW(struct transport);
    int r = 0;

    *t = (struct transport){
        .request = request, .response = PROBE_RESPONSE_INIT, .fn = fn, .user = user, .fd = fd, .out = BUF_TEXT
    };
    loop_fd_init(&t->source, loop, "probe", transport_on_ready);
    if (str_eq(request->url.scheme, "https"))
        r = tls_start(t, err);
    if (r >= 0)
        r = transport_establish(t, err);
    if (r < 0) {
        transport_free(t);
        return r;
    }
    *ret = t;
    return 0;
}

struct transport *transport_free(struct transport *t)
{
    if (!t)
        return NULL;
    loop_fd_stop(&t->source);
    if (t->tls && (t->http1 || t->http2))
        (void)gnutls_bye(t->tls, GNUTLS_SHUT_WR); /* It is not retried if it would block. */
    if (t->tls)
        gnutls_deinit(t->tls);
    if (t->credentials)
        gnutls_certificate_free_credentials(t->credentials);
    if (t->fd >= 0)
        (void)close(t->fd);
    http1_free(t->http1);
    http2_free(t->http2);
    probe_response_done(&t->response);
    buf_done(&t->out);
    free(t);
    return NULL;
}
