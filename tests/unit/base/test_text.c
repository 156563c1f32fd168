/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include <errno.h>

#include "fact.h"

#define CHECK_DECODED(bytes, expected) check_decoded(bytes, sizeof(bytes) - 1, expected, sizeof(expected) - 1)

static void check_decoded(const char *bytes, size_t len, const char *expected, size_t expected_len)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    text_decode(bytes, len, &text);
    assert_int_equal(text.len, expected_len);
    assert_memory_equal(buf_str(&text), expected, expected_len);
}

FACT(a_byte_order_mark_selects_the_encoding)
{
    CHECK_DECODED("\xef\xbb\xbfx", "x");
    CHECK_DECODED("\xff\xfex\0\xe9\0\xac\x20\x3d\xd8\x80\xde", "x\xc3\xa9\xe2\x82\xac\xf0\x9f\x9a\x80");
    CHECK_DECODED("\xfe\xff\0x\xd8\x3d\xde\x80", "x\xf0\x9f\x9a\x80");
}

FACT(text_without_a_mark_is_unchanged)
{
    CHECK_DECODED("", "");
    CHECK_DECODED("x\0y\0", "x\0y\0");
}

FACT(half_a_surrogate_pair_is_replaced)
{
    CHECK_DECODED("\xff\xfe\x3d\xd8x\0", "\xef\xbf\xbdx");
}

FACT(hexadecimal_digits_have_either_case)
{
    assert_int_equal(text_hex_digit('9'), 9);
    assert_int_equal(text_hex_digit('a'), 10);
    assert_int_equal(text_hex_digit('F'), 15);
    assert_int_equal(text_hex_digit('g'), -EINVAL);
}
