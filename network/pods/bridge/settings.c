/* SPDX-License-Identifier: Apache-2.0 */
/* settings.c - what the agent tells the bridge about the node and the cluster, and what it can query. */
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "kernel/metrics.h"
#include "network/services.h"
#include "pods/bridge/bridge.h"
#include "pods/bridge/host.h"

static const char *find_ipv6_error(const struct rt_network *n)
{
    if (n->bridge.mtu && n->bridge.mtu < BRIDGE_IPV6_MTU_MIN)
        return "network.bridge.mtu is below IPv6's minimum of 1280";
    return bridge_host_has_ipv6() ? NULL : "this kernel has no IPv6";
}

int rt_network_set_cidr(struct rt_network *n, const char *cidr, struct err *err)
{
    struct bridge_ranges ranges;
    const int r = bridge_ranges_parse(cidr, &ranges, err);

    if (r < 0)
        return r;
    const char *ipv6_error = bridge_ranges_have(&ranges, BRIDGE_IPV6) ? find_ipv6_error(n) : NULL;
    if (ipv6_error)
        ranges = (struct bridge_ranges){ .of[BRIDGE_IPV4] = ranges.of[BRIDGE_IPV4] };
    if (ipv6_error == n->bridge.ipv6_error && memcmp(&ranges, &n->bridge.ranges, sizeof(ranges)) == 0)
        return 0;
    n->bridge.ipv6_error = ipv6_error;
    n->bridge.ranges = ranges;
    n->bridge.has_range = !n->bridge.hold_reason && bridge_ranges_have(&ranges, ranges.primary);
    bridge_follow_range(n);
    network_changed(n);
    return 0;
}

void rt_network_hold_range(struct rt_network *n, const char *reason)
{
    if (str_eq(str_or(reason, ""), str_or(n->bridge.hold_reason, "")))
        return;
    free(n->bridge.hold_reason);
    n->bridge.hold_reason = xstrdup(reason);
    n->bridge.has_range = !reason && bridge_ranges_have(&n->bridge.ranges, n->bridge.ranges.primary);
    if (n->bridge.has_range)
        bridge_follow_range(n);
    network_changed(n);
}

const char *rt_network_ipv6_error(const struct rt_network *n)
{
    return n->mode == &network_bridge ? n->bridge.ipv6_error : NULL;
}

bool rt_network_has_address(const struct rt_network *n, const char *address)
{
    const struct ip_address a = ip_address_parse(address);

    if (n->mode != &network_bridge || !bridge_ranges_have(&n->bridge.ranges, n->bridge.ranges.primary))
        return true;
    return bridge_ranges_offset(&n->bridge.ranges, &a) > 0;
}

void rt_network_set_host(struct rt_network *n, const char *address)
{
    free(n->bridge.host);
    n->bridge.host = xstrdup(address);
    n->bridge.host_mtu_until_ms = 0;
}

void rt_network_set_routed_peers(struct rt_network *n, const struct rt_network_peers *peers)
{
    const bool were_stored = n->bridge.peers_are_stored;

    n->bridge.peers_are_stored = false;
    if (bridge_masquerade_set_peers(&n->bridge.masquerade, peers) || were_stored)
        bridge_follow_peers(n);
}

void rt_network_set_stored_peers(struct rt_network *n, const struct rt_network_peers *peers)
{
    n->bridge.peers_are_stored = true;
    if (bridge_masquerade_set_peers(&n->bridge.masquerade, peers) && n->bridge.table_was_lost)
        bridge_follow_peers(n);
}

void rt_network_set_overlay(struct rt_network *n, unsigned port, unsigned mtu)
{
    const struct network_record *r;

    if (n->bridge.tunnel_mtu != mtu) {
        n->bridge.tunnel_mtu = mtu;
        for (size_t i = 0; (r = network_record_next(&n->records, &i));)
            bridge_lower_pod_mtu(n, r);
    }
    if (n->bridge.tunnel_port == (int)port)
        return;
    n->bridge.tunnel_port = (int)port;
    bridge_follow_peers(n);
}

void rt_services_enable_forwarding(struct rt_network *n)
{
    if (n->bridge.serves || n->mode != &network_bridge)
        return;
    n->bridge.serves = true;
    bridge_host_load_netfilter();
    n->bridge.table_was_lost |= bridge_nft_is_absent(n);
    if (n->bridge.has_range)
        bridge_follow_range(n);
}

int rt_network_filter_bridged(struct rt_network *n)
{
    if (n->mode != &network_bridge)
        return 0;
    if (!bridge_host_has_netfilter())
        return -ENOTSUP;
    if (!n->bridge.wants_filter) {
        n->bridge.wants_filter = true;
        bridge_repair(n);
    }
    return n->bridge.has_filter ? 0 : -EINPROGRESS;
}

bool rt_network_is_trusting(const struct rt_network *n)
{
    return n->bridge.trusting;
}

void rt_network_write_metrics(const struct rt_network *n, struct buf *out)
{
    network_write_counters(out);
    metric_head(out, "oarsman_network_forward_rules_error", "gauge",
                "Whether the agent has failed to add the rules for pods to the iptables firewall.");
    buf_printf(out, "oarsman_network_forward_rules_error %d\n", n->bridge.forward_rules_failures > 0);
}
