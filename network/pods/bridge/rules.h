/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rules.h - the bridge's two tables, as text for the nft program. Pure.
 *
 * The inet table has the host ports and the masquerading, and the bridge table prevents spoofing. Pods and peers are
 * elements of sets and maps, so the rules change only with the ranges. Each function appends to ret.
 */
#pragma once

#include "base/buf.h"
#include "pods/bridge/masquerade.h"
#include "pods/bridge/pod.h"

/* A port's link group names the IP families of its pod. An IPv4-only pod's port has none. */
enum { BRIDGE_PORT_GROUP_IPV6 = 0x4f415236, BRIDGE_PORT_GROUP_DUAL_STACK = 0x4f415244 };

struct bridge_rules {
    const char *table, *bridge;
    const struct bridge_ranges *ranges;
    struct bridge_intervals non_masquerade;
    struct bridge_intervals peers; /* The items are NULL while the peers are not known. */
    const struct bridge_pod *pods; /* Some may have addresses of earlier ranges. */
    size_t pods_len;
    int tunnel_port; /* 0: none; -1: not known yet */
    bool
        in_place; /* The inet table is not deleted, so it keeps the peers and the tunnel port while they are unknown. */
    bool serves;  /* The node runs the built-in proxy, so it may get a tunnel. */
    bool guest;   /* as in struct rt_network_config */
    bool restricts_forwarding[BRIDGE_FAMILIES]; /* The machine forwards this family only because of our bridges. */
    bool trusting;                              /* The kernel has no bridge tables, so pods can spoof addresses. */
};

void bridge_rules_replace(const struct bridge_rules *t, struct buf *ret);
/* Adds or deletes the elements of a pod. An IPv4-only pod without host ports has none. It does not read t->pods. */
void bridge_rules_pod(const struct bridge_rules *t, const struct bridge_pod *pod, bool add, struct buf *ret);
/* Replaces the peers and the tunnel port, as far as they are known. It does not read t->pods. */
void bridge_rules_peers(const struct bridge_rules *t, struct buf *ret);
