/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include <errno.h>
#include <string.h>

enum { REPLACEMENT_CHARACTER = 0xfffd, HIGH_SURROGATES = 0xd800, LOW_SURROGATES = 0xdc00, SURROGATES_END = 0xe000 };

void text_put_character(struct buf *out, uint32_t code_point)
{
    static const unsigned char lead[] = { 0x00, 0xc0, 0xe0, 0xf0 };
    int continuations = (code_point >= 0x80) + (code_point >= 0x800) + (code_point >= 0x10000);

    buf_putc(out, (char)(lead[continuations] | code_point >> (6 * continuations)));
    while (continuations-- > 0)
        buf_putc(out, (char)(0x80 | (code_point >> (6 * continuations) & 0x3f)));
}

static uint32_t utf16_unit(const unsigned char *s, bool is_big_endian)
{
    return is_big_endian ? (uint32_t)s[0] << 8 | s[1] : (uint32_t)s[1] << 8 | s[0];
}

/* iconv() cannot do this in a static program, because glibc loads its UTF-16 converter from a file. */
static void text_decode_utf16(const unsigned char *s, size_t len, bool is_big_endian, struct buf *out)
{
    for (size_t i = 0; i + 1 < len; i += 2) {
        uint32_t c = utf16_unit(s + i, is_big_endian);
        const uint32_t next = i + 3 < len ? utf16_unit(s + i + 2, is_big_endian) : 0;

        if (c >= HIGH_SURROGATES && c < LOW_SURROGATES && next >= LOW_SURROGATES && next < SURROGATES_END) {
            c = 0x10000 + ((c - HIGH_SURROGATES) << 10) + (next - LOW_SURROGATES);
            i += 2;
        } else if (c >= HIGH_SURROGATES && c < SURROGATES_END) {
            c = REPLACEMENT_CHARACTER;
        }
        text_put_character(out, c);
    }
}

void text_decode(const char *data, size_t len, struct buf *out)
{
    if (len >= 2 && memcmp(data, "\xfe\xff", 2) == 0)
        text_decode_utf16((const unsigned char *)data + 2, len - 2, true, out);
    else if (len >= 2 && memcmp(data, "\xff\xfe", 2) == 0)
        text_decode_utf16((const unsigned char *)data + 2, len - 2, false, out);
    else if (len >= 3 && memcmp(data, "\xef\xbb\xbf", 3) == 0)
        buf_add(out, data + 3, len - 3);
    else
        buf_add(out, data, len);
}

int text_hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return -EINVAL;
}
