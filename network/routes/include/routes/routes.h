/* SPDX-License-Identifier: Apache-2.0 */
/* routes.h - connects the bridge to the pods of other nodes, as flanneld does. See docs/network/networking.md. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct events;
struct k8s_client;
struct k8s_node;
struct routes;
struct rt_network;

struct routes_wireguard_opts { /* network.encryption and network.wireguard */
    bool is_on;
    const char *mode, *preshared_key_file;
    uint16_t port;
    char *const *cluster_cidrs;
};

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
    const char *state_dir;
    struct routes_wireguard_opts wireguard;
    struct events *events;
    bool tests_paths;
    const char *configured_cidrs; /* network.bridge.cidr, or else podCIDR; may be NULL */
    bool overrides_spec;          /* They are from network.bridge.cidr. */
    const char *cidr_pool;
    /* Reports pod CIDRs that no other node has, or why those of this node are refused. Both may be NULL. */
    void (*on_claim)(void *user, const char *usable, const char *refusal);
    void *user;
};
/* With encryption, call it before the loop runs. It then blocks until no pod or Service can send in clear. */
struct routes *routes_new(const struct routes_opts *opts);
/* For a node that stops using this component: if it has encrypted, this removes the key, the tunnels and their rules.
 * Without a bridge it removes only the key. Blocking. */
int routes_remove_encryption(const char *bridge, const char *state_dir, struct err *err);

/* The remaining functions accept NULL. */

/* Call it with each version of this node's Node. */
void routes_set_node(struct routes *r, const struct k8s_node *node);
/* Call it with the pod CIDRs that the bridge has. */
void routes_set_ranges_in_use(struct routes *r, const char *cidrs);
/* Keeps new pods away while none could start with its protections. The message is copied, and NULL ends that. */
void routes_set_blocker(struct routes *r, const char *message);
/* Returns whether the node has its pod CIDRs, and each tested path has a result that is not about to change. */
bool routes_are_checked(const struct routes *r);
size_t routes_unreachable_peers(const struct routes *r);
/* Appends one line for each current problem. */
void routes_trouble(const struct routes *r, struct buf *ret);
