/* SPDX-License-Identifier: Apache-2.0 */
/* listener.c - connections come in, up to a limit: where no stranger can make room, the rest waits in the kernel's
 * queue. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/keepalive.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "httpd_private.h"

/* The client chooses the group, and a large finite field costs far more than any curve. Go has none of them. */
#define WITHOUT_FFDHE ":-GROUP-DH-ALL:-DHE-RSA"

enum { ACCEPT_AT_ONCE = 16, ACCEPT_PAUSE_MS = 200, BACKLOG = 128 };

union any_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* A peer that vanishes without a word is noticed by the kernel. */
static void set_options(int fd)
{
    const int on = 1, idle_s = LIMIT_HTTPD_IDLE_S, interval_s = 15;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)socket_keep_alive(fd, idle_s, interval_s);
}

static void name_peer(const union any_address *a, char ret[HTTPD_PEER_BYTES])
{
    struct in6_addr v6;

    ret[0] = '\0';
    if (a->any.sa_family == AF_INET) {
        (void)inet_ntop(AF_INET, &a->v4.sin_addr, ret, HTTPD_PEER_BYTES);
    } else if (a->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&a->v6.sin6_addr)) {
        (void)inet_ntop(AF_INET, &a->v6.sin6_addr.s6_addr[12], ret, HTTPD_PEER_BYTES);
    } else if (a->any.sa_family == AF_INET6) {
        v6 = a->v6.sin6_addr;
        if (!IN6_IS_ADDR_LINKLOCAL(&v6) && !IN6_IS_ADDR_LOOPBACK(&v6))
            memset(&v6.s6_addr[8], 0, 8);
        (void)inet_ntop(AF_INET6, &v6, ret, HTTPD_PEER_BYTES);
    }
}

/* false: there is no room for a connection. */
static bool listener_accept(struct httpd_listener *l)
{
    union any_address from = { .any = { .sa_family = AF_UNSPEC } };
    socklen_t len = sizeof(from);
    char peer[HTTPD_PEER_BYTES];

    if (!httpd_connection_has_room(l))
        return false;
    int fd = accept4(l->fd, &from.any, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
        if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED)
            loop_timer_start(&l->pause, ACCEPT_PAUSE_MS); /* it would be reported again at once */
        return false;
    }
    name_peer(&from, peer);
    struct httpd_connection *victim = httpd_connection_to_cut(l, peer);
    if (victim)
        httpd_connection_cut(victim);
    if (!l->path)
        set_options(fd);
    if (l->httpd->opts.arrive)
        l->httpd->opts.arrive(l->httpd->opts.user);
    httpd_connection_start(l, fd, peer);
    return true;
}

static void httpd_listener_on_connect(struct loop_fd *f, int events)
{
    struct httpd_listener *l = container_of(f, struct httpd_listener, source);

    (void)events;
    for (int i = 0; i < ACCEPT_AT_ONCE && listener_accept(l); i++)
        ;
    httpd_listener_watch(l);
}

static void httpd_listener_on_pause(struct loop_timer *t)
{
    httpd_listener_watch(container_of(t, struct httpd_listener, pause));
}

void httpd_listener_watch(struct httpd_listener *l)
{
    if (httpd_connection_has_room(l) && !loop_timer_running(&l->pause))
        (void)loop_fd_start(&l->source, l->fd, LOOP_READ);
    else
        loop_fd_stop(&l->source);
}

/* ---- making one ---- */

static int make_address(const struct httpd_listen *o, union any_address *ret, socklen_t *ret_len, struct err *err)
{
    memset(ret, 0, sizeof(*ret));
    if (inet_pton(AF_INET, o->address, &ret->v4.sin_addr) == 1) {
        ret->v4.sin_family = AF_INET;
        ret->v4.sin_port = htons(o->port);
        *ret_len = sizeof(ret->v4);
    } else if (inet_pton(AF_INET6, o->address, &ret->v6.sin6_addr) == 1) {
        ret->v6.sin6_family = AF_INET6;
        ret->v6.sin6_port = htons(o->port);
        *ret_len = sizeof(ret->v6);
    } else {
        return err_set(err, -EINVAL, "address: expected an IP address, got \"%s\"", o->address);
    }
    return 0;
}

/* As in Go, "0.0.0.0" and "::" both mean all addresses of both families, or of IPv4 if the kernel has no IPv6. */
static int create_listening_socket(union any_address *at, socklen_t *len)
{
    const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    const bool is_v4 = at->any.sa_family == AF_INET, is_v6 = at->any.sa_family == AF_INET6;

    if (!(is_v4 && at->v4.sin_addr.s_addr == htonl(INADDR_ANY)) &&
        !(is_v6 && IN6_IS_ADDR_UNSPECIFIED(&at->v6.sin6_addr)))
        return socket(at->any.sa_family, type, 0);
    const in_port_t port = is_v4 ? at->v4.sin_port : at->v6.sin6_port;
    const int fd = socket(AF_INET6, type, 0);
    if (fd >= 0 || (errno != EAFNOSUPPORT && errno != EPROTONOSUPPORT)) {
        at->v6 = (struct sockaddr_in6){ .sin6_family = AF_INET6, .sin6_port = port };
        *len = sizeof(at->v6);
        return fd;
    }
    at->v4 = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = port };
    *len = sizeof(at->v4);
    return socket(AF_INET, type, 0);
}

static int listen_on_port(struct httpd_listener *l, const struct httpd_listen *o, struct err *err)
{
    const int on = 1, off = 0;
    union any_address at;
    socklen_t len;

    if (make_address(o, &at, &len, err) < 0)
        return err->code;
    l->fd = create_listening_socket(&at, &len);
    if (l->fd < 0)
        return err_errno(err, errno, "cannot serve on %s port %u", o->address, o->port);
    (void)setsockopt(l->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (at.any.sa_family == AF_INET6)
        (void)setsockopt(l->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    if (bind(l->fd, &at.any, len) < 0 || listen(l->fd, BACKLOG) < 0 || getsockname(l->fd, &at.any, &len) < 0)
        return err_errno(err, errno, "cannot serve on %s port %u", o->address, o->port);
    l->port = ntohs(at.any.sa_family == AF_INET ? at.v4.sin_port : at.v6.sin6_port);
    return 0;
}

static int listen_on_path(struct httpd_listener *l, const char *path, struct err *err)
{
    if (unlink(path) < 0 && errno == EROFS) /* of a predecessor that was killed */
        return err_errno(err, errno, "cannot serve on %s", path);
    const int fd = unix_listen_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, 0600, NULL);
    if (fd < 0)
        return err_errno(err, -fd, "cannot serve on %s", path);
    l->fd = fd;
    l->path = xstrdup(path);
    return 0;
}

struct httpd_credentials *httpd_credentials_ref(struct httpd_credentials *c)
{
    c->refs++;
    return c;
}

struct httpd_credentials *httpd_credentials_unref(struct httpd_credentials *c)
{
    if (!c || --c->refs > 0)
        return NULL;
    if (c->pair)
        gnutls_certificate_free_credentials(c->pair);
    free(c);
    return NULL;
}

static int set_credentials(struct httpd_listener *l, const char *cert_pem, const char *key_pem, struct err *err)
{
    const gnutls_datum_t cert = { .data = (unsigned char *)cert_pem, .size = (unsigned)strlen(cert_pem) };
    const gnutls_datum_t key = { .data = (unsigned char *)key_pem, .size = (unsigned)strlen(key_pem) };
    AUTO(httpd_credentials_unref) struct httpd_credentials *c = NEW(struct httpd_credentials);

    c->refs = 1;
    if (gnutls_certificate_allocate_credentials(&c->pair) < 0)
        return err_set(err, -ENOMEM, "serving certificate: out of memory");
    int r = gnutls_certificate_set_x509_key_mem(c->pair, &cert, &key, GNUTLS_X509_FMT_PEM);
    if (r < 0)
        return err_set(err, -EINVAL, "serving certificate: %s", gnutls_strerror(r));
    httpd_credentials_unref(l->credentials);
    l->credentials = TAKE_PTR(c);
    return 0;
}

int httpd_set_certificate(struct httpd *h, unsigned id, const char *cert_pem, const char *key_pem, struct err *err)
{
    return h->listeners[id] ? set_credentials(h->listeners[id], cert_pem, key_pem, err) : 0;
}

uint16_t httpd_port(const struct httpd *h, unsigned id)
{
    return h->listeners[id] ? h->listeners[id]->port : 0;
}

int httpd_listener_fd(const struct httpd *h, unsigned id)
{
    return h->listeners[id] ? h->listeners[id]->fd : -1;
}

int httpd_listen(struct httpd *h, const struct httpd_listen *o, struct err *err)
{
    AUTO(httpd_listener_free) struct httpd_listener *l = NEW(struct httpd_listener);

    *l = (struct httpd_listener){ .httpd = h, .id = o->id, .fd = -1, .connections_max = o->connections_max };
    l->priorities = xasprintf("%s" WITHOUT_FFDHE, str_or(o->priorities, "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"));
    list_init(&l->connections);
    loop_fd_init(&l->source, h->loop, "httpd.accept", httpd_listener_on_connect);
    loop_timer_init(&l->pause, h->loop, "httpd.accept", httpd_listener_on_pause);
    int r = o->cert_pem ? set_credentials(l, o->cert_pem, o->key_pem, err) : 0;
    if (r == 0)
        r = o->path ? listen_on_path(l, o->path, err) : listen_on_port(l, o, err);
    if (r < 0)
        return r;
    httpd_listener_watch(l);
    h->listeners[o->id] = TAKE_PTR(l);
    return 0;
}

struct httpd_listener *httpd_listener_free(struct httpd_listener *l)
{
    struct httpd_connection *c;

    if (!l)
        return NULL;
    while ((c = list_first(&l->connections, struct httpd_connection, node)) != NULL)
        httpd_connection_close(c);
    loop_fd_stop(&l->source);
    loop_timer_stop(&l->pause);
    if (l->fd >= 0)
        (void)close(l->fd);
    if (l->path)
        (void)unlink(l->path);
    httpd_credentials_unref(l->credentials);
    free(l->path);
    free(l->priorities);
    free(l);
    return NULL;
}
