/* SPDX-License-Identifier: Apache-2.0 */
/* json_write.c - structs to text by their tables, and texts without a struct piece by piece. */
#include "base/json_write.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/json_nul.h"
#include "base/str.h"
#include "base/utf8.h"
#include "json_walk.h"

/* buf_add(), but without a call if the bytes fit, as they nearly always do. */
WALK_INLINE void json_put(struct buf *out, const char *text, size_t len)
{
    if (out->cap - out->len <= len) {
        buf_add(out, text, len);
        return;
    }
    memcpy(out->data + out->len, text, len);
    out->len += len;
    out->data[out->len] = '\0';
}

static_assert(LIMIT_JSON_DEPTH <= 64, "json_writer.objects has one bit for each level");

static inline bool json_in_object(const struct json_writer *w)
{
    return w->depth > 0 && (w->objects >> (w->depth - 1) & 1);
}

WALK_INLINE void json_before_value(struct json_writer *w)
{
    assert(!json_in_object(w) || w->after_key);
    if (w->comma && !w->after_key)
        json_put(w->out, ",", 1);
    w->comma = true;
    w->after_key = false;
}

WALK_INLINE void json_put_value(struct json_writer *w, const char *text, size_t len)
{
    json_before_value(w);
    json_put(w->out, text, len);
}

WALK_INLINE void json_begin(struct json_writer *w, char bracket)
{
    json_put_value(w, &bracket, 1);
    assert(w->depth < LIMIT_JSON_DEPTH);
    w->objects &= ~(UINT64_C(1) << w->depth);
    w->objects |= (uint64_t)(bracket == '{') << w->depth;
    w->depth++;
    w->comma = false;
}

WALK_INLINE void json_end(struct json_writer *w)
{
    assert(w->depth > 0 && !w->after_key);
    json_put(w->out, json_in_object(w) ? "}" : "]", 1);
    w->depth--;
    w->comma = true;
}

void json_write_object(struct json_writer *w)
{
    json_begin(w, '{');
}

void json_write_array(struct json_writer *w)
{
    json_begin(w, '[');
}

void json_write_end(struct json_writer *w)
{
    json_end(w);
}

static void add_escape(struct buf *out, unsigned char c)
{
    static const char letters[0x20] = {
        ['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't',
    };

    if (c == '"' || c == '\\')
        buf_printf(out, "\\%c", c);
    else if (letters[c])
        buf_printf(out, "\\%c", letters[c]);
    else
        buf_printf(out, "\\u%04x", c);
}

/* Eight at once: none is beyond ASCII, a control character, a quote or a backslash. What a subtraction borrows from the
 * next byte was lacking in one that is not plain. */
WALK_INLINE bool are_plain(const unsigned char *eight)
{
    const uint64_t each = UINT64_C(0x0101010101010101);
    uint64_t v;

    memcpy(&v, eight, sizeof(v));
    return !((v | (v - each * 0x20) | ((v ^ each * '"') - each) | ((v ^ each * '\\') - each)) & each * 0x80);
}

WALK_INLINE void add_quoted(struct buf *out, const char *s, size_t len)
{
    const unsigned char *u = (const unsigned char *)s;
    size_t start = 0, i = 0;

    json_put(out, "\"", 1);
    while (i < len) {
        if (len - i >= sizeof(uint64_t) && are_plain(u + i)) {
            i += sizeof(uint64_t);
            continue;
        }
        bool plain = u[i] >= 0x20 && u[i] != '"' && u[i] != '\\';
        size_t n = !plain ? 0 : u[i] < 0x80 ? 1 : utf8_length(u + i, len - i);

        if (n) {
            i += n;
            continue;
        }
        json_put(out, s + start, i - start);
        if (u[i] < 0x80)
            add_escape(out, u[i]);
        else
            buf_puts(out, UTF8_REPLACEMENT);
        start = ++i;
    }
    json_put(out, s + start, len - start);
    json_put(out, "\"", 1);
}

void json_write_key_n(struct json_writer *w, const char *key, size_t len)
{
    assert(json_in_object(w) && !w->after_key);
    if (w->comma)
        json_put(w->out, ",", 1);
    add_quoted(w->out, key, len);
    json_put(w->out, ":", 1);
    w->after_key = true;
}

void json_write_key(struct json_writer *w, const char *key)
{
    json_write_key_n(w, key, strlen(key));
}

void json_write_string_n(struct json_writer *w, const char *s, size_t len)
{
    json_before_value(w);
    add_quoted(w->out, s, len);
}

void json_write_string(struct json_writer *w, const char *s)
{
    if (s)
        json_write_string_n(w, s, strlen(s));
    else
        json_write_null(w);
}

void json_write_raw(struct json_writer *w, const char *text, size_t len)
{
    json_put_value(w, text, len);
}

WALK_INLINE void write_number(struct json_writer *w, bool negative, uint64_t value)
{
    char text[24], *end = text + sizeof(text), *s = end;

    do {
        *--s = (char)('0' + value % 10);
        value /= 10;
    } while (value);
    if (negative)
        *--s = '-';
    json_put_value(w, s, (size_t)(end - s));
}

void json_write_int(struct json_writer *w, int64_t value)
{
    write_number(w, value < 0, value < 0 ? 0 - (uint64_t)value : (uint64_t)value);
}

void json_write_uint(struct json_writer *w, uint64_t value)
{
    write_number(w, false, value);
}

void json_write_bool(struct json_writer *w, bool value)
{
    json_put_value(w, value ? "true" : "false", value ? 4 : 5);
}

void json_write_null(struct json_writer *w)
{
    json_put_value(w, "null", 4);
}

void json_write_base64(struct json_writer *w, const void *data, size_t len)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const unsigned char *u = (const unsigned char *)data;

    json_before_value(w);
    json_put(w->out, "\"", 1);
    for (size_t i = 0; i < len; i += 3) {
        unsigned v = (unsigned)u[i] << 16 | (i + 1 < len ? (unsigned)u[i + 1] << 8 : 0) | (i + 2 < len ? u[i + 2] : 0);
        char text[4] = { digits[v >> 18], digits[v >> 12 & 63], i + 1 < len ? digits[v >> 6 & 63] : '=',
                         i + 2 < len ? digits[v & 63] : '=' };

        json_put(w->out, text, sizeof(text));
    }
    json_put(w->out, "\"", 1);
}

void json_write_key_string(struct json_writer *w, const char *key, const char *s)
{
    json_write_key(w, key);
    json_write_string(w, s);
}

void json_write_key_int(struct json_writer *w, const char *key, int64_t value)
{
    json_write_key(w, key);
    json_write_int(w, value);
}

void json_write_key_bool(struct json_writer *w, const char *key, bool value)
{
    json_write_key(w, key);
    json_write_bool(w, value);
}

void json_write_key_object(struct json_writer *w, const char *key)
{
    json_write_key(w, key);
    json_write_object(w);
}

void json_write_key_array(struct json_writer *w, const char *key)
{
    json_write_key(w, key);
    json_write_array(w);
}

/*
 * ---- structs to text, by the tables of the decoder ----
 *
 * Empty values are left out, as Go's "omitempty" does, and also embedded records with nothing but empty values;
 * JSON_ALWAYS fields are written as Go writes their empty value.
 */

bool json_record_is_empty(const struct json_type *type, const char *record)
{
    size_t n;
    const struct json_field *fields = type->fields(&n);

    for (size_t i = 0; i < n; i++)
        if (!json_field_is_empty(&fields[i], record + fields[i].offset))
            return false;
    return true;
}

bool json_field_is_blank(const struct json_field *f, const void *member)
{
    bool in_place = f->storage == JSON_IN_PLACE || f->storage == JSON_INLINE;
    size_t n;

    if (in_place && f->type->shape == JSON_STRING)
        return str_empty(*(const char *const *)member);
    if (!in_place || f->type->shape != JSON_RECORD)
        return json_field_is_empty(f, member);
    const struct json_field *fields = f->type->fields(&n);
    for (size_t i = 0; i < n; i++)
        if (!json_field_is_blank(&fields[i], (const char *)member + fields[i].offset))
            return false;
    return true;
}

/* A key of a table has nothing to be escaped. */
WALK_INLINE void write_key(const struct json_field *f, struct json_writer *w)
{
    json_put(w->out, w->comma ? ",\"" : "\"", w->comma ? 2 : 1);
    json_put(w->out, f->key, f->key_len);
    json_put(w->out, "\":", 2);
    w->after_key = true;
}

WALK_INLINE void write_text(const char *s, struct json_writer *w)
{
    json_write_string_n(w, s ? s : "", s ? strlen(s) : 0);
}

/* Values with a mark of their own for "absent", which is written as null. */
static void encode_optional(const struct json_type *type, const void *obj, struct json_writer *w)
{
    const struct json_bytes *bytes = (const struct json_bytes *)obj;
    const struct json_raw *raw = (const struct json_raw *)obj;

    if (json_value_is_empty(type, obj))
        json_write_null(w);
    else if (type->shape == JSON_SCALAR)
        type->scalar->encode(obj, w);
    else if (type->shape == JSON_OPT_BOOL)
        json_write_bool(w, ((const struct opt_bool *)obj)->value);
    else if (type->shape == JSON_OPT_I32)
        json_write_int(w, ((const struct opt_i32 *)obj)->value);
    else if (type->shape == JSON_OPT_I64)
        json_write_int(w, ((const struct opt_i64 *)obj)->value);
    else if (type->shape == JSON_BYTES)
        json_write_base64(w, bytes->data, bytes->len);
    else
        json_write_raw(w, raw->text, raw->len);
}

static void encode_fields(const struct json_type *type, const char *record, struct json_writer *w);
static void encode_items(const struct json_type *type, const struct json_items *list, size_t step, size_t value_offset,
                         bool keys, struct json_writer *w);

WALK_INLINE void encode_value(const struct json_type *type, const void *obj, struct json_writer *w)
{
    switch (type->shape) {
    case JSON_RECORD:
        json_begin(w, '{');
        encode_fields(type, (const char *)obj, w);
        json_end(w);
        break;
    case JSON_MAPPING:
        encode_items(type->elem, (const struct json_items *)obj, type->elem_size, type->value_offset, true, w);
        break;
    case JSON_SEQUENCE:
        encode_items(type->elem, (const struct json_items *)obj, type->elem->size, 0, false, w);
        break;
    case JSON_STRING:
        write_text(*(const char *const *)obj, w);
        break;
    case JSON_BOOL:
        json_write_bool(w, *(const bool *)obj);
        break;
    case JSON_I32:
        json_write_int(w, *(const int32_t *)obj);
        break;
    case JSON_U32:
        json_write_uint(w, *(const uint32_t *)obj);
        break;
    case JSON_WORD:
        json_write_string(w, type->words[*(const uint32_t *)obj]);
        break;
    case JSON_I64:
        json_write_int(w, *(const int64_t *)obj);
        break;
    case JSON_U64:
        json_write_uint(w, *(const uint64_t *)obj);
        break;
    default:
        encode_optional(type, obj, w);
    }
}

/* The elements of a list or the entries of a map, each of step bytes. keys: each begins with one. */
static void encode_items(const struct json_type *type, const struct json_items *list, size_t step, size_t value_offset,
                         bool keys, struct json_writer *w)
{
    json_begin(w, keys ? '{' : '[');
    for (size_t i = 0; i < list->len; i++) {
        const char *item = list->items + i * step;

        if (keys)
            json_write_key(w, *(const char *const *)(const void *)item);
        encode_value(type, item + value_offset, w);
    }
    json_end(w);
}

static void encode_map_with_nul(const struct json_map *map, struct json_writer *w)
{
    json_begin(w, '{');
    for (const struct json_pair *pair = map->items; pair && pair < map->items + map->len; pair++) {
        AUTO(buf_done) struct buf bytes = BUF_INIT(SIZE_MAX);

        json_write_key(w, pair->key);
        if (json_text_has_nul(pair->value)) {
            json_text_to_bytes(pair->value, &bytes);
            json_write_string_n(w, bytes.data, bytes.len);
        } else {
            write_text(pair->value, w);
        }
    }
    json_end(w);
}

static void encode_fields(const struct json_type *type, const char *record, struct json_writer *w)
{
    size_t n;
    const struct json_field *fields = type->fields(&n);

    for (size_t i = 0; i < n; i++) {
        const struct json_field *f = &fields[i];
        const void *member = record + f->offset;
        bool elsewhere = f->storage == JSON_POINTER || f->storage == JSON_RARE;
        const void *value = elsewhere ? *(void *const *)member : member;

        if (f->storage == JSON_IN_PLACE && f->type->shape == JSON_STRING && !(f->flags & JSON_ALWAYS) &&
            !*(const char *const *)value) /* most are */
            continue;
        if (!f->type || (!(f->flags & JSON_ALWAYS) && f->storage != JSON_INLINE && json_field_is_empty(f, member)))
            continue;
        if (f->storage == JSON_INLINE || f->storage == JSON_RARE) {
            encode_fields(f->type, (const char *)value, w);
            continue;
        }
        write_key(f, w);
        if (f->storage == JSON_LIST)
            encode_items(f->type, (const struct json_items *)value, f->type->size, 0, false, w);
        else if (value && f->flags & JSON_KEEP_NUL)
            encode_map_with_nul((const struct json_map *)value, w);
        else if (value)
            encode_value(f->type, value, w);
        else
            json_write_null(w);
    }
}

void json_encode_value(const struct json_type *type, const void *obj, struct json_writer *w)
{
    encode_value(type, obj, w);
}

int json_encode(const struct json_type *type, const void *obj, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_encode_value(type, obj, &w);
    return buf_too_large(out) ? -E2BIG : 0;
}
