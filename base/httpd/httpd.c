/* SPDX-License-Identifier: Apache-2.0 */
/*
 * httpd.c - the HTTP library on our loop: its epoll descriptor is one source, its timeout another. Only MHD_run() makes
 * it move, and that is never called from within itself.
 *
 * The library gives each connection of a daemon the same memory for a request head, and clears all of it after each
 * response. So a second daemon with more memory serves the rare connection whose first request line is very long.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "httpd_private.h"

static void httpd_run(struct httpd_daemon *d)
{
    struct httpd *h = d->httpd;
    MHD_UNSIGNED_LONG_LONG timeout_ms;

    if (h->running) {
        loop_defer_start(&h->soon);
        return;
    }
    h->running = true;
    (void)MHD_run(d->mhd);
    h->running = false;
    if (MHD_get_timeout(d->mhd, &timeout_ms) == MHD_YES)
        loop_timer_start(&d->timeout, (int64_t)timeout_ms);
    else
        loop_timer_stop(&d->timeout);
}

static void httpd_on_epoll(struct loop_fd *f, int events)
{
    (void)events;
    httpd_run(container_of(f, struct httpd_daemon, epoll));
}

static void httpd_on_timeout(struct loop_timer *t)
{
    httpd_run(container_of(t, struct httpd_daemon, timeout));
}

static void httpd_on_soon(struct loop_defer *d)
{
    struct httpd *h = container_of(d, struct httpd, soon);

    httpd_run(&h->ordinary);
    if (h->long_heads.mhd)
        httpd_run(&h->long_heads);
}

void httpd_run_soon(struct httpd *h)
{
    if (!h->stopped)
        loop_defer_start(&h->soon);
}

/* The connection that was given to the library. It looks at it at once or, since its version 1.0, when it runs next: so
 * it gets the number as the client's address. NULL: cut in the meantime. */
static struct httpd_connection *connection_from(const struct httpd *h, struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    struct httpd_connection *c;
    uint64_t number;

    memcpy(&number, ((const struct sockaddr_un *)info->client_addr)->sun_path, sizeof(number));
    for (size_t i = 0; i < HTTPD_LISTENERS_MAX; i++)
        if (h->listeners[i])
            list_each(c, &h->listeners[i]->connections, struct httpd_connection, node)
                if (c->number == number)
                    return c;
    return NULL;
}

static void httpd_on_connection(void *user, struct MHD_Connection *connection, void **context,
                                enum MHD_ConnectionNotificationCode code)
{
    bool started = code == MHD_CONNECTION_NOTIFY_STARTED;

    if (started)
        *context = connection_from(user, connection);
    if (*context)
        httpd_connection_share(*context, started);
}

static enum MHD_Result httpd_on_request(void *user, struct MHD_Connection *connection, const char *url,
                                        const char *method, const char *version, const char *upload, size_t *upload_len,
                                        void **con_cls)
{
    (void)version;
    if (!*con_cls) { /* the head is complete */
        *con_cls = httpd_request_new(user, connection, method, url);
        return *con_cls ? MHD_YES : MHD_NO;
    }
    return httpd_request_advance(*con_cls, upload, upload_len);
}

static void httpd_on_completed(void *user, struct MHD_Connection *connection, void **con_cls,
                               enum MHD_RequestTerminationCode code)
{
    (void)user;
    (void)connection;
    (void)code;
    if (*con_cls)
        httpd_request_free(*con_cls);
    *con_cls = NULL;
}

static void httpd_daemon_stop(struct httpd_daemon *d)
{
    if (!d->mhd)
        return;
    loop_fd_stop(&d->epoll);
    loop_timer_stop(&d->timeout);
    MHD_stop_daemon(TAKE_PTR(d->mhd));
}

static bool httpd_daemon_start(struct httpd *h, struct httpd_daemon *d, size_t head_bytes)
{
    const unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE |
                           MHD_USE_ITC;

    d->httpd = h;
    loop_fd_init(&d->epoll, h->loop, "httpd", httpd_on_epoll);
    loop_timer_init(&d->timeout, h->loop, "httpd", httpd_on_timeout);
    d->mhd = MHD_start_daemon(flags, 0, NULL, NULL, httpd_on_request, h, MHD_OPTION_NOTIFY_COMPLETED,
                              httpd_on_completed, NULL, MHD_OPTION_NOTIFY_CONNECTION, httpd_on_connection, h,
                              MHD_OPTION_CONNECTION_LIMIT, (unsigned)LIMIT_HTTPD_CONNECTIONS,
                              MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)LIMIT_HTTPD_IDLE_S,
                              MHD_OPTION_CONNECTION_MEMORY_LIMIT, head_bytes, MHD_OPTION_END);
    const union MHD_DaemonInfo *info = d->mhd ? MHD_get_daemon_info(d->mhd, MHD_DAEMON_INFO_EPOLL_FD) : NULL;
    if (!info || loop_fd_start(&d->epoll, info->epoll_fd, LOOP_READ) < 0)
        httpd_daemon_stop(d);
    return d->mhd;
}

static bool httpd_can_take_long_head(struct httpd *h)
{
    if (!h->long_heads.mhd)
        return httpd_daemon_start(h, &h->long_heads, LIMIT_HTTPD_LONG_HEAD_BYTES);
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(h->long_heads.mhd, MHD_DAEMON_INFO_CURRENT_CONNECTIONS);
    return info && info->num_connections < LIMIT_HTTPD_LONG_HEADS;
}

void httpd_take(struct httpd *h, struct httpd_connection *c, int fd, bool long_head)
{
    const struct httpd_daemon *d = long_head && httpd_can_take_long_head(h) ? &h->long_heads : &h->ordinary;
    struct sockaddr_un from = { .sun_family = AF_UNIX };

    c->number = ++h->connections;
    memcpy(from.sun_path, &c->number, sizeof(c->number));
    /* closes fd itself */
    (void)MHD_add_connection(d->mhd, fd, (const struct sockaddr *)&from, sizeof(from));
    httpd_run_soon(h);
}

int httpd_new(struct loop *loop, const struct httpd_opts *opts, struct httpd **ret, struct err *err)
{
    AUTO(httpd_free) struct httpd *h = NEW(struct httpd);

    *h = (struct httpd){ .loop = loop, .opts = *opts };
    list_init(&h->requests);
    httpd_strangers_init(&h->strangers, loop);
    loop_defer_init(&h->soon, loop, "httpd", httpd_on_soon);
    if (!httpd_daemon_start(h, &h->ordinary, LIMIT_HTTPD_HEAD_BYTES))
        return err_set(err, -EIO, "the HTTP server cannot be started");
    httpd_run(&h->ordinary);
    *ret = TAKE_PTR(h);
    return 0;
}

struct httpd *httpd_free(struct httpd *h)
{
    struct httpd_request *r;

    if (!h)
        return NULL;
    h->stopped = true;
    loop_defer_stop(&h->soon);
    for (size_t i = 0; i < HTTPD_LISTENERS_MAX; i++)
        h->listeners[i] = httpd_listener_free(h->listeners[i]);
    httpd_strangers_stop(&h->strangers);
    list_each(r, &h->requests, struct httpd_request, node)
        httpd_request_leave(r);
    httpd_daemon_stop(&h->ordinary);
    httpd_daemon_stop(&h->long_heads);
    free(h);
    return NULL;
}
