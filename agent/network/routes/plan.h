/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - decides how this node reaches the pods of each other node, and what it announces to them. Pure. */
#pragma once

#include "peer.h"

enum overlay_mode { OVERLAY_AUTO, OVERLAY_CROSS_SUBNET, OVERLAY_ALWAYS, OVERLAY_NEVER, OVERLAY_MODE_NR };

struct route_plan_input {
    const struct route_node *const *nodes; /* including this one, in any order */
    size_t nodes_len;
    const char *node_name;
    const struct rt_underlay *underlay;
    enum overlay_mode mode;
    uint16_t port;
    bool tunnel_failed[RT_ROUTE_FAMILY_NR];
    char *const *routed_cidrs; /* nonMasqueradeCIDRs, NULL-terminated; may be NULL */
    const struct ip_endpoint *api_servers;
    size_t api_servers_len;
};

enum route_problem {
    ROUTE_UNSUPPORTED_BACKEND,
    ROUTE_OTHER_BACKEND,
    ROUTE_INVALID_ANNOTATIONS,
    ROUTE_FOREIGN_LINK,
    ROUTE_MISSING_FAMILY,
    ROUTE_MISSING_ADDRESS,
    ROUTE_CIDR_CONFLICT,
    ROUTE_PEER_WITHOUT_TUNNEL,
    ROUTE_OFF_LINK, /* The network's routers may know the way, so this need not be a fault. */
    ROUTE_PROBLEM_NR,
};

struct route_plan {
    struct arena *arena; /* It holds the strings. The plan does not refer to its input. */
    struct rt_route *routes;
    size_t routes_len;
    struct cidr own[RT_ROUTE_FAMILY_NR]; /* this node's pod CIDRs */
    size_t own_len;
    struct cidr *unmasqueraded; /* the pod CIDRs of the nodes that have a route back */
    size_t unmasqueraded_len;
    bool needs_tunnel[RT_ROUTE_FAMILY_NR];
    struct rt_tunnel tunnels[RT_ROUTE_FAMILY_NR];
    const struct route_announcement *announcement; /* NULL: this node has no Node. */
    bool filters_bridged;                          /* for rt_network_filter_bridged() */
    bool joined_flannel;                           /* A node that runs flannel has a route back. */
    const char *problems[ROUTE_PROBLEM_NR];        /* a message about the first node that has each, or NULL */
};
struct route_plan route_plan(const struct route_plan_input *in);
void route_plan_done(struct route_plan *plan);
DEFINE_CLEANUP_DONE(struct route_plan, route_plan_done)
