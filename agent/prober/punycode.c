/* SPDX-License-Identifier: Apache-2.0 */
#include "punycode.h"

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/utf8.h"

enum { LABEL_MAX = 63, FIRST_NON_ASCII = 0x80 };
enum { BASE = 36, THRESHOLD_MIN = 1, THRESHOLD_MAX = 26, SKEW = 38, DAMP = 700, INITIAL_BIAS = 72 };

struct dns_label {
    uint32_t code_points[LABEL_MAX];
    uint32_t len, ascii_len;
};

static bool dns_label_decode(const unsigned char *text, size_t len, struct dns_label *ret)
{
    *ret = (struct dns_label){ .len = 0 };
    for (size_t at = 0; at < len;) {
        const size_t bytes = utf8_length(text + at, len - at);

        if (bytes == 0 || ret->len == LABEL_MAX)
            return false;
        uint32_t code_point = bytes == 1 ? text[at] : text[at] & (0x7Fu >> bytes);
        for (size_t i = 1; i < bytes; i++)
            code_point = code_point << 6 | (text[at + i] & 0x3Fu);
        ret->code_points[ret->len++] = code_point;
        if (bytes == 1)
            ret->ascii_len++;
        at += bytes;
    }
    return true;
}

static uint32_t punycode_adapt_bias(uint32_t delta, uint32_t encoded, bool is_first)
{
    uint32_t bias = 0;

    delta /= is_first ? DAMP : 2;
    delta += delta / encoded;
    for (; delta > (BASE - THRESHOLD_MIN) * THRESHOLD_MAX / 2; bias += BASE)
        delta /= BASE - THRESHOLD_MIN;
    return bias + (BASE - THRESHOLD_MIN + 1) * delta / (delta + SKEW);
}

static void punycode_put_delta(struct buf *out, uint32_t delta, uint32_t bias)
{
    static const char digits[] = "abcdefghijklmnopqrstuvwxyz0123456789";

    for (uint32_t k = BASE;; k += BASE) {
        uint32_t threshold = k > bias ? k - bias : THRESHOLD_MIN;

        if (threshold > THRESHOLD_MAX)
            threshold = THRESHOLD_MAX;
        if (delta < threshold)
            break;
        buf_putc(out, digits[threshold + (delta - threshold) % (BASE - threshold)]);
        delta = (delta - threshold) / (BASE - threshold);
    }
    buf_putc(out, digits[delta]);
}

static uint32_t dns_label_smallest_from(const struct dns_label *label, uint32_t min)
{
    uint32_t smallest = UINT32_MAX;

    for (uint32_t i = 0; i < label->len; i++)
        if (label->code_points[i] >= min && label->code_points[i] < smallest)
            smallest = label->code_points[i];
    return smallest;
}

/* A label is too short for a delta to overflow. */
static void punycode_put_label(struct buf *out, const struct dns_label *label)
{
    uint32_t next = FIRST_NON_ASCII, delta = 0, bias = INITIAL_BIAS;

    buf_puts(out, "xn--");
    for (uint32_t i = 0; i < label->len; i++)
        if (label->code_points[i] < FIRST_NON_ASCII)
            buf_putc(out, (char)label->code_points[i]);
    if (label->ascii_len > 0)
        buf_putc(out, '-');

    for (uint32_t encoded = label->ascii_len; encoded < label->len; delta++) {
        const uint32_t current = dns_label_smallest_from(label, next);

        delta += (current - next) * (encoded + 1);
        for (uint32_t i = 0; i < label->len; i++) {
            if (label->code_points[i] < current)
                delta++;
            if (label->code_points[i] != current)
                continue;
            punycode_put_delta(out, delta, bias);
            bias = punycode_adapt_bias(delta, encoded + 1, encoded == label->ascii_len);
            delta = 0;
            encoded++;
        }
        next = current + 1;
    }
}

const char *punycode_host(struct arena *arena, const char *host)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    while (*host) {
        const size_t len = strcspn(host, ".:");
        struct dns_label label;

        if (dns_label_decode((const unsigned char *)host, len, &label) && label.ascii_len < label.len)
            punycode_put_label(&out, &label);
        else
            buf_add(&out, host, len);
        host += len;
        if (*host)
            buf_putc(&out, *host++);
    }
    return arena_strdup(arena, buf_str(&out));
}
