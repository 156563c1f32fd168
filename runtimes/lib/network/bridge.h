/* SPDX-License-Identifier: Apache-2.0 */
/* bridge.h - what the parts of the bridge mode share. */
#pragma once

#include "network_internal.h"

/* ---- bridge.c ---- */
/* Pods that live on with an address of an older range. *ret is the caller's to free; NULL: only how many. */
size_t bridge_strays(const struct rt_network *n, uint32_t **ret);
/* Updates the bridge and its table soon. The range or the peers have changed, or an older range has no pods left. */
void bridge_follow_range(struct rt_network *n);

void bridge_repair_run(struct net_op *op); /* for bridge_repair() */

/* ---- bridge_unlink.c ---- */
/* Deletes the interface op->link.name, and then calls net_mode_end(). */
void bridge_unlink(struct net_op *op);
/* Lets a request whose operations have all ended outlive the network. */
void bridge_unlink_abandon(struct rt_network *n);

/* ---- bridge_firewall.c ---- */
/* Host ports and masquerading. then() comes later, or at once when there is nothing to do. */
void bridge_nft_map(struct net_op *op, net_step_fn then); /* those of op's record; before them the shared rules */
void bridge_nft_unmap(struct net_op *op, net_step_fn then);
void bridge_nft_replace(struct net_op *op, net_step_fn then); /* all, from the records */
/* Whether another attachment has a host port of want. 0; -EADDRINUSE. */
int bridge_nft_check(const struct rt_network *n, const struct network_record *want, struct err *err);
void bridge_localnet_start(struct rt_network *n);  /* when the records have been read */
void bridge_localnet_follow(struct rt_network *n); /* after each change of host ports, or of the table */
void bridge_repair(struct rt_network *n);          /* soon; repairs the bridge and the table */
void bridge_watch_stop(struct rt_network *n);
/* Both blocking, some milliseconds where there is Docker, else nothing. Failures are ignored: Docker's network works
 * without the rule, and so do connections between pods. */
void docker_admit_bridge(const char *bridge); /* again is fine */
void docker_forget_bridge(const char *bridge);
