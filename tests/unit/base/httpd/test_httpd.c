/* SPDX-License-Identifier: Apache-2.0 */
/* test_httpd.c - whose connection stays when there are too many; bodies; answers that come later. */
#include "base/httpd.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/loop.h"
#include "fact.h"

static struct loop *loop;
static struct httpd *httpd;
static unsigned served, ended;
static int upgraded_fd;

static void on_end(void *user)
{
    (void)user;
    ended++;
}

static void on_upgrade(void *user, int fd)
{
    (void)user;
    upgraded_fd = fd;
}

struct test_stream {
    struct httpd_body body;
    bool has_begun, fails, waits;
};

static int test_stream_read(struct httpd_body *b, struct buf *out, size_t max_bytes)
{
    struct test_stream *s = container_of(b, struct test_stream, body);

    (void)max_bytes;
    if (s->has_begun && s->fails)
        return -EIO;
    if (s->has_begun && s->waits)
        return HTTPD_BODY_WAIT;
    buf_puts(out, s->has_begun ? "two" : "one");
    return TAKE(s->has_begun, true) ? HTTPD_BODY_END : 0;
}

static void test_stream_free(struct httpd_body *b)
{
    free(container_of(b, struct test_stream, body));
}

static void answer_list(struct httpd_request *r, char **values)
{
    AUTO(buf_done) struct buf all = BUF_TEXT;

    for (char **v = values; *v; v++)
        buf_printf(&all, "%s,", *v);
    strv_free(values);
    httpd_answer_take(r, 200, "text/plain", &all);
}

static void serve(void *user, struct httpd_request *r)
{
    const struct buf *body = httpd_request_body(r);
    (void)user;
    served++;
    httpd_request_on_end(r, on_end, NULL);
    if (str_eq(httpd_request_path(r), "/friend"))
        httpd_request_vouch(r);
    if (str_eq(httpd_request_path(r), "/never"))
        return;
    if (str_eq(httpd_request_path(r), "/upgrade")) {
        httpd_answer_upgrade(r, "test", on_upgrade, NULL);
        return;
    }
    if (str_eq(httpd_request_path(r), "/all")) {
        answer_list(r, httpd_request_queries(r, "c"));
        return;
    }
    if (str_eq(httpd_request_path(r), "/headers")) {
        answer_list(r, httpd_request_headers(r, "X"));
        return;
    }
    if (str_eq(httpd_request_path(r), "/stream")) {
        struct test_stream *s = NEW(struct test_stream);

        s->body = (struct httpd_body){ .read = test_stream_read, .free = test_stream_free };
        s->fails = httpd_request_query(r, "fails");
        s->waits = httpd_request_query(r, "waits");
        httpd_answer_body(r, "text/plain", &s->body);
        return;
    }
    httpd_answer(r, 200, "text/plain", body->len ? buf_str(body) : "hi", body->len ? body->len : 2);
}

static void open_httpd(unsigned connections_max)
{
    const struct httpd_opts opts = { .serve = serve, .body_max_bytes = 100 };
    struct err err = ERR_INIT;
    assert_int_equal(loop_new(&loop, &err), 0);
    httpd = httpd_new(loop, &opts);
    const struct httpd_listen listen = { .address = "0.0.0.0", .connections_max = connections_max };
    assert_int_equal(httpd_listen(httpd, &listen, &err), 0);
    served = ended = 0;
    upgraded_fd = -1;
}

static void close_httpd(void)
{
    httpd = httpd_free(httpd);
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(NULL, close_httpd);

/* from: the client's address. */
static int connect_from(const char *from, const char *text)
{
    struct sockaddr_in here = { .sin_family = AF_INET }, there = { .sin_family = AF_INET };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    inet_pton(AF_INET, from, &here.sin_addr);
    inet_pton(AF_INET, "127.0.0.1", &there.sin_addr);
    there.sin_port = htons(httpd_port(httpd, 0));
    assert_int_equal(bind(fd, (struct sockaddr *)&here, sizeof(here)), 0);
    assert_true(connect(fd, (struct sockaddr *)&there, sizeof(there)) == 0 || errno == EINPROGRESS);
    for (int i = 0; i < 3; i++)
        (void)loop_once(loop, 0);
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
    return fd;
}

/* The answer, "" when the connection has been closed without one, NULL when nothing has come within the time. */
static const char *answer_of(int fd, int64_t wait_ms)
{
    static char text[4096];
    ssize_t n = -1;
    for (int64_t end_ms = clock_boot_ms() + wait_ms; n < 0 && clock_boot_ms() < end_ms;) {
        (void)loop_once(loop, 5);
        n = recv(fd, text, sizeof(text) - 1, 0);
        if (n < 0 && errno != EAGAIN)
            n = 0;
    }
    text[n > 0 ? n : 0] = '\0';
    return n < 0 ? NULL : text;
}

static bool is_closed(int fd)
{
    const char *text = answer_of(fd, 0);
    char byte;
    return (text && !*text) || (recv(fd, &byte, 1, MSG_PEEK) < 0 && errno != EAGAIN);
}

static void assert_served(int fd)
{
    const char *text = answer_of(fd, 10000);
    assert_non_null(text);
    assert_true(str_has_prefix(text, "HTTP/1.1 200 "));
}

#define HALF "GET /x HTTP/1.1\r\nX: "
#define ASK  "GET /x HTTP/1.1\r\nHost: n\r\n\r\n"

FACT(the_wildcard_address_of_ipv4_also_accepts_ipv6)
{
    struct sockaddr_in6 loopback = { .sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT };
    AUTO(close) int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    open_httpd(4);
    if (fd < 0 || bind(fd, (struct sockaddr *)&loopback, sizeof(loopback)) < 0)
        SKIP("this machine has no IPv6 loopback address");
    loopback.sin6_port = htons(httpd_port(httpd, 0));
    assert_int_equal(connect(fd, (struct sockaddr *)&loopback, sizeof(loopback)), 0);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(send(fd, ASK, strlen(ASK), MSG_NOSIGNAL), strlen(ASK));
    assert_served(fd);
}

FACT(an_address_has_a_share_of_strangers)
{
    enum { MANY = LIMIT_HTTPD_STRANGERS + 20 };
    static int fds[MANY];
    open_httpd(MANY * 2);
    int other = connect_from("127.0.0.2", HALF);
    for (int i = 0; i < MANY; i++)
        fds[i] = connect_from("127.0.0.1", HALF);
    int honest = connect_from("127.0.0.1", ASK);
    assert_served(honest);
    for (int i = 0; i < 20; i++)
        assert_non_null(answer_of(fds[i], 5000)); /* the oldest are closed */
    assert_null(answer_of(fds[MANY - 1], 20));
    assert_null(answer_of(other, 20)); /* another address's is not */
    (void)close(honest);
    (void)close(other);
    for (int i = 0; i < MANY; i++)
        (void)close(fds[i]);
}

FACT(a_stranger_makes_room_and_a_friend_does_not)
{
    int friends[2], strangers[2];
    open_httpd(4);
    for (int i = 0; i < 2; i++) {
        friends[i] = connect_from("127.0.0.1", "GET /friend HTTP/1.1\r\nHost: n\r\n\r\n");
        assert_served(friends[i]);
    }
    for (int i = 0; i < 2; i++)
        strangers[i] = connect_from("127.0.0.2", HALF);
    for (int i = 0; i < 2; i++) { /* each takes a stranger's place, and stays */
        int fd = connect_from("127.0.0.3", "GET /friend HTTP/1.1\r\nHost: n\r\n\r\n");
        assert_served(fd);
        assert_non_null(answer_of(strangers[i], 5000));
        (void)close(strangers[i]);
        strangers[i] = fd;
    }
    int late = connect_from("127.0.0.4", ASK); /* all are known: this one waits */
    assert_null(answer_of(late, 50));
    assert_false(is_closed(friends[0]));
    (void)close(friends[0]);
    assert_served(late);
    (void)close(late);
    (void)close(friends[1]);
    (void)close(strangers[0]);
    (void)close(strangers[1]);
}

FACT(a_head_must_come_whole_and_in_time)
{
    int64_t begun_ms = clock_boot_ms();
    open_httpd(10);
    int slow = connect_from("127.0.0.1", HALF), idle = connect_from("127.0.0.1", ASK);
    assert_served(idle);
    while (!answer_of(slow, 500)) { /* a byte now and then helps nothing */
        (void)send(slow, "a", 1, MSG_NOSIGNAL);
        assert_true(clock_boot_ms() - begun_ms < 1000 * (LIMIT_HTTPD_HEAD_S + 30));
    }
    assert_true(clock_boot_ms() - begun_ms >= 1000 * LIMIT_HTTPD_HEAD_S);
    assert_false(is_closed(idle)); /* a client may pause after its first request */
    (void)close(slow);
    (void)close(idle);
}

FACT(a_body_is_collected_up_to_its_limit)
{
    AUTO(free) char *large = xmalloc(300);
    open_httpd(10);
    int fd = connect_from("127.0.0.1", "POST / HTTP/1.1\r\nHost: n\r\nContent-Length: 5\r\n\r\nhello");
    const char *text = answer_of(fd, 10000);
    assert_non_null(text);
    assert_true(str_has_suffix(text, "\r\n\r\nhello"));
    (void)close(fd);
    (void)snprintf(large, 300, "POST / HTTP/1.1\r\nHost: n\r\nContent-Length: 101\r\n\r\n%0101d", 7);
    fd = connect_from("127.0.0.1", large);
    text = answer_of(fd, 10000);
    assert_non_null(text);
    assert_true(str_has_prefix(text, "HTTP/1.1 413 "));
    (void)close(fd);
    assert_int_equal(served, 1);
}

FACT(repeated_parameters_come_in_order)
{
    open_httpd(10);
    int fd = connect_from("127.0.0.1", "GET /all?c=ls&x=1&c=-l&c=a%20b&c HTTP/1.1\r\nHost: n\r\n\r\n");
    const char *text = answer_of(fd, 10000);
    assert_non_null(text);
    assert_true(str_has_suffix(text, "\r\n\r\nls,-l,a b,,"));
    (void)close(fd);
}

FACT(an_upgraded_connection_delivers_its_last_data_when_the_server_stops)
{
    static char sent[40000], received[sizeof(sent) + 1];
    size_t len = 0;
    ssize_t n;

    open_httpd(10);
    AUTO(close)
    int fd =
        connect_from("127.0.0.1", "GET /upgrade HTTP/1.1\r\nHost: n\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n");
    assert_true(str_has_prefix(str_or(answer_of(fd, 10000), ""), "HTTP/1.1 101 "));
    for (int64_t end_ms = clock_boot_ms() + 10000; upgraded_fd < 0 && clock_boot_ms() < end_ms;)
        (void)loop_once(loop, 5);
    memset(sent, 'x', sizeof(sent));
    assert_int_equal(send(upgraded_fd, sent, sizeof(sent), MSG_NOSIGNAL), sizeof(sent));
    (void)close(upgraded_fd);
    assert_int_equal(send(fd, "unread", 6, MSG_NOSIGNAL), 6);
    httpd = httpd_free(httpd);
    assert_int_equal(fcntl(fd, F_SETFL, 0), 0);
    while ((n = recv(fd, received + len, sizeof(received) - len, 0)) > 0)
        len += (size_t)n;
    assert_int_equal(len, sizeof(sent));
    assert_int_equal(n, 0); /* A reset would discard data that is still on its way. */
}

FACT(a_client_that_leaves_ends_its_request)
{
    open_httpd(10);
    int fd = connect_from("127.0.0.1", "GET /never HTTP/1.1\r\nHost: n\r\n\r\n");
    assert_null(answer_of(fd, 50));
    assert_int_equal(served, 1);
    assert_int_equal(ended, 0);
    const struct linger reset = { .l_onoff = 1 };
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    (void)close(fd);
    for (int64_t end_ms = clock_boot_ms() + 10000; !ended && clock_boot_ms() < end_ms;)
        (void)loop_once(loop, 5);
    assert_int_equal(ended, 1);
}

/* Sends the text in pieces, closes its side, and returns all that the server sends. The caller frees it. */
static char *exchange(const char *text, size_t piece_bytes)
{
    AUTO(close) int fd = connect_from("127.0.0.1", "");
    struct buf received = BUF_TEXT;

    for (size_t left = strlen(text); left > 0;) {
        const ssize_t n = send(fd, text, left < piece_bytes ? left : piece_bytes, MSG_NOSIGNAL);

        assert_true(n > 0 || errno == EAGAIN);
        if (n > 0) {
            text += n;
            left -= (size_t)n;
        }
        (void)loop_once(loop, 0);
    }
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    for (;;) {
        const char *piece = answer_of(fd, 10000);

        assert_non_null(piece);
        if (!*piece)
            return buf_take(&received);
        buf_puts(&received, piece);
    }
}

FACT(requests_get_their_responses_however_they_are_split)
{
    static const struct {
        const char *request, *begin, *end;
    } cases[] = {
        { "GET /all?c=a+b%2B&c=%zz&c=x=y HTTP/1.1\r\n\r\n", "HTTP/1.1 200 OK\r\n", "\r\n\r\na b+,%zz,x=y," },
        { "GET /all?c=a%00b HTTP/1.1\r\n\r\n", "HTTP/1.1 400 ", "the URL contains a NUL byte\n" },
        { "GET /headers HTTP/1.1\r\nX:\r\nY: y\r\nx:  a b \t\r\n\r\n", "HTTP/1.1 200 ", "\r\n\r\n,a b," },
        { "POST /headers HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX: trailer\r\n\r\n", "HTTP/1.1 200 ",
          "Content-Length: 0\r\n\r\n" },
        { "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n", "HTTP/1.1 200 ",
          "abc" },
        { "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n0\r\n\r\n", "HTTP/1.1 400 ",
          "\n" },
        { "POST / HTTP/1.1\r\nContent-Length: 5\r\n\r\nab", "", "" },
        { "HEAD / HTTP/1.1\r\n\r\n", "HTTP/1.1 200 ", "Content-Length: 2\r\n\r\n" },
        { "GET / HTTP/1.0\r\n\r\n", "HTTP/1.1 200 ", "Connection: close\r\nContent-Length: 2\r\n\r\nhi" },
        { "GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\nGET /all?c=2 HTTP/1.1\r\n\r\n", "HTTP/1.1 200 ",
          "\r\n\r\n2," },
        { "GET /upgrade HTTP/1.0\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n", "HTTP/1.1 400 ", "upgrade\n" },
        { "GET /stream HTTP/1.1\r\n\r\n", "HTTP/1.1 200 ", "chunked\r\n\r\n3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n" },
        { "GET /stream HTTP/1.0\r\n\r\n", "HTTP/1.1 200 ", "close\r\n\r\nonetwo" },
        { "GET /stream?fails HTTP/1.1\r\n\r\n", "HTTP/1.1 200 ", "\r\n\r\n3\r\none\r\n" },
        { "GET /stream?waits HTTP/1.1\r\n\r\n\r\n", "HTTP/1.1 200 ", "3\r\none\r\n" },
        { "GET / HTTP/1.0\n\n", "HTTP/1.1 200 ", "hi" },
        { "POST / HTTP/1.1\nContent-Length: 2\n\na\n", "HTTP/1.1 200 ", "\r\n\r\na\n" },
        { "GET / HTTP/2.0\r\n\r\n", "HTTP/1.1 505 ", "\n" },
        { "\x16\x03\x01 a TLS handshake", "HTTP/1.1 400 ", "\n" },
    };
    static const size_t piece_sizes[] = { 1, 7, SIZE_MAX };

    open_httpd(10);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        for (size_t k = 0; k < ARRAY_LEN(piece_sizes); k++) {
            AUTO(free) char *response = exchange(cases[i].request, piece_sizes[k]);

            if (!str_has_prefix(response, cases[i].begin) || !str_has_suffix(response, cases[i].end))
                fail_msg("%s\nin pieces of %zu got:\n%s", cases[i].request, piece_sizes[k], response);
        }
    }
    assert_int_equal(ended, served);
}

FACT(a_client_that_waits_before_its_body_gets_100_continue)
{
    open_httpd(10);
    AUTO(close)
    int fd = connect_from("127.0.0.1", "POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    assert_string_equal(str_or(answer_of(fd, 10000), ""), "HTTP/1.1 100 Continue\r\n\r\n");
    assert_int_equal(send(fd, "ab", 2, MSG_NOSIGNAL), 2);
    assert_served(fd);
}

FACT(long_heads_are_served_one_after_another_on_a_connection)
{
    AUTO(buf_done) struct buf requests = BUF_TEXT;

    open_httpd(10);
    buf_puts(&requests, ASK);
    for (int i = 0; i < LIMIT_HTTPD_LONG_HEADS + 1; i++)
        buf_printf(&requests, "GET /?a=%0*d HTTP/1.1\r\n\r\n", (int)LIMIT_HTTPD_HEAD_BYTES, 0);
    buf_printf(&requests, "GET /?a=%0*d HTTP/1.1\r\n\r\n", (int)LIMIT_HTTPD_LONG_HEAD_BYTES, 0);
    AUTO(free) char *responses = exchange(buf_str(&requests), SIZE_MAX);

    assert_int_equal(served, LIMIT_HTTPD_LONG_HEADS + 2);
    assert_non_null(strstr(responses, "HTTP/1.1 431 "));
}

FACT(bytes_behind_an_upgrade_request_reach_the_owner)
{
    char text[16] = "";

    open_httpd(10);
    AUTO(close)
    int fd = connect_from("127.0.0.1", "GET /upgrade HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\nearly");
    assert_true(str_has_prefix(str_or(answer_of(fd, 10000), ""), "HTTP/1.1 101 "));
    assert_int_equal(recv(upgraded_fd, text, sizeof(text) - 1, 0), 5);
    assert_string_equal(text, "early");
    (void)close(upgraded_fd);
}
