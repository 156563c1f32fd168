/* SPDX-License-Identifier: Apache-2.0 */
#include "owners.h"

#include <string.h>

/* The names make the order independent of that of the watch's events. */
static bool pod_precedes(const struct policy_pod *a, const struct policy_pod *b)
{
    if (a->is_local != b->is_local)
        return a->is_local;
    if (a->is_early != b->is_early)
        return b->is_early;
    if (a->is_placeholder != b->is_placeholder)
        return b->is_placeholder;
    if (a->is_terminating != b->is_terminating)
        return b->is_terminating;
    const int order = strcmp(a->namespace_, b->namespace_);

    return order ? order < 0 : strcmp(a->name, b->name) < 0;
}

struct policy_address_claim *policy_owners_find(const struct policy_owners *owners, const struct ip_address *address)
{
    return map_get(&owners->first_claims, IP_ADDRESS_TEXT(address));
}

static void owners_set_first(struct policy_owners *owners, const struct ip_address *address,
                             struct policy_address_claim *first)
{
    if (first)
        (void)map_put(&owners->first_claims, IP_ADDRESS_TEXT(address), first);
    else
        (void)map_remove(&owners->first_claims, IP_ADDRESS_TEXT(address));
}

void policy_owners_add(struct policy_owners *owners, struct policy_pod *pod)
{
    for (size_t i = 0; i < pod->addresses_len; i++) {
        struct policy_address_claim *first = policy_owners_find(owners, &pod->addresses[i]);
        struct policy_address_claim **link = &first;

        while (*link && pod_precedes((*link)->pod, pod))
            link = &(*link)->next;
        pod->claims[i] = (struct policy_address_claim){ .pod = pod, .next = *link, .is_displaced = link != &first };
        *link = &pod->claims[i];
        owners_set_first(owners, &pod->addresses[i], first);
    }
}

void policy_owners_remove(struct policy_owners *owners, struct policy_pod *pod)
{
    for (size_t i = 0; i < pod->addresses_len; i++) {
        struct policy_address_claim *first = policy_owners_find(owners, &pod->addresses[i]);
        struct policy_address_claim **link = &first;

        while (*link != &pod->claims[i])
            link = &(*link)->next;
        *link = pod->claims[i].next;
        owners_set_first(owners, &pod->addresses[i], first);
    }
}

void policy_owners_done(struct policy_owners *owners)
{
    map_done(&owners->first_claims);
}

const struct policy_pod *policy_pod_lender(const struct policy_pod *pod)
{
    for (const struct policy_address_claim *claim = pod->claims[0].next; claim; claim = claim->next)
        if (claim->pod->is_placeholder)
            return claim->pod;
    return NULL;
}
