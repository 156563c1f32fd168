/* SPDX-License-Identifier: Apache-2.0 */
/*
 * find_pods.c - feeds pods from their two sources, the API server and manifests on the node. A recorded pod that is in
 * neither is an orphan, but only after both sources are complete.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "daemon_private.h"
#include "leftovers/leftovers.h"

static const char mod[] = "agent";

static void one_source_ready(struct daemon *d)
{
    if (!d->static_ready || !d->listed)
        return;
    pods_sources_ready(d->runner->pods);
    pods_api_sources_ready(d->pods_api);
    csi_pods_known(d->csi);
    leftovers_sources_ready(d->leftovers);
}

static void on_leftover_failed(void *user, const char *text)
{
    (void)user;
    log_warn(mod, "cannot remove a leftover of an earlier boot, retrying", "error=" LOG_Q, LOG_QUOTE(text));
}

void daemon_collect_leftovers(struct daemon *d)
{
    const struct leftovers_opts opts = { .config = d->config,
                                         .runtime = runtime_stack_runtime(d->stack),
                                         .network = runtime_stack_network(d->stack),
                                         .pods = d->runner->pods,
                                         .links_dir = d->runner->settings.links_dir,
                                         .log_grace = d->runner->providers.log_grace,
                                         .warn = { .fn = on_leftover_failed } };

    d->leftovers = leftovers_new(d->loop, &opts);
}

/* ---- the API server ---- */

static bool is_mirror_object(const struct k8s_object *object)
{
    return object && pod_is_mirror(K8S_OBJECT_AS(object, k8s_pod));
}

static void on_pod(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after, struct k8s_object *last)
{
    struct daemon *d = container_of(w, struct daemon, pod_watch);
    const struct k8s_object_meta *meta = k8s_object_metadata(after ? after : before);

    (void)last;
    daemon_memory_used(&d->memory); /* The object replaces another one, which leaves a hole in the heap. */
    if (is_mirror_object(before) || is_mirror_object(after))
        mirrors_seen(d->mirrors, meta->namespace, meta->name, is_mirror_object(after) ? after : NULL);
    AUTO(k8s_object_unref) struct k8s_object *pod = after && !is_mirror_object(after) ? static_pod_deny(after) : NULL;
    if (pod)
        pods_set(d->runner->pods, pod);
    if (before && !is_mirror_object(before) &&
        (!after || !str_eq(k8s_object_metadata(before)->uid, k8s_object_metadata(after)->uid)))
        pods_remove(d->runner->pods, k8s_object_metadata(before)->uid);
}

static void on_pods_listed(struct k8s_watch *w, bool first)
{
    struct daemon *d = container_of(w, struct daemon, pod_watch);

    if (!first)
        return;
    log_info(mod, "first list of pods is complete", "pods=%zu", k8s_watch_len(w));
    d->listed = true;
    one_source_ready(d);
}

static void on_pods_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    (void)w;
    if (log_is_news(clock_boot_ms(), "watch pods %d %d", outcome, err->code))
        log_warn(mod, "cannot watch pods, retrying", "outcome=%s retry_ms=%lld error=" LOG_Q, k8s_outcome_str(outcome),
                 (long long)retry_ms, LOG_QUOTE(err->msg));
}

void daemon_watch_pods(struct daemon *d)
{
    if (d->awaits_cloud_addresses)
        return;
    AUTO(free) char *selector = xasprintf("spec.nodeName=%s", d->facts.name);

    k8s_watch_init(&d->pod_watch, on_pod, on_pods_listed, on_pods_trouble);
    k8s_watch_start(&d->pod_watch, d->client,
                    &(struct k8s_watch_opts){ .kind = K8S_KIND_POD, .field_selector = selector, .urgent = true });
}

/* ---- manifests ---- */

static void on_static_set(void *user, struct k8s_object *pod)
{
    struct daemon *d = user;

    log_info(mod, "static pod", "pod=%s/%s", k8s_object_metadata(pod)->namespace, k8s_object_metadata(pod)->name);
    mirrors_set(d->mirrors, pod);
    pods_set(d->runner->pods, pod);
}

static void on_static_removed(void *user, const char *uid)
{
    struct daemon *d = user;

    pods_remove(d->runner->pods, uid);
}

static void on_static_ready(void *user)
{
    struct daemon *d = user;

    d->static_ready = true;
    mirrors_ready(d->mirrors);
    one_source_ready(d);
}

static bool next_existing(void *user, size_t *i, struct pod_view *ret)
{
    const struct daemon *d = user;

    return pods_next(d->runner->pods, i, ret);
}

static void on_pod_gone(void *user, const char *uid, const char *namespace_, const char *name)
{
    struct daemon *d = user;

    rt_network_unreserve(runtime_stack_network(d->stack), uid);
    mirrors_remove(d->mirrors, uid);
    static_pods_pod_gone(d->static_pods, namespace_, name);
}

/* ---- both ---- */

void daemon_find_pods(struct daemon *d)
{
    const struct config_map *headers = &d->config->static_pod_headers;
    d->static_headers = xcalloc(headers->len + 1, sizeof(*d->static_headers));
    for (size_t i = 0; i < headers->len; i++)
        d->static_headers[i] = (struct http_header){ headers->items[i].key, headers->items[i].value };
    const struct static_pods_opts opts = {
        .path = d->config->static_pod_path,
        .file_check_ms = d->config->file_check_ms,
        .url = d->config->static_pod_url,
        .headers = d->static_headers,
        .headers_len = headers->len,
        .http_check_ms = d->config->http_check_ms,
        .node_name = d->facts.name,
        .existing = next_existing,
        .set = on_static_set,
        .remove = on_static_removed,
        .ready = on_static_ready,
        .user = d,
    };

    d->static_pods = static_pods_new(d->loop, &opts);
    pods_on_gone(d->runner->pods, on_pod_gone, d);
    static_pods_reconcile(d->static_pods);
    daemon_watch_pods(d);
}
