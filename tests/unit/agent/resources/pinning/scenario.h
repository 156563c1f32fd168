/* SPDX-License-Identifier: Apache-2.0 */
/* scenario.h - invented machines and pods for the tests of agent/resources/pinning. */
#pragma once

#include "assign.h"
#include "config/config.h"
#include "k8s/object.h"

/* The counts are for the whole machine. CPU i is on core i % cores, as on x86. Each node has 8 GiB, and 2 GiB of 1 GiB
 * pages. Nodes with the same parity are closer to each other. */
struct machine_shape {
    unsigned sockets, nodes, caches, cores, cpus;
};

void scenario_config(const char *flags, struct config *ret); /* The flags are separated by spaces. */
/* Containers are joined by '+'. Each is i (init), s (sidecar) or m (main), and CPUS[/GIB[/HUGE-GIB[/DEVICES]]]. Their
 * names are c0, c1 and so on. The memory is 1 GiB by default. */
struct k8s_object *scenario_pod(const char *uid, const char *containers);
/* Assigns the pods, which are separated by spaces, in turn. "-N" deletes the pod with this index. The result has
 * CPUS[@NODES] for each container, or the reason of the pod's rejection. The caller owns it. */
char *scenario_run(const struct machine_shape *shape, const char *flags, const struct device_pools *devices,
                   const char *pods);
