/* SPDX-License-Identifier: Apache-2.0 */
#include "placeholder/link.h"

#include <errno.h>
#include <string.h>

#include "base/effect.h"
#include "kernel/netlink_copy.h"
#include "kernel/netlink_tc.h"
#include "placeholder/destination.h"

#define POD_INTERFACE "eth0" /* also that of the placeholder, as with every CRI runtime */
#define TO_POD        "to-pod"

/* ---- in the placeholder's namespace ---- */

static int restore_placeholder(struct netlink *nl, struct err *err)
{
    struct netlink_link uplink;
    struct err cause = ERR_INIT;

    if (netlink_delete_link(nl, TO_POD, err) < 0)
        return err->code;
    const int r = netlink_get_link(nl, POD_INTERFACE, &uplink, &cause);
    if (r == -ENODEV) /* The host has removed the placeholder's network. */
        return 0;
    if (r < 0) {
        err_copy(err, &cause);
        return r;
    }
    return netlink_reset_traffic_control(nl, uplink.index, err);
}

int placeholder_link_remove(int placeholder_netns_fd, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;

    if (netlink_open_in(placeholder_netns_fd, &nl, err) < 0)
        return err->code;
    effect("placeholder link removal");
    return restore_placeholder(nl, err);
}

static int read_uplink(struct netlink *nl, struct netlink_link *ret, struct netlink_addresses *ret_addresses,
                       struct err *err)
{
    static const uint8_t no_mac[NETLINK_MAC_BYTES];

    if (netlink_get_link(nl, POD_INTERFACE, ret, err) < 0)
        return err->code;
    if (memcmp(ret->mac, no_mac, sizeof(no_mac)) == 0)
        return err_set(err, -ENOTSUP, "its interface has no MAC address, as with netkit in layer 3 mode");
    if (netlink_global_addresses(nl, ret->index, ret_addresses, err) < 0)
        return err->code;
    if (ret_addresses->len == 0)
        return err_set(err, -EADDRNOTAVAIL, "its interface has no IP address");
    return 0;
}

/* The rate limits are out of the pod's reach here. */
static int connect_uplink(struct netlink *nl, const struct placeholder_link *link, const struct netlink_link *uplink,
                          struct err *err)
{
    const struct netlink_veth veth = { .name = TO_POD,
                                       .peer_name = POD_INTERFACE,
                                       .peer_mac = uplink->mac,
                                       .peer_netns_fd = link->pod_netns_fd,
                                       .mtu = uplink->mtu };
    int to_pod = 0;

    effect("placeholder link");
    int r = netlink_add_veth(nl, &veth, err);
    if (r == 0)
        r = netlink_index(nl, TO_POD, &to_pod, err);
    if (r == 0)
        r = netlink_disable_ipv6_address(nl, to_pod, err);
    if (r == 0 && link->ingress_bits)
        r = netlink_limit_rate(nl, to_pod, link->ingress_bits, err);
    if (r == 0 && link->egress_bits)
        r = netlink_limit_rate(nl, uplink->index, link->egress_bits, err);
    if (r == 0)
        r = netlink_redirect(nl, to_pod, uplink->index, err);
    if (r == 0)
        r = netlink_redirect(nl, uplink->index, to_pod, err);
    if (r == 0)
        r = placeholder_correct_destinations(nl, uplink, err);
    if (r == 0)
        r = netlink_set_up(nl, to_pod, err);
    return r;
}

/* ---- in the pod's namespace ---- */

static const struct ip_address *find_ipv6_address(const struct netlink_addresses *addresses)
{
    for (size_t i = 0; i < addresses->len; i++)
        if (addresses->items[i].address.len == sizeof(struct in6_addr))
            return &addresses->items[i].address;
    return NULL;
}

static int configure_pod_interface(struct netlink *placeholder, const struct placeholder_link *link, int uplink,
                                   const struct netlink_addresses *addresses, struct err *err)
{
    const struct ip_address *ipv6 = find_ipv6_address(addresses);
    AUTO(netlink_close) struct netlink *pod = NULL;
    int lo = 0, eth = 0;

    int r = netlink_open_in(link->pod_netns_fd, &pod, err);
    if (r == 0)
        r = netlink_index(pod, "lo", &lo, err);
    if (r == 0)
        r = netlink_set_up(pod, lo, err);
    if (r == 0)
        r = netlink_index(pod, POD_INTERFACE, &eth, err);
    if (r == 0 && ipv6) /* The copy of the link-local address is usable at once. */
        r = netlink_disable_ipv6_address(pod, eth, err);
    if (r == 0 && link->egress_bits) /* This limit slows the pod's sockets down without losing packets. */
        r = netlink_limit_rate(pod, eth, link->egress_bits, err);
    if (r == 0)
        r = netlink_set_up(pod, eth, err);
    if (r == 0)
        r = netlink_wait_up(pod, POD_INTERFACE, err);
    if (r < 0)
        return r;

    const struct netlink_copy copy = {
        .from = placeholder, .from_index = uplink, .to = pod, .to_index = eth, .with_ipv6 = ipv6 != NULL
    };
    if (netlink_copy_configuration(&copy, err) < 0)
        return err->code;
    return ipv6 ? netlink_wait_local(pod, ipv6, err) : 0;
}

int placeholder_link_create(const struct placeholder_link *link, struct netlink_addresses *ret, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    struct netlink_link uplink;

    if (netlink_open_in(link->placeholder_netns_fd, &nl, err) < 0)
        return err->code;
    if (restore_placeholder(nl, err) < 0)
        return err->code;
    if (read_uplink(nl, &uplink, ret, err) < 0)
        return err->code;
    if (connect_uplink(nl, link, &uplink, err) < 0)
        return err->code;
    if (configure_pod_interface(nl, link, uplink.index, ret, err) < 0)
        return err->code;
    return netlink_wait_up(nl, TO_POD, err);
}
