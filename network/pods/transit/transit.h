/* SPDX-License-Identifier: Apache-2.0 */
/* transit.h - the steps with which the modes of a virtual node route a pod through the outer pod (transit/link.h). */
#pragma once

#include "pods/network_internal.h"

void transit_plan(struct network_record *want, struct arena *arena);
/* Takes the descriptor. On success the record is attached, and has the lender's addresses unless it had others. */
void transit_attach(struct net_op *op, int lender_netns_fd, net_step_fn then);
void transit_detach(struct net_op *op, net_step_fn then);
