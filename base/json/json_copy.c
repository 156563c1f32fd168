/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_copy.c - copies a decoded object into as little memory as it needs.
 *
 * The walk over the tables puts the structs one after the other into a draft, and notes the target of each pointer.
 * Then the size is known: structs, then text, in one block. Objects of the Kubernetes API repeat the same words many
 * times (names of containers, volumes and images, "True", "NoSchedule"): a small hash table finds repeated strings. It
 * has a fixed number of slots and gives up after a few probes, so that no input makes it slow; a string without a slot
 * is merely copied again.
 */
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "json_walk.h"

#define SLOTS  512u
#define PROBES 4u

enum { DRAFT_BYTES = 8192, DRAFT_STRINGS = 128 }; /* most objects need no more */

struct word {
    const char *text; /* in the original */
    size_t len;
    size_t at; /* where it will stand, in the text of the copy */
};

struct link { /* a pointer of the copy: where it stands among the structs, and where it leads */
    size_t from, to;
    bool to_text;
};

struct copier {
    char *draft;
    size_t len, cap;
    size_t text_bytes;
    struct word *words;
    size_t words_len, words_cap;
    struct link *links;
    size_t links_len, links_cap;
    unsigned slots[SLOTS]; /* index + 1 into words; 0: free */
};

/* Appends a copy of bytes and returns its place. Its pointers still lead to the original's data. */
static size_t draft_add(struct copier *c, const void *bytes, size_t len)
{
    const size_t align = _Alignof(int64_t);
    size_t at = c->len;

    if (c->cap - at < len + align)
        c->draft = (char *)xgrow(c->draft, &c->cap, at + len + align, 1);
    memcpy(c->draft + at, bytes, len);
    c->len = (at + len + align - 1) & ~(align - 1);
    return at;
}

static void link_to(struct copier *c, size_t from, size_t to, bool to_text)
{
    if (c->links_len == c->links_cap)
        c->links = (struct link *)xgrow(c->links, &c->links_cap, c->links_len + 1, sizeof(*c->links));
    c->links[c->links_len++] = (struct link){ from, to, to_text };
}

/* Hashes only the ends of a string; a match is compared in full. */
static size_t slot_of(const char *s, size_t len)
{
    uint64_t head = 0, tail = 0;

    memcpy(&head, s, len < 8 ? len : 8);
    if (len > 8)
        memcpy(&tail, s + len - 8, 8);
    return (size_t)(json_hash_mix(head ^ len, tail) >> 32);
}

static size_t words_add(struct copier *c, const char *s, size_t len)
{
    size_t at = c->text_bytes;

    if (c->words_len == c->words_cap)
        c->words = (struct word *)xgrow(c->words, &c->words_cap, c->words_len + 1, sizeof(*c->words));
    c->words[c->words_len++] = (struct word){ s, len, at };
    c->text_bytes += len + 1;
    return at;
}

static void copy_string(struct copier *c, size_t at)
{
    const char *s = *(const char *const *)(const void *)(c->draft + at);
    size_t len = s ? strlen(s) : 0, slot = s ? slot_of(s, len) : 0;

    for (size_t i = 0; s && i < PROBES; i++) {
        unsigned *known = &c->slots[(slot + i) % SLOTS];
        const struct word *w = *known ? &c->words[*known - 1] : NULL;

        if (!w)
            *known = (unsigned)c->words_len + 1;
        else if (w->len != len || memcmp(w->text, s, len) != 0)
            continue;
        link_to(c, at, w ? w->at : words_add(c, s, len), true);
        return;
    }
    if (s)
        link_to(c, at, words_add(c, s, len), true);
}

static void copy_value(struct copier *c, const struct json_type *type, size_t at);

/* The elements of a list or the entries of a map, each of step bytes. keys: each begins with one. */
static void copy_items(struct copier *c, const struct json_type *elem, size_t step, size_t value_offset, bool keys,
                       size_t at)
{
    const struct json_items list = *(const struct json_items *)(const void *)(c->draft + at);
    size_t items;

    if (!list.len) {
        ((struct json_items *)(void *)(c->draft + at))->items = NULL;
        return;
    }
    items = draft_add(c, list.items, list.len * step);
    link_to(c, at, items, false);
    for (size_t i = 0; i < list.len; i++) {
        if (keys)
            copy_string(c, items + i * step);
        copy_value(c, elem, items + i * step + value_offset);
    }
}

static void copy_field(struct copier *c, const struct json_field *f, size_t at)
{
    const void *target = NULL;
    size_t to;

    switch ((enum json_storage)f->storage) {
    case JSON_IN_PLACE:
    case JSON_INLINE:
        copy_value(c, f->type, at);
        return;
    case JSON_LIST:
        copy_items(c, f->type, f->type->size, 0, false, at);
        return;
    case JSON_POINTER:
    case JSON_RARE:
        memcpy(&target, c->draft + at, sizeof(target));
        to = draft_add(c, target, f->type->size);
        link_to(c, at, to, false);
        copy_value(c, f->type, to);
        return;
    case JSON_ANY:
        memset(c->draft + at, 0, sizeof(target));
        return;
    case JSON_EACH:
    case JSON_IGNORED:
        return;
    }
}

/* Most members have none, or are absent. */
static inline bool has_pointer(const struct json_field *f, const void *member)
{
    if (f->storage == JSON_EACH || f->storage == JSON_IGNORED)
        return false;
    if (f->storage != JSON_IN_PLACE || f->type->elem || f->type->shape == JSON_STRING || f->type->shape >= JSON_BYTES)
        return *(const void *const *)member || f->storage == JSON_INLINE;
    return f->type->shape == JSON_RECORD || (f->type->shape == JSON_SCALAR && f->type->scalar->has_string);
}

/* Follows the pointers of a value that stands in the draft. */
static void copy_value(struct copier *c, const struct json_type *type, size_t at)
{
    const struct json_items *bytes = (const struct json_items *)(const void *)(c->draft + at);
    const struct json_field *fields;
    size_t n;

    switch (type->shape) {
    case JSON_RECORD:
        if (type->derived_bytes)
            memset(c->draft + at + type->size - type->derived_bytes, 0, type->derived_bytes);
        fields = type->fields(&n);
        for (size_t i = 0; i < n; i++) {
            if (!has_pointer(&fields[i], c->draft + at + fields[i].offset))
                continue;
            if (fields[i].storage == JSON_IN_PLACE && fields[i].type->shape == JSON_STRING) /* most are */
                copy_string(c, at + fields[i].offset);
            else
                copy_field(c, &fields[i], at + fields[i].offset);
        }
        return;
    case JSON_MAPPING:
        copy_items(c, type->elem, type->elem_size, type->value_offset, true, at);
        return;
    case JSON_SEQUENCE:
        copy_items(c, type->elem, type->elem->size, 0, false, at);
        return;
    case JSON_STRING:
        copy_string(c, at);
        return;
    case JSON_BYTES:
    case JSON_RAW:
        if (bytes->items)
            link_to(c, at, words_add(c, bytes->items, bytes->len), true);
        return;
    case JSON_SCALAR:
        if (type->scalar->has_string)
            copy_string(c, at + type->scalar->string_offset);
        return;
    default:
        return;
    }
}

/* The draft and the text as one block, with its pointers put right. */
static void copy_finish(const struct copier *c, char *structs)
{
    char *text = structs + c->len;

    memcpy(structs, c->draft, c->len);
    for (size_t i = 0; i < c->words_len; i++)
        memcpy(text + c->words[i].at, c->words[i].text, c->words[i].len); /* the arena is zeroed: a NUL follows */
    for (size_t i = 0; i < c->links_len; i++)
        *(char **)(void *)(structs + c->links[i].from) = (c->links[i].to_text ? text : structs) + c->links[i].to;
}

int json_copy(const struct json_type *type, const void *obj, size_t head_bytes, struct arena *arena, void **ret_copy)
{
    struct copier c = { .len = 0 };
    char *block;

    c.draft = (char *)xgrow(NULL, &c.cap, DRAFT_BYTES, 1);
    c.words = (struct word *)xgrow(NULL, &c.words_cap, DRAFT_STRINGS, sizeof(*c.words));
    c.links = (struct link *)xgrow(NULL, &c.links_cap, DRAFT_STRINGS, sizeof(*c.links));
    (void)draft_add(&c, obj, type->size);
    copy_value(&c, type, 0);
    block = (char *)arena_alloc(arena, head_bytes + c.len + c.text_bytes);
    if (block) {
        copy_finish(&c, block + head_bytes);
        *ret_copy = block + head_bytes;
    }
    free(c.draft);
    free(c.words);
    free(c.links);
    return block ? 0 : -E2BIG;
}

void *json_dup(const struct json_type *type, const void *obj, struct arena *arena)
{
    void *copy = NULL;

    if (json_copy(type, obj, 0, arena, &copy) < 0)
        out_of_memory();
    return copy;
}

void *json_replace(struct arena **arena, const struct json_type *type, const void *obj)
{
    struct arena *old = TAKE(*arena, arena_new(SIZE_MAX));
    void *copy = json_dup(type, obj, *arena);

    (void)arena_unref(old);
    return copy;
}
