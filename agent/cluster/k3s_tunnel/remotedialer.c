/* SPDX-License-Identifier: Apache-2.0 */
#include "remotedialer.h"

#include <ctype.h>
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/websocket.h"

enum { FIELD_ID, FIELD_CONNECTION, FIELD_TYPE, FIELD_DEADLINE };
enum { LEGACY_DEADLINE_MS = 15000, LIMIT_HEAD_BYTES = 16384, LIMIT_STATUS_LINE_BYTES = 80 };

static bool remotedialer_has_deadline(int64_t type)
{
    return type == REMOTEDIALER_DATA || type == REMOTEDIALER_CONNECT;
}

static void remotedialer_end_field(struct remotedialer_message *m)
{
    const int64_t value = (int64_t)(m->bits >> 1) ^ -(int64_t)(m->bits & 1);

    if (m->field == FIELD_CONNECTION)
        m->connection = value;
    if (m->field == FIELD_TYPE)
        m->type = value;
    m->has_header = m->field == (remotedialer_has_deadline(m->type) ? FIELD_DEADLINE : FIELD_TYPE);
    m->field++;
    m->bits = m->shift = 0;
}

ssize_t remotedialer_parse(struct remotedialer_message *m, const uint8_t *data, size_t len)
{
    size_t at = 0;

    for (; at < len && !m->has_header; at++) {
        if (m->shift == 63 && data[at] > 1)
            return -EBADMSG;
        m->bits |= (uint64_t)(data[at] & 0x7f) << m->shift;
        m->shift += 7;
        if (data[at] < 0x80)
            remotedialer_end_field(m);
    }
    if (m->type == REMOTEDIALER_DATA)
        return (ssize_t)at;
    for (; at < len && m->text_len < sizeof(m->text) - 1; at++)
        m->text[m->text_len++] = (char)(isprint(data[at]) ? data[at] : '?');
    return (ssize_t)len;
}

size_t remotedialer_put_header(uint8_t *out, int64_t connection, enum remotedialer_type type)
{
    const int64_t fields[] = { [FIELD_ID] = 1, connection, type, LEGACY_DEADLINE_MS };
    const size_t fields_len = remotedialer_has_deadline(type) ? ARRAY_LEN(fields) : ARRAY_LEN(fields) - 1;
    size_t len = 0;

    for (size_t i = 0; i < fields_len; i++) {
        uint64_t bits = ((uint64_t)fields[i] << 1) ^ (fields[i] < 0 ? UINT64_MAX : 0);

        for (; bits >= 0x80; bits >>= 7)
            out[len++] = (uint8_t)(bits | 0x80);
        out[len++] = (uint8_t)bits;
    }
    return len;
}

bool remotedialer_asks_for(const struct remotedialer_message *m, uint16_t port)
{
    AUTO(free) char *v4 = xasprintf("tcp/127.0.0.1:%u", port);
    AUTO(free) char *v6 = xasprintf("tcp/[::1]:%u", port);

    return str_eq(m->text, v4) || str_eq(m->text, v6);
}

ssize_t remotedialer_check_upgrade(const struct buf *response, const char *key, struct err *err)
{
    static const char name[] = "\r\nSec-WebSocket-Accept:";
    const char *head = buf_str(response), *end = strstr(head, "\r\n\r\n");

    if (!end)
        return response->len < LIMIT_HEAD_BYTES ? 0 : err_set(err, -E2BIG, "the response's head is too long");
    if (!str_has_prefix(head, "HTTP/1.1 101")) {
        int len = 0;

        while (len < LIMIT_STATUS_LINE_BYTES && isprint((unsigned char)head[len]))
            len++;
        return err_set(err, -EPROTO, "the server answered \"%.*s\"", len, head);
    }
    AUTO(free) char *expected = websocket_accept(key);
    const char *header = strcasestr(head, name), *value = header && header < end ? header + strlen(name) : "";
    if (!str_has_prefix(value + strspn(value, " \t"), expected))
        return err_set(err, -EPROTO, "the response has no valid Sec-WebSocket-Accept header");
    return end + strlen("\r\n\r\n") - head;
}
