/* SPDX-License-Identifier: Apache-2.0 */
/* test_http.c - HTTP calls against a real server on loopback. */
#include <signal.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/http.h"
#include "fact.h"

static int plain, secure, other, http2; /* ports */
static const char *certs;

static void setup(void)
{
    signal(SIGPIPE, SIG_IGN);
    certs = fact_folder();
    fact_server((const char *const[3]){ SERVER }, &plain, 1);
    fact_server((const char *const[3]){ SERVER }, &other, 1);
    fact_server((const char *const[3]){ SERVER, certs, "--client" }, &secure, 1);
    fact_server((const char *const[3]){ HTTP2_SERVER, certs }, &http2, 1);
}
ALL_FACTS(setup, NULL);

/* ---- a call and its result ------------------------------------------------------------------------------- */

struct probe {
    struct http_call call;
    struct loop *loop;
    struct http_pool *pool;
    int heads, dones, status, chunks;
    size_t bytes;
    enum http_stage stage;
    int cancel_after; /* chunks; 0: never */
    int pause_every;
    bool paused;
    bool leave_running;
    int again; /* how often it starts anew in on_done */
    const struct http_request *request;
    struct err err;
    char header[64];
    char *body;
    struct loop_timer timer;
};

static void on_head(struct http_call *c)
{
    container_of(c, struct probe, call)->heads++;
}

static enum http_data on_data(struct http_call *c, const void *data, size_t len)
{
    struct probe *p = container_of(c, struct probe, call);
    (void)data;
    if (p->pause_every && !p->paused) {
        p->paused = true;
        loop_timer_start(&p->timer, 20);
        return HTTP_DATA_PAUSE;
    }
    p->paused = false;
    p->chunks++;
    p->bytes += len;
    if (p->cancel_after && p->chunks >= p->cancel_after) {
        http_call_cancel(c);
        loop_stop(p->loop);
    }
    return HTTP_DATA_OK;
}

static void on_done(struct http_call *c, const struct err *err)
{
    struct probe *p = container_of(c, struct probe, call);
    p->dones++;
    p->stage = http_call_stage(c);
    p->status = http_call_status(c);
    err_copy(&p->err, err);
    free(p->body);
    p->body = buf_take(http_call_body(c));
    const char *h = http_call_header(c, "X-Many");
    (void)snprintf(p->header, sizeof p->header, "%s", str_or(h, ""));
    assert_null(c->impl);
    if (p->again-- > 0) {
        assert_int_equal(http_call_start(c, p->pool, p->request, NULL), 0);
        return;
    }
    if (!p->leave_running)
        loop_stop(p->loop);
}

static void on_timer(struct loop_timer *t)
{
    http_call_resume(&container_of(t, struct probe, timer)->call);
}

static void probe_init(struct probe *p, bool http1_only)
{
    *p = (struct probe){ .cancel_after = 0 };
    assert_int_equal(loop_new(&p->loop, NULL), 0);
    p->pool = http_pool_new(
        p->loop,
        &(struct http_pool_opts){ .name = "test", .user_agent = "test/1", .proxy = "", .http1_only = http1_only });
    http_call_init(&p->call, on_head, NULL, on_done);
    loop_timer_init(&p->timer, p->loop, "probe", on_timer);
}

static void probe_done(struct probe *p)
{
    http_call_cancel(&p->call);
    loop_timer_stop(&p->timer);
    http_pool_free(p->pool);
    loop_free(p->loop);
    free(p->body);
}

static char *url_of(int port, const char *scheme, const char *path)
{
    return xasprintf("%s://127.0.0.1:%d%s", scheme, port, path);
}

static void probe_run(struct probe *p, struct http_request *r, const char *path)
{
    AUTO(free) char *url = url_of(plain, "http", path);
    r->url = url;
    if (!r->method)
        r->method = "GET";
    p->request = r;
    assert_int_equal(http_call_start(&p->call, p->pool, r, NULL), 0);
    loop_run(p->loop);
}

FACT(a_body_is_collected)
{
    struct probe p;
    probe_init(&p, false);
    probe_run(&p, &(struct http_request){ .method = "GET" }, "/text");
    assert_int_equal(p.err.code, 0);
    assert_int_equal(p.status, 200);
    assert_int_equal(p.heads, 1);
    assert_int_equal(p.dones, 1);
    assert_string_equal(p.body, "hello");
    probe_done(&p);
}

FACT(method_headers_and_body_arrive)
{
    struct probe p;
    probe_init(&p, false);
    const struct http_header h[] = { { "Content-Type", "application/merge-patch+json" }, { "X-Empty", "" } };
    probe_run(&p,
              &(struct http_request){ .method = "PATCH",
                                      .headers = h,
                                      .headers_len = 2,
                                      .body = "{\"a\":1}",
                                      .body_len = 7,
                                      .authorization = "Bearer abc" },
              "/echo?x=1");
    assert_non_null(strstr(p.body, "PATCH /echo?x=1 HTTP/1.1\n"));
    assert_non_null(strstr(p.body, "Authorization: Bearer abc\n"));
    assert_non_null(strstr(p.body, "Content-Type: application/merge-patch+json\n"));
    assert_non_null(strstr(p.body, "X-Empty: \n"));
    assert_non_null(strstr(p.body, "User-Agent: test/1\n"));
    assert_non_null(strstr(p.body, "\n\n{\"a\":1}"));
    probe_done(&p);
}

FACT(any_status_is_an_answer)
{
    static const int statuses[] = { 204, 404, 409, 429, 500 };
    for (size_t i = 0; i < ARRAY_LEN(statuses); i++) {
        struct probe p;
        char path[32];
        (void)snprintf(path, sizeof path, "/status/%d", statuses[i]);
        probe_init(&p, false);
        probe_run(&p, &(struct http_request){ .method = "DELETE" }, path);
        assert_int_equal(p.err.code, 0);
        assert_int_equal(p.status, statuses[i]);
        assert_int_equal(p.heads, 1);
        probe_done(&p);
    }
}

FACT(the_last_header_of_a_name_is_found)
{
    struct probe p;
    probe_init(&p, false);
    probe_run(&p, &(struct http_request){ .method = "HEAD" }, "/headers");
    assert_string_equal(p.header, "two");
    probe_done(&p);
}

FACT(a_call_starts_anew_in_its_own_end)
{
    struct probe p;
    probe_init(&p, false);
    p.again = 3;
    AUTO(free) char *url = url_of(plain, "http", "/text");
    struct http_request r = { .method = "GET", .url = url };
    p.request = &r;
    assert_int_equal(http_call_start(&p.call, p.pool, &r, NULL), 0);
    loop_run(p.loop);
    assert_int_equal(p.dones, 4);
    probe_done(&p);
}

FACT(an_answer_beyond_its_limit_fails)
{
    struct probe p;
    probe_init(&p, false);
    probe_run(&p, &(struct http_request){ .body_max_bytes = 1000 }, "/bytes/1001");
    assert_int_equal(p.err.code, -E2BIG);
    assert_int_equal(p.dones, 1);
    probe_run(&p, &(struct http_request){ .body_max_bytes = 1000 }, "/bytes/1000");
    assert_int_equal(p.err.code, 0);
    assert_int_equal(strlen(p.body), 1000);
    probe_done(&p);
}

FACT(a_paused_stream_loses_nothing)
{
    struct probe p;
    probe_init(&p, true);
    p.call.on_data = on_data;
    p.pause_every = 1;
    probe_run(&p, &(struct http_request){ .body_max_bytes = SIZE_MAX }, "/bytes/300000");
    assert_int_equal(p.err.code, 0);
    assert_int_equal(p.bytes, 300000);
    assert_true(p.chunks > 10);
    probe_done(&p);
}

FACT(cancelling_inside_a_callback_ends_it)
{
    struct probe p;
    probe_init(&p, false);
    p.call.on_data = on_data;
    p.cancel_after = 2;
    probe_run(&p, &(struct http_request){ .body_max_bytes = SIZE_MAX }, "/drip");
    assert_int_equal(p.chunks, 2);
    assert_int_equal(p.dones, 0);
    assert_null(p.call.impl);
    for (int i = 0; i < 5; i++)
        loop_once(p.loop, 60);
    assert_int_equal(p.chunks, 2);
    assert_int_equal(p.dones, 0);
    probe_done(&p);
}

FACT(silence_is_a_timeout)
{
    static const struct {
        const char *path;
        int64_t total_ms, idle_ms;
        int heads;
    } cases[] = { { "/mute", 200, 0, 0 }, { "/mute", 0, 200, 0 }, { "/hang", 0, 200, 1 }, { "/drip", 300, 0, 1 } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct probe p;
        probe_init(&p, false);
        int64_t before = clock_boot_ms();
        probe_run(&p,
                  &(struct http_request){ .total_timeout_ms = cases[i].total_ms, .idle_timeout_ms = cases[i].idle_ms },
                  cases[i].path);
        int64_t took = clock_boot_ms() - before;
        assert_int_equal(p.err.code, -ETIMEDOUT);
        assert_int_equal(p.heads, cases[i].heads);
        assert_true(took >= 190 && took < 2000);
        probe_done(&p);
    }
}

FACT(a_drip_is_not_idle)
{
    struct probe p;
    probe_init(&p, false);
    p.call.on_data = on_data;
    p.cancel_after = 10;
    probe_run(&p, &(struct http_request){ .idle_timeout_ms = 200, .body_max_bytes = SIZE_MAX }, "/drip");
    assert_int_equal(p.chunks, 10);
    assert_int_equal(p.dones, 0);
    probe_done(&p);
}

FACT(failures_have_names)
{
    static const struct {
        const char *url;
        int code;
    } cases[] = {
        { "http://127.0.0.1:1/x?secret=1", -ECONNREFUSED },
        { "http://no-such-host.invalid/", -EHOSTUNREACH },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct probe p;
        probe_init(&p, false);
        struct http_request r = { .method = "GET", .url = cases[i].url };
        assert_int_equal(http_call_start(&p.call, p.pool, &r, NULL), 0);
        loop_run(p.loop);
        assert_int_equal(p.err.code, cases[i].code);
        assert_int_equal(p.dones, 1);
        assert_int_equal(p.stage, cases[i].code == -ECONNREFUSED ? HTTP_CONNECTING : HTTP_RESOLVING);
        assert_null(strstr(p.err.msg, "secret"));
        assert_non_null(strstr(p.err.msg, "GET http://"));
        probe_done(&p);
    }
}

FACT(invalid_requests_never_start)
{
    const struct http_header split = { "X-A", "b\r\nX-C: d" }, space = { "X A", "b" };
    const struct http_request cases[] = {
        { .method = "GET", .url = "ftp://host/" },
        { .method = "GET", .url = "/path" },
        { .method = "GET", .url = "" },
        { .method = "GE T", .url = "http://host/" },
        { .method = "GET", .url = "http://host/", .headers = &split, .headers_len = 1 },
        { .method = "GET", .url = "http://host/", .headers = &space, .headers_len = 1 },
        { .method = "GET", .url = "http://host/", .authorization = "Bearer x\n" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct probe p;
        struct err err = ERR_INIT;
        probe_init(&p, false);
        assert_int_equal(http_call_start(&p.call, p.pool, &cases[i], &err), -EINVAL);
        assert_true(err.msg[0] != 0);
        assert_null(p.call.impl);
        assert_false(loop_once(p.loop, 0));
        probe_done(&p);
    }
}

FACT(redirects_are_followed_only_when_asked)
{
    struct probe p;
    probe_init(&p, false);
    probe_run(&p, &(struct http_request){ .redirects_max = 0 }, "/to?/text");
    assert_int_equal(p.status, 302);
    probe_run(&p, &(struct http_request){ .redirects_max = 2 }, "/to?/text");
    assert_int_equal(p.status, 200);
    assert_string_equal(p.body, "hello");
    assert_int_equal(p.heads, 2);
    probe_run(&p, &(struct http_request){ .redirects_max = 1 }, "/to?/to?/text");
    assert_int_equal(p.err.code, -ELOOP);
    probe_done(&p);
}

FACT(credentials_stay_with_their_host)
{
    struct probe p;
    probe_init(&p, false);
    AUTO(free) char *there = xasprintf("/to?http://localhost:%d/echo", other);
    struct http_request r = { .redirects_max = 3, .authorization = "Bearer secret" };
    probe_run(&p, &r, there);
    assert_int_equal(p.status, 200);
    assert_null(strstr(p.body, "secret"));
    probe_run(&p, &r, "/to?/echo");
    assert_non_null(strstr(p.body, "Bearer secret"));
    probe_done(&p);
}

FACT(each_url_has_its_own_way_also_after_a_redirect)
{
    AUTO(free) char *proxy = xasprintf("http://127.0.0.1:%d", plain);
    const struct {
        const char *from, *to; /* "": no redirect */
        const char *arrives;
    } cases[] = {
        { "http://far.test/echo", "", "GET http://far.test/echo " },
        { "http://127.0.0.1:%d/echo", "", "GET /echo " },
        { "http://near.test/echo", "", NULL }, /* there is no such name, and no proxy is asked for it */
        { "http://far.test/to?", "http://127.0.0.1:%d/echo", "GET /echo " },
        { "http://127.0.0.1:%d/to?", "http://far.test/echo", "GET http://far.test/echo " },
    };
    (void)setenv("HTTP_PROXY", proxy, 1);
    (void)setenv("NO_PROXY", "near.test:80", 1);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *from = xasprintf(cases[i].from, other);
        AUTO(free) char *to = xasprintf(cases[i].to, other);
        AUTO(free) char *url = xasprintf("%s%s", from, to);
        struct probe p;
        probe_init(&p, false);
        http_pool_free(p.pool);
        p.pool = http_pool_new(p.loop, &(struct http_pool_opts){ .name = "test" });
        const struct http_request r = { .method = "GET", .url = url, .redirects_max = 2 };
        assert_int_equal(http_call_start(&p.call, p.pool, &r, NULL), 0);
        loop_run(p.loop);
        if (cases[i].arrives ? !str_has_prefix(p.body, cases[i].arrives) : p.err.code != -EHOSTUNREACH)
            fail_msg("%s: %s %s", url, p.err.msg, p.body);
        probe_done(&p);
    }
    (void)unsetenv("HTTP_PROXY");
    (void)unsetenv("NO_PROXY");
}

/* ---- TLS ------------------------------------------------------------------------------------------------- */

static char *read_cert(const char *name, size_t *ret_len)
{
    AUTO(free) char *path = xasprintf("%s/%s", certs, name);
    FILE *f = fopen(path, "re");
    assert_non_null(f);
    char *data = xcalloc(1, 65536);
    *ret_len = fread(data, 1, 65535, f);
    fclose(f);
    return data;
}

static struct http_tls *make_tls(bool ca, bool client, const char *server_name, bool insecure)
{
    size_t ca_len, cert_len, key_len;
    AUTO(free) char *ca_pem = read_cert("ca.crt", &ca_len);
    AUTO(free) char *cert = read_cert("client.crt", &cert_len);
    AUTO(free) char *key = read_cert("client.key", &key_len);
    struct http_tls_opts o = { .server_name = server_name, .insecure = insecure };
    if (ca) {
        o.ca = ca_pem;
        o.ca_len = ca_len;
    }
    if (client) {
        o.cert = cert;
        o.cert_len = cert_len;
        o.key = key;
        o.key_len = key_len;
    }
    struct http_tls *tls = NULL;
    struct err err = ERR_INIT;
    assert_int_equal(http_tls_new(&o, &tls, &err), 0);
    return tls;
}

FACT(certificates_identify_both_sides)
{
    static const struct {
        bool ca, client, insecure;
        const char *server_name;
        const char *said; /* the message; NULL: success */
    } cases[] = {
        { true, true, false, NULL, NULL },
        { true, true, false, "server.test", NULL },
        { true, true, false, "wrong.test",
          "tls: failed to verify certificate: x509: certificate is valid for server.test, not wrong.test" },
        { false, true, false, NULL,
          "tls: failed to verify certificate: x509: certificate signed by unknown authority" },
        { false, true, true, NULL, NULL },
        { true, false, false, NULL, "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct probe p;
        probe_init(&p, false);
        struct http_tls *tls = make_tls(cases[i].ca, cases[i].client, cases[i].server_name, cases[i].insecure);
        AUTO(free) char *url = url_of(secure, "https", "/echo");
        struct http_request r = { .method = "GET", .url = url, .tls = tls };
        assert_int_equal(http_call_start(&p.call, p.pool, &r, NULL), 0);
        http_tls_unref(tls);
        loop_run(p.loop);
        if (!cases[i].said) {
            assert_int_equal(p.err.code, 0);
            assert_int_equal(p.status, 200);
            assert_non_null(strstr(p.body, "system:node:n1"));
            assert_non_null(strstr(p.body, "Host: 127.0.0.1:"));
        } else {
            assert_int_not_equal(p.err.code, 0);
            if (!strstr(p.err.msg, cases[i].said))
                fail_msg("%s", p.err.msg);
        }
        probe_done(&p);
    }
}

FACT(another_identity_never_uses_an_old_connection)
{
    struct probe p;
    probe_init(&p, false);
    AUTO(free) char *url = url_of(secure, "https", "/echo");
    struct http_tls *tls = make_tls(true, true, NULL, false);
    assert_int_equal(
        http_call_start(&p.call, p.pool, &(struct http_request){ .method = "GET", .url = url, .tls = tls }, NULL), 0);
    loop_run(p.loop);
    assert_int_equal(p.status, 200);
    http_tls_unref(tls); /* its descriptors are free now, the connection is still open */
    tls = make_tls(true, false, NULL, false);
    assert_int_equal(
        http_call_start(&p.call, p.pool, &(struct http_request){ .method = "GET", .url = url, .tls = tls }, NULL), 0);
    loop_run(p.loop);
    assert_int_not_equal(p.err.code, 0);
    http_tls_unref(tls);
    probe_done(&p);
}

FACT(a_response_that_arrives_with_the_session_tickets_passes_a_proxy_with_tls)
{
    int proxy_port;
    struct probe p;

    (void)fact_file("proxy/ca.crt", "");
    fact_server((const char *const[3]){ SERVER, fact_path("proxy") }, &proxy_port, 1);
    AUTO(free) char *proxy = url_of(proxy_port, "https", "");
    struct http_tls *tls = make_tls(true, true, NULL, false);
    assert_int_equal(setenv("SSL_CERT_FILE", fact_path("proxy/ca.crt"), 1), 0);

    for (int is_http2 = 0; is_http2 <= 1; is_http2++) {
        AUTO(free) char *url = url_of(is_http2 ? http2 : secure, "https", "/echo");
        const struct http_request r = {
            .method = "POST", .url = url, .tls = tls, .body = "5", .body_len = 1, .total_timeout_ms = 30000
        };

        probe_init(&p, false);
        http_pool_free(p.pool);
        p.pool = http_pool_new(p.loop, &(struct http_pool_opts){ .name = "test", .proxy = proxy });
        assert_int_equal(http_call_start(&p.call, p.pool, &r, NULL), 0);
        loop_run(p.loop);
        assert_string_equal(p.err.msg, "");
        assert_int_equal(p.status, 200);
        probe_done(&p);
    }
    (void)unsetenv("SSL_CERT_FILE");
    http_tls_unref(tls);
}

FACT(bad_certificates_are_named)
{
    struct http_tls *tls = NULL;
    struct err err = ERR_INIT;
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .ca = "junk", .ca_len = 4 }, &tls, &err), -EINVAL);
    assert_non_null(strstr(err.msg, "certificate authority"));
    err_clear(&err);
    assert_int_equal(
        http_tls_new(&(struct http_tls_opts){ .cert = "junk", .cert_len = 4, .key = "junk", .key_len = 4 }, &tls, &err),
        -EINVAL);
    assert_non_null(strstr(err.msg, "client certificate"));
    err_clear(&err);
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .cert = "junk", .cert_len = 4 }, &tls, &err), -EINVAL);
    size_t cert_len, key_len;
    AUTO(free) char *cert = read_cert("client.crt", &cert_len);
    AUTO(free) char *key = read_cert("server.key", &key_len);
    err_clear(&err);
    assert_int_equal(
        http_tls_new(&(struct http_tls_opts){ .cert = cert, .cert_len = cert_len, .key = key, .key_len = key_len },
                     &tls, &err),
        -EINVAL);
    assert_null(tls);
}

static int count_socket(int dirfd, const char *name, void *user)
{
    int domain = 0;
    socklen_t len = sizeof domain;
    (void)dirfd;
    (void)getsockopt((int)strtol(name, NULL, 10), SOL_SOCKET, SO_DOMAIN, &domain, &len);
    *(int *)user += domain == AF_INET;
    return 0;
}

static int open_sockets(void)
{
    int n = 0;
    assert_int_equal(path_each("/proc/self/fd", count_socket, &n, NULL), 0);
    return n;
}

static int echo_port(struct probe *p)
{
    probe_run(p, &(struct http_request){ .method = "GET" }, "/echo");
    assert_int_equal(p->status, 200);
    const char *from = strstr(p->body, "from: ");
    assert_non_null(from);
    return (int)strtol(from + 6, NULL, 10);
}

FACT(a_retired_pool_opens_new_connections_and_lets_the_old_ones_end)
{
    struct probe p, slow = { .cancel_after = 0 };
    probe_init(&p, false);
    int before = open_sockets();
    int first = echo_port(&p);
    assert_int_equal(echo_port(&p), first);
    http_pool_retire(p.pool);
    for (int i = 0; i < 5 && open_sockets() > before; i++)
        loop_once(p.loop, 20);
    assert_int_equal(open_sockets(), before); /* nothing ran on it */

    AUTO(free) char *url = url_of(plain, "http", "/drip");
    http_call_init(&slow.call, on_head, on_data, on_done);
    assert_int_equal(http_call_start(&slow.call, p.pool, &(struct http_request){ .method = "GET", .url = url }, NULL),
                     0);
    while (!slow.chunks)
        loop_once(p.loop, 100);
    http_pool_retire(p.pool);
    int seen = slow.chunks;
    assert_int_not_equal(echo_port(&p), first);
    while (slow.chunks < seen + 3)
        loop_once(p.loop, 100);
    assert_int_equal(open_sockets(), before + 2);
    http_call_cancel(&slow.call);
    for (int i = 0; i < 5 && open_sockets() > before + 1; i++)
        loop_once(p.loop, 20);
    assert_int_equal(open_sockets(), before + 1);
    probe_done(&p);
}

FACT(freeing_a_pool_cancels_its_calls)
{
    struct probe p;
    probe_init(&p, false);
    AUTO(free) char *url = url_of(plain, "http", "/hang");
    assert_int_equal(http_call_start(&p.call, p.pool, &(struct http_request){ .method = "GET", .url = url }, NULL), 0);
    for (int i = 0; i < 5 && !p.heads; i++)
        loop_once(p.loop, 200);
    assert_int_equal(p.heads, 1);
    p.pool = http_pool_free(p.pool);
    assert_null(p.call.impl);
    assert_int_equal(p.dones, 0);
    probe_done(&p);
}

FACT(the_limit_applies_to_the_inflated_body)
{
    struct probe p;
    probe_init(&p, false);
    probe_run(&p, &(struct http_request){ .gzip = true, .body_max_bytes = 100000 }, "/gzip/100000");
    assert_int_equal(p.err.code, 0);
    assert_int_equal(strspn(p.body, "x"), 100000);
    probe_run(&p, &(struct http_request){ .gzip = true, .body_max_bytes = 100000 }, "/gzip/100001");
    assert_int_equal(p.err.code, -E2BIG);
    probe_done(&p);
}

/* ---- HTTP/2 ---------------------------------------------------------------------------------------------- */

/* The request has the command for http2_server.py as its body. */
static void http2_start_request(struct http_call *call, struct http_pool *pool, struct http_request r)
{
    AUTO(free) char *url = url_of(http2, "https", "/");
    r.method = "POST";
    r.url = url;
    r.body_len = strlen(r.body);
    assert_int_equal(http_call_start(call, pool, &r, NULL), 0);
}

static void http2_start(struct http_call *call, struct http_pool *pool, struct http_tls *tls, const char *command,
                        int64_t timeout_ms)
{
    const struct http_request r = { .tls = tls, .body = command, .total_timeout_ms = timeout_ms };
    http2_start_request(call, pool, r);
}

static long http2_get_number(struct probe *p, struct http_tls *tls, const char *command)
{
    http2_start(&p->call, p->pool, tls, command, 10000);
    loop_run(p->loop);
    assert_string_equal(p->err.msg, "");
    return strtol(p->body, NULL, 10);
}

static void on_unexpected_done(struct http_call *c, const struct err *err)
{
    (void)c;
    fail_msg("%s", err->msg);
}

struct sized_response {
    const char *command;
    size_t bytes;
};

enum { SMALL_BUFFER_BYTES = 16384, DEFAULT_BUFFER = 0 };

/* Idle streams read on behalf of the others, and so make their buffers overflow. */
static void assert_complete_beside_idle_streams(const struct sized_response *responses, size_t len,
                                                size_t receive_bytes)
{
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    struct http_call idle[8];
    struct probe p;
    probe_init(&p, false);
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .insecure = true }, &tls, &p.err), 0);
    for (size_t i = 0; i < ARRAY_LEN(idle); i++) {
        http_call_init(&idle[i], NULL, NULL, on_unexpected_done);
        http2_start(&idle[i], p.pool, tls, "mute", 0);
    }
    for (size_t i = 0; i < len; i++) {
        const struct http_request r = {
            .tls = tls,
            .body = responses[i].command,
            .total_timeout_ms = 10000,
            .body_max_bytes = responses[i].bytes,
            .receive_bytes = receive_bytes,
        };
        http2_start_request(&p.call, p.pool, r);
        loop_run(p.loop);
        assert_string_equal(p.err.msg, "");
        assert_int_equal(strlen(p.body), responses[i].bytes);
    }
    probe_done(&p);
}

FACT(a_response_ends_although_idle_streams_have_read_it)
{
    char commands[31][32];
    struct sized_response responses[ARRAY_LEN(commands)];
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        size_t last = 500 * (i + 1);
        (void)snprintf(commands[i], sizeof(commands[i]), "9000 9000 %zu", last);
        responses[i] = (struct sized_response){ commands[i], 18000 + last };
    }
    assert_complete_beside_idle_streams(responses, ARRAY_LEN(responses), SMALL_BUFFER_BYTES);
}

FACT(a_response_ends_although_its_last_frame_overflows_the_buffer)
{
    static const struct sized_response responses[] = {
        { "9000 7000 500 end", 16500 },
        { "16000 385 end", 16385 },
        { "16384 end", 16384 },
        { "9000 9000 end", 18000 },
        { "16000 16000 16000 end", 48000 },
        { "16384 16384 16384 16384 16384 end", 81920 },
        { "9000 7000 500 end", 16500 },
    };
    assert_complete_beside_idle_streams(responses, ARRAY_LEN(responses), SMALL_BUFFER_BYTES);
}

FACT(a_response_ends_although_its_connection_takes_no_further_requests)
{
    static const struct sized_response response = { "goaway 9000 7000 500 end", 16500 };
    for (int round = 0; round < 5; round++)
        assert_complete_beside_idle_streams(&response, 1, DEFAULT_BUFFER);
}

FACT(a_silent_event_stream_causes_no_further_request)
{
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    struct probe p;
    probe_init(&p, false);
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .insecure = true }, &tls, &p.err), 0);
    assert_int_equal(http2_get_number(&p, tls, "stream"), 1);
    const struct http_request r = { .tls = tls, .body = "unended", .total_timeout_ms = 1000, .is_event_stream = true };
    http2_start_request(&p.call, p.pool, r);
    loop_run(p.loop);
    assert_int_equal(p.err.code, -ETIMEDOUT);
    assert_int_equal(http2_get_number(&p, tls, "stream"), 5);
    probe_done(&p);
}

FACT(a_silent_response_causes_no_further_connection)
{
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    struct probe p;
    probe_init(&p, false);
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .insecure = true }, &tls, &p.err), 0);
    long first = http2_get_number(&p, tls, "connection");
    http2_start(&p.call, p.pool, tls, "goaway unended", 1000);
    loop_run(p.loop);
    assert_int_equal(p.err.code, -ETIMEDOUT);
    assert_int_equal(http2_get_number(&p, tls, "connection"), first + 1);
    probe_done(&p);
}

FACT(a_connection_survives_one_slow_response_but_not_two)
{
    static const char *const streams[] = { "1", NULL, "5", NULL, "9", NULL, NULL, "1" }; /* NULL: no response */
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    struct probe p;
    probe_init(&p, false);
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .insecure = true }, &tls, &p.err), 0);
    for (size_t i = 0; i < ARRAY_LEN(streams); i++) {
        http2_start(&p.call, p.pool, tls, streams[i] ? "stream" : "mute", streams[i] ? 30000 : 500);
        loop_run(p.loop);
        assert_int_equal(p.err.code, streams[i] ? 0 : -ETIMEDOUT);
        assert_int_equal(p.stage, HTTP_CONNECTED);
        if (streams[i])
            assert_string_equal(p.body, streams[i]);
    }
    probe_done(&p);
}
