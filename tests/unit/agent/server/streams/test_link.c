/* SPDX-License-Identifier: Apache-2.0 */
/* test_link.c - channel data arrives intact in both directions over each transport, with any chunk size and with
 * slow readers. */
#include "link.h"

#include <sys/socket.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/spdy.h"
#include "base/websocket.h"
#include "fact.h"

enum { CHANNEL = 1, MANY = 3 << 20 };

static const char *const transports[] = {
    [STREAM_SPDY] = "SPDY",
    [STREAM_SPDY_IN_WEBSOCKET] = "SPDY in WebSocket",
    [STREAM_WEBSOCKET] = "WebSocket",
    [STREAM_WEBSOCKET_BASE64] = "WebSocket in base64",
};

static struct loop *loop;
static char *bytes; /* the pseudo-random payload */

/* The owner of the link, and the data that it has taken. */
static struct {
    struct link *link;
    struct link_channel *channel;
    struct buf got;
    bool ended, gone;
} owner;

/* The client: bytes to send, and bytes that it has read. */
static struct {
    enum stream_transport transport;
    int fd;
    struct spdy_headers headers;
    struct spdy spdy;
    struct websocket *socket;
    struct buf out, in, message, got;
} client;

static bool on_open(void *user, struct link_channel *c)
{
    (void)user;
    owner.channel = c;
    return true;
}

static void on_readable(void *user, struct link_channel *c)
{
    (void)user;
    assert_ptr_equal(c, owner.channel);
    owner.ended = c->in_ended;
}

static void on_writable(void *user)
{
    (void)user;
}

static void on_gone(void *user)
{
    (void)user;
    owner.gone = true;
}

/* ---- the client ---- */

static bool is_spdy(void)
{
    return client.transport == STREAM_SPDY || client.transport == STREAM_SPDY_IN_WEBSOCKET;
}

static void client_receive(const void *data, size_t len)
{
    buf_add(&client.got, data, len);
}

static void client_receive_spdy(struct buf *from)
{
    struct spdy_event e;
    ssize_t n;
    for (; (n = spdy_read(&client.spdy, buf_str(from), from->len, &e, NULL)) > 0; buf_consume(from, (size_t)n))
        if (e.kind == SPDY_DATA)
            client_receive(e.data, e.len);
    assert_int_equal(n, 0);
}

static void on_part(void *user, const void *data, size_t len, bool first, bool last)
{
    AUTO(free) unsigned char *plain = NULL;
    size_t plain_len;
    (void)user;
    (void)first;
    buf_add(&client.message, data, len);
    if (!last)
        return;
    if (client.transport == STREAM_SPDY_IN_WEBSOCKET) {
        client_receive_spdy(&client.message);
        return;
    }
    data = client.message.data + 1;
    len = client.message.len - 1;
    assert_int_equal(client.message.data[0], client.transport == STREAM_WEBSOCKET ? CHANNEL : '0' + CHANNEL);
    if (client.transport == STREAM_WEBSOCKET_BASE64) {
        assert_int_equal(str_base64_decode(data, len, &plain, &plain_len), 0);
        client_receive(plain, plain_len);
    } else {
        client_receive(data, len);
    }
    buf_clear(&client.message);
}

static bool on_ready(void *user)
{
    (void)user;
    return true;
}

/* Writes a WebSocket message, or raw SPDY bytes. */
static void client_write(const void *data, size_t len)
{
    if (client.transport == STREAM_SPDY)
        buf_add(&client.out, data, len);
    else if (client.transport == STREAM_WEBSOCKET_BASE64)
        websocket_write_text(client.socket, data, len);
    else
        websocket_write(client.socket, data, len);
}

static void client_queue_data(const char *data, size_t len, bool last)
{
    AUTO(buf_done) struct buf message = BUF_TEXT;
    AUTO(free) char *text = str_base64_encode(data, len);
    if (is_spdy())
        spdy_write_data(CHANNEL, data, len, last, &message);
    else if (client.transport == STREAM_WEBSOCKET_BASE64)
        buf_printf(&message, "%c%s", '0' + CHANNEL, text);
    else
        buf_printf(&message, "%c", CHANNEL);
    if (client.transport == STREAM_WEBSOCKET)
        buf_add(&message, data, len);
    client_write(buf_str(&message), message.len);
    if (last && client.transport == STREAM_WEBSOCKET)
        client_write((const char[]){ (char)255, CHANNEL }, 2);
}

static void client_open_stream(unsigned id)
{
    static const char *const headers[] = { "streamtype", "data", NULL };
    AUTO(buf_done) struct buf block = BUF_TEXT, frame = BUF_TEXT;
    assert_int_equal(spdy_headers_write(&client.headers, headers, &block), 0);
    const char head[] = { (char)0x80, 3, 0, 1, 0, 0, 0, (char)(block.len + 10), 0, 0, (char)(id >> 8),
                          (char)id,   0, 0, 0, 0, 0, 0 };
    buf_add(&frame, head, sizeof(head));
    buf_add(&frame, block.data, block.len);
    client_write(buf_str(&frame), frame.len);
}

static void open_idle_link(enum stream_transport transport, int64_t idle_ms)
{
    static const struct link_events events = {
        .open = on_open, .readable = on_readable, .writable = on_writable, .gone = on_gone
    };
    const struct websocket_events parts = { .part = on_part, .ready = on_ready };
    int pair[2];
    memset(&owner, 0, sizeof(owner));
    owner.got = (struct buf)BUF_TEXT;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), 0);
    client.transport = transport;
    client.fd = pair[0];
    client.out = (struct buf)BUF_TEXT;
    client.in = (struct buf)BUF_TEXT;
    client.message = (struct buf)BUF_TEXT;
    client.got = (struct buf)BUF_TEXT;
    assert_true(spdy_headers_init(&client.headers, NULL) == 0 && spdy_init(&client.spdy, NULL) == 0);
    client.socket = websocket_new(&parts, &client.out, true);
    const struct stream_connection connection = {
        .transport = transport, .version = 5, .idle_ms = idle_ms, .fd = pair[1]
    };
    owner.link = link_open(loop, &connection, &events, NULL);
    if (is_spdy())
        client_open_stream(CHANNEL);
    else
        owner.channel = link_add_channel(owner.link, CHANNEL);
}

static void open_link(enum stream_transport transport)
{
    open_idle_link(transport, 0);
}

static void close_link(void)
{
    owner.link = link_free(owner.link);
    buf_done(&owner.got);
    if (client.fd >= 0)
        (void)close(TAKE_FD(client.fd));
    spdy_headers_done(&client.headers);
    spdy_done(&client.spdy);
    client.socket = websocket_free(client.socket);
    buf_done(&client.out);
    buf_done(&client.in);
    buf_done(&client.message);
    buf_done(&client.got);
}

static void setup(void)
{
    uint32_t x = 1;
    assert_int_equal(loop_new(&loop, NULL), 0);
    bytes = xmalloc(MANY);
    client.fd = -1;
    for (size_t i = 0; i < MANY; i++) {
        x = x * 1664525 + 1013904223;
        bytes[i] = (char)(x >> 24);
    }
}
static void teardown(void)
{
    free(bytes);
    close_link();
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

/* Sends up to len pending bytes, as many as the socket accepts. */
static void client_push(size_t len)
{
    len = client.out.len < len ? client.out.len : len;
    ssize_t n = client.fd < 0 ? 0 : send(client.fd, buf_str(&client.out), len, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n > 0)
        buf_consume(&client.out, (size_t)n);
}

static void client_pull(size_t len)
{
    char *space = buf_reserve(&client.in, len);
    ssize_t n = recv(client.fd, space, len, MSG_DONTWAIT);
    if (n <= 0)
        return;
    buf_commit(&client.in, (size_t)n);
    if (client.transport == STREAM_SPDY) {
        client_receive_spdy(&client.in);
        return;
    }
    assert_int_equal(websocket_read(client.socket, buf_str(&client.in), client.in.len, NULL), client.in.len);
    buf_clear(&client.in);
}

static void owner_take(size_t len)
{
    struct link_channel *c = owner.channel;
    len = c && c->in.len < len ? c->in.len : len;
    if (!c || !len || owner.gone)
        return;
    buf_add(&owner.got, buf_str(&c->in), len);
    link_take(owner.link, c, len);
}

static bool is_whole(const struct buf *got, size_t len)
{
    return got->len == len && memcmp(got->data, bytes, len) == 0;
}

/* Loops until cond holds or ten seconds have passed. */
#define WHILE_NOT(cond) for (int64_t end_ms = clock_boot_ms() + 10000; !(cond) && clock_boot_ms() < end_ms;)

/* ---- facts ---- */

FACT(input_arrives_whole_in_pieces_of_any_size)
{
    static const struct {
        size_t frame, push, take, total;
    } cases[] = {
        { 32 * KIB, 64 * KIB, 4096, MANY / 4 }, /* as kubectl does, to a slow command */
        { 5000, 64 * KIB, 4096, MANY / 4 },
        { MANY, 64 * KIB, 1 << 20, MANY },
        { 300 * KIB, 5000, 1000, 300 * KIB },
        { 65536 + 16384 + 1, 64 * KIB, 65536, MANY },
        { 1, 7, 10, 3000 },
        { 1000, 1, 10, 3000 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases) * ARRAY_LEN(transports); i++) {
        size_t frame = cases[i / 4].frame, total = cases[i / 4].total;
        open_link((enum stream_transport)(i % 4));
        for (size_t at = 0; at < total; at += frame)
            client_queue_data(bytes + at, total - at < frame ? total - at : frame, total - at <= frame);
        WHILE_NOT(owner.got.len >= total)
        {
            client_push(cases[i / 4].push);
            (void)loop_once(loop, 0);
            owner_take(cases[i / 4].take);
        }
        if (!is_whole(&owner.got, total))
            fail_msg("%s, frames of %zu bytes: %zu of %zu", transports[i % 4], frame, owner.got.len, total);
        close_link();
    }
}

FACT(the_last_input_arrives_after_a_full_channel_and_a_closed_connection)
{
    for (size_t i = 0; i < ARRAY_LEN(transports); i++) {
        const size_t total = LINK_CHANNEL_BYTES + 20000;
        open_link((enum stream_transport)i);
        client_queue_data(bytes, LINK_CHANNEL_BYTES, false);
        client_queue_data(bytes + LINK_CHANNEL_BYTES, 20000, true);
        WHILE_NOT(!client.out.len && owner.channel && owner.channel->in.len >= LINK_CHANNEL_BYTES)
        {
            client_push(SIZE_MAX);
            (void)loop_once(loop, 0);
        }
        (void)close(TAKE_FD(client.fd));
        for (int round = 0; round < 10; round++)
            (void)loop_once(loop, 0);
        assert_false(owner.ended || owner.gone);
        WHILE_NOT(owner.gone)
        {
            owner_take(1000);
            (void)loop_once(loop, 0);
        }
        if (!is_whole(&owner.got, total) || !owner.ended || !owner.gone)
            fail_msg("%s: %zu of %zu bytes", transports[i], owner.got.len, total);
        close_link();
    }
}

FACT(output_arrives_whole_at_a_slow_reader_that_sends_pings)
{
    for (size_t i = 0; i < ARRAY_LEN(transports); i++) {
        size_t written = 0;
        open_link((enum stream_transport)i);
        WHILE_NOT(client.got.len >= MANY / 2)
        {
            size_t chunk = owner.channel ? link_room(owner.link) : 0, left = MANY / 2 - written;
            chunk = chunk < 16 * KIB ? chunk : 16 * KIB;
            chunk = chunk < left ? chunk : left;
            if (chunk)
                link_write(owner.link, owner.channel, bytes + written, chunk);
            written += chunk;
            if (written < MANY / 2 && client.transport == STREAM_SPDY)
                spdy_write_ping(1, &client.out);
            client_push(SIZE_MAX);
            (void)loop_once(loop, 0);
            client_pull(5000);
        }
        if (!is_whole(&client.got, MANY / 2))
            fail_msg("%s: %zu of %d bytes", transports[i], client.got.len, MANY / 2);
        close_link();
    }
}

FACT(text_may_have_line_breaks_but_must_be_valid_base64)
{
    static const struct {
        const char *message, *got;
    } cases[] = {
        { "1aGVs\r\nbG8=\n", "hello" }, { "1aGVsbG8", NULL }, { "1aGVsbG8=aGVsbG8=", NULL }, { "1!!!!", NULL }
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        open_link(STREAM_WEBSOCKET_BASE64);
        client_write(cases[i].message, strlen(cases[i].message));
        size_t len = strlen(str_or(cases[i].got, ""));
        WHILE_NOT(owner.gone || (len && owner.channel->in.len >= len))
        {
            client_push(SIZE_MAX);
            (void)loop_once(loop, 0);
        }
        if (owner.gone != !len || (len && !str_eq(buf_str(&owner.channel->in), cases[i].got)))
            fail_msg("%s: %s", cases[i].message, buf_str(&owner.channel->in));
        close_link();
    }
}

FACT(a_connection_carries_thousands_of_channels)
{
    enum { LAST = 8001 };

    open_link(STREAM_SPDY);
    for (unsigned id = CHANNEL + 2; id <= LAST; id += 2)
        client_open_stream(id);
    spdy_write_data(LAST, "last", 4, true, &client.out);
    WHILE_NOT(owner.ended)
    {
        client_push(64 * KIB);
        (void)loop_once(loop, 0);
        client_pull(64 * KIB);
    }
    assert_int_equal(owner.channel->id, LAST);
    assert_string_equal(buf_str(&owner.channel->in), "last");
}

FACT(an_idle_connection_is_closed)
{
    open_idle_link(STREAM_WEBSOCKET, 1);
    WHILE_NOT(owner.gone)
    {
        (void)loop_once(loop, 10);
    }
    assert_true(owner.gone);
    close_link();
}
