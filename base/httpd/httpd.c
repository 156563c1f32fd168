/* SPDX-License-Identifier: Apache-2.0 */
/*
 * httpd.c - the HTTP library on our loop: its epoll descriptor is one source, its timeout another. Only MHD_run() makes
 * it move, and that is never called from within itself.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "httpd_private.h"

static void httpd_run(struct httpd *h)
{
    MHD_UNSIGNED_LONG_LONG timeout_ms;

    if (h->running) {
        loop_defer_start(&h->soon);
        return;
    }
    h->running = true;
    (void)MHD_run(h->daemon);
    h->running = false;
    if (MHD_get_timeout(h->daemon, &timeout_ms) == MHD_YES)
        loop_timer_start(&h->timeout, (int64_t)timeout_ms);
    else
        loop_timer_stop(&h->timeout);
}

static void httpd_on_epoll(struct loop_fd *f, int events)
{
    (void)events;
    httpd_run(container_of(f, struct httpd, epoll));
}

static void httpd_on_timeout(struct loop_timer *t)
{
    httpd_run(container_of(t, struct httpd, timeout));
}

static void httpd_on_soon(struct loop_defer *d)
{
    httpd_run(container_of(d, struct httpd, soon));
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

void httpd_take(struct httpd *h, struct httpd_connection *c, int fd)
{
    struct sockaddr_un from = { .sun_family = AF_UNIX };

    c->number = ++h->connections;
    memcpy(from.sun_path, &c->number, sizeof(c->number));
    /* closes fd itself */
    (void)MHD_add_connection(h->daemon, fd, (const struct sockaddr *)&from, sizeof(from));
    httpd_run_soon(h);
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

int httpd_new(struct loop *loop, const struct httpd_opts *opts, struct httpd **ret, struct err *err)
{
    const unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE |
                           MHD_USE_ITC;
    AUTO(httpd_free) struct httpd *h = NEW(struct httpd);

    *h = (struct httpd){ .loop = loop, .opts = *opts };
    list_init(&h->requests);
    loop_fd_init(&h->epoll, loop, "httpd", httpd_on_epoll);
    loop_timer_init(&h->timeout, loop, "httpd", httpd_on_timeout);
    loop_defer_init(&h->soon, loop, "httpd", httpd_on_soon);
    h->daemon = MHD_start_daemon(flags, 0, NULL, NULL, httpd_on_request, h, MHD_OPTION_NOTIFY_COMPLETED,
                                 httpd_on_completed, NULL, MHD_OPTION_NOTIFY_CONNECTION, httpd_on_connection, h,
                                 MHD_OPTION_CONNECTION_LIMIT, (unsigned)LIMIT_HTTPD_CONNECTIONS,
                                 MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)LIMIT_HTTPD_IDLE_S,
                                 MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)LIMIT_HTTPD_HEAD_BYTES, MHD_OPTION_END);
    const union MHD_DaemonInfo *info = h->daemon ? MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD) : NULL;
    if (!info || loop_fd_start(&h->epoll, info->epoll_fd, LOOP_READ) < 0)
        return err_set(err, -EIO, "the HTTP server cannot be started");
    httpd_run(h);
    *ret = TAKE_PTR(h);
    return 0;
}

struct httpd *httpd_free(struct httpd *h)
{
    struct httpd_request *r;

    if (!h)
        return NULL;
    h->stopped = true;
    loop_fd_stop(&h->epoll);
    loop_timer_stop(&h->timeout);
    loop_defer_stop(&h->soon);
    for (size_t i = 0; i < HTTPD_LISTENERS_MAX; i++)
        h->listeners[i] = httpd_listener_free(h->listeners[i]);
    list_each(r, &h->requests, struct httpd_request, node)
        httpd_request_leave(r);
    if (h->daemon)
        MHD_stop_daemon(h->daemon);
    free(h);
    return NULL;
}
