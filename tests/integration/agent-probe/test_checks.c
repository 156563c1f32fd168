/* SPDX-License-Identifier: Apache-2.0 */
/* test_checks.c - what the kubelet's questions get for an answer, from real servers, in the kubelet's words. */

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "base/loop.h"
#include "fact.h"
#include "fake/fake.h"
#include "probe/check.h"

enum { HTTP, HTTPS, GRPC, NOBODY, GRPC_TLS, PORTS };
static int port[PORTS];
static struct loop *loop;
static struct rt_fake *fake;
static struct checks *checks;

static void setup(void)
{
    fact_server((const char *const[3]){ SERVER }, port, PORTS);
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(rt_fake_new(loop, &fake, NULL), 0);
    checks = checks_new(loop, rt_fake_runtime(fake)->containers);
    checks_set_prober_program(checks, PROBER);
}

static void teardown(void)
{
    checks_free(checks);
    rt_fake_free(fake);
    while (loop_once(loop, 0))
        ;
    loop_free(loop);
}
ALL_FACTS(setup, teardown);

/* ---- one question ---- */

struct told {
    int calls;
    enum check_answer answer;
    char text[12 * 1024];
};

static void on_answer(void *user, enum check_answer answer, const char *text)
{
    struct told *t = user;

    t->calls++;
    t->answer = answer;
    (void)snprintf(t->text, sizeof(t->text), "%s", text);
}

/* "$0" to "$4" in text become the servers' ports. */
static char *with_ports(const char *text)
{
    struct buf out = BUF_INIT(64 * KIB);

    for (; *text; text++) {
        if (text[0] == '$' && text[1] >= '0' && text[1] < '0' + PORTS)
            buf_printf(&out, "%d", port[*++text - '0']);
        else
            buf_putc(&out, *text);
    }
    return out.len ? buf_take(&out) : xstrdup("");
}

/* handler: as in a probe, in JSON. */
static struct told ask(const char *handler, bool hook, int64_t timeout_ms)
{
    static const char ports[] =
        "{\"name\":\"a\",\"ports\":[{\"name\":\"web\",\"containerPort\":$0},{\"containerPort\":1}]}";
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(free) char *probe_text = with_ports(handler);
    AUTO(free) char *container_text = with_ports(ports);
    struct k8s_probe probe;
    struct k8s_container container;
    struct told t = { .calls = 0 };

    assert_int_equal(json_decode(&k8s_probe_type, probe_text, strlen(probe_text), NULL, arena, &probe, NULL), 0);
    assert_int_equal(
        json_decode(&k8s_container_type, container_text, strlen(container_text), NULL, arena, &container, NULL), 0);
    const struct check_question question = {
        .exec = probe.exec,
        .http_get = probe.http_get,
        .tcp_socket = probe.tcp_socket,
        .grpc = probe.grpc,
        .container = &container,
        .id = "none",
        .address = "127.0.0.1",
        .hook = hook,
        .timeout_ms = timeout_ms,
    };
    (void)check_start(checks, &question, on_answer, &t);
    assert_int_equal(t.calls, 0);
    while (t.calls == 0)
        (void)loop_once(loop, 1000);
    (void)loop_once(loop, 0);
    assert_int_equal(t.calls, 1);
    return t;
}

struct expected {
    const char *handler;
    enum check_answer answer;
    const char *text; /* NULL: any; "…" at its end: it begins so */
};

static void expect(const struct expected *cases, size_t len, bool hook)
{
    for (size_t i = 0; i < len; i++) {
        struct told t = ask(cases[i].handler, hook, 2000);
        AUTO(free) char *text = with_ports(cases[i].text ? cases[i].text : t.text);
        char *dots = strstr(text, "…");

        if (dots)
            t.text[dots - text] = *dots = '\0';
        if (t.answer != cases[i].answer || strcmp(t.text, text) != 0)
            fail_msg("%s: %d \"%s\", not %d \"%s\"", cases[i].handler, t.answer, t.text, cases[i].answer, text);
    }
}

#define GET(rest)    "{\"httpGet\":{\"port\":$0," rest "}}"
#define HEADER(n, v) "{\"name\":\"" n "\",\"value\":\"" v "\"}"

/* ---- facts ---- */

FACT(http_is_judged_by_its_status)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/status/200\""), CHECK_GOOD, "body" },
        { GET("\"path\":\"/status/399\""), CHECK_WARNING, "Probe terminated redirects, Response body: body" },
        { GET("\"path\":\"/nul/399\""), CHECK_WARNING, "Probe terminated redirects, Response body: beforeafter" },
        { GET("\"path\":\"/status/400\""), CHECK_BAD, "HTTP probe failed with statuscode: 400" },
        { GET("\"path\":\"/status/503\""), CHECK_BAD, "HTTP probe failed with statuscode: 503" },
        { "{\"httpGet\":{\"port\":$1,\"scheme\":\"HTTPS\",\"path\":\"/status/200\"}}", CHECK_GOOD, "body" },
        { "{\"httpGet\":{\"port\":$1,\"scheme\":\"HTTPS\",\"path\":\"/status/500\"}}", CHECK_BAD, NULL },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

FACT(http_asks_as_the_kubelet_does)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/a?b=c\""), CHECK_GOOD,
          "/a?b=c\nAccept: */*\nConnection: close\nHost: 127.0.0.1:$0\nUser-Agent: kube-probe/1.37" },
        { GET("\"path\":\"a b\\\"#c\""), CHECK_GOOD, "/a%20b%22\n…" },
        { "{\"httpGet\":{\"port\":\"web\"}}", CHECK_GOOD, "/\n…" },
        { GET("\"path\":\"/\",\"httpHeaders\":[" HEADER("Host", "example.com") "," HEADER(
              "User-Agent",
              "me") "," HEADER("Accept", "") "," HEADER("X-A", "1") "," HEADER("X-B", "") "," HEADER("Content-Length",
                                                                                                     "9") "]"),
          CHECK_GOOD, "/\nConnection: close\nHost: example.com\nUser-Agent: me\nX-A: 1\nX-B: " },
        { GET("\"httpHeaders\":[" HEADER("Host", "bücher.example:80") "]"), CHECK_GOOD,
          "/\nAccept: */*\nConnection: close\nHost: xn--bcher-kva.example:80\n…" },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

FACT(redirects_are_followed_on_the_same_host_alone)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/to//status/200\""), CHECK_GOOD, "body" },
        { GET("\"path\":\"/to//status/404\""), CHECK_BAD, "HTTP probe failed with statuscode: 404" },
        { GET("\"path\":\"/to/http://127.0.0.1:PORT/x\""), CHECK_GOOD, "/x\n…" },
        { GET("\"path\":\"/to/https://127.0.0.1:$1/status/200\""), CHECK_GOOD, "body" },
        { GET("\"path\":\"/to/https://127.0.0.1:$0/\""), CHECK_BAD,
          "Get \"https://127.0.0.1:$0/\": http: server gave HTTP response to HTTPS client" },
        { GET("\"path\":\"/to/http://127.0.0.2:PORT/x\""), CHECK_WARNING,
          "Probe terminated redirects, Response body: moved" },
        { GET("\"path\":\"/to//to//x\",\"httpHeaders\":[" HEADER("Host", "example.com") "]"), CHECK_GOOD,
          "/x\nAccept: */*\nConnection: close\nHost: example.com\n…" },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

FACT(who_redirects_is_asked_once)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/to//x?once\""), CHECK_GOOD, "/x?once\n…" },
        { GET("\"path\":\"/asked//x?once\""), CHECK_GOOD, "1" },
        { GET("\"path\":\"/to/http://other.invalid/once\""), CHECK_WARNING,
          "Probe terminated redirects, Response body: moved" },
        { GET("\"path\":\"/asked/http://other.invalid/once\""), CHECK_GOOD, "1" },
        { GET("\"path\":\"/to308//y\""), CHECK_GOOD, "/y\n…" },
        { GET("\"path\":\"/to300//y\""), CHECK_WARNING, "Probe terminated redirects, Response body: moved" },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

FACT(no_answer_is_a_bad_one)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/slow\""), CHECK_BAD,
          "Get \"http://127.0.0.1:$0/slow\": context deadline exceeded (Client.Timeout exceeded while awaiting headers)" },
        { "{\"httpGet\":{\"port\":$3,\"path\":\"/\"}}", CHECK_BAD,
          "Get \"http://127.0.0.1:$3/\": dial tcp 127.0.0.1:$3: connect: connection refused" },
        { GET("\"scheme\":\"HTTPS\""), CHECK_BAD,
          "Get \"https://127.0.0.1:$0\": http: server gave HTTP response to HTTPS client" },
        { GET("\"path\":\"/silent/probe\""), CHECK_BAD, "Get \"http://127.0.0.1:$0/silent/probe\": EOF" },
        { "{\"tcpSocket\":{\"port\":$3}}", CHECK_BAD, "dial tcp 127.0.0.1:$3: connect: connection refused" },
        { "{\"tcpSocket\":{\"port\":$0,\"host\":\"nobody.invalid\"}}", CHECK_BAD,
          "dial tcp: lookup nobody.invalid: no such host" },
        { GET("\"host\":\"bücher.invalid\""), CHECK_BAD,
          "Get \"http://bücher.invalid:$0\": dial tcp: lookup xn--bcher-kva.invalid: no such host" },
        { "{\"tcpSocket\":{\"port\":$0}}", CHECK_GOOD, "" },
        { "{\"tcpSocket\":{\"port\":\"web\",\"host\":\"localhost\"}}", CHECK_GOOD, "" },
        { "{\"tcpSocket\":{\"port\":$3,\"host\":\"::1\"}}", CHECK_BAD,
          "dial tcp [::1]:$3: connect: connection refused" },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

FACT(no_more_of_an_answer_is_read_than_is_told)
{
    struct told t;

    t = ask(GET("\"path\":\"/endless\""), false, 10000);
    assert_int_equal(t.answer, CHECK_GOOD);
    assert_int_equal(strlen(t.text), 10 * 1024);
}

FACT(what_cannot_be_asked_or_breaks_off_does_not_count)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/broken\""), CHECK_BROKEN, NULL },
        { "{\"httpGet\":{\"port\":\"nothing\"}}", CHECK_UNKNOWN, "port \"nothing\" not found" },
        { "{\"tcpSocket\":{\"port\":70000}}", CHECK_UNKNOWN, "invalid port number: 70000" },
        { "{\"exec\":{\"command\":[\"true\"]}}", CHECK_UNKNOWN, "container not running (none)" },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

FACT(a_grpc_service_says_how_it_is)
{
    static const struct expected cases[] = {
        { "{\"grpc\":{\"port\":$2}}", CHECK_GOOD, "service healthy" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"good\"}}", CHECK_GOOD, "service healthy" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"bad\"}}", CHECK_BAD,
          "service unhealthy (responded with \"NOT_SERVING\")" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"other\"}}", CHECK_BAD,
          "error: health rpc probe failed: rpc error: code = NotFound desc = unknown service" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"none\"}}", CHECK_BAD,
          "error: this server does not implement the grpc health protocol (grpc.health.v1.Health): unknown service" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"expired\"}}", CHECK_BAD,
          "timeout: health rpc did not complete within 2s" },
        { "{\"grpc\":{\"port\":$0}}", CHECK_BAD,
          "timeout: failed to connect service \"127.0.0.1:$0\" within 2s: context deadline exceeded" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"silent\"}}", CHECK_BAD,
          "timeout: health rpc did not complete within 2s" },
        { "{\"grpc\":{\"port\":$3}}", CHECK_BAD,
          "timeout: failed to connect service \"127.0.0.1:$3\" within 2s: context deadline exceeded" },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

#define GRPC_OVER_TLS(rest) "{\"grpc\":{\"mode\":\"TLS\"," rest "}}"

FACT(a_grpc_check_uses_tls_in_that_mode_alone)
{
    static const struct expected cases[] = {
        { GRPC_OVER_TLS("\"port\":$4"), CHECK_GOOD, "service healthy" },
        { GRPC_OVER_TLS("\"port\":$4,\"service\":\"bad\""), CHECK_BAD, "service unhealthy …" },
        { GRPC_OVER_TLS("\"port\":$4,\"service\":\"silent\""), CHECK_BAD,
          "timeout: health rpc did not complete within 2s" },
        { GRPC_OVER_TLS("\"port\":$2"), CHECK_BAD, "error: failed to connect service at \"127.0.0.1:$2\": …" },
        { GRPC_OVER_TLS("\"port\":$1"), CHECK_BAD,
          "error: failed to connect service at \"127.0.0.1:$1\": credentials: cannot check peer: missing selected ALPN …" },
        { GRPC_OVER_TLS("\"port\":$3"), CHECK_BAD,
          "error: failed to connect service at \"127.0.0.1:$3\": dial tcp 127.0.0.1:$3: connect: connection refused" },
        { "{\"grpc\":{\"port\":$2,\"mode\":\"Plaintext\"}}", CHECK_GOOD, "service healthy" },
        { "{\"grpc\":{\"port\":$4,\"mode\":\"Plaintext\"}}", CHECK_BAD, NULL },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

#define GET_HTTP2(port, path) "{\"httpGet\":{\"protocol\":\"HTTP2\",\"port\":" port ",\"path\":\"" path "\"}}"

FACT(a_probe_may_begin_with_the_http2_preface)
{
    static const struct expected cases[] = {
        { GET_HTTP2("$2", "/"), CHECK_GOOD, "over HTTP/2" },
        { GET_HTTP2("$2", "/$$$"), CHECK_BAD, "HTTP probe failed with statuscode: 503" },
        { GET_HTTP2("$2", "/@@@"), CHECK_GOOD, "over HTTP/2" }, /* after a redirect */
        { GET_HTTP2("$2", "/~~~"), CHECK_BAD, "Get \"https://127.0.0.1:1/\": tls: failed to verify certificate…" },
        { GET_HTTP2("$2", "/+++"), CHECK_BAD, "Get \"http://127.0.0.1:$2/+++\": context deadline exceeded …" },
        { GET_HTTP2("$0", "/"), CHECK_BAD,
          "Get \"http://127.0.0.1:$0/\": http2: the frame header looked like an HTTP/1.1 header" },
        { GET("\"protocol\":\"HTTP1\",\"path\":\"/status/200\""), CHECK_GOOD, "body" },
        { "{\"httpGet\":{\"port\":$2}}", CHECK_BAD, NULL },
    };
    static const struct expected hook = { GET_HTTP2("$0", "/status/200"), CHECK_GOOD, "body" };

    expect(cases, ARRAY_LEN(cases), false);
    expect(&hook, 1, true);
}

FACT(a_grpc_response_may_be_compressed)
{
    static const char invalid[] = "error: health rpc probe failed: rpc error: code = Internal desc = the compressed …";
    static const struct expected cases[] = {
        { "{\"grpc\":{\"port\":$2,\"service\":\"gzip-good\"}}", CHECK_GOOD, "service healthy" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"gzip-bad\"}}", CHECK_BAD, "service unhealthy …" },
        { "{\"grpc\":{\"port\":$2,\"service\":\"gzip-cut\"}}", CHECK_BAD, invalid },
        { "{\"grpc\":{\"port\":$2,\"service\":\"gzip-huge\"}}", CHECK_BAD, invalid },
    };

    expect(cases, ARRAY_LEN(cases), false);
}

/* The kernel does not respond to a connection while the listener's queue is full. */
FACT(a_grpc_check_that_gets_no_connection_says_so)
{
    AUTO(close) int server = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    AUTO(close) int queued = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };

    assert_int_equal(bind(server, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&at, &(socklen_t){ sizeof(at) }), 0);
    assert_int_equal(listen(server, 0), 0);
    assert_int_equal(connect(queued, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(poll(&(struct pollfd){ .fd = server, .events = POLLIN }, 1, -1), 1);

    AUTO(free) char *handler = xasprintf("{\"grpc\":{\"port\":%d}}", ntohs(at.sin_port));
    const struct told t = ask(handler, false, 200);
    assert_int_equal(t.answer, CHECK_BAD);
    assert_true(str_has_prefix(t.text, "timeout: failed to connect service "));
}

FACT(an_early_grpc_check_does_not_retry_a_refused_connection)
{
    const struct k8s_grpc_action grpc = { .port = port[NOBODY] };
    const struct check_question question = {
        .grpc = &grpc,
        .address = "127.0.0.1",
        .fails_fast = true,
        .timeout_ms = 20000,
    };
    const int64_t began_ms = clock_boot_ms();
    struct told t = { .calls = 0 };

    (void)check_start(checks, &question, on_answer, &t);
    while (t.calls == 0)
        (void)loop_once(loop, 1000);
    assert_int_equal(t.answer, CHECK_BAD);
    assert_in_range(clock_boot_ms() - began_ms, 0, 10000);
}

FACT(an_early_request_outlasts_its_timeout_and_reports_what_it_has_cost)
{
    static const struct {
        const char *request; /* a path or a service */
        int server;
        enum check_answer answer;
        struct check_trace trace;
    } cases[] = {
        { "/late", HTTP, CHECK_GOOD, { true, false } },
        { "late", GRPC, CHECK_GOOD, { true, false } },
        { "late", GRPC_TLS, CHECK_GOOD, { true, false } },
        { "/status/503", HTTP, CHECK_BAD, { true, false } },
        { "/silent/early", HTTP, CHECK_BAD, { true, false } },
        { "bad", GRPC, CHECK_BAD, { true, false } },
        { "/status/429", HTTP, CHECK_BAD, { true, true } },
        { "/retry-after/503", HTTPS, CHECK_BAD, { true, true } },
        { "exhausted", GRPC, CHECK_BAD, { true, true } },
        { "/retry-after/200", HTTP, CHECK_GOOD, { true, false } },
        { "/", NOBODY, CHECK_BAD, { false, false } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const int server = cases[i].server;
        const bool is_grpc = server == GRPC || server == GRPC_TLS;
        const struct k8s_grpc_action grpc = {
            .port = port[server],
            .service = cases[i].request,
            .mode = server == GRPC_TLS ? "TLS" : NULL,
        };
        const struct k8s_http_get_action http_get = {
            .scheme = server == HTTPS ? "HTTPS" : "HTTP",
            .path = cases[i].request,
            .port = { .is_int = true, .i = port[server] },
        };
        struct check_trace trace = { .has_connected = false };
        const struct check_question question = {
            .grpc = is_grpc ? &grpc : NULL,
            .http_get = is_grpc ? NULL : &http_get,
            .address = "127.0.0.1",
            .fails_fast = true,
            .timeout_ms = 1000,
            .response_wait_ms = 60000,
            .trace = &trace,
        };
        struct told t = { .calls = 0 };

        (void)check_start(checks, &question, on_answer, &t);
        while (t.calls == 0)
            (void)loop_once(loop, 1000);
        assert_int_equal(t.answer, cases[i].answer);
        assert_int_equal(trace.has_connected, cases[i].trace.has_connected);
        assert_int_equal(trace.is_throttled, cases[i].trace.is_throttled);
    }
}

FACT(a_hook_wants_an_answer_whatever_it_is)
{
    static const struct expected cases[] = {
        { GET("\"path\":\"/status/500\""), CHECK_GOOD, "body" },
        { GET("\"path\":\"/x\""), CHECK_GOOD,
          "/x\nAccept-Encoding: gzip\nAccept: */*\nHost: 127.0.0.1:$0\nUser-Agent: kube-lifecycle/1.37" },
        { GET("\"path\":\"/status/200\",\"scheme\":\"HTTPS\""), CHECK_WARNING,
          "request to HTTPS lifecycle hook 127.0.0.1:$0 got HTTP response, retry with HTTP succeeded" },
        { "{\"httpGet\":{\"port\":$3}}", CHECK_BAD, NULL },
        { GET("\"path\":\"/silent/hook\""), CHECK_BAD, NULL },
        { GET("\"path\":\"/asked/hook\""), CHECK_GOOD, "1" }, /* what it does is done once */
    };

    expect(cases, ARRAY_LEN(cases), true);
}

static bool has_keepalive_timer_towards(unsigned server_port)
{
    AUTO(buf_done) struct buf table = BUF_TEXT;
    /* The connection is established, has empty queues, and has the timer number 2. */
    AUTO(free) char *entry = xasprintf(":%04X 01 00000000:00000000 02:", server_port);

    assert_int_equal(file_read(AT_FDCWD, "/proc/net/tcp", &table, NULL), 0);
    return strstr(buf_str(&table), entry);
}

FACT(a_hook_would_notice_that_its_server_has_vanished)
{
    AUTO(close) int server = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    struct told told = { .calls = 0 };
    bool has_timer = false;

    assert_int_equal(bind(server, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&at, &(socklen_t){ sizeof(at) }), 0);
    assert_int_equal(listen(server, 1), 0);
    const struct k8s_http_get_action get = { .port = { .is_int = true, .i = ntohs(at.sin_port) } };
    struct check_question question = { .http_get = &get, .address = "127.0.0.1", .hook = true };
    question.container = &(struct k8s_container){ .name = "a" };

    struct check *check = check_start(checks, &question, on_answer, &told);
    for (int round = 0; round < 100 && !has_timer; round++) {
        (void)loop_once(loop, 100);
        has_timer = has_keepalive_timer_towards(ntohs(at.sin_port));
    }
    assert_int_equal(told.calls, 0);
    check_cancel(check);
    assert_true(has_timer);
}

FACT(a_refused_connection_is_retried_while_the_server_may_be_starting)
{
    AUTO(close) int server = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    AUTO(close) int peer = -1;
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    struct told patient = { .calls = 0 }, impatient = { .calls = 0 };
    const char response[] = "HTTP/1.1 204 No Content\r\n\r\n";

    assert_int_equal(bind(server, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&at, &(socklen_t){ sizeof(at) }), 0);
    const struct k8s_http_get_action get = { .port = { .is_int = true, .i = ntohs(at.sin_port) } };
    struct check_question question = { .http_get = &get, .address = "127.0.0.1", .hook = true };
    question.container = &(struct k8s_container){ .name = "a" };
    question.listen_wait_ms = 100000;
    (void)check_start(checks, &question, on_answer, &patient);
    question.listen_wait_ms = 50;
    (void)check_start(checks, &question, on_answer, &impatient);
    while (!impatient.calls)
        (void)loop_once(loop, 1000);
    assert_int_equal(impatient.answer, CHECK_BAD);
    assert_int_equal(patient.calls, 0);

    assert_int_equal(listen(server, 1), 0);
    while ((peer = accept4(server, NULL, NULL, SOCK_CLOEXEC)) < 0)
        (void)loop_once(loop, 10);
    assert_int_equal(write(peer, response, strlen(response)), strlen(response));
    while (!patient.calls)
        (void)loop_once(loop, 1000);
    assert_int_equal(patient.answer, CHECK_GOOD);
}
