/* SPDX-License-Identifier: Apache-2.0 */
/* overlay.h - the VXLAN links of this network namespace. */
#pragma once

#include "kernel/netlink_route.h"

struct overlay_links {
    struct overlay_link {
        uint32_t index; /* 0: there is none */
        unsigned mtu;
        bool is_up;
        char name[RT_LINK_NAME_BYTES];
        struct rt_tunnel tunnel; /* without the link's address */
    } own[RT_ROUTE_FAMILY_NR];
    char foreign[RT_LINK_NAME_BYTES];
};
int overlay_links_list(struct netlink *nl, const char *bridge, struct overlay_links *ret, struct err *err);
