/* SPDX-License-Identifier: Apache-2.0 */
/*
 * serve.c - beside a kube-scheduler, on loopback: POST /prioritize, /readyz, /metrics. For the API server, with TLS:
 * POST /gate.
 *
 * Nothing here can hold up a pod for longer than the scheduler's own timeout, and nothing can refuse a node. Until
 * nodes and pods are known the answer is [], no opinion; without the API server it rests on the last known state.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/httpd.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "labeller.h"
#include "service.h"

enum { FOR_SCHEDULER, FOR_OBSERVERS, FOR_API_SERVER }; /* listeners */

struct service {
    struct cluster_view view;
    struct httpd *httpd;
    struct loop_signal terminate;
    struct webhook webhook;
    struct planner planner;
    struct labeller labeller;
    struct prioritize_stats stats;
    int64_t busy_ns;
};

static void service_prioritize(struct service *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf answer = BUF_INIT(LIMIT_JSON_BYTES);
    const struct buf *body = httpd_request_body(r);
    struct err err = ERR_INIT;
    int64_t began_ns = clock_boot_ns();
    if (!cluster_view_listed(&s->view)) {
        httpd_answer(r, 200, "application/json", "[]", 2);
        return;
    }
    if (prioritize(&s->view.world, buf_str(body), body->len, clock_boot_ms(), &answer, &s->stats, &err) < 0)
        httpd_answer_text(r, 400, "%s\n", err.msg);
    else
        httpd_answer(r, 200, "application/json", answer.data, answer.len);
    s->busy_ns += clock_boot_ns() - began_ns;
}

/* Without news from the cluster no pod gets a gate: this service could not remove it. */
static void service_gate(struct service *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf answer = BUF_INIT(LIMIT_JSON_BYTES);
    const struct buf *body = httpd_request_body(r);
    struct err err = ERR_INIT;
    if (gate_review(buf_str(body), body->len, !cluster_view_listed(&s->view) || s->view.trouble_since_ms, &answer,
                    &err) < 0)
        httpd_answer_text(r, 400, "%s\n", err.msg);
    else
        httpd_answer(r, 200, "application/json", answer.data, answer.len);
}

static void service_readyz(struct service *s, struct httpd_request *r)
{
    bool ready = cluster_view_listed(&s->view);
    httpd_answer_text(r, ready ? 200 : 503, ready ? "ok\n" : "nodes and pods are not known yet\n");
}

static void metric(struct buf *out, const char *name, const char *type, const char *help, double value)
{
    buf_printf(out, "# HELP oarsman_hooks_%s %s\n# TYPE oarsman_hooks_%s %s\noarsman_hooks_%s %.9g\n", name, help, name,
               type, name, value);
}

static void service_metrics(struct service *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;
    int64_t since = s->view.trouble_since_ms;
    metric(&out, "calls_total", "counter", "requests from the scheduler", (double)s->stats.calls);
    metric(&out, "busy_seconds_total", "counter", "time spent on scheduler requests", (double)s->busy_ns / 1e9);
    metric(&out, "nodes_total", "counter", "candidate nodes in scheduler requests", (double)s->stats.nodes);
    metric(&out, "blind_seconds", "gauge", "seconds since the API server watches began to fail",
           since ? (double)(clock_boot_ms() - since) / 1000 : 0);
    buf_puts(&out, "# HELP oarsman_hooks_opinions_total nodes that a hook scored or abstained on\n"
                   "# TYPE oarsman_hooks_opinions_total counter\n");
    for (unsigned h = 0; h < HOOK_NR; h++) {
        metric_series(&out, "oarsman_hooks_opinions_total", "hook", hook_names[h], "has", "yes");
        buf_printf(&out, " %llu\n", (unsigned long long)s->stats.opinions[h]);
        metric_series(&out, "oarsman_hooks_opinions_total", "hook", hook_names[h], "has", "no");
        buf_printf(&out, " %llu\n", (unsigned long long)s->stats.abstentions[h]);
    }
    httpd_answer(r, 200, "text/plain; version=0.0.4", out.data, out.len);
}

static const struct service_route {
    unsigned from, to; /* listeners */
    const char *method, *path;
    void (*serve)(struct service *s, struct httpd_request *r);
} service_routes[] = {
    { FOR_SCHEDULER, FOR_SCHEDULER, "POST", "/prioritize", service_prioritize },
    { FOR_SCHEDULER, FOR_OBSERVERS, "GET", "/readyz", service_readyz },
    { FOR_SCHEDULER, FOR_OBSERVERS, "GET", "/metrics", service_metrics },
    { FOR_API_SERVER, FOR_API_SERVER, "POST", "/gate", service_gate },
};

static void service_serve(void *user, struct httpd_request *r)
{
    unsigned at = httpd_request_listener(r);
    for (const struct service_route *s = service_routes; s < service_routes + ARRAY_LEN(service_routes); s++)
        if (at >= s->from && at <= s->to && str_eq(httpd_request_path(r), s->path) &&
            str_eq(httpd_request_method(r), s->method)) {
            httpd_request_vouch(r);
            s->serve(user, r);
            return;
        }
    httpd_answer_text(r, 404,
                      "endpoints: POST /prioritize, GET /readyz, GET /metrics, and POST /gate for the API server\n");
}

static void service_stop(struct loop_signal *signal, int signum)
{
    (void)signum;
    loop_stop(container_of(signal, struct service, terminate)->view.loop);
}

static int service_listen(struct service *s, unsigned id, const char *address, struct err *err)
{
    const char *colon = strrchr(address, ':');
    int64_t port = 0;
    if (!colon || str_to_i64(colon + 1, 0, UINT16_MAX, &port) < 0)
        return err_set(err, -EINVAL, "%s: expected ADDRESS:PORT", address);
    AUTO(free) char *host = xstrndup(address, (size_t)(colon - address));
    struct httpd_listen listen = {
        .id = id, .address = host, .port = (uint16_t)port, .connections_max = LIMIT_HOOKS_CONNECTIONS
    };
    if (id == FOR_API_SERVER) {
        webhook_start(&s->webhook, s->view.client, s->httpd, &listen);
        return 0;
    }
    int r = httpd_listen(s->httpd, &listen, err);
    if (r == 0)
        log_info("hooks", "listening", "address=%s port=%u", host, httpd_port(s->httpd, id));
    return r;
}

/* ---- events of the cluster ---- */

static void service_on_node(struct cluster_view *view, const struct hook_node *now)
{
    labeller_on_node(&container_of(view, struct service, view)->labeller, now);
}

static void service_on_pod(struct cluster_view *view, const struct hook_pod *now)
{
    planner_on_pod(&container_of(view, struct service, view)->planner, now);
}

static void service_on_plan(struct planner *p, const struct err *err)
{
    (void)p;
    if (err)
        log_warn("hooks", "cannot plan pods, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
}

static void service_on_listed(struct cluster_view *s)
{
    log_info("hooks", "ready", "nodes=%zu pods=%zu", k8s_watch_len(&s->nodes), k8s_watch_len(&s->pods));
    if (s->on_pod)
        planner_run(&container_of(s, struct service, view)->planner); /* pods that another service has left waiting */
}

static void service_on_trouble(struct cluster_view *s, const char *kind, const struct err *err)
{
    (void)s;
    log_warn("hooks", "cannot watch the cluster, using the last known objects", "kind=%s error=" LOG_Q, kind,
             LOG_QUOTE(err->msg));
}

static int service_start(struct service *s, const struct options *o, struct err *err)
{
    int r = service_listen(s, FOR_SCHEDULER, str_or(o->listen, "127.0.0.1:9920"), err);
    if (r == 0 && o->observe)
        r = service_listen(s, FOR_OBSERVERS, o->observe, err);
    if (r == 0 && o->gate)
        r = service_listen(s, FOR_API_SERVER, o->gate, err);
    if (r == 0)
        r = loop_signal_start(&s->terminate, s->view.loop, SIGTERM, service_stop);
    s->view.on_listed = service_on_listed;
    s->view.on_trouble = service_on_trouble;
    s->view.on_node = o->label_runtimes ? service_on_node : NULL;
    s->view.on_pod = o->gate ? service_on_pod : NULL;
    return r;
}

int service_run(const struct options *o, struct err *err)
{
    struct service s = { .httpd = NULL };
    const struct httpd_opts opts = { .serve = service_serve, .user = &s, .body_max_bytes = LIMIT_HOOKS_BODY_BYTES };
    int r = cluster_view_open(&s.view, o->kubeconfig, o->config, err);
    if (r == 0) {
        s.httpd = httpd_new(s.view.loop, &opts);
        labeller_init(&s.labeller, s.view.client);
        planner_init(&s.planner, &s.view);
        s.planner.on_idle = service_on_plan;
        r = service_start(&s, o, err);
        if (r == 0)
            loop_run(s.view.loop);
        webhook_stop(&s.webhook);
        planner_stop(&s.planner);
        loop_signal_stop(&s.terminate);
        labeller_done(&s.labeller);
    }
    httpd_free(s.httpd);
    cluster_view_done(&s.view);
    return r;
}
