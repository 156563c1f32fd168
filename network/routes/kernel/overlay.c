/* SPDX-License-Identifier: Apache-2.0 */
/*
 * overlay.c - one VXLAN link for each IP family, and what WireGuard's links share with them.
 *
 * The links have flannel's names, which firewall rules and network managers' exceptions refer to. Unlike flannel's,
 * they are not bound to an interface, so the node's address may be on lo, and they survive the interface's removal.
 */
#include "routes/kernel/overlay.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <libmnl/libmnl.h>

#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"
#include "network/wireguard.h"

enum { ETHERNET_MTU = 1500, IPV4_MTU_MIN = 68 };

static const struct {
    const char *prefix;
    uint16_t local_attribute;
    unsigned overhead; /* IP, UDP, VXLAN and Ethernet headers */
    const char *wireguard_name;
} tunnel_families[RT_ROUTE_FAMILY_NR] = {
    [RT_ROUTE_IPV4] = { "flannel.", IFLA_VXLAN_LOCAL, 50, RT_WIREGUARD_LINK },
    [RT_ROUTE_IPV6] = { "flannel-v6.", IFLA_VXLAN_LOCAL6, 70, RT_WIREGUARD_LINK_IPV6 },
};

/* The group is set by the request that creates the link, so no link is ever without its owner's mark. */
static uint32_t owner_group(const char *bridge)
{
    return (uint32_t)'V' << 24 | (uint32_t)(str_hash(bridge, strlen(bridge)) & 0xffffff);
}

struct link_dump {
    uint32_t group;
    struct overlay_links found;
};

static int collect_link(const struct nlmsghdr *h, void *user)
{
    struct link_dump *dump = user;
    const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(*m));
    const struct netlink_attrs vxlan = netlink_attrs_get(netlink_attrs_get(attrs, IFLA_LINKINFO), IFLA_INFO_DATA);
    const char *name = netlink_attrs_string(attrs, IFLA_IFNAME);

    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const bool is_wireguard = str_eq(name, tunnel_families[f].wireguard_name);
        struct overlay_link *link = is_wireguard ? &dump->found.wireguard[f] : &dump->found.own[f];
        if (!is_wireguard && !str_has_prefix(name, tunnel_families[f].prefix))
            continue;
        const bool is_own = netlink_attrs_number(attrs, IFLA_GROUP) == dump->group;
        (void)snprintf(is_own ? link->name : dump->found.foreign, RT_LINK_NAME_BYTES, "%s", name);
        if (!is_own)
            continue;
        link->index = (uint32_t)m->ifi_index;
        link->is_up = m->ifi_flags & IFF_UP;
        link->mtu = netlink_attrs_number(attrs, IFLA_MTU);
        link->tunnel = (struct rt_tunnel){ .local = netlink_attrs_address(vxlan, tunnel_families[f].local_attribute),
                                           .mac = netlink_attrs_mac(attrs, IFLA_ADDRESS),
                                           .vni = netlink_attrs_number(vxlan, IFLA_VXLAN_ID),
                                           .port = ntohs((uint16_t)netlink_attrs_number(vxlan, IFLA_VXLAN_PORT)) };
    }
    return MNL_CB_OK;
}

static int dump_links_of_kind(struct netlink *nl, const char *kind, struct link_dump *dump)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETLINK, NLM_F_DUMP, &m, sizeof(m));
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);

    mnl_attr_put_strz(h, IFLA_INFO_KIND, kind); /* The kernel ignores this filter until the module is loaded. */
    mnl_attr_nest_end(h, info);
    return netlink_talk(nl, h, collect_link, dump);
}

/* A dump would list the links of all pods on most nodes, which have not loaded WireGuard's module. */
static int get_link_by_name(struct netlink *nl, const char *name, struct link_dump *dump)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETLINK, 0, &m, sizeof(m));

    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    const int r = netlink_talk(nl, h, collect_link, dump);

    return r == -ENODEV ? 0 : r;
}

int overlay_links_list(struct netlink *nl, const char *bridge, struct overlay_links *ret, struct err *err)
{
    struct link_dump dump;
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++) {
        dump = (struct link_dump){ .group = owner_group(bridge) };
        r = dump_links_of_kind(nl, "vxlan", &dump);
    }
    for (size_t f = 0; r == 0 && f < RT_ROUTE_FAMILY_NR; f++)
        r = get_link_by_name(nl, tunnel_families[f].wireguard_name, &dump);
    *ret = dump.found;
    return r < 0 ? err_errno(err, -r, "list the tunnels' links") : 0;
}

bool overlay_links_have(const struct overlay_links *links, uint32_t index)
{
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        if (links->own[f].index == index || links->wireguard[f].index == index)
            return true;
    return false;
}

int overlay_wireguard_create(struct netlink *nl, const char *bridge, enum rt_route_family which,
                             struct overlay_link *ret, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));
    int index = 0;

    *ret = (struct overlay_link){ .index = 0 };
    (void)snprintf(ret->name, sizeof(ret->name), "%s", tunnel_families[which].wireguard_name);
    mnl_attr_put_strz(h, IFLA_IFNAME, ret->name);
    mnl_attr_put_u32(h, IFLA_GROUP, owner_group(bridge));
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "wireguard");
    mnl_attr_nest_end(h, info);
    effect("tunnel link");
    int r = netlink_talk(nl, h, NULL, NULL);
    if (r == -EOPNOTSUPP)
        return err_set(err, r, "create %s: the kernel has no WireGuard support (module wireguard)", ret->name);
    if (r == -EEXIST)
        return err_set(err, r,
                       "the link %s belongs to flanneld or another agent: stop that program and delete the link",
                       ret->name);
    if (r < 0)
        return err_errno(err, -r, "create %s", ret->name);
    r = netlink_index(nl, ret->name, &index, err);
    ret->index = (uint32_t)index;
    return r;
}

static int create_link(struct netlink *nl, const char *bridge, const struct rt_tunnel *t, struct overlay_link *ret,
                       struct err *err)
{
    const enum rt_route_family f = rt_route_family_of(t->local.len);
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    int index = 0;

    *ret = (struct overlay_link){ .tunnel = *t };
    if (snprintf(ret->name, sizeof(ret->name), "%s%u", tunnel_families[f].prefix, t->vni) >= (int)sizeof(ret->name))
        return err_set(err, -ENAMETOOLONG, "VNI %u is too long for the name of a link", t->vni);
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));
    mnl_attr_put_strz(h, IFLA_IFNAME, ret->name);
    mnl_attr_put_u32(h, IFLA_GROUP, owner_group(bridge));
    mnl_attr_put(h, IFLA_ADDRESS, sizeof(t->mac), &t->mac);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "vxlan");
    struct nlattr *data = mnl_attr_nest_start(h, IFLA_INFO_DATA);
    mnl_attr_put_u32(h, IFLA_VXLAN_ID, t->vni);
    mnl_attr_put(h, tunnel_families[f].local_attribute, t->local.len, t->local.bytes);
    mnl_attr_put_u16(h, IFLA_VXLAN_PORT, htons(t->port));
    mnl_attr_put_u8(h, IFLA_VXLAN_LEARNING, 0);
    mnl_attr_nest_end(h, data);
    mnl_attr_nest_end(h, info);
    effect("tunnel link");
    int r = netlink_talk(nl, h, NULL, NULL);
    if (r == -EOPNOTSUPP)
        return err_set(err, r, "create %s: the kernel has no VXLAN support (module vxlan)", ret->name);
    if (r < 0)
        return err_errno(err, -r, "create %s with VNI %u on UDP port %u", ret->name, t->vni, t->port);
    r = netlink_index(nl, ret->name, &index, err);
    ret->index = (uint32_t)index;
    return r;
}

/* Anyone who can reach the UDP port could otherwise announce a default router. */
static int ignore_router_advertisements(const char *link, struct err *err)
{
    AUTO(free) char *path = xasprintf("/proc/sys/net/ipv6/conf/%s/accept_ra", link);
    AUTO(close) int fd = open(path, O_WRONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT) /* The link has no IPv6. */
        return 0;
    if (fd < 0)
        return err_errno(err, errno, "write %s", path);
    if (write(fd, "0", 1) < 0)
        return err_errno(err, errno, "write %s", path);
    return 0;
}

static int bring_up(struct netlink *nl, const struct overlay_link *link, unsigned mtu, struct err *err)
{
    const struct ifinfomsg m = { .ifi_index = (int)link->index, .ifi_flags = IFF_UP, .ifi_change = IFF_UP };
    int r = ignore_router_advertisements(link->name, err);

    if (r < 0)
        return r;
    struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
    mnl_attr_put_u32(h, IFLA_MTU, mtu);
    effect("tunnel up");
    r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "bring %s up on UDP port %u", link->name, link->tunnel.port) : 0;
}

static int send_address(struct netlink *nl, uint16_t type, uint32_t link, const struct ip_address *a,
                        unsigned prefix_len)
{
    const struct ifaddrmsg m = { .ifa_family = netlink_address_family(a),
                                 .ifa_prefixlen = (uint8_t)prefix_len,
                                 .ifa_flags = a->len == 4 ? 0 : IFA_F_NODAD,
                                 .ifa_index = link };
    struct nlmsghdr *h = netlink_begin(nl, type, type == RTM_NEWADDR ? NLM_F_CREATE : 0, &m, sizeof(m));

    mnl_attr_put(h, IFA_LOCAL, a->len, a->bytes);
    effect("tunnel address");
    return netlink_talk(nl, h, NULL, NULL);
}

/* The node's own packets get this address as their source, so that the replies come back through the tunnel. */
static int set_only_address(struct netlink *nl, const struct overlay_link *link, int family,
                            const struct ip_address *address, struct err *err)
{
    AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };
    int r = local_addresses_list(family, &all, err);
    bool exists = false;

    if (r < 0)
        return r;
    for (size_t i = 0; r == 0 && i < all.len; i++) {
        const struct ip_address found = ip_address_from_bytes(all.items[i].bytes, family == AF_INET ? 4 : 16);
        if (all.items[i].family != family) /* A kernel without IPv6 lists all families instead. */
            continue;
        if (all.items[i].interface_index != link->index)
            continue;
        if (ip_address_compare(&found, address) == 0)
            exists = true;
        else
            r = send_address(nl, RTM_DELADDR, link->index, &found, all.items[i].prefix_len);
    }
    if (r == 0 && !exists && address->len)
        r = send_address(nl, RTM_NEWADDR, link->index, address, 8u * address->len);
    return r < 0 ? err_errno(err, -r, "set the address of %s to %s", link->name, IP_ADDRESS_TEXT(address)) : 0;
}

unsigned overlay_capacity(struct netlink *nl, const struct ip_address *local, unsigned overhead, unsigned max_mtu)
{
    unsigned mtu = netlink_mtu_at(nl, IP_ADDRESS_TEXT(local), UINT16_MAX);

    if (mtu == UINT16_MAX) /* The address is on lo. */
        mtu = ETHERNET_MTU;
    if (max_mtu && mtu > max_mtu + overhead)
        mtu = max_mtu + overhead;
    return mtu > IPV4_MTU_MIN + overhead ? mtu - overhead : IPV4_MTU_MIN;
}

unsigned overlay_vxlan_mtu(struct netlink *nl, const struct overlay_link *link)
{
    if (!link->is_up)
        return 0;
    if (link->tunnel.local.len == 4 || link->mtu > RT_IPV6_MTU_MIN)
        return link->mtu;
    return overlay_capacity(nl, &link->tunnel.local, tunnel_families[RT_ROUTE_IPV6].overhead, link->mtu);
}

int overlay_link_configure(struct netlink *nl, const struct overlay_link *link, unsigned mtu,
                           const struct ip_address addresses[RT_ROUTE_FAMILY_NR], struct err *err)
{
    int r = 0;

    if (addresses[RT_ROUTE_IPV6].len && mtu < RT_IPV6_MTU_MIN)
        mtu = RT_IPV6_MTU_MIN;
    if (!link->is_up || link->mtu != mtu) /* It comes first, because a link below IPv6's minimum takes no address. */
        r = bring_up(nl, link, mtu, err);
    for (size_t f = 0; r == 0 && f < RT_ROUTE_FAMILY_NR; f++)
        r = set_only_address(nl, link, f == RT_ROUTE_IPV4 ? AF_INET : AF_INET6, &addresses[f], err);
    return r;
}

static bool link_matches(const struct overlay_link *link, const struct rt_tunnel *t)
{
    return link->tunnel.vni == t->vni && link->tunnel.port == t->port &&
           ip_address_compare(&link->tunnel.local, &t->local) == 0 &&
           memcmp(&link->tunnel.mac, &t->mac, sizeof(t->mac)) == 0;
}

int overlay_link_delete(struct netlink *nl, const struct overlay_link *link, struct err *err)
{
    if (!link->index)
        return 0;
    effect("tunnel removal");
    return netlink_delete_link(nl, link->name, err);
}

int rt_tunnel_set(const char *bridge, const struct rt_tunnel *tunnel, unsigned *ret_mtu, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    const enum rt_route_family f = rt_route_family_of(tunnel->local.len);
    struct ip_address addresses[RT_ROUTE_FAMILY_NR] = { { .len = 0 } };
    struct overlay_links links;
    struct overlay_link *link = &links.own[f];

    if (netlink_open(&nl, err) < 0)
        return err->code;
    if (overlay_links_list(nl, bridge, &links, err) < 0)
        return err->code;
    if (!link_matches(link, tunnel)) {
        if (overlay_link_delete(nl, link, err) < 0)
            return err->code;
        if (create_link(nl, bridge, tunnel, link, err) < 0)
            return err->code;
    }
    const unsigned mtu = overlay_capacity(nl, &tunnel->local, tunnel_families[f].overhead, tunnel->max_mtu);
    addresses[f] = tunnel->address;
    if (overlay_link_configure(nl, link, mtu, addresses, err) < 0)
        return err->code;
    *ret_mtu = mtu;
    return tunnel->disables_offload ? netlink_disable_checksum_offload(nl, link->name, err) : 0;
}

int rt_tunnel_remove(const char *bridge, enum rt_route_family family, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    struct overlay_links links;
    int r = netlink_open(&nl, err);

    if (r == 0)
        r = overlay_links_list(nl, bridge, &links, err);
    return r != 0 ? r : overlay_link_delete(nl, &links.own[family], err);
}
