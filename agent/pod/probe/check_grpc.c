/* SPDX-License-Identifier: Apache-2.0 */
/* check_grpc.c - the health service of gRPC (grpc.health.v1.Health/Check): one message there, one back. */
#include <errno.h>

#include "base/clock.h"
#include "base/grpc.h"
#include "base/mem.h"
#include "base/str.h"
#include "check_private.h"

#define RETRY_MS 1000 /* until a connection that failed is tried again */

#define HEALTH_REQUEST_FIELDS(F) F(1, value, const char *, service)
PROTOBUF_STRUCT(health_request, HEALTH_REQUEST_FIELDS);
PROTOBUF_TYPE(health_request, HEALTH_REQUEST_FIELDS);

#define HEALTH_RESPONSE_FIELDS(F) F(1, value, int32_t, status)
PROTOBUF_STRUCT(health_response, HEALTH_RESPONSE_FIELDS);
PROTOBUF_TYPE(health_response, HEALTH_RESPONSE_FIELDS);

struct grpc_check {
    struct check check; /* first */
    struct grpc_client_call call;
    struct loop_timer retry;
    char *service, *authority;
    int64_t timeout_ms, end_ms;
    bool fails_fast;
};

static void grpc_check_free(struct check *c)
{
    struct grpc_check *g = container_of(c, struct grpc_check, check);

    grpc_client_cancel(&g->call);
    loop_timer_stop(&g->retry);
    free(g->service);
    free(g->authority);
    free(g);
}

static void grpc_check_ask(struct grpc_check *g)
{
    int64_t left_ms = g->end_ms - clock_boot_ms();
    struct err err = ERR_INIT;
    const struct grpc_request request = {
        .authority = g->authority,
        .method = "/grpc.health.v1.Health/Check",
        .type = &health_request_message,
        .response_type = &health_response_message,
        .message = &(struct health_request){ .service = g->service },
        .timeout_ms = left_ms > 0 ? left_ms : 1,
    };

    if (grpc_client_start(&g->call, g->check.all->grpc, &request, &err) < 0)
        check_end_later(&g->check, check_failure(err.code),
                        xasprintf("error: failed to connect service at \"%s\": %s", g->authority, err.msg));
}

static void grpc_check_on_retry(struct loop_timer *t)
{
    grpc_check_ask(container_of(t, struct grpc_check, retry));
}

/* ---- the answer ---- */

/* NULL: the service is healthy. Caller owns. */
static char *grpc_check_judge(const struct grpc_check *g, const struct grpc_status *status,
                              const struct health_response *response)
{
    static const char *const names[] = { "UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN" };
    long long timeout_s = (long long)g->timeout_ms / 1000;

    if (status->error == -ETIMEDOUT)
        return xasprintf("timeout: health rpc did not complete within %llds", timeout_s);
    if (status->error)
        return xasprintf("timeout: failed to connect service \"%s\" within %llds: context deadline exceeded",
                         g->authority, timeout_s);
    if (status->code == GRPC_UNIMPLEMENTED)
        return xasprintf("error: this server does not implement the grpc health protocol (grpc.health.v1.Health): %s",
                         status->message);
    if (!response) {
        AUTO(free) char *text = grpc_status_text(status);
        return xasprintf("error: health rpc probe failed: %s", text);
    }
    const char *serving = names[(size_t)response->status < ARRAY_LEN(names) ? response->status : 0];
    return str_eq(serving, "SERVING") ? NULL : xasprintf("service unhealthy (responded with \"%s\")", serving);
}

/* A server that cannot be reached may be there in a second: it is tried again until the timeout. */
static void grpc_check_on_done(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct grpc_check *g = container_of(call, struct grpc_check, call);

    if (!g->fails_fast && status->error && status->error != -ETIMEDOUT && clock_boot_ms() + RETRY_MS < g->end_ms) {
        loop_timer_start(&g->retry, RETRY_MS);
        return;
    }
    AUTO(free) char *text = grpc_check_judge(g, status, response);
    check_end(&g->check, text ? check_failure(status->error) : CHECK_GOOD, str_or(text, "service healthy"));
}

struct check *check_grpc_start(struct checks *all, const struct check_question *q)
{
    struct grpc_check *g = NEW(struct grpc_check);

    check_init(&g->check, all, grpc_check_free);
    grpc_client_init(&g->call, NULL, grpc_check_on_done);
    loop_timer_init(&g->retry, all->loop, "grpc probe", grpc_check_on_retry);
    g->service = xstrdup(q->grpc->service);
    g->authority = check_authority(q, NULL, q->grpc->port);
    g->timeout_ms = q->timeout_ms;
    g->fails_fast = q->fails_fast;
    g->end_ms = clock_boot_ms() + q->timeout_ms;
    grpc_check_ask(g);
    return &g->check;
}
