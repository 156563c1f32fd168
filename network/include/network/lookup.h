/* SPDX-License-Identifier: Apache-2.0 */
/* lookup.h - what the rules of the built-in bridge do with a connection, for a diagnosis. Nothing here does I/O. */
#pragma once

#include "base/ip.h"
#include "network/network.h"

/* Returns whether the address is in the bridge's range, and is one that a pod can get. */
bool rt_network_is_pod_address(const struct rt_network *n, const struct ip_address *address);
/* at has one of the node's addresses. Returns false if no pod has such a host port. */
bool rt_network_find_host_port(const struct rt_network *n, enum rt_protocol protocol, const struct ip_endpoint *at,
                               struct ip_endpoint *ret_pod);
/* Returns whether a pod's connection to this destination beyond the bridge gets the node's address. */
bool rt_network_masquerades(const struct rt_network *n, const struct ip_address *pod,
                            const struct ip_address *destination);
/* Returns whether pods cannot send to this UDP port beyond the bridge. */
bool rt_network_is_tunnel_port(const struct rt_network *n, uint16_t port);
