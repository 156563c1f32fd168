/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proxy.h - Services without kube-proxy: their addresses and node ports lead to the pods that serve them, and routes
 * lead to the pods of other nodes on the same link. It follows the cluster by itself.
 */
#pragma once

#include "base/cleanup.h"

struct k8s_client;
struct proxy;
struct rt_network;

struct proxy_opts {
    struct k8s_client *client;  /* borrowed */
    struct rt_network *network; /* borrowed */
    const char *node_name;      /* copied, as below */
    const char *bridge;         /* of this node's pods */
    const char *table;          /* of nftables */
};
struct proxy *proxy_new(const struct proxy_opts *opts);
/* Returns a static message if a lack of permissions keeps the proxy from starting, or else NULL. p may be NULL. */
const char *proxy_trouble(const struct proxy *p);
/* The kernel's rules stay, so the agent's end stops no connection. */
struct proxy *proxy_free(struct proxy *p); /* NULL */
DEFINE_CLEANUP(struct proxy *, proxy_free)
