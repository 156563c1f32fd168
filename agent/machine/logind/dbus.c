/* SPDX-License-Identifier: Apache-2.0 */
#include "logind/dbus.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

enum { PROTOCOL_VERSION = 1, BODY_LENGTH_OFFSET = 4, FIELDS_LENGTH_OFFSET = 12, STRUCT_ALIGNMENT = 8 };
enum header_field {
    FIELD_PATH = 1,
    FIELD_INTERFACE,
    FIELD_MEMBER,
    FIELD_ERROR_NAME,
    FIELD_REPLY_SERIAL,
    FIELD_DESTINATION,
    FIELD_SENDER,
    FIELD_SIGNATURE,
};

static uint64_t dbus_align(uint64_t offset, uint64_t alignment)
{
    return (offset + alignment - 1) / alignment * alignment;
}

/* ---- writing, always in little-endian order; each buffer starts at an aligned offset of its message ---- */

static void dbus_pad(struct buf *b, size_t alignment)
{
    while (b->len % alignment)
        buf_putc(b, '\0');
}

static void dbus_put_u32(struct buf *b, uint32_t value)
{
    dbus_pad(b, sizeof(value));
    for (size_t i = 0; i < sizeof(value); i++)
        buf_putc(b, (char)(value >> (8 * i)));
}

static void dbus_put_text(struct buf *b, char type, const char *text)
{
    if (type == 'g')
        buf_putc(b, (char)strlen(text));
    else
        dbus_put_u32(b, (uint32_t)strlen(text));
    buf_add(b, text, strlen(text) + 1);
}

static void dbus_put_field(struct buf *b, enum header_field field, const char *type, const char *text)
{
    dbus_pad(b, STRUCT_ALIGNMENT);
    buf_putc(b, (char)field);
    dbus_put_text(b, 'g', type);
    dbus_put_text(b, type[0], text);
}

void dbus_write_call(struct buf *out, const struct dbus_call *call, uint32_t serial)
{
    static const char start[] = { 'l', DBUS_METHOD_CALL, 0, PROTOCOL_VERSION };
    AUTO(buf_done) struct buf signature = BUF_TEXT;
    AUTO(buf_done) struct buf body = BUF_TEXT;
    AUTO(buf_done) struct buf fields = BUF_TEXT;
    AUTO(buf_done) struct buf header = BUF_TEXT;

    for (size_t i = 0; i < ARRAY_LEN(call->strings) && call->strings[i]; i++) {
        buf_putc(&signature, 's');
        dbus_put_text(&body, 's', call->strings[i]);
    }
    if (call->has_number) {
        buf_putc(&signature, 'i');
        dbus_put_u32(&body, (uint32_t)call->number);
    }

    dbus_put_field(&fields, FIELD_PATH, "o", call->path);
    dbus_put_field(&fields, FIELD_INTERFACE, "s", call->interface);
    dbus_put_field(&fields, FIELD_MEMBER, "s", call->member);
    dbus_put_field(&fields, FIELD_DESTINATION, "s", call->destination);
    dbus_put_field(&fields, FIELD_SIGNATURE, "g", buf_str(&signature));

    buf_add(&header, start, sizeof(start));
    dbus_put_u32(&header, (uint32_t)body.len);
    dbus_put_u32(&header, serial);
    dbus_put_u32(&header, (uint32_t)fields.len);
    buf_add(&header, fields.data, fields.len);
    dbus_pad(&header, STRUCT_ALIGNMENT);

    buf_add(out, header.data, header.len);
    buf_add(out, buf_str(&body), body.len);
}

/* ---- reading ---- */

struct dbus_reader { /* After a failure, the results of all reads are meaningless, but safe. */
    const uint8_t *data;
    uint64_t at, end;
    bool has_failed;
};

static uint64_t dbus_read_number(struct dbus_reader *r, size_t bytes)
{
    const uint64_t start = dbus_align(r->at, bytes);
    const bool is_big_endian = r->data[0] == 'B';
    uint64_t value = 0;

    if (start + bytes > r->end) {
        r->has_failed = true;
        return 0;
    }
    for (size_t i = 0; i < bytes; i++)
        value = value << 8 | r->data[start + (is_big_endian ? i : bytes - 1 - i)];
    r->at = start + bytes;
    return value;
}

static const char *dbus_read_text(struct dbus_reader *r, char type)
{
    const uint64_t len = dbus_read_number(r, type == 'g' ? sizeof(uint8_t) : sizeof(uint32_t));

    if (r->has_failed || r->at + len >= r->end || r->data[r->at + len] != '\0') {
        r->has_failed = true;
        return "";
    }
    const char *text = (const char *)r->data + r->at;
    r->at += len + 1;
    return text;
}

static void dbus_read_field(struct dbus_reader *r, struct dbus_message *m, const char **signature)
{
    r->at = dbus_align(r->at, STRUCT_ALIGNMENT);
    const uint64_t field = dbus_read_number(r, 1);
    const char *type = dbus_read_text(r, 'g');

    if (str_eq(type, "u")) {
        const uint64_t number = dbus_read_number(r, sizeof(uint32_t));

        if (field == FIELD_REPLY_SERIAL)
            m->reply_serial = (uint32_t)number;
        return;
    }
    if (!str_eq(type, "s") && !str_eq(type, "o") && !str_eq(type, "g")) {
        r->has_failed = true;
        return;
    }
    const char *text = dbus_read_text(r, type[0]);

    if (field == FIELD_INTERFACE)
        m->interface = text;
    else if (field == FIELD_MEMBER)
        m->member = text;
    else if (field == FIELD_ERROR_NAME)
        m->error_name = text;
    else if (field == FIELD_DESTINATION)
        m->destination = text;
    else if (field == FIELD_SIGNATURE)
        *signature = text;
}

static void dbus_read_argument(struct dbus_reader *r, char type, struct dbus_message *m)
{
    if (type == 's') {
        m->text = dbus_read_text(r, 's');
    } else if (type == 'b') {
        m->has_number = true;
        m->number = dbus_read_number(r, sizeof(uint32_t));
    } else if (type == 'v') {
        m->has_number = str_eq(dbus_read_text(r, 'g'), "t");
        if (m->has_number)
            m->number = dbus_read_number(r, sizeof(uint64_t));
    }
}

int dbus_message_size(const uint8_t header[DBUS_FIXED_HEADER_BYTES], struct err *err)
{
    struct dbus_reader r = { .data = header, .at = BODY_LENGTH_OFFSET, .end = DBUS_FIXED_HEADER_BYTES };

    if ((header[0] != 'l' && header[0] != 'B') || header[3] != PROTOCOL_VERSION)
        return err_set(err, -EBADMSG, "a D-Bus message has an unknown byte order or version");
    const uint64_t body_len = dbus_read_number(&r, sizeof(uint32_t));
    r.at = FIELDS_LENGTH_OFFSET;
    const uint64_t fields_len = dbus_read_number(&r, sizeof(uint32_t));
    const uint64_t size = DBUS_FIXED_HEADER_BYTES + dbus_align(fields_len, STRUCT_ALIGNMENT) + body_len;

    if (size > DBUS_MESSAGE_MAX_BYTES)
        return err_set(err, -E2BIG, "a D-Bus message is larger than %d bytes", DBUS_MESSAGE_MAX_BYTES);
    return (int)size;
}

int dbus_message_parse(const uint8_t *data, size_t len, struct dbus_message *ret, struct err *err)
{
    struct dbus_reader r = { .data = data, .at = FIELDS_LENGTH_OFFSET, .end = len };
    const char *signature = "";

    if (len < DBUS_FIXED_HEADER_BYTES)
        return err_set(err, -EBADMSG, "a D-Bus message is shorter than its header");
    const int size = dbus_message_size(data, err);
    if (size < 0)
        return size;
    if ((size_t)size != len)
        return err_set(err, -EBADMSG, "a D-Bus message has %zu bytes instead of %d", len, size);

    struct dbus_message m = { .type = data[1] };
    r.end = DBUS_FIXED_HEADER_BYTES + dbus_read_number(&r, sizeof(uint32_t));
    while (r.at < r.end && !r.has_failed)
        dbus_read_field(&r, &m, &signature);
    r.at = dbus_align(r.end, STRUCT_ALIGNMENT);
    r.end = len;
    dbus_read_argument(&r, signature[0], &m);
    if (r.has_failed)
        return err_set(err, -EBADMSG, "a D-Bus message has a malformed header field or argument");
    *ret = m;
    return 0;
}
