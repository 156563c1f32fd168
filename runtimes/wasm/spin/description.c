/* SPDX-License-Identifier: Apache-2.0 */
/* description.c - builds the model of spin_private.h, for both of its parsers. */
#include <errno.h>

#include "base/file.h"
#include "base/str.h"
#include "spin_private.h"

JSON_TYPE(spin_variable, SPIN_VARIABLE_FIELDS);
JSON_DICT_TYPE(spin_variable);

#define SPIN_HTTP_SETTINGS_FIELDS(F) F(value, const char *, base, "base", 0)
JSON_DEFINE(spin_http_settings, SPIN_HTTP_SETTINGS_FIELDS);

#define SPIN_TRIGGER_SETTINGS_FIELDS(F)          \
    F(value, struct json_raw, http, "http", 0)   \
    F(value, struct json_raw, redis, "redis", 0) \
    F(value, struct json_raw, mqtt, "mqtt", 0)
JSON_DEFINE(spin_trigger_settings, SPIN_TRIGGER_SETTINGS_FIELDS);

int spin_too_large(struct err *err)
{
    return err_set(err, -E2BIG, "the application is too large");
}

const struct spin_component *spin_find_component(const struct spin_description *d, const char *id)
{
    for (size_t i = 0; i < d->components_len; i++)
        if (str_eq(d->components[i].id, id))
            return &d->components[i];
    return NULL;
}

int spin_add_component(struct spin_description *d, const struct spin_component *c, struct err *err)
{
    if (!path_is_name(c->id) || str_eq(c->id, WASM_GRANTS_NAME))
        return err_set(err, -EINVAL, "its id is not a valid name");
    if (spin_find_component(d, c->id))
        return err_set(err, -EINVAL, "another component has the same id");
    if (d->components_len == LIMIT_SPIN_COMPONENTS)
        return err_set(err, -E2BIG, "the application has more than %d components", LIMIT_SPIN_COMPONENTS);
    d->components[d->components_len++] = *c;
    return 0;
}

int spin_add_trigger(struct spin_description *d, const struct spin_trigger *t, struct err *err)
{
    if (d->triggers_len == LIMIT_SPIN_ROUTES)
        return err_set(err, -E2BIG, "the application has more than %d triggers", LIMIT_SPIN_ROUTES);
    d->triggers[d->triggers_len++] = *t;
    return 0;
}

bool spin_path_escapes(const char *path)
{
    return str_eq(path, "..") || str_has_prefix(path, "../") || str_has_suffix(path, "/..") || strstr(path, "/../");
}

static int decode_collecting(const struct json_type *type, struct json_raw raw, struct arena *arena, void *ret,
                             struct json_paths *ret_unknown, struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = LIMIT_SPIN_DESCRIPTION_BYTES,
                                           .unknown_below = ret_unknown ? "" : NULL,
                                           .ret_unknown = ret_unknown };

    if (!raw.text)
        raw = (struct json_raw){ "{}", strlen("{}") };
    return json_decode(type, raw.text, raw.len, &opts, arena, ret, err);
}

int spin_decode(const struct json_type *type, struct json_raw raw, struct arena *arena, void *ret, struct err *err)
{
    return decode_collecting(type, raw, arena, ret, NULL, err);
}

int spin_decode_strict(const struct json_type *type, struct json_raw raw, struct arena *arena, void *ret,
                       struct err *err)
{
    struct json_paths unknown = { .len = 0 };
    int r = decode_collecting(type, raw, arena, ret, &unknown, err);

    return r == 0 && unknown.len > 0 ? err_set(err, -EINVAL, "%s: unknown field", unknown.items[0]) : r;
}

bool spin_json_is_string(struct json_raw raw)
{
    return raw.text && raw.text[0] == '"';
}

bool spin_json_has_members(struct json_raw raw)
{
    return raw.text && !str_eq(raw.text, "{}");
}

int spin_read_settings(struct spin_description *d, struct json_raw by_type, struct json_raw single, struct arena *arena,
                       struct err *err)
{
    struct spin_trigger_settings all;
    struct spin_http_settings http;

    if (spin_decode(&spin_trigger_settings_type, by_type, arena, &all, err) < 0)
        return err_wrap(err, "the application's trigger settings");
    if (spin_decode(&spin_http_settings_type, all.http.text ? all.http : single, arena, &http, err) < 0)
        return err_wrap(err, "the application's trigger settings");
    d->redis = all.redis.text ? all.redis : single;
    d->mqtt = all.mqtt.text ? all.mqtt : single;
    if (str_empty(http.base))
        d->base = "/";
    else
        d->base = arena_printf(arena, "%s%s", http.base[0] == '/' ? "" : "/", http.base);
    return d->base ? 0 : spin_too_large(err);
}
