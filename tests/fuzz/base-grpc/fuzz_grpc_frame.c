/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_grpc_frame.c - the parts that gRPC adds to HTTP/2. Each input is read as a stream of frames, as the body of a
 * unary call, and as the value of the headers grpc-timeout and grpc-message.
 */
#include <string.h>

#include "base/arena.h"
#include "base/grpc_frame.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "shop_message.h"

enum { HEAD_BYTES = 5 };

/* A decoded message is framed again as exactly one frame. */
static void check_message(const char *message, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_GRPC_ARENA_BYTES);
    AUTO(buf_done) struct buf frame = BUF_TEXT;
    struct shop_order order = { .paid = false };

    if (protobuf_decode(&shop_order_message, message, len, arena, &order, NULL) < 0)
        return;
    grpc_frame_write(&shop_order_message, &order, &frame);
    assert(grpc_frame_read(&frame, &message, &len, NULL) == 0 && len == frame.len - HEAD_BYTES);
}

/* Returns the number of frames, or -1 if bytes are left over. */
static int check_stream(const char *data, size_t len)
{
    const char *message = NULL;
    size_t message_len = 0;
    int frames = 0;

    for (; grpc_frame_first(data, len, &message, &message_len, NULL) > 0; frames++) {
        const size_t frame_len = HEAD_BYTES + message_len;

        assert(message == data + HEAD_BYTES && frame_len <= len && message_len <= LIMIT_GRPC_RESPONSE_BYTES);
        check_message(message, message_len);
        assert(grpc_frame_first(data, frame_len - 1, &message, &message_len, NULL) == 0); /* It waits for the rest. */
        data += frame_len;
        len -= frame_len;
    }
    return len == 0 ? frames : -1;
}

static void check_headers(const char *value)
{
    AUTO(buf_done) struct buf escaped = BUF_TEXT;
    AUTO(buf_done) struct buf restored = BUF_TEXT;
    AUTO(buf_done) struct buf unescaped = BUF_TEXT;
    int64_t timeout_ms = -1;

    if (grpc_timeout_parse(value, &timeout_ms) == 0)
        assert(timeout_ms >= 0 && timeout_ms <= INT64_C(99999999) * 3600000);
    buf_add_percent_decoded(&unescaped, value);
    assert(unescaped.len <= strlen(value));
    grpc_message_write(value, &escaped);
    for (size_t i = 0; i < escaped.len; i++)
        assert(escaped.data[i] >= ' ' && escaped.data[i] <= '~');
    buf_add_percent_decoded(&restored, buf_str(&escaped));
    assert(str_eq(buf_str(&restored), value));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(buf_done) struct buf body = BUF_TEXT;
    const char *message = NULL;
    size_t message_len = 0;
    int frames = check_stream((const char *)data, len);

    buf_add(&body, data, len);
    assert((grpc_frame_read(&body, &message, &message_len, NULL) == 0) == (frames == 1));
    check_headers(buf_str(&body));
    return 0;
}
