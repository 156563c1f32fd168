/* SPDX-License-Identifier: Apache-2.0 */
/*
 * masquerade.h - the destinations that see the source addresses of the bridge's pods. Pure.
 *
 * A reply to a pod's own address arrives only if the destination has a route to the bridge's range. So all other
 * traffic that leaves the bridge is masqueraded. Nodes get consecutive pod CIDRs, which merge into a few intervals.
 */
#pragma once

#include "network/network.h"
#include "pods/bridge/range.h"

struct bridge_interval {
    struct ip_address first, last;
};
/* Returns the address after the last one, or none at the end of the address space. */
struct ip_address bridge_interval_end(const struct bridge_interval *interval);

struct bridge_intervals { /* They are sorted, and neither overlap nor touch. */
    struct bridge_interval *items;
    size_t len;
};
bool bridge_intervals_contain(const struct bridge_intervals *all, const struct ip_address *a);
struct bridge_masquerade {
    struct bridge_intervals configured, peers;
    struct bridge_range routed[BRIDGE_FAMILIES]; /* The peers have routes to these ranges. */
    bool knows_peers;
};

/* -EINVAL: a CIDR is invalid. The caller calls bridge_masquerade_done() in any case. */
int bridge_masquerade_init(struct bridge_masquerade *m, struct rt_strings configured, struct err *err);
void bridge_masquerade_done(struct bridge_masquerade *m);
/* Returns true at the first call, and if something has changed. */
bool bridge_masquerade_set_peers(struct bridge_masquerade *m, const struct rt_network_peers *peers);
/* Returns the peers that have a route to these ranges. The caller frees the items, which are never NULL. */
struct bridge_intervals bridge_masquerade_routed_peers(const struct bridge_masquerade *m,
                                                       const struct bridge_ranges *ranges);
