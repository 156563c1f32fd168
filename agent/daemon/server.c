/* SPDX-License-Identifier: Apache-2.0 */
/* server.c - sets up agent/server: the kubelet API, /healthz, the local socket and the Pods API. */
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/httpd.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/version.h"
#include "daemon_private.h"
#include "health/health.h"
#include "k8s/time.h"
#include "k8s/version.h"
#include "machine_info/usage.h"
#include "pod/pods.h"
#include "pod_wiring/server_pods.h"
#include "runtime/end_sandbox.h"

#define STOP_SANDBOX "/sandboxes/stop/"

static void list_usage(void *user, struct arena *arena, struct server_usage *ret)
{
    const struct daemon *d = user;

    *ret = (struct server_usage){
        .pods = node_cgroups_list_usage(runtime_stack_cgroups(d->machine.runtime),
                                        runtime_stack_runtime(d->machine.runtime), arena),
        .node_name = arena_strdup(arena, d->machine.facts.name),
        .config = d->config,
        .cpus = d->machine.facts.cpus,
        .memory_bytes = d->machine.facts.memory_bytes,
        .swap_bytes = d->machine.facts.swap_bytes,
    };
}

static bool put_node(void *user, struct buf *out)
{
    const struct daemon *d = user;
    const struct k8s_node *node = node_latest_object(d->node.status);

    if (!node)
        return false;
    return json_encode(&k8s_node_type, node, out) == 0;
}

/* The problems between this node and its cluster, one a line. */
static void serve_trouble(struct server *s, struct httpd_request *r)
{
    const struct daemon *d = server_deps(s)->user;
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_CONFIG_BYTES);
    const char *trouble = str_or(k8s_client_trouble(d->cluster.client), proxy_trouble(d->network.proxy));

    if (trouble)
        buf_printf(&out, "%s\n", trouble);
    api_servers_trouble(d->cluster.api_servers, &out);
    daemon_pod_cidrs_trouble(d, &out);
    routes_trouble(d->network.routes, &out);
    if (d->cluster.certificates.ahead_s)
        buf_printf(&out, "this machine's clock is %lld s %s the API server's\n", llabs(d->cluster.certificates.ahead_s),
                   d->cluster.certificates.ahead_s > 0 ? "ahead of" : "behind");
    httpd_answer_text(r, 200, "%s", buf_str(&out));
}

/* The stored Ready condition may be that of the previous agent, so it supplies only the message. */
static const char *reason_not_ready(const struct daemon *d)
{
    const struct k8s_node *node = node_latest_object(d->node.status);
    const char *trouble = k8s_client_trouble(d->cluster.client);

    if (trouble)
        return trouble;
    if (!node || !d->sources.api_pods_ready)
        return "waiting for the API server";
    if (node_ready(d->node.status))
        return NULL;
    for (size_t i = 0; i < node->status.conditions.len; i++) {
        const struct k8s_node_condition *c = &node->status.conditions.items[i];
        if (str_eq(c->type, "Ready") && str_eq(c->status, "False") && c->message)
            return c->message;
    }
    return "the node is NotReady";
}

/* "oarsman status" prints this text, and derives its exit code from the last line. */
static void serve_status(struct server *s, struct httpd_request *r)
{
    const struct daemon *d = server_deps(s)->user;
    const char *reason = reason_not_ready(d);

    httpd_answer_text(r, 200, "version: %s\nnode:    %s\nready:   %s%s\n", build_version, d->machine.facts.name,
                      reason ? "no: " : "yes", str_or(reason, ""));
}

/* The problems of the CRI runtimes, one a line. */
static void serve_backends(struct server *s, struct httpd_request *r)
{
    const struct daemon *d = server_deps(s)->user;
    struct rt_runtime *runtime = runtime_stack_runtime(d->machine.runtime), *backend;
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_CONFIG_BYTES);

    for (size_t i = 1; (backend = rt_backend_at(runtime, i)); i++) {
        const struct rt_health health = backend->health(backend);

        if (health.runtime_ready && health.network_ready)
            continue;
        const char *message = health.runtime_ready ? health.network_message : health.runtime_message;
        buf_printf(&out, "%s\n", str_or(message, "it is not ready"));
    }
    httpd_answer_text(r, 200, "%s", buf_str(&out));
}

static void serve_configz(struct server *s, struct httpd_request *r)
{
    const struct daemon *d = server_deps(s)->user;
    AUTO(buf_done) struct buf out = BUF_TEXT;

    buf_puts(&out, "{\"kubeletconfig\":");
    config_print_json(d->config, &out);
    buf_putc(&out, '}');
    httpd_answer(r, 200, "application/json", buf_str(&out), out.len);
}

#define DEBUG_PAGE_WARNING                                                                                     \
    "Warning: This endpoint is not meant to be machine parseable, has no formatting compatibility guarantees " \
    "and is for debugging purposes only.\n"

static void serve_flagz(struct server *s, struct httpd_request *r)
{
    const struct daemon *d = server_deps(s)->user;
    AUTO(buf_done) struct buf out = BUF_TEXT;

    buf_puts(&out, "\nkubelet flagz\n" DEBUG_PAGE_WARNING "\n");
    config_print_values(d->config, &out);
    httpd_answer_text(r, 200, "%s", buf_str(&out));
}

static void serve_statusz(struct server *s, struct httpd_request *r)
{
    const int64_t started_ns = server_started_wall_ns(s), up_s = (clock_wall_ns() - started_ns) / NS_PER_S;
    AUTO(buf_done) struct buf out = BUF_TEXT;
    char started[K8S_TIME_TEXT_BYTES];

    buf_printf(&out,
               "\nkubelet statusz\n" DEBUG_PAGE_WARNING "\nStarted: %s\nUp: %lld hr %02lld min %02lld sec\n"
               "Binary version: " KUBERNETES_VERSION "+%s\nPaths:",
               k8s_time_print(started_ns, 0, started), (long long)up_s / 3600, (long long)up_s / 60 % 60,
               (long long)up_s % 60, build_version_metadata);
    server_put_paths(s, &out);
    httpd_answer_text(r, 200, "%s\n", buf_str(&out));
}

/* ---- StopPodSandbox, which "oarsman cri" forwards ---- */

static void serve_on_request_ended(void *user)
{
    *(struct httpd_request **)user = NULL;
}

static void serve_on_sandbox_stopped(void *user, const struct err *err, const void *result)
{
    struct httpd_request **r = user;

    (void)result;
    if (*r) {
        httpd_request_on_end(*r, NULL, NULL);
        if (err)
            httpd_answer_text(*r, 500, "%s", err->msg);
        else
            httpd_answer_text(*r, 200, "%s", "");
    }
    free(r);
}

static void serve_stop_sandbox(struct server *s, struct httpd_request *request)
{
    const struct daemon *d = server_deps(s)->user;
    const char *id = httpd_request_path(request) + strlen(STOP_SANDBOX);
    struct httpd_request **r = NEW(struct httpd_request *);

    *r = request;
    httpd_request_on_end(request, serve_on_request_ended, r);
    runtime_end_sandbox(runtime_stack_runtime(d->machine.runtime), id, false,
                        &(struct rt_call){ .done = serve_on_sandbox_stopped, .user = r });
}

static const struct server_route own_routes[] = {
    { "POST", STOP_SANDBOX, ON_LOCAL, NULL, NULL, serve_stop_sandbox },
    { "GET", "/trouble", ON_LOCAL, NULL, NULL, serve_trouble },
    { "GET", "/status", ON_LOCAL, NULL, NULL, serve_status },
    { "GET", "/backends", ON_LOCAL, NULL, NULL, serve_backends },
    { "GET", "/connection", ON_LOCAL, NULL, NULL, daemon_serve_connection },
    { "GET", "/configz", ON_TLS_IF_DEBUGGING | ON_LOCAL, "configz|proxy", NULL, serve_configz },
    { "GET", "/flagz", ON_TLS_IF_DEBUGGING | ON_LOCAL, "configz", NULL, serve_flagz },
    { "GET", "/statusz", ON_TLS_IF_DEBUGGING | ON_LOCAL, "statusz", NULL, serve_statusz },
};

/* ---- start ---- */

static const char *serve_stall(void *user)
{
    const struct daemon *d = user;

    return health_stall(d->machine.health);
}

static int open_local_socket(struct write_retry *retry, struct err *err)
{
    const struct daemon *d = container_of(retry, struct daemon, server.local_socket);
    AUTO(free) char *path = xasprintf("%s/oarsman.sock", d->config->run_dir);

    return server_listen_local(d->server.kubelet_api, path, err);
}

int daemon_open_kubelet_api(struct daemon *d, struct err *err)
{
    const struct config *c = d->config;
    AUTO(free) char *priorities = config_tls_priorities(c);
    const struct server_deps deps = {
        .pods = runner_server_pods(d->pod.runner),
        .user = d,
        .metrics = daemon_put_metrics,
        .usage = list_usage,
        .node = put_node,
        .stall = serve_stall,
        .refresh = daemon_check_certificates,
    };

    d->server.webhook = webhook_new(d->cluster.client, d->machine.facts.name, c->webhook_authn);
    const struct server_opts opts = {
        .address = c->enable_server ? c->address : NULL,
        .port = (uint16_t)c->port,
        .cert_pem = d->cluster.certificates.certificate.cert,
        .key_pem = d->cluster.certificates.certificate.key,
        .priorities = priorities,
        .no_debugging = !c->debugging_handlers,
        .stream_idle_ms = c->stream_idle_ms ? c->stream_idle_ms : INT32_MAX,
        .system_logs = c->system_logs ? "/var/log" : NULL,
        .plain_address = c->healthz_port ? c->healthz_bind_address : NULL,
        .plain_port = (uint16_t)c->healthz_port,
        .client_ca_pem = d->cluster.certificates.client_ca,
        .auth = &webhook_auth_ops,
        .auth_user = d->server.webhook,
        .token_ttl_ms = c->authn_cache_ttl_ms,
        .allow_ttl_ms = c->authz_allow_ttl_ms,
        .deny_ttl_ms = c->authz_deny_ttl_ms,
        .always_allow = str_eq(c->authorization_mode, "AlwaysAllow"),
        .deps = &deps,
        .routes = own_routes,
        .routes_len = ARRAY_LEN(own_routes),
    };

    return server_new(d->loop, &opts, &d->server.kubelet_api, err);
}

int daemon_open_pods_api(struct daemon *d, struct err *err)
{
    return pods_api_new(d->loop, d->config->root_dir, d->pod.runner->pods, &d->server.pods_api, err);
}

int daemon_open_local_socket(struct daemon *d, struct err *err)
{
    return write_retry_start(&d->server.local_socket, d->loop, "local socket", open_local_socket, err);
}
