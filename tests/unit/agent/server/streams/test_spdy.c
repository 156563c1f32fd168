/* SPDX-License-Identifier: Apache-2.0 */
#include "base/spdy.h"

#include "fact.h"

static struct spdy server;
static struct spdy_headers client; /* the other end's compression */
static struct buf wire;

static void setup(void)
{
    buf_init(&wire, 1u << 20);
    assert_false(spdy_init(&server, NULL) < 0 || spdy_headers_init(&client, NULL) < 0);
}
static void teardown(void)
{
    spdy_done(&server);
    spdy_headers_done(&client);
    buf_done(&wire);
}
EACH_FACT(setup, teardown);

static void put(const char *bytes, size_t len)
{
    buf_add(&wire, bytes, len);
}
#define PUT(bytes) put(bytes, sizeof(bytes) - 1)

static void put_syn(unsigned char stream, const char *const *headers)
{
    AUTO(buf_done) struct buf block = BUF_INIT(1u << 20);
    assert_int_equal(spdy_headers_write(&client, headers, &block), 0);
    size_t len = block.len + 10;
    const char head[] = {
        (char)0x80, 3, 0, 1, 0, (char)(len >> 16), (char)(len >> 8), (char)len, 0, 0, 0, (char)stream, 0, 0, 0, 0, 0, 0
    };
    put(head, sizeof(head));
    put(buf_str(&block), block.len);
}

static struct spdy_event next(void)
{
    struct spdy_event e;
    struct err err = ERR_INIT;
    ssize_t n = spdy_read(&server, buf_str(&wire), wire.len, &e, &err);
    if (n <= 0)
        fail_msg("%zd: %s", n, err.msg);
    if (e.kind != SPDY_DATA) /* whose data is in there */
        buf_consume(&wire, (size_t)n);
    return e;
}

FACT(the_dictionary_is_the_one_of_the_specification)
{
    const char *const headers[] = { "streamtype", "stdin", NULL };
    assert_int_equal(spdy_headers_write(&client, headers, &wire), 0);
    assert_memory_equal(wire.data + 2, "\xe3\xc6\xa7\xc2", 4); /* its checksum, which a compressed stream begins with */
}

FACT(streams_open_with_headers_and_end)
{
    const char *const first[] = { "streamType", "error", "port", "80", NULL };
    const char *const second[] = { "streamtype", "data", NULL };
    put_syn(1, first);
    put_syn(3, second);
    struct spdy_event e = next();
    assert_int_equal(e.kind, SPDY_OPEN);
    assert_int_equal(e.stream, 1);
    assert_string_equal(spdy_header(e.headers, "STREAMTYPE"), "error");
    assert_string_equal(spdy_header(e.headers, "port"), "80");
    strv_free(e.headers);
    e = next();
    assert_int_equal(e.stream, 3);
    assert_string_equal(spdy_header(e.headers, "streamType"), "data");
    strv_free(e.headers);
}

FACT(data_comes_in_parts)
{
    struct spdy_event e;
    PUT("\0\0\0\1\1\0\0\6hel");
    ssize_t n = spdy_read(&server, wire.data, wire.len, &e, NULL);
    assert_int_equal(n, 8);
    buf_consume(&wire, (size_t)n);
    n = spdy_read(&server, wire.data, wire.len, &e, NULL);
    assert_int_equal(n, 3);
    assert_int_equal(e.kind, SPDY_DATA);
    assert_memory_equal(e.data, "hel", 3);
    assert_false(e.last);
    buf_consume(&wire, (size_t)n);
    assert_int_equal(spdy_read(&server, wire.data, wire.len, &e, NULL), 0);
    PUT("lo!\0\0\0\1\0");
    n = spdy_read(&server, wire.data, wire.len, &e, NULL);
    assert_int_equal(n, 3);
    assert_true(e.last);
}

FACT(invalid_frames_are_refused)
{
    static const struct {
        const char *name;
        char bytes[24];
        size_t len;
        int code;
    } cases[] = {
        { "version 2", "\x80\2\0\1\0\0\0\0", 8, -EINVAL },
        { "a huge control frame", "\x80\3\0\1\0\xff\0\0", 8, -E2BIG },
        { "an even stream", "\x80\3\0\1\0\0\0\12\0\0\0\2\0\0\0\0\0\0", 18, -EINVAL },
        { "a short frame", "\x80\3\0\1\0\0\0\4\0\0\0\1", 12, -EINVAL },
        { "a short ping", "\x80\3\0\6\0\0\0\1\0", 9, -EINVAL },
        { "no headers", "\x80\3\0\1\0\0\0\12\0\0\0\1\0\0\0\0\0\0", 18, -EINVAL },
        { "headers that are no compression", "\x80\3\0\1\0\0\0\14\0\0\0\1\0\0\0\0\0\0xy", 20, -EINVAL },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct spdy_event e;
        struct err err = ERR_INIT;
        ssize_t n = spdy_read(&server, cases[i].bytes, cases[i].len, &e, &err);
        if (n != cases[i].code || !*err.msg)
            fail_msg("%s: %zd", cases[i].name, n);
    }
}

FACT(a_small_block_cannot_become_a_large_one)
{
    AUTO(free) char *zeros = calloc(1, 1u << 19);
    AUTO(buf_done) struct buf block = BUF_INIT(1u << 20);
    struct err err = ERR_INIT;
    char **headers = NULL;
    z_stream z = { 0 };
    assert_int_equal(deflateInit(&z, 9), Z_OK);
    z.next_in = (Bytef *)zeros;
    z.avail_in = 1u << 19;
    char *room = buf_reserve(&block, 4096);
    z.next_out = (Bytef *)room;
    z.avail_out = 4096;
    (void)deflate(&z, Z_SYNC_FLUSH);
    size_t len = 4096 - z.avail_out;
    deflateEnd(&z);
    assert_true(len < 4000);
    assert_int_equal(spdy_headers_read(&server.headers, room, len, &headers, &err), -E2BIG);
}

FACT(headers_are_counted)
{
    const char *many[2 * LIMIT_STREAM_HEADERS + 3] = { 0 };
    struct spdy_event e;
    for (size_t i = 0; i < 2 * LIMIT_STREAM_HEADERS + 2; i++)
        many[i] = "x";
    put_syn(1, many);
    assert_int_equal(spdy_read(&server, wire.data, wire.len, &e, NULL), -E2BIG);
}

FACT(written_frames_can_be_read)
{
    spdy_write_reply(&server, 1, &wire);
    spdy_write_ping(7, &wire);
    spdy_write_reset(5, SPDY_CANCEL, &wire);
    assert_int_equal(next().kind, SPDY_NOTHING);
    struct spdy_event e = next();
    assert_int_equal(e.kind, SPDY_PING);
    assert_int_equal(e.stream, 7);
    e = next();
    assert_int_equal(e.kind, SPDY_RESET);
    assert_int_equal(e.stream, 5);
    assert_int_equal(wire.len, 0);
}
