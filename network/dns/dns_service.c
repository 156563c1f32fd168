/* SPDX-License-Identifier: Apache-2.0 */
/* dns_service.c - finds the cluster's DNS Service, and one of its pods. */
#include "records.h"

#include "base/str.h"

/* Returns the slice's port behind the Service's port 53, or 0. */
static uint16_t dns_target_port(const struct k8s_service_brief *service, const struct k8s_slice_brief *slice,
                                enum rt_dns_transport transport)
{
    for (size_t i = 0; i < service->spec.ports.len; i++) {
        const struct k8s_service_port *port = &service->spec.ports.items[i];

        if (port->port != RT_DNS_PORT ||
            !str_eq(str_or(port->protocol, "TCP"), transport == RT_DNS_UDP ? "UDP" : "TCP"))
            continue;
        for (size_t j = 0; j < slice->ports.len; j++)
            if (str_eq(str_or(slice->ports.items[j].name, ""), str_or(port->name, "")))
                return (uint16_t)slice->ports.items[j].port.value;
    }
    return 0;
}

/* A ready endpoint on another node ranks highest, then a ready one on this node. */
static int dns_endpoint_rank(const struct k8s_endpoint_brief *e, const char *node_name)
{
    if (!dns_endpoint_is_ready(e))
        return 1;
    return str_eq(e->node_name, node_name) ? 2 : 3;
}

/* Prefers a ready endpoint, because the pod of another may be gone from the policies. Among those it prefers one
 * on another node, which has not been rebooted. */
static struct ip_endpoint choose_dns_pod(struct dns_objects objects, const struct k8s_service_brief *service,
                                         const char *node_name, size_t address_len, enum rt_dns_transport transport)
{
    struct ip_endpoint chosen = { .port = 0 };
    int best_rank = 0;

    for (size_t i = 0; i < objects.len; i++) {
        const struct k8s_slice_brief *slice = K8S_OBJECT_AS(objects.items[i], k8s_slice_brief);

        if (!slice || !str_eq(slice->metadata.namespace, service->metadata.namespace) ||
            !str_eq(slice->metadata.labels.service_name, service->metadata.name))
            continue;
        const uint16_t port = dns_target_port(service, slice, transport);
        if (!port)
            continue;
        for (size_t j = 0; j < slice->endpoints.len; j++) {
            const struct k8s_endpoint_brief *e = &slice->endpoints.items[j];
            const struct ip_address address = ip_address_parse(e->addresses.len > 0 ? e->addresses.items[0] : NULL);
            const int rank = dns_endpoint_rank(e, node_name);

            if (address.len != address_len || rank <= best_rank)
                continue;
            chosen = (struct ip_endpoint){ address, port };
            best_rank = rank;
        }
    }
    return chosen;
}

bool dns_service_find(struct dns_objects objects, const char *address, const char *node_name,
                      struct rt_dns_service *ret)
{
    const struct ip_address parsed = ip_address_parse(address);

    if (!parsed.len)
        return false;
    const char *canonical = IP_ADDRESS_TEXT(&parsed);
    for (size_t i = 0; i < objects.len; i++) {
        const struct k8s_service_brief *service = K8S_OBJECT_AS(objects.items[i], k8s_service_brief);

        if (!service || !STRINGS_HAVE(service->spec.cluster_ips, canonical))
            continue;
        ret->address = parsed;
        for (enum rt_dns_transport transport = 0; transport < RT_DNS_TRANSPORT_NR; transport++)
            ret->endpoints[transport] = choose_dns_pod(objects, service, node_name, parsed.len, transport);
        return true;
    }
    return false;
}
