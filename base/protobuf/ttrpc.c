/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ttrpc.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

PROTOBUF_TYPE(ttrpc_request, TTRPC_REQUEST_FIELDS);
PROTOBUF_TYPE(ttrpc_status, TTRPC_STATUS_FIELDS);
PROTOBUF_TYPE(ttrpc_response, TTRPC_RESPONSE_FIELDS);

struct ttrpc_header {
    uint32_t length, stream; /* big-endian */
    uint8_t type, flags;
};

static const struct protobuf_type *ttrpc_body_type(const struct ttrpc_frame *frame)
{
    return frame->type == TTRPC_REQUEST ? &ttrpc_request_message : &ttrpc_response_message;
}

static int ttrpc_check_length(size_t len, struct err *err)
{
    return len > TTRPC_MESSAGE_MAX_BYTES ? err_set(err, -E2BIG, "a ttrpc message of %zu bytes exceeds 4 MiB", len) : 0;
}

int ttrpc_frame_take(struct buf *input, struct arena *arena, struct ttrpc_frame *ret, struct err *err)
{
    struct ttrpc_header header;

    if (input->len < TTRPC_HEADER_BYTES)
        return TTRPC_INCOMPLETE;
    memcpy(&header, input->data, TTRPC_HEADER_BYTES);
    const size_t len = be32toh(header.length);
    if (ttrpc_check_length(len, err) < 0)
        return err->code;
    if (header.type != TTRPC_REQUEST && header.type != TTRPC_RESPONSE)
        return err_set(err, -EPROTO, "unexpected ttrpc frame type %u", header.type);
    if (input->len < TTRPC_HEADER_BYTES + len)
        return TTRPC_INCOMPLETE;

    struct ttrpc_frame frame = { .type = header.type, .stream = be32toh(header.stream) };
    if (protobuf_decode(ttrpc_body_type(&frame), input->data + TTRPC_HEADER_BYTES, len, arena, &frame.request, err) < 0)
        return err->code;
    buf_consume(input, TTRPC_HEADER_BYTES + len);
    *ret = frame;
    return 0;
}

int ttrpc_frame_write(const struct ttrpc_frame *frame, struct buf *out, struct err *err)
{
    AUTO(buf_done) struct buf body = BUF_TEXT;

    protobuf_encode(ttrpc_body_type(frame), &frame->request, &body);
    if (ttrpc_check_length(body.len, err) < 0)
        return err->code;
    const struct ttrpc_header header = { htobe32((uint32_t)body.len), htobe32(frame->stream), (uint8_t)frame->type, 0 };
    buf_add(out, &header, TTRPC_HEADER_BYTES);
    buf_add(out, buf_str(&body), body.len);
    return 0;
}
