/* SPDX-License-Identifier: Apache-2.0 */
/*
 * allocator.h - chooses the addresses of the bridge's pods. Pure.
 *
 * Addresses are assigned round-robin, so that stale connections and caches seldom reach an address's next owner. A
 * dual-stack pod gets the same offset in both ranges if possible, so an IPv6 address keeps its MAC address too.
 */
#pragma once

#include "base/map.h"
#include "bridge/range.h"

struct bridge_allocator {                    /* A zeroed one is empty. */
    struct map used, reserved;               /* sets of address texts */
    struct map reservations;                 /* pod UID → struct bridge_addresses */
    struct ip_address last[BRIDGE_FAMILIES]; /* the round-robin positions */
};
void bridge_allocator_done(struct bridge_allocator *a);

/* Chooses an address in each range, but does not mark it as used. pod_uid may be NULL. Returns 0 or -ENOSPC. */
int bridge_allocator_choose(struct bridge_allocator *a, const struct bridge_ranges *ranges, const char *pod_uid,
                            struct bridge_addresses *ret, struct err *err);
void bridge_allocator_mark(struct bridge_allocator *a, const struct bridge_addresses *addresses, bool used);

/* See rt_network_reserve(). It does nothing if one of the addresses is already used or reserved. */
void bridge_allocator_reserve(struct bridge_allocator *a, const char *pod_uid,
                              const struct bridge_addresses *addresses);
void bridge_allocator_unreserve(struct bridge_allocator *a, const char *pod_uid); /* pod_uid may be NULL. */
