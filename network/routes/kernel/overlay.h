/* SPDX-License-Identifier: Apache-2.0 */
/* overlay.h - the VXLAN and WireGuard links of this network namespace. */
#pragma once

#include "kernel/netlink_route.h"

struct overlay_links {
    struct overlay_link {
        uint32_t index; /* 0: there is none */
        unsigned mtu;
        bool is_up;
        char name[RT_LINK_NAME_BYTES];
        struct rt_tunnel tunnel; /* without the link's address; WireGuard's has at most the port */
    } own[RT_ROUTE_FAMILY_NR], wireguard[RT_ROUTE_FAMILY_NR]; /* own: for VXLAN */
    char foreign[RT_LINK_NAME_BYTES];
};
int overlay_links_list(struct netlink *nl, const char *bridge, struct overlay_links *ret, struct err *err);
bool overlay_links_have(const struct overlay_links *links, uint32_t index);

/* The largest packet that fits into one packet from this address, behind a tunnel's headers. max_mtu 0: no limit. */
unsigned overlay_capacity(struct netlink *nl, const struct ip_address *local, unsigned overhead, unsigned max_mtu);
unsigned overlay_vxlan_mtu(struct netlink *nl, const struct overlay_link *link); /* as in struct rt_underlay */

int overlay_wireguard_create(struct netlink *nl, const char *bridge, enum rt_route_family which,
                             struct overlay_link *ret, struct err *err);
/* Sets the MTU and the only address of each family, and brings the link up. With an IPv6 address, the MTU is at least
 * IPv6's minimum. */
int overlay_link_configure(struct netlink *nl, const struct overlay_link *link, unsigned mtu,
                           const struct ip_address addresses[RT_ROUTE_FAMILY_NR], struct err *err);
int overlay_link_delete(struct netlink *nl, const struct overlay_link *link, struct err *err); /* It may be absent. */
