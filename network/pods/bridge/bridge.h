/* SPDX-License-Identifier: Apache-2.0 */
/* bridge.h - what the parts of the bridge mode share. */
#pragma once

#include "pods/network_internal.h"

/* ---- bridge.c ---- */
/* Marks the addresses of a record as used or free. r may be NULL, or of another mode. */
void bridge_mark_addresses(struct rt_network *n, const struct network_record *r, bool used);
void bridge_release_addresses(struct rt_network *n, const struct network_record *r); /* Its pod is gone. */
bool bridge_is_stray(const struct rt_network *n,
                     const struct network_record *r); /* It has an address of an earlier range. */
bool bridge_has_strays(const struct rt_network *n);
/* Updates the bridge and its table soon. A range has changed, or an earlier one has no pods left. */
void bridge_follow_range(struct rt_network *n);
void bridge_load_cursor(struct rt_network *n);
void bridge_repair_init(struct rt_network *n);
void bridge_repair(struct rt_network *n);       /* soon; repairs the bridge and the table */
void bridge_follow_peers(struct rt_network *n); /* Updates the peers and the tunnel port in the table soon. */

/* ---- bridge/unlink.c ---- */
/* Deletes the interface op->link.name, and then calls net_mode_end(). */
void bridge_unlink(struct net_op *op);
/* Lets a request whose operations have all ended outlive the network. */
void bridge_unlink_abandon(struct rt_network *n);

/* ---- bridge/firewall.c ---- */
/* Host ports and masquerading. then() comes later, or at once when there is nothing to do. */
void bridge_nft_map(struct net_op *op, net_step_fn then); /* those of op's record; before them the shared rules */
void bridge_nft_unmap(struct net_op *op, net_step_fn then);
void bridge_nft_replace(struct net_op *op, net_step_fn then); /* all, from the records */
void bridge_nft_peers(struct net_op *op, net_step_fn then);
/* Checks the host ports of a pod that has no addresses yet. -EADDRINUSE */
int bridge_nft_check(const struct rt_network *n, const struct network_record *want, struct err *err);
void bridge_localnet_start(struct rt_network *n);  /* when the records have been read */
void bridge_localnet_follow(struct rt_network *n); /* after each change of host ports, or of the table */
void bridge_watch_start(struct rt_network *n);     /* before the bridge is prepared; it may be repeated */
void bridge_watch_stop(struct rt_network *n);
void bridge_localnet_restore(const struct rt_network *n); /* The bridge may have been recreated. */
bool bridge_nft_is_absent(const struct rt_network *n);    /* It blocks, and returns false after an error. */

/* ---- bridge/mtu.c ---- */
void bridge_lower_pod_mtu(const struct rt_network *n, const struct network_record *r); /* in the background */

/* ---- bridge/flows.c ---- */
void bridge_sweep_sources(const struct rt_network *n); /* in the background */
