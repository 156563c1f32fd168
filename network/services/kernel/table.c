/* SPDX-License-Identifier: Apache-2.0 */
#include "services/kernel/table.h"

#include "base/mem.h"
#include "base/str.h"

/* A change ends after the frontend with which it reaches one of these. */
enum { BATCH_ELEMENTS = 2048, BATCH_FRONTENDS = 1024, BATCH_COMMAND_BYTES = 256 * 1024 };
/* It also ends after this much work, since a frontend has to be compared even if it has not changed. An element counts
 * as one, and a line of rules as several. */
enum { BATCH_WORK = 32768, WORK_PER_RULE = 8 };
/* Unused sets and chains are removed when nothing else is left to do, or else after this many changes. */
enum { CHANGES_PER_CLEANUP = 32 };

struct table_object {
    struct list node; /* in service_table.unused */
    enum nft_object_kind kind;
    enum { OBJECT_ADOPTED, OBJECT_DEFINED, OBJECT_FLUSHED } state;
    bool common;
    size_t users;
    char key[]; /* a digit for the kind, and the name */
};

struct table_objects {
    struct table_object **items;
    size_t len, cap;
};

struct dirty_queue {
    struct list node; /* in service_table.turns */
    struct list frontends;
    size_t len;
    char *tenant;
};

struct table_frontend {
    struct service_key key;
    struct list node;          /* in queue */
    struct dirty_queue *queue; /* NULL unless it is dirty */
    struct list claims;        /* Several Services can have the same external address and port. */
    struct service_elements installed;
    struct table_objects objects; /* without the common ones */
    uint64_t flows_hash;
    bool was_claimed; /* in this process */
    bool is_unchecked;
};

struct claim {
    struct list node;
    struct table_frontend *frontend;
    const char *owner;
    struct rt_frontend wanted;
};

struct owner {
    char *name;
    char *arrays; /* the endpoints and sources of all claims */
    size_t len;
    struct claim claims[];
};

/* ---- sets and chains ---- */

static struct table_object *table_get_object(struct service_table *t, enum nft_object_kind kind, const char *name)
{
    AUTO(free) char *key = xasprintf("%d%s", (int)kind, name);
    struct table_object *o = map_get(&t->objects, key);

    if (o)
        return o;
    o = xcalloc(1, sizeof(*o) + strlen(key) + 1);
    o->kind = kind;
    memcpy(o->key, key, strlen(key) + 1);
    list_push_back(&t->unused, &o->node);
    (void)map_put(&t->objects, key, o);
    return o;
}

void service_table_adopt_object(struct service_table *t, enum nft_object_kind kind, const char *name)
{
    (void)table_get_object(t, kind, name);
}

struct object_user {
    struct service_table *table;
    struct table_objects *objects;
    struct buf *commands;
};

/* An adopted object is defined again, because someone may have flushed it. */
static void use_object(void *user, const struct service_object *needed)
{
    const struct object_user *u = user;
    struct table_object *o = table_get_object(u->table, needed->kind, needed->name);

    list_remove(&o->node);
    if (o->state != OBJECT_DEFINED)
        service_object_format(u->table->config->table, needed, u->commands);
    o->state = OBJECT_DEFINED;
    o->common |= needed->common;
    if (o->common)
        return;
    o->users++;
    u->objects->items = xgrow(u->objects->items, &u->objects->cap, u->objects->len + 1, sizeof(struct table_object *));
    u->objects->items[u->objects->len++] = o;
}

static void release_objects(struct service_table *t, struct table_objects objects)
{
    for (size_t i = 0; i < objects.len; i++) {
        objects.items[i]->users--;
        if (objects.items[i]->users == 0 && !objects.items[i]->common)
            list_push_back(&t->unused, &objects.items[i]->node);
    }
    free(objects.items);
}

/* Unused objects can refer to each other, so all are flushed before the first is deleted. Older kernels drop some
 * references only at the end of a transaction. */
static void remove_unused_objects(struct service_table *t, struct nft_transaction *ret)
{
    struct table_object *o;

    list_each(o, &t->unused, struct table_object, node)
        if (o->state != OBJECT_FLUSHED && ret->len < BATCH_ELEMENTS) {
            o->state = OBJECT_FLUSHED;
            nft_transaction_flush(ret, o->kind, o->key + 1);
        }
    if (ret->len)
        return;
    list_each(o, &t->unused, struct table_object, node)
        if (ret->len < BATCH_ELEMENTS) {
            nft_transaction_delete(ret, o->kind, o->key + 1);
            list_remove(&o->node);
            free(map_remove(&t->objects, o->key));
        }
}

/* ---- dirty frontends ---- */

#define NO_TENANT ""

static void dirty_queue_free(struct dirty_queue *q)
{
    free(q->tenant);
    free(q);
}

/* An empty queue is freed at its next turn. */
static struct dirty_queue *table_get_queue(struct service_table *t, const char *owner)
{
    AUTO(free) char *tenant = xstrndup(owner, strcspn(owner, "/"));
    struct dirty_queue *q = map_get(&t->queues, tenant);

    if (q)
        return q;
    q = NEW(struct dirty_queue);
    q->tenant = TAKE_PTR(tenant);
    list_init(&q->frontends);
    list_push_back(&t->turns, &q->node);
    (void)map_put(&t->queues, q->tenant, q);
    return q;
}

static void mark_clean(struct table_frontend *f)
{
    if (!f->queue)
        return;
    list_remove(&f->node);
    f->queue->len--;
    f->queue = NULL;
}

/* Any tenant can claim any address, so a frontend waits in the shorter of two queues. */
static void mark_dirty(struct dirty_queue *q, struct table_frontend *f)
{
    if (f->queue && f->queue->len <= q->len)
        return;
    mark_clean(f);
    list_push_back(&q->frontends, &f->node);
    q->len++;
    f->queue = q;
}

static void mark_unchecked(struct service_table *t, struct table_frontend *f)
{
    if (!f->is_unchecked)
        t->unchecked++;
    f->is_unchecked = true;
    if (!f->queue)
        mark_dirty(table_get_queue(t, NO_TENANT), f);
}

static void mark_all_unchecked(struct service_table *t)
{
    struct table_frontend *f;

    map_each(f, &t->frontends)
        mark_unchecked(t, f);
}

/* Returns NULL if none is dirty. */
static struct table_frontend *take_dirty(struct service_table *t)
{
    while (!list_empty(&t->turns)) {
        struct dirty_queue *q = list_first(&t->turns, struct dirty_queue, node);
        struct table_frontend *f = list_first(&q->frontends, struct table_frontend, node);

        list_remove(&q->node);
        if (f) {
            list_push_back(&t->turns, &q->node);
            mark_clean(f);
            return f;
        }
        dirty_queue_free(map_remove(&t->queues, q->tenant));
    }
    return NULL;
}

/* ---- frontends ---- */

static struct table_frontend *table_get_frontend(struct service_table *t, const struct service_key *key)
{
    char text[SERVICE_KEY_TEXT_BYTES];
    struct table_frontend *f = map_get(&t->frontends, service_key_format(key, text));

    if (f)
        return f;
    f = NEW(struct table_frontend);
    f->key = *key;
    list_init(&f->claims);
    (void)map_put(&t->frontends, text, f);
    return f;
}

static void table_frontend_forget(struct table_frontend *f)
{
    f->flows_hash = 0;
    free(TAKE(f->installed, (struct service_elements){ .len = 0 }).items);
    free(TAKE(f->objects, (struct table_objects){ .len = 0 }).items);
}

static void table_frontend_free(struct table_frontend *f)
{
    table_frontend_forget(f);
    free(f);
}

void service_table_adopt_element(struct service_table *t, const struct service_key *key,
                                 const struct service_element *e)
{
    struct table_frontend *f = table_get_frontend(t, key);

    service_elements_add(&f->installed, e);
    mark_unchecked(t, f);
}

/* The order does not depend on history, so all nodes agree on the winner. */
static bool claim_precedes(const struct claim *a, const struct claim *b)
{
    if (a->wanted.kind != b->wanted.kind)
        return a->wanted.kind < b->wanted.kind;
    if (!a->wanted.cluster.len != !b->wanted.cluster.len)
        return a->wanted.cluster.len > 0;
    return strcmp(a->owner, b->owner) < 0;
}

static const struct claim *winning_claim(struct table_frontend *f, size_t *work)
{
    struct claim *c, *best = NULL;

    list_each(c, &f->claims, struct claim, node) {
        ++*work;
        if (!best || claim_precedes(c, best))
            best = c;
    }
    return best;
}

struct rt_service_claim service_table_find(const struct service_table *t, const struct rt_frontend *like)
{
    const struct service_key key = service_key_of(like);
    char text[SERVICE_KEY_TEXT_BYTES];
    struct table_frontend *f = map_get(&t->frontends, service_key_format(&key, text));
    size_t work = 0;

    if (!f)
        return (struct rt_service_claim){ .frontend = NULL };
    const struct claim *claim = winning_claim(f, &work);

    if (!claim)
        return (struct rt_service_claim){ .is_pending = true };
    return (struct rt_service_claim){ claim->owner, &claim->wanted, f->queue != NULL };
}

/* A sweep reads all connections of the machine, so it is requested only if the allowed flows have changed. */
static void allow_flows(struct table_frontend *f, const struct rt_frontend *wanted, struct conntrack_flows *ret)
{
    const struct ip_endpoint at = f->key.at;
    const size_t first = ret->len;

    if (wanted) {
        conntrack_flows_add(ret, at, wanted->cluster.items, wanted->cluster.len);
        conntrack_flows_add(ret, at, wanted->local.items, wanted->local.len);
        conntrack_flows_add(ret, at, wanted->serving.items, wanted->serving.len);
    } else { /* Only flows that were never translated go on. */
        conntrack_flows_add(ret, at, &at, 1);
    }
    const uint64_t hash = str_hash(ret->items + first, (ret->len - first) * sizeof(*ret->items));
    if (f->flows_hash == hash)
        ret->len = first;
    f->flows_hash = hash;
}

static void sync_frontend(struct service_table *t, struct table_frontend *f, size_t *work, struct service_change *ret)
{
    const struct claim *claim = winning_claim(f, work);
    const struct rt_frontend *wanted = claim ? &claim->wanted : NULL;
    struct service_elements elements = { .len = 0 };
    struct table_objects objects = { .len = 0 };
    struct object_user user = { t, &objects, &ret->commands };
    char text[SERVICE_KEY_TEXT_BYTES];

    if (f->is_unchecked)
        t->unchecked--;
    f->is_unchecked = false;
    if (!wanted && !t->complete && !f->was_claimed)
        return;
    if (wanted)
        service_rules_frontend(&(struct service_rules){ t->config, use_object, &user }, wanted, &elements);
    *work += f->installed.len + elements.len + WORK_PER_RULE * objects.len;
    if (wanted)
        *work += wanted->serving.len + WORK_PER_RULE * wanted->sources_len;
    service_elements_diff(&f->key, &f->installed, &elements, &ret->transaction);
    if (f->key.protocol == RT_UDP && f->key.match != MATCH_FROM_NODE)
        allow_flows(f, wanted, &ret->flows);
    free(TAKE(f->installed, elements).items);
    release_objects(t, TAKE(f->objects, objects));
    if (!wanted)
        table_frontend_free(map_remove(&t->frontends, service_key_format(&f->key, text)));
}

bool service_table_has_caught_up(const struct service_table *t)
{
    return t->complete && !t->unchecked;
}

bool service_table_next(struct service_table *t, struct service_change *ret)
{
    size_t count = 0, work = 0;

    if (t->ranges_dirty) {
        t->ranges_dirty = false;
        buf_puts(&ret->commands, buf_str(&t->ranges));
    }
    /* An unchecked frontend can use any adopted object. */
    if (t->changes_since_cleanup >= CHANGES_PER_CLEANUP && service_table_has_caught_up(t)) {
        remove_unused_objects(t, &ret->transaction);
        if (ret->transaction.len)
            return true;
        t->changes_since_cleanup = 0;
    }
    while (count < BATCH_FRONTENDS && work < BATCH_WORK && ret->transaction.len < BATCH_ELEMENTS &&
           ret->commands.len < BATCH_COMMAND_BYTES) {
        struct table_frontend *f = take_dirty(t);

        if (!f)
            break;
        sync_frontend(t, f, &work, ret);
        count++;
    }
    if (count)
        t->changes_since_cleanup++;
    else if (t->complete)
        remove_unused_objects(t, &ret->transaction);
    return count || ret->commands.len || ret->transaction.len;
}

/* ---- owners ---- */

/* The frontends of a port follow each other and have the same arrays, so each kind remembers its last one. */
struct array_copier {
    char *memory; /* NULL: it only counts the bytes. */
    size_t bytes;
    struct last_array {
        const void *original, *copy;
        size_t bytes;
    } cluster, local, serving, sources;
};

static const void *copy_array(struct array_copier *c, struct last_array *last, const void *items, size_t bytes)
{
    const size_t alignment = _Alignof(struct cidr);

    if (!bytes)
        return NULL;
    if (items == last->original && bytes == last->bytes)
        return last->copy;
    *last = (struct last_array){ .original = items, .bytes = bytes };
    if (c->memory)
        last->copy = memcpy(c->memory + c->bytes, items, bytes);
    c->bytes += (bytes + alignment - 1) / alignment * alignment;
    return last->copy;
}

static struct rt_frontend copy_frontend(struct array_copier *c, struct rt_frontend f)
{
    f.cluster.items = copy_array(c, &c->cluster, f.cluster.items, f.cluster.len * sizeof(*f.cluster.items));
    f.local.items = copy_array(c, &c->local, f.local.items, f.local.len * sizeof(*f.local.items));
    f.serving.items = copy_array(c, &c->serving, f.serving.items, f.serving.len * sizeof(*f.serving.items));
    f.sources = copy_array(c, &c->sources, f.sources, f.sources_len * sizeof(*f.sources));
    return f;
}

static struct owner *owner_new(struct service_table *t, const char *name, const struct rt_frontend *frontends,
                               size_t len)
{
    struct owner *o = xcalloc(1, sizeof(*o) + len * sizeof(*o->claims));
    struct array_copier copier = { .memory = NULL };

    for (size_t i = 0; i < len; i++)
        (void)copy_frontend(&copier, frontends[i]);
    o->name = xstrdup(name);
    o->arrays = copier.bytes ? xmalloc(copier.bytes) : NULL;
    o->len = len;
    copier = (struct array_copier){ .memory = o->arrays };
    for (size_t i = 0; i < len; i++) {
        const struct service_key key = service_key_of(&frontends[i]);
        struct claim *c = &o->claims[i];

        c->frontend = table_get_frontend(t, &key);
        c->owner = o->name;
        c->wanted = copy_frontend(&copier, frontends[i]);
        c->frontend->was_claimed = true;
        list_push_back(&c->frontend->claims, &c->node);
    }
    return o;
}

static void owner_free(struct owner *o)
{
    for (size_t i = 0; i < o->len; i++)
        list_remove(&o->claims[i].node);
    free(o->arrays);
    free(o->name);
    free(o);
}

static void owner_mark_dirty(struct service_table *t, const struct owner *o)
{
    struct dirty_queue *q = table_get_queue(t, o->name);

    for (size_t i = 0; i < o->len; i++)
        mark_dirty(q, o->claims[i].frontend);
}

void service_table_set(struct service_table *t, const char *owner, const struct rt_frontend *frontends, size_t len)
{
    struct owner *old = map_remove(&t->owners, owner);

    if (len) {
        struct owner *o = owner_new(t, owner, frontends, len);

        (void)map_put(&t->owners, owner, o);
        owner_mark_dirty(t, o);
    }
    if (old) {
        owner_mark_dirty(t, old);
        owner_free(old);
    }
}

/* ---- the table ---- */

void service_table_set_ranges(struct service_table *t, const struct cidr *ranges, size_t len)
{
    buf_clear(&t->ranges);
    service_rules_format_ranges(t->config->table, ranges, len, &t->ranges);
    t->ranges_dirty = true;
}

void service_table_complete(struct service_table *t)
{
    if (t->complete)
        return;
    t->complete = true;
    mark_all_unchecked(t);
}

void service_table_reset(struct service_table *t, struct buf *ret_commands)
{
    struct object_user user = { .table = t, .commands = ret_commands }; /* The base has only common objects. */
    struct table_frontend *f;

    map_each(f, &t->frontends)
        table_frontend_forget(f);
    mark_all_unchecked(t);
    map_destroy(&t->objects, free);
    list_init(&t->unused);
    buf_printf(ret_commands, "add table inet %s\n", t->config->table);
    service_rules_base(&(struct service_rules){ t->config, use_object, &user });
    t->ranges_dirty = true;
}

void service_table_init(struct service_table *t, const struct rt_services_config *config)
{
    *t = (struct service_table){ .config = config, .ranges = BUF_TEXT };
    list_init(&t->turns);
    list_init(&t->unused);
}

void service_table_done(struct service_table *t)
{
    buf_done(&t->ranges);
    map_destroy(&t->owners, owner_free);
    map_destroy(&t->frontends, table_frontend_free);
    map_destroy(&t->queues, dirty_queue_free);
    map_destroy(&t->objects, free);
}
