/* SPDX-License-Identifier: Apache-2.0 */
/* buf.c - the growing byte buffer. */
#include "base/buf.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

#define BUF_FIRST_BYTES 64

void buf_init(struct buf *b, size_t max_bytes)
{
    *b = (struct buf)BUF_INIT(max_bytes);
}

void buf_done(struct buf *b)
{
    free(b->data);
    buf_init(b, b->max_bytes);
}

void buf_clear(struct buf *b)
{
    b->len = 0;
    if (b->data)
        b->data[0] = '\0';
}

/* Room for len more bytes and a NUL. false: there is no memory. */
static bool buf_grow(struct buf *b, size_t len)
{
    size_t need, cap = b->cap ? b->cap : BUF_FIRST_BYTES;

    if (__builtin_add_overflow(b->len, len, &need) || ++need == 0)
        return false;
    if (need <= b->cap)
        return true;
    while (cap < need)
        cap = cap > SIZE_MAX / 2 ? need : cap * 2;
    if (need - 1 <= b->max_bytes && cap - 1 > b->max_bytes)
        cap = b->max_bytes + 1;
    char *data = (char *)realloc(b->data, cap);
    if (!data)
        return false;
    b->data = data;
    b->cap = cap;
    return true;
}

/* ---- writing ---- */

void buf_add(struct buf *b, const void *data, size_t len)
{
    if (b->cap - b->len <= len && !buf_grow(b, len))
        out_of_memory();
    if (len)
        memcpy(b->data + b->len, data, len);
    b->len += len;
    b->data[b->len] = '\0';
}

void buf_puts(struct buf *b, const char *s)
{
    buf_add(b, s, strlen(s));
}

void buf_putc(struct buf *b, char c)
{
    if (b->cap - b->len < 2) {
        buf_add(b, &c, 1);
        return;
    }
    b->data[b->len++] = c;
    b->data[b->len] = '\0';
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(b, fmt, ap);
    va_end(ap);
}

void buf_vprintf(struct buf *b, const char *fmt, va_list ap)
{
    const size_t room = b->cap - b->len;
    va_list again;
    int len;

    va_copy(again, ap);
    len = vsnprintf(room ? b->data + b->len : NULL, room, fmt, again);
    va_end(again);
    if (len < 0)
        out_of_memory();       /* its one cause: more than INT_MAX bytes */
    if ((size_t)len >= room) { /* else it is there already */
        if (!buf_grow(b, (size_t)len))
            out_of_memory();
        (void)vsnprintf(b->data + b->len, (size_t)len + 1, fmt, ap);
    }
    b->len += (size_t)len;
}

bool buf_too_large(const struct buf *b)
{
    return b->len > b->max_bytes;
}

/* ---- receiving ---- */

static size_t buf_room(const struct buf *b)
{
    return buf_too_large(b) ? 0 : b->max_bytes - b->len;
}

int buf_receive(struct buf *b, const void *data, size_t len)
{
    if (len > buf_room(b))
        return -E2BIG;
    if (b->cap - b->len <= len && !buf_grow(b, len))
        return -ENOMEM;
    buf_add(b, data, len);
    return 0;
}

char *buf_reserve(struct buf *b, size_t len)
{
    if (len > buf_room(b) || !buf_grow(b, len))
        return NULL;
    b->data[b->len] = '\0'; /* also when nothing is committed */
    return b->data + b->len;
}

void buf_commit(struct buf *b, size_t len)
{
    b->len += len;
    b->data[b->len] = '\0';
}

void buf_fill(struct buf *b, const void *data, size_t len)
{
    size_t room = buf_room(b);

    buf_add(b, data, len < room ? len : room);
}

/* ---- both ---- */

void buf_consume(struct buf *b, size_t len)
{
    if (len == 0)
        return;
    if (len >= b->len) {
        b->len = 0;
    } else {
        memmove(b->data, b->data + len, b->len - len);
        b->len -= len;
    }
    if (b->data)
        b->data[b->len] = '\0';
}

const char *buf_str(const struct buf *b)
{
    return b->data ? b->data : "";
}

char *buf_take(struct buf *b)
{
    char *s = b->data ? b->data : xstrdup("");

    buf_init(b, b->max_bytes);
    return s;
}

void buf_add_percent_decoded(struct buf *b, const char *s)
{
    for (; *s; s++) {
        if (s[0] == '%' && isxdigit((unsigned char)s[1]) && isxdigit((unsigned char)s[2])) {
            buf_putc(b, (char)(text_hex_digit(s[1]) * 16 + text_hex_digit(s[2])));
            s += 2;
        } else {
            buf_putc(b, *s);
        }
    }
}
