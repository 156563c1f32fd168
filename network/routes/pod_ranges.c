/* SPDX-License-Identifier: Apache-2.0 */
#include "routes/pod_ranges.h"

#include "base/arena.h"
#include "base/str.h"
#include "network/routes.h"

enum { POD_PREFIX_MIN = 8 };

void pod_ranges_add(struct pod_ranges *ranges, const char *text)
{
    struct cidr cidr;

    if (cidr_parse_network(text, &cidr) < 0)
        return;
    if (cidr.prefix_len < POD_PREFIX_MIN || cidr.prefix_len + 2 > 8 * cidr.address_len)
        return;
    const enum rt_route_family f = rt_route_family_of(cidr.address_len);
    if (pod_ranges_are_empty(ranges))
        ranges->primary = f;
    ranges->of[f] = cidr;
}

struct pod_ranges pod_ranges_parse(const char *text)
{
    struct pod_ranges ranges = { .primary = 0 };

    if (!text)
        return ranges;
    AUTO(strv_free) char **parts = strv_split(text, ',');
    for (char **part = parts; *part; part++)
        pod_ranges_add(&ranges, *part);
    return ranges;
}

const char *pod_ranges_format(const struct pod_ranges *ranges, struct arena *arena)
{
    const struct cidr *first = &ranges->of[ranges->primary], *second = &ranges->of[!ranges->primary];

    if (pod_ranges_are_empty(ranges))
        return NULL;
    if (!second->address_len)
        return arena_strdup(arena, CIDR_TEXT(first));
    return arena_printf(arena, "%s,%s", CIDR_TEXT(first), CIDR_TEXT(second));
}

bool pod_ranges_are_empty(const struct pod_ranges *ranges)
{
    return !ranges->of[RT_ROUTE_IPV4].address_len && !ranges->of[RT_ROUTE_IPV6].address_len;
}

bool pod_ranges_equal(const struct pod_ranges *a, const struct pod_ranges *b)
{
    return cidr_equal(&a->of[RT_ROUTE_IPV4], &b->of[RT_ROUTE_IPV4]) &&
           cidr_equal(&a->of[RT_ROUTE_IPV6], &b->of[RT_ROUTE_IPV6]);
}

const struct cidr *pod_ranges_overlap(const struct pod_ranges *ranges, const struct cidr *cidr)
{
    const struct cidr *range = &ranges->of[rt_route_family_of(cidr->address_len)];

    return cidr_overlaps(range, cidr) ? range : NULL;
}

const struct cidr *pod_ranges_cover(const struct pod_ranges *ranges, const struct ip_address *address)
{
    const struct cidr host = cidr_of_address(address);

    return pod_ranges_overlap(ranges, &host);
}
