/* SPDX-License-Identifier: Apache-2.0 */
#define ZLIB_CONST
#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <zlib.h>
#include <zstd.h>

#include "fact.h"
#include "source.h"
#include "stream.h"

static struct buf packed = BUF_TEXT, plain = BUF_TEXT;
static struct err err;

static void clear(void)
{
    buf_done(&packed);
    buf_done(&plain);
}
EACH_FACT(NULL, clear);

/* Appends compressible data to plain, and returns its start. */
static const char *add_plain(size_t len)
{
    char *data = buf_reserve(&plain, len);
    for (size_t i = 0; i < len; i++)
        data[i] = (char)('a' + (plain.len + i) * (i / 97) % 7);
    buf_commit(&plain, len);
    return data;
}

static void add_gzip(const char *data, size_t len, int level, bool full_header)
{
    static Bytef extra[700], name[] = "name", comment[] = "comment";
    gz_header header = { .extra = extra, .extra_len = sizeof(extra), .name = name, .comment = comment, .hcrc = 1 };
    size_t capacity = 2 * len + 1024;
    z_stream z = { .next_in = (const Bytef *)data, .avail_in = (uInt)len, .avail_out = (uInt)capacity };
    z.next_out = (Bytef *)buf_reserve(&packed, capacity);
    assert_int_equal(deflateInit2(&z, level, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
    if (full_header)
        assert_int_equal(deflateSetHeader(&z, &header), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    buf_commit(&packed, z.total_out);
    (void)deflateEnd(&z);
}

static void add_zstd(size_t len)
{
    size_t capacity = ZSTD_compressBound(len);
    buf_commit(&packed, ZSTD_compress(buf_reserve(&packed, capacity), capacity, add_plain(len), len, 1));
}

struct sender {
    int fd;
    size_t len, piece;
};

static void *send_pieces(void *arg)
{
    const struct sender *s = arg;
    for (size_t at = 0; at < s->len; at += s->piece)
        if (send(s->fd, packed.data + at, s->len - at < s->piece ? s->len - at : s->piece, MSG_NOSIGNAL) < 0)
            break;
    (void)close(s->fd);
    return NULL;
}

/* Decompresses the first len bytes of packed. Each read returns one piece. A success must yield exactly plain. */
static int decompress(size_t len, size_t piece, bool use_zlib)
{
    AUTO(free) uint8_t *out = xmalloc(plain.len + 4096);
    size_t out_len = 0;
    pthread_t thread;
    int fds[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds), 0);
    struct sender sender = { fds[1], len, piece };
    assert_int_equal(pthread_create(&thread, NULL, send_pieces, &sender), 0);
    struct source *s = source_new(fds[0], -1);
    int rc = source_decompress(&s, use_zlib, &err);
    for (size_t n = 1; rc == 0 && n && out_len <= plain.len; out_len += n)
        rc = source_read(s, out + out_len, 4093, &n, &err);
    (void)source_free(s);
    (void)close(fds[0]);
    assert_int_equal(pthread_join(thread, NULL), 0);
    if (rc == 0) {
        assert_int_equal(out_len, plain.len);
        assert_memory_equal(out, plain.data, plain.len);
    }
    return rc;
}

static void check_all_pieces(void)
{
    static const size_t pieces[] = { 1, 3, 8, 13, 4000 };
    for (size_t i = 0; i < 2 * ARRAY_LEN(pieces); i++)
        if (decompress(packed.len, pieces[i / 2], i % 2) < 0)
            fail_msg("pieces of %zu, zlib %zu: %s", pieces[i / 2], i % 2, err.msg);
}

FACT(gzip_members_and_their_headers_may_arrive_in_any_pieces)
{
    for (size_t i = 0; i < 60; i++)
        add_gzip(add_plain(i * i % 301), i * i % 301, (int)(i % 3) * 4, i % 7 == 0);
    add_gzip(add_plain(200000), 200000, 6, false);
    check_all_pieces();
}

FACT(data_after_the_last_gzip_member_is_ignored)
{
    add_gzip(add_plain(100), 100, 6, false);
    buf_add(&packed, "\0\0\0\0\x1f\x8b", 6);
    check_all_pieces();
}

FACT(gzip_inside_gzip_is_decompressed_up_to_a_limit)
{
    add_gzip(add_plain(100), 100, 6, false);
    for (int depth = 2; depth <= 5; depth++) {
        size_t len = packed.len;
        AUTO(free) char *inner = buf_take(&packed);
        add_gzip(inner, len, 6, false);
        assert_int_equal(decompress(packed.len, 50, false), depth <= 4 ? 0 : -EINVAL);
    }
}

FACT(zstd_frames_may_be_skippable)
{
    for (int i = 0; i < 3; i++) {
        buf_add(&packed, "\x5e\x2a\x4d\x18\x03\0\0\0toc", 11);
        add_zstd(30000);
    }
    buf_add(&packed, "\x50\x2a\x4d\x18\0\0\0\0", 8);
    check_all_pieces();
}

FACT(a_zstd_window_over_512_mib_is_rejected)
{
    buf_add(&packed, "\x28\xb5\x2f\xfd\0\x98\x09\0\0x", 10); /* The sixth byte is the window. */
    buf_putc(&plain, 'x');
    assert_int_equal(decompress(packed.len, 100, false), 0);
    packed.data[5] = (char)0xa0;
    assert_int_equal(decompress(packed.len, 100, false), -EINVAL);
    assert_non_null(strstr(err.msg, "larger than 512 MiB"));
}

FACT(xz_and_bzip2_streams_may_be_concatenated_but_not_truncated)
{
    static const struct {
        const char *data;
        size_t len;
    } streams[] = {
        { "\xfd\x37\x7a\x58\x5a\x00\x00\x04\xe6\xd6\xb4\x46\x02\x00\x21\x01\x0c\x00\x00\x00\x8f\x98\x41\x9c"
          "\x01\x00\x00\x78\x00\x00\x00\x00\x45\xae\xef\x83\xf8\xee\x16\x0a\x00\x01\x19\x01\xa5\x2c\x81\xcc"
          "\x1f\xb6\xf3\x7d\x01\x00\x00\x00\x00\x04\x59\x5a\x00\x00\x00\x00",
          64 },
        { "\x42\x5a\x68\x31\x31\x41\x59\x26\x53\x59\x77\x4b\xb0\x14\x00\x00\x00\x00\x80\x00\x40\x20\x00\x21"
          "\x18\x46\x82\xee\x48\xa7\x0a\x12\x0e\xe9\x76\x02\x80",
          37 },
    };
    for (size_t i = 0; i < ARRAY_LEN(streams); i++) {
        clear();
        buf_add(&packed, streams[i].data, streams[i].len);
        buf_add(&packed, streams[i].data, streams[i].len);
        buf_puts(&plain, "xx");
        check_all_pieces();
        assert_int_equal(decompress(packed.len - 6, 5, false), -EINVAL);
    }
}

FACT(every_truncation_of_gzip_and_zstd_is_an_error)
{
    add_gzip(add_plain(300), 300, 6, true);
    for (size_t len = 8; len < 2 * packed.len; len++)
        assert_int_equal(decompress(len / 2, 100, len % 2), -EINVAL);
    assert_string_equal(err.msg, "it cannot be decompressed: gzip: the data is truncated");
    clear();
    add_zstd(300);
    for (size_t len = 4; len < packed.len; len++)
        assert_int_equal(decompress(len, 100, false), -EINVAL);
}

FACT(a_stream_can_be_closed_while_its_thread_waits_for_input)
{
    struct stream s;
    int fds[2];
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    const struct unpack_request request = { .in_fd = fds[0], .limits = unpack_limits_default };
    assert_int_equal(stream_open(&s, &request, &err), 0);
    stream_done(&s);
    assert_null(s.queue);
    (void)close(fds[0]);
    (void)close(fds[1]);
}
