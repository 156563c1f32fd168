/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fair_queue.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/subject.h"

struct fair_tenant {
    uint64_t id;
    size_t taken;
    size_t subjects_len;
    struct list node; /* in the queue's ready list */
    /* The subjects with waiting items are in one of these lists. */
    struct list without_slot, with_slot;
};

struct fair_subject {
    uint64_t id;
    struct fair_tenant *tenant;
    size_t taken;
    struct list node;
    struct list items;
};

static struct fair_tenant *fair_tenant_get(struct fair_queue *q, uint64_t id)
{
    const struct subject_key key = subject_key(id);
    struct fair_tenant *t = map_get(&q->tenants, key.text);

    if (t)
        return t;
    t = NEW(struct fair_tenant);
    t->id = id;
    list_init(&t->node);
    list_init(&t->without_slot);
    list_init(&t->with_slot);
    (void)map_put(&q->tenants, key.text, t);
    return t;
}

static struct fair_subject *fair_subject_get(struct fair_queue *q, uint64_t id)
{
    const struct subject_key key = subject_key(id);
    struct fair_subject *s = map_get(&q->subjects, key.text);

    if (s)
        return s;
    s = NEW(struct fair_subject);
    s->id = id;
    s->tenant = fair_tenant_get(q, subject_tenant(id));
    s->tenant->subjects_len++;
    list_init(&s->node);
    list_init(&s->items);
    (void)map_put(&q->subjects, key.text, s);
    return s;
}

/* Returns the subject that gets the tenant's next slot, or NULL. */
static struct fair_subject *fair_tenant_next(const struct fair_queue *q, const struct fair_tenant *t)
{
    const bool is_limited = t->id != 0;

    if (is_limited && t->taken >= q->limits.per_tenant)
        return NULL;
    if (!list_empty(&t->without_slot))
        return list_first(&t->without_slot, struct fair_subject, node);
    if (is_limited && t->taken >= q->limits.per_subject)
        return NULL;
    return list_first(&t->with_slot, struct fair_subject, node);
}

static void fair_tenant_update(struct fair_queue *q, struct fair_tenant *t)
{
    if (!fair_tenant_next(q, t))
        list_remove(&t->node);
    else if (!list_linked(&t->node))
        list_push_back(&q->ready, &t->node);
    if (t->subjects_len > 0)
        return;
    (void)map_remove(&q->tenants, subject_key(t->id).text);
    free(t);
    if (map_len(&q->tenants) > 0)
        return;
    map_done(&q->tenants);
    map_done(&q->subjects);
}

/* Restores the lists after a change of the subject, and frees it if it has no item. */
static void fair_subject_update(struct fair_queue *q, struct fair_subject *s)
{
    struct fair_tenant *t = s->tenant;

    if (list_empty(&s->items))
        list_remove(&s->node);
    else if (!list_linked(&s->node))
        list_push_back(s->taken > 0 ? &t->with_slot : &t->without_slot, &s->node);
    if (list_empty(&s->items) && s->taken == 0) {
        (void)map_remove(&q->subjects, subject_key(s->id).text);
        free(s);
        t->subjects_len--;
    }
    fair_tenant_update(q, t);
}

void fair_queue_init(struct fair_queue *q, struct fair_limits limits)
{
    *q = (struct fair_queue){ .limits = limits };
    list_init(&q->ready);
}

bool fair_queue_is_idle(const struct fair_queue *q)
{
    return map_len(&q->subjects) == 0;
}

void fair_queue_push(struct fair_queue *q, uint64_t subject, struct list *item)
{
    struct fair_subject *s = fair_subject_get(q, subject);

    list_push_back(&s->items, item);
    fair_subject_update(q, s);
}

void fair_queue_remove(struct fair_queue *q, uint64_t subject, struct list *item)
{
    list_remove(item);
    fair_subject_update(q, fair_subject_get(q, subject));
}

struct list *fair_queue_take(struct fair_queue *q)
{
    struct fair_tenant *t = list_first(&q->ready, struct fair_tenant, node);

    if (!t || q->taken >= q->limits.slots)
        return NULL;
    struct fair_subject *s = fair_tenant_next(q, t);
    struct list *item = s->items.next;

    list_remove(item);
    q->taken++;
    t->taken++;
    s->taken++;
    list_remove(&s->node); /* Both go to the end of their lists. */
    list_remove(&t->node);
    fair_subject_update(q, s);
    return item;
}

void fair_queue_release(struct fair_queue *q, uint64_t subject)
{
    struct fair_subject *s = fair_subject_get(q, subject);

    q->taken--;
    s->tenant->taken--;
    s->taken--;
    if (s->taken == 0)
        list_remove(&s->node); /* It moves to the subjects without a slot. */
    fair_subject_update(q, s);
}
