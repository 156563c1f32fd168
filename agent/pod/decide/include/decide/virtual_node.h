/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_node.h - the pods that a virtual node does not run. A message gives the reason, or is NULL. Pure. */
#pragma once

#include "decide/containers.h"

/* A DaemonSet that merely tolerates every taint is meant for machines, and the host has a pod of it already. */
bool virtual_node_skips(const struct k8s_pod *pod);
const char *virtual_node_skip_message(const struct k8s_pod *pod, struct arena *arena);
/* The host's CNI plugins would open a host port on the host, unknown to the scheduler and not at status.hostIP. A
 * placeholder pod exists before its pod, so it has none. */
const char *virtual_node_host_port_message(const struct k8s_pod *pod, struct arena *arena);
