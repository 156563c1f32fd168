/* SPDX-License-Identifier: Apache-2.0 */
#include "policy.h"

#include "base/arena.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/admission.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "decide/status.h"
#include "decide/storage.h"

enum { DEFAULT_GRACE_S = 30 };

/* ---- ranking ---- */

static int64_t path_amount(const struct path_usage *usage, enum eviction_resource resource)
{
    return resource == RESOURCE_INODES ? usage->inodes : usage->bytes;
}

enum { FILES_ON_NODEFS = 1, FILES_ON_IMAGEFS = 2, FILES_OF_HISTORY = 4 };

static int64_t pod_disk_amount(const struct pod_usage *u, enum eviction_resource resource, unsigned files)
{
    int64_t on_nodefs = path_amount(&u->hosts, resource), on_imagefs = 0;

    for (size_t i = 0; i < u->volumes_len; i++)
        on_nodefs += path_amount(&u->volumes[i].files, resource);
    for (size_t i = 0; i < u->containers_len; i++) {
        if (u->containers[i].is_history && !(files & FILES_OF_HISTORY))
            continue;
        on_nodefs += path_amount(&u->containers[i].logs, resource);
        on_nodefs += path_amount(&u->containers[i].termination_message, resource);
        on_imagefs += path_amount(&u->containers[i].layer, resource);
    }
    int64_t amount = 0;
    if (files & FILES_ON_NODEFS)
        amount += on_nodefs;
    if (files & FILES_ON_IMAGEFS)
        amount += on_imagefs;
    return amount;
}

int64_t policy_usage(const struct shortage *s, const struct pod_usage *usage)
{
    if (!usage || !usage->complete)
        return -1;
    if (resource_is_disk(s->resource)) {
        unsigned files = FILES_OF_HISTORY;

        if (s->on_nodefs)
            files |= FILES_ON_NODEFS;
        if (s->on_imagefs)
            files |= FILES_ON_IMAGEFS;
        return pod_disk_amount(usage, s->resource, files);
    }
    if (s->resource == RESOURCE_MEMORY && s->signal == SIGNAL_MEMORY)
        return usage->working_set_bytes + usage->swap_pool_bytes;
    return s->resource == RESOURCE_PIDS ? usage->pids : usage->working_set_bytes;
}

/* The overhead of a RuntimeClass counts only for a pod that requests the resource itself. */
static int64_t ranking_request(const struct k8s_pod *pod, enum eviction_resource resource)
{
    const char *name = eviction_resource_name(resource);
    const struct k8s_quantity *overhead = k8s_resource_list_get(&pod->spec.overhead, name);
    const int64_t request = pod_request(pod, name);

    return overhead && request == k8s_quantity_value(overhead) ? 0 : request;
}

/* Ranks are compared key by key, and the pod with the smallest rank is evicted. */
struct rank {
    int64_t keys[5];
};

static struct rank candidate_rank(const struct shortage *s, const struct candidate *c)
{
    const int64_t used = policy_usage(s, c->usage), request = ranking_request(c->pod, s->resource);
    const bool known = used >= 0, within_request = known && s->resource != RESOURCE_PIDS && used <= request;
    const bool is_backed = within_request && !(s->resource == RESOURCE_MEMORY && c->is_overcommitted);
    const int64_t slack = request - (known ? used : 0);

    return (struct rank){ { within_request, is_backed, c->pod->spec.priority.value, known, slack } };
}

static bool rank_precedes(const struct rank *a, const struct rank *b)
{
    for (size_t i = 0; i < ARRAY_LEN(a->keys); i++)
        if (a->keys[i] != b->keys[i])
            return a->keys[i] < b->keys[i];
    return false;
}

const struct candidate *policy_choose_victim(const struct shortage *s, const struct candidate *pods, size_t len)
{
    const struct candidate *victim = NULL;
    struct rank lowest = { { 0 } };

    for (size_t i = 0; i < len; i++) {
        const struct rank rank = candidate_rank(s, &pods[i]);

        if (!pod_is_critical(pods[i].pod) && (!victim || rank_precedes(&rank, &lowest))) {
            victim = &pods[i];
            lowest = rank;
        }
    }
    return victim;
}

int64_t policy_grace_ms(const struct shortage *s, const struct k8s_pod *pod, int64_t max_grace_s)
{
    int64_t grace_s = pod->spec.termination_grace_period_seconds.has ? pod->spec.termination_grace_period_seconds.value
                                                                     : DEFAULT_GRACE_S;
    const int64_t limit_s = max_grace_s < 0 ? INT32_MAX : max_grace_s;

    if (grace_s > limit_s)
        grace_s = limit_s;
    return s->hard || grace_s < 1 ? EVICTION_MIN_GRACE_MS : grace_s * 1000;
}

/* ---- messages ---- */

static const char *quantity_in_arena(const struct k8s_quantity *q, struct arena *arena)
{
    char text[K8S_QUANTITY_TEXT_BYTES];

    return arena_strdup(arena, q ? k8s_quantity_print(q, text) : "0");
}

static const char *bytes_in_arena(int64_t bytes, struct arena *arena)
{
    const struct k8s_quantity q = k8s_quantity_from_value(bytes, K8S_BINARY_SI);

    return quantity_in_arena(&q, arena);
}

struct explanation {
    struct arena *arena;
    struct buf text;
    struct json_pair annotations[5];
    size_t annotations_len;
};

static void explanation_annotate(struct explanation *x, const char *key, const char *value)
{
    x->annotations[x->annotations_len++] = (struct json_pair){ key, arena_strdup(x->arena, value) };
}

static void explain_pod_request(struct explanation *x, const struct candidate *victim)
{
    const struct k8s_pod *pod = victim->pod;
    const struct k8s_quantity *request =
        pod->spec.resources ? k8s_resource_list_get(&pod->spec.resources->requests, "memory") : NULL;

    if (!request)
        return;
    const char *used = bytes_in_arena(victim->usage->working_set_bytes, x->arena);
    buf_printf(&x->text, "Pod %s was using %s, request is %s, has larger consumption of memory. ", pod->metadata.name,
               used, quantity_in_arena(request, x->arena));
    explanation_annotate(x, "offending_pod", pod->metadata.name);
    explanation_annotate(x, "offending_pod_usage", used);
}

static void explain_container_requests(struct explanation *x, const struct candidate *victim,
                                       enum eviction_resource resource)
{
    AUTO(buf_done) struct buf names = BUF_TEXT;
    AUTO(buf_done) struct buf amounts = BUF_TEXT;
    const char *resource_name = eviction_resource_name(resource);

    for (size_t i = 0; i < victim->usage->containers_len; i++) {
        const struct container_usage *usage = &victim->usage->containers[i];
        struct container_ref c;
        int64_t bytes = 0;

        if (resource == RESOURCE_MEMORY)
            bytes = usage->working_set_bytes;
        else if (resource == RESOURCE_STORAGE)
            bytes = usage->layer.bytes + usage->logs.bytes;
        if (usage->is_history || !containers_find(victim->pod, usage->name, &c) || c.kind == CONTAINER_EPHEMERAL)
            continue;
        const struct k8s_quantity *request = k8s_resource_list_get(&c.spec->resources.requests, resource_name);
        if (bytes <= (request ? k8s_quantity_value(request) : 0))
            continue;
        const char *used = bytes_in_arena(bytes, x->arena);
        buf_printf(&x->text, "Container %s was using %s, request is %s, has larger consumption of %s. ", usage->name,
                   used, quantity_in_arena(request, x->arena), resource_name);
        buf_printf(&names, "%s%s", names.len ? "," : "", usage->name);
        buf_printf(&amounts, "%s%s", amounts.len ? "," : "", used);
    }
    explanation_annotate(x, "offending_containers", buf_str(&names));
    explanation_annotate(x, "offending_containers_usage", buf_str(&amounts));
}

const char *policy_message(const struct shortage *s, const struct candidate *victim, struct arena *arena,
                           struct json_map *ret_annotations)
{
    struct explanation x = { .arena = arena, .text = BUF_TEXT };

    buf_printf(&x.text, STATUS_NODE_PRESSURE_PREFIX "%s. Threshold quantity: %s, available: %s. ",
               eviction_resource_name(s->resource), quantity_in_arena(&s->threshold, arena),
               quantity_in_arena(&s->available, arena));
    if (policy_usage(s, victim->usage) >= 0) {
        if (s->resource == RESOURCE_MEMORY)
            explain_pod_request(&x, victim);
        explain_container_requests(&x, victim, s->resource);
        explanation_annotate(&x, "starved_resource", eviction_resource_name(s->resource));
    }
    *ret_annotations = (struct json_map){ arena_copy(arena, x.annotations, sizeof(x.annotations)), x.annotations_len };
    const char *message = arena_strdup(arena, buf_str(&x.text));
    buf_done(&x.text);
    return message;
}

/* ---- local storage limits ---- */

const char *storage_limit_signal(enum storage_limit limit)
{
    static const char *const names[STORAGE_LIMIT_NR] = {
        [STORAGE_LIMIT_VOLUME] = "emptydirfs.limit",
        [STORAGE_LIMIT_POD] = "ephemeralpodfs.limit",
        [STORAGE_LIMIT_CONTAINER] = "ephemeralcontainerfs.limit",
    };

    return names[limit];
}

static const char *exceeded_volume_limit(const struct k8s_pod *pod, const struct pod_usage *usage, struct arena *arena)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];
        const struct k8s_quantity *limit = storage_volume_limit(volume);

        if (!limit)
            continue;
        for (size_t k = 0; k < usage->volumes_len; k++)
            if (str_eq(usage->volumes[k].name, volume->name) &&
                usage->volumes[k].files.bytes > k8s_quantity_value(limit))
                return arena_printf(arena, "Usage of EmptyDir volume \"%s\" exceeds the limit \"%s\". ", volume->name,
                                    quantity_in_arena(limit, arena));
    }
    return NULL;
}

static const char *exceeded_pod_limit(const struct k8s_pod *pod, const struct pod_usage *usage, struct arena *arena)
{
    const struct k8s_quantity limit = storage_pod_limit(pod);

    if (!limit.has ||
        pod_disk_amount(usage, RESOURCE_STORAGE, FILES_ON_NODEFS | FILES_ON_IMAGEFS) <= k8s_quantity_value(&limit))
        return NULL;
    return arena_printf(arena, "Pod ephemeral local storage usage exceeds the total limit of containers %s. ",
                        quantity_in_arena(&limit, arena));
}

static const char *exceeded_container_limit(const struct k8s_pod *pod, const struct pod_usage *usage,
                                            struct arena *arena)
{
    for (size_t i = 0; i < usage->containers_len; i++) {
        const struct container_usage *used = &usage->containers[i];
        /* As with the kubelet, a writable layer on a dedicated file system counts only for the pod's limit. */
        const int64_t bytes = used->logs.bytes + (usage->dedicated_imagefs ? 0 : used->layer.bytes);
        struct container_ref c;

        if (used->is_history || !containers_find(pod, used->name, &c))
            continue;
        const struct k8s_quantity limit = storage_container_limit(pod, &c);
        if (limit.has && bytes > k8s_quantity_value(&limit))
            return arena_printf(arena, "Container %s exceeded its local ephemeral storage limit \"%s\". ", used->name,
                                quantity_in_arena(&limit, arena));
    }
    return NULL;
}

const char *policy_exceeded_limit(const struct k8s_pod *pod, const struct pod_usage *usage, struct arena *arena,
                                  enum storage_limit *ret_limit)
{
    static const char *(*const checks[STORAGE_LIMIT_NR])(const struct k8s_pod *, const struct pod_usage *,
                                                         struct arena *) = {
        [STORAGE_LIMIT_VOLUME] = exceeded_volume_limit,
        [STORAGE_LIMIT_POD] = exceeded_pod_limit,
        [STORAGE_LIMIT_CONTAINER] = exceeded_container_limit,
    };

    for (enum storage_limit limit = 0; limit < STORAGE_LIMIT_NR && !pod_is_critical(pod); limit++) {
        const char *message = checks[limit](pod, usage, arena);

        if (message) {
            *ret_limit = limit;
            return message;
        }
    }
    return NULL;
}
