/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_ports.h - the host ports of the isolated pods of other nodes. Pure.
 *
 * Such a port is reached at its node's address, which that node translates after a virtual node's check. The virtual
 * node therefore translates it first.
 */
#pragma once

#include "base/map.h"
#include "pod.h"

#define LIMIT_POLICY_HOST_PORTS 256 /* of one pod; further ones are not translated */

/* Those of one partition. A status can be out of date, so several pods may report a port. One of them gets it. */
struct policy_host_ports {
    struct map reports; /* "ADDRESS PROTOCOL PORT" → the first report */
};

/* Adds the host ports that lead to this address of a remote pod if delta is 1, or removes them if it is -1. */
void policy_host_ports_count(struct policy_host_ports *ports, struct rt_policy_partition *partition,
                             const struct policy_pod *pod, const struct ip_address *address, int delta);
void policy_host_ports_done(struct policy_host_ports *ports);
