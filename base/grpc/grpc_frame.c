/* SPDX-License-Identifier: Apache-2.0 */
#include "base/grpc_frame.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"

enum { TIMEOUT_NUMBER_MAX = 99999999 }; /* Servers refuse a longer number. */

void grpc_frame_write(const struct protobuf_type *type, const void *message, struct buf *out)
{
    size_t begin = out->len;

    buf_add(out, "\0\0\0\0", GRPC_FRAME_PREFIX_BYTES);
    protobuf_encode(type, message, out);
    size_t len = out->len - begin - GRPC_FRAME_PREFIX_BYTES;
    for (int i = 0; i < 4; i++)
        out->data[begin + 4 - i] = (char)(len >> 8 * i);
}

int grpc_frame_first(const char *data, size_t len, const char **ret_message, size_t *ret_len, struct err *err)
{
    const unsigned char *head = (const unsigned char *)data;

    if (len < GRPC_FRAME_PREFIX_BYTES)
        return 0;
    if (head[0])
        return err_set(err, -ENOTSUP, "the message is compressed");
    *ret_len = (size_t)head[1] << 24 | (size_t)head[2] << 16 | (size_t)head[3] << 8 | head[4];
    if (*ret_len > LIMIT_GRPC_RESPONSE_BYTES)
        return err_set(err, -E2BIG, "grpc: received message larger than max (%zu vs. %llu)", *ret_len,
                       LIMIT_GRPC_RESPONSE_BYTES);
    *ret_message = data + GRPC_FRAME_PREFIX_BYTES;
    return *ret_len <= len - GRPC_FRAME_PREFIX_BYTES;
}

int grpc_frame_read(const struct buf *body, const char **ret_message, size_t *ret_len, struct err *err)
{
    int r = body->len < GRPC_FRAME_PREFIX_BYTES ? err_set(err, -EINVAL, "there is no message")
                                                : grpc_frame_first(body->data, body->len, ret_message, ret_len, err);

    if (r < 0)
        return r;
    if (*ret_len != body->len - GRPC_FRAME_PREFIX_BYTES)
        return err_set(err, -EINVAL, "expected one message of %zu bytes, got %zu", *ret_len,
                       body->len - GRPC_FRAME_PREFIX_BYTES);
    return 0;
}

int grpc_timeout_parse(const char *text, int64_t *ret_ms)
{
    static const struct {
        char unit;
        int64_t of_ms, per_ms; /* One unit is of_ms / per_ms milliseconds. */
    } units[] = { { 'H', 3600000, 1 }, { 'M', 60000, 1 }, { 'S', 1000, 1 },
                  { 'm', 1, 1 },       { 'u', 1, 1000 },  { 'n', 1, 1000000 } };
    size_t len = strlen(text);
    char number[9];
    uint64_t value;

    if (len < 2 || len > sizeof(number)) /* at most eight digits */
        return -EINVAL;
    memcpy(number, text, len - 1);
    number[len - 1] = '\0';
    if (str_to_u64(number, TIMEOUT_NUMBER_MAX, &value) < 0)
        return -EINVAL;
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
        if (units[i].unit == text[len - 1]) {
            *ret_ms = ((int64_t)value * units[i].of_ms + units[i].per_ms - 1) / units[i].per_ms;
            return 0;
        }
    return -EINVAL;
}

char *grpc_timeout_format(int64_t ms)
{
    return xasprintf("%lldS", (long long)min_i64((ms + 999) / 1000, TIMEOUT_NUMBER_MAX));
}

void grpc_message_write(const char *text, struct buf *out)
{
    for (; *text; text++)
        if (*text < ' ' || *text > '~' || *text == '%')
            buf_printf(out, "%%%02X", (unsigned char)*text);
        else
            buf_putc(out, *text);
}
