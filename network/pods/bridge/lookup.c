/* SPDX-License-Identifier: Apache-2.0 */
/* lookup.c - reads the state from which bridge/rules.c writes the rules. */
#include "network/lookup.h"

#include <stdlib.h>

#include "base/str.h"
#include "pods/bridge/pod.h"
#include "pods/network_internal.h"

bool rt_network_is_pod_address(const struct rt_network *n, const struct ip_address *address)
{
    return bridge_ranges_offset(&n->bridge.ranges, address) > 0;
}

static bool mapping_has_host_port(const struct bridge_mapping *m, enum rt_protocol protocol,
                                  const struct ip_endpoint *at)
{
    if (m->protocol != (int)protocol || m->host.port != at->port || m->host.address.len != at->address.len)
        return false;
    return m->wildcard || ip_address_compare(&m->host.address, &at->address) == 0;
}

bool rt_network_find_host_port(const struct rt_network *n, enum rt_protocol protocol, const struct ip_endpoint *at,
                               struct ip_endpoint *ret_pod)
{
    const struct network_record *record;

    for (size_t position = 0; (record = network_record_next(&n->records, &position));) {
        if (!str_eq(record->mode, network_bridge.name) || map_get(&n->leaving, record->sandbox_id))
            continue;
        const struct bridge_pod pod = bridge_pod_of(record);
        struct bridge_mapping m;

        for (size_t i = 0; bridge_pod_next_mapping(&pod, &i, &m);) {
            if (!mapping_has_host_port(&m, protocol, at))
                continue;
            *ret_pod = m.pod;
            return true;
        }
    }
    return false;
}

bool rt_network_masquerades(const struct rt_network *n, const struct ip_address *pod,
                            const struct ip_address *destination)
{
    if (!rt_network_is_pod_address(n, pod))
        return true;
    if (bridge_intervals_contain(&n->bridge.masquerade.configured, destination))
        return false;
    const struct bridge_intervals peers = bridge_masquerade_routed_peers(&n->bridge.masquerade, &n->bridge.ranges);
    const bool is_routed = bridge_intervals_contain(&peers, destination);

    free(peers.items);
    return !is_routed;
}

bool rt_network_is_tunnel_port(const struct rt_network *n, uint16_t port)
{
    return port && n->bridge.tunnel_port == port;
}
