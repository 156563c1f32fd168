/* SPDX-License-Identifier: Apache-2.0 */
/*
 * senders.c - a node with several addresses, or one behind NAT, need not send from the address to which we send. Each
 * address in its status and in flannel's annotations therefore counts.
 */
#include "senders.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"

enum { LIMIT_STATUS_ADDRESSES = 64 }; /* of one Node */

struct sender_list {
    struct ip_address *items;
    size_t len, cap;
};

static void add_sender(struct sender_list *list, const char *text)
{
    struct ip_address address = peer_parse_address(text, RT_ROUTE_IPV4);

    if (!address.len)
        address = peer_parse_address(text, RT_ROUTE_IPV6);
    if (!address.len)
        return;
    list->items = xgrow(list->items, &list->cap, list->len + 1, sizeof(*list->items));
    list->items[list->len++] = address;
}

static void add_senders_of_node(struct sender_list *list, const struct route_node *node)
{
    const struct route_annotations *a = &node->metadata.annotations;
    const char *const annotated[] = { a->announced.public_ip, a->announced.public_ipv6, a->local_ip,
                                      a->local_ipv6,          a->overwrite_ip,          a->overwrite_ipv6 };

    for (size_t i = 0; i < ARRAY_LEN(annotated); i++)
        add_sender(list, annotated[i]);
    for (size_t i = 0; i < node->status.addresses.len && i < LIMIT_STATUS_ADDRESSES; i++) {
        const struct k8s_node_address *address = &node->status.addresses.items[i];

        if (str_eq(address->type, "InternalIP") || str_eq(address->type, "ExternalIP"))
            add_sender(list, address->address);
    }
}

struct rt_cidrs senders_of_peers(const struct peer *peers, size_t len, struct arena *arena)
{
    struct sender_list list = { .len = 0 };

    for (size_t i = 0; i < len; i++)
        add_senders_of_node(&list, peers[i].node);
    if (list.len == 0)
        return (struct rt_cidrs){ .len = 0 };
    qsort(list.items, list.len, sizeof(*list.items), ip_address_compare);
    struct rt_cidrs senders = { .items = arena_alloc(arena, list.len * sizeof(*senders.items)) };

    for (size_t i = 0; i < list.len; i++) {
        const struct ip_address *address = &list.items[i];

        if (i > 0 && ip_address_compare(&list.items[i - 1], address) == 0)
            continue;
        struct cidr *sender = &senders.items[senders.len++];

        *sender = (struct cidr){ .address_len = address->len, .prefix_len = 8u * address->len };
        memcpy(sender->address, address->bytes, address->len);
    }
    free(list.items);
    return senders;
}
