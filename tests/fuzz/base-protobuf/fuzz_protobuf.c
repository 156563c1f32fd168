/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_protobuf.c - decodes arbitrary bytes as a message with fields of every type. A decoded message must survive a
 * round trip through the encoder and the decoder. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "shop_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB), *more = arena_new(8 * MIB);
    AUTO(buf_done) struct buf once = BUF_TEXT, twice = BUF_TEXT;
    struct shop_order order, again;
    struct err err = ERR_INIT;

    if (protobuf_decode(&shop_order_message, data, size, arena, &order, &err) < 0) {
        if (!err.msg[0])
            abort();
        return 0;
    }
    protobuf_encode(&shop_order_message, &order, &once);
    if (protobuf_decode(&shop_order_message, buf_str(&once), once.len, more, &again, &err) < 0)
        abort();
    protobuf_encode(&shop_order_message, &again, &twice);
    if (once.len != twice.len || memcmp(buf_str(&once), buf_str(&twice), once.len) != 0)
        abort();
    return 0;
}
