/* SPDX-License-Identifier: Apache-2.0 */
/* node_network.h - the parts of a Node that the built-in network reads. Pure. */
#pragma once

#include <string.h>

#include "base/str.h"
#include "k8s/node.h"

/* This annotation is "true" on a node that adds routes to the pod CIDRs of the other nodes on its link. */
#define NODE_POD_ROUTES "node.oarsman.dev/pod-routes"

/* Only peers of release 0.4.0 read this annotation. They may have no tunnel to a Node without it. */
#define NODE_NETWORK_REVISION "node.oarsman.dev/network-revision"

/* The built-in network sets this condition to True for these reasons, and clears it whoever has set it. */
#define NODE_NETWORK_UNAVAILABLE "NetworkUnavailable"
#define NODE_NO_PEER_REACHABLE   "NoPeerReachable"
#define NODE_TUNNEL_FAILED       "TunnelFailed"
#define NODE_POD_CIDR_CONFLICT   "PodCIDRConflict"
#define NODE_PODS_UNPROTECTED    "PodsWouldBeUnprotected"
