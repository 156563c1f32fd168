/* SPDX-License-Identifier: Apache-2.0 */
/* test_server_listeners.c - the routes and the authentication of the plain port and the local socket. */
#include <netinet/in.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "fixture.h"

static const char *why;
static char socket_path[64];

static const char *stall(void *user)
{
    (void)user;
    return why;
}

static void all_listeners(struct server_opts *o)
{
    f.deps.stall = stall;
    (void)snprintf(socket_path, sizeof(socket_path), "%s/test.sock", f.dir);
    o->plain_address = "127.0.0.1";
    o->socket_path = socket_path;
}

static void start(void)
{
    why = NULL;
    fixture_start(NULL, 0, all_listeners);
}
ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(start, fixture_stop);

/* path: NULL: the plain port. */
static void assert_answer(const char *path, const char *method, const char *target, int status, const char *body)
{
    struct peer p = { .port = server_port(f.server, SERVER_PLAIN), .path = path, .plain = true, .fd = -1 };
    p.request = xasprintf("%s %s HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n", method, target);
    peer_start_thread(&p);
    DRIVE(f.loop, p.done);
    AUTO(free) char *got = peer_body(&p);
    assert_int_equal(peer_status(&p), status);
    assert_string_equal(got, body);
    peer_done(&p);
}

FACT(the_plain_port_needs_no_authentication)
{
    assert_answer(NULL, "GET", "/healthz", 200, "ok");
    assert_answer(NULL, "GET", "/healthz/ping", 200, "ok");
    assert_answer(NULL, "HEAD", "/healthz", 200, "");
    assert_int_equal(f.reviewer.token_questions + f.reviewer.access_questions, 0);
}

FACT(the_named_checks_are_a_kubelets)
{
    assert_answer(socket_path, "GET", "/healthz?verbose&exclude=log&exclude=b&exclude=a%0A&exclude=b", 200,
                  "[+]ping ok\n[+]log excluded: ok\n[+]syncloop ok\n[+]device-plugin ok\n"
                  "warn: some health checks cannot be excluded: no matches for \"a\\n\",\"b\"\nhealthz check passed\n");
    assert_answer(socket_path, "GET", "/healthz/syncloop", 200, "ok");
    assert_answer(socket_path, "GET", "/healthz/other", 404, "404 page not found\n");
    assert_answer(NULL, "GET", "/healthz?verbose", 200, "[+]ping ok\nhealthz check passed\n");
    assert_answer(NULL, "GET", "/healthz/syncloop", 404, "404 page not found\n");
}

FACT(a_stall_fails_healthz_on_every_listener)
{
    why = "all workers are blocked";
    assert_answer(NULL, "GET", "/healthz", 500,
                  "[+]ping ok\n[-]syncloop failed: reason withheld\nhealthz check failed\n");
    assert_answer(NULL, "GET", "/healthz/ping", 200, "ok");
    assert_answer(socket_path, "GET", "/healthz/syncloop", 500, "internal server error: all workers are blocked\n");
    assert_answer(socket_path, "GET", "/healthz?exclude=syncloop", 200, "ok");
}

FACT(nothing_else_is_on_the_plain_port)
{
    assert_answer(NULL, "GET", "/pods", 404, "404 page not found\n");
    assert_answer(NULL, "GET", "/healthzzz", 404, "404 page not found\n");
    assert_answer(NULL, "POST", "/healthz", 405, "405: Method Not Allowed\n");
}

FACT(the_socket_serves_pods_without_authentication)
{
    struct stat st;
    assert_int_equal(stat(socket_path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_answer(socket_path, "GET", "/pods", 200, "{\"kind\":\"PodList\"}");
    assert_answer(socket_path, "GET", "/runningpods", 200, "{\"kind\":\"PodList\",\"items\":[]}");
    assert_answer(socket_path, "GET", "/runningpods/", 200, "{\"kind\":\"PodList\",\"items\":[]}");
    assert_answer(socket_path, "GET", "/nothing", 404, "404 page not found\n");
    assert_int_equal(f.reviewer.token_questions + f.reviewer.access_questions, 0);
}

FACT(a_socket_that_was_left_is_replaced_and_goes_with_the_server)
{
    struct stat st;
    struct err err = ERR_INIT;
    struct server *second = NULL;
    const struct server_opts o = { .socket_path = socket_path, .deps = &f.deps };
    assert_int_equal(server_new(f.loop, &o, &second, &err), 0);
    assert_answer(socket_path, "GET", "/pods", 200, "{\"kind\":\"PodList\"}");
    server_free(second);
    assert_true(stat(socket_path, &st) < 0);
}

FACT(a_port_in_use_is_named)
{
    struct err err = ERR_INIT;
    struct server *second = NULL;
    const struct server_opts o = { .plain_address = "127.0.0.1",
                                   .plain_port = server_port(f.server, SERVER_PLAIN),
                                   .deps = &f.deps };
    AUTO(free) char *want = xasprintf("cannot serve on 127.0.0.1 port %u: Address already in use", o.plain_port);
    assert_true(server_new(f.loop, &o, &second, &err) < 0);
    assert_string_equal(err.msg, want);
}

static bool has_ipv6_loopback(void)
{
    const struct sockaddr_in6 loopback = { .sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT };
    AUTO(close) int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, (const struct sockaddr *)&loopback, sizeof(loopback)) == 0;
}

FACT(ipv6_is_served_too)
{
    struct err err = ERR_INIT;
    struct server *second = NULL;
    const struct server_opts o = { .plain_address = "::1", .deps = &f.deps };
    if (!has_ipv6_loopback())
        SKIP("this machine has no IPv6 loopback address");
    if (server_new(f.loop, &o, &second, &err) < 0)
        fail_msg("%s", err.msg);
    struct peer p = { .port = server_port(second, SERVER_PLAIN), .ipv6 = true, .plain = true, .fd = -1 };
    p.request = xasprintf("GET /healthz HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n");
    peer_start_thread(&p);
    DRIVE(f.loop, p.done);
    assert_int_equal(peer_status(&p), 200);
    peer_done(&p);
    server_free(second);
}
