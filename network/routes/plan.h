/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - decides how this node reaches the pods of each other node, and what it announces to them. Pure. */
#pragma once

#include "claim.h"
#include "encryption.h"
#include "fallback.h"
#include "peer.h"
#include "sample.h"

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
    struct claim_settings ranges;
    const struct fallback_change *fallback_changes;
    size_t fallback_changes_len;
    unsigned pod_mtu;        /* network.bridge.mtu */
    unsigned max_tunnel_mtu; /* 0: only the interface limits it. */
    struct encryption_settings encryption;
};

enum route_problem {
    ROUTE_UNSUPPORTED_BACKEND,
    ROUTE_OTHER_BACKEND,
    ROUTE_INVALID_ANNOTATIONS,
    ROUTE_FOREIGN_LINK,
    ROUTE_MISSING_FAMILY,
    ROUTE_MISSING_ADDRESS,
    ROUTE_CIDR_CONFLICT,
    ROUTE_OTHER_OWN_CIDR,
    ROUTE_PEER_WITHOUT_TUNNEL,
    ROUTE_PEER_ENCRYPTS,
    ROUTE_PEER_WITHOUT_KEY,
    ROUTE_SHARED_KEY,
    ROUTE_NO_WIREGUARD_ADDRESS,
    ROUTE_OFF_LINK, /* The network's routers may know the way, so this need not be a fault. */
    ROUTE_PROBLEM_NR,
};

struct route_omission {
    struct cidr pods;
    enum route_problem problem;
    const char *reason; /* It follows "node NAME". */
};

struct route_plan {
    struct arena *arena; /* It holds the strings. The plan does not refer to its input. */
    struct rt_route *routes;
    size_t routes_len;
    struct route_omission *omissions; /* the pod CIDRs that have no route because of a problem */
    size_t omissions_len;
    struct cidr own[RT_ROUTE_FAMILY_NR]; /* this node's pod CIDRs */
    size_t own_len;
    struct cidr *unmasqueraded; /* the pod CIDRs of the nodes that have a route back */
    size_t unmasqueraded_len;
    bool needs_tunnel[RT_ROUTE_FAMILY_NR];
    struct rt_tunnel tunnels[RT_ROUTE_FAMILY_NR];
    struct rt_cidrs senders;                       /* see senders.h */
    const struct route_announcement *announcement; /* NULL: this node has no Node. */
    bool filters_bridged;                          /* for rt_network_filter_bridged() */
    bool lacks_tunnel; /* A live node is out of reach in the primary family, because the tunnel has failed. */
    struct encryption_plan encryption;
    struct claim claim;
    const struct route_path *paths; /* those to test */
    size_t paths_len;
    const char *problems[ROUTE_PROBLEM_NR]; /* a message about the first node that has each, or NULL */
};
struct route_plan route_plan(const struct route_plan_input *in);
void route_plan_done(struct route_plan *plan);
DEFINE_CLEANUP_DONE(struct route_plan, route_plan_done)
