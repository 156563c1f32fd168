/* SPDX-License-Identifier: Apache-2.0 */
/* known.c - what the cache has learnt since its start: verified entries, and modules that cannot be compiled. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cache_private.h"

struct known *known_new(const char *key, struct entry *taken)
{
    struct known *k = NEW(struct known);
    k->refs = 1;
    k->entry = *taken;
    *taken = (struct entry)ENTRY_NONE;
    memcpy(k->key, key, KEY_BYTES);
    list_init(&k->node);
    return k;
}

struct known *known_ref(struct known *k)
{
    k->refs++;
    return k;
}

struct known *known_unref(struct known *k)
{
    if (k && --k->refs == 0) {
        entry_done(&k->entry);
        free(k);
    }
    return NULL;
}

void known_init(struct known_set *set)
{
    *set = (struct known_set){ .by_key = MAP_INIT };
    list_init(&set->used);
}

void known_forget(struct known_set *set, const char *key)
{
    struct known *k = map_remove(&set->by_key, key);
    if (k) {
        list_remove(&k->node);
        (void)known_unref(k);
    }
}

void known_done(struct known_set *set)
{
    struct known *k;
    list_each(k, &set->used, struct known, node)
        known_forget(set, k->key);
    map_done(&set->by_key);
}

struct known *known_get(struct known_set *set, const char *key)
{
    struct known *k = map_get(&set->by_key, key);
    struct stat now;
    if (!k)
        return NULL;
    if (fstat(k->entry.fd, &now) < 0 || !entry_same(&k->entry.stamp, &now)) {
        known_forget(set, key);
        return NULL;
    }
    list_remove(&k->node);
    list_push_back(&set->used, &k->node);
    return k;
}

void known_put(struct known_set *set, struct known *k)
{
    known_forget(set, k->key);
    if (map_len(&set->by_key) >= LIMIT_WASM_KNOWN_MODULES)
        known_forget(set, list_first(&set->used, struct known, node)->key);
    (void)map_put(&set->by_key, k->key, known_ref(k));
    list_push_back(&set->used, &k->node);
}

/* ---- failures ---- */

struct failure {
    struct err err;
    int64_t until_ms;
};

void failures_done(struct failures *f)
{
    void *value;
    for (size_t i = 0; map_next(&f->by_key, &i, NULL, &value);)
        free(value);
    map_done(&f->by_key);
}

void failures_put(struct failures *f, const char *key, const struct err *err, int64_t until_ms)
{
    const char *oldest;
    size_t first = 0;
    free(map_remove(&f->by_key, key));
    if (map_len(&f->by_key) >= LIMIT_WASM_KNOWN_FAILURES && map_next(&f->by_key, &first, &oldest, NULL))
        free(map_remove(&f->by_key, oldest));
    struct failure *failure = NEW(struct failure);
    err_copy(&failure->err, err);
    failure->until_ms = until_ms;
    (void)map_put(&f->by_key, key, failure);
}

const struct err *failures_get(struct failures *f, const char *key, int64_t now_ms)
{
    struct failure *failure = map_get(&f->by_key, key);
    if (!failure)
        return NULL;
    if (failure->until_ms > now_ms)
        return &failure->err;
    free(map_remove(&f->by_key, key));
    return NULL;
}
