/* SPDX-License-Identifier: Apache-2.0 */
#include "dial.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "base/ip.h"
#include "base/keepalive.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/ttl.h"

enum {
    FALLBACK_MS = 300, /* After this time, the other addresses of a name get their turn. */
    LOOKUPS_MAX = 512, /* threads, including those whose checks have timed out */
    KEEPALIVE_S = 15,  /* as in Go */
};

static void dial_close(struct dial *d)
{
    loop_timer_stop(&d->timer);
    loop_fd_stop(&d->source);
    if (d->fd >= 0)
        (void)close(TAKE_FD(d->fd));
}

void dial_stop(struct dial *d)
{
    if (!d->fn)
        return;
    dial_close(d);
    free(TAKE_PTR(d->host));
    d->fn = NULL;
}

static void dial_finish(struct dial *d, const struct err *err)
{
    const dial_fn fn = d->fn;
    const int fd = err ? -1 : TAKE_FD(d->fd);

    dial_stop(d);
    fn(d, fd, err);
}

/* ---- connecting ---- */

static void dial_connect(struct dial *d)
{
    union dial_address *a = &d->addresses[d->next++];

    dial_close(d);
    a->v4.sin_port = htons((uint16_t)d->port); /* The port is at the same offset in both families. */
    d->fd = socket(a->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    socket_set_ttl(d->fd, d->ttl);
    if (d->fd >= 0 && d->keeps_alive)
        (void)socket_keep_alive(d->fd, KEEPALIVE_S, KEEPALIVE_S);
    int r = d->fd;
    if (r >= 0)
        r = connect(d->fd, &a->any, sizeof(*a));
    if (d->fd < 0 || (r < 0 && errno != EINPROGRESS))
        d->error = errno;
    else
        d->error = -loop_fd_start(&d->source, d->fd, LOOP_WRITE);
    if (d->error || (d->next <= d->resolved && d->next < d->len))
        loop_timer_start(&d->timer, d->error ? 0 : FALLBACK_MS);
}

static void dial_fail(struct dial *d, int error)
{
    struct err err = ERR_INIT;
    char reason[128];

    if (!d->first_error || errno_is_shortage(-error))
        d->first_error = error;
    if (d->next < d->len && !errno_is_shortage(-error)) {
        dial_connect(d);
        return;
    }
    error = d->first_error;
    (void)snprintf(reason, sizeof(reason), "%s", strerror(error));
    reason[0] = (char)tolower((unsigned char)reason[0]);
    if (!d->len)
        (void)err_set(&err, -error, "dial tcp: lookup %s: %s", d->host, error == ENOENT ? "no such host" : reason);
    else
        (void)err_set(&err, -error,
                      strchr(d->host, ':') ? "dial tcp [%s]:%d: connect: %s" : "dial tcp %s:%d: connect: %s", d->host,
                      d->port, reason);
    dial_finish(d, &err);
}

static void dial_on_timer(struct loop_timer *t)
{
    struct dial *d = container_of(t, struct dial, timer);

    if (d->error) {
        dial_fail(d, d->error);
        return;
    }
    d->addresses[d->len++] = d->addresses[d->next - 1];
    dial_connect(d);
}

/*
 * ---- names ----
 *
 * A pod chooses the name, and with it how long the lookup takes. So each lookup has a thread of its own instead of a
 * worker. The thread sends its result through a socket pair, and closing the other end abandons it.
 */

struct lookup {
    char *host;
    int fd;
};

struct lookup_result {
    int error;
    size_t len;
    union dial_address addresses[DIAL_ADDRESSES];
};

static atomic_int lookups;

static void lookup_free(struct lookup *l)
{
    (void)close(l->fd);
    free(l->host);
    free(l);
    lookups--;
}

static void *lookup_run(void *user)
{
    struct lookup *l = user;
    struct lookup_result result = { .len = 0 };
    struct addrinfo *list = NULL;

    errno = 0;
    if (getaddrinfo(l->host, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &list) == 0) {
        for (const struct addrinfo *a = list; a && result.len < DIAL_ADDRESSES; a = a->ai_next)
            if (a->ai_addrlen <= sizeof(union dial_address))
                memcpy(&result.addresses[result.len++], a->ai_addr, a->ai_addrlen);
        freeaddrinfo(list);
    }
    result.error = errno_is_shortage(-errno) ? errno : ENOENT;
    (void)send(l->fd, &result, sizeof(result), MSG_NOSIGNAL);
    lookup_free(l);
    return NULL;
}

/* Returns 0 or -errno. */
static int dial_look_up(struct dial *d)
{
    pthread_t thread;
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) < 0)
        return -errno;
    struct lookup *l = NEW(struct lookup);
    *l = (struct lookup){ .host = xstrdup(d->host), .fd = pair[1] };
    d->fd = pair[0];
    const int running = atomic_fetch_add(&lookups, 1); /* lookup_free() takes the count back. */
    const int r = running >= LOOKUPS_MAX ? ENOBUFS : pthread_create(&thread, NULL, lookup_run, l);
    if (r != 0) {
        lookup_free(l);
        return -ENOBUFS;
    }
    (void)pthread_detach(thread);
    return loop_fd_start(&d->source, d->fd, LOOP_READ);
}

static void dial_on_resolved(struct dial *d)
{
    struct lookup_result result;

    if (recv(d->fd, &result, sizeof(result), 0) != sizeof(result))
        result = (struct lookup_result){ .error = ENOBUFS };
    memcpy(d->addresses, result.addresses, sizeof(result.addresses));
    d->resolved = d->len = result.len;
    if (d->len)
        dial_connect(d);
    else
        dial_fail(d, result.error);
}

/* ---- start ---- */

static void dial_on_ready(struct loop_fd *f, int events)
{
    struct dial *d = container_of(f, struct dial, source);
    int error = 0;
    socklen_t len = sizeof(error);

    (void)events;
    if (!d->len)
        dial_on_resolved(d);
    else if (getsockopt(d->fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
        dial_fail(d, errno);
    else if (error && error != ECONNRESET && error != EPIPE) /* A reset comes after the connection was accepted. */
        dial_fail(d, error);
    else
        dial_finish(d, NULL);
}

/* Adds nothing if text is not an IP address. */
static void dial_add_address(struct dial *d, const char *text)
{
    unsigned char bytes[16];
    const size_t len = ip_parse(text, bytes);
    union dial_address *a = &d->addresses[d->len];

    if (!len)
        return;
    a->any.sa_family = len == 4 ? AF_INET : AF_INET6;
    memcpy(len == 4 ? (void *)&a->v4.sin_addr : (void *)&a->v6.sin6_addr, bytes, len);
    d->resolved = ++d->len;
}

void dial_start(struct dial *d, struct loop *loop, const char *host, int port, dial_fn fn)
{
    *d = (struct dial){
        .fn = fn, .host = xstrdup(host), .port = port, .fd = -1, .ttl = d->ttl, .keeps_alive = d->keeps_alive
    };
    loop_fd_init(&d->source, loop, "probe", dial_on_ready);
    loop_timer_init(&d->timer, loop, "probe", dial_on_timer);
    dial_add_address(d, host);
    /* Pods on the host network often use this name. It must not depend on lookups, which other pods can exhaust. */
    if (str_eq(host, "localhost")) {
        dial_add_address(d, "127.0.0.1");
        dial_add_address(d, "::1");
    }
    if (d->len) {
        dial_connect(d);
        return;
    }
    d->error = -dial_look_up(d);
    if (d->error)
        loop_timer_start(&d->timer, 0);
}
