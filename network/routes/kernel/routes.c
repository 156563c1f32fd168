/* SPDX-License-Identifier: Apache-2.0 */
/*
 * routes.c - turns routes into kernel entries, and writes the difference.
 *
 * A tunneled route takes three entries, as in flannel. The route's gateway is the network address of the pod CIDR, a
 * neighbour maps that to the MAC address of the other node's link, and an FDB entry maps that to the node's address.
 * An encrypted route has no gateway, because WireGuard finds the node by the destination.
 */
#include "network/routes.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "kernel/nft.h"
#include "network/tunnel_table.h"
#include "network/wireguard.h"
#include "routes/kernel/overlay.h"

int rt_underlay_read(const char *bridge, struct rt_underlay *ret, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(netlink_entries_done) struct netlink_entries connected = { .len = 0 };
    struct overlay_links links;

    if (netlink_open(&nl, err) < 0 || overlay_links_list(nl, bridge, &links, err) < 0 ||
        local_addresses_list(AF_UNSPEC, &ret->addresses, err) < 0)
        return err->code;
    const int r = netlink_entries_list(nl, NETLINK_ENTRY_CONNECTED, 0, &connected);
    if (r < 0)
        return err_errno(err, -r, "list routes");
    ret->connected = xcalloc(connected.len + 1, sizeof(*ret->connected));
    ret->connected_len = connected.len;
    for (size_t i = 0; i < connected.len; i++) {
        const struct netlink_entry *e = &connected.items[i];
        ret->connected[i] = (struct cidr){ .address_len = e->destination.len, .prefix_len = e->prefix_len };
        memcpy(ret->connected[i].address, e->destination.bytes, e->destination.len);
    }
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        ret->tunnel_mtu[f] = overlay_vxlan_mtu(nl, &links.own[f]);
        ret->wireguard_mtu[f] = links.wireguard[f].is_up ? links.wireguard[f].mtu : 0;
    }
    memcpy(ret->foreign_link, links.foreign, sizeof(ret->foreign_link));
    return 0;
}

void rt_underlay_done(struct rt_underlay *u)
{
    local_addresses_done(&u->addresses);
    free(TAKE_PTR(u->connected));
}

static int compare_entries(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct netlink_entry));
}

static void sort_entries(struct netlink_entries *list)
{
    if (list->len > 0)
        qsort(list->items, list->len, sizeof(*list->items), compare_entries);
}

static bool has_entry(const struct netlink_entries *sorted, const struct netlink_entry *e)
{
    return sorted->len > 0 && bsearch(e, sorted->items, sorted->len, sizeof(*e), compare_entries);
}

static int compare_entry_keys(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct netlink_entry, via));
}

static const struct netlink_entry *find_route_to(const struct netlink_entries *sorted, enum netlink_entry_kind kind,
                                                 const struct cidr *pods)
{
    const struct netlink_entry key = { .kind = (uint8_t)kind,
                                       .prefix_len = (uint8_t)pods->prefix_len,
                                       .destination = ip_address_from_bytes(pods->address, pods->address_len) };

    return sorted->len > 0 ? bsearch(&key, sorted->items, sorted->len, sizeof(key), compare_entry_keys) : NULL;
}

/* The kernel itself refuses a second route only if the metrics are equal. */
static bool has_foreign_route(const struct netlink_entries *installed, const struct rt_route *route, struct err *err)
{
    const struct netlink_entry *e = find_route_to(installed, NETLINK_ENTRY_FOREIGN, &route->pods);

    if (e && (route->is_tunneled || ip_address_compare(&e->via, &route->node) != 0))
        (void)err_set(err, -EEXIST,
                      "another program's route to %s/%u is used instead of the %s %s: delete it if it is stale",
                      IP_ADDRESS_TEXT(&e->destination), e->prefix_len, route->is_tunneled ? "tunnel to" : "route via",
                      IP_ADDRESS_TEXT(&route->node));
    return e != NULL;
}

static void expand_route(const struct rt_route *route, uint32_t link, struct netlink_entries *ret)
{
    const struct ip_address network = ip_address_from_bytes(route->pods.address, route->pods.address_len);

    struct netlink_entry entry = {
        .kind = NETLINK_ENTRY_ROUTE, .destination = network, .prefix_len = (uint8_t)route->pods.prefix_len, .link = link
    };

    if (!route->is_encrypted)
        entry.via = link ? network : route->node;
    netlink_entries_add(ret, entry);
    if (!link || route->is_encrypted)
        return;
    netlink_entries_add(ret,
                        (struct netlink_entry){
                            .kind = NETLINK_ENTRY_NEIGHBOUR, .link = link, .destination = network, .mac = route->mac });
    netlink_entries_add(
        ret, (struct netlink_entry){ .kind = NETLINK_ENTRY_FDB, .link = link, .mac = route->mac, .via = route->node });
}

static int list_installed(struct netlink *nl, const struct overlay_links *links, struct netlink_entries *ret,
                          struct err *err)
{
    int r = netlink_entries_list(nl, NETLINK_ENTRY_ROUTE, 0, ret);

    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const uint32_t link = links->own[f].index;
        if (r == 0 && link)
            r = netlink_entries_list(nl, NETLINK_ENTRY_NEIGHBOUR, link, ret);
        if (r == 0 && link)
            r = netlink_entries_list(nl, NETLINK_ENTRY_FDB, link, ret);
    }
    if (r == 0)
        r = netlink_entries_list(nl, NETLINK_ENTRY_FOREIGN, 0, ret);
    sort_entries(ret);
    return r < 0 ? err_errno(err, -r, "list routes and neighbours") : 0;
}

static void keep_first_error(struct err *err, int r, const char *verb, const struct netlink_entry *e)
{
    if (r == 0 || (err->code && err->code != -EEXIST)) /* A failure outranks a conflict. */
        return;
    if (e->kind == NETLINK_ENTRY_UNREACHABLE || (e->kind == NETLINK_ENTRY_ROUTE && !e->via.len))
        (void)err_errno(err, -r, "%s the route to %s/%u", verb, IP_ADDRESS_TEXT(&e->destination), e->prefix_len);
    else if (e->kind == NETLINK_ENTRY_ROUTE)
        (void)err_errno(err, -r, "%s the route to %s/%u via %s", verb, IP_ADDRESS_TEXT(&e->destination), e->prefix_len,
                        IP_ADDRESS_TEXT(&e->via));
    else if (e->kind == NETLINK_ENTRY_NEIGHBOUR)
        (void)err_errno(err, -r, "%s the neighbour %s", verb, IP_ADDRESS_TEXT(&e->destination));
    else if (r == -EEXIST)
        (void)err_set(err, r, "the node at %s has the same VtepMAC as another node", IP_ADDRESS_TEXT(&e->via));
    else
        (void)err_errno(err, -r, "%s the FDB entry for %s", verb, IP_ADDRESS_TEXT(&e->via));
}

static void delete_stale_entries(struct netlink *nl, const struct overlay_links *links,
                                 const struct netlink_entries *installed, const struct netlink_entries *desired,
                                 struct err *err)
{
    for (size_t i = installed->len; i-- > 0;) {
        const struct netlink_entry *e = &installed->items[i];
        const bool of_other_agent = e->link && !overlay_links_have(links, e->link);
        if (!of_other_agent && e->kind != NETLINK_ENTRY_FOREIGN && !has_entry(desired, e))
            keep_first_error(err, netlink_entry_delete(nl, e), "delete", e);
    }
}

static void add_missing_entries(struct netlink *nl, const struct netlink_entries *installed,
                                const struct netlink_entries *desired, struct err *err)
{
    for (size_t i = 0; i < desired->len; i++) {
        const struct netlink_entry *e = &desired->items[i];
        const int r = has_entry(installed, e) ? 0 : netlink_entry_add(nl, e);
        if (r == -EEXIST && (e->kind == NETLINK_ENTRY_ROUTE || e->kind == NETLINK_ENTRY_UNREACHABLE))
            continue;
        if (r == -EOPNOTSUPP && e->kind == NETLINK_ENTRY_UNREACHABLE) /* The kernel has no IPv6. */
            continue;
        keep_first_error(err, r, "add", e);
    }
}

static uint32_t link_of_route(const struct overlay_links *links, const struct rt_route *route)
{
    const enum rt_route_family f = rt_route_family_of(route->pods.address_len);

    if (!route->is_tunneled)
        return 0;
    if (!route->is_encrypted)
        return links->own[f].index;
    return links->wireguard[f].index ? links->wireguard[f].index : links->wireguard[RT_ROUTE_IPV4].index;
}

static int write_routes(const char *bridge, const struct rt_route *routes, size_t len, bool replace, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(netlink_entries_done) struct netlink_entries installed = { .len = 0 };
    AUTO(netlink_entries_done) struct netlink_entries desired = { .len = 0 };
    struct overlay_links links;

    if (netlink_open(&nl, err) < 0 || overlay_links_list(nl, bridge, &links, err) < 0 ||
        list_installed(nl, &links, &installed, err) < 0)
        return err->code;
    err_clear(err);
    for (size_t i = 0; i < len; i++) {
        const uint32_t link = link_of_route(&links, &routes[i]);
        if (routes[i].is_tunneled && !link)
            (void)err_set(err, -ENODEV, "the %s link has been deleted", routes[i].is_encrypted ? "WireGuard" : "VXLAN");
        else if (!has_foreign_route(&installed, &routes[i], err) &&
                 (replace || !find_route_to(&installed, NETLINK_ENTRY_ROUTE, &routes[i].pods)))
            expand_route(&routes[i], link, &desired);
    }
    sort_entries(&desired);
    if (replace) /* Stale entries go first, because their successors have the same keys. */
        delete_stale_entries(nl, &links, &installed, &desired, err);
    add_missing_entries(nl, &installed, &desired, err);
    return err->code;
}

int rt_routes_set(const char *bridge, const struct rt_route *routes, size_t len, struct err *err)
{
    return write_routes(bridge, routes, len, true, err);
}

int rt_routes_restore(const char *bridge, const struct rt_route *routes, size_t len, struct err *err)
{
    return write_routes(bridge, routes, len, false, err);
}

int rt_routes_set_unreachable(const struct cidr *ranges, size_t len, bool replace, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(netlink_entries_done) struct netlink_entries installed = { .len = 0 };
    AUTO(netlink_entries_done) struct netlink_entries desired = { .len = 0 };
    const struct overlay_links no_links = { .foreign = "" };

    if (netlink_open(&nl, err) < 0)
        return err->code;
    const int r = netlink_entries_list(nl, NETLINK_ENTRY_UNREACHABLE, 0, &installed);

    if (r < 0)
        return err_errno(err, -r, "list routes");
    for (size_t i = 0; i < len; i++) {
        const struct netlink_entry e = { .kind = NETLINK_ENTRY_UNREACHABLE,
                                         .prefix_len = (uint8_t)ranges[i].prefix_len,
                                         .destination =
                                             ip_address_from_bytes(ranges[i].address, ranges[i].address_len) };

        netlink_entries_add(&desired, e);
    }
    sort_entries(&installed);
    sort_entries(&desired);
    err_clear(err);
    add_missing_entries(nl, &installed, &desired, err); /* These go first, so that no range is ever open. */
    if (replace)
        delete_stale_entries(nl, &no_links, &installed, &desired, err);
    return err->code;
}

static int delete_tunnel_table(const char *bridge, struct err *err)
{
    AUTO(free) char *table = xasprintf("%s" RT_TUNNEL_TABLE, bridge);
    const int r = nft_delete_table(NFPROTO_INET, table);

    if (r == 0 || r == -EOPNOTSUPP || r == -EPROTONOSUPPORT) /* The last two mean a kernel without nftables. */
        return 0;
    return err_errno(err, -r, "delete the nftables table %s", table);
}

int rt_routes_uninstall(const char *bridge, struct err *err)
{
    struct err cause = ERR_INIT;
    int r = rt_wireguard_remove_links(bridge, &cause);

    for (enum rt_route_family f = 0; r == 0 && f < RT_ROUTE_FAMILY_NR; f++)
        r = rt_tunnel_remove(bridge, f, &cause);
    if (r == 0)
        r = rt_routes_set(bridge, NULL, 0, &cause);
    if (r == 0)
        r = rt_routes_set_unreachable(NULL, 0, true, &cause);
    if (r == 0)
        r = delete_tunnel_table(bridge, &cause);
    return r < 0 ? err_set(err, r, "remove the routes to other nodes: %s", cause.msg) : 0;
}
