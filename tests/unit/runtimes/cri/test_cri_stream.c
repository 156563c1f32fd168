/* SPDX-License-Identifier: Apache-2.0 */
/* test_cri_stream.c - the test is both the caller of a session and its streaming server, on a loopback port. */
#include "fact.h"

#include <sys/socket.h>

#include "base/clock.h"
#include "base/loop.h"
#include "stream_protocol.h"

enum { ERROR_ID = 1, STDIN_ID = 3, STDOUT_ID = 5, STDERR_ID = 7, RESIZE_ID = 9, ID_NR };
enum { BLOCK_BYTES = 50000, BLOCKS = 600 }; /* This is more than the kernel's socket buffers hold. */

#define UPGRADE(protocol) "HTTP/1.1 101 Switching Protocols\r\nX-Stream-Protocol-Version: " protocol "\r\n\r\n"
#define SUCCESS           "{'status':'Success'}"
#define EXIT_CODE(code)   "{'status':'Failure','details':{'causes':[{'reason':'ExitCode','message':'" code "'}]}}"

static struct fixture {
    struct loop *loop;
    struct cri_streams streams;
    struct rt_streams fds;
    int listener, server;
    struct spdy spdy;
    struct buf in, out; /* the server's unparsed and unsent bytes */
    size_t sent;
    struct buf opened, received[ID_NR], output;
    bool reads, stdin_closed, disconnected;
    uint32_t ping_sum;
    int exits, exit_code;
    struct err err;
} t;

static void setup(void)
{
    t = (struct fixture){ .fds = { -1, -1, -1, -1, false }, .listener = -1, .server = -1 };
    t.in = t.out = t.opened = t.output = (struct buf)BUF_TEXT;
    for (size_t i = 0; i < ID_NR; i++)
        t.received[i] = (struct buf)BUF_TEXT;
    assert_int_equal(loop_new(&t.loop, NULL), 0);
    assert_int_equal(spdy_init(&t.spdy, NULL), 0);
    cri_streams_init(&t.streams, t.loop);
}

static void close_caller(void)
{
    if (t.fds.stdout_fd == t.fds.stdin_fd)
        t.fds.stdout_fd = -1;
    cleanup_close(&t.fds.stdin_fd);
    cleanup_close(&t.fds.stdout_fd);
    cleanup_close(&t.fds.stderr_fd);
    cleanup_close(&t.fds.terminal_fd);
}

static void teardown(void)
{
    cri_streams_done(&t.streams);
    close_caller();
    cleanup_close(&t.listener);
    cleanup_close(&t.server);
    spdy_done(&t.spdy);
    buf_done(&t.in);
    buf_done(&t.out);
    buf_done(&t.opened);
    buf_done(&t.output);
    for (size_t i = 0; i < ID_NR; i++)
        buf_done(&t.received[i]);
    loop_free(t.loop);
}
EACH_FACT(setup, teardown);

/* Reads once, and returns whether the socket has reached its end. */
static bool read_into(int fd, struct buf *into)
{
    static char data[65536];
    const ssize_t n = recv(fd, data, sizeof(data), MSG_DONTWAIT);

    if (n > 0)
        buf_add(into, data, (size_t)n);
    return n == 0 || (n < 0 && errno == ECONNRESET);
}

static void server_read(void)
{
    struct spdy_event e;
    ssize_t n;

    t.disconnected = read_into(t.server, &t.in);
    while ((n = spdy_read(&t.spdy, buf_str(&t.in), t.in.len, &e, NULL)) > 0) {
        assert_true(e.stream < ID_NR);
        if (e.kind == SPDY_OPEN)
            buf_printf(&t.opened, "%s%s ", spdy_header(e.headers, "streamType"),
                       str_or(spdy_header(e.headers, "port"), ""));
        if (e.len)
            buf_add(&t.received[e.stream], e.data, e.len);
        t.ping_sum += e.kind == SPDY_PING ? e.stream : 0;
        t.stdin_closed = t.stdin_closed || (e.stream == STDIN_ID && e.last);
        strv_free(e.headers);
        buf_consume(&t.in, (size_t)n);
    }
    assert_int_equal(n, 0);
}

static void run_round(void)
{
    const ssize_t n = send(t.server, buf_str(&t.out) + t.sent, t.out.len - t.sent, MSG_DONTWAIT | MSG_NOSIGNAL);

    t.sent += n > 0 ? (size_t)n : 0;
    (void)loop_once(t.loop, 0);
    if (t.reads)
        server_read();
}

#define RUN_UNTIL(condition)                                                        \
    for (const int64_t end_ms = clock_boot_ms() + 60000; !(condition); run_round()) \
    assert_true(clock_boot_ms() < end_ms)

static void on_exited(void *user, int exit_code, const struct err *err)
{
    (void)user;
    t.exits++;
    t.exit_code = exit_code;
    if (err)
        err_copy(&t.err, err);
}

static void open_session(struct cri_stream_request request, bool listens)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(address);

    t.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(t.listener, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(t.listener, (struct sockaddr *)&address, &len), 0);
    assert_true(!listens || listen(t.listener, 1) == 0);
    AUTO(free) char *url = xasprintf("http://127.0.0.1:%u/exec/token", ntohs(address.sin_port));
    request.url = url;
    request.exited = on_exited;
    assert_int_equal(cri_stream_open(&t.streams, &request, &t.fds, NULL), 0);
    if (!listens)
        return;
    t.server = accept4(t.listener, NULL, NULL, SOCK_CLOEXEC);
    RUN_UNTIL(read_into(t.server, &t.in) || str_has_suffix(buf_str(&t.in), "\r\n\r\n"));
    assert_true(str_has_prefix(buf_str(&t.in), "POST /exec/token HTTP/1.1\r\n"));
    buf_clear(&t.in);
    t.reads = true;
}

static void open_command(enum cri_stream_kind kind, bool tty)
{
    open_session(
        (struct cri_stream_request){
            .kind = kind, .stdin_open = true, .stdout_open = true, .stderr_open = !tty, .tty = tty },
        true);
    buf_puts(&t.out, UPGRADE("v4.channel.k8s.io"));
    RUN_UNTIL(str_eq(buf_str(&t.opened), tty ? "error stdin stdout resize " : "error stdin stdout stderr "));
}

static void open_forward(void)
{
    open_session((struct cri_stream_request){ .kind = CRI_STREAM_PORT_FORWARD, .port = 80 }, true);
    buf_puts(&t.out, UPGRADE("portforward.k8s.io"));
    RUN_UNTIL(str_eq(buf_str(&t.opened), "error80 data80 "));
}

static void server_write(uint32_t id, const char *text)
{
    spdy_write_data(id, text, strlen(text), false, &t.out);
}

static void server_finish(const char *status)
{
    server_write(ERROR_ID, fact_json(status));
    spdy_write_reset(ERROR_ID, SPDY_CANCEL, &t.out);
}

static const char *read_all(int fd)
{
    buf_clear(&t.output);
    RUN_UNTIL(read_into(fd, &t.output));
    return buf_str(&t.output);
}

static void assert_failure(const char *part)
{
    RUN_UNTIL(t.exits == 1);
    if (!t.err.code || !strstr(t.err.msg, part))
        fail_msg("expected \"%s\", got \"%s\"", part, t.err.msg);
    assert_true(list_empty(&t.streams.sessions));
}

FACT(a_url_needs_plain_http_an_address_and_a_port)
{
    static const struct {
        const char *url;
        int result;
    } cases[] = {
        { "http://127.0.0.1:10010/exec/secret", 0 },
        { "http://[::1]:1/exec/secret", 0 },
        { "http://localhost:65535", 0 },
        { "https://127.0.0.1:1/exec/secret", -ENOTSUP },
        { "http://node:1/exec/secret", -EINVAL },
        { "http://127.0.0.1/exec/secret", -EINVAL },
        { "http://127.0.0.1:65536/exec/secret", -EINVAL },
        { "http://[:1/exec/secret", -EINVAL },
        { "http://127.0.0.1:1/exec/secret\r\nA:b", -EINVAL },
        { "/exec/secret", -EINVAL },
        { NULL, -EINVAL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct cri_stream_url url;
        struct err err = ERR_INIT;
        assert_int_equal(cri_stream_url_parse(cases[i].url, &url, &err), cases[i].result);
        assert_null(strstr(err.msg, "secret"));
    }
}

FACT(output_and_the_exit_code_arrive_after_stdin_has_closed)
{
    open_command(CRI_STREAM_EXEC, false);
    assert_int_equal(write(t.fds.stdin_fd, "in", 2), 2);
    cleanup_close(&t.fds.stdin_fd);
    RUN_UNTIL(t.stdin_closed);
    assert_string_equal(buf_str(&t.received[STDIN_ID]), "in");
    server_write(STDOUT_ID, "out");
    server_write(STDERR_ID, "error");
    server_finish(EXIT_CODE("7"));
    assert_string_equal(read_all(t.fds.stdout_fd), "out");
    assert_string_equal(read_all(t.fds.stderr_fd), "error");
    assert_int_equal(t.exits, 1);
    assert_int_equal(t.exit_code, 7);
    assert_int_equal(t.err.code, 0);
}

FACT(terminal_sizes_arrive_in_order)
{
    open_command(CRI_STREAM_EXEC, true);
    rt_terminal_resize(t.fds.terminal_fd, 24, 80);
    rt_terminal_resize(t.fds.terminal_fd, 44, 99);
    RUN_UNTIL(strstr(buf_str(&t.received[RESIZE_ID]), "44}\n"));
    assert_string_equal(buf_str(&t.received[RESIZE_ID]),
                        fact_json("{'Width':80,'Height':24}\n{'Width':99,'Height':44}\n"));
}

FACT(a_slow_reader_blocks_the_server_but_not_the_input_and_loses_nothing)
{
    static char block[BLOCK_BYTES];

    open_command(CRI_STREAM_EXEC, false);
    for (size_t i = 0; i < BLOCK_BYTES; i++)
        block[i] = (char)(i % 251);
    for (size_t i = 0; i < BLOCKS; i++)
        spdy_write_data(STDOUT_ID, block, BLOCK_BYTES, false, &t.out);
    server_finish(SUCCESS);
    for (int i = 0; i < 4 * BLOCKS; i++)
        run_round();
    assert_true(t.sent < t.out.len);
    cleanup_close(&t.fds.stdin_fd);
    RUN_UNTIL(t.stdin_closed);

    const char *output = read_all(t.fds.stdout_fd);
    assert_int_equal(t.output.len, (size_t)BLOCKS * BLOCK_BYTES);
    for (size_t i = 0; i < BLOCKS; i++)
        assert_int_equal(memcmp(output + i * BLOCK_BYTES, block, BLOCK_BYTES), 0);
    assert_int_equal(t.err.code, 0);
}

/* Writes to a server that does not read, and returns the number of bytes that the session has taken. */
static size_t fill_stdin(void)
{
    static const char block[BLOCK_BYTES];
    size_t written = 0;

    t.reads = false;
    for (int i = 0; i < BLOCKS; i++) {
        const ssize_t n = write(t.fds.stdin_fd, block, BLOCK_BYTES);
        written += n > 0 ? (size_t)n : 0;
        run_round();
    }
    assert_true(written < (size_t)BLOCKS * BLOCK_BYTES);
    return written;
}

FACT(a_slow_server_gets_all_input_of_a_caller_that_has_left)
{
    open_command(CRI_STREAM_EXEC, false);
    const size_t written = fill_stdin();
    close_caller();
    t.reads = true;
    RUN_UNTIL(t.disconnected);
    assert_int_equal(t.received[STDIN_ID].len, written);
    assert_true(t.stdin_closed);
    assert_failure("the output has no reader");
}

FACT(the_result_survives_a_reset_for_unread_input)
{
    static const char block[BLOCK_BYTES];

    open_command(CRI_STREAM_EXEC, false);
    (void)fill_stdin();
    spdy_write_data(STDOUT_ID, block, BLOCK_BYTES, false, &t.out);
    server_finish(EXIT_CODE("3"));
    assert_int_equal(write(t.server, t.out.data + t.sent, t.out.len - t.sent), t.out.len - t.sent);
    cleanup_close(&t.server);
    (void)read_all(t.fds.stdout_fd);
    assert_int_equal(t.output.len, BLOCK_BYTES);
    assert_int_equal(t.exit_code, 3);
}

FACT(a_result_without_a_valid_exit_code_is_an_error)
{
    static const char *const cases[][2] = {
        { "", "the runtime closed the stream without a result" },
        { "{'status':'Succ", "the runtime's result is invalid" },
        { EXIT_CODE("256"), "the runtime reported a failure without a message" },
        { "{'message':'Internal error occurred: error executing command in container: a: b'}", "a: b" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        open_command(CRI_STREAM_EXEC, false);
        server_finish(cases[i][0]);
        assert_failure(cases[i][1]);
        assert_true(str_has_prefix(t.err.msg, cases[i][1]));
        teardown();
        setup();
    }
}

FACT(a_bad_response_is_an_error)
{
    AUTO(free) char *endless = xasprintf("%*s", CRI_CODEC_HEAD_BYTES, "");
    const char *const cases[][2] = {
        { "HTTP/1.1 404 Not Found\r\n\r\n", "the upgrade to SPDY was refused: HTTP/1.1 404 Not Found" },
        { UPGRADE("v2.channel.k8s.io"), "does not confirm the protocol v4.channel.k8s.io" },
        { UPGRADE("v4.channel.k8s.io") "\x80\x02......", "is not SPDY/3" },
        { endless, "the response head is longer" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        open_session((struct cri_stream_request){ .stdout_open = true }, true);
        buf_puts(&t.out, cases[i][0]);
        assert_failure(cases[i][1]);
        teardown();
        setup();
    }
}

FACT(a_refused_connection_is_an_error)
{
    open_session((struct cri_stream_request){ .stdout_open = true }, false);
    assert_failure("Connection refused");
    assert_string_equal(read_all(t.fds.stdout_fd), "");
}

FACT(the_owner_cancels_its_sessions)
{
    open_command(CRI_STREAM_EXEC, false);
    cri_streams_done(&t.streams);
    assert_failure("cancelled");
    RUN_UNTIL(t.disconnected);
}

FACT(only_the_pings_of_the_server_get_a_response)
{
    open_command(CRI_STREAM_EXEC, false);
    spdy_write_ping(1, &t.out);
    spdy_write_ping(2, &t.out);
    RUN_UNTIL(t.ping_sum > 0);
    assert_int_equal(t.ping_sum, 2);
}

FACT(an_attach_has_typed_packets_and_a_regular_end)
{
    const char expected[] = { RT_PACKET_STDOUT, 'a', RT_PACKET_STDERR, 'b', RT_PACKET_END, '\0' };

    open_command(CRI_STREAM_ATTACH, false);
    assert_true(t.fds.packets);
    server_write(STDOUT_ID, "a");
    server_write(STDERR_ID, "b");
    server_finish(SUCCESS);
    assert_string_equal(read_all(t.fds.stdout_fd), expected);
}

FACT(an_attach_reports_a_runtime_that_has_died)
{
    open_command(CRI_STREAM_ATTACH, false);
    cleanup_close(&t.server);
    const char *packet = read_all(t.fds.stdout_fd);
    assert_int_equal(packet[0], RT_PACKET_ERROR);
    assert_string_equal(packet + 1, "the runtime closed the stream without a result");
}

FACT(a_forwarded_port_responds_after_a_half_close)
{
    open_forward();
    assert_int_equal(write(t.fds.stdin_fd, "request", 7), 7);
    assert_int_equal(shutdown(t.fds.stdin_fd, SHUT_WR), 0);
    RUN_UNTIL(t.stdin_closed);
    assert_string_equal(buf_str(&t.received[STDIN_ID]), "request");
    server_write(STDIN_ID, "response");
    spdy_write_data(ERROR_ID, "", 0, true, &t.out);
    assert_string_equal(read_all(t.fds.stdout_fd), "response");
    assert_string_equal(read_all(t.fds.stderr_fd), "");
}

FACT(a_forwarding_error_that_follows_the_end_of_the_data_is_reported)
{
    open_forward();
    spdy_write_data(STDIN_ID, "", 0, true, &t.out);
    server_finish("error forwarding port 80 to pod a, uid : connection refused");
    assert_string_equal(read_all(t.fds.stdout_fd), "");
    (void)read_into(t.fds.stderr_fd, &t.output);
    assert_string_equal(buf_str(&t.output), "connection refused");
}
