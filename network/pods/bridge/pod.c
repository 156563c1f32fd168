/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/bridge/pod.h"

#include <errno.h>

#include "base/str.h"

struct bridge_pod bridge_pod_of(const struct network_record *r)
{
    return (struct bridge_pod){ r, bridge_addresses_parse(r->addresses.items, r->addresses.len) };
}

/* As with CNI's portmap, no hostIP means both families, and 0.0.0.0 and :: mean one each. A single-stack pod accepts
 * either of those two. */
static bool map_host_port(const struct bridge_pod *pod, const struct network_port *p, int family,
                          struct bridge_mapping *ret)
{
    const struct ip_address *own = &pod->addresses.of[family];
    const struct ip_address host = ip_address_parse(p->host_ip), any = { .len = own->len };
    const bool unspecified = host.len && ip_address_compare(&host, &(struct ip_address){ .len = host.len }) == 0;
    const bool any_family = str_empty(p->host_ip) || (unspecified && !pod->addresses.of[bridge_family(host.len)].len);

    if (!own->len || (!any_family && host.len != own->len))
        return false;
    if (network_port_check(p, NULL) < 0)
        return false;
    *ret = (struct bridge_mapping){ .family = family,
                                    .protocol = p->protocol,
                                    .wildcard = any_family || unspecified,
                                    .host = { any_family ? any : host, (uint16_t)p->host_port },
                                    .pod = { *own, (uint16_t)p->container_port } };
    return true;
}

/* Two hostIPs can mean the same, but a map has only one value for each key. */
static bool is_mapped_earlier(const struct bridge_pod *pod, size_t index, const struct bridge_mapping *m)
{
    struct bridge_mapping earlier;

    for (size_t i = 0; i < index; i++) {
        const struct network_port *p = &pod->record->ports.items[i];
        if (p->host_port == m->host.port && p->protocol == m->protocol) {
            if (map_host_port(pod, p, m->family, &earlier) && ip_endpoint_compare(&earlier.host, &m->host) == 0)
                return true;
        }
    }
    return false;
}

bool bridge_pod_next_mapping(const struct bridge_pod *pod, size_t *i, struct bridge_mapping *ret)
{
    while (*i < pod->record->ports.len * BRIDGE_FAMILIES) {
        const size_t at = (*i)++;
        if (map_host_port(pod, &pod->record->ports.items[at / BRIDGE_FAMILIES], (int)(at % BRIDGE_FAMILIES), ret) &&
            !is_mapped_earlier(pod, at / BRIDGE_FAMILIES, ret))
            return true;
    }
    return false;
}

int bridge_pod_check_ports(const struct bridge_pod *pod, struct err *err)
{
    struct bridge_mapping m;

    for (size_t i = 0; i < pod->record->ports.len; i++) {
        const struct network_port *p = &pod->record->ports.items[i];
        if (network_port_check(p, err) < 0)
            return -EINVAL;
        if (!map_host_port(pod, p, BRIDGE_IPV4, &m)) {
            if (!map_host_port(pod, p, BRIDGE_IPV6, &m))
                return err_set(
                    err, -ENOTSUP,
                    "host port %d: hostIP \"%.64s\" is not an address of an IP family of the node's pod CIDRs",
                    p->host_port, p->host_ip);
        }
    }
    return 0;
}

static bool host_ports_overlap(const struct bridge_pod *a, const struct network_port *p, const struct bridge_pod *b,
                               const struct network_port *q)
{
    struct bridge_mapping x, y;

    if (p->protocol != q->protocol || p->host_port != q->host_port)
        return false;
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        if (!map_host_port(a, p, f, &x))
            continue;
        if (!map_host_port(b, q, f, &y))
            continue;
        if (x.wildcard || y.wildcard || ip_endpoint_compare(&x.host, &y.host) == 0)
            return true;
    }
    return false;
}

int bridge_pod_conflict(const struct bridge_pod *a, const struct bridge_pod *b)
{
    for (size_t i = 0; i < a->record->ports.len; i++)
        for (size_t k = 0; k < b->record->ports.len; k++)
            if (host_ports_overlap(a, &a->record->ports.items[i], b, &b->record->ports.items[k]))
                return a->record->ports.items[i].host_port;
    return 0;
}
