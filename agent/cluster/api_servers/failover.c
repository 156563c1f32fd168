/* SPDX-License-Identifier: Apache-2.0 */
/*
 * failover.c - chooses the API server. Nothing runs while requests succeed.
 *
 * A failed request starts a check, which asks the current server for /readyz. If that fails or is slow, all others are
 * asked at once, and the first ready one wins. So silent servers delay a failover by HEAD_START_MS, however many there
 * are, and a server with a wrong certificate is never chosen.
 */
#include "k8s/failover.h"

#include "api_servers_private.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"
#include "k8s/backoff.h"
#include "k8s/client.h"

enum { HEAD_START_MS = 2000, PROBE_TIMEOUT_MS = 8000, CALM_MS = 30000 };

struct readiness_probe {
    struct list node;
    struct failover *owner;
    struct host_port server;
    struct http_call call;
};

struct failover {
    struct api_servers *servers;
    struct http_pool *pool; /* NULL before the first check */
    struct list probes;
    struct loop_timer ask_current, ask_others;
    struct backoff pause; /* between checks */
    int64_t not_before_ms;
    struct host_port choice; /* the best server of this check so far; port 0: none */
};

static void readiness_probe_free(struct readiness_probe *p)
{
    http_call_cancel(&p->call);
    list_remove(&p->node);
    free(p);
}

static bool failover_is_checking(const struct failover *f)
{
    return loop_timer_running(&f->ask_current) || loop_timer_running(&f->ask_others) || !list_empty(&f->probes);
}

void failover_check_soon(void *failover)
{
    struct failover *f = failover;
    const struct api_servers *s = f->servers;
    const int64_t delay_ms = f->not_before_ms - clock_boot_ms();

    if (failover_is_checking(f) || (s->list.len == 1 && server_list_index(&s->list, &s->current) == 0))
        return;
    if (delay_ms < -CALM_MS)
        backoff_reset(&f->pause);
    loop_timer_start(&f->ask_current, delay_ms);
}

static void failover_end_check(struct failover *f)
{
    loop_timer_stop(&f->ask_others);
    list_destroy(&f->probes, struct readiness_probe, node, readiness_probe_free);
}

static void failover_on_response(struct http_call *call, const struct err *err)
{
    struct readiness_probe *p = container_of(call, struct readiness_probe, call);
    struct failover *f = p->owner;
    const struct host_port server = p->server;
    const int status = err->code ? 0 : http_call_status(call);

    readiness_probe_free(p);
    if (status != 200 && log_is_news(clock_boot_ms(), "readyz %s %u", server.host, server.port))
        log_warn(MOD, "an API server is not ready", "server=%s:%u status=%d error=" LOG_Q, server.host, server.port,
                 status, LOG_QUOTE(err->msg));
    /* A server that rejects us may be starting, but is better than none: a cluster may forbid /readyz, and an expired
     * token is renewed only when a request is rejected. */
    const bool rejects_us = status == 401 || status == 403;
    if (status == 200 || (rejects_us && !f->choice.port))
        f->choice = server;
    if (status == 200)
        failover_end_check(f);
    else if (loop_timer_running(&f->ask_others))
        loop_timer_start(&f->ask_others, 0);
    if (failover_is_checking(f))
        return;
    if (!f->choice.port)
        failover_check_soon(f);
    else if (!host_port_equal(&f->choice, &f->servers->current))
        api_servers_switch(f->servers, &f->choice);
}

static void failover_ask(struct failover *f, const struct host_port *server)
{
    const struct k8s_access *access = k8s_client_access(f->servers->clients[0]);
    AUTO(free) char *base = api_servers_url_of(f->servers, server);
    AUTO(free) char *url = xasprintf("%s/readyz", base);

    if (!access)
        return;
    if (!f->pool)
        f->pool =
            http_pool_new(f->servers->loop,
                          &(struct http_pool_opts){
                              .name = "api-readyz", .proxy = access->proxy, .http1_only = true, .single_use = true });
    const struct http_request request = { .method = "GET",
                                          .url = url,
                                          .authorization = access->authorization,
                                          .tls = access->tls,
                                          .total_timeout_ms = PROBE_TIMEOUT_MS };
    struct readiness_probe *p = NEW(struct readiness_probe);
    *p = (struct readiness_probe){ .owner = f, .server = *server };
    list_push_back(&f->probes, &p->node);
    http_call_init(&p->call, NULL, NULL, failover_on_response);
    if (http_call_start(&p->call, f->pool, &request, NULL) < 0)
        readiness_probe_free(p);
}

static void failover_ask_current(struct loop_timer *timer)
{
    struct failover *f = container_of(timer, struct failover, ask_current);

    f->not_before_ms = clock_boot_ms() + backoff_next_ms(&f->pause, backoff_chance(MOD));
    f->choice.port = 0;
    failover_ask(f, &f->servers->current);
    loop_timer_start(&f->ask_others, HEAD_START_MS);
}

/* The order is random, so that the nodes of a failed server do not all move to the same one. */
static void failover_ask_others(struct loop_timer *timer)
{
    struct failover *f = container_of(timer, struct failover, ask_others);
    const struct server_list *list = &f->servers->list;
    const size_t start = (size_t)(backoff_chance(MOD) % list->len);

    for (size_t i = 0; i < list->len; i++) {
        const struct host_port *server = &list->items[(start + i) % list->len].at;

        if (!host_port_equal(server, &f->servers->current))
            failover_ask(f, server);
    }
}

struct failover *failover_new(struct api_servers *s)
{
    struct failover *f = NEW(struct failover);

    *f = (struct failover){ .servers = s, .pause = { .first_ms = 1000, .max_ms = 8000, .jitter_percent = 50 } };
    list_init(&f->probes);
    loop_timer_init(&f->ask_current, s->loop, "failover", failover_ask_current);
    loop_timer_init(&f->ask_others, s->loop, "failover", failover_ask_others);
    failover_check_soon(f);
    return f;
}

void failover_free(struct failover *f)
{
    if (!f)
        return;
    loop_timer_stop(&f->ask_current);
    failover_end_check(f);
    http_pool_free(f->pool);
    free(f);
}
