/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sources.c - sets up agent/sources, and feeds pods to the pod manager.
 *
 * Pods have two sources: the API server, and manifests on the node. A recorded pod that is in neither is an orphan,
 * but only after both sources are complete.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "daemon_private.h"
#include "leftovers/leftovers.h"

static const char mod[] = "agent";

static void check_sources_ready(struct daemon *d)
{
    if (!d->sources.static_pods_ready || !d->sources.api_pods_ready)
        return;
    pods_sources_ready(d->pod.runner->pods);
    pods_api_sources_ready(d->server.pods_api);
    csi_pods_known(d->storage.csi);
    leftovers_sources_ready(d->pod.leftovers);
}

/* ---- the objects that pods refer to ---- */

static void on_refs_warning(void *user, const struct k8s_pod *pod, const char *reason, const char *message)
{
    const struct daemon *d = user;
    struct pod_cluster *cluster = cluster_api_port(d->pod.cluster_api);

    cluster->ops->refused(cluster, pod, reason, message);
}

static const char *daemon_node_uid(void *user)
{
    const struct daemon *d = user;
    const struct k8s_node *node = d->node.status ? node_object(d->node.status) : NULL;

    return node ? node->metadata.uid : NULL;
}

/* On a private bridge, the readiness of a pod depends on whether a Service selects it. */
static void on_selectors_changed(void *user)
{
    const struct daemon *d = user;

    if (d->pod.runner && d->pod.runner->settings.private_bridge_reason)
        pods_settings_changed(d->pod.runner->pods);
}

int daemon_open_sources(struct daemon *d, struct err *err)
{
    struct daemon_sources *sources = &d->sources;
    const struct refs_events refs_events = { .changed = daemon_on_refs_changed,
                                             .selectors_changed = on_selectors_changed,
                                             .warning = on_refs_warning,
                                             .node_uid = daemon_node_uid,
                                             .node_name = d->machine.facts.name,
                                             .user = d };

    sources->mirrors = mirrors_new(d->cluster.client, cluster_api_port(d->pod.cluster_api));
    sources->accounts = accounts_new(d->cluster.client);
    const struct credentials_opts credentials = { .loop = d->loop,
                                                  .root_dir = d->config->root_dir,
                                                  .providers = d->config->image_credential_providers,
                                                  .providers_dir = d->config->image_credential_providers_dir,
                                                  .accounts = accounts_port(sources->accounts) };
    if (credentials_new(&credentials, &sources->credentials, err) < 0)
        return err->code;
    sources->refs = refs_api_new(d->cluster.client, &refs_events, sources->credentials);
    return 0;
}

/* ---- pods of the API server ---- */

static bool is_mirror_object(const struct k8s_object *object)
{
    return object && pod_is_mirror(K8S_OBJECT_AS(object, k8s_pod));
}

static void on_pod(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after, struct k8s_object *last)
{
    struct daemon *d = container_of(w, struct daemon, sources.pod_watch);
    const struct k8s_object_meta *meta = k8s_object_metadata(after ? after : before);

    (void)last;
    daemon_memory_used(&d->memory); /* The object replaces another one, which leaves a hole in the heap. */
    if (is_mirror_object(before) || is_mirror_object(after))
        mirrors_seen(d->sources.mirrors, meta->namespace, meta->name, is_mirror_object(after) ? after : NULL);
    AUTO(k8s_object_unref) struct k8s_object *pod = NULL;
    if (after && !is_mirror_object(after))
        pod = static_pod_deny(after);
    if (pod)
        pods_set(d->pod.runner->pods, pod);
    if (!before || is_mirror_object(before))
        return;
    const char *previous_uid = k8s_object_metadata(before)->uid;
    if (!after || !str_eq(previous_uid, k8s_object_metadata(after)->uid))
        pods_remove(d->pod.runner->pods, previous_uid);
}

static void on_pods_listed(struct k8s_watch *w, bool first)
{
    struct daemon *d = container_of(w, struct daemon, sources.pod_watch);

    if (!first)
        return;
    log_info(mod, "first list of pods is complete", "pods=%zu", k8s_watch_len(w));
    d->sources.api_pods_ready = true;
    check_sources_ready(d);
}

static void on_pod_watch_error(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    (void)w;
    if (log_is_news(clock_boot_ms(), "watch pods %d %d", outcome, err->code))
        log_warn(mod, "cannot watch pods, retrying", "outcome=%s retry_ms=%lld error=" LOG_Q, k8s_outcome_str(outcome),
                 (long long)retry_ms, LOG_QUOTE(err->msg));
}

void daemon_watch_pods(struct daemon *d)
{
    if (d->node.awaits_cloud_addresses)
        return;
    AUTO(free) char *selector = xasprintf("spec.nodeName=%s", d->machine.facts.name);

    k8s_watch_init(&d->sources.pod_watch, on_pod, on_pods_listed, on_pod_watch_error);
    k8s_watch_start(&d->sources.pod_watch, d->cluster.client,
                    &(struct k8s_watch_opts){ .kind = K8S_KIND_POD, .field_selector = selector, .urgent = true });
}

/* ---- static pods ---- */

static void on_static_set(void *user, struct k8s_object *pod)
{
    struct daemon *d = user;

    log_info(mod, "static pod", "pod=%s/%s", k8s_object_metadata(pod)->namespace, k8s_object_metadata(pod)->name);
    mirrors_set(d->sources.mirrors, pod);
    pods_set(d->pod.runner->pods, pod);
}

static void on_static_removed(void *user, const char *uid)
{
    struct daemon *d = user;

    pods_remove(d->pod.runner->pods, uid);
}

static void on_static_ready(void *user)
{
    struct daemon *d = user;

    d->sources.static_pods_ready = true;
    mirrors_ready(d->sources.mirrors);
    check_sources_ready(d);
}

static bool next_existing(void *user, size_t *i, struct pod_view *ret)
{
    const struct daemon *d = user;

    return pods_next(d->pod.runner->pods, i, ret);
}

static void on_pod_gone(void *user, const char *uid, const char *namespace_, const char *name)
{
    struct daemon *d = user;

    rt_network_unreserve(runtime_stack_network(d->machine.runtime), uid);
    mirrors_remove(d->sources.mirrors, uid);
    static_pods_pod_gone(d->sources.static_pods, namespace_, name);
}

/* ---- both sources ---- */

void daemon_start_pod_sources(struct daemon *d)
{
    const struct config_map *headers = &d->config->static_pod_headers;
    d->sources.static_headers = xcalloc(headers->len + 1, sizeof(*d->sources.static_headers));
    for (size_t i = 0; i < headers->len; i++)
        d->sources.static_headers[i] = (struct http_header){ headers->items[i].key, headers->items[i].value };
    const struct static_pods_opts opts = {
        .path = d->config->static_pod_path,
        .file_check_ms = d->config->file_check_ms,
        .url = d->config->static_pod_url,
        .headers = d->sources.static_headers,
        .headers_len = headers->len,
        .http_check_ms = d->config->http_check_ms,
        .node_name = d->machine.facts.name,
        .existing = next_existing,
        .set = on_static_set,
        .remove = on_static_removed,
        .ready = on_static_ready,
        .user = d,
    };

    d->sources.static_pods = static_pods_new(d->loop, &opts);
    pods_on_gone(d->pod.runner->pods, on_pod_gone, d);
    static_pods_reconcile(d->sources.static_pods);
    daemon_watch_pods(d);
}
