/* SPDX-License-Identifier: Apache-2.0 */
/* ttl.h - the time to live of outgoing IP packets. 0 means the system's default. */
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

/* It takes a socket of either family. The option of the other family fails. */
static inline void socket_set_ttl(int fd, int ttl)
{
    if (fd < 0 || !ttl)
        return;
    (void)setsockopt(fd, IPPROTO_IP, IP_TTL, &ttl, sizeof(ttl));
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &ttl, sizeof(ttl));
}
