/* SPDX-License-Identifier: Apache-2.0 */
#include "late_objects.h"

#include <ctype.h>
#include <string.h>

#include "base/mem.h"
#include "base/now.h"
#include "base/str.h"
#include "decide/containers.h"
#include "k8s/config_map.h"
#include "k8s/secret.h"

#define SERVICE_INFIX "_SERVICE_"

enum { SERVICE_NAME_MAX = 63, SAME_COMMAND_S = 5 };

/* ---- Templates ---- */

static const char *controller_uid(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->metadata.owner_references.len; i++)
        if (pod->metadata.owner_references.items[i].controller.value)
            return pod->metadata.owner_references.items[i].uid;
    return NULL;
}

uint64_t template_hash(const struct k8s_pod *pod)
{
    const char *controller = controller_uid(pod);

    if (!controller)
        return 0;
    const char *revision = json_sorted_map_get(&pod->metadata.labels, "controller-revision-hash");
    AUTO(free) char *key = xasprintf("%s %s", controller, str_or(revision, ""));

    return str_hash(key, strlen(key));
}

static struct recent_template *template_find_or_add(struct recent_templates *t, uint64_t hash, int64_t now_boot_ms)
{
    for (size_t i = 0; i < t->added && i < RECENT_TEMPLATES_MAX; i++)
        if (t->items[i].hash == hash)
            return &t->items[i];

    struct recent_template *oldest = &t->items[t->added % RECENT_TEMPLATES_MAX];

    *oldest = (struct recent_template){ .hash = hash, .first_boot_ms = now_boot_ms };
    t->added++;
    return oldest;
}

int64_t template_age_ms(struct recent_templates *t, uint64_t hash, bool has_pods, int64_t now_boot_ms)
{
    if (!hash)
        return 0;
    struct recent_template *item = template_find_or_add(t, hash, now_boot_ms);

    /* A rollback brings an old ReplicaSet back. The short pods of a Job follow each other without such a pause. */
    if (!has_pods && now_boot_ms - item->last_boot_ms > SAME_COMMAND_S * INT64_C(1000))
        item->first_boot_ms = now_boot_ms;
    item->last_boot_ms = now_boot_ms;
    return now_boot_ms - item->first_boot_ms;
}

/* ---- ConfigMaps and Secrets ---- */

static bool has_mutable_settings(const struct k8s_object *object)
{
    const struct k8s_config_map *map = K8S_OBJECT_AS(object, k8s_config_map);
    const struct k8s_secret *secret = K8S_OBJECT_AS(object, k8s_secret);

    if (map)
        return !map->immutable.value;
    return secret && !secret->immutable.value;
}

bool object_may_be_reapplied(const struct k8s_object *object, const struct k8s_pod *pod)
{
    if (!has_mutable_settings(object))
        return false;
    const struct k8s_object_meta *meta = k8s_object_metadata(object);

    if (!json_sorted_map_get(&meta->annotations, "kubectl.kubernetes.io/last-applied-configuration"))
        return false;
    return meta->creation_timestamp.unix_ns / NS_PER_S + SAME_COMMAND_S <
           pod->metadata.creation_timestamp.unix_ns / NS_PER_S;
}

/* ---- Services ---- */

static bool is_variable_character(char c)
{
    return isupper((unsigned char)c) || isdigit((unsigned char)c) || c == '_';
}

/* Returns the name of the Service whose variable has that infix in text, or NULL. The caller frees it. */
static char *service_name_at(const char *text, const char *infix)
{
    const char *suffix = infix + strlen(SERVICE_INFIX);
    const char *begin = infix;

    if (!str_has_prefix(suffix, "HOST") && !str_has_prefix(suffix, "PORT"))
        return NULL;
    while (begin > text && infix - begin <= SERVICE_NAME_MAX && is_variable_character(begin[-1]))
        begin--;
    if (begin == infix || infix - begin > SERVICE_NAME_MAX)
        return NULL;

    char *name = xstrndup(begin, (size_t)(infix - begin));
    for (char *p = name; *p; p++)
        *p = *p == '_' ? '-' : (char)tolower((unsigned char)*p);
    return name;
}

static void add_named_services(const char *text, struct map *names)
{
    if (!text)
        return;
    for (const char *infix = strstr(text, SERVICE_INFIX); infix; infix = strstr(infix + 1, SERVICE_INFIX)) {
        AUTO(free) char *name = service_name_at(text, infix);

        if (name)
            (void)map_put(names, name, names);
    }
}

void pod_find_named_services(const struct k8s_pod *pod, struct map *ret_names)
{
    AUTO(map_done) struct map defined = MAP_INIT; /* The pod sets these variables itself. */
    const char *name;

    if (pod->spec.enable_service_links.has && !pod->spec.enable_service_links.value)
        return;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t k = 0; k < c->command.len; k++)
            add_named_services(c->command.items[k], ret_names);
        for (size_t k = 0; k < c->args.len; k++)
            add_named_services(c->args.items[k], ret_names);
        for (size_t k = 0; k < c->env.len; k++) {
            add_named_services(c->env.items[k].value, ret_names);
            add_named_services(c->env.items[k].name, &defined);
        }
    }
    for (size_t i = 0; map_next(&defined, &i, &name, NULL);)
        (void)map_remove(ret_names, name);
    (void)map_remove(ret_names, "kubernetes"); /* It is in another namespace. */
}
