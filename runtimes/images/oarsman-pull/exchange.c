/* SPDX-License-Identifier: Apache-2.0 */
#include "exchange.h"

#include <errno.h>
#include <time.h>

#include "base/fiber.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"

#define REFUSAL_BYTES (16 * KIB)

struct exchange {
    struct http_call call;
    const struct exchange_opts *opts;
    struct response *response;
    struct fiber *fiber;
    bool is_done;
    struct err err;
};

void response_done(struct response *r)
{
    free(r->url);
    free(r->location);
    free(r->challenges);
    free(r->content_digest);
    free(r->content_length);
    free(r->content_range);
    free(r->content_type);
    buf_done(&r->body);
    *r = (struct response){ .status = 0 };
}

bool response_is_redirect(const struct response *r)
{
    const int status = r->status;

    return r->location && (status == 301 || status == 302 || status == 303 || status == 307 || status == 308);
}

char *response_redirect_target(const struct response *r)
{
    AUTO(buf_done) struct buf location = BUF_TEXT;

    for (const char *s = r->location; *s; s++) {
        if (*s == ' ') /* Other clients tolerate spaces. */
            buf_puts(&location, "%20");
        else
            buf_putc(&location, *s);
    }
    return http_url_resolve(r->url, buf_str(&location));
}

int64_t retry_after_parse(const char *value, int64_t server_s)
{
    struct tm tm = { .tm_sec = 0 };
    int64_t seconds = 0;

    if (!value)
        return -1;
    if (str_to_i64(value, 0, INT32_MAX, &seconds) == 0)
        return seconds * 1000;
    if (!strptime(value, "%a, %d %b %Y %H:%M:%S", &tm))
        return -1;

    const int64_t then = timegm(&tm);
    return server_s >= 0 && then > server_s ? (then - server_s) * 1000 : 0;
}

void sink_resume(struct sink *s)
{
    if (s->paused)
        http_call_resume(TAKE_PTR(s->paused));
}

static void exchange_on_head(struct http_call *c)
{
    const struct exchange *x = container_of(c, struct exchange, call);
    struct response *r = x->response;

    r->status = http_call_status(c);
    r->url = xstrdup(http_call_url(c));
    r->location = xstrdup(http_call_header(c, "Location"));
    r->challenges = http_call_header_all(c, "WWW-Authenticate");
    r->content_digest = xstrdup(http_call_header(c, "Docker-Content-Digest"));
    r->content_length = xstrdup(http_call_header(c, "Content-Length"));
    r->content_range = xstrdup(http_call_header(c, "Content-Range"));
    r->content_type = xstrdup(http_call_header(c, "Content-Type"));
    r->retry_after_ms = max_i64(0, retry_after_parse(http_call_header(c, "Retry-After"), http_call_date_s(c)));
    if (x->opts->on_head)
        x->opts->on_head(x->opts->user, r);
}

static void exchange_end(struct exchange *x)
{
    x->is_done = true;
    fiber_wake(x->fiber);
}

static enum http_data exchange_on_data(struct http_call *c, const void *data, size_t len)
{
    struct exchange *x = container_of(c, struct exchange, call);
    struct sink *sink = x->opts->sink;

    x->response->has_data = true;
    if (!response_is_success(x->response)) {
        buf_fill(&x->response->body, data, len);
        return HTTP_DATA_OK;
    }

    const enum sink_result result = sink->write(sink, x->response, data, len);
    if (result == SINK_FULL) {
        sink->paused = c;
        return HTTP_DATA_PAUSE;
    }
    if (result == SINK_STOP) {
        http_call_cancel(c);
        exchange_end(x);
    }
    return HTTP_DATA_OK;
}

static void exchange_on_done(struct http_call *c, const struct err *err)
{
    struct exchange *x = container_of(c, struct exchange, call);

    if (!x->opts->sink)
        x->response->body = TAKE(*http_call_body(c), (struct buf)BUF_INIT(0));
    x->err = *err;
    exchange_end(x);
}

int exchange_run(struct http_pool *pool, const struct http_request *request, const struct exchange_opts *opts,
                 struct response *ret, struct err *err)
{
    struct exchange x = { .opts = opts, .response = ret, .fiber = fiber_current() };

    response_done(ret);
    buf_init(&ret->body, REFUSAL_BYTES);
    http_call_init(&x.call, exchange_on_head, opts->sink ? exchange_on_data : NULL, exchange_on_done);
    int r = http_call_start(&x.call, pool, request, err);
    if (r < 0)
        return r;

    ret->was_sent = true;
    while (r == 0 && !x.is_done)
        r = fiber_wait();
    http_call_cancel(&x.call);
    if (opts->sink)
        opts->sink->paused = NULL;

    if (r < 0)
        return err_set(err, r, "cancelled");
    if (x.err.code)
        err_copy(err, &x.err);
    return x.err.code;
}
