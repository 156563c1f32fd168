/* SPDX-License-Identifier: Apache-2.0 */
/* http.c - sends a GET request, follows redirects, and turns the last response into a result as the kubelet does. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "check_result.h"
#include "job.h"
#include "transport.h"

#define REDIRECT_BODY_BYTES (2 * KIB) /* Go reads so much of a redirect before it follows it. */

enum { REDIRECTS_MAX = 10 };

struct http_job {
    struct job job;
    struct arena *arena;
    struct probe_request first, request, next;
    struct transport *transport;
    enum { AWAITING_HEAD, READING_REDIRECT, READING_BODY } state;
    int redirects;
    bool stream_retried;
    const char *tls_error; /* set while a hook is repeated without TLS */
};

static void http_job_free(struct job *job)
{
    struct http_job *h = container_of(job, struct http_job, job);

    transport_free(h->transport);
    arena_unref(h->arena);
    free(h);
}

static void http_job_reconnect(struct http_job *h)
{
    struct err err = ERR_INIT;
    const int port = probe_request_validate(&h->request, &err);

    h->transport = transport_free(h->transport);
    h->state = AWAITING_HEAD;
    if (port < 0)
        job_finish(&h->job, CHECK_BAD, probe_request_error(&h->request, err.msg));
    else
        job_connect(&h->job, port);
}

/* Handles an error that came before the response's headers. */
static void http_job_fail(struct http_job *h, const struct err *err)
{
    if (err->code == -EAGAIN && !h->stream_retried) {
        h->stream_retried = true;
        http_job_reconnect(h);
    } else if (err->code == TRANSPORT_NOT_TLS && h->first.hook && !h->tls_error) {
        /* Old kubelets ignored the scheme of a hook, and the kubelet still serves the pods that rely on that. */
        h->tls_error = probe_request_error(&h->request, err->msg);
        h->request = h->first;
        h->request.url.scheme = "http";
        h->request.without_authorization = true;
        h->redirects = 0;
        http_job_reconnect(h);
    } else {
        const char *text = h->tls_error ? h->tls_error : probe_request_error(&h->request, err->msg);

        job_finish(&h->job, check_failure(err->code), text);
    }
}

static void http_job_follow(struct http_job *h)
{
    h->request = h->next;
    h->redirects++;
    if (h->redirects < REDIRECTS_MAX)
        http_job_reconnect(h);
    else
        http_job_fail(h, &(struct err){ .code = -ELOOP, .msg = "stopped after 10 redirects" });
}

static void http_job_evaluate(struct http_job *h, const struct probe_response *r)
{
    AUTO(free) char *body = check_message(r->body.data, r->body.len);

    h->job.is_throttled = probe_response_is_throttled(r);
    if (h->tls_error)
        job_finish(&h->job, CHECK_WARNING,
                   arena_printf(h->arena,
                                "request to HTTPS lifecycle hook %s got HTTP response, retry with HTTP succeeded",
                                h->first.url.authority));
    else if (h->first.hook || r->status / 100 == 2)
        job_finish(&h->job, CHECK_GOOD, body);
    else if (r->status / 100 == 3)
        job_finish(&h->job, CHECK_WARNING,
                   arena_printf(h->arena, "Probe terminated redirects, Response body: %s", body));
    else
        job_finish(&h->job, CHECK_BAD, arena_printf(h->arena, "HTTP probe failed with statuscode: %d", r->status));
}

static void http_job_on_response(void *user, const struct probe_response *r, const struct err *err)
{
    struct http_job *h = user;

    if (!r->has_head) {
        http_job_fail(h, err);
        return;
    }
    if (h->state == AWAITING_HEAD) {
        struct err malformed = ERR_INIT;
        const int kind = probe_request_redirect(&h->request, r->status, r->location, &h->next, &malformed);
        if (kind < 0) {
            http_job_fail(h, &malformed);
            return;
        }
        h->state = kind == PROBE_RESPONSE_REDIRECT ? READING_REDIRECT : READING_BODY;
    }
    /* The body of a redirect or of a hook's response is only drained: a long one is skipped, and errors are ignored. */
    const bool redirect = h->state == READING_REDIRECT;
    const bool drained = redirect || h->first.hook;
    const size_t limit = redirect ? REDIRECT_BODY_BYTES : PROBE_BODY_BYTES;
    const bool done = r->complete || r->body.len >= limit || (drained && (err || r->length > (int64_t)limit));

    if (done && redirect)
        http_job_follow(h);
    else if (done)
        http_job_evaluate(h, r);
    else if (err)
        job_finish(&h->job, CHECK_BROKEN, err->msg);
}

static void http_job_on_connection(struct job *job, int fd, const struct err *dial_err)
{
    struct http_job *h = container_of(job, struct http_job, job);
    struct err err = ERR_INIT;

    if (dial_err) {
        http_job_fail(h, dial_err);
        return;
    }
    if (transport_start(job->loop, &h->request, fd, http_job_on_response, h, &h->transport, &err) < 0)
        http_job_fail(h, &err);
}

static void http_job_on_timeout(struct job *job)
{
    struct http_job *h = container_of(job, struct http_job, job);

    if (h->state == READING_BODY)
        job_finish(job, CHECK_BROKEN,
                   "context deadline exceeded (Client.Timeout or context cancellation while reading body)");
    else
        job_finish(job, CHECK_BAD, probe_request_error(&h->request, CHECK_HTTP_TIMEOUT));
}

int http_job_new(const struct prober_command *command, struct job **ret, struct err *err)
{
    static const struct job_ops ops = { http_job_on_connection, http_job_on_timeout, http_job_free };
    AUTO(free) struct k8s_http_header *headers = xcalloc(command->headers.len + 1, sizeof(*headers));
    const struct k8s_http_get_action action = {
        .scheme = command->scheme,
        .path = command->path,
        .http_headers = { headers, command->headers.len },
        .protocol = command->protocol,
    };
    struct http_job *h = NEW(struct http_job);

    for (size_t i = 0; i < command->headers.len; i++) {
        headers[i].name = command->headers.items[i].name;
        headers[i].value = command->headers.items[i].value;
    }
    h->job.ops = &ops;
    h->arena = arena_new(SIZE_MAX); /* The pod's spec and the Location headers have limits. */
    if (probe_request_init(&h->first, h->arena, &action, command->authority, command->hook, err) < 0) {
        http_job_free(&h->job);
        return err->code;
    }
    h->request = h->first;
    *ret = &h->job;
    return 0;
}
