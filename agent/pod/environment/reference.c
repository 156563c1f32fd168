/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "environment/reference.h"

#include "base/json_nul.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/utf8.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "environment/field.h"
#include "environment/projected_pem.h"
#include "k8s/object.h"
#include "k8s/quantity.h"

enum { TOKEN_EXPIRATION_S = 3600 };
enum { UNINDEXED_OBJECTS_MAX = 8 };

JSON_TYPE(projected_pem, PROJECTED_PEM_FIELDS);

void references_done(struct references *r)
{
    free(r->items);
    map_done(&r->index);
    *r = (struct references){ 0 };
}

char *reference_key(const struct reference *ref)
{
    const char *text = ref->kind == REFERENCE_TOKEN ? ref->audience : ref->name;

    return xasprintf("%d %lld %zu %s", (int)ref->kind, (long long)ref->expiration_s, ref->source_index,
                     str_or(text, ""));
}

static void environment_reference_add(struct references *r, struct reference ref)
{
    AUTO(free) char *key = reference_key(&ref);
    const size_t number = (size_t)(uintptr_t)map_get(&r->index, key);

    if (number) {
        r->items[number - 1].optional &= ref.optional;
        r->items[number - 1].best_effort &= ref.best_effort;
        return;
    }
    r->items = xgrow(r->items, &r->cap, r->len + 1, sizeof(*r->items));
    r->items[r->len++] = ref;
    (void)map_put(&r->index, key, (void *)(uintptr_t)r->len);
}

static void environment_reference_add_named(struct references *r, enum reference_kind kind, const char *name,
                                            struct opt_bool optional)
{
    if (!str_empty(name))
        environment_reference_add(
            r, (struct reference){ .kind = kind, .name = name, .optional = optional.has && optional.value });
}

/* The name is NULL if the volume is not a claim. */
static struct reference reference_of_claim(const struct k8s_volume *v)
{
    if (v->ephemeral)
        return (struct reference){ .kind = REFERENCE_OWN_CLAIM, .name = v->name };
    return (struct reference){ .kind = REFERENCE_CLAIM,
                               .name = v->persistent_volume_claim ? v->persistent_volume_claim->claim_name : NULL };
}

static void references_add_claim(struct references *r, const struct k8s_volume *v)
{
    const struct reference ref = reference_of_claim(v);

    environment_reference_add_named(r, ref.kind, ref.name, (struct opt_bool){ .has = false });
}

/* A PersistentVolume names the mount point of a subPath, and its hostPath is checked for each container. Its group is
 * given to all containers, but the volume of an ephemeral container may never become available. */
static void references_add_used_claims(struct references *r, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        struct reference ref = reference_of_claim(v);

        if (str_empty(ref.name) || !pod_uses_volume(pod, v->name))
            continue;
        ref.optional = ref.best_effort = true;
        environment_reference_add(r, ref);
    }
}

/* What the container itself names. Its own claims are required. */
static void references_add_container(struct references *r, const struct k8s_pod *pod, const struct k8s_container *c)
{
    for (size_t i = 0; i < container_volumes_len(c); i++) {
        const struct k8s_volume *v = container_volume_at(pod, c, i);

        if (v)
            references_add_claim(r, v);
    }
    environment_reference_add(r, (struct reference){ .kind = REFERENCE_SERVICES, .optional = true });
    for (size_t i = 0; i < c->env_from.len; i++) {
        const struct k8s_env_from_source *from = &c->env_from.items[i];
        if (from->config_map_ref)
            environment_reference_add_named(r, REFERENCE_CONFIG_MAP, from->config_map_ref->name,
                                            from->config_map_ref->optional);
        if (from->secret_ref)
            environment_reference_add_named(r, REFERENCE_SECRET, from->secret_ref->name, from->secret_ref->optional);
    }
    for (size_t i = 0; i < c->env.len; i++) {
        const struct k8s_env_var_source *from = c->env.items[i].value_from;
        if (from && from->config_map_key_ref)
            environment_reference_add_named(r, REFERENCE_CONFIG_MAP, from->config_map_key_ref->name,
                                            from->config_map_key_ref->optional);
        if (from && from->secret_key_ref)
            environment_reference_add_named(r, REFERENCE_SECRET, from->secret_key_ref->name,
                                            from->secret_key_ref->optional);
    }
}

void references_of_container(struct references *r, const struct k8s_pod *pod, const struct k8s_container *c)
{
    references_add_used_claims(r, pod);
    references_add_container(r, pod, c);
}

static void environment_reference_add_projection(struct references *r, const struct k8s_volume *v, size_t index)
{
    const struct k8s_volume_projection *p = &v->projected->sources.items[index];

    if (p->cluster_trust_bundle || p->pod_certificate) {
        const enum reference_kind kind = p->pod_certificate ? REFERENCE_POD_CERTIFICATE : REFERENCE_TRUST_BUNDLE;
        environment_reference_add(
            r, (struct reference){ .kind = kind, .name = v->name, .projection = p, .source_index = index });
    }
    if (p->config_map)
        environment_reference_add_named(r, REFERENCE_CONFIG_MAP, p->config_map->name, p->config_map->optional);
    if (p->secret)
        environment_reference_add_named(r, REFERENCE_SECRET, p->secret->name, p->secret->optional);
    if (p->service_account_token) {
        const struct k8s_service_account_token_projection *t = p->service_account_token;
        environment_reference_add(r, (struct reference){ .kind = REFERENCE_TOKEN,
                                                         .audience = str_empty(t->audience) ? NULL : t->audience,
                                                         .expiration_s = t->expiration_seconds.has
                                                                             ? t->expiration_seconds.value
                                                                             : TOKEN_EXPIRATION_S });
    }
}

void references_of_volume(struct references *r, const struct k8s_volume *v)
{
    if (v->config_map)
        environment_reference_add_named(r, REFERENCE_CONFIG_MAP, v->config_map->name, v->config_map->optional);
    if (v->secret)
        environment_reference_add_named(r, REFERENCE_SECRET, v->secret->secret_name, v->secret->optional);
    references_add_claim(r, v);
    for (size_t i = 0; v->projected && i < v->projected->sources.len; i++)
        environment_reference_add_projection(r, v, i);
}

void references_of_volumes(struct references *r, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++)
        if (pod_uses_volume(pod, pod->spec.volumes.items[i].name))
            references_of_volume(r, &pod->spec.volumes.items[i]);
}

void references_of_pull_secrets(struct references *r, const struct k8s_pod *pod)
{
    struct reference ref = { .kind = REFERENCE_SECRET, .optional = true, .best_effort = true };

    for (size_t i = 0; i < pod->spec.image_pull_secrets.len; i++) {
        ref.name = pod->spec.image_pull_secrets.items[i].name;
        if (!str_empty(ref.name))
            environment_reference_add(r, ref);
    }
}

void references_of_sandbox(struct references *r, const struct k8s_pod *pod)
{
    environment_reference_add_named(r, REFERENCE_RUNTIME_CLASS, pod->spec.runtime_class_name,
                                    (struct opt_bool){ .has = false });
}

void references_of_pod(struct references *r, const struct k8s_pod *pod)
{
    references_add_used_claims(r, pod);
    for (size_t i = 0; i < containers_len(pod); i++)
        references_add_container(r, pod, containers_at(pod, i).spec);
    references_of_pull_secrets(r, pod);
    references_of_volumes(r, pod);
    references_of_sandbox(r, pod);
}

/* ---- sets ---- */

static struct reference reference_of_fetched(const struct fetched *f)
{
    return (struct reference){ .kind = f->kind,
                               .name = f->name,
                               .audience = f->audience,
                               .expiration_s = f->expiration_s,
                               .source_index = f->source_index };
}

/* A set can have an object several times. The first one counts. */
static void fetched_update_index(struct fetched_set *set)
{
    for (; set->len > UNINDEXED_OBJECTS_MAX && set->indexed_len < set->len; set->indexed_len++) {
        const struct reference ref = reference_of_fetched(&set->items[set->indexed_len]);
        AUTO(free) char *key = reference_key(&ref);

        if (!map_get(&set->index, key))
            (void)map_put(&set->index, key, (void *)(uintptr_t)(set->indexed_len + 1));
    }
}

const struct fetched *fetched_find(const struct fetched_set *set, const struct reference *ref)
{
    if (set->indexed_len > 0) {
        AUTO(free) char *key = reference_key(ref);
        const size_t number = (size_t)(uintptr_t)map_get(&set->index, key);

        return number ? &set->items[number - 1] : NULL;
    }
    for (const struct fetched *f = set->items; f && f < set->items + set->len; f++) {
        const bool has_name = ref->kind == REFERENCE_TOKEN ? str_eq(f->audience, ref->audience)
                                                           : str_eq(f->name, ref->name);

        if (f->kind == ref->kind && has_name && f->expiration_s == ref->expiration_s &&
            f->source_index == ref->source_index)
            return f;
    }
    return NULL;
}

static struct k8s_object *fetched_object(const struct fetched_set *set, struct reference ref)
{
    const struct fetched *f = fetched_find(set, &ref);

    return f ? f->object : NULL;
}

void fetched_add(struct fetched_set *set, const struct reference *ref, struct k8s_object *object)
{
    struct fetched *items = xgrow((void *)(uintptr_t)set->items, &set->cap, set->len + 1, sizeof(*items));

    items[set->len++] = (struct fetched){ .kind = ref->kind,
                                          .name = ref->name,
                                          .audience = ref->audience,
                                          .expiration_s = ref->expiration_s,
                                          .source_index = ref->source_index,
                                          .object = k8s_object_ref(object) };
    set->items = items;
    fetched_update_index(set);
}

void fetched_add_current(struct fetched_set *set, const struct reference *ref, struct k8s_object *object)
{
    fetched_add(set, ref, object);
    ((struct fetched *)(uintptr_t)set->items)[set->len - 1].is_current = true;
}

void fetched_add_service(struct fetched_set *set, struct k8s_object *service)
{
    struct k8s_object **services =
        xgrow((void *)(uintptr_t)set->services, &set->services_cap, set->services_len + 1, sizeof(*services));

    services[set->services_len++] = k8s_object_ref(service);
    set->services = services;
}

void fetched_done(struct fetched_set *set)
{
    for (size_t i = 0; i < set->len; i++)
        k8s_object_unref(set->items[i].object);
    for (size_t i = 0; i < set->services_len; i++)
        k8s_object_unref(set->services[i]);
    free((void *)(uintptr_t)set->items);
    free((void *)(uintptr_t)set->services);
    map_done(&set->index);
    *set = (struct fetched_set){ .len = 0 };
}

bool fetched_is_current(const struct fetched_set *set, const struct reference *ref)
{
    const struct fetched *f = fetched_find(set, ref);

    return f && f->is_current;
}

const struct k8s_object *fetched_get(const struct fetched_set *set, enum reference_kind kind, const char *name)
{
    return fetched_object(set, (struct reference){ .kind = kind, .name = name });
}

const struct k8s_object *fetched_projection(const struct fetched_set *set, enum reference_kind kind, const char *volume,
                                            size_t source_index)
{
    return fetched_object(set, (struct reference){ .kind = kind, .name = volume, .source_index = source_index });
}

struct k8s_object *fetched_persistent_volume(const struct fetched_set *set, const struct k8s_volume *claim)
{
    const struct reference ref = reference_of_claim(claim);

    return ref.name ? fetched_object(set, ref) : NULL;
}

const struct k8s_object *fetched_token(const struct fetched_set *set, const char *audience, int64_t expiration_s)
{
    return fetched_object(set, (struct reference){ .kind = REFERENCE_TOKEN,
                                                   .audience = str_or(audience, NULL),
                                                   .expiration_s = expiration_s ? expiration_s : TOKEN_EXPIRATION_S });
}

/* ---- fields of the pod and resources of a container ---- */

#define HUGE_PAGES "hugepages-"

struct field_args {
    const struct k8s_pod *pod;
    const struct pod_facts *facts;
    struct arena *arena;
};

static const char *field_join(const char *const *items, size_t len, struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (size_t i = 0; i < len; i++)
        buf_printf(&text, "%s%s", i ? "," : "", items[i]);
    return arena_strdup(arena, buf_str(&text));
}

static const char *first(const char *const *items, size_t len)
{
    return len ? items[0] : "";
}

static const char *get_name(const struct field_args *a)
{
    return a->pod->metadata.name;
}
static const char *get_namespace(const struct field_args *a)
{
    return a->pod->metadata.namespace;
}
static const char *get_uid(const struct field_args *a)
{
    return a->pod->metadata.uid;
}
static const char *get_node_name(const struct field_args *a)
{
    return str_or(a->pod->spec.node_name, a->facts->node_name);
}
static const char *get_service_account(const struct field_args *a)
{
    return a->pod->spec.service_account_name;
}
static const char *get_host_ip(const struct field_args *a)
{
    return first(a->facts->host_ips, a->facts->host_ips_len);
}
static const char *get_host_ips(const struct field_args *a)
{
    return field_join(a->facts->host_ips, a->facts->host_ips_len, a->arena);
}
static const char *get_pod_ip(const struct field_args *a)
{
    return a->pod->spec.host_network ? get_host_ip(a) : first(a->facts->pod_ips, a->facts->pod_ips_len);
}
static const char *get_pod_ips(const struct field_args *a)
{
    return a->pod->spec.host_network ? get_host_ips(a) : field_join(a->facts->pod_ips, a->facts->pod_ips_len, a->arena);
}

static const struct {
    const char *path;
    const char *(*get)(const struct field_args *args);
} fields[] = {
    { "metadata.name", get_name },
    { "metadata.namespace", get_namespace },
    { "metadata.uid", get_uid },
    { "spec.nodeName", get_node_name },
    { "spec.host", get_node_name }, /* the former name, which the API server still accepts */
    { "spec.serviceAccountName", get_service_account },
    { "status.hostIP", get_host_ip },
    { "status.hostIPs", get_host_ips },
    { "status.podIP", get_pod_ip },
    { "status.podIPs", get_pod_ips },
};

/* Controls, format characters, separators other than the space, private use, noncharacters and the unassigned planes */
static bool is_unprintable(uint32_t code)
{
    static const uint32_t ranges[][2] = {
        { 0x0, 0x1f },        { 0x7f, 0xa0 },       { 0xad, 0xad },       { 0x600, 0x605 },      { 0x61c, 0x61c },
        { 0x6dd, 0x6dd },     { 0x70e, 0x70f },     { 0x88f, 0x896 },     { 0x8e2, 0x8e2 },      { 0x1680, 0x1680 },
        { 0x180e, 0x180e },   { 0x2000, 0x200f },   { 0x2028, 0x202f },   { 0x205f, 0x206f },    { 0x3000, 0x3000 },
        { 0xd7fc, 0xf8ff },   { 0xfdd0, 0xfdef },   { 0xfefd, 0xff00 },   { 0xffef, 0xfffb },    { 0xfffe, 0xffff },
        { 0x110bd, 0x110bd }, { 0x110cd, 0x110cd }, { 0x13430, 0x1343f }, { 0x1bca0, 0x1bca3 },  { 0x1d173, 0x1d17a },
        { 0x1fffe, 0x1ffff }, { 0x2fffe, 0x2ffff }, { 0x3fffe, 0xe00ff }, { 0xe01f0, 0x10ffff },
    };

    for (size_t i = 0; i < ARRAY_LEN(ranges) && ranges[i][0] <= code; i++)
        if (code <= ranges[i][1])
            return true;
    return false;
}

/* Returns the number of bytes that it has consumed. */
static size_t put_quoted_character(struct buf *out, const unsigned char *s, size_t left)
{
    static const char escapes[] = "\aa\bb\ff\nn\rr\tt\vv\\\\\"\"";
    const size_t len = utf8_length(s, left);
    uint32_t code = len > 1 ? s[0] & (0x7fU >> len) : s[0];

    for (size_t i = 1; i < len; i++)
        code = code << 6 | (s[i] & 0x3fU);
    for (size_t i = 0; i + 1 < sizeof(escapes); i += 2) {
        if ((unsigned char)escapes[i] == code) {
            buf_printf(out, "\\%c", escapes[i + 1]);
            return 1;
        }
    }
    if (len > 0 && !is_unprintable(code))
        buf_add(out, s, len);
    else
        buf_printf(out, len <= 1 ? "\\x%02x" : len < 4 ? "\\u%04x" : "\\U%08x", code);
    return len > 0 ? len : 1;
}

/* A Go string literal, as the kubelet writes values of labels and annotations into files. */
static void put_quoted(struct buf *out, const char *text)
{
    AUTO(buf_done) struct buf bytes = BUF_INIT(SIZE_MAX);

    json_text_to_bytes(text, &bytes);
    buf_putc(out, '"');
    for (size_t at = 0; at < bytes.len;)
        at += put_quoted_character(out, (const unsigned char *)buf_str(&bytes) + at, bytes.len - at);
    buf_putc(out, '"');
}

static const char *format_map(const struct json_map *map, struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_DOWNWARD_BYTES);

    for (size_t i = 0; i < map->len; i++) {
        buf_printf(&text, "%s%s=", i ? "\n" : "", map->items[i].key);
        put_quoted(&text, map->items[i].value);
    }
    return buf_too_large(&text) ? NULL : arena_strndup(arena, buf_str(&text), text.len);
}

/* metadata.labels['key']: "key". NULL: another path. Caller owns. */
static char *subscript_of(const char *path, const char *prefix)
{
    size_t len = strlen(prefix), subscript = str_has_prefix(path, prefix) ? strlen(path + len) : 0;

    if (subscript < strlen("['']") || !str_has_prefix(path + len, "['") || !str_has_suffix(path, "']"))
        return NULL;
    return xstrndup(path + len + 2, subscript - strlen("['']"));
}

static const struct {
    const char *path;
    size_t offset; /* of the map in the metadata */
} maps[] = {
    { "metadata.labels", offsetof(struct k8s_object_meta, labels) },
    { "metadata.annotations", offsetof(struct k8s_object_meta, annotations) },
};

static bool map_value(const struct field_args *a, const char *path, bool in_volume, const char **ret)
{
    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        const struct json_map *map = (const void *)((const char *)&a->pod->metadata + maps[i].offset);
        AUTO(free) char *key = subscript_of(path, maps[i].path);
        if (in_volume && str_eq(path, maps[i].path)) {
            *ret = format_map(map, a->arena);
            return true;
        }
        if (key) {
            *ret = str_or(json_sorted_map_get(map, key), "");
            return true;
        }
    }
    return false;
}

int field_value(const struct k8s_pod *pod, const struct pod_facts *facts, const char *path, bool in_volume,
                struct arena *arena, const char **ret, struct err *err)
{
    const struct field_args args = { .pod = pod, .facts = facts, .arena = arena };
    const char *value = NULL;
    bool known = map_value(&args, str_or(path, ""), in_volume, &value);

    for (size_t i = 0; i < ARRAY_LEN(fields) && !known; i++)
        if (str_eq(path, fields[i].path)) {
            value = str_or(fields[i].get(&args), "");
            known = true;
        }
    if (!known)
        return err_set(err, -EINVAL, "unsupported fieldPath: %s", str_or(path, ""));
    if (!value)
        return err_set(err, -E2BIG, "fieldPath %s: the value is too long", path);
    *ret = value;
    return 0;
}

static const struct k8s_container *find_container(const struct k8s_pod *pod, const char *name)
{
    struct container_ref c;

    return containers_find(pod, name, &c) && c.kind != CONTAINER_EPHEMERAL ? c.spec : NULL;
}

/* Where no limit is set, what the node could give; huge pages are had with a limit alone. */
static const struct k8s_quantity *limit_of(const struct k8s_pod *pod, const struct k8s_container *c,
                                           const struct pod_facts *facts, const char *name)
{
    if (str_has_prefix(name, HUGE_PAGES))
        return k8s_resource_list_get(&c->resources.limits, name);
    const struct k8s_quantity *q = container_ceiling(pod, c, name);
    return (q && !k8s_quantity_is_zero(q)) || !facts->node_allocatable
               ? q
               : k8s_resource_list_get(facts->node_allocatable, name);
}

static bool is_resource(const char *name)
{
    return str_eq(name, "cpu") || str_eq(name, "memory") || str_eq(name, "ephemeral-storage") ||
           str_has_prefix(name, HUGE_PAGES);
}

/* Both positive, or value 0. */
static int64_t field_divide_up(int64_t value, int64_t divisor)
{
    return value / divisor + (value % divisor > 0);
}

int resource_value(const struct k8s_pod *pod, const struct k8s_container *container, const struct pod_facts *facts,
                   const struct k8s_resource_field_selector *selector, struct arena *arena, const char **ret,
                   struct err *err)
{
    const char *resource = str_or(selector->resource, "");
    bool limit = str_has_prefix(resource, "limits."), request = str_has_prefix(resource, "requests.");
    const char *name = limit || request ? strchr(resource, '.') + 1 : "";
    const struct k8s_container *c = str_empty(selector->container_name) ? container
                                                                        : find_container(pod, selector->container_name);
    bool is_cpu = str_eq(name, "cpu");

    if (!c)
        return err_set(err, -EINVAL, "container %s not found", str_or(selector->container_name, ""));
    if (!is_resource(name))
        return err_set(err, -EINVAL, "unsupported container resource : %s", resource);

    const struct k8s_quantity *set = limit ? limit_of(pod, c, facts, name)
                                           : k8s_resource_list_get(&c->resources.requests, name);
    struct k8s_quantity q = set ? *set : (struct k8s_quantity){ .whole = 0 };
    struct k8s_quantity one = k8s_quantity_from_value(1, K8S_DECIMAL_SI);
    const struct k8s_quantity *divisor =
        selector->divisor.has && !k8s_quantity_is_zero(&selector->divisor) ? &selector->divisor : &one;
    if (q.whole < 0 || q.nano < 0 || divisor->whole < 0 || divisor->nano < 0)
        return err_set(err, -EINVAL, "container resource %s: expected positive amounts", resource);
    int64_t value = is_cpu ? field_divide_up(k8s_quantity_milli(&q), k8s_quantity_milli(divisor))
                           : field_divide_up(k8s_quantity_value(&q), k8s_quantity_value(divisor));
    *ret = arena_printf(arena, "%lld", (long long)value);
    return *ret ? 0 : err_set(err, -E2BIG, "out of memory");
}
