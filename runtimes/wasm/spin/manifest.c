/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifest.c - parses spin.toml, versions 1 and 2, after its conversion to JSON.
 *
 * Unknown fields are errors, as in Spin. The ignored fields are for people and build tools.
 */
#include <ctype.h>
#include <errno.h>
#include <limits.h>

#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

#define TOML_VERSION_FIELDS(F)                                     \
    F(value, struct json_raw, current, "spin_manifest_version", 0) \
    F(value, struct json_raw, legacy, "spin_version", 0)
JSON_DEFINE(toml_version, TOML_VERSION_FIELDS);

#define TOML_DETAILS_FIELDS(F)                          \
    F(value, const char *, name, "name", JSON_REQUIRED) \
    F(value, const char *, version, "version", 0)       \
    F(value, struct json_raw, trigger, "trigger", 0)    \
    F(ignored, json_any, description, "description", 0) \
    F(ignored, json_any, authors, "authors", 0)         \
    F(ignored, json_any, targets, "targets", 0)         \
    F(ignored, json_any, tool, "tool", 0)
JSON_DEFINE(toml_details, TOML_DETAILS_FIELDS);

#define TOML_PLACEMENT_FIELDS(F)                            \
    F(value, const char *, source, "source", JSON_REQUIRED) \
    F(value, const char *, destination, "destination", JSON_REQUIRED)
JSON_DEFINE(toml_placement, TOML_PLACEMENT_FIELDS);

/* Version 1 distinguishes an empty allowed_outbound_hosts from an absent one, so that field is decoded later. */
#define TOML_COMPONENT_FIELDS(F)                                           \
    F(value, struct json_raw, source, "source", 0)                         \
    F(value, struct json_map, env, "environment", 0)                       \
    F(values, struct json_raw, files, "files", 0)                          \
    F(values, const char *, excludes, "exclude_files", 0)                  \
    F(value, struct json_raw, outbound_hosts, "allowed_outbound_hosts", 0) \
    F(values, const char *, http_hosts, "allowed_http_hosts", 0)           \
    F(values, const char *, stores, "key_value_stores", 0)                 \
    F(values, const char *, databases, "sqlite_databases", 0)              \
    F(values, const char *, models, "ai_models", 0)                        \
    F(ignored, json_any, description, "description", 0)                    \
    F(ignored, json_any, build, "build", 0)
JSON_DEFINE(toml_component, TOML_COMPONENT_FIELDS);

static const struct json_type toml_strings_type = {
    .name = "toml_strings",
    .shape = JSON_SEQUENCE,
    .size = sizeof(struct rt_strings),
    .elem = &json_string_type,
    .elem_size = sizeof(const char *),
};

static int toml_read_mount(struct json_raw raw, struct arena *arena, struct spin_mount *ret, struct err *err)
{
    struct toml_placement placement;

    if (spin_json_is_string(raw))
        return spin_decode(&json_string_type, raw, arena, (void *)&ret->source, err);
    if (spin_decode_strict(&toml_placement_type, raw, arena, &placement, err) < 0)
        return err->code;
    if (spin_path_escapes(placement.destination))
        return err_set(err, -EINVAL, "the destination \"%s\" contains \"..\"", placement.destination);
    *ret = (struct spin_mount){ placement.source, placement.destination };
    return 0;
}

static int toml_read_files(const struct toml_component *from, struct arena *arena, struct spin_assets *assets,
                           struct err *err)
{
    struct spin_mount *mounts = arena_alloc(arena, (from->files.len + 1) * sizeof(*mounts));

    if (!mounts)
        return spin_too_large(err);
    for (size_t i = 0; i < from->files.len; i++)
        if (toml_read_mount(from->files.items[i], arena, &mounts[i], err) < 0)
            return err_wrap(err, "files[%zu]", i);
    for (size_t i = 0; i < from->excludes.len; i++)
        if (spin_glob_check(from->excludes.items[i], err) < 0)
            return err_wrap(err, "exclude_files[%zu]", i);
    assets->mounts = mounts;
    assets->mounts_len = from->files.len;
    assets->excludes = SPIN_STRINGS(from->excludes);
    return 0;
}

/* Completes c with the fields that both versions have, and adds it. */
static int toml_add_component(struct spin_description *d, const struct toml_component *from, struct spin_component *c,
                              struct arena *arena, struct err *err)
{
    c->env = from->env;
    c->http_hosts = SPIN_STRINGS(from->http_hosts);
    c->stores = SPIN_STRINGS(from->stores);
    c->models = SPIN_STRINGS(from->models);
    c->databases = SPIN_STRINGS(from->databases);
    if (!from->source.text)
        return err_set(err, -EINVAL, "it has no source");
    if (from->source.text[0] == '{')
        c->unsupported =
            "its source is a URL or a registry package, which this node does not download: copy the module into the image, or " SPIN_PUSH_INSTEAD;
    else if (spin_decode(&json_string_type, from->source, arena, (void *)&c->assets.module.path, err) < 0)
        return err_wrap(err, "source");
    if (from->outbound_hosts.text) {
        if (spin_decode(&toml_strings_type, from->outbound_hosts, arena, &c->outbound_hosts, err) < 0)
            return err_wrap(err, "allowed_outbound_hosts");
    }
    return toml_read_files(from, arena, &c->assets, err) < 0 ? err->code : spin_add_component(d, c, err);
}

/* A component's id consists of words that start with a letter, have one case each, and are joined by hyphens. */
static bool is_kebab_case(const char *id)
{
    for (const char *word = id;; word++) {
        if (!isalpha((unsigned char)*word))
            return false;
        word += strspn(word, isupper((unsigned char)*word) ? "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                                           : "abcdefghijklmnopqrstuvwxyz0123456789");
        if (*word != '-')
            return !*word;
    }
}

/* ---- version 1 ---- */

#define TOML1_COMPONENT_FIELDS(F)                                \
    F(value, const char *, id, "id", JSON_REQUIRED)              \
    F(value, struct json_raw, trigger, "trigger", JSON_REQUIRED) \
    F(value, struct json_map, variables, "config", 0)            \
    F(inline, toml_component, common, "", 0)
JSON_DEFINE(toml1_component, TOML1_COMPONENT_FIELDS);

#define TOML1_TRIGGER_FIELDS(F) F(value, const char *, type, "type", JSON_REQUIRED)
JSON_DEFINE(toml1_trigger, TOML1_TRIGGER_FIELDS);

#define TOML1_APP_FIELDS(F)                           \
    F(inline, toml_version, format, "", 0)            \
    F(inline, toml_details, details, "", 0)           \
    F(dict, spin_variable, variables, "variables", 0) \
    F(objects, toml1_component, components, "component", 0)
JSON_DEFINE(toml1_app, TOML1_APP_FIELDS);

static int toml1_add_component(struct spin_description *d, const struct toml1_component *from, const char *trigger_type,
                               struct arena *arena, struct err *err)
{
    char *id = arena_strdup(arena, from->id);
    struct spin_component c = { .id = id,
                                .variables = from->variables,
                                .may_use_any_database = !from->common.outbound_hosts.text };

    if (!id)
        return spin_too_large(err);
    if (!is_kebab_case(id))
        for (char *at = id; *at; at++)
            *at = (char)(*at == '_' ? '-' : tolower((unsigned char)*at));
    if (toml_add_component(d, &from->common, &c, arena, err) < 0)
        return err->code;
    return spin_add_trigger(d, &(struct spin_trigger){ id, trigger_type, id, from->trigger }, err);
}

static int toml1_read(struct json_raw raw, struct arena *arena, struct spin_description *d, struct err *err)
{
    struct toml1_app app;
    struct toml1_trigger trigger;

    if (spin_decode_strict(&toml1_app_type, raw, arena, &app, err) < 0)
        return err->code;
    if (spin_decode(&toml1_trigger_type, app.details.trigger, arena, &trigger, err) < 0)
        return err_wrap(err, "trigger");
    d->name = app.details.name;
    d->version = app.details.version;
    d->variables = app.variables.items;
    d->variables_len = app.variables.len;
    for (size_t i = 0; i < app.components.len; i++)
        if (toml1_add_component(d, &app.components.items[i], trigger.type, arena, err) < 0)
            return err_wrap(err, "component %s", app.components.items[i].id);
    return spin_read_settings(d, (struct json_raw){ .text = NULL }, app.details.trigger, arena, err);
}

/* ---- version 2 ---- */

#define TOML2_COMPONENT_FIELDS(F)                                          \
    F(value, struct json_map, variables, "variables", 0)                   \
    F(value, struct json_raw, dependencies, "dependencies", 0)             \
    F(inline, toml_component, common, "", 0)                               \
    F(ignored, json_any, inherit, "dependencies_inherit_configuration", 0) \
    F(ignored, json_any, profile, "profile", 0)                            \
    F(ignored, json_any, targets, "targets", 0)                            \
    F(ignored, json_any, tool, "tool", 0)
JSON_DEFINE(toml2_component, TOML2_COMPONENT_FIELDS);
JSON_DICT(toml2_component);
JSON_DICT_TYPE(toml2_component);

#define TOML2_TRIGGER_FIELDS(F)         \
    F(value, const char *, id, "id", 0) \
    F(value, struct json_raw, component, "component", 0)
JSON_DEFINE(toml2_trigger, TOML2_TRIGGER_FIELDS);

struct toml2_triggers {
    const struct json_raw *items;
    size_t len;
};
static const struct json_type toml2_triggers_type = {
    .name = "toml2_triggers",
    .shape = JSON_SEQUENCE,
    .size = sizeof(struct toml2_triggers),
    .elem = &json_raw_type,
    .elem_size = sizeof(struct json_raw),
};
JSON_DICT(toml2_triggers);
JSON_DICT_TYPE(toml2_triggers);

#define TOML2_APP_FIELDS(F)                                       \
    F(inline, toml_version, format, "", 0)                        \
    F(embed, toml_details, details, "application", JSON_REQUIRED) \
    F(dict, spin_variable, variables, "variables", 0)             \
    F(dict, toml2_triggers, triggers, "trigger", 0)               \
    F(dict, toml2_component, components, "component", 0)
JSON_DEFINE(toml2_app, TOML2_APP_FIELDS);

static int toml2_add_component(struct spin_description *d, const char *id, const struct toml2_component *from,
                               struct arena *arena, struct err *err)
{
    struct spin_component c = { .id = id, .variables = from->variables };

    if (spin_json_has_members(from->dependencies))
        c.unsupported = "it has dependencies, which this node does not compose: " SPIN_PUSH_INSTEAD;
    return toml_add_component(d, &from->common, &c, arena, err) < 0 ? err_wrap(err, "component %s", id) : 0;
}

/* Service chaining and SPIN_COMPONENTS_TO_RETAIN need the id that Spin generates. */
static int toml2_add_inline(struct spin_description *d, struct spin_trigger *t, struct json_raw raw,
                            struct arena *arena, struct err *err)
{
    struct toml2_component component;
    const char *id = arena_printf(arena, "%s-component", t->id);

    for (unsigned n = 1; id; n++) {
        if (is_kebab_case(id) && !spin_find_component(d, id))
            break;
        id = arena_printf(arena, "inline-component%u", n);
    }
    if (!id)
        return spin_too_large(err);
    if (spin_decode_strict(&toml2_component_type, raw, arena, &component, err) < 0)
        return err_wrap(err, "component");
    t->component = id;
    return toml2_add_component(d, id, &component, arena, err);
}

static bool has_trigger_id(const struct spin_description *d, const char *id)
{
    for (size_t i = 0; i < d->triggers_len; i++)
        if (str_eq(d->triggers[i].id, id))
            return true;
    return false;
}

static const char *generate_trigger_id(const struct spin_description *d, const struct spin_trigger *t,
                                       struct arena *arena)
{
    AUTO(free) char *id = t->component ? xasprintf("%s-%s-trigger", t->component, t->type) : NULL;

    for (unsigned n = 1; !id || has_trigger_id(d, id); n++) {
        free(id);
        id = xasprintf("%s-trigger%u", t->type, n);
    }
    return arena_strdup(arena, id);
}

static int toml2_add_trigger(struct spin_description *d, const char *type, struct json_raw raw, struct arena *arena,
                             struct err *err)
{
    struct spin_trigger t = { .type = type, .config = raw };
    struct toml2_trigger from;

    if (spin_decode(&toml2_trigger_type, raw, arena, &from, err) < 0)
        return err->code;
    if (spin_json_is_string(from.component)) {
        if (spin_decode(&json_string_type, from.component, arena, (void *)&t.component, err) < 0)
            return err->code;
    }
    t.id = str_empty(from.id) ? generate_trigger_id(d, &t, arena) : from.id;
    if (!t.id)
        return spin_too_large(err);
    if (from.component.text && !t.component) {
        if (toml2_add_inline(d, &t, from.component, arena, err) < 0)
            return err->code;
    }
    return spin_add_trigger(d, &t, err);
}

static int toml2_read(struct json_raw raw, struct arena *arena, struct spin_description *d, struct err *err)
{
    struct toml2_app app;

    if (spin_decode_strict(&toml2_app_type, raw, arena, &app, err) < 0)
        return err->code;
    d->name = app.details.name;
    d->version = app.details.version;
    d->variables = app.variables.items;
    d->variables_len = app.variables.len;
    for (size_t i = 0; i < app.components.len; i++)
        if (toml2_add_component(d, app.components.items[i].key, &app.components.items[i].value, arena, err) < 0)
            return err->code;
    for (size_t i = 0; i < app.triggers.len; i++) {
        const struct toml2_triggers_entry *list = &app.triggers.items[i];

        if (strlen(list->key) > NAME_MAX)
            return err_set(err, -E2BIG, "the type of a trigger is longer than %d bytes", NAME_MAX);
        for (size_t k = 0; k < list->value.len; k++)
            if (toml2_add_trigger(d, list->key, list->value.items[k], arena, err) < 0)
                return err_wrap(err, "trigger.%s[%zu]", list->key, k);
    }
    return spin_read_settings(d, app.details.trigger, (struct json_raw){ .text = NULL }, arena, err);
}

/* ---- both versions ---- */

static int toml_read(struct json_raw raw, struct arena *arena, struct spin_description *d, struct err *err)
{
    struct toml_version format;
    const char *version;

    if (spin_decode(&toml_version_type, raw, arena, &format, err) < 0)
        return err->code;
    version = str_or(format.current.text, format.legacy.text);
    if (str_eq(version, "\"1\""))
        return toml1_read(raw, arena, d, err);
    if (str_eq(version, "2"))
        return toml2_read(raw, arena, d, err);
    return err_set(err, -EOPNOTSUPP, "spin_manifest_version is %s, but must be \"1\" or 2", str_or(version, "missing"));
}

int spin_read_manifest(const char *text, size_t len, const struct rt_strings *env, struct arena *arena,
                       struct spin_application *ret, struct err *err)
{
    AUTO(free) struct spin_description *d = NEW(struct spin_description);

    if (toml_read((struct json_raw){ text, len }, arena, d, err) < 0)
        return err->code;
    for (size_t i = 0; i < d->variables_len; i++)
        if (d->variables[i].value.required == (d->variables[i].value.fallback != NULL))
            return err_set(err, -EINVAL, "variable %s: it needs either a default or required = true",
                           d->variables[i].key);
    return spin_resolve(d, env, arena, ret, err);
}
