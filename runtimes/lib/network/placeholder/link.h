/* SPDX-License-Identifier: Apache-2.0 */
/*
 * link.h - puts a pod in the place of a placeholder. Blocking: workers.
 *
 *   host ── eth0 ⇄ to-pod ── eth0
 *          (placeholder)     (pod)
 *
 * Two tc filters in the placeholder's namespace redirect every frame between its interface and a veth pair. The pod's
 * interface is a copy of the placeholder's, down to the MAC address, so the host cannot tell the two apart.
 *
 * The pod does not simply join the placeholder's namespace, because the next pod would inherit its sysctls, firewall
 * rules and sockets. Moving the interface would hide it from the host's CNI plugin, and lose it with the pod.
 */
#pragma once

#include "kernel/netlink.h"

struct placeholder_link {
    int placeholder_netns_fd, pod_netns_fd;
    uint64_t ingress_bits, egress_bits; /* as in struct rt_network_pod */
};

/* Replaces what an earlier pod has left in the placeholder's namespace. */
int placeholder_link_create(const struct placeholder_link *link, struct netlink_addresses *ret, struct err *err);
int placeholder_link_remove(int placeholder_netns_fd, struct err *err); /* It may be absent or incomplete. */
