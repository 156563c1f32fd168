/* SPDX-License-Identifier: Apache-2.0 */
#include "health.h"

#include "base/clock.h"
#include "base/httpd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/str.h"
#include "k8s/time.h"

/* These two checks have no Service. */
#define NODE_CHECK   "node"
#define STATUS_CHECK "status"

enum { NODE_HEALTH_PORT = 10256, STATUS_PORT = 10249, FIXED_CHECKS = 2, CONNECTIONS_MAX = 64, LISTEN_RETRY_MS = 5000 };
enum { LISTENS_PER_CALLBACK = 32 };

struct health_check {
    const struct proxy_health *health;
    char *service;
    uint16_t port; /* It is 0 if the balancer checks the node's port. */
    size_t endpoints;
    struct httpd *server;
    int64_t retry_boot_ms; /* It is 0 until the port has failed to open. */
    bool has_warned;       /* about kube-proxy's port for metrics */
};

static struct metric healthz_responses = METRIC_COUNTER("code");
static struct metric livez_responses = METRIC_COUNTER("code");

static const char *boolean(bool value)
{
    return value ? "true" : "false";
}

static void respond(struct httpd_request *r, bool healthy, const char *json)
{
    httpd_answer_header(r, "X-Content-Type-Options", "nosniff");
    httpd_answer(r, healthy ? 200 : 503, "application/json", json, strlen(json));
}

static void respond_and_count(struct httpd_request *r, bool healthy, const char *json, struct metric *responses)
{
    metric_count(responses, healthy ? "200" : "503");
    respond(r, healthy, json);
}

static void serve_node_check(void *user, struct httpd_request *r)
{
    const struct health_check *c = user;
    const struct proxy_health *h = c->health;
    char updated[K8S_TIME_TEXT_BYTES], now[K8S_TIME_TEXT_BYTES];
    AUTO(free)
    char *json = xasprintf("{\"lastUpdated\":\"%s\",\"currentTime\":\"%s\",\"nodeEligible\":%s,\"healthy\":%s}",
                           k8s_time_print(h->synced_wall_ns, 6, updated), k8s_time_print(clock_wall_ns(), 6, now),
                           boolean(!h->leaving), boolean(h->in_sync));

    if (str_eq(httpd_request_path(r), "/healthz"))
        respond_and_count(r, h->in_sync && !h->leaving, json, &healthz_responses);
    else if (str_eq(httpd_request_path(r), "/livez"))
        respond_and_count(r, h->in_sync, json, &livez_responses);
    else
        httpd_answer_text(r, 404, "404 page not found\n");
}

static void serve_proxy_metrics(const struct proxy_health *h, struct httpd_request *r)
{
    AUTO(buf_done) struct buf page = BUF_TEXT;

    h->write_metrics(h->user, &page);
    httpd_answer(r, 200, "text/plain; version=0.0.4; charset=utf-8", buf_str(&page), page.len);
}

static void serve_proxy_status(void *user, struct httpd_request *r)
{
    const struct health_check *c = user;

    if (str_eq(httpd_request_path(r), "/metrics"))
        serve_proxy_metrics(c->health, r);
    else if (str_eq(httpd_request_path(r), "/proxyMode"))
        httpd_answer_text(r, 200, "nftables");
    else if (str_eq(httpd_request_path(r), "/healthz"))
        httpd_answer_text(r, 200, "ok");
    else
        httpd_answer_text(r, 404, "404 page not found\n");
}

/* The names are DNS labels, and need no escaping. */
static void serve_service_check(void *user, struct httpd_request *r)
{
    const struct health_check *c = user;
    const size_t namespace_len = strcspn(c->service, "/");
    AUTO(free) char *weight = xasprintf("%zu", c->endpoints);
    AUTO(free)
    char *json = xasprintf("{\n\t\"service\": {\n\t\t\"namespace\": \"%.*s\",\n\t\t\"name\": \"%s\"\n\t},\n"
                           "\t\"localEndpoints\": %s,\n\t\"serviceProxyHealthy\": %s\n}",
                           (int)namespace_len, c->service, c->service + namespace_len + 1, weight,
                           boolean(c->health->in_sync));

    httpd_answer_header(r, "X-Load-Balancing-Endpoint-Weight", weight);
    respond(r, c->endpoints && c->health->in_sync, json);
}

static int health_check_listen(struct health_check *c, struct err *err)
{
    struct httpd_opts opts = { .serve = serve_service_check, .user = c };
    struct httpd_listen at = { .address = "::", .port = c->port, .connections_max = CONNECTIONS_MAX };

    if (str_eq(c->service, NODE_CHECK))
        opts.serve = serve_node_check;
    if (str_eq(c->service, STATUS_CHECK)) {
        opts.serve = serve_proxy_status;
        at.address = "127.0.0.1";
    }
    c->server = httpd_new(c->health->loop, &opts);
    if (httpd_listen(c->server, &at, err) == 0)
        return 0;
    c->server = httpd_free(c->server);
    return err->code;
}

/* Returns false if the port should be tried again. */
static bool health_check_open(struct health_check *c)
{
    struct err err = ERR_INIT;

    if (health_check_listen(c, &err) == 0)
        return true;
    if (str_eq(c->service, STATUS_CHECK) && !c->has_warned) {
        log_warn("proxy", "cannot serve metrics on kube-proxy's port; the kubelet API has them too",
                 "port=%d error=" LOG_Q, STATUS_PORT, LOG_QUOTE(err.msg));
        c->has_warned = true;
    }
    if (str_eq(c->service, STATUS_CHECK) || map_len(&c->health->checks) == FIXED_CHECKS)
        return true; /* No load balancer needs the port. */
    if (!c->retry_boot_ms)
        log_warn("proxy", "cannot serve the health checks of load balancers, retrying",
                 "service=" LOG_Q " error=" LOG_Q, LOG_QUOTE(c->service), LOG_QUOTE(err.msg));
    c->retry_boot_ms = clock_boot_ms() + LISTEN_RETRY_MS;
    return false;
}

/* Ports are opened after all updates of one pass, because a port can move from one Service to another. */
static void health_on_listen(struct loop_timer *t)
{
    struct proxy_health *h = container_of(t, struct proxy_health, listen);
    const int64_t now_ms = clock_boot_ms();
    struct health_check *c;
    size_t attempts = 0;

    if (h->is_private)
        return;
    map_each(c, &h->checks) {
        if (!c->port || c->server)
            continue;
        if (now_ms < c->retry_boot_ms) {
            loop_timer_start(t, LISTEN_RETRY_MS);
            continue;
        }
        if (attempts == LISTENS_PER_CALLBACK) {
            loop_timer_start(t, 0);
            return;
        }
        attempts++;
        if (!health_check_open(c))
            loop_timer_start(t, LISTEN_RETRY_MS);
    }
}

static void health_check_free(struct health_check *c)
{
    if (!c)
        return;
    httpd_free(c->server);
    free(c->service);
    free(c);
}

static struct health_check *health_get_check(struct proxy_health *h, const char *service, uint16_t port)
{
    struct health_check *c = map_get(&h->checks, service);

    if (c && c->port == port)
        return c;
    c = NEW(struct health_check);
    *c = (struct health_check){ .health = h, .service = xstrdup(service), .port = port };
    health_check_free(map_put(&h->checks, service, c));
    if (h->in_sync)
        loop_timer_start(&h->listen, 0);
    return c;
}

void proxy_health_update(struct proxy_health *h, const char *service, const struct proxy_plan *plan)
{
    if (plan->load_balancer)
        health_get_check(h, service, plan->health_port)->endpoints = plan->healthy_local;
    else
        health_check_free(map_remove(&h->checks, service));
}

bool proxy_health_set_in_sync(struct proxy_health *h, bool in_sync)
{
    const bool begins = in_sync && !h->in_sync;

    h->in_sync = in_sync;
    if (in_sync)
        h->synced_wall_ns = clock_wall_ns();
    if (begins)
        loop_timer_start(&h->listen, 0);
    return begins;
}

void proxy_health_init(struct proxy_health *h, struct loop *loop)
{
    *h = (struct proxy_health){ .loop = loop };
    loop_timer_init(&h->listen, loop, "health check ports", health_on_listen);
    (void)health_get_check(h, NODE_CHECK, NODE_HEALTH_PORT);
    (void)health_get_check(h, STATUS_CHECK, STATUS_PORT);
}

void proxy_health_write_metrics(struct buf *out)
{
    metric_write(&healthz_responses, "kubeproxy_proxy_healthz_total", "Responses of /healthz on port 10256.", out);
    metric_write(&livez_responses, "kubeproxy_proxy_livez_total", "Responses of /livez on port 10256.", out);
}
