/* SPDX-License-Identifier: Apache-2.0 */
/* grpc_server.c - listens on the socket and accepts connections. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/unix_socket.h"
#include "grpc_private.h"

enum { GRPC_ACCEPT_PAUSE_MS = 200 };

/* gRPC clients reconnect automatically, so an idle connection may be closed for a new one. */
static bool grpc_server_can_accept(struct grpc_server *s)
{
    struct grpc_connection *c;

    if (s->connections_len < LIMIT_GRPC_CONNECTIONS)
        return true;
    list_each(c, &s->connections, struct grpc_connection, node)
        if (list_empty(&c->calls))
            return true;
    return false;
}

static void grpc_server_evict_idle(struct grpc_server *s)
{
    struct grpc_connection *c;

    if (s->connections_len < LIMIT_GRPC_CONNECTIONS)
        return;
    list_each(c, &s->connections, struct grpc_connection, node)
        if (list_empty(&c->calls)) {
            grpc_connection_end(c);
            return;
        }
}

void grpc_server_watch(struct grpc_server *s)
{
    if (s->fd >= 0 && grpc_server_can_accept(s) && !loop_timer_running(&s->pause))
        (void)loop_fd_start(&s->source, s->fd, LOOP_READ);
    else
        loop_fd_stop(&s->source);
}

static void grpc_server_on_connect(struct loop_fd *f, int events)
{
    struct grpc_server *s = container_of(f, struct grpc_server, source);
    int fd = accept4(s->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)events;
    if (fd >= 0) {
        grpc_server_evict_idle(s);
        grpc_connection_start(s, fd);
    } else if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED) {
        loop_timer_start(&s->pause, GRPC_ACCEPT_PAUSE_MS); /* The error would otherwise repeat in a busy loop. */
    }
    grpc_server_watch(s);
}

static void grpc_server_on_pause(struct loop_timer *t)
{
    grpc_server_watch(container_of(t, struct grpc_server, pause));
}

static int grpc_server_bind(struct grpc_server *s, const char *path, struct err *err)
{
    /* The socket of a killed predecessor is removed first. */
    if (unlink(path) < 0 && errno == EROFS)
        return err_errno(err, errno, "cannot serve on %s", path);
    const int fd = unix_listen_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, 0600, NULL);
    if (fd < 0)
        return err_errno(err, -fd, "cannot serve on %s", path);
    s->fd = fd;
    s->path = xstrdup(path);
    return 0;
}

int grpc_server_new(struct loop *loop, const struct grpc_server_opts *opts, int fd, const char *path,
                    struct grpc_server **ret, struct err *err)
{
    AUTO(grpc_server_free) struct grpc_server *s = NEW(struct grpc_server);

    *s = (struct grpc_server){ .loop = loop, .opts = *opts, .fd = fd };
    list_init(&s->connections);
    loop_fd_init(&s->source, loop, "grpc accept", grpc_server_on_connect);
    loop_timer_init(&s->pause, loop, "grpc accept", grpc_server_on_pause);
    if (fd < 0) {
        if (grpc_server_bind(s, path, err) < 0)
            return err->code;
    }
    grpc_server_watch(s);
    *ret = TAKE_PTR(s);
    return 0;
}

bool grpc_server_is_idle(const struct grpc_server *s)
{
    return s->connections_len == 0;
}

struct grpc_server *grpc_server_free(struct grpc_server *s)
{
    struct grpc_connection *c;

    if (!s)
        return NULL;
    loop_fd_stop(&s->source);
    loop_timer_stop(&s->pause);
    if (s->fd >= 0)
        (void)close(TAKE_FD(s->fd));
    while ((c = list_first(&s->connections, struct grpc_connection, node)))
        grpc_connection_end(c);
    if (s->path)
        (void)unlink(s->path);
    free(s->path);
    free(s);
    return NULL;
}
