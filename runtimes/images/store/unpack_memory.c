/* SPDX-License-Identifier: Apache-2.0 */
#include "unpack_memory.h"

void unpack_memory_init(struct unpack_memory *budget, uint64_t max_bytes)
{
    budget->max_bytes = max_bytes;
    list_init(&budget->claims);
}

static bool claim_waits_for(const struct memory_claim *c, const struct memory_claim *holder)
{
    if (c->is_overdue && holder->image != c->image)
        return false;
    /* Two holders that both need more would wait for each other. */
    return !memory_claim_is_holding(c) || !memory_claim_is_waiting(holder);
}

static bool claim_may_be_granted(const struct memory_claim *c)
{
    const struct memory_claim *other;
    uint64_t free_bytes = c->budget->max_bytes;
    bool has_obstacle = false;

    list_each(other, &c->budget->claims, struct memory_claim, node) {
        if (other == c || !memory_claim_is_holding(other))
            continue;
        free_bytes -= other->granted_bytes < free_bytes ? other->granted_bytes : free_bytes;
        has_obstacle = has_obstacle || claim_waits_for(c, other);
    }
    return c->wanted_bytes <= free_bytes || !has_obstacle;
}

static void unpack_memory_grant(struct unpack_memory *budget)
{
    struct memory_claim *c;

    list_each(c, &budget->claims, struct memory_claim, node) {
        if (!memory_claim_is_waiting(c) || !claim_may_be_granted(c))
            continue;
        c->granted_bytes = c->wanted_bytes;
        c->is_overdue = false;
        c->on_granted(c);
    }
}

void memory_claim_set(struct memory_claim *c, uint64_t bytes)
{
    if (!c->wanted_bytes && !bytes)
        return;
    if (!c->wanted_bytes)
        list_push_back(&c->budget->claims, &c->node);
    if (!bytes)
        list_remove(&c->node);

    c->wanted_bytes = bytes;
    c->is_overdue = false;
    if (bytes <= c->granted_bytes) {
        c->granted_bytes = bytes;
        if (bytes)
            c->on_granted(c);
    }
    unpack_memory_grant(c->budget);
}

void memory_claim_set_overdue(struct memory_claim *c)
{
    c->is_overdue = true;
    unpack_memory_grant(c->budget);
}
