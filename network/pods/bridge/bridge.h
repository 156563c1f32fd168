/* SPDX-License-Identifier: Apache-2.0 */
/* bridge.h - what the parts of the bridge mode share. */
#pragma once

#include "pods/bridge/link.h"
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
int bridge_unlink(struct rt_network *n, const struct network_record *r, struct err *err); /* for fibers */

/* ---- bridge/firewall.c ---- */
/* Host ports and masquerading. These four are for fibers. The first also installs the shared rules if necessary. */
int bridge_nft_add_pod(struct rt_network *n, const struct network_record *r, struct err *err);
int bridge_nft_remove_pod(struct rt_network *n, const struct network_record *r, struct err *err);
int bridge_nft_replace(struct rt_network *n, struct err *err); /* the whole table, from the records */
int bridge_nft_update_peers(struct rt_network *n, struct err *err);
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
void bridge_sweep_sources(struct rt_network *n); /* in the background */
