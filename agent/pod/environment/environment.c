/* SPDX-License-Identifier: Apache-2.0 */
#include "environment/environment.h"

#include <ctype.h>
#include <errno.h>

#include "base/err.h"
#include "base/json_nul.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/secret.h"
#include "k8s/service_brief.h"

static const char reason[] = "CreateContainerConfigError";

/* The work for envFrom is the product of its sources and their keys, and an overridden name takes no memory. So the
 * names have a limit of their own, which is above the 6 MiB that Linux passes to a program. */
enum { ENV_FROM_MIB = 8, ENV_FROM_BYTES_PER_NAME = 32 };

struct build {
    struct env *env;
    struct env visible; /* env and services: what $(NAME) sees */
    const struct k8s_pod *pod;
    const struct k8s_container *container;
    const struct pod_facts *facts;
    const struct fetched_set *fetched;
    size_t env_from_bytes;
    struct buf skipped;
    struct err *err;
};

void env_init(struct env *e, struct arena *arena)
{
    *e = (struct env){ .arena = arena };
}

void env_done(struct env *e)
{
    free(e->items);
    map_done(&e->index);
    *e = (struct env){ .arena = e->arena };
}

static struct env_var *environment_find(const struct env *e, const char *name)
{
    size_t place = (size_t)(uintptr_t)map_get(&e->index, name);
    return place ? &e->items[place - 1] : NULL;
}

const char *env_get(const struct env *e, const char *name)
{
    const struct env_var *v = environment_find(e, name);
    return v ? v->value : NULL;
}

int env_set(struct env *e, const char *name, const char *value, struct err *err)
{
    struct env_var *v = environment_find(e, name);
    const char *copy = arena_strdup(e->arena, value);
    const char *key = v ? v->name : arena_strdup(e->arena, name);

    if (!copy || !key || (!v && e->len >= LIMIT_ENV_VARS))
        return err_set_reason(err, -E2BIG, reason, "the environment is too large");
    if (!v) {
        e->items = xgrow(e->items, &e->cap, e->len + 1, sizeof(*e->items));
        v = &e->items[e->len++];
        (void)map_put(&e->index, name, (void *)(uintptr_t)e->len);
    }
    *v = (struct env_var){ .name = key, .value = copy };
    return 0;
}

static int environment_set(struct build *b, const char *name, const char *value, bool has_nul)
{
    if (env_set(b->env, name, value, b->err) < 0 || env_set(&b->visible, name, value, b->err) < 0)
        return b->err->code;
    environment_find(b->env, name)->has_nul = environment_find(&b->visible, name)->has_nul = has_nul;
    return 0;
}

static bool bytes_have_nul(const struct json_bytes *bytes)
{
    return bytes->len > 0 && memchr(bytes->data, '\0', bytes->len);
}

static bool is_env_name(const char *s)
{
    for (const char *p = s; *p; p++)
        if (*p == '=' || !isprint((unsigned char)*p))
            return false;
    return *s != '\0';
}

static int set_from(struct build *b, const char *prefix, const char *key, const char *value, bool has_nul,
                    struct buf *skipped)
{
    AUTO(free) char *name = xasprintf("%s%s", str_or(prefix, ""), key);

    b->env_from_bytes += ENV_FROM_BYTES_PER_NAME + strlen(name);
    if (b->env_from_bytes > ENV_FROM_MIB * MIB)
        return err_set_reason(b->err, -E2BIG, reason,
                              "envFrom: the names of the variables exceed %d MiB, including the overridden ones",
                              ENV_FROM_MIB);
    if (is_env_name(name))
        return environment_set(b, name, value, has_nul);
    buf_printf(skipped, "%s%s", skipped->len ? ", " : "", name);
    return 0;
}

static int set_text_from(struct build *b, const char *prefix, const struct json_pair *pair, struct buf *skipped)
{
    return set_from(b, prefix, pair->key, pair->value, json_text_has_nul(pair->value), skipped);
}

static int set_bytes_from(struct build *b, const char *prefix, const struct json_bytes_pair *pair, struct buf *skipped)
{
    AUTO(free) char *value = xstrndup((const char *)pair->value.data, pair->value.len);
    return set_from(b, prefix, pair->key, value, bytes_have_nul(&pair->value), skipped);
}

static int not_found(struct build *b, const char *what, const char *name)
{
    return err_set_reason(b->err, -ENOENT, reason, "%s \"%s\" not found", what, name);
}

static void tell_skipped(struct build *b, const struct buf *keys, const char *what, const char *name)
{
    if (keys->len)
        buf_printf(&b->skipped,
                   "Keys [%s] from the EnvFrom %s %s/%s were skipped since they are considered invalid "
                   "environment variable names.\n",
                   buf_str(keys), what, b->pod->metadata.namespace, name);
}

static int from_config_map(struct build *b, const char *prefix, const struct k8s_config_map_env_source *ref)
{
    const struct k8s_config_map *map =
        K8S_OBJECT_AS(fetched_get(b->fetched, REFERENCE_CONFIG_MAP, ref->name), k8s_config_map);
    AUTO(buf_done) struct buf skipped = BUF_TEXT;

    if (!map)
        return ref->optional.has && ref->optional.value ? 0 : not_found(b, "configmap", ref->name);
    for (size_t i = 0; i < map->data.len; i++)
        if (set_text_from(b, prefix, &map->data.items[i], &skipped) < 0)
            return b->err->code;
    tell_skipped(b, &skipped, "configMap", ref->name);
    return 0;
}

static int from_secret(struct build *b, const char *prefix, const struct k8s_secret_env_source *ref)
{
    const struct k8s_secret *secret = K8S_OBJECT_AS(fetched_get(b->fetched, REFERENCE_SECRET, ref->name), k8s_secret);
    AUTO(buf_done) struct buf skipped = BUF_TEXT;

    if (!secret)
        return ref->optional.has && ref->optional.value ? 0 : not_found(b, "secret", ref->name);
    for (size_t i = 0; i < secret->data.len; i++)
        if (set_bytes_from(b, prefix, &secret->data.items[i], &skipped) < 0)
            return b->err->code;
    for (size_t i = 0; i < secret->string_data.len; i++)
        if (set_text_from(b, prefix, &secret->string_data.items[i], &skipped) < 0)
            return b->err->code;
    tell_skipped(b, &skipped, "secret", ref->name);
    return 0;
}

static char *env_from_key(const struct k8s_env_from_source *from)
{
    const struct k8s_config_map_env_source *map = from->config_map_ref;
    const struct k8s_secret_env_source *secret = from->secret_ref;

    return xasprintf("%d %s/%d %s/%s", map && map->optional.value, map ? str_or(map->name, "") : "",
                     secret && secret->optional.value, secret ? str_or(secret->name, "") : "",
                     str_or(from->prefix, ""));
}

/* Of equal sources, the first decides the order of the variables, and the last their values. The others are skipped,
 * because a pod can name one large ConfigMap thousands of times. */
static int add_env_from(struct build *b)
{
    const struct k8s_env_from_source *sources = b->container->env_from.items;
    AUTO(map_done) struct map last = MAP_INIT;
    AUTO(map_done) struct map seen = MAP_INIT;

    for (size_t i = 0; i < b->container->env_from.len; i++) {
        AUTO(free) char *key = env_from_key(&sources[i]);

        (void)map_put(&last, key, (void *)(uintptr_t)(i + 1));
    }
    for (size_t i = 0; i < b->container->env_from.len; i++) {
        const struct k8s_env_from_source *from = &sources[i];
        AUTO(free) char *key = env_from_key(from);
        const bool is_first = !map_put(&seen, key, b);
        const bool is_last = (uintptr_t)map_get(&last, key) == i + 1;

        if (!is_first && !is_last)
            continue;
        if (from->config_map_ref && from_config_map(b, from->prefix, from->config_map_ref) < 0)
            return b->err->code;
        if (from->secret_ref && from_secret(b, from->prefix, from->secret_ref) < 0)
            return b->err->code;
    }
    return 0;
}

/* The value of a key, or NULL with absent set when that is allowed, or an error. */
static int missing(struct build *b, bool has_object, struct opt_bool optional, const char *kind, const char *name,
                   const char *key)
{
    static const char *const lower[] = { "configmap", "secret" };

    if (optional.has && optional.value)
        return 0;
    if (!has_object)
        return not_found(b, lower[str_eq(kind, "Secret")], name);
    return err_set_reason(b->err, -ENOENT, reason, "couldn't find key %s in %s %s/%s", key, kind,
                          b->pod->metadata.namespace, name);
}

static int config_map_key(struct build *b, const struct k8s_config_map_key_selector *ref, const char **ret)
{
    const struct k8s_config_map *map =
        K8S_OBJECT_AS(fetched_get(b->fetched, REFERENCE_CONFIG_MAP, ref->name), k8s_config_map);

    *ret = map ? json_sorted_map_get(&map->data, ref->key) : NULL;
    return *ret ? 0 : missing(b, map, ref->optional, "ConfigMap", ref->name, ref->key);
}

static int secret_key(struct build *b, const struct k8s_secret_key_selector *ref, const char **ret, bool *ret_has_nul)
{
    const struct k8s_secret *secret = K8S_OBJECT_AS(fetched_get(b->fetched, REFERENCE_SECRET, ref->name), k8s_secret);
    const struct json_bytes *bytes = secret ? json_bytes_map_get(&secret->data, ref->key) : NULL;

    *ret = secret ? json_sorted_map_get(&secret->string_data, ref->key) : NULL;
    *ret_has_nul = json_text_has_nul(*ret);
    if (!*ret && bytes) {
        *ret = arena_strndup(b->env->arena, (const char *)bytes->data, bytes->len);
        *ret_has_nul = bytes_have_nul(bytes);
    }
    return *ret ? 0 : missing(b, secret, ref->optional, "Secret", ref->name, ref->key);
}

static int file_key(struct build *b, const struct k8s_file_key_selector *ref, const char *text, const char **ret)
{
    if (!text || env_file_get(text, ref->key, b->env->arena, ret) < 0)
        return err_set(b->err, -EINVAL, "couldn't parse env file");
    if (*ret || (ref->optional.has && ref->optional.value))
        return 0;
    return err_set(b->err, -ENOENT, "environment variable key \"%s\" not found in file \"%s\"", ref->key, ref->path);
}

static bool source_lacks_key(const struct k8s_env_var_source *from)
{
    if (from->config_map_key_ref)
        return !from->config_map_key_ref->key;
    if (from->secret_key_ref)
        return !from->secret_key_ref->key;
    return from->file_key_ref && !from->file_key_ref->key;
}

/* Of the i-th variable. *ret NULL: it is left out. */
static int value_from(struct build *b, size_t i, const char **ret, bool *ret_has_nul)
{
    const struct k8s_env_var_source *from = b->container->env.items[i].value_from;
    int r = 0;

    *ret = NULL;
    if (source_lacks_key(from))
        return err_set_reason(b->err, -EINVAL, reason, "env[%zu].valueFrom has no key", i);
    if (from->field_ref)
        r = field_value(b->pod, b->facts, from->field_ref->field_path, false, b->env->arena, ret, b->err);
    else if (from->resource_field_ref)
        r = resource_value(b->pod, b->container, b->facts, from->resource_field_ref, b->env->arena, ret, b->err);
    else if (from->config_map_key_ref)
        r = config_map_key(b, from->config_map_key_ref, ret);
    else if (from->secret_key_ref)
        r = secret_key(b, from->secret_key_ref, ret, ret_has_nul);
    else if (from->file_key_ref)
        r = file_key(b, from->file_key_ref, b->facts->env_files ? b->facts->env_files[i] : NULL, ret);
    if (from->field_ref || from->config_map_key_ref)
        *ret_has_nul = json_text_has_nul(*ret);
    if (r < 0)
        err_reason_default(b->err, reason);
    return r;
}

static const char *expand_text(const struct env *e, const char *text, struct arena *arena, struct buf *missing,
                               bool *ret_has_nul);

static int add_env(struct build *b)
{
    for (size_t i = 0; i < b->container->env.len; i++) {
        const struct k8s_env_var *v = &b->container->env.items[i];
        const char *value = NULL;
        bool has_nul = false;
        if (!v->name)
            return err_set_reason(b->err, -EINVAL, reason, "env[%zu] has no name", i);
        if (v->value_from && str_empty(v->value)) {
            if (value_from(b, i, &value, &has_nul) < 0)
                return b->err->code;
            if (!value)
                continue;
        } else {
            value = expand_text(&b->visible, str_or(v->value, ""), b->env->arena, NULL, &has_nul);
            if (!value)
                return err_set_reason(b->err, -E2BIG, reason, "the value of %s is too long", v->name);
        }
        if (environment_set(b, v->name, value, has_nul) < 0)
            return b->err->code;
    }
    return 0;
}

static int build_all(struct build *b)
{
    bool links = !b->pod->spec.enable_service_links.has || b->pod->spec.enable_service_links.value;

    if (env_add_services(&b->visible, b->pod->metadata.namespace, links, b->fetched, b->err) < 0) {
        err_reason_default(b->err, reason);
        return b->err->code;
    }
    if (add_env_from(b) < 0 || add_env(b) < 0)
        return b->err->code;
    for (size_t i = 0; i < b->env->len; i++)
        if (b->env->items[i].has_nul)
            return err_set_reason(b->err, -EINVAL, reason,
                                  "invalid environment variable \"%s\": its value contains a NUL byte",
                                  b->env->items[i].name);
    for (size_t i = 0; i < b->visible.len; i++) /* the services that nothing has overridden */
        if (!env_get(b->env, b->visible.items[i].name) &&
            env_set(b->env, b->visible.items[i].name, b->visible.items[i].value, b->err) < 0)
            return b->err->code;
    return 0;
}

int env_build(struct env *e, const struct k8s_pod *pod, const struct k8s_container *c, const struct pod_facts *facts,
              const struct fetched_set *fetched, const char **ret_skipped, struct err *err)
{
    struct err unwanted = ERR_INIT; /* the caller may need the code alone */
    struct build b = {
        .env = e,
        .pod = pod,
        .container = c,
        .facts = facts,
        .fetched = fetched,
        .err = err ? err : &unwanted,
        .skipped = BUF_INIT(8 * KIB),
    };

    env_init(&b.visible, e->arena);
    int r = build_all(&b);
    if (r == 0) {
        *ret_skipped = arena_strdup(e->arena, buf_str(&b.skipped));
        if (!*ret_skipped)
            r = err_set_reason(err, -E2BIG, reason, "the environment is too large");
    }
    env_done(&b.visible);
    buf_done(&b.skipped);
    return r;
}

/* ---- $(NAME) in values, commands and arguments ---- */

/* What stands at text, which begins with '$'; returns how much of it was read. missing: NULL, or takes the names
 * without a value. */
static size_t expand_dollar(const struct env *e, const char *text, const char *last_parenthesis, struct buf *out,
                            struct buf *missing, bool *ret_has_nul)
{
    const bool is_reference = text[1] == '(' && last_parenthesis && text < last_parenthesis;

    if (text[1] == '$') {
        buf_putc(out, '$');
        return 2;
    }
    if (!is_reference) {
        buf_putc(out, '$');
        return 1;
    }
    const size_t name_len = strcspn(text + 2, ")");
    AUTO(free) char *name = xstrndup(text + 2, name_len);
    const char *value = env_get(e, name);
    if (value && ret_has_nul && environment_find(e, name)->has_nul)
        *ret_has_nul = true;
    if (missing && str_empty(value))
        buf_printf(missing, "%s%s", missing->len ? ", " : "", name);
    if (value)
        buf_puts(out, value);
    else
        buf_add(out, text, name_len + 3);
    return name_len + 3;
}

static const char *expand_text(const struct env *e, const char *text, struct arena *arena, struct buf *missing,
                               bool *ret_has_nul)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_ENV_VALUE_BYTES);

    if (!strchr(text, '$'))
        return arena_strdup(arena, text);
    const char *last_parenthesis = strrchr(text, ')');

    while (*text && !buf_too_large(&out)) {
        size_t plain = strcspn(text, "$");
        buf_add(&out, text, plain);
        text += plain;
        if (*text)
            text += expand_dollar(e, text, last_parenthesis, &out, missing, ret_has_nul);
    }
    return buf_too_large(&out) ? NULL : arena_strndup(arena, buf_str(&out), out.len);
}

const char *env_expand(const struct env *e, const char *text, struct arena *arena)
{
    return expand_text(e, text, arena, NULL, NULL);
}

const char *env_expand_all(const struct env *e, const char *text, struct arena *arena, struct err *err)
{
    AUTO(buf_done) struct buf missing = BUF_TEXT;
    const char *expanded = expand_text(e, text, arena, &missing, NULL);

    if (missing.len || !expanded) {
        err_set(err, -EINVAL, "%s%s", missing.len ? "missing value for " : "too long", buf_str(&missing));
        return NULL;
    }
    return expanded;
}

/* ---- Services: NAME_SERVICE_HOST, and the older NAME_PORT_80_TCP_ADDR ---- */

static char *upper_name(const char *s)
{
    char *name = xstrdup(s);

    for (char *p = name; *p; p++)
        *p = *p == '-' ? '_' : (char)toupper((unsigned char)*p);
    return name;
}

static int services_set(struct env *e, const char *prefix, const char *suffix, const char *value, struct err *err)
{
    AUTO(free) char *name = xasprintf("%s%s", prefix, suffix);
    return env_set(e, name, value, err);
}

static int add_link(struct env *e, const char *name, const char *ip, const struct k8s_service_port *port, bool first,
                    struct err *err)
{
    AUTO(free) char *protocol = upper_name(str_or(port->protocol, "TCP"));
    AUTO(free) char *lower = xstrdup(protocol);
    AUTO(free) char *prefix = xasprintf("%s_PORT_%d_%s", name, port->port, protocol);
    AUTO(free) char *number = xasprintf("%d", port->port);

    for (char *p = lower; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    AUTO(free) char *url = xasprintf(strchr(ip, ':') ? "%s://[%s]:%d" : "%s://%s:%d", lower, ip, port->port);
    if ((first && services_set(e, name, "_PORT", url, err) < 0) || services_set(e, prefix, "", url, err) < 0 ||
        services_set(e, prefix, "_PROTO", lower, err) < 0 || services_set(e, prefix, "_PORT", number, err) < 0 ||
        services_set(e, prefix, "_ADDR", ip, err) < 0)
        return err->code;
    return 0;
}

static int add_service(struct env *e, const struct k8s_service_brief *s, struct err *err)
{
    AUTO(free) char *name = upper_name(s->metadata.name);
    const char *ip = s->spec.cluster_ip;

    if (services_set(e, name, "_SERVICE_HOST", ip, err) < 0)
        return err->code;
    for (size_t i = 0; i < s->spec.ports.len; i++) {
        const struct k8s_service_port *port = &s->spec.ports.items[i];
        AUTO(free) char *number = xasprintf("%d", port->port);
        if (i == 0 && services_set(e, name, "_SERVICE_PORT", number, err) < 0)
            return err->code;
        if (!str_empty(port->name)) {
            AUTO(free) char *upper = upper_name(port->name);
            AUTO(free) char *prefix = xasprintf("%s_SERVICE_PORT_%s", name, upper);
            if (services_set(e, prefix, "", number, err) < 0)
                return err->code;
        }
        if (add_link(e, name, ip, port, i == 0, err) < 0)
            return err->code;
    }
    return 0;
}

static bool is_visible(const struct k8s_service_brief *s, const char *namespace_, bool links)
{
    bool is_master = str_eq(s->metadata.namespace, "default") && str_eq(s->metadata.name, "kubernetes");

    if (str_empty(s->spec.cluster_ip) || str_eq(s->spec.cluster_ip, "None"))
        return false;
    return is_master || (links && str_eq(s->metadata.namespace, namespace_));
}

int env_add_services(struct env *e, const char *namespace_, bool links, const struct fetched_set *fetched,
                     struct err *err)
{
    struct err unwanted = ERR_INIT; /* the caller may need the code alone */
    if (!err)
        err = &unwanted;
    for (int own = 0; own < 2; own++) /* a "kubernetes" of the pod's own namespace wins */
        for (size_t i = 0; i < fetched->services_len; i++) {
            const struct k8s_service_brief *s = K8S_OBJECT_AS(fetched->services[i], k8s_service_brief);
            bool is_own = s && links && str_eq(s->metadata.namespace, namespace_);
            if (s && is_own == own && is_visible(s, namespace_, links) && add_service(e, s, err) < 0)
                return err->code;
        }
    return 0;
}
