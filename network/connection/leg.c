/* SPDX-License-Identifier: Apache-2.0 */
/* leg.c - follows a connection from its client to one server: egress, path and ingress. */
#include "base/mem.h"
#include "base/str.h"
#include "network/lookup.h"
#include "trace.h"

#define NOTHING_IN_CLEAR ", and encryption lets nothing pass in clear"

enum { KEY_COLUMNS = 10 };

void report_line(struct buf *out, int indent, const char *key, const char *fmt, ...)
{
    const int padding = KEY_COLUMNS - (int)strlen(key) - 1;
    va_list ap;

    buf_printf(out, "%*s%s%c%*s", indent, "", key, key[0] ? ':' : ' ', padding, "");
    va_start(ap, fmt);
    buf_vprintf(out, fmt, ap);
    va_end(ap);
    buf_putc(out, '\n');
}

/* ---- Policies ---- */

static const char *const direction_keys[] = { [RT_INGRESS] = "ingress", [RT_EGRESS] = "egress" };

static void put_denial_reason(const struct leg *leg, enum rt_policy_direction direction,
                              const struct policy_reason *reason, struct buf *out)
{
    const char *field = direction_keys[direction];
    const char *peer = direction == RT_INGRESS ? "client" : "server";

    if (reason->match.has_peer)
        report_line(out, leg->indent, "", "policy %s: %s[%zu] allows this %s, but not the port", reason->policy, field,
                    reason->rule_index, peer);
    else if (reason->match.has_port)
        report_line(out, leg->indent, "", "policy %s: %s[%zu] allows this port, but not the %s", reason->policy, field,
                    reason->rule_index, peer);
    else
        report_line(out, leg->indent, "", "policy %s: no rule allows this %s or this port", reason->policy, peer);
}

static enum outcome put_decision(const struct leg *leg, enum rt_policy_direction direction,
                                 const struct policy_decision *d, struct buf *out)
{
    const struct host *pod = direction == RT_INGRESS ? leg->server : leg->client;
    const char *key = direction_keys[direction];

    switch (d->verdict) {
    case POLICY_NOT_ISOLATED:
        report_line(out, leg->indent, key, "allowed: no policy isolates %s", pod->name);
        return OUTCOME_ALLOWED;
    case POLICY_ALLOWED:
        report_line(out, leg->indent, key, "allowed by %s[%zu] of policy %s", key, d->reasons[0].rule_index,
                    d->reasons[0].policy);
        return OUTCOME_ALLOWED;
    case POLICY_DENIED:
        report_line(out, leg->indent, key, "dropped: %s is isolated, and no rule allows the connection", pod->name);
        for (size_t i = 0; i < d->reasons_len; i++)
            put_denial_reason(leg, direction, &d->reasons[i], out);
        if (d->omitted_reasons)
            report_line(out, leg->indent, "", "and %zu more policies", d->omitted_reasons);
        if (d->warning)
            report_line(out, leg->indent, "", "%s", d->warning);
        return OUTCOME_DROPPED;
    case POLICY_UNKNOWN:
        break;
    }
    report_line(out, leg->indent, key, "unknown: %s", d->warning);
    return OUTCOME_UNKNOWN;
}

static enum outcome put_remedy(const struct leg *leg, enum rt_policy_direction direction,
                               const struct policy_decision *d, struct buf *out)
{
    const struct host *local = direction == RT_INGRESS ? leg->client : leg->server;

    if (d->is_taken_for_placeholder)
        report_line(out, leg->indent, "", "dropped all the same: Cilium takes %s for its placeholder", local->name);
    else
        report_line(out, leg->indent, "", "dropped all the same: other nodes take %s for the outer pod", local->name);
    report_line(out, leg->indent, "",
                "Virtual nodes check the real pod, so it is safe to add this with kubectl apply:");
    report_line(out, leg->indent, "", "%s", d->remedy);
    return OUTCOME_DROPPED;
}

static enum outcome trace_policies(struct tracer *t, const struct leg *leg, enum rt_policy_direction direction,
                                   const struct rt_policy_flow *flow, struct buf *out)
{
    const struct host *pod = direction == RT_INGRESS ? leg->server : leg->client;
    const struct policy_decision decision = policy_inquiry_decide(t->policies, direction, flow);
    const enum outcome outcome = put_decision(leg, direction, &decision, out);
    const char *node = str_or(pod->peer.node, "the pod's node");

    t->is_pending |= decision.is_pending;
    if (decision.remedy)
        return put_remedy(leg, direction, &decision, out);
    if (pod->kind == HOST_LOCAL_POD || decision.verdict == POLICY_NOT_ISOLATED)
        return outcome;
    if (!t->routes && (leg->client->kind == HOST_LOCAL_POD || leg->server->kind == HOST_LOCAL_POD))
        return outcome; /* A virtual node enforces the policies of both ends. */
    if (outcome == OUTCOME_UNKNOWN)
        report_line(out, leg->indent, "", "Run this command on %s, which enforces that pod's policies.", node);
    else
        report_line(out, leg->indent, "", "This is what %s should enforce. Its actual rules are not known here.", node);
    return outcome;
}

static bool hosts_share_node(const struct host *a, const struct host *b)
{
    if (host_is_on_this_node(a))
        return host_is_on_this_node(b);
    return a->peer.node && str_eq(a->peer.node, b->peer.node);
}

/* The server's node checks the address with which the packets arrive. */
static enum outcome trace_ingress(struct tracer *t, const struct leg *leg, const struct ip_address *source,
                                  struct buf *out)
{
    const bool is_from_node = leg->client->kind == HOST_THIS_NODE || leg->client->kind == HOST_OTHER_NODE;
    struct rt_policy_flow flow = leg->flow;

    if (is_from_node && hosts_share_node(leg->client, leg->server) && !(leg->masquerades && leg->server->peer.node)) {
        report_line(out, leg->indent, "ingress", "allowed: a pod's own node can always reach it");
        return OUTCOME_ALLOWED;
    }
    flow.client = *source;
    return trace_policies(t, leg, RT_INGRESS, &flow, out);
}

/* ---- The path ---- */

static enum outcome put_peer_path(const struct leg *leg, const char *preposition, const struct routes_peer *peer,
                                  struct buf *out)
{
    static const enum outcome outcomes[] = { [ROUTES_REACHES] = OUTCOME_ALLOWED,
                                             [ROUTES_UNKNOWN] = OUTCOME_UNKNOWN,
                                             [ROUTES_LOSES_LARGE] = OUTCOME_DEGRADED,
                                             [ROUTES_UNREACHABLE] = OUTCOME_UNREACHABLE,
                                             [ROUTES_LACKS_TUNNEL] = OUTCOME_UNREACHABLE };
    const enum outcome outcome = outcomes[peer->reach];

    if (!peer->node) {
        report_line(out, leg->indent, "path", "unknown: the pod's address is in the pod CIDR of no Node");
        return OUTCOME_UNKNOWN;
    }
    if (outcome == OUTCOME_ALLOWED) {
        report_line(out, leg->indent, "path", "%s %s node %s: %s", peer->route, preposition, peer->node, peer->state);
        return outcome;
    }
    report_line(out, leg->indent, "path", "%s: %s %s node %s%s", connection_outcome_names[outcome], peer->route,
                preposition, peer->node, peer->reach == ROUTES_LACKS_TUNNEL ? NOTHING_IN_CLEAR : "");
    report_line(out, leg->indent, "", "%s", peer->state);
    return outcome;
}

static bool port_may_be_translated(struct tracer *t, const struct rt_policy_flow *flow)
{
    if (tracer_find_node_port(t, flow))
        return true;
    return policy_inquiry_may_be_host_port(t->policies, connection_protocol_names[flow->protocol], flow->server.port);
}

/* The server is another node, which may change the destination. */
static bool server_may_translate(struct tracer *t, const struct leg *leg)
{
    return leg->server->kind == HOST_OTHER_NODE && port_may_be_translated(t, &leg->flow);
}

static enum outcome trace_path_to_other_node(struct tracer *t, const struct leg *leg, struct buf *out)
{
    const char *service = tracer_find_node_port(t, &leg->flow);

    if (!server_may_translate(t, leg)) {
        report_line(out, leg->indent, "path", "to %s itself", leg->server->name);
        return OUTCOME_ALLOWED;
    }
    if (service)
        report_line(out, leg->indent, "path", "unknown: it leads to the node port of Service %s on %s", service,
                    leg->server->name);
    else
        report_line(out, leg->indent, "path", "unknown: it may lead to a pod's host port on %s", leg->server->name);
    report_line(out, leg->indent, "", "Run this command there, with the address that it sees as the client.");
    return OUTCOME_UNKNOWN;
}

static bool leg_is_masqueraded(const struct tracer *t, const struct leg *leg)
{
    if (leg->masquerades)
        return true;
    if (leg->client->kind != HOST_LOCAL_POD)
        return leg->server->kind == HOST_REMOTE_POD && leg->server->peer.is_tunneled;
    if (routes_view_masquerades_for(t->routes, &leg->flow.server.address))
        return true;
    return rt_network_masquerades(t->opts->network, &leg->flow.client, &leg->flow.server.address);
}

/* The guard of the cluster's range does not apply to the node's own connections. */
static bool leg_would_leave_in_clear(const struct tracer *t, const struct leg *leg)
{
    if (leg->client->kind != HOST_LOCAL_POD && !leg->is_translated)
        return false;
    return !leg->server->peer.is_in_pod_cidr && routes_view_guards_server(t->routes, &leg->flow.server.address);
}

static enum outcome trace_outgoing_path(struct tracer *t, const struct leg *leg, struct ip_address *source,
                                        struct buf *out)
{
    const struct ip_address node_address = node_source_address(&leg->flow.server.address);
    enum outcome outcome = OUTCOME_ALLOWED;

    if (leg->server->peer.is_in_pod_cidr && leg->server->peer.reach >= ROUTES_UNREACHABLE)
        return put_peer_path(leg, "to", &leg->server->peer, out);
    if (leg_would_leave_in_clear(t, leg)) {
        report_line(out, leg->indent, "path", "dropped: with encryption, the range of pods is reached only by tunnels");
        report_line(out, leg->indent, "", "If no pod can have this address, set network.wireguard.clusterCIDRs.");
        return OUTCOME_DROPPED;
    }
    if (leg->server->kind == HOST_REMOTE_POD || leg->server->peer.is_in_pod_cidr)
        outcome = put_peer_path(leg, "to", &leg->server->peer, out);
    else if (leg->server->kind == HOST_OTHER_NODE)
        outcome = trace_path_to_other_node(t, leg, out);
    else
        report_line(out, leg->indent, "path", "out of the cluster, where this node cannot follow it");
    if (leg_is_masqueraded(t, leg) && ip_address_compare(source, &node_address) != 0) {
        *source = node_address;
        report_line(out, leg->indent, "", "It is masqueraded, so the server sees the client as %s.",
                    IP_ADDRESS_TEXT(source));
    }
    return outcome;
}

static enum outcome trace_incoming_path(const struct tracer *t, const struct leg *leg, struct ip_address *source,
                                        struct buf *out)
{
    const struct host *client = leg->client;
    const bool is_to_pod = leg->server->kind == HOST_LOCAL_POD;
    const bool is_to_pod_address = is_to_pod && !leg->is_translated;

    if (client->kind == HOST_REMOTE_POD && is_to_pod)
        return put_peer_path(leg, "from", &client->peer, out);
    if (client->kind == HOST_OTHER_NODE && is_to_pod_address) {
        const enum outcome outcome = put_peer_path(leg, "from", &client->peer, out);

        if (client->peer.is_tunneled) {
            *source = client->peer.tunnel_address;
            report_line(out, leg->indent, "", "It comes through the tunnel, so the server sees the client as %s.",
                        IP_ADDRESS_TEXT(source));
        }
        return outcome;
    }
    if (is_to_pod_address && routes_view_guards_client(t->routes, &client->address)) {
        report_line(out, leg->indent, "path", "dropped: with encryption, a pod's address is reached only by tunnels");
        report_line(out, leg->indent, "", "Use a Service, or add the client to network.bridge.nonMasqueradeCIDRs.");
        return OUTCOME_DROPPED;
    }
    if (client->peer.node)
        report_line(out, leg->indent, "path", "from node %s", client->peer.node);
    else
        report_line(out, leg->indent, "path", "from outside the cluster, provided that it is routed to this node");
    return OUTCOME_ALLOWED;
}

static enum outcome trace_path_elsewhere(struct tracer *t, const struct leg *leg, struct buf *out)
{
    const char *node = leg->client->peer.node ? leg->client->peer.node : leg->server->peer.node;

    if (leg->server->kind == HOST_OTHER_NODE)
        return trace_path_to_other_node(t, leg, out);
    if (hosts_share_node(leg->client, leg->server)) {
        report_line(out, leg->indent, "path", "within node %s", node);
        return OUTCOME_ALLOWED;
    }
    report_line(out, leg->indent, "path", "unknown: it does not pass this node");
    if (node)
        report_line(out, leg->indent, "", "Run this command on %s.", node);
    return OUTCOME_UNKNOWN;
}

/* A virtual node checks a connection before it changes the source. */
static enum outcome trace_path_through_host(struct tracer *t, const struct leg *leg, struct buf *out)
{
    const bool is_to_private_bridge = rt_network_is_pod_address(t->opts->network, &leg->flow.server.address);

    if (leg->server->kind == HOST_OUTSIDE && port_may_be_translated(t, &leg->flow)) {
        report_line(out, leg->indent, "path", "unknown: it may lead to a node port or a host port");
        report_line(out, leg->indent, "", "Name the Service or the pod behind it.");
        return OUTCOME_UNKNOWN;
    }
    if (is_to_private_bridge && !leg->is_translated) {
        report_line(out, leg->indent, "path", "unreachable: other nodes have no route to the private bridge");
        return OUTCOME_UNREACHABLE;
    }
    report_line(out, leg->indent, "path", "through the network of the host, where this node cannot follow it");
    return OUTCOME_ALLOWED;
}

static bool leg_leaves_this_node(const struct leg *leg)
{
    return !host_is_on_this_node(leg->server) && (host_is_on_this_node(leg->client) || leg->masquerades);
}

/* With encryption, the pod CIDR of a node without a tunnel has a route of the type "unreachable". */
static enum outcome put_missing_route(const struct leg *leg, struct buf *out)
{
    const struct routes_peer *peer = &leg->server->peer;

    if (!peer->is_in_pod_cidr) {
        report_line(out, leg->indent, "path", "unreachable: this node has no route to the server");
        return OUTCOME_UNREACHABLE;
    }
    report_line(out, leg->indent, "path", "unreachable: no route to node %s%s", peer->node,
                peer->reach == ROUTES_LACKS_TUNNEL ? NOTHING_IN_CLEAR : "");
    report_line(out, leg->indent, "", "%s", peer->state);
    return OUTCOME_UNREACHABLE;
}

static bool leg_targets_tunnel(const struct tracer *t, const struct leg *leg)
{
    if (leg->client->kind != HOST_LOCAL_POD || leg->server->kind == HOST_LOCAL_POD)
        return false;
    return leg->flow.protocol == RT_UDP && rt_network_is_tunnel_port(t->opts->network, leg->flow.server.port);
}

/* *source becomes the client's address as another node sees it. */
static enum outcome trace_path(struct tracer *t, const struct leg *leg, struct ip_address *source, struct buf *out)
{
    const bool starts_here = host_is_on_this_node(leg->client);
    const bool ends_here = host_is_on_this_node(leg->server);

    if (leg->server->kind == HOST_UNASSIGNED) {
        report_line(out, leg->indent, "path", "unreachable: no pod of node %s has this address",
                    str_or(leg->server->peer.node, t->opts->node_name));
        return OUTCOME_UNREACHABLE;
    }
    if (leg_targets_tunnel(t, leg)) {
        report_line(out, leg->indent, "path", "dropped: pods cannot send to the tunnel's UDP port beyond the bridge");
        return OUTCOME_DROPPED;
    }
    if (starts_here && ends_here) {
        report_line(out, leg->indent, "path", "within this node");
        return OUTCOME_ALLOWED;
    }
    if (!t->routes && (ends_here || leg_leaves_this_node(leg)))
        return trace_path_through_host(t, leg, out);
    if (ends_here)
        return trace_incoming_path(t, leg, source, out);
    if (leg_leaves_this_node(leg))
        return trace_outgoing_path(t, leg, source, out);
    return trace_path_elsewhere(t, leg, out);
}

/* ---- A leg ---- */

static enum outcome worse_outcome(enum outcome a, enum outcome b)
{
    return a > b ? a : b;
}

enum outcome leg_trace(struct tracer *t, const struct leg *leg, struct buf *out)
{
    struct ip_address source = leg->flow.client;
    enum outcome outcome = OUTCOME_ALLOWED;

    if (host_is_pod(leg->client) && ip_address_compare(&source, &leg->flow.server.address) == 0) {
        report_line(out, leg->indent, "path", "back to the client: a pod can always reach itself");
        return OUTCOME_ALLOWED;
    }
    /* The kernel looks for a route before it checks any policy. */
    if (leg_leaves_this_node(leg) && !node_source_address(&leg->flow.server.address).len)
        return put_missing_route(leg, out);
    /* The client's own node checks its egress only after it has changed the destination. */
    if (hosts_share_node(leg->client, leg->server) && server_may_translate(t, leg))
        return trace_path_to_other_node(t, leg, out);
    if (host_is_pod(leg->client))
        outcome = trace_policies(t, leg, RT_EGRESS, &leg->flow, out);
    outcome = worse_outcome(outcome, trace_path(t, leg, &source, out));
    if (host_is_pod(leg->server))
        outcome = worse_outcome(outcome, trace_ingress(t, leg, &source, out));
    return outcome;
}
