/* SPDX-License-Identifier: Apache-2.0 */
/* test_multiplexer.c - the test is both the server of the tunnel and the kubelet API behind it. */
#include "fact.h"

#include "base/websocket.h"
#include "multiplexer.h"
#include "remotedialer.h"

static struct {
    struct multiplexer_opts opts;
    struct multiplexer *m;
    struct loop_defer wake;
    struct websocket *server;
    struct remotedialer_message message;
    struct buf out, in;
    struct buf control, data; /* from the node: "CONNECTION:TYPE:TEXT " of each control message, and all payloads */
    int listener;
} t;

static char block[32768];

static void on_node_message(void *user, const void *data, size_t len, bool first, bool last)
{
    (void)user;
    if (first)
        t.message = (struct remotedialer_message){ 0 };
    const size_t used = (size_t)remotedialer_parse(&t.message, data, len);
    buf_add(&t.data, (const char *)data + used, len - used);
    if (last && t.message.type != REMOTEDIALER_DATA)
        buf_printf(&t.control, "%d:%d:%s ", (int)t.message.connection, (int)t.message.type, t.message.text);
}

static bool server_is_ready(void *user)
{
    return !user;
}

static void setup(void)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };

    t.out = t.in = t.control = t.data = (struct buf)BUF_TEXT;
    t.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(t.listener, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(t.listener, SOMAXCONN), 0);
    assert_int_equal(getsockname(t.listener, (struct sockaddr *)&at, &(socklen_t){ sizeof(at) }), 0);
    t.opts = (struct multiplexer_opts){ .target = { "127.0.0.1", ntohs(at.sin_port) }, .out = &t.out, .wake = &t.wake };
    assert_int_equal(loop_new(&t.opts.loop, NULL), 0);
    loop_defer_init(&t.wake, t.opts.loop, "wake", loop_defer_stop);
    t.m = multiplexer_new(&t.opts);
    t.server =
        websocket_new(&(struct websocket_events){ .part = on_node_message, .ready = server_is_ready }, &t.in, false);
}

static void teardown(void)
{
    multiplexer_free(t.m);
    websocket_free(t.server);
    loop_defer_stop(&t.wake);
    loop_free(t.opts.loop);
    cleanup_close(&t.listener);
    buf_done(&t.out);
    buf_done(&t.in);
    buf_done(&t.control);
    buf_done(&t.data);
}
EACH_FACT(setup, teardown);

static void exchange(void)
{
    const ssize_t used = multiplexer_receive(t.m, t.in.data, t.in.len, NULL);

    assert_true(used >= 0);
    buf_consume(&t.in, (size_t)used);
    loop_once(t.opts.loop, 0);
    assert_int_equal(websocket_read(t.server, t.out.data, t.out.len, NULL), t.out.len);
    buf_clear(&t.out);
    multiplexer_output_sent(t.m);
}

#define EXCHANGE_UNTIL(condition)                       \
    for (unsigned rounds = 0; !(condition); exchange()) \
    assert_true(rounds++ < 20000000)

static void server_sends(int64_t id, enum remotedialer_type type, const void *payload, size_t len)
{
    uint8_t message[REMOTEDIALER_HEADER_BYTES + sizeof(block)];
    const size_t header_len = remotedialer_put_header(message, id, type);

    memcpy(message + header_len, payload, len);
    websocket_write(t.server, message, header_len + len);
    exchange();
}

static void server_dials(int64_t id, const char *host, const char *suffix)
{
    AUTO(free) char *address = xasprintf("%s:%u%s", host, t.opts.target.port, suffix);

    server_sends(id, REMOTEDIALER_CONNECT, address, strlen(address));
}

static int open_tunneled(int64_t id)
{
    server_dials(id, id % 2 ? "tcp/[::1]" : "tcp/127.0.0.1", "");
    assert_string_equal(buf_str(&t.control), "");
    return accept4(t.listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

static void expect_control(const char *messages)
{
    EXCHANGE_UNTIL(t.control.len);
    assert_string_equal(buf_str(&t.control), messages);
    buf_clear(&t.control);
}

/* The limit must exceed the socket's buffers. While they grow, Pause and Resume can alternate. */
static size_t send_unread(int64_t id, size_t limit)
{
    size_t sent = 0;

    for (; !t.in.len && sent < limit; sent += sizeof(block))
        server_sends(id, REMOTEDIALER_DATA, block, sizeof(block));
    while (str_has_prefix(buf_str(&t.control), "2:6: 2:7: "))
        buf_consume(&t.control, strlen("2:6: 2:7: "));
    return sent;
}

static bool reads_eof(int fd, size_t *total)
{
    const ssize_t n = read(fd, block, sizeof(block));

    *total += n > 0 ? (size_t)n : 0;
    return n == 0;
}

FACT(the_header_is_that_of_the_go_library)
{
    uint8_t header[REMOTEDIALER_HEADER_BYTES];

    assert_int_equal(remotedialer_put_header(header, 2, REMOTEDIALER_CONNECT), 6);
    assert_memory_equal(header, "\x02\x04\x04\xb0\xea\x01", 6);
}

FACT(only_the_kubelets_port_is_reachable)
{
    static const char *const refused[][2] = {
        { "tcp/127.0.0.2", "" }, { "udp/127.0.0.1", "" }, { "tcp/127.0.0.1", "0" }, { "unix/", "" }
    };

    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        server_dials(2, refused[i][0], refused[i][1]);
        expect_control("2:3:connect not allowed: only the kubelet's port is served; remove  ");
    }
}

FACT(the_number_of_connections_is_limited)
{
    for (int id = 0; id <= LIMIT_TUNNEL_CONNECTIONS; id++)
        server_dials(id, "tcp/127.0.0.1", "");
    expect_control("512:3:too many connections ");
}

FACT(a_paused_connection_waits_with_its_data_and_its_end_while_others_go_on)
{
    const int paused = open_tunneled(2), other = open_tunneled(3);

    server_sends(2, REMOTEDIALER_PAUSE, "", 0);
    assert_int_equal(write(paused, ">late", 5), 5);
    close(paused);
    expect_control("2:6: ");
    assert_int_equal(write(other, "early ", 6), 6);
    close(other);
    expect_control("3:3:EOF ");
    server_sends(2, REMOTEDIALER_RESUME, "", 0);
    expect_control("2:7: ");
    expect_control("2:3:EOF ");
    assert_string_equal(buf_str(&t.data), ">early late");
}

FACT(queued_data_is_delivered_after_the_server_has_closed)
{
    AUTO(close) int fd = open_tunneled(2);
    size_t sent = send_unread(2, 15 * MIB), received = 0;

    server_sends(2, REMOTEDIALER_ERROR, "EOF", 3);
    EXCHANGE_UNTIL(reads_eof(fd, &received));
    assert_int_equal(received, sent);
}

FACT(flow_control_survives_the_servers_shared_pause_flag)
{
    AUTO(close) int fd = open_tunneled(2);
    size_t sent = send_unread(2, 15 * MIB), received = 0;

    expect_control("2:6: ");
    server_sends(2, REMOTEDIALER_RESUME, "", 0);
    expect_control("2:6: ");
    EXCHANGE_UNTIL(!reads_eof(fd, &received) && received == sent);
    expect_control("2:7: ");
    server_sends(2, REMOTEDIALER_PAUSE, "", 0); /* It has crossed that Resume. */
    assert_int_equal(write(fd, "xy", 2), 2);
    expect_control("2:6: ");
    exchange();
    assert_string_equal(buf_str(&t.data), "x");
    server_sends(2, REMOTEDIALER_RESUME, "", 0);
    expect_control("2:7: ");
    EXCHANGE_UNTIL(t.data.len == 2);
    server_sends(2, REMOTEDIALER_PAUSE, "", 0);
    server_sends(2, REMOTEDIALER_RESUME, "", 0);
    expect_control("2:7: ");
}

FACT(a_server_that_we_have_paused_gets_limited_data)
{
    AUTO(close) int fd = open_tunneled(2);

    send_unread(2, 15 * MIB);
    while (write(fd, block, sizeof(block)) > 0) {
        exchange();
        assert_in_range(t.data.len, 0, MIB);
    }
    EXCHANGE_UNTIL(t.data.len >= MIB);
    assert_int_equal(t.data.len, MIB);
}

FACT(a_connection_that_fills_the_queues_is_closed_and_others_go_on)
{
    int stuck = open_tunneled(2);
    AUTO(close) int other = open_tunneled(3);

    send_unread(2, 15 * MIB);
    expect_control("2:6: ");
    for (int ticks = 0; !t.control.len; ticks++) {
        assert_in_range(send_unread(2, 64 * MIB), 0, LIMIT_TUNNEL_QUEUED_BYTES);
        assert_in_range(ticks, 0, 20);
        multiplexer_tick(t.m);
        exchange();
    }
    expect_control("2:3:its unread input has filled the node's buffers ");
    server_sends(3, REMOTEDIALER_DATA, "x", 1);
    EXCHANGE_UNTIL(read(other, block, 1) == 1);
    cleanup_close(&stuck);
}

FACT(output_is_bounded_while_the_server_does_not_read)
{
    AUTO(close) int fd = open_tunneled(2);
    char ping[2 + 125] = "\x89\x7d";

    while (write(fd, block, sizeof(block)) > 0) {
        loop_once(t.opts.loop, 1);
        assert_in_range(t.out.len, 0, LIMIT_TUNNEL_OUTPUT_BYTES / 2);
    }
    while (multiplexer_receive(t.m, ping, sizeof(ping), NULL) != -ENOBUFS)
        assert_in_range(t.out.len, 0, LIMIT_TUNNEL_OUTPUT_BYTES);
}

FACT(an_unknown_type_is_ignored_but_a_truncated_header_ends_the_tunnel)
{
    assert_int_equal(multiplexer_receive(t.m, "\x82\x04\x02\x04\x20x", 6, NULL), 6);
    assert_int_equal(multiplexer_receive(t.m, "\x82\x02\x02\x04", 4, NULL), -EBADMSG);
}

FACT(an_upgrade_needs_status_101_and_the_right_key)
{
    static const struct {
        const char *response;
        ssize_t result;
    } cases[] = {
        { "HTTP/1.1 101 OK\r\nsec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n\x82", 71 },
        { "HTTP/1.1 101 OK\r\n", 0 },
        { "HTTP/1.1 101 OK\r\nSec-WebSocket-Accept: x\r\n\r\n", -EPROTO },
        { "HTTP/1.1 401 Unauthorized\r\n\r\n", -EPROTO },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        buf_clear(&t.in);
        buf_puts(&t.in, cases[i].response);
        assert_int_equal(remotedialer_check_upgrade(&t.in, "dGhlIHNhbXBsZSBub25jZQ==", NULL), cases[i].result);
    }
}
