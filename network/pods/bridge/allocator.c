/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/bridge/allocator.h"

#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"

static bool address_set_has(const struct map *set, const struct ip_address *address)
{
    return address->len && map_get(set, IP_ADDRESS_TEXT(address));
}

static void address_set_change(struct map *set, const struct bridge_addresses *addresses, bool add)
{
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        if (!addresses->of[f].len)
            continue;
        const char *text = IP_ADDRESS_TEXT(&addresses->of[f]);
        (void)(add ? map_put(set, text, set) : map_remove(set, text));
    }
}

/* Returns the highest offset of a family in the set, and at least highest. */
static uint32_t address_set_highest(const struct map *set, const struct bridge_ranges *ranges, int family,
                                    uint32_t highest)
{
    const char *text;

    for (size_t i = 0; map_next_value(set, &i, &text);) {
        const struct ip_address address = ip_address_parse(text);
        const uint32_t offset = bridge_ranges_offset(ranges, &address);
        if (bridge_family(address.len) == family && offset > highest)
            highest = offset;
    }
    return highest;
}

void bridge_allocator_done(struct bridge_allocator *a)
{
    map_done(&a->used);
    map_done(&a->reserved);
    map_destroy(&a->reservations, free);
    map_destroy(&a->released, free);
}

void bridge_allocator_mark(struct bridge_allocator *a, const struct bridge_addresses *addresses, bool used)
{
    address_set_change(&a->used, addresses, used);
}

void bridge_allocator_release(struct bridge_allocator *a, const struct bridge_addresses *addresses, int64_t now_ms)
{
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        if (!addresses->of[f].len)
            continue;
        int64_t *released_ms = NEW(int64_t);

        *released_ms = now_ms;
        free(map_put(&a->released, IP_ADDRESS_TEXT(&addresses->of[f]), released_ms));
    }
}

void bridge_allocator_expire(struct bridge_allocator *a, int64_t now_ms)
{
    const int64_t *released_ms;
    const char *text;

    map_each_entry(text, released_ms, &a->released)
        if (now_ms - *released_ms > (int64_t)BRIDGE_RELEASE_S * 1000)
            free(map_remove(&a->released, text));
}

bool bridge_allocator_is_released(const struct bridge_allocator *a, const struct bridge_addresses *addresses)
{
    for (int f = 0; f < BRIDGE_FAMILIES; f++)
        if (address_set_has(&a->released, &addresses->of[f]))
            return true;
    return false;
}

static bool address_is_unclaimed(const struct bridge_allocator *a, const struct ip_address *address)
{
    return !address_set_has(&a->used, address) && !address_set_has(&a->reserved, address);
}

void bridge_allocator_reserve(struct bridge_allocator *a, const char *pod_uid, const struct bridge_addresses *addresses)
{
    bridge_allocator_unreserve(a, pod_uid);
    for (int f = 0; f < BRIDGE_FAMILIES; f++)
        if (!address_is_unclaimed(a, &addresses->of[f]))
            return;
    struct bridge_addresses *copy = NEW(struct bridge_addresses);
    *copy = *addresses;
    (void)map_put(&a->reservations, pod_uid, copy);
    address_set_change(&a->reserved, copy, true);
}

void bridge_allocator_unreserve(struct bridge_allocator *a, const char *pod_uid)
{
    AUTO(free) struct bridge_addresses *addresses = pod_uid ? map_remove(&a->reservations, pod_uid) : NULL;

    if (addresses)
        address_set_change(&a->reserved, addresses, false);
}

/* Returns the first free address from offset on, or else the one that was released first, or else a reserved one, or
 * else none. */
static struct ip_address find_unused_address(const struct bridge_allocator *a, const struct bridge_range *range,
                                             uint32_t offset)
{
    const uint32_t last = bridge_range_last_offset(range);
    struct ip_address reserved = { .len = 0 };
    struct ip_address oldest = { .len = 0 };
    int64_t oldest_ms = INT64_MAX;

    for (uint32_t i = BRIDGE_FIRST_POD_OFFSET; i <= last; i++, offset++) {
        if (offset < BRIDGE_FIRST_POD_OFFSET || offset > last)
            offset = BRIDGE_FIRST_POD_OFFSET;
        const struct ip_address address = bridge_range_address(range, offset);
        if (!address_is_unclaimed(a, &address)) {
            if (!reserved.len && !address_set_has(&a->used, &address))
                reserved = address;
            continue;
        }
        const int64_t *released_ms = map_get(&a->released, IP_ADDRESS_TEXT(&address));
        if (!released_ms)
            return address;
        if (*released_ms < oldest_ms) {
            oldest = address;
            oldest_ms = *released_ms;
        }
    }
    return oldest.len ? oldest : reserved;
}

/* After a reboot or a change of the range, the round continues after the highest claimed address. */
static uint32_t round_robin_offset(const struct bridge_allocator *a, const struct bridge_ranges *ranges, int family)
{
    uint32_t last = bridge_ranges_offset(ranges, &a->last[family]);

    if (!last)
        last = address_set_highest(&a->used, ranges, family, address_set_highest(&a->reserved, ranges, family, 0));
    return last + 1;
}

int bridge_allocator_choose(struct bridge_allocator *a, const struct bridge_ranges *ranges, const char *pod_uid,
                            struct bridge_addresses *ret, struct err *err)
{
    const struct bridge_addresses *own = pod_uid ? map_get(&a->reservations, pod_uid) : NULL;
    struct bridge_addresses chosen = { 0 };

    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        if (!bridge_ranges_have(ranges, f))
            continue;
        if (own && bridge_ranges_offset(ranges, &own->of[f]) && !address_set_has(&a->used, &own->of[f])) {
            chosen.of[f] = own->of[f];
            continue;
        }
        const uint32_t last = bridge_range_last_offset(&ranges->of[f]);
        const uint32_t paired = bridge_ranges_offset(ranges, &chosen.of[BRIDGE_IPV4]);
        chosen.of[f] = find_unused_address(a, &ranges->of[f],
                                           paired && paired <= last ? paired : round_robin_offset(a, ranges, f));
        if (!chosen.of[f].len)
            return err_set(err, -ENOSPC, "no address is left in the node's range %s/%u (%u in use)",
                           IP_ADDRESS_TEXT(&ranges->of[f].network), ranges->of[f].prefix_len,
                           last - BRIDGE_FIRST_POD_OFFSET + 1);
        a->last[f] = chosen.of[f];
    }
    *ret = chosen;
    return 0;
}
