/* SPDX-License-Identifier: Apache-2.0 */
/*
 * version.c - the version of Kubernetes that the node reports.
 *
 * A kubelet must not be newer than its API server, and installers and alerts check that. The node therefore reports
 * the lower of its own minor version and the server's.
 */
#include "node_private.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/log.h"
#include "k8s/version.h"

enum { RETRY_MS = 10000, REFRESH_MS = 3600000 };
enum { REFUSALS_PER_DOUBLING = 6 };
enum { SKEW_MAX = 3 }; /* Kubernetes supports a kubelet that is up to three minor versions older than the server. */

static void version_set(struct node_version *v, int server_minor)
{
    const int minor = server_minor >= 0 && server_minor < K8S_MINOR_NEWEST ? server_minor : K8S_MINOR_NEWEST;

    (void)snprintf(v->text, sizeof(v->text), "v1.%d.0", minor);
}

static void version_take(struct node *n, int server_minor)
{
    struct node_version *v = &n->version;

    if (server_minor == v->server_minor)
        return;
    v->server_minor = server_minor;
    version_set(v, server_minor);
    if (server_minor < K8S_MINOR_OLDEST || server_minor > K8S_MINOR_NEWEST + SKEW_MAX)
        log_warn("node", "the API server's version is not supported", "server=1.%d oldest=1.%d newest=1.%d",
                 server_minor, K8S_MINOR_OLDEST, K8S_MINOR_NEWEST + SKEW_MAX);
    else
        log_info("node", "API server version", "server=1.%d reported=%s", server_minor, v->text);
}

/* Until the server has named its version, the one in the Node is the best estimate. */
static void version_fail(struct node *n, const char *reason)
{
    const struct k8s_node *node = node_of(n->object);

    if (n->version.server_minor < 0 && node)
        version_set(&n->version, k8s_version_parse_minor(node->status.node_info.kubelet_version));
    if (!n->version.attempted)
        log_warn("node", "cannot read the API server's version", "reported=%s error=" LOG_Q, n->version.text,
                 LOG_QUOTE(reason));
}

static void version_on_response(struct k8s_call *call, const struct k8s_result *r)
{
    struct node *n = container_of(call, struct node, version.call);
    const struct k8s_version *version = K8S_OBJECT_AS(r->object, k8s_version);
    const int minor = version ? k8s_version_minor(version) : -1;

    if (minor >= 0)
        version_take(n, minor);
    else
        version_fail(n, version ? "/version names no version of Kubernetes 1" : r->err.msg);
    n->version.attempted = true;
    if (minor >= 0)
        n->version.refusals = 0;
    else if (r->outcome == K8S_UNREACHABLE || r->outcome == K8S_SERVER_ERROR || r->outcome == K8S_TOO_MANY_REQUESTS ||
             r->outcome == K8S_UNAUTHORIZED)
        n->version.stale = true;
    else
        n->version.refusals++;
    loop_defer_start(&n->reconcile_soon);
}

void node_version_init(struct node_version *v)
{
    *v = (struct node_version){ .server_minor = -1 };
    version_set(v, -1);
    k8s_call_init(&v->call, version_on_response);
}

/* A starting API server responds with 403 until it has loaded the RBAC rules. Some clusters always do. */
static int64_t version_interval_ms(const struct node_version *v)
{
    if (v->stale)
        return RETRY_MS;
    int64_t interval_ms = v->refusals > 0 ? RETRY_MS : REFRESH_MS;
    for (int i = 0; i < v->refusals / REFUSALS_PER_DOUBLING && interval_ms < REFRESH_MS; i++)
        interval_ms *= 2;
    return interval_ms < REFRESH_MS ? interval_ms : REFRESH_MS;
}

bool node_version_refresh(struct node *n)
{
    struct node_version *v = &n->version;
    const int64_t now_ms = clock_boot_ms();
    struct err err = ERR_INIT;

    if (k8s_call_running(&v->call) || (v->attempted && now_ms - v->requested_ms < version_interval_ms(v)))
        return v->attempted;
    v->requested_ms = now_ms;
    v->stale = false; /* If the watch breaks from now on, the response may be from the old server. */
    if (k8s_call_for_version(&v->call, n->opts.client, &err) < 0) {
        version_fail(n, err.msg);
        v->attempted = v->stale = true;
    }
    return v->attempted;
}

const char *node_kubernetes_version(const struct node *n)
{
    return n->version.text;
}
