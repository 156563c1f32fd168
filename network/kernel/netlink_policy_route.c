/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/netlink_policy_route.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include <libmnl/libmnl.h>

#include "base/effect.h"
#include "base/mem.h"
#include "kernel/netlink_route.h"

enum { LINK_RULE_PRIORITY = 100 };

/* ---- routes ---- */

static uint8_t scope_of(const struct netlink_table_route *route)
{
    if (route->is_local)
        return RT_SCOPE_HOST;
    return route->gateway.len ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK;
}

int netlink_set_table_route(struct netlink *nl, const struct netlink_table_route *route, struct err *err)
{
    const struct rtmsg m = { .rtm_family = netlink_address_family(&route->destination),
                             .rtm_dst_len = route->is_default ? 0 : (uint8_t)(8 * route->destination.len),
                             .rtm_protocol = RTPROT_STATIC,
                             .rtm_scope = scope_of(route),
                             .rtm_type = route->is_local ? RTN_LOCAL : RTN_UNICAST,
                             .rtm_flags = route->gateway.len == sizeof(struct in_addr) ? RTNH_F_ONLINK : 0 };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &m, sizeof(m));

    mnl_attr_put_u32(h, RTA_TABLE, route->table);
    mnl_attr_put_u32(h, RTA_OIF, (uint32_t)route->link);
    mnl_attr_put_u32(h, RTA_PRIORITY, route->metric);
    if (!route->is_default)
        mnl_attr_put(h, RTA_DST, route->destination.len, route->destination.bytes);
    if (route->gateway.len)
        mnl_attr_put(h, RTA_GATEWAY, route->gateway.len, route->gateway.bytes);
    if (route->mtu) {
        struct nlattr *metrics = mnl_attr_nest_start(h, RTA_METRICS);

        mnl_attr_put_u32(h, RTAX_MTU, route->mtu);
        mnl_attr_nest_end(h, metrics);
    }
    effect("table route");
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "add a route through network interface %d", route->link) : 0;
}

int netlink_delete_kernel_local_route(struct netlink *nl, const struct ip_address *address, struct err *err)
{
    const struct rtmsg m = { .rtm_family = netlink_address_family(address),
                             .rtm_dst_len = (uint8_t)(8 * address->len),
                             .rtm_table = RT_TABLE_LOCAL,
                             .rtm_protocol = RTPROT_KERNEL,
                             .rtm_scope = RT_SCOPE_NOWHERE, /* any */
                             .rtm_type = RTN_LOCAL };
    struct nlmsghdr *h = netlink_begin(nl, RTM_DELROUTE, 0, &m, sizeof(m));

    mnl_attr_put(h, RTA_DST, address->len, address->bytes);
    effect("local route removal");
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 && r != -ESRCH ? err_errno(err, -r, "delete the local route of %s", IP_ADDRESS_TEXT(address)) : 0;
}

static int lower_to_mtu_of_route(const struct nlmsghdr *h, void *user)
{
    const struct rtmsg *m = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs metrics = netlink_attrs_get(netlink_attrs_of(h, sizeof(*m)), RTA_METRICS);
    const uint32_t found = netlink_attrs_number(metrics, RTAX_MTU);
    const bool is_learnt = m->rtm_flags & RTM_F_CLONED;
    uint32_t *mtu = user;

    if (m->rtm_table == RT_TABLE_MAIN && !is_learnt && found && found < *mtu)
        *mtu = found;
    return MNL_CB_OK;
}

int netlink_lower_to_route_mtu(struct netlink *nl, uint32_t *mtu, struct err *err)
{
    const struct rtmsg m = { .rtm_family = AF_UNSPEC };
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++)
        r = netlink_talk(nl, netlink_begin(nl, RTM_GETROUTE, NLM_F_DUMP, &m, sizeof(m)), lower_to_mtu_of_route, mtu);
    return r < 0 ? err_errno(err, -r, "list routes") : 0;
}

/* ---- rules ---- */

static struct nlmsghdr *begin_link_rule(struct netlink *nl, uint16_t type, uint8_t family, const char *link)
{
    const struct fib_rule_hdr m = { .family = family, .action = FR_ACT_TO_TBL };
    struct nlmsghdr *h = netlink_begin(nl, type, type == RTM_NEWRULE ? NLM_F_CREATE : 0, &m, sizeof(m));

    mnl_attr_put_u32(h, FRA_PRIORITY, LINK_RULE_PRIORITY);
    mnl_attr_put_strz(h, FRA_IIFNAME, link);
    return h;
}

int netlink_add_link_rule(struct netlink *nl, uint8_t family, const char *link, uint32_t table, struct err *err)
{
    struct nlmsghdr *h = begin_link_rule(nl, RTM_NEWRULE, family, link);

    mnl_attr_put_u32(h, FRA_TABLE, table);
    effect("routing rule");
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "add a routing rule for network interface %s", link) : 0;
}

int netlink_delete_link_rules(struct netlink *nl, const char *link, struct err *err)
{
    static const uint8_t families[] = { AF_INET, AF_INET6 };

    effect("routing rule removal");
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        const int r = netlink_talk(nl, begin_link_rule(nl, RTM_DELRULE, families[i], link), NULL, NULL);
        const bool lacks_family = r == -EAFNOSUPPORT || r == -EOPNOTSUPP;

        if (r < 0 && r != -ENOENT && !lacks_family)
            return err_errno(err, -r, "delete the routing rule of network interface %s", link);
    }
    return 0;
}

/* ---- neighbours ---- */

int netlink_add_proxy_neighbour(struct netlink *nl, int link, const struct ip_address *address, struct err *err)
{
    const struct ndmsg m = { .ndm_family = netlink_address_family(address),
                             .ndm_ifindex = link,
                             .ndm_state = NUD_PERMANENT,
                             .ndm_flags = NTF_PROXY };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, &m, sizeof(m));

    mnl_attr_put(h, NDA_DST, address->len, address->bytes);
    effect("proxy neighbour");
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "add a proxy entry for %s", IP_ADDRESS_TEXT(address)) : 0;
}
