/* SPDX-License-Identifier: Apache-2.0 */
/*
 * create.c - turns typed text into a stored object. An unreadable value counts as absent, so that the rest can still be
 * checked, and one run reports everything.
 */
#include "create.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/str.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/service.h"
#include "k8s/workload.h"
#include "manifest/workload.h"
#include "validate.h"

enum { GENERATED_LETTERS = 5, GENERATED_PREFIX_MAX = 63 - GENERATED_LETTERS };

/* The functions below stop where the arena is full; object_create() checks that once, at the end. */

/* ---- before validation ---- */

static struct k8s_object_meta *metadata_in(const struct json_type *type, void *value)
{
    size_t n;
    const struct json_field *fields = type->fields(&n);

    for (size_t i = 0; i < n; i++)
        if (fields[i].type == &k8s_object_meta_type && fields[i].storage == JSON_IN_PLACE)
            return (void *)((char *)value + fields[i].offset);
    return NULL;
}

/* As in Kubernetes, there are no vowels, so that it never forms a word. */
static const char *generated_name(const char *prefix, struct arena *arena)
{
    static const char letters[] = "bcdfghjklmnpqrstvwxz2456789";
    unsigned char random[GENERATED_LETTERS];
    char end[GENERATED_LETTERS + 1] = "";

    if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random))
        abort();
    for (size_t i = 0; i < sizeof(random); i++)
        end[i] = letters[random[i] % (sizeof(letters) - 1)];
    return arena_printf(arena, "%.*s%s", GENERATED_PREFIX_MAX, prefix, end);
}

/* The controller sets the host name, and each claim template adds a volume or replaces the one of its name. */
static void prepare_stateful_set(struct k8s_stateful_set_spec *set, struct arena *arena)
{
    struct k8s_pod_spec *spec = &set->template.spec;
    size_t claims = set->volume_claim_templates.len;
    struct k8s_volume *volumes = arena_alloc(arena, (spec->volumes.len + claims + 1) * sizeof(*volumes));
    static const struct k8s_persistent_volume_claim_volume_source placeholder = { .claim_name = "claim" };

    spec->hostname = spec->subdomain = NULL;
    if (!volumes)
        return;
    size_t len = 0;
    for (size_t i = 0; i < spec->volumes.len + claims; i++) {
        const bool own = i < spec->volumes.len;
        const char *name = own ? spec->volumes.items[i].name
                               : set->volume_claim_templates.items[i - spec->volumes.len].metadata.name;
        bool claimed = false, present = false;
        for (size_t k = 0; k < claims; k++)
            claimed = claimed || str_eq(set->volume_claim_templates.items[k].metadata.name, name);
        for (size_t k = 0; k < len && claimed; k++)
            present = present || str_eq(volumes[k].name, name);
        if (own && !claimed)
            volumes[len++] = spec->volumes.items[i];
        else if (!present)
            volumes[len++] = (struct k8s_volume){ .name = name, .persistent_volume_claim = &placeholder };
    }
    spec->volumes.len = len;
    spec->volumes.items = volumes;
}

static void prepare(const struct creation *c, void *value, struct arena *arena)
{
    struct k8s_object_meta *meta = metadata_in(c->type, value);

    if (str_empty(meta->name) && !str_empty(meta->generate_name))
        meta->name = generated_name(meta->generate_name, arena);
    meta->namespace = c->has_namespace ? str_or(meta->namespace, "default") : NULL;
    if (c->type == &k8s_stateful_set_type)
        prepare_stateful_set(&((struct k8s_stateful_set *)value)->spec, arena);
    if (c->is_static)
        ((struct k8s_pod *)value)->spec.node_name = NULL;
}

/* ---- after validation ---- */

static void default_pod(struct k8s_pod *pod, struct arena *arena)
{
    const struct k8s_pod *stored = pod_with_defaults(pod, arena);

    if (stored)
        *pod = *stored;
}

static void default_service(struct k8s_service_spec *spec, struct arena *arena)
{
    struct k8s_service_port *ports = arena_copy(arena, spec->ports.items, spec->ports.len * sizeof(*ports));

    for (size_t i = 0; ports && i < spec->ports.len; i++) {
        ports[i].protocol = str_or(ports[i].protocol, "TCP");
        if (!ports[i].target_port.i && str_empty(ports[i].target_port.s))
            ports[i].target_port = (struct k8s_int_or_string){ .has = true, .is_int = true, .i = ports[i].port };
    }
    spec->type = str_or(spec->type, "ClusterIP");
    spec->ports.items = ports;
}

static void complete_object(const struct json_type *type, void *value, struct arena *arena)
{
    struct k8s_object_meta *meta = metadata_in(type, value);
    struct workload workload;

    *meta = (struct k8s_object_meta){
        .name = meta->name,
        .generate_name = meta->generate_name,
        .namespace = meta->namespace,
        .uid = meta->uid, /* a static pod keeps it; other pods get a new one later */
        .labels = meta->labels,
        .annotations = meta->annotations,
        .owner_references = meta->owner_references,
    };
    if (workload_of(type, value, &workload)) {
        struct k8s_pod_template *template = (struct k8s_pod_template *)workload.template; /* It lies in value. */
        struct k8s_pod pod = { .spec = template->spec };
        default_pod(&pod, arena);
        template->spec = pod.spec;
    } else if (type == &k8s_pod_type) {
        default_pod(value, arena);
    } else if (type == &k8s_service_type) {
        default_service(&((struct k8s_service *)value)->spec, arena);
    }
}

static struct k8s_object *refuse_too_large(const struct creation *c)
{
    faults_add(c->faults, "", "the object is too large");
    return NULL;
}

struct k8s_object *object_create(const struct yaml_node *root, const struct creation *c)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    void *value = arena_alloc(arena, c->type->size);
    struct json_paths unknown = { .len = 0 };
    const struct json_decode_opts opts = { .unknown_below = "spec", .ret_unknown = &unknown };
    struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    strict_convert(root, c, &json);
    if (!value || buf_too_large(&json))
        return refuse_too_large(c);
    if (json_decode(c->type, buf_str(&json), json.len, &opts, arena, value, &err) < 0) {
        faults_add(c->faults, "", "%s", err.msg);
        return NULL;
    }
    prepare(c, value, arena);
    validate(&(struct validation){ .creation = c, .type = c->type, .value = value, .path = "" });
    complete_object(c->type, value, arena);
    if (arena_failed(arena) || k8s_object_new(c->type, value, &unknown, &object, &err) < 0)
        return refuse_too_large(c);
    return object;
}
