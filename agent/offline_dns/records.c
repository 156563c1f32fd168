/* SPDX-License-Identifier: Apache-2.0 */
/* records.c - the records of the specification "Kubernetes DNS-Based Service Discovery", version 1.1.0. */
#include "records.h"

#include <ctype.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/service_brief.h"

static bool endpoint_is_ready(const struct k8s_endpoint_brief *e)
{
    return !e->conditions.ready.has || e->conditions.ready.value;
}

/* ---- the zone ---- */

static char *service_domain_name(const char *name, const char *namespace, const char *domain)
{
    return xasprintf("%s.%s.svc.%s", str_or(name, ""), str_or(namespace, ""), domain);
}

static void write_address(const char *name, const struct ip_address *a, struct buf *out)
{
    buf_printf(out, "%s %s %s\n", name, a->len == 4 ? "A" : "AAAA", IP_ADDRESS_TEXT(a));
}

static void write_host(const char *name, const struct ip_address *a, struct buf *out)
{
    write_address(name, a, out);
    for (size_t i = a->len; i-- > 0;)
        if (a->len == 4)
            buf_printf(out, "%d.", a->bytes[i]);
        else
            buf_printf(out, "%x.%x.", a->bytes[i] & 0xfU, (unsigned)a->bytes[i] >> 4);
    buf_printf(out, "%s.arpa PTR %s\n", a->len == 4 ? "in-addr" : "ip6", name);
}

static void write_port(const char *service, const char *target, const struct k8s_service_port *port, struct buf *out)
{
    const char *protocol = str_eq(port->protocol, "UDP") ? "udp" : str_eq(port->protocol, "SCTP") ? "sctp" : "tcp";

    buf_printf(out, "%s SRV %s %d\n", service, target, port->port);
    if (!str_empty(port->name))
        buf_printf(out, "_%s._%s.%s SRV %s %d\n", port->name, protocol, service, target, port->port);
}

static void write_service(const char *name, const struct k8s_service_spec *spec, struct buf *out)
{
    bool has_address = false;

    buf_printf(out, "%s EMPTY -\n", name + strcspn(name, ".") + 1);
    if (str_eq(spec->type, "ExternalName") && !str_empty(spec->external_name) &&
        !ip_address_parse(spec->external_name).len)
        buf_printf(out, "%s CNAME %.*s\n", name,
                   (int)strlen(spec->external_name) - str_has_suffix(spec->external_name, "."), spec->external_name);
    for (size_t i = 0; i < spec->cluster_ips.len; i++) {
        const struct ip_address address = ip_address_parse(spec->cluster_ips.items[i]);

        if (address.len > 0)
            write_host(name, &address, out);
        has_address |= address.len > 0;
    }
    for (size_t i = 0; has_address && i < spec->ports.len; i++)
        write_port(name, name, &spec->ports.items[i], out);
}

/* An endpoint without a hostname is named after its address, as in 10-1-2-3. */
static char *endpoint_domain_name(const char *hostname, const struct ip_address *address, const char *service)
{
    char dashed[INET6_ADDRSTRLEN];

    (void)ip_address_format(address, dashed);
    for (char *c = dashed; *c; c++)
        if (!isxdigit((unsigned char)*c))
            *c = '-';
    return xasprintf("%s.%s", str_or(hostname, dashed), service);
}

static void write_endpoint(const char *service, bool headless, const struct k8s_slice_brief *slice,
                           const struct k8s_endpoint_brief *endpoint, struct buf *out)
{
    if (!endpoint_is_ready(endpoint))
        return;
    for (size_t i = 0; i < endpoint->addresses.len && !buf_too_large(out); i++) {
        const struct ip_address address = ip_address_parse(endpoint->addresses.items[i]);

        if (address.len == 0)
            continue;
        AUTO(free) char *name = endpoint_domain_name(endpoint->hostname, &address, service);
        write_host(name, &address, out);
        if (!headless)
            continue;
        write_address(service, &address, out);
        for (size_t j = 0; j < slice->ports.len; j++) {
            const struct k8s_endpoint_port *p = &slice->ports.items[j];
            const struct k8s_service_port port = { .name = p->name, .protocol = p->protocol, .port = p->port.value };

            if (!p->port.has)
                continue;
            write_port(service, name, &port, out);
            buf_printf(out, "%s SRV %s %d\n", name, name, port.port);
        }
    }
}

void dns_records_write(struct dns_objects objects, const char *domain, struct buf *out)
{
    AUTO(map_done) struct map services = MAP_INIT;

    buf_printf(out, "svc.%s EMPTY -\npod.%s EMPTY -\ndns-version.%s TXT 1.1.0\n", domain, domain, domain);
    for (size_t i = 0; i < objects.len && !buf_too_large(out); i++) {
        const struct k8s_service_brief *service = K8S_OBJECT_AS(objects.items[i], k8s_service_brief);

        if (!service)
            continue;
        AUTO(free) char *name = service_domain_name(service->metadata.name, service->metadata.namespace, domain);
        (void)map_put(&services, name, objects.items[i]);
        buf_printf(out, "%s.pod.%s EMPTY -\n", str_or(service->metadata.namespace, ""), domain);
        write_service(name, &service->spec, out);
    }
    for (size_t i = 0; i < objects.len; i++) {
        const struct k8s_slice_brief *slice = K8S_OBJECT_AS(objects.items[i], k8s_slice_brief);

        if (!slice)
            continue;
        AUTO(free)
        char *name = service_domain_name(slice->metadata.labels.service_name, slice->metadata.namespace, domain);
        const struct k8s_service_brief *service = K8S_OBJECT_AS(map_get(&services, name), k8s_service_brief);
        for (size_t j = 0; service && j < slice->endpoints.len; j++)
            write_endpoint(name, STRINGS_HAVE(service->spec.cluster_ips, "None"), slice, &slice->endpoints.items[j],
                           out);
    }
}

/* ---- the DNS Service ---- */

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
        for (size_t j = 0; port && j < slice->endpoints.len; j++) {
            const struct k8s_endpoint_brief *e = &slice->endpoints.items[j];
            const struct ip_address address = ip_address_parse(e->addresses.len > 0 ? e->addresses.items[0] : NULL);
            const int rank = !endpoint_is_ready(e) ? 1 : str_eq(e->node_name, node_name) ? 2 : 3;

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
    const char *canonical = parsed.len > 0 ? IP_ADDRESS_TEXT(&parsed) : NULL;

    for (size_t i = 0; canonical && i < objects.len; i++) {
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
