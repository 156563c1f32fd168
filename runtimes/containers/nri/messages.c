/* SPDX-License-Identifier: Apache-2.0 */
#define PROTOBUF_TABLES
#include "nri/messages.h"

#include "base/limits.h"

int nri_decode(const struct protobuf_type *type, struct json_bytes data, struct arena *arena, void *ret,
               struct err *err)
{
    AUTO(arena_unref) struct arena *trial = arena_new(LIMIT_JSON_ARENA_BYTES);
    const void *bytes = data.len ? (const void *)data.data : "";
    const int r = protobuf_decode(type, bytes, data.len, trial, ret, err);

    return r < 0 ? r : protobuf_decode(type, bytes, data.len, arena, ret, err);
}

struct json_bytes nri_encode(const struct protobuf_type *type, const void *message, struct arena *arena)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    protobuf_encode(type, message, &out);
    return (struct json_bytes){ arena_copy(arena, buf_str(&out), out.len), out.len };
}

const struct nri_int *nri_int_new(struct arena *arena, int64_t value)
{
    return arena_copy(arena, &value, sizeof(value));
}
