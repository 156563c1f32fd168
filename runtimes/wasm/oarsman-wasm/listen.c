/* SPDX-License-Identifier: Apache-2.0 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/keepalive.h"
#include "base/limits.h"
#include "base/str.h"
#include "host.h"

enum { BACKLOG = 1024, TRIES = 50, PAUSE_MS = 10 };

/* A client that vanishes or stops reading would keep its instance forever. Connections inherit these options. */
static bool limit_stalls(int fd)
{
    const int stall_ms = LIMIT_WASM_HTTP_STALL_MS, interval_s = stall_ms / 4000;

    return socket_keep_alive(fd, interval_s, interval_s) &&
           setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &stall_ms, sizeof(stall_ms)) == 0;
}

static int bind_to(const char *address, uint16_t port, int *ret_fd)
{
    const int family = strchr(address, ':') ? AF_INET6 : AF_INET;
    AUTO(close) int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in6 six = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
    struct sockaddr_in four = { .sin_family = AF_INET, .sin_port = htons(port) };
    const int on = 1, off = 0;
    int r;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 || !limit_stalls(fd))
        return -errno;
    if (inet_pton(family, address, family == AF_INET6 ? (void *)&six.sin6_addr : (void *)&four.sin_addr) != 1)
        return -EINVAL;
    if (family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) < 0)
        return -errno;
    r = family == AF_INET6 ? bind(fd, (const struct sockaddr *)&six, sizeof(six))
                           : bind(fd, (const struct sockaddr *)&four, sizeof(four));
    if (r < 0 || listen(fd, BACKLOG) < 0)
        return -errno;
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int listen_on(const char *address, uint16_t port, int *ret_fd, struct err *err)
{
    const bool all = !address || str_eq(address, "0.0.0.0") || str_eq(address, "::");
    int r = 0;

    /* A handler that was killed may leave the port a moment after its container has ended. */
    for (int i = 0; i < TRIES; i++) {
        r = bind_to(all ? "::" : address, port, ret_fd);
        if (all && (r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL)) /* a node without IPv6 */
            r = bind_to("0.0.0.0", port, ret_fd);
        if (r != -EADDRINUSE)
            break;
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return r < 0 ? err_errno(err, -r, "listen on port %u%s%s", port, all ? "" : " of ", all ? "" : address) : 0;
}
