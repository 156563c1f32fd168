/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - kube-proxy's choice of endpoints. A Service leads to its ready endpoints, narrowed by their topology hints.
 * If none is ready, it leads to those that still serve while they terminate. Each IP family is served by itself.
 */
#include "plan.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "endpoints.h"

/* A frontend changes in one transaction, for which the kernel needs up to two pages per endpoint. */
#define LIMIT_FRONTEND_ENDPOINTS 16384

#define LIMIT_SERVICE_FRONTENDS     40000
#define LIMIT_SERVICE_ELEMENTS      1000000
#define LIMIT_SERVICE_SOURCE_RULES  10000
#define LIMIT_SERVICE_AFFINITY_SETS 4000

const struct proxy_cost proxy_service_max = { { [COST_FRONTENDS] = LIMIT_SERVICE_FRONTENDS,
                                                [COST_ELEMENTS] = LIMIT_SERVICE_ELEMENTS,
                                                [COST_SOURCE_RULES] = LIMIT_SERVICE_SOURCE_RULES,
                                                [COST_AFFINITY_SETS] = LIMIT_SERVICE_AFFINITY_SETS } };

enum { AFFINITY_DEFAULT_S = 10800, WORK_PER_FRONTEND = 16 };

struct sources {
    struct cidr *items;
    size_t len;
};

struct planner {
    bool is_left_to_host;
    const struct k8s_service_brief *service;
    const struct proxy_slices *slices;
    const struct proxy_node *node;
    const struct proxy_cost *budget;
    struct arena *arena;
    struct proxy_plan plan;
    size_t cap;
    /* of the current family */
    struct ip_address cluster_ip;
    struct proxy_addresses externals, balancers;
    struct sources sources;
};

/* ---- the budget ---- */

size_t proxy_cost_work(const struct proxy_cost *cost)
{
    return cost->of[COST_FRONTENDS] * WORK_PER_FRONTEND + cost->of[COST_ELEMENTS];
}

static size_t budget_left(const struct planner *p, enum proxy_cost_kind kind)
{
    return p->budget->of[kind] - p->plan.cost.of[kind];
}

static void omit_for_budget(struct planner *p, enum proxy_cost_kind kind, enum proxy_omission omission)
{
    p->plan.omitted |= omission;
    p->plan.is_starved |= p->budget->of[kind] < proxy_service_max.of[kind];
}

/* Returns false, and notes the omission, if the amount does not fit. */
static bool spend(struct planner *p, enum proxy_cost_kind kind, size_t amount, enum proxy_omission omission)
{
    if (amount > budget_left(p, kind)) {
        omit_for_budget(p, kind, omission);
        return false;
    }
    p->plan.cost.of[kind] += amount;
    return true;
}

static bool plan_is_full(const struct planner *p)
{
    return p->plan.omitted & OMITTED_PORTS;
}

/* ---- endpoints ---- */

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
    const size_t ready = count_with(all, ENDPOINT_READY);

    if (!ready)
        return ENDPOINT_SERVING | ENDPOINT_TERMINATING;
    if (count_with(all, ENDPOINT_READY | ENDPOINT_HAS_NODE_HINTS) == ready &&
        count_with(all, ENDPOINT_READY | ENDPOINT_FOR_THIS_NODE))
        return ENDPOINT_READY | ENDPOINT_FOR_THIS_NODE;
    if (count_with(all, ENDPOINT_READY | ENDPOINT_HAS_ZONE_HINTS) == ready &&
        count_with(all, ENDPOINT_READY | ENDPOINT_FOR_THIS_ZONE))
        return ENDPOINT_READY | ENDPOINT_FOR_THIS_ZONE;
    return ENDPOINT_READY;
}

static unsigned local_criteria(const struct candidates *all)
{
    if (count_with(all, ENDPOINT_LOCAL | ENDPOINT_READY))
        return ENDPOINT_LOCAL | ENDPOINT_READY;
    return ENDPOINT_LOCAL | ENDPOINT_SERVING | ENDPOINT_TERMINATING;
}

/* Of too many endpoints, each node takes another part. */
static struct rt_endpoints select_targets(struct planner *p, const struct candidates *all, unsigned flags)
{
    const struct rt_endpoints selected = select_with(all, flags, p->arena);

    if (selected.len <= LIMIT_FRONTEND_ENDPOINTS)
        return selected;
    const size_t first = str_hash(p->node->name, strlen(p->node->name)) % (selected.len - LIMIT_FRONTEND_ENDPOINTS + 1);

    p->plan.omitted |= OMITTED_ENDPOINTS;
    return (struct rt_endpoints){ selected.items + first, LIMIT_FRONTEND_ENDPOINTS };
}

/* ---- addresses ---- */

/* Ignores an address of the other family, and 0.0.0.0 and ::. */
static void add_external_address(const struct planner *p, struct proxy_addresses *to, const char *text)
{
    const struct ip_address address = ip_address_parse(text);
    const struct ip_address any = { .len = address.len };

    if (address.len == p->cluster_ip.len && ip_address_compare(&address, &any) != 0)
        to->items[to->len++] = address;
}

static struct proxy_addresses find_externals(const struct planner *p)
{
    const struct k8s_service_spec *spec = &p->service->spec;
    struct proxy_addresses all = { .items = arena_alloc(p->arena, (spec->external_ips.len + 1) * sizeof(*all.items)) };

    for (size_t i = 0; i < spec->external_ips.len; i++)
        add_external_address(p, &all, spec->external_ips.items[i]);
    return all;
}

static struct proxy_addresses find_balancers(const struct planner *p)
{
    const struct k8s_load_balancer_status *status = &p->service->status.load_balancer;
    struct proxy_addresses all = { .items = arena_alloc(p->arena, (status->ingress.len + 1) * sizeof(*all.items)) };

    for (size_t i = 0; i < status->ingress.len; i++)
        if (!str_eq(status->ingress.items[i].ip_mode, "Proxy"))
            add_external_address(p, &all, status->ingress.items[i].ip);
    return all;
}

static bool contains_node(const struct cidr *range, const struct proxy_node *node)
{
    const struct ip_address *address = &node->ips[range->address_len == 16];

    return cidr_contains(range, address->bytes, address->len);
}

/* If the node is allowed, so are the balancer's addresses: a node that has one of them uses it as its source. */
static struct sources find_sources(const struct planner *p)
{
    const struct k8s_service_spec *spec = &p->service->spec;
    const size_t capacity = spec->load_balancer_source_ranges.len + p->balancers.len + 1;
    struct sources s = { .items = arena_alloc(p->arena, capacity * sizeof(*s.items)) };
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
    for (size_t i = 0; allows_node && i < p->balancers.len; i++) {
        const struct ip_address *address = &p->balancers.items[i];

        s.items[s.len] = (struct cidr){ .address_len = address->len, .prefix_len = 8U * address->len };
        memcpy(s.items[s.len++].address, address->bytes, address->len);
    }
    return s;
}

/* A balancer whose source check does not fit is closed, not open. */
static void plan_addresses(struct planner *p)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    p->externals = find_externals(p);
    p->balancers = find_balancers(p);
    p->sources = p->balancers.len ? find_sources(p) : (struct sources){ .len = 0 };
    p->plan.work +=
        spec->external_ips.len + spec->load_balancer_source_ranges.len + p->service->status.load_balancer.ingress.len;
    if (!spend(p, COST_SOURCE_RULES, p->sources.len, OMITTED_BALANCERS))
        p->balancers.len = 0;
}

/* ---- frontends ---- */

static void append_frontend(struct planner *p, const struct rt_frontend *f)
{
    if (plan_is_full(p) || !spend(p, COST_FRONTENDS, 1, OMITTED_PORTS))
        return;
    if (!spend(p, COST_ELEMENTS, f->cluster.len + f->local.len + f->serving.len + f->sources_len, OMITTED_PORTS))
        return;
    p->plan.frontends = xgrow(p->plan.frontends, &p->cap, p->plan.len + 1, sizeof(*f));
    p->plan.frontends[p->plan.len++] = *f;
}

static void add_frontend(struct planner *p, struct rt_frontend f, enum rt_frontend_kind kind, struct ip_address address,
                         int32_t port)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    f.kind = kind;
    f.at = (struct ip_endpoint){ address, (uint16_t)port };
    f.local_policy =
        str_eq(kind == RT_FRONTEND_CLUSTER_IP ? spec->internal_traffic_policy : spec->external_traffic_policy, "Local");
    f.local.len = f.local_policy ? f.local.len : 0;
    append_frontend(p, &f);
}

/* ---- the node ports of other nodes ---- */

static int compare_by_node(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    const int r = strcmp(str_or(x->node_name, ""), str_or(y->node_name, ""));

    return r ? r : ip_endpoint_compare(&x->at, &y->at);
}

static void plan_port_of_node(struct planner *p, struct rt_frontend f, const struct candidates *on_node)
{
    const char *node_name = str_or(on_node->items[0].node_name, "");
    const struct proxy_addresses *addresses = map_get(p->node->other_nodes, node_name);
    const bool has_ready = count_with(on_node, ENDPOINT_READY);

    if (!addresses || str_eq(node_name, p->node->name))
        return;
    f.cluster = select_targets(p, on_node, has_ready ? ENDPOINT_READY : ENDPOINT_SERVING | ENDPOINT_TERMINATING);
    if (f.protocol == RT_UDP)
        f.serving = select_with(on_node, ENDPOINT_SERVING, p->arena);
    for (size_t i = 0; f.cluster.len && i < addresses->len; i++) {
        f.at.address = addresses->items[i];
        if (f.at.address.len == p->cluster_ip.len)
            append_frontend(p, &f);
    }
}

/* With the policy Local, another node would lead a virtual node's pod to a server whose NetworkPolicies nobody has
 * checked with the pod's real identity. With Cluster, it masquerades the pod, as it does any other. */
static void plan_other_nodes(struct planner *p, const struct rt_frontend *model, int32_t node_port,
                             const struct candidates *all)
{
    const struct rt_frontend f = { .kind = RT_FRONTEND_EXTERNAL_IP,
                                   .protocol = model->protocol,
                                   .at.port = (uint16_t)node_port,
                                   .affinity_s = model->affinity_s,
                                   .affinity_by_hash = true };

    if (!all->len)
        return;
    struct candidate *sorted = arena_copy(p->arena, all->items, all->len * sizeof(*sorted));
    struct candidates on_node = { sorted, 0 };

    qsort(sorted, all->len, sizeof(*sorted), compare_by_node);
    for (size_t i = 0; i < all->len && !plan_is_full(p); i++) {
        on_node.len++;
        if (i + 1 < all->len && str_eq(sorted[i].node_name, sorted[i + 1].node_name))
            continue;
        plan_port_of_node(p, f, &on_node);
        on_node = (struct candidates){ sorted + i + 1, 0 };
    }
}

/* ---- ports ---- */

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

static size_t count_affinity_sets(struct rt_endpoints to)
{
    return to.len <= LIMIT_AFFINITY_ENDPOINTS ? to.len : 0;
}

static enum rt_protocol service_port_protocol(const struct k8s_service_port *port)
{
    if (str_eq(port->protocol, "UDP"))
        return RT_UDP;
    return str_eq(port->protocol, "SCTP") ? RT_SCTP : RT_TCP;
}

static void plan_port(struct planner *p, const struct k8s_service_port *port, const struct candidates *all)
{
    const struct k8s_service_spec *spec = &p->service->spec;
    struct rt_frontend f = { .protocol = service_port_protocol(port),
                             .cluster = select_targets(p, all, cluster_criteria(all)) };

    if (str_eq(spec->internal_traffic_policy, "Local") || str_eq(spec->external_traffic_policy, "Local"))
        f.local = select_targets(p, all, local_criteria(all));
    if (f.protocol == RT_UDP)
        f.serving = select_with(all, ENDPOINT_SERVING, p->arena);
    if (str_eq(spec->session_affinity, "ClientIP")) {
        const size_t sets = count_affinity_sets(f.cluster) + count_affinity_sets(f.local);

        set_affinity(p->service, port, &f);
        f.affinity_by_hash = !spend(p, COST_AFFINITY_SETS, sets, OMITTED_AFFINITY);
    }

    add_frontend(p, f, RT_FRONTEND_CLUSTER_IP, p->cluster_ip, port->port);
    if (is_port_number(port->node_port))
        add_frontend(p, f, RT_FRONTEND_NODE_PORT, (struct ip_address){ .len = p->cluster_ip.len }, port->node_port);
    if (is_port_number(port->node_port) && p->node->other_nodes && str_eq(spec->external_traffic_policy, "Local"))
        plan_other_nodes(p, &f, port->node_port, all);
    for (size_t i = 0; i < p->externals.len && !plan_is_full(p); i++)
        add_frontend(p, f, RT_FRONTEND_EXTERNAL_IP, p->externals.items[i], port->port);
    f.sources = p->sources.items;
    f.sources_len = p->sources.len;
    for (size_t i = 0; i < p->balancers.len && !plan_is_full(p); i++)
        add_frontend(p, f, RT_FRONTEND_LOAD_BALANCER, p->balancers.items[i], port->port);
}

/* A dual-stack pod is an endpoint of both families, and counts once. */
static void plan_health(struct planner *p, size_t ready_local)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    p->plan.load_balancer = str_eq(spec->type, "LoadBalancer");
    if (!p->plan.load_balancer || !str_eq(spec->external_traffic_policy, "Local") ||
        !is_port_number(spec->health_check_node_port))
        return;
    p->plan.health_port = (uint16_t)spec->health_check_node_port;
    if (ready_local > p->plan.healthy_local)
        p->plan.healthy_local = ready_local;
}

static void plan_family(struct planner *p, const char *cluster_ip)
{
    const struct k8s_service_spec *spec = &p->service->spec;

    p->cluster_ip = ip_address_parse(cluster_ip);
    if (!p->cluster_ip.len || plan_is_full(p))
        return;
    if (p->is_left_to_host) {
        const struct rt_frontend untranslated = { .protocol = RT_TCP, .is_left_to_host = true };

        add_frontend(p, untranslated, RT_FRONTEND_CLUSTER_IP, p->cluster_ip, 0);
        return;
    }
    const struct endpoints_query query = { .spec = spec,
                                           .slices = p->slices,
                                           .node = p->node,
                                           .address_len = p->cluster_ip.len,
                                           .candidates_max = budget_left(p, COST_ELEMENTS) };
    const struct service_endpoints endpoints = service_endpoints_find(&query, p->arena);

    p->plan.work += endpoints.work;
    if (endpoints.is_partial)
        p->plan.omitted |= OMITTED_ENDPOINTS;
    plan_addresses(p);
    for (size_t i = 0; i < endpoints.ports_len && !plan_is_full(p); i++)
        if (is_port_number(spec->ports.items[i].port))
            plan_port(p, &spec->ports.items[i], &endpoints.of_port[i]);
    if (endpoints.ports_len < spec->ports.len)
        omit_for_budget(p, COST_ELEMENTS, OMITTED_PORTS);
    /* This refuses the other ports. It comes last, so that it is never in force before the Service's own. */
    add_frontend(p, (struct rt_frontend){ .protocol = RT_TCP }, RT_FRONTEND_CLUSTER_IP, p->cluster_ip, 0);
    plan_health(p, endpoints.ready_local);
}

/* Cilium gives the Services of its Ingresses and Gateways this endpoint, and sends their packets to its own proxy. */
static bool has_only_dummy_endpoint(const struct proxy_slices *slices)
{
    if (!slices || slices->len != 1 || slices->items[0]->endpoints.len != 1)
        return false;
    const struct k8s_endpoint_brief *endpoint = &slices->items[0]->endpoints.items[0];

    return endpoint->addresses.len == 1 && str_eq(endpoint->addresses.items[0], "192.192.192.192");
}

static bool slices_have_endpoints(const struct proxy_slices *slices)
{
    for (size_t i = 0; slices && i < slices->len; i++)
        if (slices->items[i]->endpoints.len)
            return true;
    return false;
}

struct proxy_plan proxy_plan(const struct k8s_service_brief *service, const struct proxy_slices *slices,
                             const struct proxy_node *node, const struct proxy_cost *budget, struct arena *arena)
{
    struct planner p = { .service = service, .slices = slices, .node = node, .budget = budget, .arena = arena };

    if (!service || str_eq(service->spec.type, "ExternalName"))
        return p.plan;
    const bool has_other_proxy = service->metadata.labels.proxy_name;

    if (has_other_proxy && !node->is_virtual)
        return p.plan;
    /* A virtual node must know the pod behind a Service, to check its NetworkPolicies. */
    const bool has_hidden_servers = (has_other_proxy && !slices_have_endpoints(slices)) ||
                                    has_only_dummy_endpoint(slices);

    p.is_left_to_host = node->is_virtual && has_hidden_servers;
    plan_family(&p, service->spec.cluster_ip);
    if (service->spec.cluster_ips.len > 1)
        plan_family(&p, service->spec.cluster_ips.items[1]);
    if (p.plan.frontends)
        free(TAKE(p.plan.frontends, arena_copy(arena, p.plan.frontends, p.plan.len * sizeof(*p.plan.frontends))));
    p.plan.work += proxy_cost_work(&p.plan.cost);
    return p.plan;
}
