/* SPDX-License-Identifier: Apache-2.0 */
#include "wasm/application.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/mem.h"
#include "base/str.h"
#include "pattern.h"

JSON_TYPE(wasm_part, WASM_PART_FIELDS);
JSON_TYPE(wasm_route, WASM_ROUTE_FIELDS);
JSON_TYPE(wasm_subscription, WASM_SUBSCRIPTION_FIELDS);
JSON_TYPE(wasm_application, WASM_APPLICATION_FIELDS);

const char *wasm_env_get(const char *const *env, size_t len, const char *name)
{
    size_t name_len = strlen(name);

    for (size_t i = len; i > 0; i--)
        if (strncmp(env[i - 1], name, name_len) == 0 && env[i - 1][name_len] == '=')
            return env[i - 1] + name_len + 1;
    return NULL;
}

struct header_sink {
    wasm_header_fn add;
    void *user;
    struct route_span wildcard; /* Its pointer is NULL if the route has no wildcard. */
};

static void add_slice(const struct header_sink *sink, const char *name, const char *value, size_t len)
{
    AUTO(free) char *text = xstrndup(value, len);

    sink->add(sink->user, name, text);
}

static void add_capture(void *user, struct route_span name, struct route_span value)
{
    struct header_sink *sink = user;
    AUTO(free) char *header = NULL;

    if (name.len == 0) {
        sink->wildcard = value;
        return;
    }
    header = xasprintf("spin-path-match-%.*s", (int)name.len, name.at);
    for (char *c = header; *c; c++)
        *c = (char)(*c == '_' ? '-' : tolower((unsigned char)*c));
    add_slice(sink, header, value.at, value.len);
}

static struct route_span request_path(const struct wasm_request_line *request)
{
    return (struct route_span){ request->target, strcspn(request->target, "?") };
}

static char *path_info(const struct wasm_request_line *request, struct route_span wildcard)
{
    struct route_span path = request_path(request);

    if (request->chained)
        return xstrndup(path.at, path.len);
    if (!wildcard.at)
        return xstrdup("");
    const char *prefix = wildcard.len > 0 ? "/" : "";
    const char *suffix = path.len > 0 && path.at[path.len - 1] == '/' ? "/" : "";
    return xasprintf("%s%.*s%s", prefix, (int)wildcard.len, wildcard.at, suffix);
}

static void add_request_headers(struct header_sink *sink, const char *base, const struct wasm_route *route,
                                const struct wasm_request_line *request)
{
    const char *declared = route->declared ? route->declared : route->pattern;
    size_t prefix = strlen(declared) - (str_has_suffix(declared, "/...") ? strlen("/...") : 0);
    AUTO(free) char *url = xasprintf("http://%s%s", str_or(request->host, "localhost"), request->target);
    AUTO(free) char *info = NULL;

    sink->add(sink->user, "spin-full-url", url);
    sink->add(sink->user, "spin-matched-route", route->pattern);
    sink->add(sink->user, "spin-base-path", request->chained ? "/" : str_or(base, "/"));
    sink->add(sink->user, "spin-raw-component-route", declared);
    add_slice(sink, "spin-component-route", declared, prefix);
    sink->add(sink->user, "spin-client-addr", request->chained ? "0.0.0.0:0" : request->client);
    (void)route_pattern_matches(route->pattern, request_path(request), add_capture, sink);
    info = path_info(request, sink->wildcard);
    sink->add(sink->user, "spin-path-info", info);
}

/* ---- choosing the route ---- */

static bool route_accepts_host(const struct wasm_route *r, const struct wasm_request_line *request)
{
    size_t len = strcspn(request->host, ":");

    if (!r->host)
        return !request->chained;
    return request->chained && strlen(r->host) == len && strncasecmp(r->host, request->host, len) == 0;
}

static const struct wasm_route *well_known_route(const struct wasm_application *app, struct route_span path)
{
    static const struct wasm_route healthy = { .pattern = WASM_WELL_KNOWN "health", .status = 200, .body = "OK" };

    if (route_pattern_matches(healthy.pattern, path, NULL, NULL))
        return &healthy;
    return app->info && route_pattern_matches(app->info->pattern, path, NULL, NULL) ? app->info : NULL;
}

static const struct wasm_route *best_route(const struct wasm_application *app, const struct wasm_request_line *request)
{
    struct route_span path = request_path(request);
    const struct wasm_route *best = NULL;

    if (!request->chained && str_has_prefix(request->target, WASM_WELL_KNOWN))
        return well_known_route(app, path);
    for (size_t i = 0; i < app->routes.len; i++) {
        const struct wasm_route *r = &app->routes.items[i];

        if (!route_accepts_host(r, request) || !route_pattern_matches(r->pattern, path, NULL, NULL))
            continue;
        if (!best || route_pattern_precedes(r->pattern, best->pattern))
            best = r;
    }
    return best;
}

const struct wasm_route *wasm_route_find(const struct wasm_application *app, const struct wasm_request_line *request,
                                         wasm_header_fn add_header, void *user)
{
    const struct wasm_route *route = best_route(app, request);

    if (!route)
        return NULL;
    if (!route->status)
        add_request_headers(&(struct header_sink){ .add = add_header, .user = user }, app->base, route, request);
    for (size_t i = 0; i < route->headers.len; i++)
        add_header(user, route->headers.items[i].key, route->headers.items[i].value);
    return route;
}
