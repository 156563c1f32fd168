/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue.c - a Service gets what the others in its namespace have left, so a new one never displaces one that works.
 * The last part of each share is reserved for small Services.
 */
#include "queue.h"

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"

enum {
    RESERVE_DIVISOR = 5,         /* A fifth of the share is reserved. */
    SMALL_DIVISOR = 500,         /* A Service is small if it needs at most this part of the share. */
    UNSHARDED_ELEMENTS = 100000, /* of one namespace */
    ELEMENTS_PER_STRIPE = 8192,
    WORK_PER_RUN = 100000,
    WORK_PER_SERVICE = 200,
};

struct queued_namespace {
    struct list node;    /* in proxy_queue.with_dirty */
    struct list dirty;   /* Services */
    struct list starved; /* the Services that would get more if the share were not used up */
    struct proxy_cost used;
    size_t services;
    char *name;
};

/* It exists while the Service or one of its slices does. */
struct queued_service {
    struct list node; /* in its namespace's dirty or starved list */
    enum { SERVICE_PLANNED, SERVICE_CHANGED, SERVICE_STARVED, SERVICE_RETRYING } state;
    struct queued_namespace *namespace_;
    char *key;
    const struct k8s_service_brief *service;
    struct proxy_slices slices;
    struct proxy_cost cost;
    bool is_initial; /* It counts in proxy_queue.initial. */
};

/* ---- entries ---- */

static void queued_namespace_free(struct queued_namespace *n)
{
    free(n->name);
    free(n);
}

static void queued_service_free(struct queued_service *s)
{
    free(s->slices.items);
    free(s->key);
    free(s);
}

static struct queued_namespace *queue_get_namespace(struct proxy_queue *q, const char *name)
{
    struct queued_namespace *n = map_get(&q->namespaces, name);

    if (n)
        return n;
    n = NEW(struct queued_namespace);
    n->name = xstrdup(name);
    list_init(&n->dirty);
    list_init(&n->starved);
    (void)map_put(&q->namespaces, name, n);
    return n;
}

static void queue_mark_changed(struct proxy_queue *q, struct queued_service *s)
{
    struct queued_namespace *n = s->namespace_;

    if (s->state == SERVICE_CHANGED)
        return;
    s->state = SERVICE_CHANGED;
    list_remove(&s->node);
    list_push_back(&n->dirty, &s->node);
    if (!list_linked(&n->node))
        list_push_back(&q->with_dirty, &n->node);
}

/* Returns the entry of a Service that is about to change. */
static struct queued_service *queue_touch(struct proxy_queue *q, const char *namespace_, const char *name)
{
    AUTO(free) char *key = xasprintf("%s/%s", str_or(namespace_, ""), str_or(name, ""));
    struct queued_service *s = map_get(&q->services, key);

    if (!s) {
        s = NEW(struct queued_service);
        s->key = TAKE_PTR(key);
        s->namespace_ = queue_get_namespace(q, str_or(namespace_, ""));
        s->namespace_->services++;
        s->is_initial = !q->has_run;
        if (s->is_initial)
            q->initial++;
        (void)map_put(&q->services, s->key, s);
    }
    queue_mark_changed(q, s);
    return s;
}

void proxy_queue_change_service(struct proxy_queue *q, const struct k8s_service_brief *before,
                                const struct k8s_service_brief *after)
{
    const struct k8s_service_meta *meta = after ? &after->metadata : &before->metadata;

    queue_touch(q, meta->namespace, meta->name)->service = after;
}

static struct proxy_slices *queue_touch_slices(struct proxy_queue *q, const struct k8s_slice_brief *slice)
{
    return &queue_touch(q, slice->metadata.namespace, slice->metadata.labels.service_name)->slices;
}

void proxy_queue_change_slice(struct proxy_queue *q, const struct k8s_slice_brief *before,
                              const struct k8s_slice_brief *after)
{
    if (before) {
        struct proxy_slices *all = queue_touch_slices(q, before);

        for (size_t i = 0; i < all->len; i++)
            if (all->items[i] == before) {
                all->items[i] = all->items[--all->len];
                break;
            }
    }
    if (after) {
        struct proxy_slices *all = queue_touch_slices(q, after);

        all->items = xgrow(all->items, &all->cap, all->len + 1, sizeof(const struct k8s_slice_brief *));
        all->items[all->len++] = after;
    }
}

void proxy_queue_change_all(struct proxy_queue *q)
{
    struct queued_service *s;

    map_each(s, &q->services)
        queue_mark_changed(q, s);
}

/* ---- shares ---- */

static size_t budget_for_one(size_t share, size_t used_by_others, size_t service_max)
{
    const size_t unused = share - used_by_others;
    const size_t reserve = share / RESERVE_DIVISOR;
    const size_t small = share / SMALL_DIVISOR;

    if (unused <= small)
        return unused;
    if (unused <= reserve + small)
        return small;
    return unused - reserve < service_max ? unused - reserve : service_max;
}

/* A Service may keep what it has, also after small ones have taken a part of the reserve. */
static struct proxy_cost queued_service_budget(const struct queued_service *s)
{
    static const struct proxy_cost share = { { [COST_FRONTENDS] = LIMIT_NAMESPACE_FRONTENDS,
                                               [COST_ELEMENTS] = LIMIT_NAMESPACE_ELEMENTS,
                                               [COST_SOURCE_RULES] = LIMIT_NAMESPACE_SOURCE_RULES,
                                               [COST_AFFINITY_SETS] = LIMIT_NAMESPACE_AFFINITY_SETS } };
    struct proxy_cost budget;

    for (enum proxy_cost_kind k = 0; k < COST_NR; k++) {
        budget.of[k] = budget_for_one(share.of[k], s->namespace_->used.of[k] - s->cost.of[k], proxy_service_max.of[k]);
        if (budget.of[k] < s->cost.of[k])
            budget.of[k] = s->cost.of[k];
    }
    return budget;
}

/* Returns true if some of the share has become free. */
static bool queued_service_set_cost(struct queued_service *s, const struct proxy_cost *cost)
{
    struct proxy_cost *used = &s->namespace_->used;
    bool has_shrunk = false;

    for (enum proxy_cost_kind k = 0; k < COST_NR; k++) {
        if (cost->of[k] < s->cost.of[k])
            has_shrunk = true;
        used->of[k] = used->of[k] - s->cost.of[k] + cost->of[k];
    }
    s->cost = *cost;
    return has_shrunk;
}

/* A large namespace spreads its endpoints over further maps, so that the table stays quick to read back. With the
 * node's name in the hash, no choice of Service names fills one map on all nodes. */
static void assign_shards(const struct queued_service *s, const struct proxy_node *node, const struct proxy_plan *plan)
{
    if (s->namespace_->used.of[COST_ELEMENTS] <= UNSHARDED_ELEMENTS)
        return;
    AUTO(free) char *seed = xasprintf("%s %s", node->name, s->key);
    const size_t first = str_hash(seed, strlen(seed)) % RT_SERVICE_SHARDS;
    size_t elements = 0;

    for (size_t i = 0; i < plan->len; i++) {
        struct rt_frontend *f = &plan->frontends[i];

        f->shard = (uint8_t)(1 + (first + elements / ELEMENTS_PER_STRIPE) % RT_SERVICE_SHARDS);
        elements += f->cluster.len + f->local.len;
    }
}

static void queued_namespace_retry_starved(struct queued_namespace *n)
{
    struct queued_service *s;

    list_each(s, &n->starved, struct queued_service, node) {
        s->state = SERVICE_RETRYING;
        list_remove(&s->node);
        list_push_back(&n->dirty, &s->node);
    }
}

/* A retry causes no further ones, so they come to an end. Returns the work. */
static size_t queue_plan_service(struct proxy_queue *q, struct queued_service *s, const struct proxy_node *node,
                                 proxy_plan_fn fn, void *user)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct queued_namespace *n = s->namespace_;
    const struct proxy_cost budget = queued_service_budget(s);
    const struct proxy_plan plan = proxy_plan(s->service, &s->slices, node, &budget, arena);
    const size_t removal_work = proxy_cost_work(&s->cost);
    const bool has_shrunk = queued_service_set_cost(s, &plan.cost);

    assign_shards(s, node, &plan);
    fn(user, s->key, &plan);
    if (s->is_initial)
        q->initial--;
    s->is_initial = false;
    list_remove(&s->node);
    if (has_shrunk && s->state == SERVICE_CHANGED)
        queued_namespace_retry_starved(n);
    s->state = plan.is_starved ? SERVICE_STARVED : SERVICE_PLANNED;
    if (plan.is_starved)
        list_push_back(&n->starved, &s->node);
    if (!s->service && !s->slices.len) {
        queued_service_free(map_remove(&q->services, s->key));
        n->services--;
    }
    return WORK_PER_SERVICE + removal_work + plan.work;
}

bool proxy_queue_run(struct proxy_queue *q, const struct proxy_node *node, proxy_plan_fn fn, void *user)
{
    q->has_run = true;
    for (size_t work = 0; work < WORK_PER_RUN && !list_empty(&q->with_dirty);) {
        struct queued_namespace *n = list_first(&q->with_dirty, struct queued_namespace, node);
        struct queued_service *s = list_entry(n->dirty.next, struct queued_service, node);

        work += queue_plan_service(q, s, node, fn, user);
        list_remove(&n->node);
        if (!list_empty(&n->dirty))
            list_push_back(&q->with_dirty, &n->node);
        if (!n->services)
            queued_namespace_free(map_remove(&q->namespaces, n->name));
    }
    return !list_empty(&q->with_dirty);
}

bool proxy_queue_has_caught_up(const struct proxy_queue *q)
{
    return q->has_run && !q->initial;
}

void proxy_queue_init(struct proxy_queue *q)
{
    *q = (struct proxy_queue){ .services = MAP_INIT, .namespaces = MAP_INIT };
    list_init(&q->with_dirty);
}

void proxy_queue_done(struct proxy_queue *q)
{
    map_destroy(&q->services, queued_service_free);
    map_destroy(&q->namespaces, queued_namespace_free);
}
