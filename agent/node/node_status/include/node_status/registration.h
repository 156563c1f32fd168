/* SPDX-License-Identifier: Apache-2.0 */
/* registration.h - the Node object of a machine whose agent has not started yet. Pure. */
#pragma once

#include "base/arena.h"
#include "k8s/node.h"
#include "machine_info/facts.h"

/* It has the labels and taints with which the agent registers, and enough of a status for the scheduler to bind
 * DaemonSet pods. The agent adds the rest. ret borrows from all arguments; check arena_failed() afterwards. */
void node_registration(const struct machine_facts *facts, const struct config *config, struct arena *arena,
                       struct k8s_node *ret);
