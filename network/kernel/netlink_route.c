/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/netlink_route.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include <libmnl/libmnl.h>

#include "base/effect.h"
#include "base/mem.h"

/* ---- attributes ---- */

struct netlink_attrs netlink_attrs_of(const struct nlmsghdr *h, size_t header_len)
{
    const size_t len = mnl_nlmsg_get_payload_len(h);

    return (struct netlink_attrs){ mnl_nlmsg_get_payload_offset(h, header_len),
                                   len > header_len ? len - header_len : 0 };
}

struct netlink_attrs netlink_attrs_get(struct netlink_attrs attrs, uint16_t type)
{
    if (!attrs.len)
        return (struct netlink_attrs){ NULL, 0 };
    const char *end = (const char *)attrs.data + attrs.len;

    for (const struct nlattr *a = attrs.data; mnl_attr_ok(a, (int)(end - (const char *)a)); a = mnl_attr_next(a))
        if (mnl_attr_get_type(a) == type)
            return (struct netlink_attrs){ mnl_attr_get_payload(a), mnl_attr_get_payload_len(a) };
    return (struct netlink_attrs){ NULL, 0 };
}

uint32_t netlink_attrs_number(struct netlink_attrs attrs, uint16_t type)
{
    const struct netlink_attrs a = netlink_attrs_get(attrs, type);

    if (a.len == sizeof(uint16_t))
        return *(const uint16_t *)a.data;
    return a.len == sizeof(uint32_t) ? *(const uint32_t *)a.data : 0;
}

const char *netlink_attrs_string(struct netlink_attrs attrs, uint16_t type)
{
    const struct netlink_attrs a = netlink_attrs_get(attrs, type);

    return a.len > 0 && memchr(a.data, '\0', a.len) ? a.data : "";
}

struct ip_address netlink_attrs_address(struct netlink_attrs attrs, uint16_t type)
{
    const struct netlink_attrs a = netlink_attrs_get(attrs, type);

    return a.len == 4 || a.len == 16 ? ip_address_from_bytes(a.data, a.len) : (struct ip_address){ .len = 0 };
}

struct rt_mac netlink_attrs_mac(struct netlink_attrs attrs, uint16_t type)
{
    const struct netlink_attrs a = netlink_attrs_get(attrs, type);

    return a.len == sizeof(struct rt_mac) ? *(const struct rt_mac *)a.data : (struct rt_mac){ { 0 } };
}

/* ---- lists ---- */

void netlink_entries_add(struct netlink_entries *list, struct netlink_entry entry)
{
    list->items = xgrow(list->items, &list->cap, list->len + 1, sizeof(*list->items));
    list->items[list->len++] = entry;
}

void netlink_entries_done(struct netlink_entries *list)
{
    free(list->items);
    *list = (struct netlink_entries){ .len = 0 };
}

struct entry_dump {
    enum netlink_entry_kind kind;
    uint32_t link;
    struct netlink_entries *found;
};

static bool is_own_route(unsigned kind)
{
    return kind == NETLINK_ENTRY_ROUTE || kind == NETLINK_ENTRY_UNREACHABLE;
}

static int collect_route(const struct nlmsghdr *h, void *user)
{
    const struct entry_dump *dump = user;
    const struct rtmsg *m = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(*m));
    const bool is_ours = m->rtm_protocol == NETLINK_ROUTE_PROTOCOL;
    const uint8_t type = dump->kind == NETLINK_ENTRY_UNREACHABLE ? RTN_UNREACHABLE : RTN_UNICAST;

    if (m->rtm_family != AF_INET && m->rtm_family != AF_INET6)
        return MNL_CB_OK;
    if (m->rtm_table != RT_TABLE_MAIN || m->rtm_type != type || m->rtm_dst_len == 0 || (m->rtm_flags & RTM_F_CLONED))
        return MNL_CB_OK;
    if (is_ours != is_own_route(dump->kind))
        return MNL_CB_OK;
    const uint32_t link = netlink_attrs_number(attrs, RTA_OIF);
    const struct ip_address via = netlink_attrs_address(attrs, RTA_GATEWAY);
    const bool is_tunneled = (m->rtm_flags & RTNH_F_ONLINK) || (dump->kind == NETLINK_ENTRY_ROUTE && !via.len);
    const struct netlink_entry e = { .kind = (uint8_t)dump->kind,
                                     .prefix_len = m->rtm_dst_len,
                                     .destination = netlink_attrs_address(attrs, RTA_DST),
                                     .via = via,
                                     .link = is_tunneled ? link : 0 };
    const bool is_connected = link && !e.via.len && !netlink_attrs_get(attrs, RTA_VIA).len;
    if (dump->kind != NETLINK_ENTRY_CONNECTED || is_connected)
        netlink_entries_add(dump->found, e);
    return MNL_CB_OK;
}

static int collect_neighbour(const struct nlmsghdr *h, void *user)
{
    const struct entry_dump *dump = user;
    const struct ndmsg *m = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(*m));
    struct netlink_entry e = { .kind = (uint8_t)dump->kind,
                               .link = dump->link,
                               .mac = netlink_attrs_mac(attrs, NDA_LLADDR) };
    struct ip_address *address = dump->kind == NETLINK_ENTRY_FDB ? &e.via : &e.destination;

    *address = netlink_attrs_address(attrs, NDA_DST);
    if ((uint32_t)m->ndm_ifindex == dump->link && (m->ndm_state & NUD_PERMANENT) && address->len)
        netlink_entries_add(dump->found, e);
    return MNL_CB_OK;
}

static int dump_entries(struct netlink *nl, struct entry_dump *dump)
{
    if (dump->kind == NETLINK_ENTRY_FDB) {
        /* Only with this header does the kernel omit the other links. */
        const struct ifinfomsg m = { .ifi_family = AF_BRIDGE, .ifi_index = (int)dump->link };
        return netlink_talk(nl, netlink_begin(nl, RTM_GETNEIGH, NLM_F_DUMP, &m, sizeof(m)), collect_neighbour, dump);
    }
    if (dump->kind == NETLINK_ENTRY_NEIGHBOUR) {
        const struct ndmsg m = { .ndm_family = AF_UNSPEC };
        struct nlmsghdr *h = netlink_begin(nl, RTM_GETNEIGH, NLM_F_DUMP, &m, sizeof(m));
        mnl_attr_put_u32(h, NDA_IFINDEX, dump->link);
        return netlink_talk(nl, h, collect_neighbour, dump);
    }
    const struct rtmsg m = { .rtm_family = AF_UNSPEC };
    return netlink_talk(nl, netlink_begin(nl, RTM_GETROUTE, NLM_F_DUMP, &m, sizeof(m)), collect_route, dump);
}

int netlink_entries_list(struct netlink *nl, enum netlink_entry_kind kind, uint32_t link, struct netlink_entries *ret)
{
    struct entry_dump dump = { kind, link, ret };
    const size_t len = ret->len;
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++) {
        ret->len = len;
        r = dump_entries(nl, &dump);
    }
    return r;
}

/* ---- changes ---- */

enum { UNREACHABLE_METRIC = INT32_MAX };

static int send_route(struct netlink *nl, uint16_t type, uint16_t flags, const struct netlink_entry *e)
{
    const bool is_unreachable = e->kind == NETLINK_ENTRY_UNREACHABLE;
    const struct rtmsg m = { .rtm_family = netlink_address_family(&e->destination),
                             .rtm_dst_len = e->prefix_len,
                             .rtm_table = RT_TABLE_MAIN,
                             .rtm_protocol = NETLINK_ROUTE_PROTOCOL,
                             .rtm_scope = RT_SCOPE_UNIVERSE,
                             .rtm_type = is_unreachable ? RTN_UNREACHABLE : RTN_UNICAST,
                             .rtm_flags = e->link && e->via.len ? RTNH_F_ONLINK : 0 };
    struct nlmsghdr *h = netlink_begin(nl, type, flags, &m, sizeof(m));

    mnl_attr_put(h, RTA_DST, e->destination.len, e->destination.bytes);
    if (e->via.len)
        mnl_attr_put(h, RTA_GATEWAY, e->via.len, e->via.bytes);
    if (e->link)
        mnl_attr_put_u32(h, RTA_OIF, e->link);
    if (is_unreachable)
        mnl_attr_put_u32(h, RTA_PRIORITY, UNREACHABLE_METRIC);
    effect("route to other pods");
    return netlink_talk(nl, h, NULL, NULL);
}

static int send_neighbour(struct netlink *nl, uint16_t type, uint16_t flags, const struct netlink_entry *e)
{
    const bool is_fdb = e->kind == NETLINK_ENTRY_FDB;
    const struct ip_address *address = is_fdb ? &e->via : &e->destination;
    const uint8_t family = is_fdb ? AF_BRIDGE : netlink_address_family(address);
    const struct ndmsg m = { .ndm_family = family,
                             .ndm_ifindex = (int)e->link,
                             .ndm_state = NUD_PERMANENT,
                             .ndm_flags = is_fdb ? NTF_SELF : 0 };
    struct nlmsghdr *h = netlink_begin(nl, type, flags, &m, sizeof(m));

    mnl_attr_put(h, NDA_DST, address->len, address->bytes);
    mnl_attr_put(h, NDA_LLADDR, sizeof(e->mac), &e->mac);
    effect("tunnel neighbour");
    return netlink_talk(nl, h, NULL, NULL);
}

int netlink_entry_add(struct netlink *nl, const struct netlink_entry *e)
{
    /* The kernel creates an unresolved neighbour as soon as a packet needs one. */
    const uint16_t flags = e->kind == NETLINK_ENTRY_NEIGHBOUR ? NLM_F_CREATE | NLM_F_REPLACE
                                                              : NLM_F_CREATE | NLM_F_EXCL;

    return is_own_route(e->kind) ? send_route(nl, RTM_NEWROUTE, flags, e) : send_neighbour(nl, RTM_NEWNEIGH, flags, e);
}

int netlink_entry_delete(struct netlink *nl, const struct netlink_entry *e)
{
    const int r = is_own_route(e->kind) ? send_route(nl, RTM_DELROUTE, 0, e) : send_neighbour(nl, RTM_DELNEIGH, 0, e);

    return r == -ESRCH || r == -ENOENT ? 0 : r;
}
