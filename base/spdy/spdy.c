/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spdy.c
 * Spec: SPDY protocol draft 3.1, 2.2 (framing), 2.6 (control frames), 2.6.10 (name/value header block) and 2.6.10.1
 * (compression).
 */
#include "base/spdy.h"

#include <errno.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

/* The dictionary is these words, each with its length in front, and then a text. */
static const char *const words[] = {
    "options",
    "head",
    "post",
    "put",
    "delete",
    "trace",
    "accept",
    "accept-charset",
    "accept-encoding",
    "accept-language",
    "accept-ranges",
    "age",
    "allow",
    "authorization",
    "cache-control",
    "connection",
    "content-base",
    "content-encoding",
    "content-language",
    "content-length",
    "content-location",
    "content-md5",
    "content-range",
    "content-type",
    "date",
    "etag",
    "expect",
    "expires",
    "from",
    "host",
    "if-match",
    "if-modified-since",
    "if-none-match",
    "if-range",
    "if-unmodified-since",
    "last-modified",
    "location",
    "max-forwards",
    "pragma",
    "proxy-authenticate",
    "proxy-authorization",
    "range",
    "referer",
    "retry-after",
    "server",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "user-agent",
    "vary",
    "via",
    "warning",
    "www-authenticate",
    "method",
    "get",
    "status",
    "200 OK",
    "version",
    "HTTP/1.1",
    "url",
    "public",
    "set-cookie",
    "keep-alive",
    "origin",
};
static const char text[] =
    "100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505"
    "203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden"
    "404 Not Found500 Internal Server Error501 Not Implemented503 Service Unavailable"
    "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT"
    "chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,"
    "publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.";

enum { DICTIONARY_BYTES = 2048 };

static uint32_t get_u32(const unsigned char *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static void put_u32(struct buf *out, uint32_t value)
{
    const unsigned char bytes[4] = { (unsigned char)(value >> 24), (unsigned char)(value >> 16),
                                     (unsigned char)(value >> 8), (unsigned char)value };
    buf_add(out, bytes, sizeof(bytes));
}

static void spdy_put_string(struct buf *out, const char *s)
{
    put_u32(out, (uint32_t)strlen(s));
    buf_puts(out, s);
}

static void spdy_build_dictionary(struct buf *out)
{
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        spdy_put_string(out, words[i]);
    buf_puts(out, text);
}

int spdy_headers_init(struct spdy_headers *h, struct err *err)
{
    AUTO(buf_done) struct buf dictionary = BUF_TEXT;

    *h = (struct spdy_headers){ .ready = false };
    spdy_build_dictionary(&dictionary);
    if (inflateInit(&h->in) != Z_OK)
        return err_set(err, -ENOMEM, "out of memory");
    if (deflateInit2(&h->out, Z_BEST_SPEED, Z_DEFLATED, 11, 1, Z_DEFAULT_STRATEGY) != Z_OK) {
        (void)inflateEnd(&h->in);
        return err_set(err, -ENOMEM, "out of memory");
    }
    h->ready = true;
    (void)deflateSetDictionary(&h->out, (const Bytef *)dictionary.data, (uInt)dictionary.len);
    return 0;
}

void spdy_headers_done(struct spdy_headers *h)
{
    if (!h->ready)
        return;
    (void)inflateEnd(&h->in);
    (void)deflateEnd(&h->out);
    h->ready = false;
}

/* The output is limited, because a few compressed bytes can expand enormously. */
static int spdy_inflate(z_stream *z, const void *block, size_t len, struct buf *out, struct err *err)
{
    z->next_in = (Bytef *)(uintptr_t)block;
    z->avail_in = (uInt)len;
    for (;;) {
        char *space = buf_reserve(out, 1024);
        if (!space)
            return err_set(err, -E2BIG, "the headers are larger than %llu bytes", LIMIT_STREAM_HEADERS_BYTES);
        z->next_out = (Bytef *)space;
        z->avail_out = 1024;
        int r = inflate(z, Z_SYNC_FLUSH);
        buf_commit(out, 1024 - z->avail_out);
        if (r == Z_NEED_DICT) {
            AUTO(buf_done) struct buf dictionary = BUF_TEXT;
            spdy_build_dictionary(&dictionary);
            r = inflateSetDictionary(z, (const Bytef *)dictionary.data, (uInt)dictionary.len);
        }
        if (r != Z_OK && r != Z_BUF_ERROR)
            return err_set(err, -EINVAL, "cannot decompress the headers");
        if (r == Z_BUF_ERROR || (z->avail_in == 0 && z->avail_out > 0))
            return 0;
    }
}

struct cursor {
    const unsigned char *at, *end;
};

static bool take_u32(struct cursor *c, size_t *ret)
{
    if (c->end - c->at < 4)
        return false;
    *ret = get_u32(c->at);
    c->at += 4;
    return true;
}

static bool spdy_take_string(struct cursor *c, const char **ret, size_t *ret_len)
{
    if (!take_u32(c, ret_len) || *ret_len > (size_t)(c->end - c->at))
        return false;
    *ret = (const char *)c->at;
    c->at += *ret_len;
    return true;
}

/* The values of one name are separated by NULs. Returns false if there are too many. */
static bool add_values(char ***headers, size_t *headers_len, const char *name, size_t name_len, const char *values,
                       size_t len)
{
    for (size_t at = 0; at <= len; ++*headers_len) {
        if (*headers_len == LIMIT_STREAM_HEADERS)
            return false;
        const char *end = memchr(values + at, '\0', len - at);
        size_t value_len = end ? (size_t)(end - values) - at : len - at;
        strv_pushf(headers, "%.*s", (int)name_len, name);
        strv_pushf(headers, "%.*s", (int)value_len, values + at);
        at += value_len + 1;
    }
    return true;
}

int spdy_headers_read(struct spdy_headers *h, const void *block, size_t len, char ***ret, struct err *err)
{
    AUTO(buf_done) struct buf plain = BUF_INIT(LIMIT_STREAM_HEADERS_BYTES);
    AUTO(strv_free) char **headers = strv_new();
    int r = spdy_inflate(&h->in, block, len, &plain, err);
    struct cursor c = { .at = (const unsigned char *)buf_str(&plain) };
    const char *name, *value;
    size_t count, name_len, value_len, headers_len = 0;

    if (r < 0)
        return r;
    c.end = c.at + plain.len;
    if (!take_u32(&c, &count))
        return err_set(err, -EINVAL, "the header block is truncated");
    for (; count > 0; count--) {
        if (!spdy_take_string(&c, &name, &name_len))
            return err_set(err, -EINVAL, "the header block is truncated");
        if (!spdy_take_string(&c, &value, &value_len))
            return err_set(err, -EINVAL, "the header block is truncated");
        if (!add_values(&headers, &headers_len, name, name_len, value, value_len))
            return err_set(err, -E2BIG, "more than %d headers", LIMIT_STREAM_HEADERS);
    }
    *ret = TAKE_PTR(headers);
    return 0;
}

int spdy_headers_write(struct spdy_headers *h, const char *const *headers, struct buf *out)
{
    AUTO(buf_done) struct buf plain = BUF_TEXT;

    put_u32(&plain, (uint32_t)strv_len((char *const *)headers) / 2);
    for (; *headers; headers++)
        spdy_put_string(&plain, *headers);
    h->out.next_in = (Bytef *)plain.data;
    h->out.avail_in = (uInt)plain.len;
    do {
        char *space = buf_reserve(out, 1024);
        if (!space)
            return -E2BIG;
        h->out.next_out = (Bytef *)space;
        h->out.avail_out = 1024;
        (void)deflate(&h->out, Z_SYNC_FLUSH);
        buf_commit(out, 1024 - h->out.avail_out);
    } while (h->out.avail_out == 0);
    return 0;
}

const char *spdy_header(char *const *headers, const char *name)
{
    if (!headers)
        return NULL;
    for (; *headers; headers += 2)
        if (!strcasecmp(headers[0], name))
            return headers[1];
    return NULL;
}

/* ---- frames ---- */

enum { VERSION = 3, FLAG_FIN = 1 };
#define CONTROL (0x80000000u | VERSION << 16)
enum control_type { SYN_STREAM = 1, SYN_REPLY, RST_STREAM, SETTINGS, PING = 6, GOAWAY, HEADERS, WINDOW_UPDATE };

static uint32_t get_stream(const unsigned char *p)
{
    return get_u32(p) & 0x7fffffff;
}

int spdy_init(struct spdy *s, struct err *err)
{
    *s = (struct spdy){ .in_data = false };
    return spdy_headers_init(&s->headers, err);
}

void spdy_done(struct spdy *s)
{
    spdy_headers_done(&s->headers);
}

/* The following functions receive the complete body of a control frame. */

static int read_syn_stream(struct spdy *s, const unsigned char *body, size_t len, unsigned flags,
                           struct spdy_event *ret, struct err *err)
{
    enum { FIXED = 10 }; /* stream, associated stream, priority, slot */
    uint32_t stream = len >= FIXED ? get_stream(body) : 0;

    if (stream % 2 == 0 || stream <= s->last_stream)
        return err_set(err, -EINVAL, "invalid client stream ID %u", stream);
    int r = spdy_headers_read(&s->headers, body + FIXED, len - FIXED, &ret->headers, err);
    if (r < 0)
        return r;
    s->last_stream = stream;
    ret->kind = SPDY_OPEN;
    ret->stream = stream;
    ret->last = flags & FLAG_FIN;
    return 0;
}

/* These headers are unused, but must be decompressed to keep the zlib stream in sync. */
static int spdy_skip_headers(struct spdy *s, const unsigned char *body, size_t len, unsigned flags,
                             struct spdy_event *ret, struct err *err)
{
    AUTO(strv_free) char **headers = NULL;

    if (len < 4)
        return err_set(err, -EINVAL, "the frame is too short");
    ret->stream = get_stream(body);
    if (flags & FLAG_FIN) {
        ret->kind = SPDY_DATA;
        ret->last = true;
    }
    return spdy_headers_read(&s->headers, body + 4, len - 4, &headers, err);
}

static int spdy_read_number(const unsigned char *body, size_t len, enum spdy_event_kind kind, struct spdy_event *ret,
                            struct err *err)
{
    if (len < 4)
        return err_set(err, -EINVAL, "the frame is too short");
    ret->kind = kind;
    ret->stream = get_u32(body);
    return 0;
}

static int read_control(struct spdy *s, unsigned type, unsigned flags, const unsigned char *body, size_t len,
                        struct spdy_event *ret, struct err *err)
{
    switch (type) {
    case SYN_STREAM:
        return read_syn_stream(s, body, len, flags, ret, err);
    case SYN_REPLY:
    case HEADERS:
        return spdy_skip_headers(s, body, len, flags, ret, err);
    case RST_STREAM:
        return spdy_read_number(body, len, SPDY_RESET, ret, err);
    case PING:
        return spdy_read_number(body, len, SPDY_PING, ret, err);
    case GOAWAY:
        return spdy_read_number(body, len, SPDY_GOAWAY, ret, err);
    default: /* SETTINGS, WINDOW_UPDATE and unknown frame types are ignored. */
        return 0;
    }
}

/* ---- reading ---- */

static ssize_t read_data(struct spdy *s, const char *data, size_t len, struct spdy_event *ret)
{
    size_t n = len < s->data_left ? len : s->data_left;

    n = n < SPDY_PART_BYTES ? n : SPDY_PART_BYTES;
    s->data_left -= (uint32_t)n;
    s->in_data = s->data_left > 0;
    *ret = (struct spdy_event){
        .kind = SPDY_DATA, .stream = s->data_stream, .data = data, .len = n, .last = s->data_last && !s->in_data
    };
    return (ssize_t)n;
}

ssize_t spdy_read(struct spdy *s, const void *data, size_t len, struct spdy_event *ret, struct err *err)
{
    const unsigned char *p = data;

    *ret = (struct spdy_event){ .kind = SPDY_NOTHING };
    if (s->in_data)
        return len ? read_data(s, data, len, ret) : 0;
    if (len < SPDY_HEADER_BYTES)
        return 0;
    unsigned flags = p[4];
    uint32_t body_len = get_u32(p + 4) & 0xffffff;
    if (!(p[0] & 0x80)) {
        s->data_stream = get_stream(p);
        s->data_left = body_len;
        s->data_last = flags & FLAG_FIN;
        s->in_data = body_len > 0;
        *ret = (struct spdy_event){ .kind = SPDY_DATA, .stream = s->data_stream, .last = s->data_last && !body_len };
        return SPDY_HEADER_BYTES;
    }
    if ((p[0] & 0x7f) != 0 || p[1] != VERSION)
        return err_set(err, -EINVAL, "the frame's version is not SPDY/3");
    if (body_len > LIMIT_STREAM_FRAME_BYTES)
        return err_set(err, -E2BIG, "the control frame is larger than %llu bytes", LIMIT_STREAM_FRAME_BYTES);
    if (len < SPDY_HEADER_BYTES + body_len)
        return 0;
    int r = read_control(s, (unsigned)p[2] << 8 | p[3], flags, p + SPDY_HEADER_BYTES, body_len, ret, err);
    return r < 0 ? r : (ssize_t)(SPDY_HEADER_BYTES + body_len);
}

/* ---- writing ---- */

/* Writes a frame header: the first 32 bits, the flags and the payload length. */
static void put_header(struct buf *out, uint32_t first, unsigned flags, size_t len)
{
    put_u32(out, first);
    put_u32(out, flags << 24 | (uint32_t)len);
}

/* Writes a control frame whose payload consists of 32-bit integers. */
static void put_control(struct buf *out, enum control_type type, const uint32_t *numbers, size_t numbers_len)
{
    put_header(out, CONTROL | type, 0, 4 * numbers_len);
    for (size_t i = 0; i < numbers_len; i++)
        put_u32(out, numbers[i]);
}

void spdy_write_open(struct spdy *s, uint32_t stream, const char *const *headers, struct buf *out)
{
    static const char unused[6] = { 0 }; /* the associated stream, the priority and the slot */
    AUTO(buf_done) struct buf block = BUF_TEXT;

    (void)spdy_headers_write(&s->headers, headers, &block);
    put_header(out, CONTROL | SYN_STREAM, 0, 4 + sizeof(unused) + block.len);
    put_u32(out, stream);
    buf_add(out, unused, sizeof(unused));
    buf_add(out, buf_str(&block), block.len);
}

void spdy_write_reply(struct spdy *s, uint32_t stream, struct buf *out)
{
    AUTO(buf_done) struct buf block = BUF_TEXT;
    const char *const none[] = { NULL };

    (void)spdy_headers_write(&s->headers, none, &block);
    put_header(out, CONTROL | SYN_REPLY, 0, 4 + block.len);
    put_u32(out, stream);
    buf_add(out, buf_str(&block), block.len);
}

void spdy_write_data(uint32_t stream, const void *data, size_t len, bool last, struct buf *out)
{
    put_header(out, stream, last ? FLAG_FIN : 0, len);
    buf_add(out, data, len);
}

void spdy_write_reset(uint32_t stream, enum spdy_reset why, struct buf *out)
{
    put_control(out, RST_STREAM, (const uint32_t[]){ stream, why }, 2);
}

void spdy_write_ping(uint32_t number, struct buf *out)
{
    put_control(out, PING, &number, 1);
}
