/* SPDX-License-Identifier: Apache-2.0 */
/*
 * allocator.h - chooses the addresses of the bridge's pods. Pure.
 *
 * Addresses are assigned round-robin, so that stale connections and caches seldom reach an address's next owner. A
 * dual-stack pod gets the same offset in both ranges if possible, so an IPv6 address keeps its MAC address too.
 *
 * For a while after its pod has gone, an address is "released". The node then refuses connections to it (refusal.h),
 * and assigns it only if it has no other.
 */
#pragma once

#include "base/map.h"
#include "pods/bridge/range.h"

enum { BRIDGE_RELEASE_S = 60 };

struct bridge_allocator {                    /* A zeroed one is empty. */
    struct map used, reserved;               /* sets of address texts */
    struct map reservations;                 /* pod UID → struct bridge_addresses */
    struct map released;                     /* address text → the int64_t time of its release */
    struct ip_address last[BRIDGE_FAMILIES]; /* the round-robin positions */
};
void bridge_allocator_done(struct bridge_allocator *a);

/* Chooses an address in each range, but does not mark it as used. pod_uid may be NULL. Returns 0 or -ENOSPC. */
int bridge_allocator_choose(struct bridge_allocator *a, const struct bridge_ranges *ranges, const char *pod_uid,
                            struct bridge_addresses *ret, struct err *err);
void bridge_allocator_mark(struct bridge_allocator *a, const struct bridge_addresses *addresses, bool used);

void bridge_allocator_release(struct bridge_allocator *a, const struct bridge_addresses *addresses, int64_t now_ms);
void bridge_allocator_expire(struct bridge_allocator *a, int64_t now_ms); /* Forgets the releases that are over. */
/* It stays true when one of the addresses is used again. */
bool bridge_allocator_is_released(const struct bridge_allocator *a, const struct bridge_addresses *addresses);

/* See rt_network_reserve(). It does nothing if one of the addresses is already used or reserved. */
void bridge_allocator_reserve(struct bridge_allocator *a, const char *pod_uid,
                              const struct bridge_addresses *addresses);
void bridge_allocator_unreserve(struct bridge_allocator *a, const char *pod_uid); /* pod_uid may be NULL. */
