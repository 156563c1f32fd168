/* SPDX-License-Identifier: Apache-2.0 */
/*
 * routes.h - routes to the pods of other nodes, directly or through a VXLAN link that is set up as flannel's is.
 *
 * Each call compares with the kernel's state and writes only the difference, so there is no record that a crash could
 * lose. The routes have a protocol number of their own, and a link's group names the bridge of the agent that owns it.
 * All functions but the monitor's block, and belong on a worker.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cidr.h"
#include "base/cleanup.h"
#include "base/ip.h"
#include "base/local_addresses.h"

struct err;
struct loop;

enum rt_route_family { RT_ROUTE_IPV4, RT_ROUTE_IPV6, RT_ROUTE_FAMILY_NR };

static inline enum rt_route_family rt_route_family_of(size_t address_len)
{
    return address_len == 4 ? RT_ROUTE_IPV4 : RT_ROUTE_IPV6;
}

enum { RT_LINK_NAME_BYTES = 16, RT_IPV6_MTU_MIN = 1280 };

struct rt_mac {
    uint8_t bytes[6];
};

/* The network of this machine. */
struct rt_underlay {
    struct local_addresses addresses;
    struct cidr *connected; /* the destinations of routes without a gateway */
    size_t connected_len;
    unsigned tunnel_mtu[RT_ROUTE_FAMILY_NR];    /* as from rt_tunnel_set(); 0: there is no VXLAN link, or it is down */
    unsigned wireguard_mtu[RT_ROUTE_FAMILY_NR]; /* of the links in wireguard.h; likewise */
    char foreign_link[RT_LINK_NAME_BYTES];      /* a tunnel of flanneld or of another agent; "": none */
};
/* ret must be zeroed, and needs rt_underlay_done() even after an error. */
int rt_underlay_read(const char *bridge, struct rt_underlay *ret, struct err *err);
void rt_underlay_done(struct rt_underlay *u);
DEFINE_CLEANUP_DONE(struct rt_underlay, rt_underlay_done)

struct rt_tunnel {
    struct ip_address local;   /* the source of the UDP packets */
    struct ip_address address; /* of the link: the network address of this node's pod CIDR */
    struct rt_mac mac;
    uint32_t vni;
    uint16_t port;
    unsigned max_mtu;      /* 0: only the interface limits it. */
    bool disables_offload; /* of the checksums of the packets inside. false leaves the link's setting as it is. */
};
/* Creates or corrects the VXLAN link of the tunnel's family, which opens its UDP port.
 * ret_mtu: the largest packet that it carries. If that is below IPv6's minimum, larger IPv6 packets are lost. */
int rt_tunnel_set(const char *bridge, const struct rt_tunnel *tunnel, unsigned *ret_mtu, struct err *err);
int rt_tunnel_remove(const char *bridge, enum rt_route_family family, struct err *err); /* It may be absent. */

struct rt_route {
    struct cidr pods;
    struct ip_address node; /* the gateway, or the other end of the tunnel */
    bool is_tunneled;
    struct rt_mac mac; /* of the node's VXLAN link */
    bool is_encrypted; /* The tunnel is WireGuard's. */
};
/* Replaces all routes. It continues after an error, and returns the first. Another program's route to the same
 * destination is used instead; the result is -EEXIST if it has another gateway. */
int rt_routes_set(const char *bridge, const struct rt_route *routes, size_t len, struct err *err);
/* Like rt_routes_set(), but only adds the routes whose destinations have none. */
int rt_routes_restore(const char *bridge, const struct rt_route *routes, size_t len, struct err *err);
/* Makes these ranges unreachable whenever they have no other route, so that their packets never take the default route.
 * replace: earlier ranges are removed. */
int rt_routes_set_unreachable(const struct cidr *ranges, size_t len, bool replace, struct err *err);
/* Removes all routes and tunnels, and the tunnels' table. */
int rt_routes_uninstall(const char *bridge, struct err *err);

/* Calls fn after each change that can have removed a route or changed the underlay. */
struct rt_route_monitor;
int rt_route_monitor_new(struct loop *loop, void (*fn)(void *user), void *user, struct rt_route_monitor **ret,
                         struct err *err);
struct rt_route_monitor *rt_route_monitor_free(struct rt_route_monitor *m); /* NULL */
