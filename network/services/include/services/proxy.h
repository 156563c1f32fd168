/* SPDX-License-Identifier: Apache-2.0 */
/* proxy.h - Services without kube-proxy. It follows the cluster by itself. */
#pragma once

#include "base/ip.h"
#include "dns/offline_dns.h"

struct buf;
struct events;
struct k8s_client;
struct k8s_node;
struct k8s_watch;
struct proxy;
struct rt_network;
struct rt_services;

struct proxy_opts {
    struct k8s_client *client;  /* borrowed */
    struct events *events;      /* borrowed */
    struct rt_network *network; /* borrowed */
    const char *node_name;      /* copied, as below */
    const char *bridge;         /* of this node's pods */
    const char *table;          /* of nftables */
    /* The next three are for a virtual node, whose proxy serves only its own pods. They are borrowed. */
    const char *const *host_addresses; /* NULL on a machine */
    const char *host_name;             /* Its endpoints count as local. NULL: the node's own do. */
    bool has_routed_pods;              /* as in struct rt_services_config */
    /* Receives the reason why the rules cannot be installed, and NULL when that is over. */
    void (*on_failure)(void *user, const char *message);
    void (*write_metrics)(void *user, struct buf *out); /* the page /metrics of kube-proxy's port */
    void *user;
    struct offline_dns_config dns; /* Its strings outlive the proxy. Without a program there is none. */
};
struct proxy *proxy_new(const struct proxy_opts *opts);
struct k8s_watch *proxy_service_watch(struct proxy *p); /* for k8s_watch_share() */
/* Passes each version of this node's own object. p may be NULL. */
void proxy_set_node(struct proxy *p, const struct k8s_node *node);
/* Returns false if the kernel's rules are current, and no Service has this local address as a ready endpoint. */
bool proxy_may_forward_to(const struct proxy *p, const char *namespace_, const char *address);
/* Returns a static message if a lack of permissions keeps the proxy from starting, or else NULL. p may be NULL. */
const char *proxy_trouble(const struct proxy *p);
void proxy_write_metrics(struct proxy *p, struct buf *out);

struct proxy_view { /* for a diagnosis; borrowed until the next round of the loop */
    const struct rt_services *rules;
    const struct k8s_watch *services, *slices, *ranges; /* k8s_service_brief, k8s_slice_brief and k8s_service_cidr */
    struct ip_address node_ips[2];                      /* the Node's first address of each family */
    bool has_caught_up;                                 /* Otherwise the kernel has the rules of an earlier agent. */
    const char *failure;                                /* why the rules cannot be installed, or NULL */
};
struct proxy_view proxy_view(const struct proxy *p);
