/* SPDX-License-Identifier: Apache-2.0 */
/* transit.h - the steps with which the modes of a virtual node route a pod through the outer pod (transit/link.h). */
#pragma once

#include "pods/network_internal.h"

void transit_plan(struct network_record *want, struct arena *arena);
/* On success the record is attached, and has the lender's addresses unless it had others. */
int transit_attach(const struct net_op *op, int lender_netns_fd, struct err *err);
int transit_detach(const struct net_op *op, struct err *err);
