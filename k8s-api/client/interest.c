/* SPDX-License-Identifier: Apache-2.0 */
/*
 * interest.c - one watch per referenced object, shared.
 *
 * An entry lives a while longer than its last interest: pods of a burst come and go, and their common objects
 * (kube-root-ca.crt) need not be requested each time. Owners are notified in a later round of the loop, so they may
 * start and stop interests anywhere.
 */
#include "k8s/interest.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/mem.h"
#include "k8s/config_map.h"
#include "k8s/secret.h"
#include "k8s/watch.h"

#define QUIET_MS 1000 /* how long the Node authorizer may lag behind a binding */

struct k8s_interests {
    struct k8s_client *client;
    struct map entries; /* by "KIND NAMESPACE/NAME" */
};

struct entry {
    struct k8s_interests *set;
    char *key;
    const struct k8s_kind *kind;
    char *name;
    struct k8s_watch watch;
    struct loop_timer linger;
    struct loop_defer notify, settled;
    struct list notified, unnotified; /* Each interest is in one of the two. */
    struct k8s_object *object;        /* NULL: absent, or not known */
    enum k8s_interest_state state;
    bool awaits_list; /* The state may be stale, so new interests stay pending. */
    struct err *err;  /* NULL: none */
};

static void entry_free(struct entry *e)
{
    assert(list_empty(&e->notified) && list_empty(&e->unnotified));
    (void)map_remove(&e->set->entries, e->key);
    k8s_watch_stop(&e->watch);
    loop_timer_stop(&e->linger);
    loop_defer_stop(&e->notify);
    loop_defer_stop(&e->settled);
    k8s_object_unref(e->object);
    free(e->err);
    free(e->key);
    free(e->name);
    free(e);
}

/* ---- state ----------------------------------------------------------------------------------------------- */

/* One at a time from the start: fn may stop any interest, and the entry with the last one. */
static void interest_on_notify(struct loop_defer *d)
{
    struct entry *e = container_of(d, struct entry, notify);
    struct k8s_interest *next = list_first(&e->unnotified, struct k8s_interest, node);
    if (!next)
        return;
    list_remove(&next->node);
    list_push_back(&e->notified, &next->node);
    loop_defer_start(&e->notify);
    next->fn(next);
}

static void set_state(struct entry *e, enum k8s_interest_state state, struct k8s_object *object, const struct err *why)
{
    k8s_object_unref(e->object);
    e->object = object ? k8s_object_ref(object) : NULL;
    e->state = state;
    free(e->err);
    e->err = why ? NEW(struct err) : NULL;
    if (why)
        err_copy(e->err, why);
    struct k8s_interest *i;
    list_each(i, &e->notified, struct k8s_interest, node) {
        list_remove(&i->node);
        list_push_back(&e->unnotified, &i->node);
    }
    loop_defer_start(&e->notify);
}

static void set_absent(struct entry *e)
{
    struct err err = ERR_INIT;
    err_set(&err, -ENOENT, "%s \"%s\" not found", e->kind->plural, e->name);
    set_state(e, K8S_INTEREST_ABSENT, NULL, &err);
}

/* A ConfigMap or Secret marked as immutable needs no watch. */
static bool is_immutable(const struct k8s_object *o)
{
    const struct k8s_config_map *map = K8S_OBJECT_AS(o, k8s_config_map);
    const struct k8s_secret *secret = K8S_OBJECT_AS(o, k8s_secret);

    return (map && map->immutable.has && map->immutable.value) ||
           (secret && secret->immutable.has && secret->immutable.value);
}

static void interest_on_settled(struct loop_defer *d)
{
    k8s_watch_stop(&container_of(d, struct entry, settled)->watch);
}

/* ---- the watch ------------------------------------------------------------------------------------------- */

static void interest_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                               struct k8s_object *last)
{
    struct entry *e = container_of(w, struct entry, watch);
    (void)before;
    (void)last;
    if (after)
        set_state(e, K8S_INTEREST_PRESENT, after, NULL);
    else
        set_absent(e);
    if (is_immutable(after))
        loop_defer_start(&e->settled);
}

static void end_wait_for_list(struct entry *e)
{
    struct k8s_interest *i;
    if (!TAKE(e->awaits_list, false))
        return;
    list_each(i, &e->notified, struct k8s_interest, node) {
        list_remove(&i->node);
        list_push_back(&e->unnotified, &i->node);
    }
    list_each(i, &e->unnotified, struct k8s_interest, node)
        i->awaits_list = false;
    loop_defer_start(&e->notify);
}

static void interest_on_listed(struct k8s_watch *w, bool first)
{
    struct entry *e = container_of(w, struct entry, watch);
    (void)first;
    end_wait_for_list(e);
    if (!e->object && e->state != K8S_INTEREST_ABSENT)
        set_absent(e);
}

/* After the first list the last known object stays valid. */
static void interest_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    (void)outcome;
    (void)retry_ms;
    end_wait_for_list(container_of(w, struct entry, watch));
    if (!k8s_watch_listed(w))
        set_state(container_of(w, struct entry, watch), K8S_INTEREST_FAILED, NULL, err);
}

static void on_linger(struct loop_timer *t)
{
    entry_free(container_of(t, struct entry, linger));
}

/* A pod can refer to a name that no object can have. The caller frees the result. */
static char *name_selector(const char *name)
{
    AUTO(buf_done) struct buf selector = BUF_INIT(SIZE_MAX);

    buf_puts(&selector, "metadata.name=");
    for (const char *c = name; *c; c++) {
        if (strchr("\\,=", *c))
            buf_putc(&selector, '\\');
        buf_putc(&selector, *c);
    }
    return buf_take(&selector);
}

static struct entry *interest_entry_new(struct k8s_interests *s, enum k8s_kind_id kind, const char *namespace,
                                        const char *name, const char *key)
{
    struct entry *e = NEW(struct entry);
    struct loop *loop = k8s_client_loop(s->client);
    e->set = s;
    e->key = xstrdup(key);
    e->kind = &k8s_kinds[kind];
    e->name = xstrdup(name);
    list_init(&e->notified);
    list_init(&e->unnotified);
    loop_timer_init(&e->linger, loop, "interest", on_linger);
    loop_defer_init(&e->notify, loop, "interest", interest_on_notify);
    loop_defer_init(&e->settled, loop, "interest", interest_on_settled);
    k8s_watch_init(&e->watch, interest_on_change, interest_on_listed, interest_on_trouble);
    AUTO(free) char *selector = name_selector(name);
    k8s_watch_start(&e->watch, s->client,
                    &(struct k8s_watch_opts){
                        .kind = kind, .namespace = namespace, .field_selector = selector, .quiet_ms = QUIET_MS });
    (void)map_put(&s->entries, key, e);
    return e;
}

/* ---- the header's functions ------------------------------------------------------------------------------ */

struct k8s_interests *k8s_interests_new(struct k8s_client *client)
{
    struct k8s_interests *s = NEW(struct k8s_interests);
    s->client = client;
    return s;
}

struct k8s_interests *k8s_interests_free(struct k8s_interests *s)
{
    void *e;
    if (!s)
        return NULL;
    for (size_t i = 0; map_next(&s->entries, &i, NULL, &e);)
        entry_free(e);
    map_done(&s->entries);
    free(s);
    return NULL;
}

void k8s_interest_init(struct k8s_interest *i, k8s_interest_fn fn)
{
    *i = (struct k8s_interest){ .fn = fn };
}

void k8s_interest_start(struct k8s_interest *i, struct k8s_interests *s, enum k8s_kind_id kind, const char *namespace,
                        const char *name)
{
    assert(!i->entry);
    AUTO(free) char *key = xasprintf("%s %s/%s", k8s_kinds[kind].kind, namespace ? namespace : "", name);
    struct entry *e = map_get(&s->entries, key);
    if (!e)
        e = interest_entry_new(s, kind, namespace, name, key);
    loop_timer_stop(&e->linger);
    i->entry = e;
    e->awaits_list |= k8s_watch_hurry(&e->watch);
    i->awaits_list = e->awaits_list;
    const bool is_pending = k8s_interest_state(i) == K8S_INTEREST_PENDING;
    list_push_back(is_pending ? &e->notified : &e->unnotified, &i->node);
    if (!is_pending)
        loop_defer_start(&e->notify);
}

void k8s_interest_stop(struct k8s_interest *i)
{
    struct entry *e = i->entry;
    if (!e)
        return;
    i->entry = NULL;
    list_remove(&i->node);
    /* An immutable object has no watch, and it may be deleted and created again before the next pod needs it. */
    if (list_empty(&e->notified) && list_empty(&e->unnotified))
        loop_timer_start(&e->linger, is_immutable(e->object) ? 0 : K8S_INTEREST_LINGER_MS);
}

enum k8s_interest_state k8s_interest_state(const struct k8s_interest *i)
{
    const struct entry *e = i->entry;
    return e && !i->awaits_list ? e->state : K8S_INTEREST_PENDING;
}

struct k8s_object *k8s_interest_object(const struct k8s_interest *i)
{
    const struct entry *e = i->entry;
    return e ? e->object : NULL;
}

const struct err *k8s_interest_error(const struct k8s_interest *i)
{
    static const struct err none;
    const struct entry *e = i->entry;
    return e && e->err ? e->err : &none;
}
