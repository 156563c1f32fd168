/* SPDX-License-Identifier: Apache-2.0 */
/* netlink_route.h - routes, neighbours and VXLAN forwarding entries over rtnetlink. Errors are -errno. */
#pragma once

#include "kernel/netlink.h"
#include "network/routes.h"

enum { NETLINK_ROUTE_PROTOCOL = 0x4f }; /* "O", which is free in /etc/iproute2/rt_protos */

/* Each of the first three kinds needs the ones before it. */
enum netlink_entry_kind {
    NETLINK_ENTRY_FDB,         /* link, mac -> via */
    NETLINK_ENTRY_NEIGHBOUR,   /* link, destination -> mac */
    NETLINK_ENTRY_ROUTE,       /* destination, prefix_len -> via. Only a route into a tunnel has a link. */
    NETLINK_ENTRY_FOREIGN,     /* another program's route */
    NETLINK_ENTRY_CONNECTED,   /* such a route without a gateway */
    NETLINK_ENTRY_UNREACHABLE, /* destination, prefix_len. Any other route to the same destination takes precedence. */
};

/* It has no padding, and unused members are zero, so memcmp() compares entries and sorts them by kind. */
struct netlink_entry {
    uint8_t kind, prefix_len;
    struct rt_mac mac;
    struct ip_address destination, via;
    uint32_t link;
};
_Static_assert(sizeof(struct netlink_entry) == 12 + 2 * sizeof(struct ip_address), "entries have no padding");

struct netlink_entries {
    struct netlink_entry *items;
    size_t len, cap;
};
void netlink_entries_add(struct netlink_entries *list, struct netlink_entry entry);
void netlink_entries_done(struct netlink_entries *list);
DEFINE_CLEANUP_DONE(struct netlink_entries, netlink_entries_done)

/* Appends the entries of one kind, of both families. Only FDB entries and neighbours are limited to the link. */
int netlink_entries_list(struct netlink *nl, enum netlink_entry_kind kind, uint32_t link, struct netlink_entries *ret);
int netlink_entry_add(struct netlink *nl, const struct netlink_entry *e);    /* -EEXIST */
int netlink_entry_delete(struct netlink *nl, const struct netlink_entry *e); /* It may be absent. */

/* The attributes of a message or of a nested attribute. The getters return zero if one is absent or malformed. */
struct netlink_attrs {
    const void *data;
    size_t len;
};
struct netlink_attrs netlink_attrs_of(const struct nlmsghdr *h, size_t header_len);
struct netlink_attrs netlink_attrs_get(struct netlink_attrs attrs, uint16_t type);
uint32_t netlink_attrs_number(struct netlink_attrs attrs, uint16_t type);    /* of 16 or 32 bits */
const char *netlink_attrs_string(struct netlink_attrs attrs, uint16_t type); /* "" */
struct ip_address netlink_attrs_address(struct netlink_attrs attrs, uint16_t type);
struct rt_mac netlink_attrs_mac(struct netlink_attrs attrs, uint16_t type);

static inline uint8_t netlink_address_family(const struct ip_address *a)
{
    return a->len == 4 ? AF_INET : AF_INET6;
}
