/* SPDX-License-Identifier: Apache-2.0 */
/*
 * routes.c - the table of endpoints, and the small ones.
 * Spec: the kubelet's fine-grained authorization: each subresource is tried in turn.
 */
#include "server_private.h"

#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/str.h"

static void answer_pods(struct server *s, struct httpd_request *r, bool running)
{
    httpd_answer_body(r, "application/json", s->deps.pods.list(s->deps.pods.user, running));
}

static void serve_pods(struct server *s, struct httpd_request *r)
{
    answer_pods(s, r, false);
}

static void serve_running_pods(struct server *s, struct httpd_request *r)
{
    answer_pods(s, r, true);
}

void put_process_start(const struct server *s, struct buf *out)
{
    buf_printf(out,
               "# HELP process_start_time_seconds When the agent started.\n# TYPE process_start_time_seconds gauge\n"
               "process_start_time_seconds %.3f\n",
               (double)s->started_wall_ns / NS_PER_S);
}

static void serve_probes(struct server *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    put_process_start(s, &out);
    if (s->deps.pods.probes)
        s->deps.pods.probes(s->deps.pods.user, &out);
    httpd_answer(r, 200, METRICS_TYPE, buf_str(&out), out.len);
}

/* What a kubelet's runtime says when it cannot, after the same checks. */
static void serve_checkpoint(struct server *s, struct httpd_request *r)
{
    AUTO(strv_free) char **names = route_split_path(r);
    struct server_container c = { .namespace_ = NULL };
    AUTO(free) char *path = NULL;
    AUTO(free) char *id = NULL;
    uint64_t subject = 0;
    struct err err = ERR_INIT;

    if (strv_len(names) != 5) {
        httpd_answer_text(r, 404, "404: Page Not Found\n");
        return;
    }
    c.namespace_ = names[2];
    c.pod = names[3];
    c.container = names[4];
    if (s->deps.pods.find_log(s->deps.pods.user, &c, false, &path, &id, &subject, &err) == SERVER_NOT_FOUND)
        httpd_answer_text(r, 404,
                          str_has_prefix(err.msg, "container") ? "container %s does not exist" : "pod does not exist",
                          c.container);
    else
        httpd_answer_text(r, 500, "checkpointing of %s/%s/%s failed (containers cannot be checkpointed by this node)",
                          c.namespace_, c.pod, c.container);
}

/* A kubelet's words where an administrator has turned them off: they are about its Go runtime. */
static void serve_profiling(struct server *s, struct httpd_request *r)
{
    (void)s;
    httpd_answer_text(r, 405, "profiling endpoint is disabled.\n");
}

static void serve_debug_flags(struct server *s, struct httpd_request *r)
{
    (void)s;
    httpd_answer_text(r, 405, "flags endpoint is disabled.\n");
}

static void serve_waits(struct server *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_SERVER_PODS_BYTES);

    if (s->deps.pods.waits)
        s->deps.pods.waits(s->deps.pods.user, &out);
    httpd_answer(r, 200, "text/plain", buf_str(&out), out.len);
}

static void serve_timeline(struct server *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_SERVER_PODS_BYTES);
    const char *uid = httpd_request_path(r) + strlen("/timeline/");

    if (s->deps.pods.timeline && s->deps.pods.timeline(s->deps.pods.user, uid, &out))
        httpd_answer(r, 200, "text/plain", buf_str(&out), out.len);
    else
        httpd_answer_text(r, 404, "there is no pod with this UID\n");
}

static void serve_sleeps(struct server *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_SERVER_PODS_BYTES);

    if (s->deps.pods.sleeps)
        s->deps.pods.sleeps(s->deps.pods.user, &out);
    httpd_answer(r, 200, "text/plain", buf_str(&out), out.len);
}

static void serve_node(struct server *s, struct httpd_request *r)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);

    if (!s->deps.node)
        httpd_answer_text(r, 404, "this node is not part of a cluster\n");
    else if (!s->deps.node(s->deps.user, &out))
        httpd_answer_text(r, 503,
                          "the Node object is not available yet: the API server is unreachable or rejects this node\n");
    else
        httpd_answer(r, 200, "application/json", buf_str(&out), out.len);
}

static const struct server_route server_routes[] = {
    /* The longer path comes first, so that "/healthz/" is an unknown check, as on a kubelet. */
    { "GET", "/healthz/", ON_TLS | ON_PLAIN | ON_LOCAL, "healthz|proxy", NULL, serve_health_check },
    { "GET", "/healthz", ON_TLS | ON_PLAIN | ON_LOCAL, "healthz|proxy", NULL, serve_healthz },
    { "GET", "/pods", ON_TLS | ON_LOCAL, "pods|proxy", NULL, serve_pods },
    { "GET", "/runningpods", ON_TLS_IF_DEBUGGING | ON_LOCAL, "pods|proxy", NULL, serve_running_pods },
    { "GET", "/runningpods/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "pods|proxy", NULL, serve_running_pods },
    { "GET", "/waits", ON_LOCAL, NULL, NULL, serve_waits },
    { "GET", "/timeline/", ON_LOCAL, NULL, NULL, serve_timeline },
    { "GET", "/sleeps", ON_LOCAL, NULL, NULL, serve_sleeps },
    { "GET", "/node", ON_LOCAL, NULL, NULL, serve_node },
    { "GET", "/metrics", ON_TLS | ON_LOCAL, "metrics", NULL, serve_metrics },
    { "GET", "/metrics/slis", ON_TLS | ON_LOCAL, "metrics", NULL, serve_slis },
    { "GET", "/metrics/probes", ON_TLS | ON_LOCAL, "metrics", NULL, serve_probes },
    { "GET", "/metrics/resource", ON_TLS | ON_LOCAL, "metrics", NULL, serve_usage_resource },
    { "GET", "/metrics/cadvisor", ON_TLS | ON_LOCAL, "metrics", NULL, serve_usage_cadvisor },
    { "GET", "/stats/summary", ON_TLS | ON_LOCAL, "stats", NULL, serve_summary },
    { "POST", "/stats/summary", ON_TLS | ON_LOCAL, "stats", NULL, serve_summary },
    { "GET", "/logs", ON_TLS_IF_DEBUGGING | ON_LOCAL, "log", NULL, serve_system_logs },
    { "GET", "/logs/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "log", NULL, serve_system_logs },
    { "POST", "/checkpoint/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "checkpoint", NULL, serve_checkpoint },
    { "GET", "/debug/pprof/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", NULL, serve_profiling },
    { "PUT", "/debug/flags/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", NULL, serve_debug_flags },
    { "GET", "/containerLogs/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", NULL, serve_container_logs },
    /* A WebSocket is a GET, and yet it runs commands: the right to "get" is not enough here. */
    { "GET", "/exec/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_exec },
    { "POST", "/exec/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_exec },
    { "GET", "/attach/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_attach },
    { "POST", "/attach/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_attach },
    { "GET", "/portForward/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_port_forward },
    { "POST", "/portForward/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_port_forward },
    { "POST", "/run/", ON_TLS_IF_DEBUGGING | ON_LOCAL, "proxy", "create", serve_run },
};

char **route_split_path(const struct httpd_request *r)
{
    const char *path = httpd_request_path(r);
    AUTO(free) char *trimmed = xstrndup(path, strlen(path) - str_has_suffix(path, "/"));

    return strv_split(trimmed, '/');
}

/* A trailing slash of the request changes nothing. */
static bool route_matches(const struct server_route *route, const char *path)
{
    if (!str_has_prefix(path, route->path))
        return false;
    const char *rest = path + strlen(route->path);
    return !*rest || str_eq(rest, "/") || str_has_suffix(route->path, "/");
}

static void put_paths_of(const struct server_route *routes, size_t len, struct buf *out)
{
    for (size_t i = 0; i < len; i++)
        if ((routes[i].listeners & ON_TLS) && (!i || !str_eq(routes[i].path, routes[i - 1].path)))
            buf_printf(out, " %s", routes[i].path);
}

void server_put_paths(const struct server *s, struct buf *out)
{
    put_paths_of(s->routes, s->routes_len, out);
    put_paths_of(server_routes, ARRAY_LEN(server_routes), out);
}

static const struct server_route *routes_find_in(const struct server_route *routes, size_t len, unsigned listener,
                                                 const char *method, const char *path, bool *ret_other_method)
{
    for (const struct server_route *r = routes; r && r < routes + len; r++) {
        if (!route_matches(r, path) || !(r->listeners & (1 << listener)))
            continue;
        if (str_eq(r->method, str_eq(method, "HEAD") ? "GET" : method))
            return r;
        *ret_other_method = true;
    }
    return NULL;
}

const struct server_route *route_find(const struct server *s, unsigned listener, const char *method, const char *path,
                                      bool *ret_other_method)
{
    const struct server_route *route =
        routes_find_in(s->routes, s->routes_len, listener, method, path, ret_other_method);

    return route ? route
                 : routes_find_in(server_routes, ARRAY_LEN(server_routes), listener, method, path, ret_other_method);
}
