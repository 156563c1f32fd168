/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_server_request.c - routes, answers of every form, and the base of streaming: 101 over TLS with a client
 * certificate on our loop.
 */
#include "fixture.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/httpd.h"

/* ---- an echo behind a 101 ---- */

struct echo {
    struct loop_fd source;
    struct buf out;
    int fd;
};
static unsigned echoes;

static void echo_end(struct echo *e)
{
    loop_fd_stop(&e->source);
    (void)close(e->fd);
    buf_done(&e->out);
    free(e);
    echoes--;
}

static void on_echo(struct loop_fd *source, int events)
{
    struct echo *e = container_of(source, struct echo, source);
    char piece[8192];
    ssize_t n = events & (LOOP_READ | LOOP_HANGUP) ? read(e->fd, piece, sizeof(piece)) : -1;
    bool ended = n == 0 || (n < 0 && errno != EAGAIN && events & (LOOP_READ | LOOP_HANGUP));
    if (n > 0)
        buf_add(&e->out, piece, (size_t)n);
    ssize_t sent = e->out.len ? write(e->fd, e->out.data, e->out.len) : 0;
    if (sent > 0)
        buf_consume(&e->out, (size_t)sent);
    if (ended) {
        echo_end(e);
        return;
    }
    (void)loop_fd_start(&e->source, e->fd, LOOP_READ | (e->out.len ? LOOP_WRITE : 0));
}

static void on_upgrade(void *user, int fd)
{
    (void)user;
    struct echo *e = NEW(struct echo);
    *e = (struct echo){ .fd = fd };
    buf_init(&e->out, 8u << 20);
    loop_fd_init(&e->source, f.loop, "echo", on_echo);
    (void)loop_fd_start(&e->source, fd, LOOP_READ | (e->out.len ? LOOP_WRITE : 0));
    echoes++;
}

static void serve_echo(struct server *s, struct httpd_request *r)
{
    (void)s;
    httpd_answer_upgrade(r, "echo/1", on_upgrade, NULL);
}

static void serve_big(struct server *s, struct httpd_request *r)
{
    (void)s;
    static char big[3 << 20];
    memset(big, 'x', sizeof(big));
    httpd_answer(r, 200, "text/plain", big, sizeof(big));
}

static void serve_query(struct server *s, struct httpd_request *r)
{
    (void)s;
    const char *a = httpd_request_query(r, "a"), *b = httpd_request_query(r, "b");
    httpd_answer_text(r, 200, "%s|%s|%s", httpd_request_path(r), a ? a : "(none)", b ? b : "(none)");
}

static const struct server_route routes[] = {
    { "GET", "/echo", ON_TLS, "proxy", NULL, serve_echo }, { "POST", "/echo", ON_TLS, "proxy", "create", serve_echo },
    { "GET", "/big", ON_TLS, "proxy", NULL, serve_big },   { "GET", "/query/", ON_TLS, NULL, NULL, serve_query },
    { "PUT", "/query/", ON_TLS, "x", NULL, serve_query },
};

static void with_logs(struct server_opts *o)
{
    const char *dir = fact_path("logs");
    assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
    o->system_logs = dir;
}

static void start(void)
{
    fixture_start(routes, ARRAY_LEN(routes), with_logs);
}
ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(start, fixture_stop);

FACT(unknown_paths_and_methods)
{
    fixture_expect(&f.admin, NULL, "GET /nothing", 404, "404 page not found\n");
    fixture_expect(&f.admin, NULL, "GET /podsx", 404, NULL);
    fixture_expect(&f.admin, NULL, "GET /pods/x", 404, NULL);
    fixture_expect(&f.admin, NULL, "DELETE /pods", 405, "405: Method Not Allowed\n");
    fixture_expect(&f.admin, NULL, "POST /containerLogs/a/b/c", 405, NULL);
}

FACT(a_trailing_or_doubled_slash_changes_nothing)
{
    fixture_expect(&f.admin, NULL, "GET /pods/", 200, NULL);
    fixture_expect(&f.admin, NULL, "GET //pods//", 200, NULL);
    struct answer plain = fixture_ask(&f.admin, NULL, "GET /containerLogs/a/b/c");
    fixture_expect(&f.admin, NULL, "GET /containerLogs/a/b/c/", plain.status, plain.body);
    free(plain.body);
}

FACT(the_small_endpoints)
{
    fixture_expect(&f.admin, NULL, "GET /healthz", 200, "ok");
    fixture_expect(&f.admin, NULL, "GET /healthz/ping", 200, "ok");
    struct answer a = fixture_ask(&f.admin, NULL, "GET /metrics");
    assert_non_null(strstr(a.body, "\nup 1\n"));
    free(a.body);
    assert_string_equal(f.reviewer.asked, "get healthz;get metrics;");
}

FACT(the_machines_logs_lead_no_further_than_their_folder)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    for (int i = 0; i < 250000; i++) /* The file has three chunks. */
        buf_printf(&text, "line %d\n", i);
    assert_int_equal(path_mkdirs(fact_path("logs/a b"), 0755, NULL), 0);
    AUTO(free) char *file = xstrdup(fact_path("logs/a b/large"));
    assert_int_equal(file_write_atomic(AT_FDCWD, file, text.data, text.len, 0600, 0, NULL), 0);
    assert_int_equal(symlink(file, fact_path("logs/inside")), 0);
    assert_int_equal(symlink("/etc/hostname", fact_path("logs/outside")), 0);
    fixture_expect(&f.admin, NULL, "GET /logs/a%20b/large", 200, buf_str(&text));
    fixture_expect(&f.admin, NULL, "GET /logs/inside", 200, buf_str(&text));
    fixture_expect(&f.admin, NULL, "GET /logs/outside", 404, "404 page not found\n");
    fixture_expect(&f.admin, NULL, "GET /logs/../pki", 404, "404 page not found\n");
    fixture_expect(&f.admin, NULL, "GET /logs/", 200,
                   "<!doctype html>\n<meta name=\"viewport\" content=\"width=device-width\">\n<pre>\n"
                   "<a href=\"./a%20b/\">a b/</a>\n<a href=\"./inside\">inside</a>\n<a href=\"./outside\">outside</a>\n"
                   "</pre>\n");
}

FACT(what_this_node_cannot_do_is_refused_as_a_kubelet_refuses_it)
{
    fixture_expect(&f.admin, NULL, "GET /debug/pprof/heap", 405, "profiling endpoint is disabled.\n");
    fixture_expect(&f.admin, NULL, "PUT /debug/flags/v", 405, "flags endpoint is disabled.\n");
    fixture_expect(&f.admin, NULL, "POST /checkpoint/default/none/app", 404, "pod does not exist");
    fixture_expect(&f.admin, NULL, "POST /checkpoint/default/web/app", 500,
                   "checkpointing of default/web/app failed (containers cannot be checkpointed by this node)");
    assert_non_null(strstr(f.reviewer.asked, "create checkpoint;"));
}

FACT(queries_are_decoded_and_paths_too)
{
    fixture_expect(&f.admin, NULL, "GET /query/a%20b?a=1%2B1&b", 200, "/query/a b|1+1|");
    fixture_expect(&f.admin, NULL, "GET /query/", 200, "/query/|(none)|(none)");
    assert_int_equal(f.reviewer.access_questions, 0); /* a route without subresources needs a known client only */
}

FACT(verbs_come_from_methods)
{
    fixture_expect(&f.admin, NULL, "PUT /query/", 200, NULL);
    assert_string_equal(f.reviewer.asked, "update x;");
}

FACT(a_large_answer_arrives_whole)
{
    struct answer a = fixture_ask(&f.admin, NULL, "GET /big");
    assert_int_equal(a.status, 200);
    assert_int_equal(strlen(a.body), 3 << 20);
    free(a.body);
}

static struct answer ask_with_query_of(size_t len)
{
    AUTO(free) char *target = xasprintf("GET /query/?a=%0*d", (int)len, 7);

    return fixture_ask(&f.admin, NULL, target);
}

FACT(a_request_of_a_mebibyte_is_served_and_an_oversized_one_is_refused)
{
    struct answer a = ask_with_query_of(MIB);
    assert_int_equal(a.status, 200);
    assert_int_equal(strlen(a.body), MIB + strlen("/query/||(none)"));
    free(a.body);
    a = ask_with_query_of(LIMIT_HTTPD_LONG_HEAD_BYTES);
    assert_true(a.status == 414 || a.status == 431 || a.status == 413 || a.status == 0);
    free(a.body);
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
}

FACT(a_body_is_passed_over)
{
    struct peer p;
    p = (struct peer){ .port = server_port(f.server, SERVER_TLS), .who = &f.admin, .fd = -1 };
    p.request = xstrdup("PUT /query/ HTTP/1.1\r\nHost: n\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello");
    peer_start_thread(&p);
    assert_int_equal(fixture_end(&p), 200);
}

FACT(one_connection_serves_many_requests)
{
    struct peer p;
    fixture_talk(&p, &f.admin, NULL,
                 "GET /query/1 HTTP/1.1\r\nHost: n\r\n\r\nGET /query/2 HTTP/1.1\r\nHost: n\r\n\r\n"
                 "GET /query/3 HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n");
    DRIVE(f.loop, p.done);
    assert_non_null(strstr(buf_str(&p.in), "/query/1|"));
    assert_non_null(strstr(buf_str(&p.in), "/query/2|"));
    assert_non_null(strstr(buf_str(&p.in), "/query/3|"));
    peer_done(&p);
}

/* ---- streaming ---- */

enum { ECHO_BYTES = 1 << 20 };

static unsigned char pattern(size_t i)
{
    return (unsigned char)((i * 2654435761u) >> 13);
}

struct echo_check {
    atomic_size_t sent, received;
    atomic_bool wrong, upgraded;
    bool hold; /* after the echo: wait to be cut off */
};
static struct echo_check check;

static void *send_pattern(void *arg)
{
    struct peer *p = arg;
    unsigned char piece[4096];
    for (size_t at = 0; at < ECHO_BYTES; at += sizeof(piece)) {
        for (size_t i = 0; i < sizeof(piece); i++)
            piece[i] = pattern(at + i);
        for (size_t done = 0; done < sizeof(piece);) {
            ssize_t n = peer_send(p, piece + done, sizeof(piece) - done);
            if (n <= 0)
                return NULL;
            done += (size_t)n;
        }
        check.sent += sizeof(piece);
    }
    return NULL;
}

/* The head byte by byte, so that nothing of the stream is taken along. */
static bool read_head(struct peer *p)
{
    char head[1024];
    size_t len = 0;
    while (len + 1 < sizeof(head) && peer_recv(p, head + len, 1) == 1) {
        head[++len] = '\0';
        if (str_has_suffix(head, "\r\n\r\n"))
            return str_has_prefix(head, "HTTP/1.1 101 ") && strcasestr(head, "upgrade: echo/1") != NULL;
    }
    return false;
}

static void echo_script(struct peer *p)
{
    unsigned char piece[16384];
    pthread_t sender;
    ssize_t n;
    check.upgraded = read_head(p);
    if (!check.upgraded)
        return;
    pthread_create(&sender, NULL, send_pattern, p);
    while (check.received < ECHO_BYTES && (n = peer_recv(p, piece, sizeof(piece))) > 0) {
        for (ssize_t i = 0; i < n; i++)
            if (piece[i] != pattern(check.received + (size_t)i))
                check.wrong = true;
        check.received += (size_t)n;
    }
    pthread_join(sender, NULL);
    if (check.hold)
        (void)peer_recv(p, piece, 1);
    else
        gnutls_bye(p->session, GNUTLS_SHUT_WR);
}

static void start_echo(struct peer *p, const char *method, bool hold)
{
    check = (struct echo_check){ .hold = hold };
    *p = (struct peer){ .port = server_port(f.server, SERVER_TLS), .who = &f.admin, .fd = -1, .script = echo_script };
    p->request = xasprintf("%s /echo HTTP/1.1\r\nHost: n\r\nConnection: Upgrade\r\nUpgrade: echo/1\r\n\r\n", method);
    peer_start_thread(p);
}

static void a_mebibyte_is_echoed(const char *method)
{
    struct peer p;
    start_echo(&p, method, false);
    DRIVE(f.loop, p.done);
    assert_true(check.upgraded);
    assert_false(check.wrong);
    assert_int_equal(check.received, ECHO_BYTES);
    peer_done(&p);
    DRIVE(f.loop, echoes == 0); /* the client's end is noticed */
}

FACT(an_upgraded_get_echoes_a_mebibyte)
{
    a_mebibyte_is_echoed("GET");
    assert_string_equal(f.reviewer.asked, "get proxy;");
}

FACT(an_upgraded_post_echoes_a_mebibyte)
{
    a_mebibyte_is_echoed("POST");
    assert_string_equal(f.reviewer.asked, "create proxy;");
}

static double cpu_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

FACT(an_idle_stream_costs_nothing)
{
    struct peer p;
    start_echo(&p, "GET", true);
    DRIVE(f.loop, check.received == ECHO_BYTES);
    double before = cpu_s();
    unsigned rounds = 0;
    for (int64_t end_ms = clock_boot_ms() + 500; clock_boot_ms() < end_ms; rounds++)
        (void)loop_once(f.loop, 100);
    assert_true(rounds < 50);
    assert_true(cpu_s() - before < 0.2);
    peer_leave(&p);
    DRIVE(f.loop, p.done && echoes == 0);
    peer_done(&p);
}

FACT(the_server_ends_streams_that_are_open)
{
    struct peer p;
    start_echo(&p, "GET", true);
    DRIVE(f.loop, check.received == ECHO_BYTES);
    assert_int_equal(echoes, 1);
    f.server = server_free(f.server);
    DRIVE(f.loop, p.done && echoes == 0); /* both ends notice */
    peer_done(&p);
}

FACT(an_upgrade_needs_a_known_client)
{
    fixture_expect(NULL, NULL, "GET /echo", 401, NULL);
    f.reviewer.allowed = NULL;
    fixture_expect(&f.admin, NULL, "POST /echo", 403,
                   "Forbidden (user=admin, verb=create, resource=nodes, subresource(s)=[proxy])\n");
}

FACT(http_1_0_cannot_upgrade)
{
    struct peer p;
    fixture_talk(&p, &f.admin, NULL, "GET /echo HTTP/1.0\r\nHost: n\r\nConnection: Upgrade\r\nUpgrade: echo/1\r\n\r\n");
    assert_int_equal(fixture_end(&p), 400);
}

EACH_FACT(NULL, NULL);

static void no_debugging(struct server_opts *o)
{
    o->no_debugging = true;
}

FACT(an_administrator_can_keep_clients_from_containers)
{
    static const char *const asked[] = { "GET /containerLogs/a/b/c", "POST /exec/a/b/c",  "GET /exec/a/b/c",
                                         "POST /run/a/b/c",          "GET /attach/a/b/c", "POST /portForward/a/b",
                                         "GET /runningpods/",        "GET /runningpods",  "POST /checkpoint/a/b/c" };
    fixture_start(NULL, 0, no_debugging);
    for (size_t i = 0; i < ARRAY_LEN(asked); i++)
        fixture_expect(&f.admin, NULL, asked[i], 405, "Debug endpoints are disabled.\n");
    fixture_expect(&f.admin, NULL, "GET /pods", 200, NULL);
    fixture_expect(&f.admin, NULL, "GET /healthz", 200, NULL);
    fixture_stop();
}
