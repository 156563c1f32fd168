/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_frame.h - message framing and header encodings of gRPC. The functions do no I/O.
 *
 * Spec: github.com/grpc/grpc, doc/PROTOCOL-HTTP2.md
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/protobuf.h"

struct err;

/* The prefix of a message has a compression flag and a big-endian length. */
enum { GRPC_FRAME_PREFIX_BYTES = 5, GRPC_FRAME_COMPRESSED = 1 };

/* Appends a length-prefixed message. */
void grpc_frame_write(const struct protobuf_type *type, const void *message, struct buf *out);
/* Finds the first message in data and returns it without its prefix. Returns 1, or 0 if the message is incomplete,
 * -ENOTSUP if it is compressed, or -E2BIG if it exceeds the client's size limit. */
int grpc_frame_first(const char *data, size_t len, const char **ret_message, size_t *ret_len, struct err *err);
/* Finds the only message of a body and returns it without its prefix. Returns -EINVAL unless there is exactly one
 * message, and the errors of grpc_frame_first(). */
int grpc_frame_read(const struct buf *body, const char **ret_message, size_t *ret_len, struct err *err);
/* Parses a grpc-timeout value such as "10S" or "500m". Returns 0 or -EINVAL. */
int grpc_timeout_parse(const char *text, int64_t *ret_ms);
/* Returns a grpc-timeout value, rounded up to seconds. Caller owns. */
char *grpc_timeout_format(int64_t ms);
/* Appends the text in the percent-encoding of the grpc-message header. */
void grpc_message_write(const char *text, struct buf *out);
