/* SPDX-License-Identifier: Apache-2.0 */
/* text.h - turns the bytes of a file, and escape sequences, into characters. Pure. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

/* Appends the file's text as UTF-8, without a byte order mark. It is UTF-16 only if its mark says so. */
void text_decode(const char *data, size_t len, struct buf *out);
void text_put_character(struct buf *out, uint32_t code_point); /* as UTF-8 */
int text_hex_digit(char c);                                    /* 0 to 15, or -EINVAL */
