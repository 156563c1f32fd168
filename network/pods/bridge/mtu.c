/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mtu.c - gives running pods the MTU of a tunnel that is newer than they are.
 *
 * They would otherwise lose a large datagram to each destination before an ICMP error teaches them. Only the default
 * route changes, so pods of one node keep the bridge's MTU among themselves. An MTU is never raised, and a default
 * route that the pod has set itself stays as it is.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>

#include <libmnl/libmnl.h>

#include "base/log.h"
#include "base/str.h"
#include "base/subject.h"
#include "kernel/netlink_route.h"
#include "pods/bridge/bridge.h"

struct mtu_update {
    const char *netns_path;
    struct bridge_addresses gateways;
    unsigned mtu;
};

struct default_route {
    bool is_found;
    struct ip_address gateway; /* It has the length 0 unless the route looks like ours. */
    uint32_t link, mtu;
};

/* The kernel lists first the route that it uses, which is also the one that it would replace. */
static int collect_default_route(const struct nlmsghdr *h, void *user)
{
    enum { IPV6_DEFAULT_METRIC = 1024 };
    struct default_route *route = user;
    const struct rtmsg *m = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(*m));
    const uint32_t metric = m->rtm_family == AF_INET6 ? IPV6_DEFAULT_METRIC : 0;

    if (route->is_found || m->rtm_table != RT_TABLE_MAIN || m->rtm_dst_len != 0)
        return MNL_CB_OK;
    route->is_found = true;
    if (m->rtm_protocol != RTPROT_STATIC || netlink_attrs_number(attrs, RTA_PRIORITY) != metric)
        return MNL_CB_OK;
    route->gateway = netlink_attrs_address(attrs, RTA_GATEWAY);
    route->link = netlink_attrs_number(attrs, RTA_OIF);
    route->mtu = netlink_attrs_number(netlink_attrs_get(attrs, RTA_METRICS), RTAX_MTU);
    return MNL_CB_OK;
}

static int lower_default_route(struct netlink *pod, const struct ip_address *gateway, unsigned mtu, struct err *err)
{
    const struct rtmsg m = { .rtm_family = netlink_address_family(gateway) };
    struct default_route route = { .is_found = false };
    struct netlink_link link;
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++) {
        route = (struct default_route){ .is_found = false };
        r = netlink_talk(pod, netlink_begin(pod, RTM_GETROUTE, NLM_F_DUMP, &m, sizeof(m)), collect_default_route,
                         &route);
    }
    if (r < 0)
        return err_errno(err, -r, "list routes");
    if (ip_address_compare(&route.gateway, gateway) != 0 || (route.mtu && route.mtu <= mtu))
        return 0;
    r = netlink_get_link(pod, BRIDGE_POD_INTERFACE, &link, NULL);
    if (r < 0)
        return r == -ENODEV ? 0 : err_errno(err, -r, "find " BRIDGE_POD_INTERFACE);
    if ((uint32_t)link.index != route.link || link.mtu <= mtu)
        return 0;
    return netlink_add_default_route(pod, link.index, gateway, mtu, err);
}

static int mtu_update_run(void *request, struct err *err)
{
    const struct mtu_update *u = request;
    AUTO(netlink_close) struct netlink *pod = NULL;
    AUTO(close) int netns = open(u->netns_path, O_RDONLY | O_CLOEXEC);

    if (netns < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "open %s", u->netns_path);
    int r = netlink_open_in(netns, &pod, err);

    if (r == -EINVAL) /* The namespace has just been unmounted. */
        return 0;
    for (int f = 0; r == 0 && f < BRIDGE_FAMILIES; f++)
        if (u->gateways.of[f].len)
            r = lower_default_route(pod, &u->gateways.of[f], bridge_route_mtu(f, u->mtu), err);
    return r;
}

static void lower_pod_mtu(void *user)
{
    struct mtu_update u = *(struct mtu_update *)user;
    AUTO(free) char *netns_path = xstrdup(u.netns_path); /* The pod may be forgotten meanwhile. */
    struct err err = ERR_INIT;

    u.netns_path = netns_path;
    if (fiber_run_on_worker(WORKER_RUNTIME, mtu_update_run, &u, &err) < 0)
        log_warn("network", "cannot lower a pod's MTU, so it learns the tunnel's from ICMP errors",
                 "netns=%s error=" LOG_Q, netns_path, LOG_QUOTE(err.msg));
}

void bridge_lower_pod_mtu(const struct rt_network *n, const struct network_record *r)
{
    if (!n->bridge.tunnel_mtu || !r->attached || !r->netns_path || !str_eq(r->mode, network_bridge.name))
        return;
    struct mtu_update u = { .netns_path = r->netns_path,
                            .gateways = bridge_ranges_gateways(&n->bridge.ranges),
                            .mtu = n->bridge.tunnel_mtu };
    SUBJECT_SCOPE(0); /* All pods share one subject's part of the workers. */

    fiber_spawn(NULL, n->loop, "pod mtu", lower_pod_mtu, &u);
}
