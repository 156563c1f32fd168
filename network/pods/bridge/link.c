/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pod's veth pair is created in one request, with its inner end in the pod's namespace and its outer end as a port
 * of the bridge. No interface ever exists under a name that is not recorded.
 *
 * IPv6 addresses skip duplicate address detection, which takes a second: the allocator has made them unique. That
 * includes the link-local ones, without which the kernel cannot probe neighbours or resolve them for forwarded packets.
 */
#include "pods/bridge/link.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/effect.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/metrics.h"
#include "kernel/netlink_tc.h"
#include "kernel/xtables.h"
#include "pods/bridge/host.h"
#include "pods/bridge/rules.h"

enum { MTU_USUAL = 1500, LINK_LOCAL_PREFIX_LEN = 64 };

void bridge_link_name(const char *sandbox_id, char out[BRIDGE_LINK_NAME_BYTES])
{
    uint64_t h = str_hash(sandbox_id, strlen(sandbox_id));
    (void)snprintf(out, BRIDGE_LINK_NAME_BYTES, RT_NETWORK_LINK_PREFIX "%012" PRIx64,
                   (h ^ h >> 48) & UINT64_C(0xffffffffffff));
}

/* A letter that is no hexadecimal digit replaces the first digit. */
void bridge_queue_name(const char *link, char out[BRIDGE_LINK_NAME_BYTES])
{
    memset(out, 0, BRIDGE_LINK_NAME_BYTES);
    (void)snprintf(out, BRIDGE_LINK_NAME_BYTES, "%s", link);
    out[strlen(RT_NETWORK_LINK_PREFIX)] = 'q';
}

static int add_link_addresses(const struct bridge_link *l, struct netlink *nl, int index,
                              const struct bridge_addresses *addresses, struct err *err)
{
    int r = 0;

    for (int f = 0; r == 0 && f < BRIDGE_FAMILIES; f++)
        if (addresses->of[f].len)
            r = netlink_add_address(nl, index, &addresses->of[f], l->ranges.of[f].prefix_len, err);
    return r;
}

/* ---- the bridge ---- */

static int open_bridge(struct bridge_link *l, struct netlink *nl, struct netlink_link *ret, struct err *err)
{
    const struct bridge_addresses gateways = bridge_ranges_gateways(&l->ranges);
    uint8_t mac[NETLINK_MAC_BYTES];
    uint32_t group = 0;

    if (netlink_get_link(nl, l->bridge, ret, NULL) == 0)
        return 0;
    if (bridge_host_choose_group(nl, &group, err) < 0)
        return err->code;
    bridge_addresses_mac(&gateways, mac);
    l->was_missing = true;
    effect("bridge");
    const int r = netlink_add_bridge(nl, l->bridge, mac, l->mtu, group, err);
    if (r < 0 && r != -EEXIST)
        return r;
    err_clear(err);
    return netlink_get_link(nl, l->bridge, ret, err);
}

/* The node must not accept a pod as its router. disable_ipv6 is not written for ports, which receive no packets
 * themselves: the write spins for the lock of all interfaces, which can take seconds while many come and go. */
static int configure_bridge_ipv6(const struct bridge_link *l, struct netlink *nl, const struct netlink_link *bridge,
                                 struct err *err)
{
    static const char *const zero_settings[] = { "accept_ra", "accept_redirects", "disable_ipv6" };
    static const struct ip_address link_local = { 16, { 0xfe, 0x80, [15] = 1 } };

    if (!bridge_ranges_have(&l->ranges, BRIDGE_IPV6))
        return l->strays ? 0 : bridge_host_set_ipv6(l->bridge, "disable_ipv6", "1", err);
    int r = netlink_disable_ipv6_address(nl, bridge->index, err);
    for (size_t i = 0; r == 0 && i < ARRAY_LEN(zero_settings); i++)
        r = bridge_host_set_ipv6(l->bridge, zero_settings[i], "0", err);
    if (r == 0)
        r = netlink_add_address(nl, bridge->index, &link_local, LINK_LOCAL_PREFIX_LEN, err);
    return r < 0 ? r : bridge_host_forward_ipv6(nl, bridge, err);
}

/* An address in an earlier range keeps that range's packets on this node, even if another node has it by now. */
static int leave_old_ranges(const struct bridge_link *l, struct netlink *nl, const struct netlink_link *bridge,
                            struct err *err)
{
    AUTO(free) char *arp_notify = xasprintf("/proc/sys/net/ipv4/conf/%s/arp_notify", l->bridge);
    const struct bridge_addresses gateways = bridge_ranges_gateways(&l->ranges);
    struct netlink_addresses found;
    uint8_t mac[NETLINK_MAC_BYTES];
    int r = netlink_global_addresses(nl, bridge->index, &found, err);

    for (size_t i = 0; r == 0 && i < found.len; i++) {
        const struct netlink_address *a = &found.items[i];
        const int f = bridge_family(a->address.len);
        if (ip_address_compare(&a->address, &gateways.of[f]) != 0 || a->prefix_len != l->ranges.of[f].prefix_len)
            r = netlink_delete_address(nl, bridge->index, &a->address, a->prefix_len, err);
    }
    /* A pod may get the IP address that the bridge's MAC address was derived from. The kernel announces the change. */
    bridge_addresses_mac(&gateways, mac);
    if (r < 0 || memcmp(bridge->mac, mac, sizeof(mac)) == 0)
        return r;
    r = file_write_value(AT_FDCWD, arp_notify, "1", err);
    if (r == 0)
        r = bridge_host_set_ipv6(l->bridge, "ndisc_notify", "1", err);
    return r < 0 ? r : netlink_set_mac(nl, bridge->index, mac, err);
}

/* A pod may be stopping, so an interface that has gone is no error. */
static int reconnect_ports(const struct bridge_link *l, struct netlink *nl, int bridge, struct err *err)
{
    for (size_t i = 0; i < l->ports_len; i++) {
        uint8_t mac[NETLINK_MAC_BYTES];
        int port = 0;
        int r = netlink_index(nl, l->ports[i].name, &port, err);

        bridge_addresses_mac(&l->ports[i].addresses, mac);
        if (r == 0)
            r = netlink_set_master(nl, port, bridge, err);
        if (r == 0)
            r = netlink_set_port(nl, port, mac, err);
        if (r < 0 && r != -ENODEV)
            return r;
        err_clear(err);
    }
    return 0;
}

static void admit_bridge_to_firewall(struct bridge_link *l)
{
    const struct forward_rules rules = { .bridge = l->bridge, .mode = l->forward_rules, .serves = l->serves };
    const uint64_t before = xtables_legacy_fingerprint();
    const int r = bridge_host_sync_forward_rules(&rules, bridge_ranges_have(&l->ranges, BRIDGE_IPV4),
                                                 bridge_ranges_have(&l->ranges, BRIDGE_IPV6), &l->forward_rules_err);
    const uint64_t after = xtables_legacy_fingerprint();

    if (r > 0)
        metric_count(&network_repairs, "forward_rules");
    /* A reload can restore the very rules that have just been corrected, so only an unchanged table is known. */
    l->legacy_fingerprint = r <= 0 && before == after ? after : XTABLES_FINGERPRINT_UNKNOWN;
}

static int prepare_bridge(struct bridge_link *l, struct netlink *nl, int *ret_index, struct err *err)
{
    const struct bridge_addresses gateways = bridge_ranges_gateways(&l->ranges);
    struct netlink_link bridge;
    int r = open_bridge(l, nl, &bridge, err);

    if (r == 0)
        r = configure_bridge_ipv6(l, nl, &bridge, err);
    if (r == 0)
        r = netlink_configure_bridge(nl, bridge.index, l->filters, err);
    if (r == 0)
        r = netlink_set_up(nl, bridge.index, err);
    if (r == 0 && !l->strays && bridge_group_is_ours(bridge.group))
        r = leave_old_ranges(l, nl, &bridge, err);
    if (r == 0)
        r = add_link_addresses(l, nl, bridge.index, &gateways, err);
    if (r == 0 && bridge_ranges_have(&l->ranges, BRIDGE_IPV4))
        r = bridge_host_forward_ipv4(err);
    if (r == 0 && bridge_ranges_have(&l->ranges, BRIDGE_IPV4))
        r = bridge_host_forward_link(l->bridge, err);
    if (r == 0)
        r = reconnect_ports(l, nl, bridge.index, err);
    if (r == 0)
        r = netlink_get_link(nl, l->bridge, &bridge, err);
    if (r < 0)
        return r;
    admit_bridge_to_firewall(l);
    l->index = bridge.index;
    l->prepare = true;
    l->enabled_forwarding[BRIDGE_IPV4] = bridge.group != BRIDGE_GROUP_OF_ROUTER;
    l->enabled_forwarding[BRIDGE_IPV6] = bridge_host_enabled_ipv6(&bridge);
    *ret_index = bridge.index;
    return 0;
}

/* Network managers and "sysctl --system" can undo the set-up. After an error, a later pod checks again. */
static bool bridge_is_damaged(const struct bridge_link *l, struct netlink *nl)
{
    const struct bridge_addresses gateways = bridge_ranges_gateways(&l->ranges);
    struct netlink_addresses found;
    struct netlink_link bridge;

    if (netlink_get_link(nl, l->bridge, &bridge, NULL) < 0 ||
        netlink_global_addresses(nl, bridge.index, &found, NULL) < 0)
        return false;
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        bool has_gateway = false;

        for (size_t i = 0; i < found.len; i++)
            has_gateway |= ip_address_compare(&found.items[i].address, &gateways.of[f]) == 0;
        if (gateways.of[f].len && (!has_gateway || bridge_host_forwarding_is_off(f == BRIDGE_IPV6)))
            return true;
    }
    return !bridge.is_up;
}

/* ---- a pod ---- */

static int add_default_routes(const struct bridge_link *l, struct netlink *pod, int eth, struct err *err)
{
    const struct bridge_addresses gateways = bridge_ranges_gateways(&l->ranges);
    int r = 0;

    for (int f = 0; r == 0 && f < BRIDGE_FAMILIES; f++) {
        const unsigned mtu = l->route_mtu ? bridge_route_mtu(f, l->route_mtu) : l->mtu;

        if (l->addresses.of[f].len)
            r = netlink_add_default_route(pod, eth, &gateways.of[f], mtu < l->mtu ? mtu : 0, err);
    }
    return r;
}

static int set_up_inside(const struct bridge_link *l, int netns, struct err *err)
{
    const struct ip_address *ipv6 = &l->addresses.of[BRIDGE_IPV6];
    const struct ip_address link_local = bridge_addresses_link_local(&l->addresses);
    AUTO(netlink_close) struct netlink *pod = NULL;
    int lo = 0, eth = 0, r = netlink_open_in(netns, &pod, err);

    if (r == 0)
        r = netlink_index(pod, "lo", &lo, err);
    if (r == 0)
        r = netlink_set_up(pod, lo, err);
    if (r == 0)
        r = netlink_index(pod, BRIDGE_POD_INTERFACE, &eth, err);
    if (r == 0 && ipv6->len)
        r = netlink_disable_ipv6_address(pod, eth, err);
    if (r == 0 && l->egress_bits)
        r = netlink_limit_rate(pod, eth, l->egress_bits, err);
    if (r == 0)
        r = netlink_set_up(pod, eth, err);
    if (r == 0 && ipv6->len)
        r = netlink_add_address(pod, eth, &link_local, LINK_LOCAL_PREFIX_LEN, err);
    if (r == 0)
        r = add_link_addresses(l, pod, eth, &l->addresses, err);
    if (r == 0)
        r = add_default_routes(l, pod, eth, err);
    if (r == 0)
        r = netlink_wait_up(pod, BRIDGE_POD_INTERFACE, err);
    return r == 0 && ipv6->len ? netlink_wait_local(pod, ipv6, err) : r;
}

static uint32_t port_group_of(const struct bridge_addresses *a)
{
    if (!a->of[BRIDGE_IPV6].len)
        return 0;
    return a->of[BRIDGE_IPV4].len ? BRIDGE_PORT_GROUP_DUAL_STACK : BRIDGE_PORT_GROUP_IPV6;
}

/* The limit inside the pod slows its sockets down without losing packets, but a pod with NET_ADMIN can remove it. */
static int enforce_egress_limit(struct bridge_link *l, struct netlink *nl, int port, struct err *err)
{
    char queue[BRIDGE_LINK_NAME_BYTES];

    bridge_queue_name(l->name, queue);
    const int r = netlink_limit_arrival_rate(nl, port, queue, l->egress_bits, err);

    if (r != -EOPNOTSUPP)
        return r;
    err_copy(&l->egress_err, err);
    err_clear(err);
    return 0;
}

static int bridge_link_attach(struct bridge_link *l, struct netlink *nl, int bridge, struct err *err)
{
    uint8_t mac[6];
    int port;
    AUTO(close) int netns = open(l->netns_path, O_RDONLY | O_CLOEXEC);
    if (netns < 0)
        return err_errno(err, errno, "open network namespace %s", l->netns_path);
    bridge_addresses_mac(&l->addresses, mac);
    struct netlink_veth veth = { .name = l->name,
                                 .bridge_index = bridge,
                                 .group = port_group_of(&l->addresses),
                                 .peer_name = BRIDGE_POD_INTERFACE,
                                 .peer_mac = mac,
                                 .peer_netns_fd = netns,
                                 .mtu = l->mtu };
    effect("veth");
    int r = netlink_add_veth(nl, &veth, err);
    if (r == 0)
        r = netlink_index(nl, l->name, &port, err);
    if (r == 0)
        r = netlink_set_port(nl, port, mac, err);
    if (r == 0 && l->ingress_bits)
        r = netlink_limit_rate(nl, port, l->ingress_bits, err);
    if (r == 0 && l->egress_bits)
        r = enforce_egress_limit(l, nl, port, err);
    if (r == 0)
        r = bridge_host_set_ipv6(l->name, "accept_ra", "0", err);
    if (r == 0)
        r = netlink_disable_ipv6_address(nl, port, err);
    if (r == 0)
        r = netlink_set_up(nl, port, err);
    if (r == 0)
        r = set_up_inside(l, netns, err);
    if (r == 0)
        r = netlink_wait_up(nl, l->name, err);
    return r < 0 ? r : netlink_wait_up(nl, l->bridge, err); /* it came up with its first port */
}

static int bridge_link_on_worker(void *user, struct err *err)
{
    struct bridge_link *l = user;
    AUTO(netlink_close) struct netlink *nl = NULL;
    int bridge = 0;

    int r = netlink_open(&nl, err);
    if (r < 0)
        return r;

    /* Packets of pods leave by the machine's link. Too large ones are lost where firewalls drop the ICMP errors about
     * them. */
    if (l->finds_mtu)
        l->mtu = netlink_mtu_at(nl, l->host, MTU_USUAL);
    if (bridge_ranges_have(&l->ranges, BRIDGE_IPV6) && l->mtu < BRIDGE_IPV6_MTU_MIN)
        l->mtu = BRIDGE_IPV6_MTU_MIN;

    if (l->prepare || netlink_index(nl, l->bridge, &bridge, NULL) < 0 || (l->checks && bridge_is_damaged(l, nl)))
        r = prepare_bridge(l, nl, &bridge, err);
    if (r < 0 || !l->name)
        return r;
    return bridge_link_attach(l, nl, bridge, err);
}

int bridge_link_create(struct bridge_link *l, struct err *err)
{
    return fiber_run_on_worker(WORKER_RUNTIME, bridge_link_on_worker, l, err);
}
