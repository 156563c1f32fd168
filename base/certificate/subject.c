/* SPDX-License-Identifier: Apache-2.0 */
#include "base/certificate_subject.h"

#include <stdint.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/json_nul.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/utf8.h"

enum der_tag {
    DER_OID = 0x06,
    DER_UTF8_STRING = 0x0c,
    DER_NUMERIC_STRING = 0x12,
    DER_PRINTABLE_STRING = 0x13,
    DER_T61_STRING = 0x14,
    DER_IA5_STRING = 0x16,
    DER_BMP_STRING = 0x1e,
    DER_SEQUENCE = 0x30,
    DER_SET = 0x31,
};

#define OID_COMMON_NAME    "\x55\x04\x03"
#define OID_ORGANIZATION   "\x55\x04\x0a"
#define OID_KUBERNETES_UID "\x2b\x06\x01\x04\x01\x83\xc2\x53\x02"

struct der {
    const unsigned char *data;
    size_t len;
    unsigned tag;
};

/* Removes the first element from in. Its length must have the shortest form. */
static bool der_next(struct der *in, struct der *ret)
{
    size_t header = 2, len;

    if (in->len < header)
        return false;
    len = in->data[1];
    if (len & 0x80) {
        header += len & 0x7f;
        if (header == 2 || header > 2 + sizeof(uint32_t) || header > in->len || in->data[2] == 0)
            return false;
        len = 0;
        for (size_t i = 2; i < header; i++)
            len = len << 8 | in->data[i];
        if (len < 0x80)
            return false;
    }
    if (len > in->len - header)
        return false;
    *ret = (struct der){ in->data + header, len, in->data[0] };
    in->data += header + len;
    in->len -= header + len;
    return true;
}

static bool der_expect(struct der *in, enum der_tag tag, struct der *ret)
{
    return der_next(in, ret) && ret->tag == tag;
}

/* A padded number would be a second spelling of an attribute type. */
static bool oid_is_valid(const struct der *oid)
{
    bool continued = false;

    for (size_t i = 0; i < oid->len; i++) {
        if (!continued && oid->data[i] == 0x80)
            return false;
        continued = oid->data[i] & 0x80;
    }
    return oid->len > 0 && !continued;
}

static bool oid_is(const struct der *oid, const char *bytes)
{
    return oid->len == strlen(bytes) && memcmp(oid->data, bytes, oid->len) == 0;
}

/* Go also accepts "*" and "&" in a PrintableString, and reads a T61String as Latin-1. */
static bool string_type_allows(unsigned tag, unsigned c)
{
    const bool digit = c >= '0' && c <= '9';
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');

    switch (tag) {
    case DER_NUMERIC_STRING:
        return digit || c == ' ';
    case DER_PRINTABLE_STRING:
        if (digit || letter)
            return true;
        return c != 0 && strchr(" '()+,-./:=?*&", (int)c);
    case DER_IA5_STRING:
        return c < 0x80;
    case DER_BMP_STRING: /* no surrogates and no noncharacters */
        if (c >= 0xd800 && c <= 0xdfff)
            return false;
        if (c >= 0xfdd0 && c <= 0xfdef)
            return false;
        return c < 0xfffe;
    default:
        return true;
    }
}

static void subject_put_character(struct buf *out, unsigned c)
{
    if (c == 0)
        buf_puts(out, JSON_NUL);
    else if (c < 0x80)
        buf_putc(out, (char)c);
    else if (c < 0x800)
        buf_printf(out, "%c%c", 0xc0 | c >> 6, 0x80 | (c & 0x3f));
    else
        buf_printf(out, "%c%c%c", 0xe0 | c >> 12, 0x80 | (c >> 6 & 0x3f), 0x80 | (c & 0x3f));
}

static bool string_decode(struct der s, struct buf *out)
{
    const size_t width = s.tag == DER_BMP_STRING ? 2 : 1;

    switch (s.tag) {
    case DER_UTF8_STRING:
        if (!utf8_is_valid(s.data, s.len))
            return false;
        break;
    case DER_BMP_STRING:
        if (s.len % 2 != 0)
            return false;
        if (s.len > 0 && s.data[s.len - 2] == 0 && s.data[s.len - 1] == 0) /* a terminator */
            s.len -= 2;
        break;
    case DER_NUMERIC_STRING:
    case DER_PRINTABLE_STRING:
    case DER_T61_STRING:
    case DER_IA5_STRING:
        break;
    default:
        return false;
    }
    for (size_t i = 0; i < s.len; i += width) {
        const unsigned c = width == 2 ? (unsigned)s.data[i] << 8 | s.data[i + 1] : s.data[i];

        if (!string_type_allows(s.tag, c))
            return false;
        if (s.tag == DER_UTF8_STRING && c != 0)
            buf_putc(out, (char)c);
        else
            subject_put_character(out, c);
    }
    return !buf_too_large(out);
}

static bool subject_add_attribute(struct certificate_subject *s, struct der *set)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct der attribute, type, value;

    if (!der_expect(set, DER_SEQUENCE, &attribute))
        return false;
    if (!der_expect(&attribute, DER_OID, &type) || !oid_is_valid(&type))
        return false;
    if (!der_next(&attribute, &value))
        return false;
    if (!string_decode(value, &text))
        return false;
    if (oid_is(&type, OID_COMMON_NAME))
        free(TAKE(s->common_name, xstrdup(buf_str(&text))));
    else if (oid_is(&type, OID_ORGANIZATION))
        strv_push(&s->organizations, buf_str(&text));
    else if (oid_is(&type, OID_KUBERNETES_UID))
        strv_push(&s->uids, buf_str(&text));
    return true;
}

bool certificate_subject_parse(const void *der, size_t len, struct certificate_subject *ret)
{
    AUTO(certificate_subject_done) struct certificate_subject s = { .organizations = strv_new(), .uids = strv_new() };
    struct der in = { .data = der, .len = len }, name, set;

    if (!der_expect(&in, DER_SEQUENCE, &name))
        return false;
    while (name.len > 0) {
        if (!der_expect(&name, DER_SET, &set))
            return false;
        while (set.len > 0)
            if (!subject_add_attribute(&s, &set))
                return false;
    }
    *ret = TAKE(s, (struct certificate_subject){ .common_name = NULL });
    return true;
}

void certificate_subject_done(struct certificate_subject *s)
{
    free(s->common_name);
    strv_free(s->organizations);
    strv_free(s->uids);
}
