/* SPDX-License-Identifier: Apache-2.0 */
/* node_network.h - the parts of a Node that the built-in network reads. Pure. */
#pragma once

#include <string.h>

#include "base/str.h"
#include "k8s/node.h"

/* This annotation is "true" on a node that adds routes to the pod CIDRs of the other nodes on its link. */
#define NODE_POD_ROUTES "node.oarsman.dev/pod-routes"

/* Returns NULL if there is none. In a dual-stack cluster, spec.podCIDR can be the IPv6 one. */
static inline const char *k8s_node_pod_cidr_v4(const struct k8s_node *node)
{
    for (size_t i = 0; i < node->spec.pod_cidrs.len; i++)
        if (!str_empty(node->spec.pod_cidrs.items[i]) && !strchr(node->spec.pod_cidrs.items[i], ':'))
            return node->spec.pod_cidrs.items[i];
    return str_empty(node->spec.pod_cidr) || strchr(node->spec.pod_cidr, ':') ? NULL : node->spec.pod_cidr;
}
