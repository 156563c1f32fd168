/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fair_share.h"

#include <stdlib.h>
#include <string.h>

static int compare_sizes(size_t a, size_t b)
{
    return (a > b) - (a < b);
}

static int compare_items(const void *a, const void *b)
{
    const struct fair_share_item *x = a, *y = b;

    if (x->tenant_size != y->tenant_size)
        return compare_sizes(x->tenant_size, y->tenant_size);
    const int by_tenant = strcmp(x->tenant, y->tenant);

    if (by_tenant != 0)
        return by_tenant;
    if (x->size != y->size)
        return compare_sizes(x->size, y->size);
    return compare_sizes(x->position, y->position);
}

/* Returns the index after the last item of the tenant that begins at first. */
static size_t tenant_end(const struct fair_share_item *items, size_t len, size_t first)
{
    size_t end = first + 1;

    while (end < len && strcmp(items[end].tenant, items[first].tenant) == 0)
        end++;
    return end;
}

/* Returns the number of tenants. */
static size_t sort_items(struct fair_share_item *items, size_t len)
{
    size_t tenants = 0;

    for (size_t i = 0; i < len; i++) {
        items[i].tenant_size = 0;
        items[i].position = i;
    }
    qsort(items, len, sizeof(*items), compare_items);
    for (size_t first = 0; first < len; tenants++) {
        const size_t end = tenant_end(items, len, first);
        size_t sum = 0;

        for (size_t i = first; i < end; i++)
            sum += items[i].size;
        for (size_t i = first; i < end; i++)
            items[i].tenant_size = sum;
        first = end;
    }
    qsort(items, len, sizeof(*items), compare_items);
    return tenants;
}

void fair_share_divide(const struct fair_share *share, struct fair_share_item *items, size_t len)
{
    size_t capacity = share->capacity, next = 0;

    if (len == 0)
        return;
    for (size_t tenants = sort_items(items, len); tenants > 0; tenants--) {
        const size_t end = tenant_end(items, len, next);
        const size_t equal_part = capacity / tenants;
        const size_t budget = equal_part < share->tenant_max ? equal_part : share->tenant_max;
        size_t used = 0;

        for (; next < end; next++)
            used += share->consume(share->user, &items[next], budget - used);
        capacity -= used;
    }
}
