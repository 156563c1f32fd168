/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "shop_message.h"

static struct arena *arena;

static void arena_begin(void)
{
    arena = arena_new(64 * KIB);
}

static void arena_end(void)
{
    arena = arena_unref(arena);
}

EACH_FACT(arena_begin, arena_end);

#define DECODE(text, order, err) protobuf_decode(&shop_order_message, text, sizeof(text) - 1, arena, order, err)

static void check_refused(const void *text, size_t len, int code, const char *message)
{
    struct shop_order order = { .small = 7 };
    struct err err = ERR_INIT;

    assert_int_equal(protobuf_decode(&shop_order_message, text, len, arena, &order, &err), code);
    assert_string_equal(err.msg, message);
    assert_int_equal(order.small, 7);
}
#define REFUSED(text, code, message) check_refused(text, sizeof(text) - 1, code, message)

FACT(each_field_type_has_its_wire_format)
{
    static const struct json_pair labels[] = { { "a", "b" }, { "c", "" } };
    static const int64_t numbers[] = { 1, -1 };
    static const char *const tags[] = { "x", "" };
    static const struct shop_item gift = { .name = "g", .tags = { tags, 2 } };
    static const struct protobuf_nothing nothing;
    const struct shop_order order = {
        .customer = "me",
        .paid = true,
        .small = -1,
        .positive = 300,
        .large = INT64_MIN,
        .huge = UINT64_MAX,
        .seal = { (const unsigned char *)"\0", 1 },
        .labels = { labels, 2 },
        .numbers = { numbers, 2 },
        .gift = &gift,
        .items = { &gift, 1 },
        .empty = &nothing,
    };
    static const char expected[] = "\x0a\x02me"
                                   "\x10\x01"
                                   "\x18\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
                                   "\x20\xac\x02"
                                   "\x28\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01"
                                   "\x30\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
                                   "\x3a\x01\0"
                                   "\x42\x06\x0a\x01"
                                   "a\x12\x01"
                                   "b\x42\x03\x0a\x01"
                                   "c"
                                   "\x48\x01\x48\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
                                   "\x52\x08\x0a\x01g\x12\x01x\x12\0"
                                   "\x5a\0"
                                   "\x82\x01\x08\x0a\x01g\x12\x01x\x12\0"
                                   "\x8a\x01\0";
    AUTO(buf_done) struct buf out = BUF_TEXT;

    protobuf_encode(&shop_order_message, &order, &out);
    assert_int_equal(out.len, sizeof(expected) - 1);
    assert_memory_equal(out.data, expected, out.len);
}

FACT(a_message_survives_a_round_trip)
{
    static const struct json_pair labels[] = { { "a", "b" } };
    static const struct shop_shelf inner[] = { { .height = 1 }, { .height = -2 } };
    static const struct shop_shelf shelf = { .shelves = { inner, 2 } };
    const struct shop_order order = { .labels = { labels, 1 }, .shelf = &shelf, .first = { .name = "f" } };
    struct shop_order back;
    AUTO(buf_done) struct buf out = BUF_TEXT;

    protobuf_encode(&shop_order_message, &order, &out);
    assert_int_equal(protobuf_decode(&shop_order_message, out.data, out.len, arena, &back, NULL), 0);
    assert_string_equal(json_map_get(&back.labels, "a"), "b");
    assert_int_equal(back.shelf->shelves.len, 2);
    assert_int_equal(back.shelf->shelves.items[1].height, -2);
    assert_string_equal(back.first.name, "f");
    assert_string_equal(back.customer, "");
    assert_null(back.gift);
}

#define SHOP_OFFER_FIELDS(F)            \
    F(1, value, struct opt_i64, absent) \
    F(2, value, struct opt_i64, zero)   \
    F(3, value, struct opt_i64, seven)
PROTOBUF_DEFINE(shop_offer, SHOP_OFFER_FIELDS);

FACT(an_optional_number_differs_from_zero)
{
    const struct shop_offer offer = { .absent = { false, 1 }, .zero = { true, 0 }, .seven = { true, 7 } };
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct shop_offer back;

    protobuf_encode(&shop_offer_message, &offer, &out);
    assert_int_equal(out.len, 6);
    assert_memory_equal(out.data, "\x12\0\x1a\x02\x08\x07", out.len);
    assert_int_equal(protobuf_decode(&shop_offer_message, out.data, out.len, arena, &back, NULL), 0);
    assert_false(back.absent.has);
    assert_true(back.zero.has && back.zero.value == 0);
    assert_true(back.seven.has && back.seven.value == 7);
}

FACT(unknown_fields_of_all_wire_types_are_skipped)
{
    struct shop_order order;

    assert_int_equal(DECODE("\xa0\x06\x05\xa1\x06"
                            "12345678\xa2\x06\x02xy\xa5\x06"
                            "1234\x10\x01",
                            &order, NULL),
                     0);
    assert_true(order.paid);
}

FACT(absent_strings_are_empty_at_every_depth)
{
    struct shop_order order;

    assert_int_equal(DECODE("\x42\x00\x52\x00\x82\x01\x00", &order, NULL), 0);
    assert_string_equal(order.customer, "");
    assert_string_equal(order.labels.items[0].key, "");
    assert_string_equal(order.labels.items[0].value, "");
    assert_string_equal(order.gift->name, "");
    assert_string_equal(order.first.name, "");
    assert_string_equal(order.items.items[0].name, "");
}

FACT(numbers_may_be_packed)
{
    struct shop_order order;

    assert_int_equal(DECODE("\x48\x05\x4a\x03\x01\xac\x02\x48\x06", &order, NULL), 0);
    assert_int_equal(order.numbers.len, 4);
    assert_int_equal(order.numbers.items[2], 300);
    assert_int_equal(order.numbers.items[3], 6);
}

FACT(two_occurrences_of_a_message_field_are_merged)
{
    struct shop_order order;

    assert_int_equal(DECODE("\x52\x06\x0a\x01g\x12\x01x\x52\x03\x12\x01y", &order, NULL), 0);
    assert_string_equal(order.gift->name, "g");
    assert_int_equal(order.gift->tags.len, 2);
    assert_string_equal(order.gift->tags.items[0], "x");
    assert_string_equal(order.gift->tags.items[1], "y");
}

FACT(malformed_input_is_rejected_with_the_field_path)
{
    REFUSED("\x0a\x05me", -EINVAL, "shop_order: malformed"); /* The length exceeds the input. */
    REFUSED("\x18\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", -EINVAL, "shop_order: malformed");
    REFUSED("\x0b\x0c", -EINVAL, "shop_order: malformed");              /* a group */
    REFUSED("\x02\0", -EINVAL, "shop_order: malformed");                /* field 0 */
    REFUSED("\x4a\x01\x80", -EINVAL, "shop_order: numbers: malformed"); /* a truncated packed field */
    REFUSED("\x08\x01", -EINVAL, "shop_order: customer: expected string, got wire type 0");
    REFUSED("\x12\x01x", -EINVAL, "shop_order: paid: expected bool, got wire type 2");
    REFUSED("\x52\x04\x0a\x02g\0", -EINVAL, "shop_order: gift: name: the string contains a NUL character");
}

FACT(depth_and_size_have_limits)
{
    AUTO(buf_done) struct buf deep = BUF_TEXT, wide = BUF_TEXT;
    struct err err = ERR_INIT;
    struct shop_order order;

    for (int i = 0; i < LIMIT_PROTOBUF_DEPTH; i++) { /* Each round wraps the message in another one. */
        AUTO(buf_done) struct buf around = BUF_TEXT;
        buf_putc(&around, 0x0a);
        buf_putc(&around, (char)deep.len);
        buf_add(&around, buf_str(&deep), deep.len);
        deep.len = 0;
        buf_add(&deep, around.data, around.len);
    }
    struct shop_shelf shelf;
    assert_int_equal(protobuf_decode(&shop_shelf_message, deep.data, deep.len, arena, &shelf, &err), -E2BIG);
    assert_non_null(strstr(err.msg, "nested deeper than 32 levels"));
    assert_int_equal(protobuf_decode(&shop_shelf_message, deep.data + 2, deep.len - 2, arena, &shelf, &err), 0);

    for (int i = 0; i < 4096; i++) /* This takes 12 KiB on the wire, and about 100 KiB in memory. */
        buf_add(&wide, "\x82\x01\0", 3);
    assert_int_equal(protobuf_decode(&shop_order_message, wide.data, wide.len, arena, &order, &err), -E2BIG);
    assert_string_equal(err.msg, "shop_order: the message is too large");
}
