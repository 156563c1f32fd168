/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h - what a cluster's Services, EndpointSlices and Nodes mean for the network of this node. Pure. */
#pragma once

#include <stddef.h>

#include "base/local_addresses.h"
#include "k8s/endpoint_slice.h"
#include "k8s/node.h"
#include "k8s/service.h"
#include "network/services.h"

struct arena;

/*
 * IPv4 alone. In the arena, strings borrowed from the objects; NULL: the arena is full. slices: sorted here.
 * node_name: whose endpoints are "local".
 */
const struct rt_service *proxy_services(const struct k8s_service *const *services, size_t services_len,
                                        const struct k8s_endpoint_slice **slices, size_t slices_len,
                                        const char *node_name, struct arena *arena, size_t *ret_len);
/* To the pods of every other node that has a range and an address. ret holds nodes_len. Returns how many. */
size_t proxy_routes(const struct k8s_node *const *nodes, size_t nodes_len, const char *node_name, struct rt_route *ret);
/* The route to the pods of one node. Both strings are NULL if the node lacks an IPv4 pod CIDR or address. */
struct rt_route proxy_route_to(const struct k8s_node *node);
bool proxy_node_adds_routes(const struct k8s_node *node);
/*
 * Finds the pod CIDRs of the nodes that have a route to the pods of self, which is one of nodes. Such a node adds
 * routes, and its address is in the subnet of self's address. local are this machine's addresses. ret holds nodes_len.
 * Returns how many it has found.
 */
size_t proxy_peers(const struct k8s_node *const *nodes, size_t nodes_len, const struct k8s_node *self,
                   const struct local_addresses *local, const char **ret);
