/* SPDX-License-Identifier: Apache-2.0 */
/* http_trigger.c - turns the configuration of an HTTP trigger into a route. */
#include <ctype.h>
#include <errno.h>

#include "base/str.h"
#include "pattern.h"
#include "spin_private.h"

#define SPIN_RESPONSE_FIELDS(F)                        \
    F(value, struct opt_i32, status, "status_code", 0) \
    F(value, struct json_map, headers, "headers", 0)   \
    F(value, const char *, body, "body", 0)
JSON_DEFINE(spin_response, SPIN_RESPONSE_FIELDS);

#define SPIN_EXECUTOR_FIELDS(F)                         \
    F(value, const char *, type, "type", 0)             \
    F(value, const char *, entrypoint, "entrypoint", 0) \
    F(value, const char *, argv, "argv", 0)
JSON_DEFINE(spin_executor, SPIN_EXECUTOR_FIELDS);

/* The parsers have read the id and the component already. */
#define SPIN_HTTP_CONFIG_FIELDS(F)                            \
    F(value, struct json_raw, route, "route", JSON_REQUIRED)  \
    F(value, struct json_raw, response, "static_response", 0) \
    F(embed, spin_executor, executor, "executor", 0)          \
    F(value, struct json_raw, middleware, "dependencies", 0)  \
    F(ignored, json_any, id, "id", 0)                         \
    F(ignored, json_any, component, "component", 0)
JSON_DEFINE(spin_http_config, SPIN_HTTP_CONFIG_FIELDS);

#define SPIN_INFO_FIELDS(F)                           \
    F(value, const char *, name, "name", JSON_ALWAYS) \
    F(value, const char *, version, "version", 0)
JSON_DEFINE(spin_info, SPIN_INFO_FIELDS);

static int len_without_slash(const char *path)
{
    return (int)strlen(path) - str_has_suffix(path, "/");
}

static int read_pattern(struct json_raw raw, const char *base, struct arena *arena, struct wasm_route *route,
                        struct err *err)
{
    const char *text, *defect;

    if (str_eq(raw.text, "{\"private\":true}"))
        return 0;
    if (!spin_json_is_string(raw))
        return err_set(err, -EINVAL, "its route is neither a path nor { private = true }");
    if (spin_decode(&json_string_type, raw, arena, (void *)&text, err) < 0)
        return err->code;
    route->declared = text;
    route->pattern = arena_printf(arena, "%.*s%s%.*s", len_without_slash(base), base, *text && *text != '/' ? "/" : "",
                                  len_without_slash(text), text);
    if (!route->pattern)
        return spin_too_large(err);
    defect = route_pattern_defect(route->pattern);
    return defect ? err_set(err, -EINVAL, "route \"%s\": %s", text, defect) : 0;
}

static int read_executor(const struct spin_executor *executor, struct wasm_route *route, struct err *err)
{
    if (!executor->type || str_eq(executor->type, "http") || str_eq(executor->type, "spin"))
        return 0;
    if (!str_eq(executor->type, "wagi"))
        return err_set(err, -EOPNOTSUPP, "its executor \"%s\" is not supported on this node", executor->type);
    if (executor->entrypoint && !str_eq(executor->entrypoint, "_start"))
        return err_set(err, -EOPNOTSUPP, "its Wagi entrypoint is \"%s\", but only _start is supported",
                       executor->entrypoint);
    route->wagi_argv = executor->argv ? executor->argv : "${SCRIPT_NAME} ${ARGS}";
    return 0;
}

static bool is_valid_header(const struct json_pair *header)
{
    for (const char *c = header->key; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("!#$%&'*+-.^_`|~", *c))
            return false;
    for (const char *c = header->value; *c; c++)
        if (iscntrl((unsigned char)*c) && *c != '\t')
            return false;
    return header->key[0] != '\0';
}

static int read_static_response(struct json_raw raw, struct arena *arena, struct wasm_route *route, struct err *err)
{
    struct spin_response response;
    int32_t status;

    if (spin_decode(&spin_response_type, raw, arena, &response, err) < 0)
        return err->code;
    status = response.status.has ? response.status.value : 200;
    if (status < 200 || status > 999)
        return err_set(err, -EINVAL, "status_code %d is not between 200 and 999", status);
    for (size_t i = 0; i < response.headers.len; i++)
        if (!is_valid_header(&response.headers.items[i]))
            return err_set(err, -EINVAL, "header \"%s\" has an invalid name or value", response.headers.items[i].key);
    route->status = (uint32_t)status;
    route->headers = response.headers;
    route->body = response.body;
    return 0;
}

int spin_http_route(const struct spin_trigger *t, const char *base, struct arena *arena, struct wasm_route *ret,
                    struct err *err)
{
    struct spin_http_config config;

    if (spin_decode_strict(&spin_http_config_type, t->config, arena, &config, err) < 0)
        return err->code;
    if (spin_json_has_members(config.middleware))
        return err_set(err, -EOPNOTSUPP, "it has middleware, which this node does not compose: " SPIN_PUSH_INSTEAD);
    if (!t->component == !config.response.text)
        return err_set(err, -EINVAL, "it needs either a component or a static_response");
    *ret = (struct wasm_route){ .pattern = NULL };
    if (read_pattern(config.route, base, arena, ret, err) < 0)
        return err->code;
    if (t->component)
        return read_executor(&config.executor, ret, err);
    return read_static_response(config.response, arena, ret, err) < 0 ? err_wrap(err, "static_response") : 0;
}

const struct wasm_route *spin_info_route(const struct spin_description *d, struct arena *arena)
{
    static const struct json_pair content_type = { "content-type", "application/json" };
    AUTO(buf_done) struct buf body = BUF_TEXT;
    struct wasm_route route = { .pattern = WASM_WELL_KNOWN "info", .status = 200, .headers = { &content_type, 1 } };

    (void)json_encode(&spin_info_type, &(struct spin_info){ str_or(d->name, ""), d->version }, &body);
    route.body = arena_strdup(arena, buf_str(&body));
    return route.body ? arena_copy(arena, &route, sizeof(route)) : NULL;
}
