/* SPDX-License-Identifier: Apache-2.0 */
/*
 * elements.h - the frequent changes of the bridge's tables, as netlink transactions. Pure.
 *
 * They have the same effect as the texts of bridge/rules.h. The nft program would first read all of the machine's
 * interval sets, so its cost grows with the cluster.
 */
#pragma once

#include "kernel/nft_transaction.h"
#include "pods/bridge/masquerade.h"
#include "pods/bridge/pod.h"

/* For the bridge table: the IPv6 sources of a pod. */
void bridge_elements_sources(const struct bridge_pod *pod, bool add, struct nft_transaction *t);
/* For the inet table: the difference between two lists of peers. */
void bridge_elements_peers(const struct bridge_intervals *before, const struct bridge_intervals *after,
                           struct nft_transaction *t);
