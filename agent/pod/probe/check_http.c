/* SPDX-License-Identifier: Apache-2.0 */
/* check_http.c - HTTP GET checks: follows redirects, and turns the last response into a result as the kubelet does. */
#include <errno.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "check_private.h"
#include "transport.h"

#define REDIRECT_BODY_BYTES (2 * KIB) /* Go reads so much of a redirect before it follows it. */

enum { REDIRECTS_MAX = 10, REFUSED_RETRY_MS = 20 };

struct http_check {
    struct check check; /* first */
    struct arena *arena;
    struct probe_request first, request, next;
    struct transport *transport;
    struct loop_timer deadline, retry;
    int64_t listens_by_ms;
    enum { AWAITING_HEAD, READING_REDIRECT, READING_BODY } state;
    int redirects;
    bool stream_retried;
    const char *tls_error; /* set while a hook is repeated without TLS */
};

static void http_check_free(struct check *c)
{
    struct http_check *h = container_of(c, struct http_check, check);

    transport_free(h->transport);
    loop_timer_stop(&h->deadline);
    loop_timer_stop(&h->retry);
    arena_unref(h->arena);
    free(h);
}

static const char *http_check_error(struct http_check *h, const char *reason)
{
    return arena_printf(h->arena, "Get \"%s\": %s", url_text(h->arena, &h->request.url), reason);
}

static void http_check_on_response(void *user, const struct probe_response *response, const struct err *err);

static void http_check_send(struct http_check *h)
{
    struct err err = ERR_INIT;
    const int port = probe_request_validate(&h->request, &err);

    h->transport = transport_free(h->transport);
    h->state = AWAITING_HEAD;
    if (port >= 0) {
        h->transport = transport_start(h->check.all->loop, &h->request, port,
                                       h->first.hook ? 0 : h->check.all->probe_ttl, http_check_on_response, h);
        return;
    }
    loop_timer_stop(&h->deadline);
    check_end_later(&h->check, CHECK_BAD, xstrdup(http_check_error(h, err.msg)));
}

static void http_check_on_retry(struct loop_timer *t)
{
    http_check_send(container_of(t, struct http_check, retry));
}

/* Handles an error that came before the response's headers. */
static void http_check_fail(struct http_check *h, const struct err *err)
{
    if (err->code == -ECONNREFUSED && h->redirects == 0 && clock_boot_ms() < h->listens_by_ms) {
        h->transport = transport_free(h->transport);
        loop_timer_start(&h->retry, REFUSED_RETRY_MS);
    } else if (err->code == -EAGAIN && !h->stream_retried) {
        h->stream_retried = true;
        http_check_send(h);
    } else if (err->code == TRANSPORT_NOT_TLS && h->first.hook && !h->tls_error) {
        /* Old kubelets ignored the scheme of a hook, and the kubelet still serves the pods that rely on that. */
        h->tls_error = http_check_error(h, err->msg);
        h->request = h->first;
        h->request.url.scheme = "http";
        h->request.without_authorization = true;
        h->redirects = 0;
        http_check_send(h);
    } else {
        check_end(&h->check, check_failure(err->code), h->tls_error ? h->tls_error : http_check_error(h, err->msg));
    }
}

static void http_check_follow(struct http_check *h)
{
    h->request = h->next;
    if (++h->redirects < REDIRECTS_MAX)
        http_check_send(h);
    else
        http_check_fail(h, &(struct err){ .code = -ELOOP, .msg = "stopped after 10 redirects" });
}

static void http_check_evaluate(struct http_check *h, const struct probe_response *r)
{
    AUTO(free) char *body = check_message(r->body.data, r->body.len);

    if (h->tls_error)
        check_end(&h->check, CHECK_WARNING,
                  arena_printf(h->arena,
                               "request to HTTPS lifecycle hook %s got HTTP response, retry with HTTP succeeded",
                               h->first.url.authority));
    else if (h->first.hook || r->status / 100 == 2)
        check_end(&h->check, CHECK_GOOD, body);
    else if (r->status / 100 == 3)
        check_end(&h->check, CHECK_WARNING,
                  arena_printf(h->arena, "Probe terminated redirects, Response body: %s", body));
    else
        check_end(&h->check, CHECK_BAD, arena_printf(h->arena, "HTTP probe failed with statuscode: %d", r->status));
}

static void http_check_on_response(void *user, const struct probe_response *r, const struct err *err)
{
    struct http_check *h = user;

    if (!r->has_head) {
        http_check_fail(h, err);
        return;
    }
    if (h->state == AWAITING_HEAD) {
        struct err malformed = ERR_INIT;
        const int kind = probe_request_redirect(&h->request, r->status, r->location, &h->next, &malformed);
        if (kind < 0) {
            http_check_fail(h, &malformed);
            return;
        }
        h->state = kind == PROBE_RESPONSE_REDIRECT ? READING_REDIRECT : READING_BODY;
    }
    /* The body of a redirect or of a hook's response is only drained: a long one is skipped, and errors are ignored. */
    const bool redirect = h->state == READING_REDIRECT, drained = redirect || h->first.hook;
    const size_t limit = redirect ? REDIRECT_BODY_BYTES : PROBE_BODY_BYTES;
    const bool done = r->complete || r->body.len >= limit || (drained && (err || r->length > (int64_t)limit));

    if (done && redirect)
        http_check_follow(h);
    else if (done)
        http_check_evaluate(h, r);
    else if (err)
        check_end(&h->check, CHECK_BROKEN, err->msg);
}

static void http_check_on_deadline(struct loop_timer *t)
{
    struct http_check *h = container_of(t, struct http_check, deadline);

    if (h->state == READING_BODY)
        check_end(&h->check, CHECK_BROKEN,
                  "context deadline exceeded (Client.Timeout or context cancellation while reading body)");
    else
        check_end(&h->check, CHECK_BAD,
                  http_check_error(h, "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"));
}

struct check *check_http_start(struct checks *all, const struct check_question *q)
{
    struct http_check *h = NEW(struct http_check);
    struct err err = ERR_INIT;
    int port = 0;

    check_init(&h->check, all, http_check_free);
    loop_timer_init(&h->deadline, all->loop, "probe", http_check_on_deadline);
    loop_timer_init(&h->retry, all->loop, "probe", http_check_on_retry);
    h->arena = arena_new(SIZE_MAX); /* The pod's spec and the Location headers have limits. */
    h->listens_by_ms = clock_boot_ms() + q->listen_wait_ms;
    if (check_port(q, &q->http_get->port, &port, &err) == 0) {
        AUTO(free) char *authority = check_authority(q, q->http_get->host, port);
        (void)probe_request_init(&h->first, h->arena, q->http_get, authority, q->hook, &err);
    }
    if (err.code) {
        check_end_later(&h->check, CHECK_UNKNOWN, xstrdup(err.msg));
        return &h->check;
    }
    if (q->timeout_ms)
        loop_timer_start(&h->deadline, q->timeout_ms);
    h->request = h->first;
    http_check_send(h);
    return &h->check;
}
