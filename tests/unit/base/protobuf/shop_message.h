/* SPDX-License-Identifier: Apache-2.0 */
/* shop_message.h - a message with members of every kind, for the test and the fuzzer of the codec. */
#pragma once

#include "base/protobuf.h"

#define SHOP_ITEM_FIELDS(F)         \
    F(1, value, const char *, name) \
    F(2, values, const char *, tags)
PROTOBUF_STRUCT(shop_item, SHOP_ITEM_FIELDS);

#define SHOP_SHELF_FIELDS(F)           \
    F(1, objects, shop_shelf, shelves) \
    F(2, value, int32_t, height)
PROTOBUF_STRUCT(shop_shelf, SHOP_SHELF_FIELDS);

#define SHOP_ORDER_FIELDS(F)               \
    F(1, value, const char *, customer)    \
    F(2, value, bool, paid)                \
    F(3, value, int32_t, small)            \
    F(4, value, uint32_t, positive)        \
    F(5, value, int64_t, large)            \
    F(6, value, uint64_t, huge)            \
    F(7, value, struct json_bytes, seal)   \
    F(8, value, struct json_map, labels)   \
    F(9, values, int64_t, numbers)         \
    F(10, object, shop_item, gift)         \
    F(11, embed, shop_item, first)         \
    F(16, objects, shop_item, items)       \
    F(17, object, protobuf_nothing, empty) \
    F(2047, object, shop_shelf, shelf)
PROTOBUF_STRUCT(shop_order, SHOP_ORDER_FIELDS);
