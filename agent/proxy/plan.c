/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - kube-proxy's rules. A Service leads to its ready endpoints; if there is none, to those that still serve
 * while they terminate. If the traffic policy is Local (one for the cluster's address, one for node ports and external
 * addresses), only this node's endpoints count.
 */
#include "plan.h"

#include <stdlib.h>
#include <strings.h>

#include "base/arena.h"
#include "base/ip.h"
#include "base/str.h"
#include "k8s/node_network.h"

enum { STICKY_DEFAULT_S = 10800 };

static const char *service_of(const struct k8s_endpoint_slice *s)
{
    return str_or(json_map_get(&s->metadata.labels, "kubernetes.io/service-name"), "");
}

static int cmp_service(const struct k8s_endpoint_slice *s, const char *namespace_, const char *name)
{
    int r = strcmp(str_or(s->metadata.namespace, ""), str_or(namespace_, ""));

    return r ? r : strcmp(service_of(s), str_or(name, ""));
}

static int cmp_slices(const void *a, const void *b)
{
    const struct k8s_endpoint_slice *const *x = a, *const *y = b;
    int r = cmp_service(*x, (*y)->metadata.namespace, service_of(*y));

    return r ? r : strcmp(str_or((*x)->metadata.name, ""), str_or((*y)->metadata.name, ""));
}

struct plan {
    const struct k8s_endpoint_slice **slices; /* of all services, sorted */
    size_t slices_len;
    const char *node_name;
    struct arena *arena;
    struct rt_service *items;
    size_t len, cap;
};

/* The first slice of a service; the others follow. */
static size_t find_slices(const struct plan *p, const struct k8s_service *s)
{
    size_t low = 0, high = p->slices_len;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (cmp_service(p->slices[middle], s->metadata.namespace, s->metadata.name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool endpoint_serves(const struct k8s_endpoint_conditions *c, bool ending)
{
    bool ready = !c->ready.has || c->ready.value;

    return ending ? c->terminating.has && c->terminating.value && (c->serving.has ? c->serving.value : ready) : ready;
}

/* 0: the slice does not serve the port. A headless slice is for DNS only. */
static int slice_port(const struct k8s_endpoint_slice *slice, const struct k8s_service_port *port)
{
    if (!str_eq(slice->address_type, "IPv4") || json_map_get(&slice->metadata.labels, "service.kubernetes.io/headless"))
        return 0;
    for (size_t i = 0; i < slice->ports.len; i++) {
        const struct k8s_endpoint_port *p = &slice->ports.items[i];
        if (str_eq(str_or(p->name, ""), str_or(port->name, "")) &&
            str_eq(str_or(p->protocol, "TCP"), str_or(port->protocol, "TCP")))
            return p->port.has ? p->port.value : 0;
    }
    return 0;
}

/* Returns the canonical text, or NULL if it is no IPv4 address. Older API servers accept the prefix "::ffff:", and
 * leading zeros, which do not mean octal. */
static const char *canonical_v4(struct arena *arena, const char *text)
{
    static const char mapped[] = "::ffff:";
    unsigned char bytes[16];

    if (ip_parse(text, bytes) == 4)
        return text;
    text += strncasecmp(text, mapped, strlen(mapped)) == 0 ? strlen(mapped) : 0;
    char *trimmed = arena_alloc(arena, strlen(text) + 1);
    size_t len = 0;

    if (!trimmed)
        return NULL;
    for (; *text; text++)
        if (*text != '0' || (len > 0 && trimmed[len - 1] != '.') || text[1] < '0' || text[1] > '9')
            trimmed[len++] = *text;
    trimmed[len] = '\0';
    return ip_parse(trimmed, bytes) == 4 ? trimmed : NULL;
}

struct targets {
    const struct rt_service_target *items;
    size_t len;
};

static size_t take_targets(const struct plan *p, const struct k8s_service *s, const struct k8s_service_port *port,
                           bool local, bool ending, struct rt_service_target *ret)
{
    size_t len = 0;

    for (size_t i = find_slices(p, s);
         i < p->slices_len && cmp_service(p->slices[i], s->metadata.namespace, s->metadata.name) == 0; i++) {
        int to = slice_port(p->slices[i], port);
        for (size_t k = 0; to && k < p->slices[i]->endpoints.len; k++) {
            const struct k8s_endpoint *e = &p->slices[i]->endpoints.items[k];
            if (!e->addresses.len || !endpoint_serves(&e->conditions, ending) ||
                (local && !str_eq(e->node_name, p->node_name)))
                continue;
            const char *address = canonical_v4(p->arena, e->addresses.items[0]);
            if (ret && address)
                ret[len] = (struct rt_service_target){ address, to };
            len += address != NULL;
        }
    }
    return len;
}

static struct targets find_targets(const struct plan *p, const struct k8s_service *s,
                                   const struct k8s_service_port *port, bool local)
{
    bool ending = take_targets(p, s, port, local, false, NULL) == 0;
    size_t len = take_targets(p, s, port, local, ending, NULL);
    struct rt_service_target *items = arena_alloc(p->arena, (len + 1) * sizeof(*items));

    return (struct targets){ items, items ? take_targets(p, s, port, local, ending, items) : 0 };
}

static int sticky_s(const struct k8s_service_spec *s)
{
    const struct k8s_client_ip_config *c = s->session_affinity_config ? s->session_affinity_config->client_ip : NULL;

    if (!str_eq(s->session_affinity, "ClientIP"))
        return 0;
    return c && c->timeout_seconds.has && c->timeout_seconds.value > 0 ? c->timeout_seconds.value : STICKY_DEFAULT_S;
}

enum exposure { CLUSTER_IP, EXTERNAL, EXTERNAL_LOCAL };

/* address NULL: the node port. */
static void serve_at(struct plan *p, const struct k8s_service *s, const struct k8s_service_port *port,
                     const char *address, int number, struct targets targets, enum exposure exposure)
{
    if (p->len == p->cap || (address && !(address = canonical_v4(p->arena, address))))
        return;
    p->items[p->len++] = (struct rt_service){ .address = address,
                                              .protocol = str_eq(port->protocol, "UDP")    ? RT_UDP
                                                          : str_eq(port->protocol, "SCTP") ? RT_SCTP
                                                                                           : RT_TCP,
                                              .port = number,
                                              .sticky_s = sticky_s(&s->spec),
                                              .keep_source = exposure == EXTERNAL_LOCAL,
                                              .external = exposure != CLUSTER_IP,
                                              .targets = targets.items,
                                              .targets_len = targets.len };
}

/* Serves a load balancer's address without the balancer, unless the balancer has to check source ranges. */
static void serve_outside(struct plan *p, const struct k8s_service *s, const struct k8s_service_port *port)
{
    const struct k8s_load_balancer_status *b = &s->status.load_balancer;
    bool local = str_eq(s->spec.external_traffic_policy, "Local");
    enum exposure exposure = local ? EXTERNAL_LOCAL : EXTERNAL;
    struct targets targets = find_targets(p, s, port, local);

    if (port->node_port)
        serve_at(p, s, port, NULL, port->node_port, targets, exposure);
    for (size_t i = 0; i < s->spec.external_ips.len; i++)
        serve_at(p, s, port, s->spec.external_ips.items[i], port->port, targets, exposure);
    for (size_t i = 0; i < b->ingress.len && !s->spec.load_balancer_source_ranges.len; i++)
        if (!str_empty(b->ingress.items[i].ip) && !str_eq(b->ingress.items[i].ip_mode, "Proxy"))
            serve_at(p, s, port, b->ingress.items[i].ip, port->port, targets, exposure);
}

static bool is_ours(const struct k8s_service *s)
{
    return !str_empty(s->spec.cluster_ip) && !str_eq(s->spec.cluster_ip, "None") &&
           !str_eq(s->spec.type, "ExternalName") &&
           !json_map_get(&s->metadata.labels, "service.kubernetes.io/service-proxy-name");
}

static const char *address_v4(const struct k8s_service_spec *s)
{
    for (size_t i = 0; i < s->cluster_ips.len; i++)
        if (!strchr(s->cluster_ips.items[i], ':'))
            return s->cluster_ips.items[i];
    return strchr(s->cluster_ip, ':') ? NULL : s->cluster_ip;
}

const struct rt_service *proxy_services(const struct k8s_service *const *services, size_t services_len,
                                        const struct k8s_endpoint_slice **slices, size_t slices_len,
                                        const char *node_name, struct arena *arena, size_t *ret_len)
{
    struct plan p = { .slices = slices, .slices_len = slices_len, .node_name = node_name, .arena = arena };

    if (slices_len)
        qsort(slices, slices_len, sizeof(*slices), cmp_slices);
    for (size_t i = 0; i < services_len; i++)
        p.cap += services[i]->spec.ports.len *
                 (2 + services[i]->spec.external_ips.len + services[i]->status.load_balancer.ingress.len);
    p.items = arena_alloc(arena, (p.cap + 1) * sizeof(*p.items));
    for (size_t i = 0; p.items && i < services_len; i++)
        for (size_t k = 0; is_ours(services[i]) && k < services[i]->spec.ports.len; k++) {
            const struct k8s_service *s = services[i];
            const struct k8s_service_port *port = &s->spec.ports.items[k];
            const char *address = address_v4(&s->spec);
            if (address)
                serve_at(&p, s, port, address, port->port,
                         find_targets(&p, s, port, str_eq(s->spec.internal_traffic_policy, "Local")), CLUSTER_IP);
            serve_outside(&p, s, port);
        }
    *ret_len = p.len;
    return arena_failed(arena) ? NULL : p.items;
}
