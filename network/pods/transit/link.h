/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.h - connects a virtual node's pod to the network namespace that has its address. Blocking: workers.
 *
 *   host ── eth0   to-node ── oaruHASH   oarpHASH ── eth0
 *             (lender)           (the outer pod)     (pod)
 *
 * The lender is a placeholder pod, or an empty namespace that the host's CNI plugins have configured. It keeps its
 * routes and answers for its address, so the host cannot tell it from an ordinary pod. But it forwards the packets.
 *
 * They all pass the outer pod, where NetworkPolicies apply and no capability of the pod reaches. The node's own pods
 * and its probes reach the pod from there, without the host. A rule for each pod selects a routing table that leads to
 * its lender, because the host accepts its address only from there.
 */
#pragma once

#include <net/if.h>

#include "kernel/netlink.h"

#define TRANSIT_POD_LINKS RT_NETWORK_LINK_PREFIX "p*" /* a pattern for nftables */

void transit_link_name(const char *sandbox_id, char out[IFNAMSIZ]); /* of the outer pod's link to the pod */

struct transit_link {
    const char *name;
    const char *nft; /* the program */
    int lender_netns_fd, pod_netns_fd;
    uint64_t ingress_bits, egress_bits; /* as in struct rt_network_pod */
};

/* Replaces what an earlier pod has left in the lender. Returns the addresses that the pod has got. */
int transit_link_create(const struct transit_link *link, struct netlink_addresses *ret, struct err *err);
/* It may be absent or incomplete. The lender then receives its packets itself again, and so refuses connections. */
int transit_link_remove(const char *name, struct err *err);
