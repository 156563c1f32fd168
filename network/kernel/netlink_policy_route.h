/* SPDX-License-Identifier: Apache-2.0 */
/* netlink_policy_route.h - routes in any table, and the rules that select a table. Blocking. */
#pragma once

#include "kernel/netlink.h"

struct netlink_table_route {
    uint32_t table;
    bool is_local;                 /* Packets are delivered to this network namespace. */
    struct ip_address destination; /* It has the route's family, also for a default route. */
    bool is_default;               /* Otherwise the route is for this one address. */
    struct ip_address gateway;     /* It may be empty, and needs no route of its own. */
    int link;
    uint32_t metric, mtu; /* 0: the default */
};
/* It replaces a route with the same destination and metric. */
int netlink_set_table_route(struct netlink *nl, const struct netlink_table_route *route, struct err *err);
/* Deletes the route that the kernel has added to the table "local" for an address. Absent is fine. */
int netlink_delete_kernel_local_route(struct netlink *nl, const struct ip_address *address, struct err *err);
/* Lowers *mtu to the smallest MTU that a route of the main table has. */
int netlink_lower_to_route_mtu(struct netlink *nl, uint32_t *mtu, struct err *err);

/* Packets of this family that arrive at the link use the table, unless the table "local" has their destination. */
int netlink_add_link_rule(struct netlink *nl, uint8_t family, const char *link, uint32_t table, struct err *err);
int netlink_delete_link_rules(struct netlink *nl, const char *link, struct err *err); /* Absent is fine. */

/* Neighbour discovery for this address is handled here, although its packets are forwarded. It needs proxy_ndp. */
int netlink_add_proxy_neighbour(struct netlink *nl, int link, const struct ip_address *address, struct err *err);
