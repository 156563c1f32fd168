/* SPDX-License-Identifier: Apache-2.0 */
/* locked.c - parses a locked application, the description that "spin registry push" writes. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

#define LOCKED_SOURCE_FIELDS(F) F(value, const char *, digest, "digest", JSON_REQUIRED)
JSON_DEFINE(locked_source, LOCKED_SOURCE_FIELDS);

#define LOCKED_FILE_FIELDS(F)                           \
    F(value, const char *, path, "path", JSON_REQUIRED) \
    F(value, const char *, digest, "digest", 0)         \
    F(value, const char *, base64, "inline", 0)
JSON_DEFINE(locked_file, LOCKED_FILE_FIELDS);

#define LOCKED_ACCESS_FIELDS(F)                                          \
    F(values, const char *, outbound_hosts, "allowed_outbound_hosts", 0) \
    F(values, const char *, http_hosts, "allowed_http_hosts", 0)         \
    F(values, const char *, stores, "key_value_stores", 0)               \
    F(values, const char *, models, "ai_models", 0)                      \
    F(values, const char *, databases, "databases", 0)
JSON_DEFINE(locked_access, LOCKED_ACCESS_FIELDS);

#define LOCKED_COMPONENT_FIELDS(F)                                   \
    F(value, const char *, id, "id", JSON_REQUIRED)                  \
    F(embed, locked_access, access, "metadata", 0)                   \
    F(embed, locked_source, source, "source", JSON_REQUIRED)         \
    F(value, struct json_map, env, "env", 0)                         \
    F(objects, locked_file, files, "files", 0)                       \
    F(value, struct json_map, variables, "config", 0)                \
    F(value, struct json_raw, dependencies, "dependencies", 0)       \
    F(value, struct json_raw, middleware, "trigger_dependencies", 0) \
    F(value, struct json_map, requirements, "host_requirements", 0)
JSON_DEFINE(locked_component, LOCKED_COMPONENT_FIELDS);

#define LOCKED_TARGET_FIELDS(F) F(value, const char *, component, "component", 0)
JSON_DEFINE(locked_target, LOCKED_TARGET_FIELDS);

#define LOCKED_TRIGGER_FIELDS(F)                                \
    F(value, const char *, id, "id", 0)                         \
    F(value, const char *, type, "trigger_type", JSON_REQUIRED) \
    F(value, struct json_raw, config, "trigger_config", JSON_REQUIRED)
JSON_DEFINE(locked_trigger, LOCKED_TRIGGER_FIELDS);

#define LOCKED_METADATA_FIELDS(F)                    \
    F(value, const char *, name, "name", 0)          \
    F(value, const char *, version, "version", 0)    \
    F(value, struct json_raw, trigger, "trigger", 0) \
    F(value, struct json_raw, triggers, "triggers", 0)
JSON_DEFINE(locked_metadata, LOCKED_METADATA_FIELDS);

#define LOCKED_APP_FIELDS(F)                                        \
    F(value, int64_t, version, "spin_lock_version", JSON_REQUIRED)  \
    F(values, const char *, must_understand, "must_understand", 0)  \
    F(embed, locked_metadata, metadata, "metadata", 0)              \
    F(value, struct json_map, requirements, "host_requirements", 0) \
    F(dict, spin_variable, variables, "variables", 0)               \
    F(objects, locked_trigger, triggers, "triggers", 0)             \
    F(objects, locked_component, components, "components", 0)
JSON_DEFINE(locked_app, LOCKED_APP_FIELDS);

/* The push composes middleware into the component, so the host has nothing left to do for it. */
static const char *unmet_requirement(const struct json_map *required)
{
    static const char *const met[] = { "local_service_chaining", "middleware" };

    for (size_t i = 0; i < required->len; i++)
        if (!strings_have(met, ARRAY_LEN(met), required->items[i].key) && !str_eq(required->items[i].value, "optional"))
            return required->items[i].key;
    return NULL;
}

static int locked_check(const struct locked_app *app, struct err *err)
{
    static const char *const understood[] = { "host_requirements", "component_host_requirements" };
    const char *unmet = unmet_requirement(&app->requirements);

    if (app->version != 0 && app->version != 1)
        return err_set(err, -EOPNOTSUPP, "spin_lock_version is %lld, but this node supports only 0 and 1",
                       (long long)app->version);
    for (size_t i = 0; i < app->must_understand.len; i++)
        if (!strings_have(understood, ARRAY_LEN(understood), app->must_understand.items[i]))
            return err_set(err, -EOPNOTSUPP, "must_understand: this node does not support \"%s\"",
                           app->must_understand.items[i]);
    return unmet ? err_set(err, -EOPNOTSUPP, "the application requires %s, which this node does not offer", unmet) : 0;
}

/* Spin omits the padding of base64. */
static int decode_inline(const char *base64, struct arena *arena, struct json_bytes *ret, struct err *err)
{
    AUTO(free) char *padded = xasprintf("%s%.*s", base64, (int)((4 - strlen(base64) % 4) % 4), "===");
    AUTO(free) unsigned char *data = NULL;

    if (str_base64_decode(padded, strlen(padded), &data, &ret->len) < 0)
        return err_set(err, -EINVAL, "its inline content is not base64");
    ret->data = ret->len > 0 ? arena_copy(arena, data, ret->len) : (const void *)"";
    return ret->data ? 0 : spin_too_large(err);
}

static int locked_read_file(const struct locked_file *from, struct arena *arena, struct spin_file *ret, struct err *err)
{
    if (spin_path_escapes(from->path) || !from->path[strspn(from->path, "/")])
        return err_set(err, -EINVAL, "it is not inside the component's directory");
    if (!from->digest && !from->base64)
        return err_set(err, -EINVAL, "it has neither a digest nor inline content");
    *ret = (struct spin_file){ .path = from->path, .content.digest = from->digest };
    return from->base64 ? decode_inline(from->base64, arena, &ret->content.inline_, err) : 0;
}

static int locked_add_component(struct spin_description *d, const struct locked_component *from, struct arena *arena,
                                struct err *err)
{
    const char *unmet = unmet_requirement(&from->requirements);
    struct spin_file *files = arena_alloc(arena, (from->files.len + 1) * sizeof(*files));
    struct spin_component c = {
        .id = from->id,
        .assets = { .module.digest = from->source.digest, .files = files, .files_len = from->files.len },
        .env = from->env,
        .variables = from->variables,
        .outbound_hosts = SPIN_STRINGS(from->access.outbound_hosts),
        .http_hosts = SPIN_STRINGS(from->access.http_hosts),
        .stores = SPIN_STRINGS(from->access.stores),
        .models = SPIN_STRINGS(from->access.models),
        .databases = SPIN_STRINGS(from->access.databases),
    };

    if (unmet)
        c.unsupported = arena_printf(arena, "it requires %s, which this node does not offer", unmet);
    if (spin_json_has_members(from->dependencies) || spin_json_has_members(from->middleware))
        c.unsupported =
            "its dependencies or middleware are not composed: push it with Spin 3.2 or newer, and leave --compose on";
    if (arena_failed(arena))
        return spin_too_large(err);
    for (size_t i = 0; i < from->files.len; i++)
        if (locked_read_file(&from->files.items[i], arena, &files[i], err) < 0)
            return err_wrap(err, "file \"%s\"", from->files.items[i].path);
    return spin_add_component(d, &c, err);
}

static int locked_add_trigger(struct spin_description *d, const struct locked_trigger *from, struct arena *arena,
                              struct err *err)
{
    const char *id = str_or(from->id, "without a name");
    struct locked_target target;

    if (spin_decode(&locked_target_type, from->config, arena, &target, err) < 0)
        return err_wrap(err, "trigger %s", id);
    return spin_add_trigger(d, &(struct spin_trigger){ id, from->type, target.component, from->config }, err);
}

/* Spin 1 did not restrict databases. Spin 2 can also write version 0 and omits an empty allowed_outbound_hosts, but it
 * keys the triggers' settings by type and generates other ids. */
static bool is_from_spin_1(const struct locked_app *app)
{
    for (size_t i = 0; i < app->triggers.len; i++)
        if (!str_has_prefix(str_or(app->triggers.items[i].id, ""), "trigger--"))
            return false;
    for (size_t i = 0; i < app->components.len; i++)
        if (app->components.items[i].access.outbound_hosts.len > 0)
            return false;
    return app->version == 0 && app->metadata.trigger.text && !app->metadata.triggers.text;
}

int spin_read(const char *text, size_t len, const struct rt_strings *env, struct arena *arena,
              struct spin_application *ret, struct err *err)
{
    AUTO(free) struct spin_description *d = NEW(struct spin_description);
    struct locked_app app;

    if (spin_decode(&locked_app_type, (struct json_raw){ text, len }, arena, &app, err) < 0)
        return err_wrap(err, "the application's description");
    if (locked_check(&app, err) < 0)
        return err->code;
    if (spin_read_settings(d, app.metadata.triggers, app.metadata.trigger, arena, err) < 0)
        return err->code;
    d->name = app.metadata.name;
    d->version = app.metadata.version;
    d->variables = app.variables.items;
    d->variables_len = app.variables.len;
    for (size_t i = 0; i < app.components.len; i++)
        if (locked_add_component(d, &app.components.items[i], arena, err) < 0)
            return err_wrap(err, "component %s", app.components.items[i].id);
    for (size_t i = 0; i < app.triggers.len; i++)
        if (locked_add_trigger(d, &app.triggers.items[i], arena, err) < 0)
            return err->code;
    if (is_from_spin_1(&app))
        for (size_t i = 0; i < d->components_len; i++)
            d->components[i].may_use_any_database = true;
    return spin_resolve(d, env, arena, ret, err);
}
