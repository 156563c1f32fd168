/* SPDX-License-Identifier: Apache-2.0 */
#include "fallback.h"

#include "base/arena.h"

/* A list that would exceed the first limit names all nodes of a family instead, which takes one more entry. */
enum { FALLBACK_NODES_MAX = 16, FALLBACK_ENTRIES_MAX = FALLBACK_NODES_MAX + RT_ROUTE_FAMILY_NR };

struct fallback_list {
    struct cidr items[FALLBACK_ENTRIES_MAX];
    size_t len;
};

static void remove_fallbacks(struct fallback_list *list, const struct cidr *nodes)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->len; i++)
        if (!cidr_overlaps(&list->items[i], nodes))
            list->items[kept++] = list->items[i];
    list->len = kept;
}

static void add_fallback(struct fallback_list *list, struct cidr nodes)
{
    for (size_t i = 0; i < list->len; i++)
        if (cidr_overlaps(&list->items[i], &nodes) && list->items[i].prefix_len <= nodes.prefix_len)
            return;
    if (list->len >= FALLBACK_NODES_MAX)
        nodes = (struct cidr){ .address_len = nodes.address_len };
    remove_fallbacks(list, &nodes);
    list->items[list->len++] = nodes;
}

static void parse_fallbacks(const char *text, struct fallback_list *ret)
{
    struct cidr nodes;

    ret->len = 0;
    if (!text)
        return;
    AUTO(strv_free) char **entries = strv_split(text, ',');
    for (size_t i = 0; i < FALLBACK_ENTRIES_MAX && entries[i]; i++)
        if (cidr_parse_network(entries[i], &nodes) == 0)
            add_fallback(ret, nodes);
}

bool fallback_lists(const char *text, const struct ip_address *node)
{
    const struct cidr host = cidr_of_address(node);
    struct fallback_list list;

    parse_fallbacks(text, &list);
    for (size_t i = 0; i < list.len; i++)
        if (cidr_overlaps(&list.items[i], &host))
            return true;
    return false;
}

static bool fallback_is_stale(const struct cidr *nodes, const struct peer *peers, size_t peers_len)
{
    if (nodes->prefix_len == 0)
        return false;
    for (size_t i = 0; i < peers_len; i++) {
        const struct ip_address *address = &peers[i].family[rt_route_family_of(nodes->address_len)].address;
        if (cidr_contains(nodes, address->bytes, address->len))
            return false;
    }
    return true;
}

const char *fallback_update(const char *text, const struct fallback_change *changes, size_t changes_len,
                            const struct peer *peers, size_t peers_len, struct arena *arena)
{
    struct fallback_list list;
    const char *updated = NULL;

    parse_fallbacks(text, &list);
    for (size_t i = 0; i < changes_len; i++) {
        if (changes[i].is_added)
            add_fallback(&list, changes[i].nodes);
        else
            remove_fallbacks(&list, &changes[i].nodes);
    }
    for (size_t i = 0; i < list.len; i++)
        if (!fallback_is_stale(&list.items[i], peers, peers_len))
            updated = arena_printf(arena, "%s%s%s", str_or(updated, ""), updated ? "," : "", CIDR_TEXT(&list.items[i]));
    return updated;
}
