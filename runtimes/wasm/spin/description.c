/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

/* ---- the locked application: the description that "spin registry push" writes ---- */

#define SPIN_SOURCE_FIELDS(F)                   \
    F(value, const char *, digest, "digest", 0) \
    F(value, struct json_bytes, inline_, "inline", 0)
JSON_STRUCT(spin_source, SPIN_SOURCE_FIELDS);

#define SPIN_PATH_FIELDS(F)                             \
    F(value, const char *, path, "path", JSON_REQUIRED) \
    F(inline, spin_source, source, "", 0)
JSON_STRUCT(spin_path, SPIN_PATH_FIELDS);

#define SPIN_METADATA_FIELDS(F)                                                  \
    F(values, const char *, allowed_outbound_hosts, "allowed_outbound_hosts", 0) \
    F(values, const char *, key_value_stores, "key_value_stores", 0)             \
    F(values, const char *, databases, "databases", 0)
JSON_STRUCT(spin_metadata, SPIN_METADATA_FIELDS);

#define SPIN_COMPONENT_FIELDS(F)                               \
    F(value, const char *, id, "id", JSON_REQUIRED)            \
    F(embed, spin_metadata, metadata, "metadata", 0)           \
    F(embed, spin_source, source, "source", JSON_REQUIRED)     \
    F(value, struct json_map, env, "env", 0)                   \
    F(objects, spin_path, files, "files", 0)                   \
    F(value, struct json_map, config, "config", 0)             \
    F(value, struct json_raw, dependencies, "dependencies", 0) \
    F(value, struct json_map, host_requirements, "host_requirements", 0)
JSON_STRUCT(spin_component, SPIN_COMPONENT_FIELDS);

#define SPIN_ANSWER_FIELDS(F)                         \
    F(value, uint32_t, status_code, "status_code", 0) \
    F(value, struct json_map, headers, "headers", 0)  \
    F(value, const char *, body, "body", 0)
JSON_STRUCT(spin_answer, SPIN_ANSWER_FIELDS);

#define SPIN_EXECUTOR_FIELDS(F) F(value, const char *, type, "type", 0)
JSON_STRUCT(spin_executor, SPIN_EXECUTOR_FIELDS);

#define SPIN_TRIGGER_CONFIG_FIELDS(F)                             \
    F(value, struct json_raw, route, "route", 0)                  \
    F(value, const char *, component, "component", 0)             \
    F(object, spin_answer, static_response, "static_response", 0) \
    F(embed, spin_executor, executor, "executor", 0)
JSON_STRUCT(spin_trigger_config, SPIN_TRIGGER_CONFIG_FIELDS);

#define SPIN_TRIGGER_FIELDS(F)                                  \
    F(value, const char *, id, "id", 0)                         \
    F(value, const char *, type, "trigger_type", JSON_REQUIRED) \
    F(value, struct json_raw, config, "trigger_config", JSON_REQUIRED)
JSON_STRUCT(spin_trigger, SPIN_TRIGGER_FIELDS);

#define SPIN_APP_FIELDS(F)                                               \
    F(value, int64_t, version, "spin_lock_version", JSON_REQUIRED)       \
    F(values, const char *, must_understand, "must_understand", 0)       \
    F(value, struct json_map, host_requirements, "host_requirements", 0) \
    F(dict, spin_variable, variables, "variables", 0)                    \
    F(objects, spin_trigger, triggers, "triggers", 0)                    \
    F(objects, spin_component, components, "components", 0)
JSON_STRUCT(spin_app, SPIN_APP_FIELDS);

JSON_TYPE(spin_variable, SPIN_VARIABLE_FIELDS);
JSON_DICT_TYPE(spin_variable);
JSON_TYPE(spin_source, SPIN_SOURCE_FIELDS);
JSON_TYPE(spin_path, SPIN_PATH_FIELDS);
JSON_TYPE(spin_metadata, SPIN_METADATA_FIELDS);
JSON_TYPE(spin_component, SPIN_COMPONENT_FIELDS);
JSON_TYPE(spin_answer, SPIN_ANSWER_FIELDS);
JSON_TYPE(spin_executor, SPIN_EXECUTOR_FIELDS);
JSON_TYPE(spin_trigger_config, SPIN_TRIGGER_CONFIG_FIELDS);
JSON_TYPE(spin_trigger, SPIN_TRIGGER_FIELDS);
JSON_TYPE(spin_app, SPIN_APP_FIELDS);

enum { VERSION_MAX = 1, PORT_DEFAULT = 80 };

struct reading {
    const struct spin_app *from;
    struct spin_variables variables;
    const char *retained; /* the components to run; NULL: all of them */
    struct arena *arena;
    struct wasm_part *parts;
    struct spin_content *modules;
    struct spin_file *files;
    struct wasm_route *routes;
    size_t parts_len, files_len, routes_len;
};

/* ---- host requirements ---- */

static int check_requirements(const struct json_map *required, const char *of, struct err *err)
{
    for (size_t i = 0; i < required->len; i++)
        if (!str_eq(required->items[i].key, "local_service_chaining") && !str_eq(required->items[i].value, "optional"))
            return err_set(err, -EOPNOTSUPP, "%s requires %s, which this node does not offer", of,
                           required->items[i].key);
    return 0;
}

static int check_version(const struct spin_app *app, struct err *err)
{
    static const char *const understood[] = { "host_requirements", "component_host_requirements" };

    if (app->version < 0 || app->version > VERSION_MAX)
        return err_set(err, -EOPNOTSUPP, "the description is of version %lld, and this node knows 0 and 1",
                       (long long)app->version);
    for (size_t i = 0; i < app->must_understand.len; i++) {
        size_t k = 0;

        while (k < ARRAY_LEN(understood) && !str_eq(understood[k], app->must_understand.items[i]))
            k++;
        if (k == ARRAY_LEN(understood))
            return err_set(err, -EOPNOTSUPP, "the description has a field \"%s\" that must be understood, and is not",
                           app->must_understand.items[i]);
    }
    return check_requirements(&app->host_requirements, "the application", err);
}

/* ---- components ---- */

static bool is_retained(const struct reading *r, const char *id)
{
    size_t len = strlen(id);

    for (const char *at = r->retained; at && *at; at += strcspn(at, ",")) {
        at += strspn(at, ", ");
        if (strncmp(at, id, len) == 0 && strchr(", ", at[len]))
            return true;
    }
    return !r->retained;
}

/* Returns true if the path names a file below the component's directory and cannot escape from it. */
static bool is_path_inside(const char *path)
{
    for (const char *at = path; *at; at += strcspn(at, "/")) {
        at += strspn(at, "/");
        if (strncmp(at, "..", 2) == 0 && (at[2] == '/' || !at[2]))
            return false;
    }
    return path[strspn(path, "/")] != '\0';
}

static struct spin_content spin_content_of(const struct spin_source *s)
{
    return (struct spin_content){ .digest = s->digest, .inline_ = s->inline_ };
}

static int read_files(struct reading *r, const struct spin_component *c, struct err *err)
{
    for (size_t i = 0; i < c->files.len; i++) {
        const struct spin_path *p = &c->files.items[i];

        if (!is_path_inside(p->path) || (!p->source.digest && !p->source.inline_.data))
            return err_set(err, -EINVAL, "file \"%s\" has no content, or no place in the component's folder", p->path);
        r->files[r->files_len++] =
            (struct spin_file){ .part = r->parts_len, .path = p->path, .content = spin_content_of(&p->source) };
    }
    return 0;
}

static int expand_hosts(struct reading *r, const struct spin_component *c, struct wasm_part *part, struct err *err)
{
    const char **hosts = arena_alloc(r->arena, (c->metadata.allowed_outbound_hosts.len + 1) * sizeof(*hosts));

    for (size_t i = 0; hosts && i < c->metadata.allowed_outbound_hosts.len; i++)
        if (spin_expand(c->metadata.allowed_outbound_hosts.items[i], &r->variables, r->arena, &hosts[i], err) < 0)
            return err_wrap(err, "allowed_outbound_hosts");
    part->hosts.items = hosts;
    part->hosts.len = c->metadata.allowed_outbound_hosts.len;
    return hosts ? 0 : err_set(err, -E2BIG, "too large");
}

/* As with Spin, a variable without a value causes an error only when the component reads it. */
static int expand_variables(struct reading *r, const struct spin_component *c, struct wasm_part *part, struct err *err)
{
    struct json_pair *pairs = arena_alloc(r->arena, (c->config.len + 1) * sizeof(*pairs));
    size_t len = 0;

    for (size_t i = 0; pairs && i < c->config.len; i++) {
        struct err own = ERR_INIT;

        pairs[len].key = c->config.items[i].key;
        if (spin_expand(c->config.items[i].value, &r->variables, r->arena, &pairs[len].value, &own) == 0)
            len++;
        else if (own.code != -ENOENT)
            return err_set(err, own.code, "variable %s: %s", pairs[len].key, own.msg);
    }
    part->variables = (struct json_map){ pairs, len };
    return pairs ? 0 : err_set(err, -E2BIG, "too large");
}

static int copy_env(struct reading *r, const struct spin_component *c, struct wasm_part *part, struct err *err)
{
    const char **env = arena_alloc(r->arena, (c->env.len + 1) * sizeof(*env));

    for (size_t i = 0; env && i < c->env.len; i++)
        env[i] = arena_printf(r->arena, "%s=%s", c->env.items[i].key, c->env.items[i].value);
    part->env.items = env;
    part->env.len = c->env.len;
    return env && !arena_failed(r->arena) ? 0 : err_set(err, -E2BIG, "too large");
}

static int read_component(struct reading *r, const struct spin_component *c, struct err *err)
{
    struct wasm_part *part = &r->parts[r->parts_len];

    if (!is_path_inside(c->id) || strchr(c->id, '/') || str_eq(c->id, "."))
        return err_set(err, -EINVAL, "its id is no name");
    if (c->dependencies.text && !str_eq(c->dependencies.text, "{}"))
        return err_set(err, -EOPNOTSUPP, "it has dependencies that are not composed: push it with Spin 3.2 or newer");
    if (!c->source.digest && !c->source.inline_.data)
        return err_set(err, -EINVAL, "it has no source");
    *part = (struct wasm_part){ .id = c->id, .has_files = c->files.len > 0 };
    part->stores.items = c->metadata.key_value_stores.items;
    part->stores.len = c->metadata.key_value_stores.len;
    part->databases.items = c->metadata.databases.items;
    part->databases.len = c->metadata.databases.len;
    r->modules[r->parts_len] = spin_content_of(&c->source);
    if (check_requirements(&c->host_requirements, "it", err) < 0 || read_files(r, c, err) < 0 ||
        expand_hosts(r, c, part, err) < 0 || expand_variables(r, c, part, err) < 0 || copy_env(r, c, part, err) < 0)
        return err->code;
    r->parts_len++;
    return 0;
}

/* ---- triggers ---- */

static size_t part_named(const struct reading *r, const char *id)
{
    size_t i = 0;

    while (i < r->parts_len && !str_eq(r->parts[i].id, id))
        i++;
    return i;
}

/* Returns NULL for a private route, which only other components can call. */
static const char *pattern_of(const struct json_raw *route, struct arena *arena)
{
    bool text = route->text && route->len >= 2 && route->text[0] == '"';

    return text ? arena_strndup(arena, route->text + 1, route->len - 2) : NULL;
}

static int read_trigger(struct reading *r, const struct spin_trigger *t, struct err *err)
{
    struct spin_trigger_config config;
    struct wasm_route *route = &r->routes[r->routes_len];
    const char *executor;

    if (!str_eq(t->type, "http"))
        return err_set(err, -EOPNOTSUPP, "it is of type \"%s\": this node serves http triggers; run others as a Job",
                       t->type);
    if (json_decode(&spin_trigger_config_type, t->config.text, t->config.len, NULL, r->arena, &config, err) < 0)
        return err->code;
    executor = str_or(config.executor.type, "http");
    if (!str_eq(executor, "http") && !str_eq(executor, "spin"))
        return err_set(err, -EOPNOTSUPP, "its executor \"%s\" is not offered on this node", executor);
    if (!config.component == !config.static_response)
        return err_set(err, -EINVAL, "it names either a component or a static_response");
    *route = (struct wasm_route){ .pattern = pattern_of(&config.route, r->arena) };
    if (config.component) {
        if (!is_retained(r, config.component))
            return 0;
        route->part = (uint32_t)part_named(r, config.component);
        if (route->part == r->parts_len)
            return err_set(err, -EINVAL, "there is no component \"%s\"", config.component);
    } else {
        route->status = config.static_response->status_code ? config.static_response->status_code : 200;
        route->body = config.static_response->body;
        route->headers = config.static_response->headers;
    }
    r->routes_len += route->pattern != NULL;
    return 0;
}

/* ---- the application ---- */

static uint16_t spin_port_of(const struct rt_strings *env)
{
    const char *address = wasm_env_get(env->items, env->len, "SPIN_HTTP_LISTEN_ADDR"),
               *colon = address ? strrchr(address, ':') : NULL;
    uint64_t port;

    return colon && str_to_u64(colon + 1, UINT16_MAX, &port) == 0 && port > 0 ? (uint16_t)port : PORT_DEFAULT;
}

static int take_room(struct reading *r, struct err *err)
{
    const struct spin_app *app = r->from;
    size_t files = 1;

    for (size_t i = 0; i < app->components.len; i++)
        files += app->components.items[i].files.len;
    r->parts = arena_alloc(r->arena, (app->components.len + 1) * sizeof(*r->parts));
    r->modules = arena_alloc(r->arena, (app->components.len + 1) * sizeof(*r->modules));
    r->routes = arena_alloc(r->arena, (app->triggers.len + app->components.len + 1) * sizeof(*r->routes));
    r->files = arena_alloc(r->arena, files * sizeof(*r->files));
    if (app->components.len > LIMIT_SPIN_COMPONENTS || app->triggers.len > LIMIT_SPIN_ROUTES ||
        files > LIMIT_SPIN_FILES)
        return err_set(err, -E2BIG, "the application has more than %d components, %d triggers or %d files",
                       LIMIT_SPIN_COMPONENTS, LIMIT_SPIN_ROUTES, LIMIT_SPIN_FILES);
    return arena_failed(r->arena) ? err_set(err, -E2BIG, "the application is too large") : 0;
}

int spin_read(const char *text, size_t len, const struct rt_strings *env, struct arena *arena,
              struct spin_application *ret, struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = LIMIT_SPIN_DESCRIPTION_BYTES };
    struct spin_app app;
    struct reading r = { .from = &app,
                         .retained = wasm_env_get(env->items, env->len, "SPIN_COMPONENTS_TO_RETAIN"),
                         .arena = arena };

    if (json_decode(&spin_app_type, text, len, &opts, arena, &app, err) < 0)
        return err_wrap(err, "the application's description");
    if (check_version(&app, err) < 0 || take_room(&r, err) < 0)
        return err->code;
    r.variables = (struct spin_variables){ app.variables.items, app.variables.len, env };
    for (size_t i = 0; i < app.components.len; i++)
        if (is_retained(&r, app.components.items[i].id) && read_component(&r, &app.components.items[i], err) < 0)
            return err_wrap(err, "component %s", app.components.items[i].id);
    for (size_t i = 0; i < app.triggers.len; i++)
        if (read_trigger(&r, &app.triggers.items[i], err) < 0)
            return err_wrap(err, "trigger %s", str_or(app.triggers.items[i].id, "without a name"));
    if (r.routes_len == 0)
        return err_set(err, -EINVAL, "the application has no route that anybody could ask for");
    for (size_t i = 0; i < r.parts_len; i++) /* These routes implement Spin's local service chaining. */
        r.routes[r.routes_len++] = (struct wasm_route){ .pattern = "/...",
                                                        .host = arena_printf(arena, "%s.spin.internal", r.parts[i].id),
                                                        .part = (uint32_t)i };
    *ret = (struct spin_application){
        .modules = r.modules, .files = r.files, .files_len = r.files_len, .port = spin_port_of(env)
    };
    ret->app.parts.items = r.parts;
    ret->app.parts.len = r.parts_len;
    ret->app.routes.items = r.routes;
    ret->app.routes.len = r.routes_len;
    return 0;
}
