/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_defaults.c - the defaults of core/v1 Pod that an API server fills in at admission.
 * Spec: the "+optional … defaults to" notes of the core/v1 types.
 */
#include "manifest/manifest.h"

#include <stddef.h>
#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "create.h"
#include "k8s/pod.h"

unsigned volume_sources(const struct k8s_volume *v)
{
    const void *members[sizeof(*v) / sizeof(const void *)];
    unsigned n = 0;

    _Static_assert(sizeof(*v) % sizeof(const void *) == 0 && offsetof(struct k8s_volume, name) == 0,
                   "a volume is its name and a pointer for each source");
    memcpy(members, v, sizeof(members));
    for (size_t i = 1; i < ARRAY_LEN(members); i++)
        n += members[i] != NULL;
    return n;
}

int64_t pod_grace_period(const struct k8s_pod_spec *spec)
{
    const struct opt_i64 seconds = spec->termination_grace_period_seconds;

    return !seconds.has ? 30 : seconds.value < 0 ? 1 : seconds.value;
}

struct k8s_quantity resource_rounded(const struct k8s_quantity *q)
{
    enum { MILLI = 1000 * 1000 };
    const int32_t excess = q->nano % MILLI;
    const struct k8s_quantity missing = { .nano = (excess < 0 ? -MILLI : MILLI) - excess, .has = true };

    return excess ? k8s_quantity_add(q, &missing) : *q;
}

static void default_string(const char **s, const char *value)
{
    if (str_empty(*s))
        *s = value;
}

static void default_i32(int32_t *n, int32_t value)
{
    if (*n == 0)
        *n = value;
}

/* Always for the tag "latest", which is meant when there is neither a tag nor a digest. The file of a node has none,
 * whatever is in its name. */
static const char *pull_policy_of(const char *image)
{
    if (image && str_has_prefix(image, "file:/"))
        return "Always";
    size_t len = strcspn(str_or(image, ""), "@");
    AUTO(free) char *tagged = xstrndup(str_or(image, ""), len);
    const char *slash = strrchr(tagged, '/');
    const char *colon = strchr(slash ? slash : tagged, ':');
    bool has_digest = image && image[len] == '@';

    return colon ? (str_eq(colon, ":latest") ? "Always" : "IfNotPresent") : has_digest ? "IfNotPresent" : "Always";
}

/* The functions below stop where the arena is full; pod_with_defaults() checks that once, at the end. */

static void round_resources(struct k8s_resource_list *list, struct arena *arena)
{
    struct k8s_resource *items = arena_copy(arena, list->items, list->len * sizeof(*items));

    for (size_t i = 0; items && i < list->len; i++)
        items[i].quantity = resource_rounded(&items[i].quantity);
    list->items = items ? items : list->items;
}

/* A limit without a request is also the request. */
static void default_requests(struct k8s_resource_requirements *r, struct arena *arena)
{
    struct k8s_resource *items = arena_alloc(arena, (r->requests.len + r->limits.len + 1) * sizeof(*items));
    size_t n = r->requests.len;

    if (!items)
        return;
    for (size_t i = 0; i < r->requests.len; i++)
        items[i] = r->requests.items[i];
    for (size_t i = 0; i < r->limits.len; i++)
        if (!k8s_resource_list_get(&r->requests, r->limits.items[i].name))
            items[n++] = r->limits.items[i];
    k8s_resources_sort(items, n);
    r->requests.items = items;
    r->requests.len = n;
}

static void default_ports(struct k8s_container *c, bool host_network, struct arena *arena)
{
    struct k8s_container_port *ports = arena_copy(arena, c->ports.items, c->ports.len * sizeof(*ports));

    for (size_t i = 0; ports && i < c->ports.len; i++) {
        default_string(&ports[i].protocol, "TCP");
        if (host_network)
            default_i32(&ports[i].host_port, ports[i].container_port);
    }
    c->ports.items = ports ? ports : c->ports.items;
}

static void default_env(struct k8s_container *c, struct arena *arena)
{
    struct k8s_env_var *env = arena_copy(arena, c->env.items, c->env.len * sizeof(*env));

    for (size_t i = 0; env && i < c->env.len; i++) {
        const struct k8s_env_var_source *from = env[i].value_from;
        if (!from || !from->field_ref || !str_empty(from->field_ref->api_version))
            continue;
        struct k8s_env_var_source *source = arena_copy(arena, from, sizeof(*from));
        struct k8s_object_field_selector *field = arena_copy(arena, from->field_ref, sizeof(*field));
        if (!source || !field)
            return;
        field->api_version = "v1";
        source->field_ref = field;
        env[i].value_from = source;
    }
    c->env.items = env ? env : c->env.items;
}

static void default_http_get(const struct k8s_http_get_action **get, struct arena *arena)
{
    struct k8s_http_get_action *copy = *get ? arena_copy(arena, *get, sizeof(*copy)) : NULL;

    if (!copy)
        return;
    default_string(&copy->path, "/");
    default_string(&copy->scheme, "HTTP");
    *get = copy;
}

static void default_probe(const struct k8s_probe **probe, struct arena *arena)
{
    struct k8s_probe *copy = *probe ? arena_copy(arena, *probe, sizeof(*copy)) : NULL;

    if (!copy)
        return;
    default_http_get(&copy->http_get, arena);
    default_i32(&copy->timeout_seconds, 1);
    default_i32(&copy->period_seconds, 10);
    default_i32(&copy->success_threshold, 1);
    default_i32(&copy->failure_threshold, 3);
    *probe = copy;
}

static void default_hook(const struct k8s_lifecycle_handler **hook, struct arena *arena)
{
    struct k8s_lifecycle_handler *copy = *hook ? arena_copy(arena, *hook, sizeof(*copy)) : NULL;

    if (!copy)
        return;
    default_http_get(&copy->http_get, arena);
    *hook = copy;
}

static void default_containers(const struct k8s_container **items, size_t len, bool host_network, struct arena *arena)
{
    struct k8s_container *copy = arena_copy(arena, *items, len * sizeof(*copy));

    for (size_t i = 0; copy && i < len; i++) {
        struct k8s_container *c = &copy[i];
        struct k8s_lifecycle *lifecycle = c->lifecycle ? arena_copy(arena, c->lifecycle, sizeof(*lifecycle)) : NULL;
        default_string(&c->termination_message_path, "/dev/termination-log");
        default_string(&c->termination_message_policy, "File");
        default_string(&c->image_pull_policy, pull_policy_of(c->image));
        round_resources(&c->resources.limits, arena);
        round_resources(&c->resources.requests, arena);
        default_requests(&c->resources, arena);
        default_ports(c, host_network, arena);
        default_env(c, arena);
        default_probe(&c->liveness_probe, arena);
        default_probe(&c->readiness_probe, arena);
        default_probe(&c->startup_probe, arena);
        if (!lifecycle)
            continue;
        default_hook(&lifecycle->post_start, arena);
        default_hook(&lifecycle->pre_stop, arena);
        c->lifecycle = lifecycle;
    }
    *items = copy ? copy : *items;
}

static const struct opt_i32 mode_0644 = { .has = true, .value = 0644 };

#define DEFAULT_MODE(volume, member, type, arena)                                           \
    do {                                                                                    \
        if ((volume)->member && !(volume)->member->default_mode.has) {                      \
            struct type *source_ = arena_copy((arena), (volume)->member, sizeof(*source_)); \
            if (!source_)                                                                   \
                return;                                                                     \
            source_->default_mode = mode_0644;                                              \
            (volume)->member = source_;                                                     \
        }                                                                                   \
    } while (0)

static void default_tokens(const struct k8s_projected_volume_source **projected, struct arena *arena)
{
    static const struct opt_i64 hour_s = { .has = true, .value = 3600 };
    struct k8s_projected_volume_source *copy = arena_copy(arena, *projected, sizeof(*copy));
    struct k8s_volume_projection *sources =
        copy ? arena_copy(arena, copy->sources.items, copy->sources.len * sizeof(*sources)) : NULL;

    if (!sources)
        return;
    for (size_t i = 0; i < copy->sources.len; i++) {
        const struct k8s_service_account_token_projection *t = sources[i].service_account_token;
        if (!t || t->expiration_seconds.has)
            continue;
        struct k8s_service_account_token_projection *token = arena_copy(arena, t, sizeof(*t));
        if (!token)
            return;
        token->expiration_seconds = hour_s;
        sources[i].service_account_token = token;
    }
    copy->sources.items = sources;
    *projected = copy;
}

static void default_volume(struct k8s_volume *v, struct arena *arena)
{
    static const struct k8s_empty_dir_volume_source empty_dir;

    if (volume_sources(v) == 0)
        v->empty_dir = &empty_dir;
    DEFAULT_MODE(v, secret, k8s_secret_volume_source, arena);
    DEFAULT_MODE(v, config_map, k8s_config_map_volume_source, arena);
    DEFAULT_MODE(v, downward_api, k8s_downward_api_volume_source, arena);
    DEFAULT_MODE(v, projected, k8s_projected_volume_source, arena);
    if (v->projected)
        default_tokens(&v->projected, arena);
}

struct k8s_pod *pod_with_defaults(const struct k8s_pod *pod, struct arena *arena)
{
    static const struct opt_bool yes = { .has = true, .value = true };
    static const struct k8s_pod_security_context no_security_context;
    struct k8s_pod *copy = arena_copy(arena, pod, sizeof(*pod));
    struct k8s_volume *volumes = arena_copy(arena, pod->spec.volumes.items, pod->spec.volumes.len * sizeof(*volumes));

    if (!copy || !volumes)
        return NULL;
    struct k8s_pod_spec *spec = &copy->spec;
    default_string(&copy->api_version, "v1");
    default_string(&copy->kind, "Pod");
    default_string(&copy->metadata.namespace, "default");
    default_string(&spec->restart_policy, "Always");
    default_string(&spec->dns_policy, "ClusterFirst");
    default_string(&spec->scheduler_name, "default-scheduler");
    if (!str_empty(spec->service_account))
        default_string(&spec->service_account_name, spec->service_account);
    spec->termination_grace_period_seconds = (struct opt_i64){ .has = true, .value = pod_grace_period(spec) };
    if (!spec->enable_service_links.has)
        spec->enable_service_links = yes;
    if (!spec->security_context)
        spec->security_context = &no_security_context;
    default_containers(&spec->containers.items, spec->containers.len, spec->host_network, arena);
    default_containers(&spec->init_containers.items, spec->init_containers.len, spec->host_network, arena);
    for (size_t i = 0; i < spec->volumes.len; i++)
        default_volume(&volumes[i], arena);
    spec->volumes.items = volumes;
    return arena_failed(arena) ? NULL : copy;
}
