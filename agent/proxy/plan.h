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
