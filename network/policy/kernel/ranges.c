/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ranges.c - turns ipBlocks into the disjoint ranges that an interval set needs. Pure.
 *
 * An exception applies only to its own block, so each block is reduced first, and the results are then merged.
 */
#include "policy/kernel/ranges.h"

#include <stdlib.h>

#include "base/mem.h"

static struct ip_range ip_range_of(const struct cidr *cidr)
{
    const struct ip_address first = ip_address_from_bytes(cidr->address, cidr->address_len);
    struct ip_range range = { first, first };

    for (size_t bit = cidr->prefix_len; bit < 8 * cidr->address_len; bit++)
        range.last.bytes[bit / 8] |= (unsigned char)(0x80 >> bit % 8);
    return range;
}

/* step is 1 or -1. */
static struct ip_address ip_step(struct ip_address a, int step)
{
    for (size_t i = a.len; i-- > 0;) {
        a.bytes[i] = (unsigned char)(a.bytes[i] + step);
        if (a.bytes[i] != (step > 0 ? 0 : UINT8_MAX))
            break;
    }
    return a;
}

static bool ip_is_below(struct ip_address a, struct ip_address b)
{
    return ip_address_compare(&a, &b) < 0;
}

static void ip_ranges_add(struct ip_ranges *ranges, struct ip_range range)
{
    ranges->items = xgrow(ranges->items, &ranges->cap, ranges->len + 1, sizeof(range));
    ranges->items[ranges->len++] = range;
}

static void ip_ranges_add_block(struct ip_ranges *ranges, const struct rt_policy_block *block)
{
    AUTO(free) struct ip_range *holes = xcalloc(block->except_len + 1, sizeof(*holes));
    struct ip_range rest = ip_range_of(&block->cidr);
    size_t len = 0;

    for (size_t i = 0; i < block->except_len; i++)
        if (block->except[i].address_len == block->cidr.address_len)
            holes[len++] = ip_range_of(&block->except[i]);
    qsort(holes, len, sizeof(*holes), ip_address_compare);
    for (size_t i = 0; i < len; i++) {
        if (ip_is_below(holes[i].last, rest.first) || ip_is_below(rest.last, holes[i].first))
            continue;
        if (ip_is_below(rest.first, holes[i].first))
            ip_ranges_add(ranges, (struct ip_range){ rest.first, ip_step(holes[i].first, -1) });
        if (!ip_is_below(holes[i].last, rest.last))
            return;
        rest.first = ip_step(holes[i].last, 1);
    }
    ip_ranges_add(ranges, rest);
}

struct ip_ranges ip_ranges_from_blocks(const struct rt_policy_block *blocks, size_t len, size_t address_len)
{
    struct ip_ranges all = { .len = 0 };
    size_t last = 0;

    for (size_t i = 0; i < len; i++)
        if (blocks[i].cidr.address_len == address_len)
            ip_ranges_add_block(&all, &blocks[i]);
    if (!all.len)
        return all;
    qsort(all.items, all.len, sizeof(*all.items), ip_address_compare);
    for (size_t i = 1; i < all.len; i++) {
        const struct ip_range next = all.items[i];

        if (ip_is_below(all.items[last].last, next.first))
            all.items[++last] = next;
        else if (ip_is_below(all.items[last].last, next.last))
            all.items[last].last = next.last;
    }
    all.len = last + 1;
    return all;
}

void ip_range_write(const struct ip_range *range, struct buf *out)
{
    buf_puts(out, IP_ADDRESS_TEXT(&range->first));
    if (ip_is_below(range->first, range->last)) {
        buf_putc(out, '-');
        buf_puts(out, IP_ADDRESS_TEXT(&range->last));
    }
}
