/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protobuf.h - converts proto3 messages to and from C structs with field tables, as json.h does for JSON.
 *
 *   #define SHOP_ORDER_FIELDS(F)              \
 *       F(1, value, const char *, customer)   \
 *       F(3, objects, shop_item, items)
 *   PROTOBUF_STRUCT(shop_order, SHOP_ORDER_FIELDS);   header: struct shop_order, shop_order_message
 *   PROTOBUF_TYPE(shop_order, SHOP_ORDER_FIELDS);     one source file: the table
 *
 * PROTOBUF_DEFINE and PROTOBUF_DECLARE, below, do both with one line.
 *
 * A row is F(number, category, type, member), with the number of the field in the .proto file:
 *
 *   value     T      T member                    absent: "", 0, false, len 0
 *   values    T      struct { T const *items; size_t len; }
 *   object    stem   const struct stem *member   absent: NULL
 *   embed     stem   struct stem member          absent: each member is absent; always written
 *   objects   stem   struct { const struct stem *items; size_t len; }
 *
 * T says how a value is read and written: const char * (string), struct json_bytes (bytes), struct json_map
 * (map<string, string>), bool, int32_t (also enums), uint32_t, int64_t, uint64_t, struct opt_i64 (a message with
 * one number in field 1, such as Int64Value). Any other does not compile.
 *
 * A decoded message is allocated in the arena and does not point into the input. Unknown fields are skipped. If a
 * field occurs twice, the last value wins, and messages are merged. A map keeps the wire order and duplicate keys. A
 * string that contains a NUL is rejected, because a C string cannot hold it. A decoded string is never NULL, and the
 * encoder treats NULL as "".
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/json.h"

struct err;

enum protobuf_shape {
    PROTOBUF_STRING,
    PROTOBUF_BYTES,
    PROTOBUF_MAP,
    PROTOBUF_MESSAGE,
    PROTOBUF_BOOL, /* This shape and the following ones are varints. */
    PROTOBUF_I32,
    PROTOBUF_U32,
    PROTOBUF_I64,
    PROTOBUF_U64,
};
enum protobuf_storage { PROTOBUF_IN_PLACE, PROTOBUF_POINTER, PROTOBUF_LIST };
enum { PROTOBUF_FIELDS_MAX = 32 }; /* It limits the rows of one table. */

struct protobuf_type;
struct protobuf_field {
    uint32_t number;
    uint32_t offset;
    const struct protobuf_type *type; /* For a list, this is the element type. */
    enum protobuf_storage storage;
    const char *name; /* for errors */
};
struct protobuf_type {
    const char *name;
    enum protobuf_shape shape;
    uint32_t size;                                         /* This is the size of the C type. */
    const struct protobuf_field *(*fields)(size_t *ret_n); /* PROTOBUF_MESSAGE */
};

extern const struct protobuf_type protobuf_string, protobuf_bytes, protobuf_map, protobuf_bool, protobuf_i32,
    protobuf_u32, protobuf_i64, protobuf_u64, opt_i64_message;

/* This message has no fields, or only ignored ones. */
struct protobuf_nothing {
    bool unused;
};
extern const struct protobuf_type protobuf_nothing_message;

/* Decodes one complete message. ret_struct has the type's size and is written only on success. Returns -EINVAL for
 * malformed input or the wrong type, and -E2BIG if nesting exceeds LIMIT_PROTOBUF_DEPTH or the arena is full. err
 * names the message and the field. */
int protobuf_decode(const struct protobuf_type *type, const void *data, size_t len, struct arena *arena,
                    void *ret_struct, struct err *err);

/* Appends a message. Strings must be UTF-8: other implementations refuse anything else. */
void protobuf_encode(const struct protobuf_type *type, const void *message, struct buf *out);

/* ---- the macros behind the tables ---- */

#define PROTOBUF_STRUCT(stem, FIELDS) \
    struct stem {                     \
        FIELDS(PROTOBUF_MEMBER_)      \
    };                                \
    extern const struct protobuf_type stem##_message

/* The struct and the table, for a message that only one source file uses. */
#define PROTOBUF_DEFINE(stem, FIELDS) \
    PROTOBUF_STRUCT(stem, FIELDS);    \
    PROTOBUF_TYPE(stem, FIELDS)

/* The same for a header. Its tables go into the source file that defines PROTOBUF_TABLES before its first #include. */
#ifdef PROTOBUF_TABLES
#define PROTOBUF_DECLARE PROTOBUF_DEFINE
#else
#define PROTOBUF_DECLARE PROTOBUF_STRUCT
#endif

#define PROTOBUF_TYPE(stem, FIELDS)                                                                            \
    static const struct protobuf_field *stem##_message_fields(size_t *ret_n)                                   \
    {                                                                                                          \
        typedef struct stem protobuf_self;                                                                     \
        static const struct protobuf_field fields[] = { FIELDS(PROTOBUF_FIELD_) };                             \
        *ret_n = sizeof(fields) / sizeof(fields[0]);                                                           \
        return fields;                                                                                         \
    }                                                                                                          \
    const struct protobuf_type stem##_message = {                                                              \
        .name = #stem, .shape = PROTOBUF_MESSAGE, .size = sizeof(struct stem), .fields = stem##_message_fields \
    }

#define PROTOBUF_MEMBER_(number, category, type, member) PROTOBUF_MEMBER_##category(type, member)
#define PROTOBUF_MEMBER_value(type, member)              type member;
#define PROTOBUF_MEMBER_values(type, member) \
    struct {                                 \
        type const *items;                   \
        size_t len;                          \
    } member;
#define PROTOBUF_MEMBER_object(stem, member) const struct stem *member;
#define PROTOBUF_MEMBER_embed(stem, member)  struct stem member;
#define PROTOBUF_MEMBER_objects(stem, member) \
    struct {                                  \
        const struct stem *items;             \
        size_t len;                           \
    } member;

#define PROTOBUF_FIELD_(number, category, type, member) PROTOBUF_FIELD_##category(number, type, member)
#define PROTOBUF_FIELD_AT_(field_number, member, type_, how) \
    { .number = (field_number),                              \
      .offset = offsetof(protobuf_self, member),             \
      .type = (type_),                                       \
      .storage = (how),                                      \
      .name = #member },
#define PROTOBUF_FIELD_value(number, c_type, member) \
    PROTOBUF_FIELD_AT_(number, member, PROTOBUF_TYPE_OF_(((protobuf_self *)0)->member), PROTOBUF_IN_PLACE)
#define PROTOBUF_FIELD_values(number, c_type, member) \
    PROTOBUF_FIELD_AT_(number, member, PROTOBUF_TYPE_OF_(*((protobuf_self *)0)->member.items), PROTOBUF_LIST)
#define PROTOBUF_FIELD_object(number, stem, member) \
    PROTOBUF_FIELD_AT_(number, member, &stem##_message, PROTOBUF_POINTER)
#define PROTOBUF_FIELD_embed(number, stem, member) \
    PROTOBUF_FIELD_AT_(number, member, &stem##_message, PROTOBUF_IN_PLACE)
#define PROTOBUF_FIELD_objects(number, stem, member) PROTOBUF_FIELD_AT_(number, member, &stem##_message, PROTOBUF_LIST)

#define PROTOBUF_TYPE_OF_(lvalue) \
    _Generic((lvalue),                      \
        const char *: &protobuf_string,     \
        struct json_bytes: &protobuf_bytes, \
        struct json_map: &protobuf_map,     \
        struct opt_i64: &opt_i64_message,   \
        bool: &protobuf_bool,               \
        int32_t: &protobuf_i32,             \
        uint32_t: &protobuf_u32,            \
        int64_t: &protobuf_i64,             \
        uint64_t: &protobuf_u64)
