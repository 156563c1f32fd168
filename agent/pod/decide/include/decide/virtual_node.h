/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_node.h - the pods that a virtual node does not run. A message gives the reason, or is NULL. Pure. */
#pragma once

#include "decide/containers.h"

/* A DaemonSet that merely tolerates every taint is meant for machines, and the host has a pod of it already. */
bool virtual_node_skips(const struct k8s_pod *pod);
const char *virtual_node_skip_message(const struct k8s_pod *pod, struct arena *arena);

/* The scheduler counts skipped pods against the node's pods, so the node offers a further slot for each. */
struct skipped_slots {
    int64_t count;
    int64_t surplus_until_ms; /* 0: there is a pod for each slot */
};
/* A slot outlasts its pod by a minute. Otherwise the next pod of a rollout would not fit on a full node. */
struct skipped_slots virtual_node_skipped_slots(struct skipped_slots before, int64_t skipped_pods, int64_t now_ms);

/* The host's CNI plugins would open a host port on the host, unknown to the scheduler and not at status.hostIP. A
 * placeholder pod exists before its pod, so it has none. */
const char *virtual_node_host_port_message(const struct k8s_pod *pod, struct arena *arena);
