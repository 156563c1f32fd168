/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object.c - objects, lists and watch events.
 *
 * Decoding reserves more memory than an object needs in the end. So we keep a copy of exactly its size: a node keeps
 * hundreds of pods for days, and the copy takes a few microseconds.
 */
#include "k8s/object.h"

#include <errno.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/kinds.h"
#include "k8s/pod_index.h"
#include "k8s/status.h"

struct k8s_object {                   /* the value follows it */
    _Alignas(16) struct arena *arena; /* holds this struct too: its references are ours */
    const struct json_type *type;
    const struct json_paths *unknown;
};

static const struct json_paths no_paths;

static int copy_paths(struct arena *arena, const struct json_paths *from, const struct json_paths **ret)
{
    struct json_paths *to = ARENA_NEW(arena, struct json_paths);
    const char **items = (const char **)arena_alloc(arena, from->len * sizeof(*items));

    if (!to || !items)
        return -E2BIG;
    for (size_t i = 0; i < from->len; i++) {
        items[i] = arena_strdup(arena, from->items[i]);
        if (!items[i])
            return -E2BIG;
    }
    *to = (struct json_paths){ .items = items, .len = from->len, .more = from->more };
    *ret = to;
    return 0;
}

int k8s_object_new(const struct json_type *type, const void *value, const struct json_paths *unknown,
                   struct k8s_object **ret_object, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_object *o;
    void *copy;

    if (json_copy(type, value, sizeof(*o), arena, &copy) < 0)
        return err_set(err, -E2BIG, "object needs too much memory");
    o = (struct k8s_object *)copy - 1;
    o->type = type;
    o->unknown = &no_paths;
    if (unknown && unknown->len && copy_paths(arena, unknown, &o->unknown) < 0)
        return err_set(err, -E2BIG, "object needs too much memory");
    if (type == &k8s_pod_type)
        k8s_pod_index_build(copy, arena);
    o->arena = TAKE_PTR(arena);
    *ret_object = o;
    return 0;
}

int k8s_decode(const struct json_type *type, const char *data, size_t len, struct k8s_object **ret_object,
               struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct json_paths unknown = { .items = NULL };
    struct json_decode_opts opts = { .max_bytes = LIMIT_K8S_OBJECT_BYTES,
                                     .unknown_below = "spec",
                                     .ret_unknown = &unknown };
    void *value;
    int r;

    arena_reserve(arena, type->size + len / 2); /* most of a text is names of fields */
    value = arena_alloc(arena, type->size);
    if (!value)
        return err_set(err, -E2BIG, "object needs too much memory");
    r = json_decode(type, data, len, &opts, arena, value, err);
    if (r < 0)
        return r;
    return k8s_object_new(type, value, &unknown, ret_object, err);
}

struct k8s_object *k8s_object_ref(struct k8s_object *o)
{
    (void)arena_ref(o->arena);
    return o;
}

struct k8s_object *k8s_object_unref(struct k8s_object *o)
{
    if (o)
        (void)arena_unref(o->arena);
    return NULL;
}

const struct json_type *k8s_object_type(const struct k8s_object *o)
{
    return o->type;
}

const void *k8s_object_get(const struct k8s_object *o)
{
    return o + 1;
}

const void *k8s_object_as(const struct k8s_object *o, const struct json_type *type)
{
    return o && o->type == type ? k8s_object_get(o) : NULL;
}

const struct k8s_object_meta *k8s_object_metadata(const struct k8s_object *o)
{
    size_t n;
    const struct json_field *f = o->type->fields(&n);

    for (size_t i = 0; i < n; i++)
        if (f[i].type == &k8s_object_meta_type && f[i].storage == JSON_IN_PLACE)
            return (const struct k8s_object_meta *)(const void *)((const char *)k8s_object_get(o) + f[i].offset);
    return NULL;
}

/* NULL: no such field. */
static const struct json_field *object_field(const struct json_type *type, const char *key)
{
    size_t n;
    const struct json_field *f = type->fields(&n);

    for (size_t i = 0; i < n; i++)
        if (f[i].storage == JSON_IN_PLACE && str_eq(f[i].key, key))
            return &f[i];
    return NULL;
}

struct k8s_object_id k8s_object_id(const struct k8s_object *o)
{
    static const char *const keys[] = { "name", "namespace", "uid", "resourceVersion" };
    const struct json_field *meta = object_field(o->type, "metadata"), *f;
    const char *found[ARRAY_LEN(keys)] = { NULL };

    for (size_t i = 0; meta && i < ARRAY_LEN(keys); i++) {
        f = object_field(meta->type, keys[i]);
        if (f && f->type == &json_string_type)
            found[i] = *(const char *const *)(const void *)((const char *)k8s_object_get(o) + meta->offset + f->offset);
    }
    return (struct k8s_object_id){ found[0], found[1], found[2], found[3] };
}

const struct json_paths *k8s_object_unknown(const struct k8s_object *o)
{
    return o->unknown;
}

size_t k8s_object_bytes(const struct k8s_object *o)
{
    return arena_bytes(o->arena);
}

/* ---- lists ---- */

JSON_TYPE(k8s_list, K8S_LIST_FIELDS);

struct k8s_list_decoder {
    struct arena *arena; /* of the envelope */
    struct json_decoder *json;
    const struct json_type *item_type;
    k8s_list_fn fn;
    void *user;
};

static int take_item(void *user, struct arena *arena, void *item, const struct json_paths *unknown, struct err *err)
{
    struct k8s_list_decoder *d = (struct k8s_list_decoder *)user;
    struct k8s_object *o;
    int r = k8s_object_new(d->item_type, item, unknown, &o, err);

    (void)arena_unref(arena);
    return r < 0 ? r : d->fn(d->user, o, err);
}

struct k8s_list_decoder *k8s_list_decoder_new(const struct json_type *item_type, k8s_list_fn fn, void *user)
{
    struct k8s_list_decoder *d = NEW(struct k8s_list_decoder);
    struct json_decode_opts opts = {
        .max_bytes = LIMIT_K8S_LIST_BYTES,
        .unknown_below = k8s_kind_of_type(item_type) ? "spec" : NULL, /* a smaller table leaves fields out on purpose */
        .each_type = item_type,
        .each = take_item,
        .user = d,
    };

    d->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    d->item_type = item_type;
    d->fn = fn;
    d->user = user;
    d->json = json_decoder_new(&k8s_list_type, &opts, d->arena);
    return d;
}

int k8s_list_decoder_feed(struct k8s_list_decoder *d, const char *data, size_t len, struct err *err)
{
    return json_decoder_feed(d->json, data, len, err);
}

int k8s_list_decoder_finish(struct k8s_list_decoder *d, struct k8s_list *ret_list, struct err *err)
{
    return json_decoder_finish(d->json, ret_list, err);
}

struct k8s_list_decoder *k8s_list_decoder_free(struct k8s_list_decoder *d)
{
    if (!d)
        return NULL;
    (void)json_decoder_free(d->json);
    (void)arena_unref(d->arena);
    free(d);
    return NULL;
}

/* ---- watches ----
 *
 * One decoder a line, fed as bytes arrive. The type of "object" follows from "type", which API servers write first; we
 * refuse a stream with another order.
 */

#define K8S_WATCH_ENVELOPE_FIELDS(F)                    \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(any, json_any, object, "object", JSON_REQUIRED)
JSON_STRUCT(k8s_watch_envelope, K8S_WATCH_ENVELOPE_FIELDS);
JSON_TYPE(k8s_watch_envelope, K8S_WATCH_ENVELOPE_FIELDS);

struct k8s_watch_decoder {
    const struct json_type *type;
    k8s_watch_fn fn;
    void *user;
    struct json_decoder *json; /* of the current line; NULL between lines */
    struct arena *arena;       /* likewise */
    struct json_paths unknown;
};

static const char *const type_words[K8S_WATCH_NR] = {
    [K8S_WATCH_ADDED] = "ADDED",       [K8S_WATCH_MODIFIED] = "MODIFIED", [K8S_WATCH_DELETED] = "DELETED",
    [K8S_WATCH_BOOKMARK] = "BOOKMARK", [K8S_WATCH_ERROR] = "ERROR",
};

/* K8S_WATCH_NR: no such type. */
static enum k8s_watch_type watch_event_type_of(const char *word)
{
    unsigned i = 0;

    while (i < K8S_WATCH_NR && !str_eq(type_words[i], word))
        i++;
    return (enum k8s_watch_type)i;
}

static const struct json_type *watch_event_choose(void *user, const void *record, struct err *err)
{
    const struct k8s_watch_decoder *d = (const struct k8s_watch_decoder *)user;
    const struct k8s_watch_envelope *e = (const struct k8s_watch_envelope *)record;

    if (!e->type) {
        (void)err_set(err, -EINVAL, "watch event: object comes before type");
        return NULL;
    }
    if (watch_event_type_of(e->type) == K8S_WATCH_NR) {
        (void)err_set(err, -EINVAL, "watch event of unknown type \"%.40s\"", e->type);
        return NULL;
    }
    return watch_event_type_of(e->type) == K8S_WATCH_ERROR ? &k8s_status_type : d->type;
}

struct k8s_watch_decoder *k8s_watch_decoder_new(const struct json_type *type, k8s_watch_fn fn, void *user)
{
    struct k8s_watch_decoder *d = NEW(struct k8s_watch_decoder);

    d->type = type;
    d->fn = fn;
    d->user = user;
    return d;
}

static void line_begin(struct k8s_watch_decoder *d)
{
    struct json_decode_opts opts = {
        .max_bytes = LIMIT_K8S_OBJECT_BYTES,
        .unknown_below = k8s_kind_of_type(d->type) ? "spec" : NULL, /* as in a list */
        .ret_unknown = &d->unknown,
        .choose = watch_event_choose,
        .user = d,
    };

    d->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    d->json = json_decoder_new(&k8s_watch_envelope_type, &opts, d->arena);
}

static int line_end(struct k8s_watch_decoder *d, struct err *err)
{
    struct k8s_watch_envelope e;
    enum k8s_watch_type type;
    struct k8s_object *o;
    int r = json_decoder_finish(d->json, &e, err);

    d->json = json_decoder_free(d->json);
    if (r < 0)
        return r;
    if (!e.object)
        return err_set(err, -EINVAL, "watch event without an object");
    type = watch_event_type_of(e.type);
    r = k8s_object_new(type == K8S_WATCH_ERROR ? &k8s_status_type : d->type, e.object, &d->unknown, &o, err);
    d->arena = arena_unref(d->arena);
    return r < 0 ? r : d->fn(d->user, type, o, err);
}

int k8s_watch_decoder_feed(struct k8s_watch_decoder *d, const char *data, size_t len, struct err *err)
{
    int r = 0;

    while (len > 0 && r == 0) {
        const char *newline = (const char *)memchr(data, '\n', len);
        size_t n = newline ? (size_t)(newline - data) : len;

        if (n > 0 && !d->json)
            line_begin(d);
        if (n > 0)
            r = json_decoder_feed(d->json, data, n, err);
        if (r == 0 && newline && d->json)
            r = line_end(d, err);
        n += newline != NULL;
        data += n;
        len -= n;
    }
    return r;
}

struct k8s_watch_decoder *k8s_watch_decoder_free(struct k8s_watch_decoder *d)
{
    if (!d)
        return NULL;
    d->json = json_decoder_free(d->json);
    d->arena = arena_unref(d->arena);
    free(d);
    return NULL;
}
