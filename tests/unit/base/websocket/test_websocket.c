/* SPDX-License-Identifier: Apache-2.0 */
#include "base/websocket.h"

#include "fact.h"

struct end {
    struct websocket *socket;
    struct buf out, got;
    unsigned firsts, lasts;
    size_t room; /* bytes that it still accepts */
};
static struct end server, client;

static void part(void *user, const void *data, size_t len, bool first, bool last)
{
    struct end *e = user;
    buf_add(&e->got, data, len);
    e->firsts += first;
    e->lasts += last;
    e->room = len < e->room ? e->room - len : 0;
}

static bool ready(void *user)
{
    const struct end *e = user;
    return e->room > 0;
}

static void open_end(struct end *e, bool is_client)
{
    const struct websocket_events events = { .part = part, .ready = ready, .user = e };
    *e = (struct end){ .room = SIZE_MAX };
    buf_init(&e->out, 1u << 22);
    buf_init(&e->got, 1u << 22);
    e->socket = websocket_new(&events, &e->out, is_client);
}

static void setup(void)
{
    open_end(&server, false);
    open_end(&client, true);
}
static void teardown(void)
{
    struct end *const ends[] = { &server, &client };
    for (size_t i = 0; i < 2; i++) {
        websocket_free(ends[i]->socket);
        buf_done(&ends[i]->out);
        buf_done(&ends[i]->got);
    }
}
EACH_FACT(setup, teardown);

/* Moves written bytes from one side to the other, as many as it accepts. */
static void carry(struct end *from, struct end *to)
{
    ssize_t n = websocket_read(to->socket, buf_str(&from->out), from->out.len, NULL);
    assert_true(n >= 0);
    buf_consume(&from->out, (size_t)n);
}

FACT(messages_go_both_ways)
{
    AUTO(free) char *large = malloc(100000);
    memset(large, 'x', 100000);
    websocket_write(client.socket, "hello", 5);
    websocket_write(client.socket, "", 0);
    websocket_write(client.socket, large, 100000);
    carry(&client, &server);
    assert_int_equal(server.got.len, 100005);
    assert_int_equal(server.firsts, 3);
    assert_int_equal(server.lasts, 3);
    websocket_write(server.socket, "bye", 3);
    carry(&server, &client);
    assert_string_equal(buf_str(&client.got), "bye");
}

FACT(a_full_reader_gets_no_more_data)
{
    AUTO(free) char *large = malloc(100000);
    memset(large, 'x', 100000);
    server.room = 10000;
    websocket_write(client.socket, large, 100000);
    carry(&client, &server);
    assert_true(server.got.len >= 10000 && server.got.len <= 10000 + 4096);
    assert_int_equal(server.lasts, 0);
    server.room = SIZE_MAX;
    carry(&client, &server);
    assert_int_equal(server.got.len, 100000);
    assert_int_equal(server.lasts, 1);
}

FACT(a_close_frame_is_answered)
{
    websocket_close(server.socket);
    carry(&server, &client);
    assert_true(websocket_is_closed(client.socket));
    carry(&client, &server);
    assert_true(websocket_is_closed(server.socket));
}

FACT(frames_that_break_the_protocol_are_refused)
{
    static const struct {
        const char *name;
        char bytes[16];
        size_t len;
    } cases[] = {
        { "not masked", "\x82\1x", 3 },
        { "a continuation of nothing", "\x80\x81\0\0\0\0x", 7 },
        { "reserved bits", "\xf2\x81\0\0\0\0x", 7 },
        { "an unknown kind", "\x83\x81\0\0\0\0x", 7 },
        { "a ping in fragments", "\x09\x81\0\0\0\0x", 7 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct err err = ERR_INIT;
        struct end e;
        open_end(&e, false);
        if (websocket_read(e.socket, cases[i].bytes, cases[i].len, &err) >= 0 || !*err.msg)
            fail_msg("%s was taken", cases[i].name);
        websocket_free(e.socket);
        buf_done(&e.out);
        buf_done(&e.got);
    }
}

FACT(the_answer_to_a_key_is_the_specification_s)
{
    AUTO(free) char *accept = websocket_accept("dGhlIHNhbXBsZSBub25jZQ==");
    assert_string_equal(accept, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}
