/* SPDX-License-Identifier: Apache-2.0 */
/* network.h - how "oarsman join" chooses between the cluster's network and the built-in one. */
#pragma once

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/ip.h"
#include "k8s/node.h"

/* The values of network.mode and network.services. A NULL value is not set. */
struct network_settings {
    const char *mode, *services;
};

/* What the built-in network may read. */
struct network_permissions {
    bool services, policies;
};

struct network_evidence {
    struct network_settings requested; /* on the command line */
    struct network_settings earlier;   /* of this machine's earlier join */
    bool is_kind;
    bool has_cri_endpoint;
    bool embeds_flannel, embeds_proxy; /* The cluster's own agents contain these, so there is no DaemonSet. */
    bool has_permissions;              /* The built-in network needs no manifests. */
    /* The rest is known once the cluster has been probed. */
    bool probed;
    const char *plugin, *proxy; /* "NAMESPACE/NAME" of the DaemonSets that have a pod on the node, or NULL */
    const char *add_on;         /* the same for one that extends a CNI plugin */
    const char *cni_config;     /* a CNI configuration file that this machine already has, or NULL */
};

struct network_choice {
    struct network_settings settings;
    char reason[ERR_MSG_MAX];
};

/* ---- network.c. Pure ---- */

/* Returns false if the choice needs a probe of the cluster. */
bool join_network_choose(const struct network_evidence *e, struct network_choice *ret);
/* Writes the choice, its reason, and what the built-in network lacks or gives up. */
void join_network_describe(const struct network_choice *choice, struct network_permissions granted, struct buf *out);
/* server is the URL in the ConfigMap cluster-info, and kubelet_config the cluster's KubeletConfiguration. Either may
 * be NULL. */
bool join_is_kind(const char *server, const char *kubelet_config);
/* Returns whether the node has a private IPv4 address and the server a public one. */
bool join_is_behind_nat(const char *node_ip, const struct ip_address *server);
/* Writes the node's taints, and a command that starts a pod which tolerates them. */
void join_describe_taints(const struct k8s_node *node, struct buf *out);
/* If the node has oarsman's taint, writes what that means for DaemonSets. */
void join_describe_daemonsets(const struct k8s_node *node, struct buf *out);
/* Likewise for the CoreDNS of k0s. */
void join_describe_k0s_dns(const struct k8s_node *node, struct buf *out);

/* ---- probe.c. Blocking ---- */

/* Returns the network settings that flags and the files named by them set explicitly. The strings are static.
 * Invalid settings are ignored, so only a transient error is a failure. */
int join_network_settings(char *const *argv, struct network_settings *ret, struct err *err);
/*
 * Registers the node, unless is_registering is false, and waits a few seconds for the pods of network DaemonSets.
 * Neither a bootstrap token nor a node may list DaemonSets, and only the scheduler knows which of them fit this node.
 * The strings that it stores in e are in the arena.
 */
int join_probe(const char *kubeconfig, const struct k8s_node *node, bool is_registering, struct arena *arena,
               struct network_evidence *e, struct err *err);
/* Returns the path of a CNI configuration in dir, in the arena, or NULL. */
const char *join_find_cni_config(const char *dir, struct arena *arena);
/* Writes what this machine lacks for the cluster's network. */
void join_describe_prerequisites(const struct network_evidence *e, bool agent_prepares_kernel, struct buf *out);
