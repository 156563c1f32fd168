/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/netlink_copy.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#include <libmnl/libmnl.h>

#include "base/mem.h"
#include "kernel/netlink_route.h"

struct copy_pass {
    const struct netlink_copy *copy;
    bool has_gateway; /* which routes this pass copies */
    int result;       /* the first error */
};

static bool copies_family(const struct netlink_copy *copy, uint8_t family)
{
    return family == AF_INET || (family == AF_INET6 && copy->with_ipv6);
}

static void copy_netlink_attributes(struct nlmsghdr *request, struct netlink_attrs attrs, const uint16_t *types,
                                    size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const struct netlink_attrs value = netlink_attrs_get(attrs, types[i]);

        if (value.len > 0)
            mnl_attr_put(request, types[i], value.len, value.data);
    }
}

/* An interrupted dump is repeated, so the object may exist. */
static void send_copy(struct copy_pass *pass, const struct nlmsghdr *request)
{
    const int r = netlink_talk(pass->copy->to, request, NULL, NULL);

    if (r != -EEXIST && pass->result == 0)
        pass->result = r;
}

/* A plugin may have replaced the route to the address's subnet, so that route too is copied and not generated. */
static int copy_address(const struct nlmsghdr *h, void *user)
{
    static const uint16_t types[] = { IFA_LOCAL, IFA_ADDRESS, IFA_BROADCAST };
    struct copy_pass *pass = user;
    const struct ifaddrmsg *found = mnl_nlmsg_get_payload(h);
    const struct ifaddrmsg address = { .ifa_family = found->ifa_family,
                                       .ifa_prefixlen = found->ifa_prefixlen,
                                       .ifa_scope = found->ifa_scope,
                                       .ifa_index = (uint32_t)pass->copy->to_index };

    if ((int)found->ifa_index != pass->copy->from_index || !copies_family(pass->copy, found->ifa_family))
        return MNL_CB_OK;
    struct nlmsghdr *request =
        netlink_begin(pass->copy->to, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &address, sizeof(address));

    copy_netlink_attributes(request, netlink_attrs_of(h, sizeof(*found)), types, ARRAY_LEN(types));
    mnl_attr_put_u32(request, IFA_FLAGS, IFA_F_NOPREFIXROUTE | (found->ifa_family == AF_INET6 ? IFA_F_NODAD : 0));
    send_copy(pass, request);
    return MNL_CB_OK;
}

static int copy_route(const struct nlmsghdr *h, void *user)
{
    static const uint16_t types[] = { RTA_DST, RTA_GATEWAY, RTA_VIA, RTA_PREFSRC, RTA_PRIORITY, RTA_METRICS };
    struct copy_pass *pass = user;
    struct rtmsg route = *(const struct rtmsg *)mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(route));
    const bool has_gateway = netlink_attrs_get(attrs, RTA_GATEWAY).len || netlink_attrs_get(attrs, RTA_VIA).len;

    if (route.rtm_table != RT_TABLE_MAIN || (route.rtm_flags & RTM_F_CLONED))
        return MNL_CB_OK;
    if (!copies_family(pass->copy, route.rtm_family) || has_gateway != pass->has_gateway)
        return MNL_CB_OK;
    if ((int)netlink_attrs_number(attrs, RTA_OIF) != pass->copy->from_index)
        return MNL_CB_OK;
    route.rtm_flags &= RTNH_F_ONLINK;
    struct nlmsghdr *request =
        netlink_begin(pass->copy->to, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_APPEND, &route, sizeof(route));

    copy_netlink_attributes(request, attrs, types, ARRAY_LEN(types));
    mnl_attr_put_u32(request, RTA_OIF, (uint32_t)pass->copy->to_index);
    send_copy(pass, request);
    return MNL_CB_OK;
}

static int run_copy_pass(struct copy_pass *pass, uint16_t dump_type, netlink_message_fn fn)
{
    const struct rtgenmsg all = { .rtgen_family = AF_UNSPEC };
    struct netlink *from = pass->copy->from;
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++)
        r = netlink_talk(from, netlink_begin(from, dump_type, NLM_F_DUMP, &all, sizeof(all)), fn, pass);
    return r < 0 ? r : pass->result;
}

static int copy_neighbours(const struct netlink_copy *copy)
{
    AUTO(netlink_entries_done) struct netlink_entries neighbours = { .len = 0 };
    int r = netlink_entries_list(copy->from, NETLINK_ENTRY_NEIGHBOUR, (uint32_t)copy->from_index, &neighbours);

    for (size_t i = 0; r == 0 && i < neighbours.len; i++) {
        struct netlink_entry *neighbour = &neighbours.items[i];

        neighbour->link = (uint32_t)copy->to_index;
        if (copies_family(copy, netlink_address_family(&neighbour->destination)))
            r = netlink_entry_add(copy->to, neighbour);
    }
    return r;
}

int netlink_copy_configuration(const struct netlink_copy *copy, struct err *err)
{
    struct copy_pass pass = { .copy = copy };
    int r = run_copy_pass(&pass, RTM_GETADDR, copy_address);

    if (r < 0)
        return err_errno(err, -r, "copy the addresses of network interface %d", copy->from_index);
    r = run_copy_pass(&pass, RTM_GETROUTE, copy_route);
    pass.has_gateway = true; /* The kernel accepts only a gateway that it has a route to. */
    if (r == 0)
        r = run_copy_pass(&pass, RTM_GETROUTE, copy_route);
    if (r < 0)
        return err_errno(err, -r, "copy the routes of network interface %d", copy->from_index);
    r = copy_neighbours(copy);
    return r < 0 ? err_errno(err, -r, "copy the neighbours of network interface %d", copy->from_index) : 0;
}
