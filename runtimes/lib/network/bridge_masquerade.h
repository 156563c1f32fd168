/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge_masquerade.h - the destinations that see the source addresses of the bridge's pods. Pure.
 *
 * A reply to a pod's own address arrives only if the destination has a route to the bridge's range. So all other
 * traffic that leaves the bridge is masqueraded.
 */
#pragma once

#include "address.h"
#include "rt/runtime.h"

struct bridge_masquerade {
    struct address_cidr *exempt; /* The configured destinations come first, and the peers follow in sorted order. */
    size_t configured_len, peers_len;
    struct address_cidr routed; /* The peers have a route to this range. */
};

/* -EINVAL: a CIDR is invalid. The caller calls bridge_masquerade_done() in any case. */
int bridge_masquerade_init(struct bridge_masquerade *m, struct rt_strings configured, struct err *err);
void bridge_masquerade_done(struct bridge_masquerade *m);
/* See rt_network_set_peers(). Returns true if something has changed. */
bool bridge_masquerade_set_peers(struct bridge_masquerade *m, const char *routed_cidr, struct rt_strings peer_cidrs);
/* Returns how many of the first items of m->exempt apply to a bridge with this range. */
size_t bridge_masquerade_exempt_len(const struct bridge_masquerade *m, const struct address_range *range);
