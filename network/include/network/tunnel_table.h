/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tunnel_table.h - the nftables table of the tunnels to other nodes. It clamps the TCP MSS to what they carry, and lets
 * only Nodes send to VXLAN's port. With encryption it drops the pod packets that would bypass the tunnels.
 *
 * The table exists only while it has rules, and stays when the agent exits. rt_routes_uninstall() deletes it.
 */
#pragma once

#include "network/routes.h"

#define RT_TUNNEL_TABLE "-tunnel" /* follows the bridge's name */

struct rt_cidrs {
    struct cidr *items; /* of both families; they may overlap */
    size_t len;
};

struct rt_tunnel_rules {
    unsigned mtu[RT_ROUTE_FAMILY_NR]; /* the largest packet of each family that a tunnel carries; 0: there is none */
    uint16_t vxlan_port[RT_ROUTE_FAMILY_NR]; /* 0: the family has no VXLAN link, and needs none. */
    struct rt_cidrs senders;                 /* the single addresses that may send to that port */
    /* The rest applies only with encryption. */
    struct rt_cidrs peers;    /* the pod CIDRs of other nodes: nothing is sent to or accepted from them in clear */
    struct rt_cidrs cluster;  /* where further pods may be: pods and Services send nothing there in clear */
    struct rt_cidrs routed;   /* They may connect to this node's pods without a tunnel. */
    struct rt_cidrs machines; /* the nodes and the API servers: pods are masqueraded towards them, even if routed */
};

struct rt_tunnel_table;

/* With encryption, call it before the first pod or Service. Unless the previous process has left its rules, it blocks
 * until pods and Services can send to no other machine in clear. That holds until rt_tunnel_table_set(). */
struct rt_tunnel_table *rt_tunnel_table_new(struct loop *loop, const char *bridge, bool encrypts);
struct rt_tunnel_table *rt_tunnel_table_free(struct rt_tunnel_table *t); /* NULL */
DEFINE_CLEANUP(struct rt_tunnel_table *, rt_tunnel_table_free)

/* Writes the rules soon if they have changed, and again after another program has changed the table. They are copied.
 * may_be_stale: the previous process may have known better, so they apply only if its table is lost. */
void rt_tunnel_table_set(struct rt_tunnel_table *t, const struct rt_tunnel_rules *rules, bool may_be_stale);
bool rt_tunnel_table_is_busy(const struct rt_tunnel_table *t); /* A write is in progress. */
/* Returns whether the kernel has got the rules that restrict the senders to this family's VXLAN port. */
bool rt_tunnel_table_checks_senders(const struct rt_tunnel_table *t, enum rt_route_family family);
/* Returns why the last write has failed, or NULL. It is retried. */
const char *rt_tunnel_table_error(const struct rt_tunnel_table *t);
