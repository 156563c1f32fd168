/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_nul.h - maps whose values are a user's data, and may therefore contain NUL characters.
 *
 * In the values of a json_map field with the flag JSON_KEEP_NUL, the decoder stores each NUL as the two bytes JSON_NUL,
 * and the encoder writes them as \u0000 again. Valid UTF-8 never contains these bytes, so no information is lost, and
 * no C string function can truncate the value. Code that passes such a value on must convert it or reject it.
 */
#pragma once

#include <stdbool.h>

struct buf;

enum { JSON_KEEP_NUL = 4 }; /* This flag of a field continues JSON_ALWAYS and JSON_REQUIRED. */
#define JSON_NUL "\xC0\x80"

bool json_text_has_nul(const char *text);
/* Appends the bytes that text stands for. */
void json_text_to_bytes(const char *text, struct buf *out);
