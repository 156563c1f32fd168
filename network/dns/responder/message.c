/* SPDX-License-Identifier: Apache-2.0 */
#include "message.h"

#include <string.h>

enum { LABEL_BYTES = 63, POINTER_TAG = 0xc0 };

bool dns_name_is_valid(const char *name)
{
    for (const char *at = name;; at++) {
        const size_t len = strcspn(at, ".");

        if (len == 0 || len > LABEL_BYTES)
            return false;
        at += len;
        if (!*at)
            return at - name < DNS_NAME_BYTES;
    }
}

/* ---- reading ---- */

static const uint8_t *read_bytes(struct dns_reader *r, size_t len)
{
    if (len > r->len - r->at)
        r->failed = true;
    if (r->failed)
        return NULL;
    r->at += len;
    return r->data + r->at - len;
}

static uint8_t read_u8(struct dns_reader *r)
{
    const uint8_t *byte = read_bytes(r, 1);

    return byte ? *byte : 0;
}

static uint16_t read_u16(struct dns_reader *r)
{
    const uint8_t high = read_u8(r);

    return (uint16_t)(high << 8 | read_u8(r));
}

struct dns_header dns_read_header(struct dns_reader *r)
{
    struct dns_header header = { .id = read_u16(r) };

    header.flags = read_u16(r);
    for (size_t i = 0; i < DNS_SECTION_NR; i++)
        header.counts[i] = read_u16(r);
    return header;
}

static char normalize(uint8_t c)
{
    if (c == '.' || c == '\0')
        return ' ';
    return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

struct dns_question dns_read_question(struct dns_reader *r)
{
    struct dns_question question = { .name = "" };

    for (size_t at = 0, len; (len = read_u8(r)) > 0;) {
        if (len > LABEL_BYTES || at + 1 + len >= sizeof(question.name)) {
            r->failed = true;
            break;
        }
        if (at > 0)
            question.name[at++] = '.';
        for (size_t i = 0; i < len; i++)
            question.name[at++] = normalize(read_u8(r));
    }
    question.type = read_u16(r);
    question.class_ = read_u16(r);
    return question;
}

static void skip_name(struct dns_reader *r)
{
    for (size_t len; (len = read_u8(r)) > 0;) {
        if (len >= POINTER_TAG) {
            (void)read_u8(r);
            return;
        }
        if (len > LABEL_BYTES)
            r->failed = true;
        (void)read_bytes(r, len);
    }
}

struct dns_resource dns_read_resource(struct dns_reader *r)
{
    struct dns_resource resource;

    skip_name(r);
    resource.type = read_u16(r);
    resource.class_ = read_u16(r);
    resource.ttl_s = (uint32_t)read_u16(r) << 16;
    resource.ttl_s |= read_u16(r);
    resource.len = read_u16(r);
    resource.data = read_bytes(r, resource.len);
    return resource;
}

/* ---- writing ---- */

void dns_write(struct dns_writer *w, const void *data, size_t len)
{
    if (len > w->max - w->len)
        w->full = true;
    if (w->full || len == 0)
        return;
    memcpy(w->data + w->len, data, len);
    w->len += len;
}

void dns_write_u16(struct dns_writer *w, size_t value)
{
    dns_write(w, (const uint8_t[]){ (uint8_t)(value >> 8), (uint8_t)value }, 2);
}

void dns_write_u32(struct dns_writer *w, uint32_t value)
{
    dns_write_u16(w, value >> 16);
    dns_write_u16(w, value);
}

void dns_write_name(struct dns_writer *w, const char *name)
{
    while (*name) {
        const uint8_t len = (uint8_t)strcspn(name, ".");

        dns_write(w, &len, 1);
        dns_write(w, name, len);
        name += len;
        if (*name == '.')
            name++;
    }
    dns_write(w, "", 1);
}

void dns_write_header(struct dns_writer *w, const struct dns_header *header)
{
    dns_write_u16(w, header->id);
    dns_write_u16(w, header->flags);
    for (size_t i = 0; i < DNS_SECTION_NR; i++)
        dns_write_u16(w, header->counts[i]);
}

void dns_write_resource(struct dns_writer *w, const struct dns_resource *resource)
{
    dns_write_u16(w, resource->type);
    dns_write_u16(w, resource->class_);
    dns_write_u32(w, resource->ttl_s);
    dns_write_u16(w, resource->len);
    dns_write(w, resource->data, resource->len);
}
