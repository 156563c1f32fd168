/* SPDX-License-Identifier: Apache-2.0 */
/* utf8.h - validation of UTF-8. Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define UTF8_REPLACEMENT "\xEF\xBF\xBD" /* U+FFFD */

/* Returns the length of the character at s, or 0 if it is truncated, overlong, a surrogate or too large. len > 0. */
static inline size_t utf8_length(const unsigned char *s, size_t len)
{
    size_t n = 0;

    if (s[0] < 0x80)
        n = 1;
    else if (s[0] >= 0xC2 && s[0] < 0xE0)
        n = 2;
    else if (s[0] >= 0xE0 && s[0] < 0xF0)
        n = 3;
    else if (s[0] >= 0xF0 && s[0] < 0xF5)
        n = 4;
    if (n == 0 || n > len)
        return 0;
    for (size_t i = 1; i < n; i++)
        if ((s[i] & 0xC0) != 0x80)
            return 0;
    const bool is_overlong = (s[0] == 0xE0 && s[1] < 0xA0) || (s[0] == 0xF0 && s[1] < 0x90);
    const bool is_surrogate = s[0] == 0xED && s[1] > 0x9F;
    const bool is_too_large = s[0] == 0xF4 && s[1] > 0x8F;
    if (is_overlong || is_surrogate || is_too_large)
        return 0;
    return n;
}

static inline bool utf8_is_valid(const unsigned char *s, size_t len)
{
    for (size_t at = 0, n = 0; at < len; at += n) {
        n = utf8_length(s + at, len - at);
        if (n == 0)
            return false;
    }
    return true;
}

/* Returns the length of the longest prefix of s that has at most max bytes and does not end inside a character. */
static inline size_t utf8_prefix_length(const char *s, size_t max)
{
    size_t len = strnlen(s, max);

    while (len && ((unsigned char)s[len] & 0xC0) == 0x80)
        len--;
    return len;
}
