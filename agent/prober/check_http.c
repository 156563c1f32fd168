/* SPDX-License-Identifier: Apache-2.0 */
/* check_http.c - HTTP GET checks: validates the request, connects, and leaves the rest to a prober. */
#include <errno.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"
#include "check_private.h"
#include "prober_call.h"
#include "request.h"

enum { REFUSED_RETRY_MS = 20 };

struct http_check {
    struct check check; /* first */
    struct arena *arena;
    struct probe_request request;
    struct prober_command command;
    int port;
    struct dial dial;
    struct prober_call call;
    struct loop_timer deadline, retry; /* until there is a connection */
    int64_t end_ms;                    /* 0: none */
    int64_t listens_by_ms;
    int64_t response_wait_ms;
};

static void http_check_free(struct check *c)
{
    struct http_check *h = container_of(c, struct http_check, check);

    dial_stop(&h->dial);
    prober_call_stop(&h->call);
    loop_timer_stop(&h->deadline);
    loop_timer_stop(&h->retry);
    arena_unref(h->arena);
    free(h);
}

static void http_check_on_result(struct prober_call *call, enum check_answer answer, const char *text)
{
    check_end(&container_of(call, struct http_check, call)->check, answer, text);
}

static void http_check_hand_over(struct http_check *h, int fd)
{
    struct err err = ERR_INIT;

    loop_timer_stop(&h->deadline);
    if (h->response_wait_ms)
        h->command.timeout_ms = h->response_wait_ms;
    else if (h->end_ms)
        h->command.timeout_ms = max_i64(h->end_ms - clock_boot_ms(), 1);
    if (prober_call_start(&h->call, &h->command, fd, &err) < 0)
        check_end(&h->check, CHECK_SHORTAGE, err.msg);
}

static void http_check_on_connected(struct dial *d, int fd, const struct err *err)
{
    struct http_check *h = container_of(d, struct http_check, dial);

    if (!err)
        http_check_hand_over(h, fd);
    else if (err->code == -ECONNREFUSED && clock_boot_ms() < h->listens_by_ms)
        loop_timer_start(&h->retry, REFUSED_RETRY_MS);
    else
        check_end(&h->check, check_failure(err->code), probe_request_error(&h->request, err->msg));
}

static void http_check_connect(struct http_check *h)
{
    h->dial.ttl = h->call.target.ttl;
    h->dial.keeps_alive = h->call.target.keeps_alive;
    dial_start(&h->dial, h->check.all->loop, h->request.url.host, h->port, http_check_on_connected);
}

static void http_check_on_retry(struct loop_timer *t)
{
    http_check_connect(container_of(t, struct http_check, retry));
}

static void http_check_on_deadline(struct loop_timer *t)
{
    struct http_check *h = container_of(t, struct http_check, deadline);

    check_end(&h->check, CHECK_BAD, probe_request_error(&h->request, CHECK_HTTP_TIMEOUT));
}

static int http_check_prepare(struct http_check *h, const struct check_question *q, struct err *err)
{
    int port = 0;

    if (check_port(q, &q->http_get->port, &port, err) < 0)
        return err->code;
    AUTO(free) char *authority = check_authority(q, q->http_get->host, port);
    if (probe_request_init(&h->request, h->arena, q->http_get, authority, q->hook, err) < 0)
        return err->code;

    struct prober_header *headers = arena_alloc(h->arena, (h->request.headers_len + 1) * sizeof(*headers));
    for (size_t i = 0; i < h->request.headers_len; i++) {
        headers[i].name = h->request.headers[i].name;
        headers[i].value = h->request.headers[i].value;
    }
    h->command = (struct prober_command){
        .type = PROBER_HTTP,
        .authority = arena_strdup(h->arena, authority),
        .hook = q->hook,
        .scheme = h->request.url.scheme,
        .path = arena_strdup(h->arena, q->http_get->path),
        .headers = { headers, h->request.headers_len },
        .protocol = arena_strdup(h->arena, q->http_get->protocol),
    };
    return 0;
}

struct check *check_http_start(struct checks *all, const struct check_question *q)
{
    struct http_check *h = NEW(struct http_check);
    struct err err = ERR_INIT;

    check_init(&h->check, all, http_check_free);
    loop_timer_init(&h->deadline, all->loop, "probe", http_check_on_deadline);
    loop_timer_init(&h->retry, all->loop, "probe", http_check_on_retry);
    h->arena = arena_new(SIZE_MAX); /* The pod's spec has a limit. */
    if (http_check_prepare(h, q, &err) < 0) {
        check_end_later(&h->check, CHECK_UNKNOWN, xstrdup(err.msg));
        return &h->check;
    }
    h->port = probe_request_validate(&h->request, &err);
    if (h->port < 0) {
        check_end_later(&h->check, CHECK_BAD, xstrdup(probe_request_error(&h->request, err.msg)));
        return &h->check;
    }

    const struct prober_target target = {
        .owner = q->owner,
        .host = h->request.url.host,
        .names_host = !str_empty(q->http_get->host),
        .ttl = q->hook ? 0 : all->probe_ttl,
        .keeps_alive = q->hook, /* A hook has no timeout. */
        .trace = q->trace,
    };
    prober_call_init(&h->call, all->probers, &target, http_check_on_result);
    h->listens_by_ms = clock_boot_ms() + q->listen_wait_ms;
    h->response_wait_ms = q->response_wait_ms;
    if (q->timeout_ms) {
        h->end_ms = clock_boot_ms() + q->timeout_ms;
        loop_timer_start(&h->deadline, q->timeout_ms);
    }
    http_check_connect(h);
    return &h->check;
}
