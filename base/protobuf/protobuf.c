/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protobuf.c - reads and writes the wire format, driven by the field tables.
 *
 * A message is read in two passes. The first counts the elements of repeated fields, and the second fills the struct.
 * The first pass skips nested content cheaply, because it is length-prefixed.
 *
 * Spec: protobuf.dev, "Encoding"
 */
#include "base/protobuf.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/protobuf_write.h"

#define PLAIN(stem, c_type, how) \
    const struct protobuf_type protobuf_##stem = { .name = #stem, .shape = how, .size = sizeof(c_type) }

PLAIN(string, const char *, PROTOBUF_STRING);
PLAIN(bytes, struct json_bytes, PROTOBUF_BYTES);
PLAIN(map, struct json_map, PROTOBUF_MAP);
PLAIN(bool, bool, PROTOBUF_BOOL);
PLAIN(i32, int32_t, PROTOBUF_I32);
PLAIN(u32, uint32_t, PROTOBUF_U32);
PLAIN(i64, int64_t, PROTOBUF_I64);
PLAIN(u64, uint64_t, PROTOBUF_U64);

static const struct protobuf_field *protobuf_no_fields(size_t *ret_n)
{
    *ret_n = 0;
    return NULL;
}

const struct protobuf_type protobuf_nothing_message = { .name = "protobuf_nothing",
                                                        .shape = PROTOBUF_MESSAGE,
                                                        .size = sizeof(struct protobuf_nothing),
                                                        .fields = protobuf_no_fields };

/* An entry of a map<string, string> is a message of two fields. */
#define PAIR_FIELDS(F)             \
    F(1, value, const char *, key) \
    F(2, value, const char *, value)
PROTOBUF_TYPE(json_pair, PAIR_FIELDS);

/* The presence of this message is its member "has". */
#define OPT_I64_FIELDS(F) F(1, value, int64_t, value)
PROTOBUF_TYPE(opt_i64, OPT_I64_FIELDS);

struct items { /* Every list and map begins with this layout. */
    const void *items;
    size_t len;
};

/* ---- reading ---- */

enum wire { WIRE_VARINT = 0, WIRE_64 = 1, WIRE_BYTES = 2, WIRE_32 = 5 };

struct cursor {
    const unsigned char *at, *end;
};
struct raw_field {
    uint64_t number;
    unsigned wire;
    uint64_t value;        /* WIRE_VARINT */
    struct cursor payload; /* other wire types */
};

struct reader {
    struct arena *arena;
    struct err *err;
    unsigned depth;
};

static bool read_varint(struct cursor *c, uint64_t *ret)
{
    uint64_t value = 0;

    for (unsigned shift = 0; shift < 64 && c->at < c->end; shift += 7) {
        unsigned char byte = *c->at++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (!(byte & 0x80)) {
            *ret = value;
            return true;
        }
    }
    return false;
}

/* Returns false for a malformed field. That includes groups, which proto3 does not have. */
static bool protobuf_read_field(struct cursor *c, struct raw_field *ret)
{
    uint64_t key, len = 0;

    if (!read_varint(c, &key) || key >> 3 == 0 || key >> 3 > UINT32_MAX >> 3)
        return false;
    ret->number = key >> 3;
    ret->wire = key & 7;
    if (ret->wire == WIRE_VARINT)
        return read_varint(c, &ret->value);
    switch (ret->wire) {
    case WIRE_64:
        len = 8;
        break;
    case WIRE_32:
        len = 4;
        break;
    case WIRE_BYTES:
        if (!read_varint(c, &len))
            return false;
        break;
    default:
        return false;
    }
    if (len > (size_t)(c->end - c->at))
        return false;
    ret->payload = (struct cursor){ c->at, c->at + len };
    c->at += len;
    return true;
}

static const struct protobuf_field *protobuf_find_field(const struct protobuf_field *fields, size_t n, uint64_t number)
{
    for (size_t i = 0; i < n; i++)
        if (fields[i].number == number)
            return &fields[i];
    return NULL;
}

static bool is_list(const struct protobuf_field *f)
{
    return f->storage == PROTOBUF_LIST || f->type->shape == PROTOBUF_MAP;
}

static const struct protobuf_type *element_of(const struct protobuf_field *f)
{
    return f->type->shape == PROTOBUF_MAP ? &json_pair_message : f->type;
}

/* Numbers may come one by one, or packed into one field. */
static bool is_packed(const struct protobuf_field *f, const struct raw_field *raw)
{
    return f->storage == PROTOBUF_LIST && f->type->shape >= PROTOBUF_BOOL && raw->wire == WIRE_BYTES;
}

static size_t count_elements(const struct protobuf_field *f, const struct raw_field *raw)
{
    size_t len = 0;

    if (!is_packed(f, raw))
        return 1;
    for (const unsigned char *at = raw->payload.at; at < raw->payload.end; at++)
        if (!(*at & 0x80)) /* the last byte of a varint */
            len++;
    return len;
}

static int protobuf_fail_too_large(struct reader *r)
{
    return err_set(r->err, -E2BIG, "the message is too large");
}

static int read_message(struct reader *r, const struct protobuf_type *type, struct cursor c, char *record);

static void store_number(const struct protobuf_type *type, uint64_t value, void *dest)
{
    switch (type->shape) {
    case PROTOBUF_BOOL:
        *(bool *)dest = value != 0;
        break;
    case PROTOBUF_I32:
    case PROTOBUF_U32:
        *(uint32_t *)dest = (uint32_t)value;
        break;
    default:
        *(uint64_t *)dest = value;
    }
}

static int protobuf_read_value(struct reader *r, const struct protobuf_type *type, const struct raw_field *raw,
                               void *dest)
{
    size_t len = (size_t)(raw->payload.end - raw->payload.at);

    if (raw->wire != (type->shape >= PROTOBUF_BOOL ? WIRE_VARINT : WIRE_BYTES))
        return err_set(r->err, -EINVAL, "expected %s, got wire type %u", type->name, raw->wire);
    if (type == &opt_i64_message)
        ((struct opt_i64 *)dest)->has = true;
    if (type->shape == PROTOBUF_MESSAGE)
        return read_message(r, type, raw->payload, dest);
    if (type->shape == PROTOBUF_STRING) {
        if (memchr(raw->payload.at, '\0', len))
            return err_set(r->err, -EINVAL, "the string contains a NUL character");
        *(const char **)dest = arena_strndup(r->arena, (const char *)raw->payload.at, len);
        return *(const char **)dest ? 0 : protobuf_fail_too_large(r);
    }
    if (type->shape == PROTOBUF_BYTES) {
        *(struct json_bytes *)dest = (struct json_bytes){ arena_copy(r->arena, raw->payload.at, len), len };
        return ((struct json_bytes *)dest)->data ? 0 : protobuf_fail_too_large(r);
    }
    store_number(type, raw->value, dest);
    return 0;
}

static int read_elements(struct reader *r, const struct protobuf_field *f, struct raw_field *raw, struct items *list)
{
    const struct protobuf_type *type = element_of(f);
    char *items = (char *)(uintptr_t)list->items;
    uint64_t value;

    if (!is_packed(f, raw))
        return protobuf_read_value(r, type, raw, items + list->len++ * type->size);
    while (raw->payload.at < raw->payload.end) {
        if (!read_varint(&raw->payload, &value))
            return err_set(r->err, -EINVAL, "malformed");
        store_number(type, value, items + list->len++ * type->size);
    }
    return 0;
}

static int read_member(struct reader *r, const struct protobuf_field *f, struct raw_field *raw, char *member)
{
    if (is_list(f))
        return read_elements(r, f, raw, (struct items *)(void *)member);
    if (f->storage == PROTOBUF_POINTER) {
        void **object = (void **)(void *)member;
        if (!*object)
            *object = arena_alloc(r->arena, f->type->size);
        return *object ? protobuf_read_value(r, f->type, raw, *object) : protobuf_fail_too_large(r);
    }
    return protobuf_read_value(r, f->type, raw, member);
}

/* Grows the lists. They already have elements if the message occurs more than once and is merged. */
static int protobuf_grow_lists(struct reader *r, const struct protobuf_field *fields, const size_t *counts, size_t n,
                               char *record)
{
    for (size_t i = 0; i < n; i++) {
        struct items *list = (struct items *)(void *)(record + fields[i].offset);
        size_t size = element_of(&fields[i])->size;
        if (!counts[i])
            continue;
        char *items = arena_alloc(r->arena, (list->len + counts[i]) * size);
        if (!items)
            return protobuf_fail_too_large(r);
        if (list->len)
            memcpy(items, list->items, list->len * size);
        list->items = items;
    }
    return 0;
}

/* proto3 does not send empty strings. This also covers the embedded messages that are absent. */
static void fill_absent_strings(const struct protobuf_type *type, char *record)
{
    size_t n;
    const struct protobuf_field *fields = type->fields(&n);

    for (size_t i = 0; i < n; i++) {
        void *member = record + fields[i].offset;

        if (fields[i].storage != PROTOBUF_IN_PLACE)
            continue;
        if (fields[i].type->shape == PROTOBUF_MESSAGE)
            fill_absent_strings(fields[i].type, member);
        else if (fields[i].type->shape == PROTOBUF_STRING && !*(const char **)member)
            *(const char **)member = "";
    }
}

static int read_message(struct reader *r, const struct protobuf_type *type, struct cursor c, char *record)
{
    size_t n, counts[PROTOBUF_FIELDS_MAX] = { 0 };
    const struct protobuf_field *fields = type->fields(&n), *f;
    struct raw_field raw = { .number = 0 };

    assert(n <= PROTOBUF_FIELDS_MAX);
    if (r->depth == LIMIT_PROTOBUF_DEPTH)
        return err_set(r->err, -E2BIG, "nested deeper than %d levels", LIMIT_PROTOBUF_DEPTH);
    for (struct cursor scan = c; scan.at < scan.end;) {
        if (!protobuf_read_field(&scan, &raw))
            return err_set(r->err, -EINVAL, "malformed");
        f = protobuf_find_field(fields, n, raw.number);
        if (f && is_list(f))
            counts[f - fields] += count_elements(f, &raw);
    }
    if (protobuf_grow_lists(r, fields, counts, n, record) < 0)
        return -E2BIG;
    r->depth++;
    while (protobuf_read_field(&c, &raw)) {
        f = protobuf_find_field(fields, n, raw.number);
        int rc = f ? read_member(r, f, &raw, record + f->offset) : 0;
        if (rc < 0)
            return err_wrap(r->err, "%s", f->name);
    }
    r->depth--;
    fill_absent_strings(type, record);
    return 0;
}

int protobuf_decode(const struct protobuf_type *type, const void *data, size_t len, struct arena *arena,
                    void *ret_struct, struct err *err)
{
    const struct cursor all = { data, (const unsigned char *)data + len };
    struct err why = ERR_INIT;
    struct reader r = { .arena = arena, .err = &why };
    void *record = arena_alloc(arena, type->size);

    int result = -E2BIG;
    if (record)
        result = read_message(&r, type, all, record);
    else
        (void)protobuf_fail_too_large(&r);
    if (result < 0) {
        err_copy(err, &why);
        return err_wrap(err, "%s", type->name);
    }
    memcpy(ret_struct, record, type->size);
    return 0;
}

/* ---- writing ---- */

static size_t put_varint(char out[10], uint64_t value)
{
    size_t len = 0;

    for (; value >= 0x80; value >>= 7)
        out[len++] = (char)(value | 0x80);
    out[len++] = (char)value;
    return len;
}

static void write_varint(struct buf *out, uint64_t value)
{
    char text[10];

    buf_add(out, text, put_varint(text, value));
}

static void write_bytes(struct buf *out, const void *data, size_t len)
{
    write_varint(out, len);
    buf_add(out, data, len);
}

static uint64_t protobuf_number(const struct protobuf_type *type, const void *value)
{
    switch (type->shape) {
    case PROTOBUF_BOOL:
        return *(const bool *)value;
    case PROTOBUF_I32:
        return (uint64_t)(int64_t)(*(const int32_t *)value); /* A negative value takes ten bytes, like an int64. */
    case PROTOBUF_U32:
        return *(const uint32_t *)value;
    default:
        return *(const uint64_t *)value;
    }
}

static void write_value(const struct protobuf_type *type, const void *value, struct buf *out)
{
    const struct json_bytes *bytes = value;
    const char *text = type->shape == PROTOBUF_STRING ? *(const char *const *)value : NULL;
    size_t begin, len, head;
    char length[10];

    if (type->shape == PROTOBUF_STRING) {
        if (!text)
            text = "";
        write_bytes(out, text, strlen(text));
    } else if (type->shape == PROTOBUF_BYTES) {
        write_bytes(out, bytes->data, bytes->len);
    } else if (type->shape != PROTOBUF_MESSAGE) {
        write_varint(out, protobuf_number(type, value));
    } else { /* The length prefix is known only after encoding, so it is inserted then. */
        begin = out->len;
        protobuf_encode(type, value, out);
        len = out->len - begin;
        head = put_varint(length, len);
        buf_add(out, length, head);
        memmove(out->data + begin + head, out->data + begin, len);
        memcpy(out->data + begin, length, head);
    }
}

static bool has_value(const struct protobuf_type *type, const void *value)
{
    switch (type->shape) {
    case PROTOBUF_STRING:
        return *(const char *const *)value && **(const char *const *)value;
    case PROTOBUF_BYTES:
        return ((const struct json_bytes *)value)->len > 0;
    case PROTOBUF_MESSAGE:
        return type != &opt_i64_message || ((const struct opt_i64 *)value)->has;
    default:
        return protobuf_number(type, value) != 0;
    }
}

void protobuf_encode(const struct protobuf_type *type, const void *message, struct buf *out)
{
    size_t n;
    const struct protobuf_field *fields = type->fields(&n);

    for (size_t i = 0; i < n; i++) {
        const struct protobuf_field *f = &fields[i];
        const struct protobuf_type *element = element_of(f);
        const void *member = (const char *)message + f->offset;
        struct items list = { member, 1 };
        if (is_list(f))
            list = *(const struct items *)member;
        else if (f->storage == PROTOBUF_POINTER)
            list = (struct items){ *(const void *const *)member, *(const void *const *)member != NULL };
        for (size_t k = 0; k < list.len; k++) {
            const void *value = (const char *)list.items + k * element->size;
            if (!is_list(f) && !has_value(element, value))
                continue;
            write_varint(out, (uint64_t)f->number << 3 | (element->shape >= PROTOBUF_BOOL ? WIRE_VARINT : WIRE_BYTES));
            write_value(element, value, out);
        }
    }
}

void protobuf_write_int(struct buf *out, uint32_t number, int64_t value)
{
    write_varint(out, (uint64_t)number << 3 | WIRE_VARINT);
    write_varint(out, (uint64_t)value);
}

void protobuf_write_bytes(struct buf *out, uint32_t number, const void *data, size_t len)
{
    write_varint(out, (uint64_t)number << 3 | WIRE_BYTES);
    write_bytes(out, data, len);
}
