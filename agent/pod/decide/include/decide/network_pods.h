/* SPDX-License-Identifier: Apache-2.0 */
/*
 * network_pods.h - recognizes the DaemonSet pods that provide the cluster's network on each node. Pure.
 *
 * "oarsman join" chooses the network mode by them. A node with the built-in network does not run them, because they
 * would rewrite its routes and rules, or wait for a CNI plugin for ever.
 */
#pragma once

#include "decide/containers.h"

enum network_role {
    NETWORK_ROLE_NONE,
    NETWORK_ROLE_PROXY,  /* kube-proxy */
    NETWORK_ROLE_PLUGIN, /* a CNI plugin or a part of one */
    NETWORK_ROLE_ADD_ON, /* It extends a CNI plugin, as the agent of a service mesh does. Nothing replaces it. */
};
enum network_role network_pod_role(const struct k8s_pod *pod);
/* Returns the name of the DaemonSet that owns the pod, or NULL. */
const char *network_pod_daemon_set(const struct k8s_pod *pod);
/* Returns why a node with the built-in network does not run the pod, in the arena, or NULL if it does run it. Unless
 * the pod is an add-on, the node does its job. */
const char *replaced_message(const struct k8s_pod *pod, struct arena *arena);
