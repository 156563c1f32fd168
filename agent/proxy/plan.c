/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - kube-proxy's choice of endpoints. A Service leads to its ready endpoints, narrowed by their topology hints.
 * If none is ready, it leads to those that still serve while they terminate. Each IP family is served by itself.
 */
#include "plan.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

/* The addresses times the ports times the endpoints of one Service, which any user of the cluster can choose. */
#define LIMIT_SERVICE_ELEMENTS 1000000

enum { AFFINITY_DEFAULT_S = 10800 };

enum {
    READY = 1 << 0,
    SERVING = 1 << 1,
    TERMINATING = 1 << 2,
    LOCAL = 1 << 3,
    HAS_NODE_HINTS = 1 << 4,
    FOR_THIS_NODE = 1 << 5,
    HAS_ZONE_HINTS = 1 << 6,
    FOR_THIS_ZONE = 1 << 7,
};

struct candidate {
    struct ip_endpoint at;
    unsigned flags;
};

struct candidates {
    struct candidate *items;
    size_t len, cap;
};

struct planner {
    const struct k8s_service_brief *service;
    const struct proxy_slices *slices;
    const struct proxy_node *node;
    struct arena *arena;
    struct ip_address cluster_ip; /* of the current family */
    struct proxy_plan plan;
    size_t cap, elements;
};

/* ---- endpoints ---- */

static unsigned endpoint_flags(const struct k8s_endpoint_brief *e, const struct proxy_node *node)
{
    const struct k8s_endpoint_conditions *c = &e->conditions;
    unsigned flags = (!c->ready.has || c->ready.value ? READY : 0) |
                     (!c->serving.has || c->serving.value ? SERVING : 0) | (c->terminating.value ? TERMINATING : 0) |
                     (str_eq(e->node_name, node->name) ? LOCAL : 0);

    for (size_t i = 0; e->hints && i < e->hints->for_nodes.len; i++)
        flags |= HAS_NODE_HINTS | (str_eq(e->hints->for_nodes.items[i].name, node->name) ? FOR_THIS_NODE : 0);
    for (size_t i = 0; e->hints && i < e->hints->for_zones.len; i++)
        flags |= HAS_ZONE_HINTS | (str_eq(e->hints->for_zones.items[i].name, node->zone) ? FOR_THIS_ZONE : 0);
    return flags;
}

static bool is_port(int32_t port)
{
    return port > 0 && port <= UINT16_MAX;
}

/* Returns 0 if the slice does not serve the port. */
static uint16_t slice_port(const struct k8s_slice_brief *slice, const struct k8s_service_port *port)
{
    for (size_t i = 0; i < slice->ports.len; i++) {
        const struct k8s_endpoint_port *p = &slice->ports.items[i];

        if (str_eq(str_or(p->name, ""), str_or(port->name, "")) &&
            str_eq(str_or(p->protocol, "TCP"), str_or(port->protocol, "TCP")) && is_port(p->port.value))
            return (uint16_t)p->port.value;
    }
    return 0;
}

/* Of two entries for one endpoint, the one that is not terminating comes first, and then the ready one. */
static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    const int r = ip_endpoint_compare(&x->at, &y->at);

    return r ? r
             : (int)((x->flags ^ READY) & (TERMINATING | READY)) - (int)((y->flags ^ READY) & (TERMINATING | READY));
}

/* Returns the endpoints of a port, or their addresses if port is NULL, sorted and each once. The caller frees them. */
static struct candidates find_candidates(const struct planner *p, const struct k8s_service_port *port)
{
    struct candidates all = { .len = 0 };
    size_t unique = 0;

    for (size_t i = 0; i < p->slices->len; i++) {
        const struct k8s_slice_brief *slice = p->slices->items[i];
        const uint16_t to = port ? slice_port(slice, port) : 0;

        if ((port && !to) || slice->metadata.labels.headless ||
            !str_eq(slice->address_type, p->cluster_ip.len == 4 ? "IPv4" : "IPv6"))
            continue;
        for (size_t k = 0; k < slice->endpoints.len; k++) {
            const struct k8s_endpoint_brief *e = &slice->endpoints.items[k];
            const struct ip_address address = ip_address_parse(e->addresses.len ? e->addresses.items[0] : NULL);

            if (address.len != p->cluster_ip.len)
                continue;
            all.items = xgrow(all.items, &all.cap, all.len + 1, sizeof(*all.items));
            all.items[all.len++] = (struct candidate){ { address, to }, endpoint_flags(e, p->node) };
        }
    }
    if (all.len)
        qsort(all.items, all.len, sizeof(*all.items), compare_candidates);
    for (size_t i = 0; i < all.len; i++)
        if (!unique || ip_endpoint_compare(&all.items[unique - 1].at, &all.items[i].at) != 0)
            all.items[unique++] = all.items[i];
    all.len = unique;
    return all;
}

static size_t count_with(const struct candidates *all, unsigned flags)
{
    size_t count = 0;

    for (size_t i = 0; i < all->len; i++)
        count += (all->items[i].flags & flags) == flags;
    return count;
}

static struct rt_endpoints select_with(const struct candidates *all, unsigned flags, struct arena *arena)
{
    struct ip_endpoint *items = arena_alloc(arena, (count_with(all, flags) + 1) * sizeof(*items));
    size_t len = 0;

    for (size_t i = 0; i < all->len; i++)
        if ((all->items[i].flags & flags) == flags)
            items[len++] = all->items[i].at;
    return (struct rt_endpoints){ items, len };
}

/* Hints count only if every ready endpoint has some, and one of them is for this node. */
static unsigned cluster_criteria(const struct candidates *all)
{
    const size_t ready = count_with(all, READY);

    if (!ready)
        return SERVING | TERMINATING;
    if (count_with(all, READY | HAS_NODE_HINTS) == ready && count_with(all, READY | FOR_THIS_NODE))
        return READY | FOR_THIS_NODE;
    if (count_with(all, READY | HAS_ZONE_HINTS) == ready && count_with(all, READY | FOR_THIS_ZONE))
        return READY | FOR_THIS_ZONE;
    return READY;
}

/* ---- frontends ---- */

static void add_frontend(struct planner *p, struct rt_frontend f, enum rt_frontend_kind kind, struct ip_address address,
                         int32_t port)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    f.kind = kind;
    f.at = (struct ip_endpoint){ address, (uint16_t)port };
    f.local_policy =
        str_eq(kind == RT_FRONTEND_CLUSTER_IP ? spec->internal_traffic_policy : spec->external_traffic_policy, "Local");
    f.local.len = f.local_policy ? f.local.len : 0;
    p->elements += 1 + f.cluster.len + f.local.len + f.serving.len + f.sources_len;
    p->plan.too_large = p->elements > LIMIT_SERVICE_ELEMENTS;
    if (p->plan.too_large)
        return;
    p->plan.frontends = xgrow(p->plan.frontends, &p->cap, p->plan.len + 1, sizeof(f));
    p->plan.frontends[p->plan.len++] = f;
}

/* Returns false for an address of the other family, and for 0.0.0.0 and ::. */
static bool parse_external(const struct planner *p, const char *text, struct ip_address *ret)
{
    *ret = ip_address_parse(text);
    return ret->len == p->cluster_ip.len && ip_address_compare(ret, &(struct ip_address){ .len = ret->len }) != 0;
}

static bool parse_balancer(const struct planner *p, size_t i, struct ip_address *ret)
{
    const struct k8s_load_balancer_ingress *ingress = &p->service->status.load_balancer.ingress.items[i];

    return parse_external(p, ingress->ip, ret) && !str_eq(ingress->ip_mode, "Proxy");
}

static bool contains_node(const struct cidr *range, const struct proxy_node *node)
{
    const struct ip_address *address = &node->ips[range->address_len == 16];

    return cidr_contains(range, address->bytes, address->len);
}

struct sources {
    struct cidr *items;
    size_t len;
};

/* If the node is allowed, so are the balancer's addresses: a node that has one of them uses it as its source. */
static struct sources find_sources(const struct planner *p)
{
    const struct k8s_service_spec *spec = &p->service->spec;
    const size_t balancers = p->service->status.load_balancer.ingress.len;
    struct sources s = {
        arena_alloc(p->arena, (spec->load_balancer_source_ranges.len + balancers + 1) * sizeof(*s.items)), 0
    };
    struct ip_address address;
    bool allows_node = false;

    for (size_t i = 0; i < spec->load_balancer_source_ranges.len; i++) {
        struct cidr *range = &s.items[s.len];

        if (cidr_parse_network(spec->load_balancer_source_ranges.items[i], range) < 0 ||
            range->address_len != p->cluster_ip.len)
            continue;
        if (range->prefix_len == 0)
            return (struct sources){ .len = 0 };
        allows_node |= contains_node(range, p->node);
        s.len++;
    }
    for (size_t i = 0; allows_node && i < balancers; i++)
        if (parse_balancer(p, i, &address)) {
            s.items[s.len] = (struct cidr){ .address_len = address.len, .prefix_len = 8U * address.len };
            memcpy(s.items[s.len++].address, address.bytes, address.len);
        }
    return s;
}

static void set_affinity(const struct k8s_service_brief *s, const struct k8s_service_port *port, struct rt_frontend *f)
{
    const struct k8s_session_affinity_config *config = s->spec.session_affinity_config;
    const int32_t timeout_s = config && config->client_ip ? config->client_ip->timeout_seconds.value : 0;
    AUTO(free)
    char *id =
        xasprintf("%s/%s:%s", str_or(s->metadata.namespace, ""), str_or(s->metadata.name, ""), str_or(port->name, ""));

    f->affinity_s = timeout_s > 0 ? timeout_s : AFFINITY_DEFAULT_S;
    f->affinity_id = str_hash(id, strlen(id));
}

static void plan_port(struct planner *p, const struct k8s_service_port *port, struct sources sources)
{
    const struct k8s_service_brief *s = p->service;
    const struct candidates all = find_candidates(p, port);
    struct rt_frontend f = {
        .protocol = str_eq(port->protocol, "UDP")    ? RT_UDP
                    : str_eq(port->protocol, "SCTP") ? RT_SCTP
                                                     : RT_TCP,
        .cluster = select_with(&all, cluster_criteria(&all), p->arena),
        .local = select_with(&all, LOCAL | (count_with(&all, LOCAL | READY) ? READY : SERVING | TERMINATING), p->arena),
    };
    struct ip_address address;

    if (f.protocol == RT_UDP)
        f.serving = select_with(&all, SERVING, p->arena);
    free(all.items);
    if (str_eq(s->spec.session_affinity, "ClientIP"))
        set_affinity(s, port, &f);

    add_frontend(p, f, RT_FRONTEND_CLUSTER_IP, p->cluster_ip, port->port);
    if (is_port(port->node_port))
        add_frontend(p, f, RT_FRONTEND_NODE_PORT, (struct ip_address){ .len = p->cluster_ip.len }, port->node_port);
    for (size_t i = 0; i < s->spec.external_ips.len; i++)
        if (parse_external(p, s->spec.external_ips.items[i], &address))
            add_frontend(p, f, RT_FRONTEND_EXTERNAL_IP, address, port->port);
    f.sources = sources.items;
    f.sources_len = sources.len;
    for (size_t i = 0; i < s->status.load_balancer.ingress.len; i++)
        if (parse_balancer(p, i, &address))
            add_frontend(p, f, RT_FRONTEND_LOAD_BALANCER, address, port->port);
}

/* A dual-stack pod is an endpoint of both families, and counts once. */
static void plan_health(struct planner *p)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    p->plan.load_balancer = str_eq(spec->type, "LoadBalancer");
    if (!p->plan.load_balancer || !str_eq(spec->external_traffic_policy, "Local") ||
        !is_port(spec->health_check_node_port))
        return;
    const struct candidates all = find_candidates(p, NULL);
    const size_t healthy = count_with(&all, LOCAL | READY);

    free(all.items);
    p->plan.health_port = (uint16_t)spec->health_check_node_port;
    if (healthy > p->plan.healthy_local)
        p->plan.healthy_local = healthy;
}

static void plan_family(struct planner *p, const char *cluster_ip)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    p->cluster_ip = ip_address_parse(cluster_ip);
    if (!p->cluster_ip.len)
        return;
    const struct sources sources = find_sources(p);

    for (size_t i = 0; i < spec->ports.len && !p->plan.too_large; i++)
        if (is_port(spec->ports.items[i].port))
            plan_port(p, &spec->ports.items[i], sources);
    /* This refuses the other ports. It comes last, so that it is never in force before the Service's own. */
    add_frontend(p, (struct rt_frontend){ .protocol = RT_TCP }, RT_FRONTEND_CLUSTER_IP, p->cluster_ip, 0);
    plan_health(p);
}

struct proxy_plan proxy_plan(const struct k8s_service_brief *service, const struct proxy_slices *slices,
                             const struct proxy_node *node, struct arena *arena)
{
    struct planner p = { .service = service, .slices = slices, .node = node, .arena = arena };

    if (!service || service->metadata.labels.proxy_name || str_eq(service->spec.type, "ExternalName"))
        return p.plan;
    plan_family(&p, service->spec.cluster_ip);
    if (service->spec.cluster_ips.len > 1)
        plan_family(&p, service->spec.cluster_ips.items[1]);
    if (p.plan.frontends)
        free(TAKE(p.plan.frontends, arena_copy(arena, p.plan.frontends, p.plan.len * sizeof(*p.plan.frontends))));
    return p.plan;
}
