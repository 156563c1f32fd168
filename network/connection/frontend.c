/* SPDX-License-Identifier: Apache-2.0 */
/*
 * frontend.c - follows a connection's first packet through the tables of Services and host ports.
 *
 * The order is that of services/rules.c and bridge/rules.c in network: a Service with endpoints, a host
 * port, a Service without endpoints, and an unallocated cluster IP.
 */
#include "base/mem.h"
#include "base/str.h"
#include "k8s/service_cidr.h"
#include "k8s/watch.h"
#include "network/lookup.h"
#include "network/services.h"
#include "trace.h"

/* ---- Lookups ---- */

static struct rt_service_claim find_claim(const struct tracer *t, enum rt_frontend_kind kind, enum rt_protocol protocol,
                                          struct ip_endpoint at)
{
    return rt_services_find(t->proxy.rules, &(struct rt_frontend){ .kind = kind, .protocol = protocol, .at = at });
}

static struct rt_service_claim find_node_port_claim(const struct tracer *t, const struct rt_policy_flow *flow)
{
    const struct ip_endpoint at = { { .len = flow->server.address.len }, flow->server.port };

    return find_claim(t, RT_FRONTEND_NODE_PORT, flow->protocol, at);
}

const char *tracer_find_node_port(const struct tracer *t, const struct rt_policy_flow *flow)
{
    return find_node_port_claim(t, flow).owner;
}

static bool claim_has_endpoints(const struct rt_service_claim *claim)
{
    return claim->frontend && (claim->frontend->cluster.len || claim->frontend->local.len);
}

/* Returns the first claim with endpoints, or else the first at all. */
static struct rt_service_claim find_service_claim(struct tracer *t, const struct rt_policy_flow *flow)
{
    const struct ip_endpoint other_ports = { .address = flow->server.address };
    struct rt_service_claim claims[3] = { find_claim(t, RT_FRONTEND_CLUSTER_IP, flow->protocol, flow->server) };
    struct rt_service_claim first = { .frontend = NULL };

    if (tracer_is_node_address(t, &flow->server.address))
        claims[1] = find_node_port_claim(t, flow);
    claims[2] = find_claim(t, RT_FRONTEND_CLUSTER_IP, flow->protocol, other_ports);
    for (size_t i = 0; i < ARRAY_LEN(claims); i++) {
        t->is_pending |= claims[i].is_pending;
        if (claim_has_endpoints(&claims[i]))
            return claims[i];
        if (!first.frontend)
            first = claims[i];
    }
    return first;
}

static bool node_bypasses_services(const struct tracer *t, const struct rt_policy_flow *flow)
{
    const struct ip_endpoint other_ports = { .address = flow->server.address };
    const struct ip_endpoint any_address = { { .len = flow->server.address.len }, flow->server.port };

    if (find_claim(t, RT_FRONTEND_BYPASS, flow->protocol, flow->server).frontend)
        return true;
    if (find_claim(t, RT_FRONTEND_CLUSTER_IP, flow->protocol, other_ports).frontend)
        return false;
    return find_claim(t, RT_FRONTEND_BYPASS, flow->protocol, any_address).frontend != NULL;
}

static bool is_in_service_range(const struct tracer *t, const struct ip_address *address)
{
    struct k8s_object *object;
    struct cidr range;

    for (size_t position = 0; k8s_watch_next(t->proxy.ranges, &position, &object);) {
        const struct k8s_service_cidr *ranges = k8s_object_get(object);

        for (size_t i = 0; i < ranges->spec.cidrs.len; i++) {
            if (cidr_parse_network(ranges->spec.cidrs.items[i], &range) < 0)
                continue;
            if (cidr_contains(&range, address->bytes, address->len))
                return true;
        }
    }
    return false;
}

static bool frontend_admits_source(const struct rt_frontend *f, const struct ip_address *client)
{
    for (size_t i = 0; i < f->sources_len; i++)
        if (cidr_contains(&f->sources[i], client->bytes, client->len))
            return true;
    return !f->sources_len;
}

/* ---- A Service ---- */

struct slice_summary {
    size_t unready;
    bool has_hints;
};

static struct slice_summary summarize_slices(struct tracer *t, const struct rt_service_claim *claim)
{
    const size_t namespace_len = strcspn(claim->owner, "/");
    const char *namespace_ = arena_strndup(t->arena, claim->owner, namespace_len);
    const struct service_slices slices = tracer_find_slices(t, namespace_, claim->owner + namespace_len + 1);
    const char *address_type = claim->frontend->at.address.len == 4 ? "IPv4" : "IPv6";
    struct slice_summary summary = { .unready = 0 };

    for (size_t s = 0; s < slices.len; s++) {
        const struct k8s_slice_brief *slice = slices.items[s];

        if (!str_eq(slice->address_type, address_type))
            continue;
        for (size_t i = 0; i < slice->endpoints.len; i++) {
            if (!endpoint_is_ready(&slice->endpoints.items[i]))
                summary.unready++;
            if (slice->endpoints.items[i].hints)
                summary.has_hints = true;
        }
    }
    return summary;
}

static struct translation translation_ends(enum outcome outcome, const char *description)
{
    return (struct translation){ .outcome = outcome, .description = description };
}

static struct translation translation_leads_to(struct tracer *t, const struct rt_frontend *f, struct rt_endpoints to,
                                               const char *reason)
{
    static const char *const kinds[] = { [RT_FRONTEND_CLUSTER_IP] = "cluster IP",
                                         [RT_FRONTEND_NODE_PORT] = "node port",
                                         [RT_FRONTEND_LOAD_BALANCER] = "load balancer address",
                                         [RT_FRONTEND_EXTERNAL_IP] = "external IP" };
    const char *plural = to.len == 1 ? "" : "s";
    const char *description =
        arena_printf(t->arena, "Its %s leads to %zu endpoint%s%s.", kinds[f->kind], to.len, plural, reason);

    return (struct translation){ .description = description, .endpoints = to.items, .endpoints_len = to.len };
}

/* A client's own node applies Services to its connections. With neither a traffic policy nor hints, all nodes agree. */
static struct translation translate_on_other_node(struct tracer *t, const struct host *client,
                                                  const struct rt_frontend *f, bool has_hints)
{
    const bool is_same_everywhere = f->kind == RT_FRONTEND_CLUSTER_IP && !f->local_policy && !has_hints;

    if (client->kind == HOST_REMOTE_POD && is_same_everywhere)
        return translation_leads_to(t, f, f->cluster, ", of which the client's node chooses one");
    return translation_ends(OUTCOME_UNKNOWN,
                            arena_printf(t->arena,
                                         "The client's node chooses the endpoint and the source address. Run this "
                                         "command on %s.",
                                         str_or(client->peer.node, "that node")));
}

static struct translation translate_on_this_node(struct tracer *t, const struct host *client,
                                                 const struct rt_frontend *f)
{
    const bool is_cluster_ip = f->kind == RT_FRONTEND_CLUSTER_IP;
    const bool stays_local = f->local_policy && (is_cluster_ip || !host_is_on_this_node(client));
    const struct rt_endpoints to = stays_local ? f->local : f->cluster;
    const char *field = is_cluster_ip ? "internalTrafficPolicy" : "externalTrafficPolicy";

    if (!to.len)
        return translation_ends(OUTCOME_DROPPED,
                                arena_printf(t->arena, "Its %s is Local, and this node has no endpoint.", field));
    const char *reason = stays_local ? arena_printf(t->arena, " on this node, because its %s is Local", field) : "";
    struct translation translation = translation_leads_to(t, f, to, reason);

    if (is_cluster_ip)
        translation.masquerades = client->kind != HOST_LOCAL_POD;
    else
        translation.masquerades = !f->local_policy || client->kind == HOST_THIS_NODE;
    return translation;
}

/* For a pod of another node that connects to one of this node's own addresses. */
static struct translation translation_behind_masquerade(struct tracer *t, const struct host *client)
{
    return translation_ends(OUTCOME_UNKNOWN,
                            arena_printf(t->arena,
                                         "The client's node may masquerade the connection. Run this command on %s, "
                                         "and here with that node's address as the client.",
                                         str_or(client->peer.node, "that node")));
}

static struct translation translate_frontend(struct tracer *t, const struct host *client, const struct rt_frontend *f,
                                             bool has_hints)
{
    const bool has_own_node = client->kind == HOST_REMOTE_POD || client->kind == HOST_OTHER_NODE;
    const bool is_translated_elsewhere = has_own_node && f->kind != RT_FRONTEND_NODE_PORT;
    const bool has_endpoints = f->cluster.len || f->local.len;

    if (client->kind == HOST_REMOTE_POD && f->kind == RT_FRONTEND_NODE_PORT)
        return translation_behind_masquerade(t, client);
    if (is_translated_elsewhere && (has_endpoints || f->sources_len))
        return translate_on_other_node(t, client, f, has_hints);
    if (!frontend_admits_source(f, &client->address))
        return translation_ends(OUTCOME_DROPPED, "Its loadBalancerSourceRanges do not contain the client.");
    if (!f->at.port)
        return translation_ends(OUTCOME_REFUSED, "It has no such port.");
    if (!has_endpoints)
        return translation_ends(OUTCOME_REFUSED, "It has no ready endpoint for this port.");
    return translate_on_this_node(t, client, f);
}

static struct translation translate_service(struct tracer *t, const struct host *client,
                                            const struct rt_service_claim *claim)
{
    const struct slice_summary slices = summarize_slices(t, claim);
    struct translation translation = translate_frontend(t, client, claim->frontend, slices.has_hints);

    translation.label = arena_printf(t->arena, "Service %s", claim->owner);
    if (slices.unready && claim->frontend->at.port)
        translation.description = arena_printf(t->arena, "%s %zu %s not ready.", translation.description,
                                               slices.unready, slices.unready == 1 ? "is" : "are");
    return translation;
}

/* ---- A connection ---- */

static struct translation translate_host_port(struct tracer *t, const struct host *client,
                                              const struct ip_endpoint *pod)
{
    struct translation translation = { .description = "The host port leads to a pod.",
                                       .endpoints = arena_copy(t->arena, pod, sizeof(*pod)),
                                       .endpoints_len = 1 };

    if (client->kind == HOST_REMOTE_POD)
        translation = translation_behind_masquerade(t, client);
    translation.label = arena_printf(t->arena, "node %s", t->opts->node_name);
    return translation;
}

static struct translation translate_by_plan(struct tracer *t, const struct host *client,
                                            const struct rt_policy_flow *flow)
{
    const bool is_bypassed = client->kind == HOST_THIS_NODE && node_bypasses_services(t, flow);
    const bool is_to_node = tracer_is_node_address(t, &flow->server.address);
    struct rt_service_claim claim = { .frontend = NULL };
    struct ip_endpoint pod;

    if (!is_bypassed)
        claim = find_service_claim(t, flow);
    if (claim_has_endpoints(&claim))
        return translate_service(t, client, &claim);
    if (is_to_node && rt_network_find_host_port(t->opts->network, flow->protocol, &flow->server, &pod))
        return translate_host_port(t, client, &pod);
    if (claim.frontend)
        return translate_service(t, client, &claim);
    if (is_bypassed || is_to_node || !is_in_service_range(t, &flow->server.address))
        return (struct translation){ .label = NULL };
    return (struct translation){ .label = "an unallocated cluster IP",
                                 .description = "The address is in the range of Services, but none has it.",
                                 .outcome = OUTCOME_DROPPED };
}

struct translation translation_find(struct tracer *t, const struct host *client, const struct rt_policy_flow *flow)
{
    const struct translation planned = translate_by_plan(t, client, flow);
    struct translation unknown = { .label = str_or(planned.label, "an address that may be a Service's"),
                                   .outcome = OUTCOME_UNKNOWN };

    if (t->proxy.has_caught_up && !t->proxy.failure)
        return planned;
    if (!planned.label) {
        const struct host server = host_identify(t, &flow->server.address);

        if (host_is_pod(&server) || server.kind == HOST_UNASSIGNED)
            return planned;
    }
    if (t->proxy.failure)
        unknown.description = arena_printf(t->arena, "The rules of Services cannot be installed: %s", t->proxy.failure);
    else
        unknown.description = "This node has not read the Services yet. Any rules are those of an earlier agent.";
    return unknown;
}
