/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/bridge/masquerade.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

static struct bridge_interval interval_of_cidr(const struct cidr *c)
{
    const struct ip_address address = ip_address_from_bytes(c->address, c->address_len);
    struct bridge_interval interval = { address, address };

    for (size_t i = c->prefix_len / 8; i < c->address_len; i++) {
        const uint8_t host_bits = (uint8_t)(0xff >> (i == c->prefix_len / 8 ? c->prefix_len % 8 : 0));
        interval.first.bytes[i] &= (uint8_t)~host_bits;
        interval.last.bytes[i] |= host_bits;
    }
    return interval;
}

struct ip_address bridge_interval_end(const struct bridge_interval *interval)
{
    struct ip_address end = interval->last;

    for (size_t i = end.len; i > 0; i--) {
        end.bytes[i - 1]++;
        if (end.bytes[i - 1] != 0)
            return end;
    }
    return (struct ip_address){ .len = 0 };
}

/* Whether there is no gap between an interval and one that starts no earlier. */
static bool interval_reaches(const struct bridge_interval *a, const struct bridge_interval *b)
{
    const struct ip_address end = bridge_interval_end(a);

    return a->last.len == b->first.len && (!end.len || ip_address_compare(&b->first, &end) <= 0);
}

static struct bridge_intervals intervals_of_cidrs(const struct cidr *cidrs, size_t len)
{
    AUTO(free) struct bridge_interval *sorted = xcalloc(len + 1, sizeof(*sorted));
    struct bridge_intervals merged = { .len = 0 };
    size_t cap = 0;

    for (size_t i = 0; i < len; i++)
        sorted[i] = interval_of_cidr(&cidrs[i]);
    qsort(sorted, len, sizeof(*sorted), ip_address_compare);
    for (size_t i = 0; i < len; i++) {
        struct bridge_interval *previous = merged.len ? &merged.items[merged.len - 1] : NULL;
        if (!previous || !interval_reaches(previous, &sorted[i])) {
            merged.items = xgrow(merged.items, &cap, merged.len + 1, sizeof(*merged.items));
            merged.items[merged.len++] = sorted[i];
        } else if (ip_address_compare(&sorted[i].last, &previous->last) > 0) {
            previous->last = sorted[i].last;
        }
    }
    return merged;
}

int bridge_masquerade_init(struct bridge_masquerade *m, struct rt_strings configured, struct err *err)
{
    AUTO(free) struct cidr *cidrs = xcalloc(configured.len + 1, sizeof(*cidrs));

    *m = (struct bridge_masquerade){ .knows_peers = false };
    for (size_t i = 0; i < configured.len; i++)
        if (cidr_parse_network(configured.items[i], &cidrs[i]) < 0)
            return err_set(err, -EINVAL, "network: non-masquerade CIDR \"%.64s\" is invalid", configured.items[i]);
    m->configured = intervals_of_cidrs(cidrs, configured.len);
    return 0;
}

void bridge_masquerade_done(struct bridge_masquerade *m)
{
    free(m->configured.items);
    free(m->peers.items);
    *m = (struct bridge_masquerade){ .knows_peers = false };
}

bool bridge_masquerade_set_peers(struct bridge_masquerade *m, const struct rt_network_peers *peers)
{
    struct bridge_masquerade next = { .configured = m->configured,
                                      .peers = intervals_of_cidrs(peers->cidrs, peers->cidrs_len),
                                      .knows_peers = true };

    for (size_t i = 0; i < peers->own_len; i++) {
        const struct cidr *own = &peers->own[i];
        next.routed[bridge_family(own->address_len)] =
            (struct bridge_range){ interval_of_cidr(own).first, (uint16_t)own->prefix_len };
    }
    const size_t bytes = next.peers.len * sizeof(*next.peers.items);
    bool changed = !m->knows_peers || next.peers.len != m->peers.len ||
                   memcmp(next.routed, m->routed, sizeof(next.routed)) != 0;
    if (!changed && bytes > 0)
        changed = memcmp(next.peers.items, m->peers.items, bytes) != 0;
    free(m->peers.items);
    *m = next;
    return changed;
}

struct bridge_intervals bridge_masquerade_routed_peers(const struct bridge_masquerade *m,
                                                       const struct bridge_ranges *ranges)
{
    struct bridge_intervals routed = { xcalloc(m->peers.len + 1, sizeof(*routed.items)), 0 };

    for (size_t i = 0; i < m->peers.len; i++) {
        const int f = bridge_family(m->peers.items[i].first.len);
        if (bridge_ranges_have(ranges, f) && memcmp(&m->routed[f], &ranges->of[f], sizeof(m->routed[f])) == 0)
            routed.items[routed.len++] = m->peers.items[i];
    }
    return routed;
}

bool bridge_intervals_contain(const struct bridge_intervals *all, const struct ip_address *a)
{
    for (size_t i = 0; i < all->len; i++)
        if (ip_address_compare(&all->items[i].first, a) <= 0 && ip_address_compare(a, &all->items[i].last) <= 0)
            return true;
    return false;
}
