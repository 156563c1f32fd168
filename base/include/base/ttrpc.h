/* SPDX-License-Identifier: Apache-2.0 */
/* ttrpc.h - the frames of unary calls in ttrpc, containerd's small variant of gRPC (its PROTOCOL.md). Pure. */
#pragma once

#include "base/protobuf.h"

enum { TTRPC_HEADER_BYTES = 10, TTRPC_MESSAGE_MAX_BYTES = 4 << 20 };
enum ttrpc_type { TTRPC_REQUEST = 1, TTRPC_RESPONSE };
enum { TTRPC_UNKNOWN = 2, TTRPC_UNIMPLEMENTED = 12 }; /* gRPC's status codes */

#define TTRPC_REQUEST_FIELDS(F)             \
    F(1, value, const char *, service)      \
    F(2, value, const char *, method)       \
    F(3, value, struct json_bytes, payload) \
    F(4, value, int64_t, timeout_ns)
PROTOBUF_STRUCT(ttrpc_request, TTRPC_REQUEST_FIELDS);
#define TTRPC_STATUS_FIELDS(F) \
    F(1, value, int32_t, code) \
    F(2, value, const char *, message)
PROTOBUF_STRUCT(ttrpc_status, TTRPC_STATUS_FIELDS);
#define TTRPC_RESPONSE_FIELDS(F)      \
    F(1, embed, ttrpc_status, status) \
    F(2, value, struct json_bytes, payload)
PROTOBUF_STRUCT(ttrpc_response, TTRPC_RESPONSE_FIELDS);

struct ttrpc_frame {
    enum ttrpc_type type;
    uint32_t stream; /* A client counts its calls with odd numbers. */
    union {
        struct ttrpc_request request;
        struct ttrpc_response response;
    };
};

enum { TTRPC_INCOMPLETE = 1 };
/* Moves the first frame of input into the arena. Returns 0, TTRPC_INCOMPLETE, or an error that ends the connection. */
int ttrpc_frame_take(struct buf *input, struct arena *arena, struct ttrpc_frame *ret, struct err *err);
/* Appends the frame, or returns -E2BIG. */
int ttrpc_frame_write(const struct ttrpc_frame *frame, struct buf *out, struct err *err);
