/* SPDX-License-Identifier: Apache-2.0 */
/* encryption.h - the part of a plan for WireGuard: its links and peers, and the ranges that must not be sent in clear.
 * Pure. See docs/network/encryption.md. */
#pragma once

#include "network/tunnel_table.h"
#include "peer.h"

enum wireguard_mode { WIREGUARD_SEPARATE, WIREGUARD_AUTO, WIREGUARD_IPV4, WIREGUARD_IPV6, WIREGUARD_MODE_NR };

struct encryption_settings {
    bool is_on;
    enum wireguard_mode mode;
    uint16_t port;
    struct rt_cidrs cluster; /* Without any, the cluster's range is guessed. */
    bool has_key;
    struct rt_wireguard_key public_key;
};

struct encryption_plan {
    struct rt_wireguard_link links[RT_ROUTE_FAMILY_NR];
    struct rt_cidrs peers, cluster, machines; /* as in struct rt_tunnel_rules */
};

/* The cluster as this node sees it. */
struct encryption_input {
    const struct encryption_settings *settings;
    const struct peer *self; /* Its public addresses are the current ones. */
    const struct peer *peers;
    size_t peers_len;
    const struct pod_ranges *pool; /* It counts if this node has found its pod CIDRs there. */
    const struct rt_underlay *underlay;
    const struct ip_endpoint *api_servers;
    size_t api_servers_len;
};

/* Returns the index of the link that carries the pods of this family. */
enum rt_route_family encryption_link_of(const struct encryption_settings *s, enum rt_route_family f);
uint16_t encryption_own_port(const struct encryption_settings *s, enum rt_route_family f);
/* Sets shares_key. Of the nodes with one key, a ready one gets the tunnel, and among those the first. */
void encryption_mark_shared_keys(const struct encryption_settings *s, struct peer *peers, size_t len);

/* These build a plan in this order. Its arrays are in the arena. */
void encryption_plan_init(struct encryption_plan *plan, size_t peers_len, struct arena *arena);
/* own has the local address and that of the link for one family. */
void encryption_add_own(struct encryption_plan *plan, const struct encryption_settings *s, const struct rt_tunnel *own);
void encryption_guard_peer(struct encryption_plan *plan, const struct cidr *pods);
/* Returns false if the peer has no address that the mode can use. */
bool encryption_add_peer(struct encryption_plan *plan, const struct encryption_settings *s, const struct peer *self,
                         const struct peer *peer, enum rt_route_family f);
void encryption_plan_finish(struct encryption_plan *plan, const struct encryption_input *in, struct arena *arena);

/* Returns flannel's backend-data or backend-v6-data. */
const char *encryption_format_data(const struct encryption_settings *s, enum rt_route_family f, struct arena *arena);
