/* SPDX-License-Identifier: Apache-2.0 */
/*
 * netlink_route_monitor.c - reports changes of routes and links, except those that each pod causes.
 *
 * The kernel removes IPv4 routes silently when their link goes down or loses its address. The first shows as a change
 * of the link, and the second as a change of the local routing table.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include <libmnl/libmnl.h>

#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/netlink_route.h"

enum { DATAGRAMS_PER_ROUND = 256, DATAGRAM_BYTES = 8192 };

struct rt_route_monitor {
    struct mnl_socket *socket;
    struct loop_fd fd;
    void (*fn)(void *user);
    void *user;
};

static bool link_event_matters(const struct nlmsghdr *h)
{
    const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(*m));
    const char *kind = netlink_attrs_string(netlink_attrs_get(attrs, IFLA_LINKINFO), IFLA_INFO_KIND);

    /* If the node's own interface is a veth or a bridge, the return of its connected route is reported. */
    return m->ifi_family == AF_UNSPEC && !str_eq(kind, "veth") && !str_eq(kind, "bridge") &&
           !netlink_attrs_get(attrs, IFLA_WIRELESS).len;
}

static bool route_event_matters(const struct nlmsghdr *h)
{
    const struct rtmsg *m = mnl_nlmsg_get_payload(h);
    const struct ip_address destination = netlink_attrs_address(netlink_attrs_of(h, sizeof(*m)), RTA_DST);

    if (m->rtm_protocol == NETLINK_ROUTE_PROTOCOL)
        return h->nlmsg_type == RTM_DELROUTE;
    if (destination.len == 16 && destination.bytes[0] >= 0xfe) /* link-local or multicast */
        return false;
    return m->rtm_table == RT_TABLE_MAIN || m->rtm_table == RT_TABLE_LOCAL;
}

static int classify_event(const struct nlmsghdr *h, void *user)
{
    bool *matters = user;

    if (h->nlmsg_type == RTM_NEWLINK || h->nlmsg_type == RTM_DELLINK)
        *matters |= link_event_matters(h);
    else if (h->nlmsg_type == RTM_NEWROUTE || h->nlmsg_type == RTM_DELROUTE)
        *matters |= route_event_matters(h);
    return MNL_CB_OK;
}

static void monitor_on_readable(struct loop_fd *f, int events)
{
    struct rt_route_monitor *m = container_of(f, struct rt_route_monitor, fd);
    _Alignas(struct nlmsghdr) char datagram[DATAGRAM_BYTES];
    bool matters = false;

    (void)events;
    for (int i = 0; i < DATAGRAMS_PER_ROUND; i++) {
        const ssize_t n = mnl_socket_recvfrom(m->socket, datagram, sizeof(datagram));
        if (n < 0 && errno == EAGAIN)
            break;
        int r = -1;
        if (n >= 0)
            r = mnl_cb_run(datagram, (size_t)n, 0, 0, classify_event, &matters);
        if (r < 0)
            matters = true; /* Events have been lost. */
    }
    if (matters)
        m->fn(m->user);
}

int rt_route_monitor_new(struct loop *loop, void (*fn)(void *user), void *user, struct rt_route_monitor **ret,
                         struct err *err)
{
    struct rt_route_monitor *m = NEW(struct rt_route_monitor);
    int r = -1;

    m->fn = fn;
    m->user = user;
    loop_fd_init(&m->fd, loop, "route monitor", monitor_on_readable);
    m->socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (m->socket)
        r = mnl_socket_bind(m->socket, RTMGRP_LINK | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE, MNL_SOCKET_AUTOPID);
    if (r < 0)
        r = -errno;
    else
        r = loop_fd_start(&m->fd, mnl_socket_get_fd(m->socket), LOOP_READ);
    if (r < 0) {
        rt_route_monitor_free(m);
        return err_errno(err, -r, "watch the kernel's routes");
    }
    *ret = m;
    return 0;
}

struct rt_route_monitor *rt_route_monitor_free(struct rt_route_monitor *m)
{
    if (!m)
        return NULL;
    loop_fd_stop(&m->fd);
    if (m->socket)
        (void)mnl_socket_close(m->socket);
    free(m);
    return NULL;
}
