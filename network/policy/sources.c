/* SPDX-License-Identifier: Apache-2.0 */
#include "sources.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"

enum {
    PEER_BATCH_MS = 10,
    PEER_IDLE_MS = 600000,      /* Short-lived pods must not cause a list of all pods each. */
    PEEK_MS = 60000,            /* One diagnosis is often followed by others. */
    FORBIDDEN_GRACE_MS = 15000, /* An API server refuses requests until it has loaded its RBAC rules. */
};

/* A change of a policy or of labels can forbid traffic, and a power failure must not allow it again. */
static bool policy_change_is_urgent(const struct k8s_object *before, const struct k8s_object *after)
{
    (void)before;
    (void)after;
    return true;
}

/* Both kinds of peer start with their metadata. */
static bool peer_change_is_urgent(const struct k8s_object *before, const struct k8s_object *after)
{
    if (!before || !after)
        return false;
    const struct peer_metadata *old = k8s_object_get(before), *now = k8s_object_get(after);
    if (old->labels.len != now->labels.len)
        return true;
    for (size_t i = 0; i < old->labels.len; i++) {
        const struct json_pair *a = &old->labels.items[i], *b = &now->labels.items[i];

        if (!str_eq(a->key, b->key) || !str_eq(a->value, b->value))
            return true;
    }
    return false;
}

static const struct k8s_watch_opts source_opts[POLICY_SOURCE_NR] = {
    [WATCH_POLICIES] = { .kind = K8S_KIND_NETWORK_POLICY,
                         .type = &stored_policy_type,
                         .snapshot = "network-policies",
                         .snapshot_is_urgent = policy_change_is_urgent,
                         .relist_after_trouble = true },
    [WATCH_PEER_PODS] = { .kind = K8S_KIND_POD,
                          .type = &peer_pod_type,
                          .snapshot = "peer-pods",
                          .snapshot_is_urgent = peer_change_is_urgent },
    [WATCH_NAMESPACES] = { .kind = K8S_KIND_NAMESPACE,
                           .type = &peer_namespace_type,
                           .snapshot = "namespaces",
                           .snapshot_is_urgent = peer_change_is_urgent },
};

static struct policy_pod *source_read_calico_pod(const struct policy_source *s, struct k8s_object *object)
{
    const struct peer_pod *peer = K8S_OBJECT_AS(object, peer_pod);

    if (!peer || peer->status.pod_ips.len)
        return policy_pod_new_remote(object);
    AUTO(free) struct cidr *pools = xcalloc(k8s_watch_len(&s->plugin_watch) + 1, sizeof(*pools));
    struct k8s_object *pool;
    size_t len = 0;

    for (size_t i = 0; k8s_watch_next(&s->plugin_watch, &i, &pool);)
        if (cidr_parse_network(str_or(K8S_OBJECT_AS(pool, calico_pool)->spec.cidr, ""), &pools[len]) == 0)
            len++;
    return policy_pod_new_with_calico(object, pools, len);
}

static struct policy_pod *source_read_pod(const struct policy_source *s, struct k8s_object_id id,
                                          struct k8s_object *object)
{
    if (s->host_plugin == HOST_PLUGIN_CALICO)
        return source_read_calico_pod(s, object);
    const struct k8s_object *endpoint = k8s_watch_get(&s->plugin_watch, id.namespace, str_or(id.name, ""));

    return policy_pod_new_with_cilium(object, K8S_OBJECT_AS(endpoint, cilium_endpoint));
}

static void source_feed_plan(struct policy_source *s, struct k8s_object_id id, struct k8s_object *object)
{
    const char *namespace_ = str_or(id.namespace, "default"), *name = str_or(id.name, "");

    if (s->id == WATCH_POLICIES)
        policy_plan_set_policy(s->plan, namespace_, name, object);
    else if (s->id == WATCH_PEER_PODS)
        policy_plan_set_pod(s->plan, namespace_, name, source_read_pod(s, id, object));
    else
        policy_plan_set_namespace(s->plan, name, object);
}

static void log_unknown_field(const struct policy_source *s, struct k8s_object_id id)
{
    const char *namespace_ = str_or(id.namespace, "default");
    const char *name = str_or(id.name, "");
    const char *field = policy_plan_unknown_field(s->plan, namespace_, name);

    if (field)
        log_warn("policy", "ignoring an unknown field of a NetworkPolicy", "policy=%s/%s field=" LOG_Q, namespace_,
                 name, LOG_QUOTE(field));
}

static void source_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                             struct k8s_object *last)
{
    struct policy_source *s = container_of(w, struct policy_source, watch);
    const struct k8s_object_id id = k8s_object_id(after ? after : before);

    (void)last;
    source_feed_plan(s, id, after);
    if (s->id != WATCH_POLICIES) {
        pass_schedule_at(s->pass, clock_boot_ms() + PEER_BATCH_MS);
        return;
    }
    if (after)
        log_unknown_field(s, id);
    pass_schedule(s->pass);
}

static void source_feed_if_starting(struct policy_source *s, struct k8s_object *pod)
{
    if (!pod || K8S_OBJECT_AS(pod, peer_pod)->status.pod_ips.len)
        return;
    source_feed_plan(s, k8s_object_id(pod), pod);
    pass_schedule(s->pass);
}

static void plugin_watch_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                                   struct k8s_object *last)
{
    struct policy_source *s = container_of(w, struct policy_source, plugin_watch);
    const struct k8s_object_id id = k8s_object_id(after ? after : before);
    struct k8s_object *pod;

    (void)last;
    if (s->host_plugin == HOST_PLUGIN_CILIUM) {
        source_feed_if_starting(s, k8s_watch_get(&s->watch, id.namespace, str_or(id.name, "")));
        return;
    }
    for (size_t i = 0; k8s_watch_next(&s->watch, &i, &pod);)
        source_feed_if_starting(s, pod);
}

static void plugin_watch_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err,
                                    int64_t retry_ms)
{
    (void)outcome;
    (void)retry_ms;
    if (k8s_watch_lacks_permission(w) && log_is_news(clock_boot_ms(), "policy plugin watch"))
        log_warn("policy", "cannot watch the addresses of starting pods: upgrade the chart or the manifest",
                 "error=" LOG_Q, LOG_QUOTE(err->msg));
}

static void plugin_watch_start(struct policy_source *s)
{
    static const struct k8s_kind kinds[] = {
        [HOST_PLUGIN_CALICO] = { "crd.projectcalico.org/v1", "IPPool", "ippools", .type = &calico_pool_type },
        [HOST_PLUGIN_CILIUM] = { "cilium.io/v2", "CiliumEndpoint", "ciliumendpoints", .namespaced = true,
                                 .type = &cilium_endpoint_type },
    };

    k8s_watch_init(&s->plugin_watch, plugin_watch_on_change, NULL, plugin_watch_on_trouble);
    k8s_watch_start(&s->plugin_watch, s->client, &(struct k8s_watch_opts){ .custom_kind = &kinds[s->host_plugin] });
}

static void source_on_resumed(struct k8s_watch *w)
{
    struct policy_source *s = container_of(w, struct policy_source, watch);

    s->state = (struct policy_source_state){ .data = DATA_LISTED };
    if (s->id == WATCH_POLICIES)
        policy_plan_mark_listed(s->plan);
    pass_schedule(s->pass);
}

static void source_on_listed(struct k8s_watch *w, bool first)
{
    (void)first;
    source_on_resumed(w);
}

static void source_on_restored(struct k8s_watch *w, bool listed_this_boot)
{
    struct policy_source *s = container_of(w, struct policy_source, watch);

    s->state.data = listed_this_boot ? DATA_OLD_SNAPSHOT : DATA_SNAPSHOT;
    pass_schedule(s->pass);
}

/* The Node's condition reports a 403. */
static void source_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct policy_source *s = container_of(w, struct policy_source, watch);
    const char *resource = k8s_kinds[source_opts[s->id].kind].plural;
    const int64_t now_ms = clock_boot_ms();

    if (!s->state.failed_boot_ns)
        s->state.failed_boot_ns = clock_boot_ns();
    if (outcome == K8S_FORBIDDEN) {
        if (!s->state.is_forbidden || !s->forbidden_boot_ms)
            s->forbidden_boot_ms = now_ms;
        s->state.is_forbidden = true;
        if (now_ms - s->forbidden_boot_ms >= FORBIDDEN_GRACE_MS)
            s->state.stays_forbidden = true;
    } else {
        s->forbidden_boot_ms = 0; /* The server may be starting again. */
        if (outcome != K8S_GONE && log_is_news(now_ms, "policy watch %s %d %d", resource, outcome, err->code))
            log_warn("policy", "a watch failed, retrying", "resource=%s retry_ms=%lld error=" LOG_Q, resource,
                     (long long)retry_ms, LOG_QUOTE(err->msg));
    }
    pass_schedule(s->pass);
}

/* A finished pod keeps its address in its status, although another pod may have it by now. */
static char *source_field_selector(const struct policy_source *s)
{
    if (s->id != WATCH_PEER_PODS)
        return NULL;
    return xasprintf("spec.nodeName!=%s,spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed", s->node_name);
}

static void source_start(struct policy_source *s)
{
    AUTO(free) char *field_selector = source_field_selector(s);
    struct k8s_watch_opts opts = source_opts[s->id];

    opts.field_selector = field_selector;
    opts.restore_if_forbidden = true;
    opts.on_restored = source_on_restored;
    opts.on_resumed = source_on_resumed;
    k8s_watch_init(&s->watch, source_on_change, source_on_listed, source_on_trouble);
    k8s_watch_start(&s->watch, s->client, &opts);
    if (s->id == WATCH_PEER_PODS && s->host_plugin != HOST_PLUGIN_OTHER)
        plugin_watch_start(s);
}

void policy_source_set_needed(struct policy_source *s, bool is_needed)
{
    struct k8s_object *object;

    if (is_needed == (s->state.data != DATA_UNNEEDED))
        return;
    s->state = (struct policy_source_state){ .data = is_needed ? DATA_AWAITED : DATA_UNNEEDED };
    if (is_needed) {
        source_start(s);
        return;
    }
    for (size_t i = 0; k8s_watch_next(&s->watch, &i, &object);)
        source_feed_plan(s, k8s_object_id(object), NULL);
    k8s_watch_discard(&s->watch);
    k8s_watch_stop(&s->plugin_watch);
}

void policy_source_set_empty(struct policy_source *s)
{
    policy_source_set_needed(s, true); /* Only a started watch can discard the snapshot of an earlier agent. */
    policy_source_set_needed(s, false);
    source_on_resumed(&s->watch);
}

void policy_source_follow_plan(struct policy_source *s, enum policy_peers peers)
{
    if (policy_plan_needs(s->plan, peers)) {
        s->is_idle = false;
        policy_source_set_needed(s, true);
        return;
    }
    if (!s->is_idle) {
        s->is_idle = true;
        pass_set_deadline(s->pass, &s->idle_end_boot_ms, PEER_IDLE_MS);
    }
    const bool has_expired = pass_is_due(s->pass, &s->idle_end_boot_ms);

    if (has_expired) /* Only a started watch can discard the snapshot of an earlier agent. */
        policy_source_set_needed(s, true);
    if (has_expired || !policy_plan_uses(s->plan, peers))
        policy_source_set_needed(s, false);
}

/* ---- A watch for diagnoses ---- */

static void peek_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                           struct k8s_object *last)
{
    (void)w;
    (void)before;
    (void)after;
    (void)last;
}

static void peek_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    (void)outcome;
    (void)err;
    (void)retry_ms;
    container_of(w, struct policy_source, peek)->peek_has_failed = true;
}

static void peek_on_end(struct loop_timer *t)
{
    k8s_watch_stop(&container_of(t, struct policy_source, peek_end)->peek);
}

static void peek_start(struct policy_source *s)
{
    AUTO(free) char *field_selector = source_field_selector(s);
    const struct k8s_watch_opts opts = { .kind = source_opts[s->id].kind,
                                         .type = source_opts[s->id].type,
                                         .field_selector = field_selector };

    s->peek_has_failed = false;
    loop_timer_init(&s->peek_end, k8s_client_loop(s->client), "network diagnosis", peek_on_end);
    k8s_watch_init(&s->peek, peek_on_change, NULL, peek_on_trouble);
    k8s_watch_start(&s->peek, s->client, &opts);
}

const struct k8s_watch *policy_source_peek(struct policy_source *s)
{
    if (s->state.data > DATA_AWAITED)
        return &s->watch;
    if (!loop_timer_running(&s->peek_end))
        peek_start(s);
    loop_timer_start(&s->peek_end, PEEK_MS);
    return k8s_watch_listed(&s->peek) ? &s->peek : NULL;
}

void policy_source_stop(struct policy_source *s)
{
    loop_timer_stop(&s->peek_end);
    k8s_watch_stop(&s->peek);
    k8s_watch_stop(&s->plugin_watch);
    k8s_watch_stop(&s->watch);
}
