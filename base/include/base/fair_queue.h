/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fair_queue.h - a queue for a fixed number of slots, which no subject and no tenant (base/subject.h) can fill.
 *
 * Tenants take turns, and so do the subjects of a tenant. Each subject's items keep their order. Subject 0 is the
 * program's own work: it takes turns like a tenant, but may hold all slots. Each operation takes constant time. A
 * queue without items holds no memory.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "base/map.h"

struct fair_limits {
    size_t slots;
    size_t per_tenant;
    /* A subject that holds a slot gets another only while its whole tenant holds fewer than this. The rest of the
     * tenant's share is thus left for subjects that hold none. */
    size_t per_subject;
};

struct fair_queue { /* The members are private. */
    struct fair_limits limits;
    size_t taken;
    struct map subjects, tenants; /* those with an item that waits or holds a slot */
    struct list ready;            /* the tenants that may take a slot */
};

void fair_queue_init(struct fair_queue *q, struct fair_limits limits);
/* Returns true if no item waits or holds a slot. */
bool fair_queue_is_idle(const struct fair_queue *q);

void fair_queue_push(struct fair_queue *q, uint64_t subject, struct list *item);
/* Removes an item that is still waiting. */
void fair_queue_remove(struct fair_queue *q, uint64_t subject, struct list *item);
/* Gives a slot to the next item and returns it. Returns NULL if no item may take one. */
struct list *fair_queue_take(struct fair_queue *q);
/* Frees a slot that an item of the subject has taken. */
void fair_queue_release(struct fair_queue *q, uint64_t subject);
