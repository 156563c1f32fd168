/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade.c - moves the bytes of an upgraded connection to and from the owner's end of a socket pair. */
#include <errno.h>
#include <sys/socket.h>

#include "httpd_private.h"

int httpd_upgrade_begin(struct httpd_connection *c)
{
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
        return -errno;
    c->owner_fd = pair[0];
    c->request->upgrade(c->request->upgrade_user, pair[1]);
    return 0;
}

bool httpd_upgrade_pass_input(struct httpd_connection *c)
{
    if (c->in_ended && !c->in_end_is_passed) {
        c->in_end_is_passed = true;
        (void)shutdown(c->owner_fd, SHUT_WR);
    }
    if (c->in.len == 0)
        return false;
    ssize_t n = send(c->owner_fd, c->in.data + c->in.at, c->in.len, MSG_NOSIGNAL);

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (n < 0) /* The owner reads no more. */
        n = (ssize_t)c->in.len;
    c->in.at += (size_t)n;
    c->in.len -= (size_t)n;
    return true;
}

bool httpd_upgrade_fill_output(struct httpd_connection *c)
{
    char *space = buf_reserve(&c->out, HTTPD_READ_BYTES);
    const ssize_t n = space ? recv(c->owner_fd, space, HTTPD_READ_BYTES, 0) : 0;

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (n > 0)
        buf_commit(&c->out, (size_t)n);
    else
        c->out_ended = true;
    return true;
}
