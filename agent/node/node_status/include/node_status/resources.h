/* SPDX-License-Identifier: Apache-2.0 */
/* resources.h - divides the machine's capacity between the pods and the reservations. Pure. */
#pragma once

#include "machine_info/facts.h"

/* Returns -EINVAL, with the kubelet's message, if the reservations exceed the capacity. */
int node_resources_check(const struct machine_facts *facts, const struct config *config, struct err *err);
/* The limits of the cgroup of all pods: the capacity, less the reservations if enforceNodeAllocatable has "pods". */
struct rt_resources node_pods_limits(const struct machine_facts *facts, const struct config *config);
/* The limits of the cgroup that a reservation is for. With cpu_alone, only the CPU shares are set. */
struct rt_resources node_reserved_limits(const struct config_map *reserved, bool cpu_alone);
