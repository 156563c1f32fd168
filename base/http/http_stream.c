/* SPDX-License-Identifier: Apache-2.0 */
/* http_stream.c - libcurl's CONNECT_ONLY. Each stream has its own pool, as libcurl prunes idle connections. */
#include "base/http_stream.h"

#include <errno.h>

#include "http_private.h"

struct http_stream {
    struct http_pool *pool;
    struct http_call call;
    struct loop_defer report; /* The pool cannot be freed in a callback of its call. */
    struct err err;
    bool may_have_input;
    void (*on_open)(void *user, int fd, const struct err *err);
    void *user;
};

static CURL *http_stream_handle(const struct http_stream *s)
{
    return ((struct transfer *)s->call.impl)->easy;
}

static void http_stream_report(struct loop_defer *d)
{
    struct http_stream *s = container_of(d, struct http_stream, report);
    struct err err = s->err;
    curl_socket_t fd = -1;

    if (!err.code && (curl_easy_getinfo(http_stream_handle(s), CURLINFO_ACTIVESOCKET, &fd) != CURLE_OK || fd < 0))
        err_set(&err, -ECONNRESET, "the server closed the connection");
    s->on_open(s->user, fd, err.code ? &err : NULL);
}

static void http_stream_on_connected(struct http_call *c)
{
    loop_defer_start(&container_of(c, struct http_stream, call)->report);
}

static void http_stream_on_failed(struct http_call *c, const struct err *err)
{
    struct http_stream *s = container_of(c, struct http_stream, call);

    err_copy(&s->err, err);
    loop_defer_start(&s->report);
}

struct http_stream *http_stream_new(struct loop *loop, const struct http_stream_opts *opts)
{
    const struct http_request request = {
        .method = "GET", .url = opts->url, .tls = opts->tls, .dial_timeout_ms = opts->dial_timeout_ms
    };
    struct http_stream *s = NEW(struct http_stream);

    s->on_open = opts->on_open;
    s->user = opts->user;
    s->pool =
        http_pool_new(loop, &(struct http_pool_opts){ .name = "connect", .proxy = opts->proxy, .http1_only = true });
    loop_defer_init(&s->report, loop, "connected", http_stream_report);
    http_call_init(&s->call, http_stream_on_connected, NULL, http_stream_on_failed);
    if (http_call_start(&s->call, s->pool, &request, &s->err) < 0) {
        loop_defer_start(&s->report);
        return s;
    }
    struct transfer *t = s->call.impl; /* It is still in the pool's queue. */
    t->connect_only = true;
    (void)curl_easy_setopt(t->easy, CURLOPT_CONNECT_ONLY, 1L);
    return s;
}

struct http_stream *http_stream_free(struct http_stream *s)
{
    if (!s)
        return NULL;
    loop_defer_stop(&s->report);
    http_pool_free(s->pool);
    free(s);
    return NULL;
}

static ssize_t http_stream_result(CURLcode code, size_t len)
{
    if (code == CURLE_AGAIN)
        return -EAGAIN;
    return code == CURLE_OK && len > 0 ? (ssize_t)len : -ECONNRESET;
}

/* Behind a proxy with TLS, "try again" does not mean that all input has been read: see channel_flush_tls_proxy(). */
ssize_t http_stream_read(struct http_stream *s, void *data, size_t len)
{
    const unsigned tries = s->pool->has_tls_proxy ? TLS_PROXY_FLUSHES : 1;
    CURLcode code = CURLE_AGAIN;
    size_t got = 0;

    for (unsigned i = 0; i < tries && code == CURLE_AGAIN; i++)
        code = curl_easy_recv(http_stream_handle(s), data, len, &got);
    s->may_have_input = s->pool->has_tls_proxy && code == CURLE_OK;
    return http_stream_result(code, got);
}

bool http_stream_may_have_input(const struct http_stream *s)
{
    return s->may_have_input;
}

ssize_t http_stream_write(struct http_stream *s, const void *data, size_t len)
{
    const CURLcode code = curl_easy_send(http_stream_handle(s), data, len, &len);

    return http_stream_result(code, len);
}
