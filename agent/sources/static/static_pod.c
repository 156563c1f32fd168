/* SPDX-License-Identifier: Apache-2.0 */
#include "static/static_pods.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/containers.h"
#include "environment/reference.h"
#include "k8s/time.h"

#define HASH   "kubernetes.io/config.hash"
#define SEEN   "kubernetes.io/config.seen"
#define MIRROR "kubernetes.io/config.mirror"

bool pod_is_mirror(const struct k8s_pod *pod)
{
    return json_map_get(&pod->metadata.annotations, MIRROR);
}

bool pod_is_mirror_of(const struct k8s_pod *mirror, const struct k8s_pod *pod)
{
    const char *hash = json_map_get(&mirror->metadata.annotations, MIRROR);

    return hash && str_eq(hash, json_map_get(&pod->metadata.annotations, HASH));
}

/* Returns the kind of API objects that it needs, which is not allowed: there may be no API server when it starts. NULL:
 * none. */
static const char *static_pod_refers_to(const struct k8s_pod *pod)
{
    static const char *const words[REFERENCE_KIND_NR] = { [REFERENCE_SECRET] = "secrets",
                                                          [REFERENCE_CONFIG_MAP] = "configmaps",
                                                          [REFERENCE_TRUST_BUNDLE] = "clustertrustbundles",
                                                          [REFERENCE_POD_CERTIFICATE] = "podcertificates",
                                                          [REFERENCE_TOKEN] =
                                                              "serviceaccounts (via projected volumes)" };
    AUTO(references_done) struct references r = { .len = 0 };

    if (!str_empty(pod->spec.service_account_name))
        return "serviceaccounts";
    references_of_pod(&r, pod);
    for (size_t i = 0; i < pod->spec.volumes.len; i++) /* also those that no container uses */
        references_of_volume(&r, &pod->spec.volumes.items[i]);
    for (size_t i = 0; i < r.len; i++)
        if (words[r.items[i].kind])
            return words[r.items[i].kind];
    if (pod->spec.resource_claims.len)
        return "resourceclaims";
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];

        if (v->persistent_volume_claim)
            return "persistentvolumeclaims";
        if (v->ephemeral)
            return "persistentvolumeclaims (via ephemeral volumes)";
        if (v->csi)
            return "csidrivers (via CSI volumes)";
    }
    return NULL;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct json_pair *)a)->key, ((const struct json_pair *)b)->key);
}

static bool annotate(struct json_map *map, const struct json_pair *more, size_t len, struct arena *arena)
{
    struct json_pair *items = arena_alloc(arena, (map->len + len) * sizeof(*items));
    size_t kept = 0;

    if (!items)
        return false;
    for (size_t i = 0; i < map->len; i++) {
        bool replaced = false;

        for (size_t n = 0; n < len; n++)
            replaced = replaced || str_eq(map->items[i].key, more[n].key);
        if (!replaced)
            items[kept++] = map->items[i];
    }
    for (size_t n = 0; n < len; n++)
        items[kept++] = more[n];
    qsort(items, kept, sizeof(*items), by_key);
    *map = (struct json_map){ items, kept };
    return true;
}

static uint64_t place_hash(const struct static_origin *o)
{
    AUTO(free) char *place = xasprintf("%s:%s:%s", o->source, o->place, o->node_name);

    return str_hash(place, strlen(place));
}

bool static_pod_is_of(const struct k8s_pod *pod, const struct static_origin *o)
{
    char end[17];

    (void)snprintf(end, sizeof(end), "%016llx", (unsigned long long)place_hash(o));
    return str_eq(pod_source(pod), o->source) && strlen(pod->metadata.uid) == 32 && str_eq(pod->metadata.uid + 16, end);
}

int static_pod_make(const struct k8s_object *read, const struct static_origin *o, struct k8s_object **ret,
                    struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_pod pod = *K8S_OBJECT_AS(read, k8s_pod);
    const char *refers = static_pod_refers_to(&pod);
    char *name = arena_printf(arena, "%s-%s", pod.metadata.name, o->node_name);
    size_t tolerations_len = pod.spec.tolerations.len;
    struct k8s_toleration *tolerations = arena_alloc(arena, (tolerations_len + 1) * sizeof(*tolerations));
    char seen[K8S_TIME_TEXT_BYTES];

    if (refers)
        return err_set(err, -EINVAL, "static pods may not reference %s", refers);
    if (!name || !tolerations)
        return err_set(err, -E2BIG, "the pod is too large");
    for (char *c = name + strlen(pod.metadata.name); *c; c++)
        *c = (char)tolower((unsigned char)*c);
    /* From the manifest and its place alone, so that a newer agent finds the same pod. */
    if (str_empty(pod.metadata.uid))
        pod.metadata.uid =
            arena_printf(arena, "%016llx%016llx", (unsigned long long)o->text_hash, (unsigned long long)place_hash(o));
    pod.metadata.name = name;
    for (size_t i = 0; i < tolerations_len; i++)
        tolerations[i] = pod.spec.tolerations.items[i];
    /* It stays, whatever happens to the node. */
    tolerations[tolerations_len] = (struct k8s_toleration){ .operator= "Exists", .effect = "NoExecute" };
    pod.spec.tolerations.items = tolerations;
    pod.spec.tolerations.len++;
    pod.spec.node_name = o->node_name;
    pod.status.phase = "Pending";
    pod.status.qos_class = NULL; /* A manifest that was exported and then edited has an outdated one. */
    (void)k8s_time_print(o->seen_wall_ns, 9, seen);
    const struct json_pair marks[] = { { HASH, pod.metadata.uid }, { SEEN, seen }, { POD_SOURCE, o->source } };
    if (!pod.metadata.uid || !annotate(&pod.metadata.annotations, marks, ARRAY_LEN(marks), arena) ||
        k8s_object_new(&k8s_pod_type, &pod, k8s_object_unknown(read), ret, err) < 0)
        return err_set(err, -E2BIG, "the pod is too large");
    return 0;
}

bool static_pod_is_equivalent(const struct k8s_pod *running, const struct k8s_pod *pod, const struct static_origin *o)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_object_meta meta = pod->metadata;
    const struct json_pair marks[] = { { HASH, running->metadata.uid },
                                       { SEEN, json_map_get(&running->metadata.annotations, SEEN) } };

    meta.uid = running->metadata.uid;
    return str_eq(running->metadata.name, meta.name) && static_pod_is_of(running, o) && static_pod_is_of(pod, o) &&
           annotate(&meta.annotations, marks, ARRAY_LEN(marks), arena) &&
           json_equal(&k8s_object_meta_type, &running->metadata, &meta) &&
           json_equal(&k8s_pod_spec_type, &running->spec, &pod->spec);
}

struct k8s_object *static_pod_deny(struct k8s_object *read)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_pod pod = *K8S_OBJECT_AS(read, k8s_pod);
    const struct json_pair mark = { POD_SOURCE, "api" };
    struct k8s_object *ret = NULL;

    if (!pod_is_static(&pod))
        return k8s_object_ref(read);
    if (annotate(&pod.metadata.annotations, &mark, 1, arena))
        (void)k8s_object_new(&k8s_pod_type, &pod, k8s_object_unknown(read), &ret, NULL);
    return ret;
}

const struct k8s_pod *pod_mirror(const struct k8s_pod *pod, const char *node_uid, struct arena *arena)
{
    struct k8s_pod *mirror = arena_copy(arena, pod, sizeof(*pod));
    struct k8s_owner_reference *owner = ARENA_NEW(arena, struct k8s_owner_reference);
    const struct json_pair mark = { MIRROR, json_map_get(&pod->metadata.annotations, HASH) };

    if (!mirror || !owner || !annotate(&mirror->metadata.annotations, &mark, 1, arena))
        return NULL;
    *owner = (struct k8s_owner_reference){ .api_version = "v1",
                                           .kind = "Node",
                                           .name = pod->spec.node_name,
                                           .uid = node_uid,
                                           .controller = { .has = true, .value = true } };
    mirror->metadata.owner_references.items = owner;
    mirror->metadata.owner_references.len = 1;
    mirror->metadata.uid = NULL;
    mirror->metadata.resource_version = NULL; /* An exported manifest has one, and the API server rejects it. */
    mirror->status = (struct k8s_pod_status){ .phase = NULL };
    return mirror;
}
