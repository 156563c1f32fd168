/* SPDX-License-Identifier: Apache-2.0 */
/*
 * claim.h - decides which pod CIDRs this node may use, and finds free ones if the cluster assigns none. Pure.
 *
 * A node may write only its own Node, so there is no allocator. A node announces a range, and uses it once its watch
 * shows the announcement without a rival. All watches see the same Nodes, so all agree on who must give way.
 */
#pragma once

#include "peer.h"

/* What the configuration and the bridge contribute. */
struct claim_settings {
    struct pod_ranges configured; /* network.bridge.cidr, or else podCIDR */
    bool overrides_spec;          /* They are from network.bridge.cidr. */
    struct pod_ranges pool;
    struct pod_ranges in_use; /* The bridge has them, or had them last. */
};

struct claim_input {
    const struct claim_settings *settings;
    const char *node_name;
    const struct peer *self;
    const struct peer *peers;
    size_t peers_len;
    bool is_unverified; /* The node cannot read the other Nodes, so it does not wait for its announcement. */
    const struct local_addresses *addresses;
    const struct ip_endpoint *api_servers;
    size_t api_servers_len;
};

struct claim {
    const char *announced; /* the value of the annotation, or NULL */
    const char *usable;    /* The bridge may take these ranges. NULL: it keeps what it has. */
    const char *refusal;   /* why the node must start no pods, with the remedy; or NULL */
    /* Instead of a refusal, if the cluster itself has given the range to an older node too. That is mostly a stale
     * Node, and NotReady would have the running pods evicted. */
    const char *duplicate;
    const char *unrouted; /* why no other node knows the ranges that the bridge has from before; or NULL */
};
/* The strings are in the arena. */
struct claim claim_decide(const struct claim_input *in, struct arena *arena);
