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
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/runtime_class.h"
#include "k8s/secret.h"
#include "k8s/service.h"
#include "k8s/workload.h"
#include "sources/manifest.h"
#include "sources/workload.h"

enum { GENERATED_LETTERS = 5 };

struct creation {
    const struct json_type *type;
    void *value; /* of that type; in the arena */
    struct k8s_object_meta *metadata;
    struct arena *arena;
    struct faults *faults;
};

/* ---- metadata ---- */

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
    return arena_printf(arena, "%s%s", prefix, end);
}

static void create_metadata(struct creation *c, bool has_namespace)
{
    const struct k8s_object_meta typed = *c->metadata;
    bool generate = str_empty(typed.name) && !str_empty(typed.generate_name);

    *c->metadata = (struct k8s_object_meta){
        .name = generate ? generated_name(typed.generate_name, c->arena) : typed.name,
        .generate_name = typed.generate_name,
        .namespace = has_namespace ? str_or(typed.namespace, "default") : NULL,
        .uid = typed.uid, /* a static pod keeps it; other pods get a new one later */
        .labels = typed.labels,
        .annotations = typed.annotations,
        .owner_references = typed.owner_references,
    };
    if (str_empty(c->metadata->name))
        faults_add(c->faults, "metadata.name", "", "Required value: name or generateName is required");
    else if (!value_is_dns_name(c->metadata->name, 253, true))
        value_invalid(c->faults, "metadata", ".name", c->metadata->name, subdomain_rule);
    if (has_namespace)
        value_check_label(c->faults, "metadata", ".namespace", c->metadata->namespace);
    metadata_validate(c->metadata, "metadata", c->faults);
}

/* ---- kinds ---- */

static void refuse_too_large(struct creation *c)
{
    faults_add(c->faults, "", "", "the object is too large");
}

/* Validates the pod and adds its defaults. at: the path of its spec. */
static void create_pod(struct creation *c, struct k8s_pod *pod, const char *at)
{
    pod_spec_validate(&pod->spec, at, c->faults);
    const struct k8s_pod *stored = pod_with_defaults(pod, c->arena);
    if (stored)
        *pod = *stored;
    else
        refuse_too_large(c);
}

/* A StatefulSet's claims are volumes of its pods, which the template mounts without declaring them. */
static bool add_claimed_volumes(struct k8s_pod_spec *spec, const struct k8s_stateful_set_spec *set, struct arena *arena)
{
    size_t own = spec->volumes.len, claims = set->volume_claim_templates.len;
    struct k8s_volume *volumes = arena_alloc(arena, (own + claims + 1) * sizeof(*volumes));

    if (!volumes)
        return false;
    if (own)
        memcpy(volumes, spec->volumes.items, own * sizeof(*volumes));
    for (size_t i = 0; i < claims; i++) {
        const char *name = set->volume_claim_templates.items[i].metadata.name;
        size_t k = 0;
        while (k < own && !str_eq(volumes[k].name, name))
            k++;
        if (k == own)
            volumes[spec->volumes.len++].name = name;
    }
    spec->volumes.items = volumes;
    return true;
}

static void create_workload(struct creation *c, const struct workload *w)
{
    struct k8s_pod_template *template = (struct k8s_pod_template *)w->template; /* ours: it lies in c->value */
    struct k8s_pod pod = { .metadata = template->metadata, .spec = template->spec };
    const char *policy = template->spec.restart_policy;
    AUTO(free) char *spec = xasprintf("%s.spec", w->at);
    AUTO(free) char *metadata = xasprintf("%s.metadata", w->at);

    metadata_validate(&template->metadata, metadata, c->faults);
    if (w->job && (str_empty(policy) || str_eq(policy, "Always"))) /* only the pods of a Job may end */
        faults_add(c->faults, spec, ".restartPolicy", "%s: supported values: \"OnFailure\", \"Never\"",
                   str_empty(policy) ? "Required value" : "Unsupported value: \"Always\"");
    if (!w->job && !str_empty(policy) && !str_eq(policy, "Always"))
        faults_add(c->faults, spec, ".restartPolicy", "Unsupported value: \"%s\": supported values: \"Always\"",
                   policy);
    for (size_t i = 0; w->selector && i < w->selector->match_labels.len; i++) {
        const struct json_pair *l = &w->selector->match_labels.items[i];
        if (!str_eq(json_map_get(&template->metadata.labels, l->key), l->value))
            faults_add(c->faults, metadata, ".labels", "Invalid value: `selector` does not match template `labels`");
    }
    if (w->set && !add_claimed_volumes(&pod.spec, w->set, c->arena))
        refuse_too_large(c);
    create_pod(c, &pod, spec);
    template->spec = pod.spec;
}

static void check_data_key(struct creation *c, const char *field, const char *key)
{
    static const char allowed[] = "-._0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    AUTO(free) char *at = xasprintf("%s[%s]", field, key);

    if (!*key || strlen(key) > 253 || key[strspn(key, allowed)] || str_eq(key, ".") || str_has_prefix(key, ".."))
        faults_add(c->faults, at, "",
                   "Invalid value: \"%s\": a valid config key must consist of alphanumeric characters, '-', '_' or '.'",
                   key);
}

static void check_data_size(struct creation *c, const struct json_map *texts, const struct json_bytes_map *bytes)
{
    size_t size = 0;

    for (size_t i = 0; i < texts->len; i++)
        size += strlen(str_or(texts->items[i].value, ""));
    for (size_t i = 0; i < bytes->len; i++)
        size += bytes->items[i].value.len;
    if (size > MIB)
        faults_add(c->faults, "data", "", "Too long: may not be more than %llu bytes", MIB);
}

static void create_config_map(struct creation *c, const struct k8s_config_map *map)
{
    check_data_size(c, &map->data, &map->binary_data);
    for (size_t i = 0; i < map->data.len; i++)
        check_data_key(c, "data", map->data.items[i].key);
    for (size_t i = 0; i < map->binary_data.len; i++)
        check_data_key(c, "binaryData", map->binary_data.items[i].key);
    for (size_t i = 0; i < map->binary_data.len; i++) {
        const char *key = map->binary_data.items[i].key;
        AUTO(free) char *at = xasprintf("data[%s]", key);
        if (json_map_get(&map->data, key))
            faults_add(c->faults, at, "", "Invalid value: \"%s\": duplicate of key present in binaryData", key);
    }
}

static void create_secret(struct creation *c, const struct k8s_secret *secret)
{
    static const struct {
        const char *type, *key;
    } required[] = {
        { "kubernetes.io/tls", "tls.crt" },
        { "kubernetes.io/tls", "tls.key" },
        { "kubernetes.io/ssh-auth", "ssh-privatekey" },
        { "kubernetes.io/dockercfg", ".dockercfg" },
        { "kubernetes.io/dockerconfigjson", ".dockerconfigjson" },
    };

    for (size_t i = 0; i < ARRAY_LEN(required); i++) {
        AUTO(free) char *field = xasprintf("[%s]", required[i].key);
        if (str_eq(secret->type, required[i].type) && !json_bytes_map_get(&secret->data, required[i].key) &&
            !json_map_get(&secret->string_data, required[i].key))
            value_required(c->faults, "data", field);
    }
    check_data_size(c, &secret->string_data, &secret->data);
    for (size_t i = 0; i < secret->data.len; i++)
        check_data_key(c, "data", secret->data.items[i].key);
    for (size_t i = 0; i < secret->string_data.len; i++)
        check_data_key(c, "stringData", secret->string_data.items[i].key);
}

static void create_service(struct creation *c, struct k8s_service *service)
{
    struct k8s_service_port *ports =
        arena_copy(c->arena, service->spec.ports.items, service->spec.ports.len * sizeof(*ports));
    bool external = str_eq(service->spec.type, "ExternalName");

    value_check_choice(c->faults, "spec", ".type", service->spec.type, "ClusterIP|NodePort|LoadBalancer|ExternalName");
    if (!service->spec.ports.len && !external && !str_eq(service->spec.cluster_ip, "None"))
        value_required(c->faults, "spec", ".ports");
    if (external && str_empty(service->spec.external_name))
        value_required(c->faults, "spec", ".externalName");
    for (size_t i = 0; ports && i < service->spec.ports.len; i++) {
        AUTO(free) char *at = xasprintf("spec.ports[%zu]", i);
        value_check_range(c->faults, at, ".port", ports[i].port, 1, 65535);
        value_check_choice(c->faults, at, ".protocol", ports[i].protocol, "TCP|UDP|SCTP");
        if (service->spec.ports.len > 1 && str_empty(ports[i].name))
            value_required(c->faults, at, ".name");
        ports[i].protocol = str_or(ports[i].protocol, "TCP");
        if (!ports[i].target_port.has || (!ports[i].target_port.is_int && !*ports[i].target_port.s))
            ports[i].target_port = (struct k8s_int_or_string){ .has = true, .is_int = true, .i = ports[i].port };
    }
    service->spec.type = str_or(service->spec.type, "ClusterIP");
    service->spec.ports.items = ports;
    service->status = (struct k8s_service_status){ .conditions = { .len = 0 } };
}

static void create_kind(struct creation *c)
{
    struct workload workload;

    if (workload_of(c->type, c->value, &workload)) {
        create_workload(c, &workload);
    } else if (c->type == &k8s_pod_type) {
        struct k8s_pod *pod = c->value;
        pod->status = (struct k8s_pod_status){ .phase = NULL };
        create_pod(c, pod, "spec");
    } else if (c->type == &k8s_config_map_type) {
        create_config_map(c, c->value);
    } else if (c->type == &k8s_secret_type) {
        create_secret(c, c->value);
    } else if (c->type == &k8s_service_type) {
        create_service(c, c->value);
    } else if (c->type == &k8s_runtime_class_type && str_empty(((struct k8s_runtime_class *)c->value)->handler)) {
        value_required(c->faults, "handler", "");
    }
}

/* ---- reading ---- */

struct unread {
    const struct faults *faults;
    const struct yaml_node *status; /* a server's, whatever is in it */
};

static bool is_unread(void *user, const struct yaml_node *node)
{
    const struct unread *u = user;

    for (size_t i = 0; i < u->faults->len; i++)
        if (u->faults->items[i].node == node)
            return true;
    return node == u->status;
}

struct k8s_object *object_create(const struct yaml_node *typed, const struct json_type *type, bool has_namespace,
                                 struct faults *faults, struct faults *unknown)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct creation c = { .type = type, .arena = arena, .faults = faults };
    struct unread unread = { .faults = faults, .status = yaml_get(typed, "status") };
    struct json_paths ignored = { .len = 0 };
    const struct json_decode_opts opts = { .unknown_below = "spec", .ret_unknown = &ignored };
    struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    strict_check(typed, type, faults, unknown);
    c.value = arena_alloc(arena, type->size);
    if (!c.value || yaml_write_json(typed, is_unread, &unread, &json) < 0) {
        refuse_too_large(&c);
        return NULL;
    }
    if (json_decode(type, buf_str(&json), json.len, &opts, arena, c.value, &err) < 0) {
        faults_add(faults, "", "", "%s", err.msg);
        return NULL;
    }
    c.metadata = metadata_in(type, c.value);
    create_metadata(&c, has_namespace);
    create_kind(&c);
    if (k8s_object_new(type, c.value, unknown->len ? &ignored : NULL, &object, &err) < 0)
        refuse_too_large(&c);
    return object;
}
