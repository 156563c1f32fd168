/* SPDX-License-Identifier: Apache-2.0 */
#include "claim.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"

enum { SLOT_BITS_MAX = 16 }; /* Only the start of a larger pool is used. */

static const unsigned node_prefix_lens[RT_ROUTE_FAMILY_NR] = { [RT_ROUTE_IPV4] = 24, [RT_ROUTE_IPV6] = 64 };

/* ---- rivals ---- */

struct rival {
    const struct peer *peer; /* NULL: there is none. */
    const struct cidr *ours;
    bool is_address; /* Our range contains the peer's address, and not its pods. */
};

/* A node that does not hold the ranges yet gives way to every other one. */
static struct rival find_rival(const struct claim_input *in, const struct pod_ranges *ranges, bool holds_them)
{
    for (size_t i = 0; i < in->peers_len; i++) {
        const struct peer *peer = &in->peers[i];

        for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
            const struct cidr *ours = pod_ranges_overlap(ranges, &peer->family[f].pods);
            if (ours && (!holds_them || peer_compare_rank(peer, in->self) < 0))
                return (struct rival){ peer, ours, false };
            /* A later node whose address is in our range must not put this one out of service. */
            ours = pod_ranges_cover(ranges, &peer->family[f].address);
            if (ours && !holds_them)
                return (struct rival){ peer, ours, true };
        }
    }
    return (struct rival){ .peer = NULL };
}

static const char *describe_rival(const struct rival *rival, const char *remedy, struct arena *arena)
{
    const struct peer_family *theirs = &rival->peer->family[rt_route_family_of(rival->ours->address_len)];
    const char *name = str_or(rival->peer->node->metadata.name, "");

    if (rival->is_address)
        return arena_printf(arena, "the pod CIDR %s is refused, because it contains the address %s of node %s: %s",
                            CIDR_TEXT(rival->ours), IP_ADDRESS_TEXT(&theirs->address), name, remedy);
    return arena_printf(arena, "the pod CIDR %s is refused, because it overlaps %s of node %s: %s",
                        CIDR_TEXT(rival->ours), CIDR_TEXT(&theirs->pods), name, remedy);
}

/* ---- the pool ---- */

/* A pool, divided into the ranges of single nodes. */
struct slots {
    struct cidr pool;
    unsigned prefix_len; /* of one slot */
    size_t len;
    bool *is_taken;
};

static size_t slot_of_address(const struct slots *s, const unsigned char *address)
{
    size_t slot = 0;

    for (unsigned bit = s->pool.prefix_len; bit < s->prefix_len; bit++)
        slot = slot << 1 | (address[bit / 8] >> (7 - bit % 8) & 1);
    return slot;
}

static struct cidr slot_range(const struct slots *s, size_t slot)
{
    struct cidr range = s->pool;

    range.prefix_len = s->prefix_len;
    for (unsigned bit = s->prefix_len - 1; slot > 0; bit--, slot >>= 1)
        range.address[bit / 8] |= (unsigned char)((slot & 1) << (7 - bit % 8));
    return range;
}

static void take_slots(struct slots *s, const struct cidr *used)
{
    size_t count = 1;

    if (!cidr_overlaps(&s->pool, used))
        return;
    if (used->prefix_len <= s->pool.prefix_len)
        count = s->len;
    else if (used->prefix_len < s->prefix_len)
        count = (size_t)1 << (s->prefix_len - used->prefix_len);
    const size_t first = slot_of_address(s, used->address) / count * count;
    memset(&s->is_taken[first], true, count);
}

static void take_slot_of_address(struct slots *s, const struct ip_address *address)
{
    const struct cidr host = cidr_of_address(address);

    take_slots(s, &host);
}

static void take_used_slots(struct slots *s, const struct claim_input *in, enum rt_route_family f)
{
    for (size_t i = 0; i < in->peers_len; i++) {
        const struct peer_family *peer = &in->peers[i].family[f];

        take_slots(s, &peer->pods);
        take_slot_of_address(s, &peer->address);
        if (peer->subnet.prefix_len)
            take_slots(s, &peer->subnet);
    }
    for (size_t i = 0; i < in->addresses->len; i++) {
        const struct cidr subnet = local_address_subnet(&in->addresses->items[i]);
        take_slots(s, &subnet);
    }
    for (size_t i = 0; i < in->api_servers_len; i++)
        take_slot_of_address(s, &in->api_servers[i].address);
}

/* The end of the node's address is the first choice. Machines of one subnet then differ even before they can see each
 * other's Nodes. The result has the length 0 if the pool is full. */
static struct cidr choose_range(const struct claim_input *in, enum rt_route_family f)
{
    const struct ip_address *address = &in->self->family[f].address;
    struct slots s = { .pool = in->settings->pool.of[f], .prefix_len = node_prefix_lens[f] };

    if (s.pool.prefix_len >= s.prefix_len)
        s.prefix_len = s.pool.prefix_len;
    if (s.pool.prefix_len + SLOT_BITS_MAX < s.prefix_len)
        s.pool.prefix_len = s.prefix_len - SLOT_BITS_MAX;
    s.len = (size_t)1 << (s.prefix_len - s.pool.prefix_len);
    AUTO(free) bool *is_taken = xcalloc(s.len, sizeof(*is_taken));
    s.is_taken = is_taken;
    take_used_slots(&s, in, f);

    size_t start = ((size_t)address->bytes[address->len - 2] << 8 | address->bytes[address->len - 1]) % s.len;
    if (is_taken[start])
        start = str_hash(in->node_name, strlen(in->node_name)) % s.len;
    for (size_t i = 0; i < s.len; i++)
        if (!is_taken[(start + i) % s.len])
            return slot_range(&s, (start + i) % s.len);
    return (struct cidr){ .address_len = 0 };
}

static bool can_keep_range(const struct claim_input *in, const struct cidr *range, bool holds_it)
{
    const enum rt_route_family f = rt_route_family_of(range->address_len);
    const struct cidr *pool = &in->settings->pool.of[f];
    struct pod_ranges ranges = { .primary = f };

    if (!cidr_overlaps(pool, range) || range->prefix_len < pool->prefix_len)
        return false;
    ranges.of[f] = *range;
    return !find_rival(in, &ranges, holds_it).peer;
}

/* ---- the three sources of a range ---- */

static struct claim claim_ranges(const struct claim_input *in, const struct pod_ranges *ranges, struct arena *arena)
{
    const char *text = pod_ranges_format(ranges, arena);
    const bool is_announced = pod_ranges_equal(ranges, &in->self->ranges);

    return (struct claim){ .announced = text, .usable = is_announced || in->is_unverified ? text : NULL };
}

static struct claim claim_from_pool(const struct claim_input *in, struct arena *arena)
{
    struct pod_ranges ranges = { .primary = 0 };

    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct cidr *pool = &in->settings->pool.of[f];
        const struct cidr *announced = &in->self->ranges.of[f], *in_use = &in->settings->in_use.of[f];

        if (!pool->address_len)
            continue;
        if (can_keep_range(in, announced, true))
            ranges.of[f] = *announced;
        else if (can_keep_range(in, in_use, false))
            ranges.of[f] = *in_use;
        else if (in->self->family[f].address.len)
            ranges.of[f] = choose_range(in, f);
        else
            continue;
        if (!ranges.of[f].address_len)
            return (struct claim){ .refusal = arena_printf(
                                       arena,
                                       "the pool %s is refused, because other nodes and the machines' subnets take up "
                                       "all of it: set --pod-cidr-pool to a larger or unused range",
                                       CIDR_TEXT(pool)) };
    }
    ranges.primary = ranges.of[RT_ROUTE_IPV4].address_len ? RT_ROUTE_IPV4 : RT_ROUTE_IPV6;
    return claim_ranges(in, &ranges, arena);
}

static struct claim claim_configured(const struct claim_input *in, struct arena *arena)
{
    const struct pod_ranges *ranges = &in->settings->configured;
    const struct rival rival = find_rival(in, ranges, pod_ranges_equal(ranges, &in->self->ranges));

    if (!rival.peer)
        return claim_ranges(in, ranges, arena);
    const char *remedy = arena_printf(arena, "remove %s, so that the node finds a free range, or set another one",
                                      in->settings->overrides_spec ? "--bridge-cidr" : "--pod-cidr");
    return (struct claim){ .refusal = describe_rival(&rival, remedy, arena) };
}

static struct claim check_ranges_of_cluster(const struct claim_input *in, struct arena *arena)
{
    const bool is_assigned = in->self->has_spec_ranges;
    const struct rival rival = find_rival(in, is_assigned ? &in->self->ranges : &in->settings->in_use, is_assigned);

    if (!rival.peer)
        return (struct claim){ .refusal = NULL };
    if (is_assigned)
        return (struct claim){
            .duplicate = describe_rival(
                &rival, "delete the Node that is stale, or delete this one to have it get another range", arena)
        };
    return (struct claim){ .refusal =
                               describe_rival(&rival, "the cluster must assign a spec.podCIDR to this Node", arena) };
}

/* Other network plugins would not route to a range from our pool. */
static bool cluster_assigns_ranges(const struct claim_input *in)
{
    for (size_t i = 0; i < in->peers_len; i++)
        if (in->peers[i].has_spec_ranges)
            return true;
    return false;
}

/* A Node that was deleted comes back without its spec, and the controller manager may have no range left for it. */
static struct claim wait_for_assignment(const struct claim_input *in, struct arena *arena)
{
    struct claim claim = check_ranges_of_cluster(in, arena);

    if (!claim.refusal && !pod_ranges_are_empty(&in->settings->in_use))
        claim.unrouted = arena_printf(arena,
                                      "no other node has a route to the pods in %s, because this Node has no "
                                      "spec.podCIDR although others have one",
                                      pod_ranges_format(&in->settings->in_use, arena));
    return claim;
}

struct claim claim_decide(const struct claim_input *in, struct arena *arena)
{
    if (in->self->has_spec_ranges)
        return check_ranges_of_cluster(in, arena);
    if (!pod_ranges_are_empty(&in->settings->configured))
        return claim_configured(in, arena);
    if (pod_ranges_are_empty(&in->self->ranges) && cluster_assigns_ranges(in))
        return wait_for_assignment(in, arena);
    if (pod_ranges_are_empty(&in->settings->pool))
        return check_ranges_of_cluster(in, arena);
    return claim_from_pool(in, arena);
}
