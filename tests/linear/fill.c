/* SPDX-License-Identifier: Apache-2.0 */
#include "fill.h"

#include <assert.h>

#include "base/mem.h"
#include "base/str.h"

/* One word, a path, references to a variable without and with their end, and the separators of small parsers. */
static const char *const patterns[] = { "a", "a/", "$(", "$(a)", "a=,.:" };

static bool is_record(const struct json_field *f)
{
    return f->type->shape == JSON_RECORD;
}

static bool is_inline(const struct json_field *f)
{
    return f->storage == JSON_INLINE || f->storage == JSON_RARE;
}

static bool can_grow(const struct json_field *f)
{
    return f->storage == JSON_LIST || f->type->shape == JSON_MAPPING;
}

/* The type of the values that a field finally holds. */
static const struct json_type *leaf_type(const struct json_type *type)
{
    while (type->elem)
        type = type->elem;
    return type;
}

static bool is_text(const struct json_type *type)
{
    return type->shape == JSON_STRING || type->shape == JSON_RAW || str_eq(type->name, "k8s_int_or_string");
}

/* ---- The cases ---- */

struct enumeration {
    struct fill_case current;
    void (*fn)(void *user, const struct fill_case *c);
    void *user;
};

static void emit_cases_of_last_field(struct enumeration *e)
{
    struct fill_case *c = &e->current;
    const struct json_field *last = c->path[c->path_len - 1];
    bool is_nearest = true;

    /* A plain value grows only the nearest list, because the outer ones grow for the record that has the value. */
    c->pattern = NULL;
    for (size_t i = c->path_len; i-- > 0;) {
        if (!can_grow(c->path[i]))
            continue;
        c->grown = i;
        if (is_nearest || is_record(last))
            e->fn(e->user, c);
        is_nearest = false;
    }
    if (!is_text(leaf_type(last->type)))
        return;
    c->grown = FILL_DEPTH_MAX;
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        c->pattern = patterns[i];
        e->fn(e->user, c);
    }
}

static void enumerate_record(struct enumeration *e, const struct json_type *type)
{
    struct fill_case *c = &e->current;
    size_t len;
    const struct json_field *fields = type->fields(&len);

    assert(c->path_len < FILL_DEPTH_MAX);
    for (const struct json_field *f = fields; f < fields + len; f++) {
        if (!f->type) /* The decoder skips it. */
            continue;
        c->path[c->path_len++] = f;
        if (!is_inline(f))
            emit_cases_of_last_field(e);
        if (leaf_type(f->type)->shape == JSON_RECORD)
            enumerate_record(e, leaf_type(f->type));
        c->path_len--;
    }
}

void fill_each_case(const struct json_type *type, const struct fill_hint *hints,
                    void (*fn)(void *user, const struct fill_case *c), void *user)
{
    struct enumeration e = { .current = { .type = type, .hints = hints }, .fn = fn, .user = user };

    enumerate_record(&e, type);
}

char *fill_case_name(const struct fill_case *c)
{
    struct buf name = BUF_TEXT;

    for (size_t i = 0; i < c->path_len; i++) {
        if (is_inline(c->path[i]))
            continue;
        buf_printf(&name, "%s%s", name.len ? "." : "", c->path[i]->key);
        if (can_grow(c->path[i]))
            buf_puts(&name, i == c->grown ? "[*]" : "[]");
    }
    if (c->pattern)
        buf_printf(&name, "=%s", c->pattern);
    return buf_take(&name);
}

/* ---- The objects ---- */

struct position {
    const struct fill_case *c;
    size_t size;
    struct buf *out;
    size_t depth;    /* in the case's path */
    bool is_on_path; /* All fields so far are those of the path. */
    bool is_in_grown_list;
    size_t index;     /* in the grown list */
    const char *list; /* the key of the nearest list */
    const struct fill_hint *hint;
};

void fill_write_text(const char *text, size_t index, const char *list, struct buf *out)
{
    for (const char *c = text; *c; c++) {
        if (*c == '#')
            buf_printf(out, "%zu", index + 1);
        else if (*c == '@')
            buf_printf(out, "10.%zu.%zu.%zu", 1 + index / 32768, index / 128 % 256, index % 128 * 2);
        else if (*c == '%')
            buf_puts(out, list);
        else if (*c == '\'')
            buf_putc(out, '"');
        else
            buf_putc(out, *c);
    }
}

static const struct fill_hint *find_hint(const struct fill_hint *hints, const struct json_type *record, const char *key)
{
    static const struct fill_hint none;

    for (const struct fill_hint *hint = hints; hint->key; hint++)
        if (str_eq(hint->key, key) && (!hint->type || str_eq(hint->type, record->name)))
            return hint;
    return &none;
}

static const char *generic_value(const struct json_type *type)
{
    if (type->shape == JSON_BOOL || type->shape == JSON_OPT_BOOL)
        return "true";
    if (type->shape == JSON_STRING || type->shape == JSON_WORD)
        return "'n#'";
    if (type->shape == JSON_BYTES)
        return "'dmFsdWU='";
    if (type->shape == JSON_RAW)
        return "{'n':#}";
    if (type->shape == JSON_SCALAR && str_eq(type->scalar->expected, "time"))
        return "'2026-01-01T00:00:00Z'";
    return "#";
}

static void write_members(struct position at, const struct json_type *type);

static void write_value(struct position at, const struct json_type *type)
{
    const bool is_last = at.is_on_path && at.depth == at.c->path_len;

    if (is_last && at.c->pattern) {
        buf_putc(at.out, '"');
        for (size_t i = 0; i < at.size; i++)
            buf_puts(at.out, at.c->pattern);
        buf_putc(at.out, '"');
    } else if (type->shape == JSON_RECORD) {
        buf_putc(at.out, '{');
        write_members(at, type);
        buf_putc(at.out, '}');
    } else {
        fill_write_text(str_or(at.hint->value, generic_value(type)), at.index, at.list, at.out);
    }
}

static void write_separator(struct buf *out)
{
    const char last = out->data[out->len - 1];

    if (last != '{' && last != '[')
        buf_putc(out, ',');
}

static bool grows(const struct position *at)
{
    const struct fill_case *c = at->c;

    if (c->pattern || at->is_in_grown_list)
        return false;
    if (at->is_on_path && at->depth - 1 == c->grown)
        return true;
    AUTO(free) char *word = xasprintf(" %s ", c->path[c->grown]->key);

    return at->hint->follows && strstr(at->hint->follows, word);
}

static void write_entry(struct position at, const struct json_type *value_type)
{
    static const struct fill_hint none;
    const bool is_list = value_type->shape == JSON_SEQUENCE;

    fill_write_text(str_or(at.hint->value, "'n#'"), at.index, at.list, at.out);
    at.hint = &none;
    buf_puts(at.out, is_list ? ":[" : ":");
    write_value(at, leaf_type(value_type));
    buf_puts(at.out, is_list ? "]" : "");
}

static void write_elements(struct position at, const struct json_field *f)
{
    const bool is_map = f->storage != JSON_LIST;
    const bool is_grown = grows(&at);
    const size_t len = is_grown ? at.size : 1;

    at.list = f->key;
    at.is_in_grown_list |= is_grown;
    buf_putc(at.out, is_map ? '{' : '[');
    for (size_t i = 0; i < len; i++) {
        if (is_grown)
            at.index = i;
        write_separator(at.out);
        if (is_map)
            write_entry(at, f->type->elem);
        else
            write_value(at, f->type);
    }
    buf_putc(at.out, is_map ? '}' : ']');
}

static bool is_set(const struct json_field *f, const struct fill_hint *hint, const struct json_field *next_on_path)
{
    if (f == next_on_path || hint->use == FILL_ALWAYS || f->storage == JSON_INLINE)
        return true;
    if (hint->use != FILL_FALLBACK)
        return f->flags & (JSON_ALWAYS | JSON_REQUIRED);
    return !next_on_path || (next_on_path->storage != JSON_POINTER && next_on_path->storage != JSON_RARE);
}

static void write_members(struct position at, const struct json_type *type)
{
    const bool path_continues = at.is_on_path && at.depth < at.c->path_len;
    const struct json_field *next_on_path = path_continues ? at.c->path[at.depth] : NULL;
    size_t len;
    const struct json_field *fields = type->fields(&len);

    for (const struct json_field *f = fields; f < fields + len; f++) {
        struct position inner = at;

        inner.hint = find_hint(at.c->hints, type, f->key);
        inner.is_on_path = f == next_on_path;
        inner.depth++;
        if (!f->type || !is_set(f, inner.hint, next_on_path))
            continue;
        if (is_inline(f)) {
            write_members(inner, f->type);
            continue;
        }
        write_separator(at.out);
        buf_printf(at.out, "\"%s\":", f->key);
        if (can_grow(f))
            write_elements(inner, f);
        else
            write_value(inner, f->type);
    }
}

void fill_write(const struct fill_case *c, size_t size, struct buf *out)
{
    const struct position at = { .c = c, .size = size, .out = out, .is_on_path = true, .list = "" };

    buf_putc(out, '{');
    write_members(at, c->type);
    buf_putc(out, '}');
}
