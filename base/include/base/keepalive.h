/* SPDX-License-Identifier: Apache-2.0 */
/* keepalive.h - lets the kernel notice that the peer of a TCP connection has vanished. */
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <sys/socket.h>

/* Returns false, with errno set, if the socket refuses an option. */
static inline bool socket_keep_alive(int fd, int idle_s, int interval_s)
{
    const int on = 1;

    if (setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on)) < 0)
        return false;
    if (setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s)) < 0)
        return false;
    return setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s)) == 0;
}
