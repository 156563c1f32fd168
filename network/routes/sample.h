/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sample.h - the few paths that a node tests, whatever the size of the cluster. Pure.
 *
 * The hashes of the nodes' names form a ring, and each node tests those that follow it. So every node is tested by
 * about as many others, and a new node changes little. Nodes on this link and those elsewhere are chosen separately.
 */
#pragma once

#include "network/path_probe.h"
#include "peer.h"

enum {
    SAMPLE_GROUP_PATHS = 8,
    SAMPLE_GROUPS = 2 * RT_ROUTE_FAMILY_NR,
    SAMPLE_PATHS = SAMPLE_GROUPS * SAMPLE_GROUP_PATHS
};

enum path_kind {
    PATH_DIRECT,
    PATH_TUNNEL,
    PATH_UNROUTED, /* This node has no route of its own, but the network's routers may know the way. */
};

struct route_path {
    const char *name; /* of the other node */
    struct rt_path ends;
    enum path_kind kind;
    uint16_t tunnel_port; /* this node's, of WireGuard or VXLAN */
    bool is_on_link;
    bool is_vxlan;
    bool is_primary;       /* It has the family of this node's first pod CIDR. */
    bool is_ready;         /* The other Node is known to be Ready. */
    bool is_known;         /* The other node has a network that we know, so it has to respond. */
    bool is_one_way;       /* It has no route back, whatever a masqueraded packet finds. */
    bool lacks_its_tunnel; /* It has not announced its end, which is not the fault of this node. */
    bool lacks_wireguard;  /* One of the two nodes encrypts, but they have no tunnel. */
    bool has_our_address;  /* It is another machine with an address of this one, so no route can lead there. */
    bool can_fall_back;    /* Both nodes could use either a direct route or the tunnel. */
    bool is_fallback;      /* This node has asked for the tunnel. */
};

struct path_sample {
    struct sample_group {
        struct route_path paths[SAMPLE_GROUP_PATHS];
        uint64_t distances[SAMPLE_GROUP_PATHS];
        size_t len;
    } groups[SAMPLE_GROUPS];
};

/* The sample borrows the path's name. */
void path_sample_offer(struct path_sample *sample, const char *own_name, const struct route_path *path);
/* Returns the number of paths. They are sorted by name and family, and lie in the arena. */
size_t path_sample_list(const struct path_sample *sample, struct arena *arena, const struct route_path **ret);
