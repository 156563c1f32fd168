/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_server_streaming.c - streams whose clients mean no good, through the whole server: each is refused or costs a
 * connection, and others are answered meanwhile.
 */
#include <zlib.h>

#include "fixture.h"

enum { MANY = 200, SAID_BYTES = 256 * 1024, PLAIN_BYTES = 64 * 1024 * 1024 };

static struct rt_containers *const nobody = NULL; /* no such request may reach a container */

static int find_web(void *user, const struct server_container *c, struct server_target *ret, struct err *err)
{
    (void)user;
    (void)c;
    (void)err;
    *ret = (struct server_target){ .containers = nobody, .id = "sandbox", .pod = "web", .uid = "1" };
    return 0;
}

static void with_pods(struct server_opts *o)
{
    (void)o;
    f.deps.pods.find_target = find_web;
}

static void start(void)
{
    fixture_start(NULL, 0, with_pods);
}
ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(start, fixture_stop);

/* ---- many that never go on ---- */

static void start_many(struct peer *peers, const struct pki_pair *who, const char *request)
{
    for (size_t i = 0; i < MANY; i++) {
        peers[i] = (struct peer){
            .port = server_port(f.server, SERVER_TLS), .who = who, .fd = -1, .request = xstrdup(request)
        };
        peer_start_thread(&peers[i]);
    }
}

static void end_many(struct peer *peers)
{
    for (size_t i = 0; i < MANY; i++)
        if (!peers[i].done)
            peer_leave(&peers[i]);
    for (size_t i = 0; i < MANY; i++) {
        (void)fixture_end(&peers[i]);
    }
}

static size_t count_that_have(struct peer *peers, const char *text)
{
    size_t have = 0;
    for (size_t i = 0; i < MANY; i++)
        have += peer_has(&peers[i], text);
    return have;
}

static size_t count_connected(struct peer *peers)
{
    size_t connected = 0;
    for (size_t i = 0; i < MANY; i++)
        connected += peers[i].connected;
    return connected;
}

#define SPDY_HEAD                                                                              \
    "POST /portForward/default/web HTTP/1.1\r\nHost: node\r\nConnection: Upgrade\r\nUpgrade: " \
    "SPDY/3.1\r\nX-Stream-Protocol-Version: portforward.k8s.io\r\n"

FACT(unfinished_upgrades_do_not_delay_others)
{
    static struct peer peers[MANY];
    start_many(peers, NULL, SPDY_HEAD); /* without the empty line */
    DRIVE(f.loop, count_connected(peers) == MANY);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, "{\"kind\":\"PodList\"}");
    assert_int_equal(f.reviewer.token_questions, 0); /* no review was sent */
    end_many(peers);
}

FACT(silent_streams_do_not_delay_others)
{
    static struct peer peers[MANY];
    start_many(peers, &f.admin, SPDY_HEAD "\r\n");
    DRIVE(f.loop, count_that_have(peers, "HTTP/1.1 101 ") == MANY);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, "{\"kind\":\"PodList\"}");
    end_many(peers);
}

/* ---- a client that sends too much ---- */

static struct buf said; /* after the upgrade */

static void say_and_listen(struct peer *p)
{
    char data[4096];
    ssize_t n;
    size_t sent = 0;
    do { /* data sent before the answer may count as a part of the request */
        n = peer_recv(p, data, sizeof(data));
        buf_add(&p->in, data, n > 0 ? (size_t)n : 0);
    } while (n > 0 && !strstr(buf_str(&p->in), "\r\n\r\n"));
    for (; n > 0 && sent<said.len; sent += n> 0 ? (size_t)n : 0)
        n = peer_send(p, buf_str(&said) + sent, said.len - sent);
    peer_read_all(p);
}

static void assert_cut(const char *request)
{
    static struct peer p; /* its thread outlives a test that fails */
    p = (struct peer){ .port = server_port(f.server, SERVER_TLS),
                       .who = &f.admin,
                       .fd = -1,
                       .request = xstrdup(request),
                       .script = say_and_listen };
    peer_start_thread(&p);
    assert_int_equal(fixture_end(&p), 101);
    buf_done(&said);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, "{\"kind\":\"PodList\"}");
}

/* Streams' headers: so many zeros, in frames that are small enough. */
static void say_zeros(size_t zeros_len)
{
    static char zeros[PLAIN_BYTES];
    static unsigned char block[SAID_BYTES];
    z_stream z = {
        .next_in = (Bytef *)zeros, .avail_in = (uInt)zeros_len, .next_out = block, .avail_out = sizeof(block)
    };
    assert_int_equal(deflateInit(&z, 9), Z_OK);
    (void)deflate(&z, Z_SYNC_FLUSH);
    size_t left = sizeof(block) - z.avail_out, at = 0;
    (void)deflateEnd(&z);
    for (unsigned char stream = 1; left; stream += 2) {
        size_t len = left < 8192 ? left : 8192, frame = len + 10;
        const unsigned char head[] = {
            0x80, 3, 0, 1, 0, 0, (unsigned char)(frame >> 8), (unsigned char)frame, 0, 0, 0, stream, 0, 0, 0, 0, 0, 0
        };
        buf_add(&said, head, sizeof(head));
        buf_add(&said, block + at, len);
        at += len;
        left -= len;
    }
}

FACT(headers_that_inflate_without_end_end_the_stream)
{
    buf_init(&said, 2 * SAID_BYTES);
    say_zeros(PLAIN_BYTES);
    assert_cut(SPDY_HEAD "\r\n");
}

static const char oversized[] = { (char)0x80, 3, 0, 1, 0, (char)0xff, (char)0xff, (char)0xff };

FACT(an_oversized_control_frame_ends_the_stream)
{
    buf_init(&said, SAID_BYTES);
    buf_add(&said, oversized, sizeof(oversized));
    assert_cut(SPDY_HEAD "\r\n");
}

FACT(a_stream_without_headers_is_nobodys)
{
    buf_init(&said, 2 * SAID_BYTES);
    say_zeros(4); /* none follows */
    buf_add(&said, oversized, sizeof(oversized));
    assert_cut(SPDY_HEAD "\r\n");
}

FACT(an_oversized_websocket_control_frame_ends_the_stream)
{
    static const char ping[] = { (char)0x89, (char)0xff, 0x7f, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3, 4 };
    buf_init(&said, SAID_BYTES);
    buf_add(&said, ping, sizeof(ping));
    assert_cut("GET /portForward/default/web HTTP/1.1\r\nHost: node\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
               "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
               "Sec-WebSocket-Protocol: SPDY/3.1+portforward.k8s.io\r\n\r\n");
}
