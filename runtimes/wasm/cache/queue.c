/* SPDX-License-Identifier: Apache-2.0 */
/* queue.c - limits the concurrent compilations. Namespaces take turns, so one tenant cannot block the others. */
#include <stdlib.h>

#include "base/str.h"
#include "cache_private.h"

void queue_item_init(struct queue_item *item)
{
    *item = (struct queue_item){ .slot = -1 };
    list_init(&item->node);
}

void queue_init(struct compile_queue *q)
{
    *q = (struct compile_queue){ .round = 0 };
    list_init(&q->waiting);
}

/* ---- enqueueing ---- */

static uint64_t round_after(uint64_t round, const struct queue_item *item, const char *tenant)
{
    return str_eq(item->tenant, tenant) && item->round >= round ? item->round + 1 : round;
}

/* Returns the round after the tenant's other items. A tenant without items gets the current round. */
static uint64_t next_round(const struct compile_queue *q, const struct queue_item *except, const char *tenant)
{
    uint64_t round = q->round;
    const struct queue_item *item;
    for (int i = 0; i < LIMIT_WASM_COMPILATIONS; i++)
        if (q->slots[i])
            round = round_after(round, q->slots[i], tenant);
    list_each(item, &q->waiting, struct queue_item, node)
        if (item != except)
            round = round_after(round, item, tenant);
    return round;
}

void queue_add(struct compile_queue *q, struct queue_item *item, const char *tenant)
{
    tenant = str_or(tenant, "");
    uint64_t round = next_round(q, item, tenant);
    if (item->slot >= 0 || (list_linked(&item->node) && item->round <= round))
        return;
    list_remove(&item->node);
    free(item->tenant);
    item->tenant = xstrdup(tenant);
    item->round = round;
    struct list *after = q->waiting.next;
    while (after != &q->waiting && list_entry(after, struct queue_item, node)->round <= round)
        after = after->next;
    list_push_back(after, &item->node);
}

/* ---- assigning slots ---- */

static bool may_start_compiling(const struct compile_queue *q, const struct queue_item *item)
{
    int large = 0, own = 0;
    for (int i = 0; i < LIMIT_WASM_COMPILATIONS; i++)
        if (q->slots[i]) {
            large += q->slots[i]->large;
            own += str_eq(q->slots[i]->tenant, item->tenant);
        }
    return own < LIMIT_WASM_COMPILE_TENANT && (!item->large || large < LIMIT_WASM_COMPILE_LARGE);
}

struct queue_item *queue_next(struct compile_queue *q)
{
    int slot = 0;
    struct queue_item *item;
    while (slot < LIMIT_WASM_COMPILATIONS && q->slots[slot])
        slot++;
    if (slot == LIMIT_WASM_COMPILATIONS)
        return NULL;
    list_each(item, &q->waiting, struct queue_item, node)
        if (may_start_compiling(q, item)) {
            if (&item->node == q->waiting.next) /* An item that overtakes others does not advance the round. */
                q->round = item->round;
            list_remove(&item->node);
            item->slot = slot;
            q->slots[slot] = item;
            return item;
        }
    return NULL;
}

void queue_remove(struct compile_queue *q, struct queue_item *item)
{
    list_remove(&item->node);
    if (item->slot >= 0)
        q->slots[item->slot] = NULL;
    free(item->tenant);
    queue_item_init(item);
}
