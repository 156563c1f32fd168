/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/bridge/elements.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"

static void change_set_element(struct nft_transaction *t, bool add, const char *set, struct nft_set_element e)
{
    (add ? nft_transaction_add_element : nft_transaction_delete_element)(t, set, &e);
}

void bridge_elements_sources(const struct bridge_pod *pod, bool add, struct nft_transaction *t)
{
    const struct ip_address sources[] = { pod->addresses.of[BRIDGE_IPV6],
                                          bridge_addresses_link_local(&pod->addresses) };
    char key[IFNAMSIZ + sizeof(sources[0].bytes)] = { 0 };

    (void)snprintf(key, IFNAMSIZ, "%s", pod->record->link);
    change_set_element(t, add, "ports6", (struct nft_set_element){ .key = key, .key_len = IFNAMSIZ });
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        memcpy(key + IFNAMSIZ, sources[i].bytes, sizeof(sources[i].bytes));
        change_set_element(t, add, "sources6", (struct nft_set_element){ .key = key, .key_len = sizeof(key) });
    }
}

/* Adds or deletes the intervals of a that b lacks. */
static void change_peers(const struct bridge_intervals *a, const struct bridge_intervals *b, bool add,
                         struct nft_transaction *t)
{
    for (size_t i = 0, k = 0; i < a->len; i++) {
        const struct ip_address *first = &a->items[i].first;
        while (k < b->len && ip_address_compare(&b->items[k].first, first) < 0)
            k++;
        if (k < b->len && memcmp(&a->items[i], &b->items[k], sizeof(*a->items)) == 0)
            continue;
        const char *set = bridge_family(first->len) == BRIDGE_IPV6 ? "unmasqueraded6" : "unmasqueraded";
        const struct ip_address end = bridge_interval_end(&a->items[i]);
        change_set_element(t, add, set, (struct nft_set_element){ .key = first->bytes, .key_len = first->len });
        if (end.len)
            change_set_element(t, add, set,
                               (struct nft_set_element){ .key = end.bytes, .key_len = end.len, .interval_end = true });
    }
}

void bridge_elements_peers(const struct bridge_intervals *before, const struct bridge_intervals *after,
                           struct nft_transaction *t)
{
    change_peers(before, after, false, t);
    change_peers(after, before, true, t);
}
