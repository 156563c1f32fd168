/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_grpc.c - gRPC checks: connects, and leaves the call to a prober.
 *
 * Kubelets before 1.38 retry a failed connection until the timeout, and programs may rely on that. A check with TLS is
 * newer, so it fails at once and names the cause, as in 1.38.
 */
#include "base/clock.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"
#include "check_private.h"
#include "prober_call.h"

#define RETRY_MS 1000 /* until a connection that failed is tried again */

struct grpc_check {
    struct check check; /* first */
    struct dial dial;
    struct prober_call call;
    struct loop_timer deadline, retry; /* while there is no connection */
    char *service, *address, *authority;
    int port;
    long long timeout_s;
    int64_t end_ms;
    int64_t response_wait_ms;
    bool fails_fast;
    bool uses_tls;
};

static void grpc_check_free(struct check *c)
{
    struct grpc_check *g = container_of(c, struct grpc_check, check);

    dial_stop(&g->dial);
    prober_call_stop(&g->call);
    loop_timer_stop(&g->deadline);
    loop_timer_stop(&g->retry);
    free(g->service);
    free(g->address);
    free(g->authority);
    free(g);
}

static void grpc_check_end_unconnected(struct grpc_check *g, enum check_answer answer, const char *cause)
{
    AUTO(free) char *text = NULL;

    if (g->uses_tls)
        text = xasprintf("error: failed to connect service at \"%s\": %s", g->authority, cause);
    else
        text = xasprintf("timeout: failed to connect service \"%s\" within %llds: context deadline exceeded",
                         g->authority, g->timeout_s);
    check_end(&g->check, answer, text);
}

/* A server that cannot be reached may be there in a second: it is tried again until the timeout. */
static void grpc_check_retry_or_end(struct grpc_check *g, enum check_answer answer, const char *cause)
{
    if (!g->fails_fast && clock_boot_ms() + RETRY_MS < g->end_ms)
        loop_timer_start(&g->retry, RETRY_MS);
    else
        grpc_check_end_unconnected(g, answer, cause);
}

static void grpc_check_on_result(struct prober_call *call, enum check_answer answer, const char *text)
{
    struct grpc_check *g = container_of(call, struct grpc_check, call);

    if (answer == CHECK_BROKEN)
        grpc_check_retry_or_end(g, CHECK_BAD, text);
    else
        check_end(&g->check, answer, text);
}

static void grpc_check_on_connected(struct dial *d, int fd, const struct err *dial_err)
{
    struct grpc_check *g = container_of(d, struct grpc_check, dial);
    struct err err = ERR_INIT;
    struct prober_command command = {
        .type = PROBER_GRPC,
        .timeout_ms = g->response_wait_ms ? g->response_wait_ms : max_i64(g->end_ms - clock_boot_ms(), 1),
        .authority = g->authority,
        .scheme = g->uses_tls ? "https" : "http",
        .service = g->service,
        .timeout_s = g->timeout_s,
    };

    loop_timer_stop(&g->deadline);
    if (dial_err) {
        grpc_check_retry_or_end(g, check_failure(dial_err->code), dial_err->msg);
        return;
    }
    if (prober_call_start(&g->call, &command, fd, &err) < 0)
        check_end(&g->check, CHECK_SHORTAGE, err.msg);
}

static void grpc_check_connect(struct grpc_check *g)
{
    loop_timer_start(&g->deadline, g->end_ms - clock_boot_ms());
    g->dial.ttl = g->call.target.ttl;
    dial_start(&g->dial, g->check.all->loop, g->address, g->port, grpc_check_on_connected);
}

static void grpc_check_on_retry(struct loop_timer *t)
{
    grpc_check_connect(container_of(t, struct grpc_check, retry));
}

static void grpc_check_on_deadline(struct loop_timer *t)
{
    grpc_check_end_unconnected(container_of(t, struct grpc_check, deadline), CHECK_BAD, "context deadline exceeded");
}

struct check *check_grpc_start(struct checks *all, const struct check_question *q)
{
    struct grpc_check *g = NEW(struct grpc_check);

    check_init(&g->check, all, grpc_check_free);
    loop_timer_init(&g->deadline, all->loop, "grpc probe", grpc_check_on_deadline);
    loop_timer_init(&g->retry, all->loop, "grpc probe", grpc_check_on_retry);
    g->service = xstrdup(q->grpc->service);
    g->address = xstrdup(str_or(q->address, ""));
    g->authority = check_authority(q, NULL, q->grpc->port);
    g->port = q->grpc->port;
    g->timeout_s = q->timeout_ms / 1000;
    g->uses_tls = str_eq(q->grpc->mode, "TLS");
    g->fails_fast = q->fails_fast || g->uses_tls;
    g->response_wait_ms = q->response_wait_ms;

    const struct prober_target target = {
        .owner = q->owner,
        .host = g->address,
        .ttl = all->probe_ttl,
        .trace = q->trace,
    };
    prober_call_init(&g->call, all->probers, &target, grpc_check_on_result);
    g->end_ms = clock_boot_ms() + q->timeout_ms;
    grpc_check_connect(g);
    return &g->check;
}
