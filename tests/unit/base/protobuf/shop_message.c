/* SPDX-License-Identifier: Apache-2.0 */
#include "shop_message.h"

PROTOBUF_TYPE(shop_item, SHOP_ITEM_FIELDS);
PROTOBUF_TYPE(shop_shelf, SHOP_SHELF_FIELDS);
PROTOBUF_TYPE(shop_order, SHOP_ORDER_FIELDS);
