/* SPDX-License-Identifier: Apache-2.0 */
/* routes.h - connects the bridge to the pods of other nodes, as flanneld does. See docs/network/routing.md. */
#pragma once

#include <stdint.h>

struct buf;
struct k8s_client;
struct k8s_node;
struct routes;
struct rt_network;

struct routes_opts { /* all borrowed */
    struct k8s_client *client;
    struct k8s_client *watch_client; /* It watches the Nodes. NULL means client. */
    struct rt_network *network;
    const char *node_name;
    const char *bridge;
    const char *overlay_mode; /* a value of network.overlay.mode */
    uint16_t overlay_port;
    unsigned mtu; /* network.bridge.mtu */
    char *const *non_masquerade_cidrs;
};
struct routes *routes_new(const struct routes_opts *opts);

/* The remaining functions accept NULL. */

/* Call it with each version of this node's Node. */
void routes_set_node(struct routes *r, const struct k8s_node *node);
/* Appends one line for each current problem. */
void routes_trouble(const struct routes *r, struct buf *ret);
