/* SPDX-License-Identifier: Apache-2.0 */
/* protobuf_write.h - appends single protobuf fields, for messages that have no C struct. Zero is written too. */
#pragma once

#include "base/buf.h"

void protobuf_write_int(struct buf *out, uint32_t number, int64_t value);
void protobuf_write_bytes(struct buf *out, uint32_t number, const void *data, size_t len); /* also a nested message */
