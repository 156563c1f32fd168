/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_spin_description.c - the description of a Spin application, with its templates and routes.
 *
 * The first line of an input is the target of a request, the second one an environment variable of the container, and
 * the rest is a locked application, or a manifest as JSON.
 */
#include <string.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "wasm/spin.h"

static char *take_line(const char **text, size_t *len)
{
    const char *line = *text, *end = memchr(line, '\n', *len);
    size_t line_len = end ? (size_t)(end - line) : *len, used = line_len + (end != NULL);

    *text += used;
    *len -= used;
    return xstrndup(line, line_len);
}

/* The agent creates the file WASM_FILES/ID/PATH, which must lie inside the component's own directory. */
static void check_file(const char *id, const char *path)
{
    AUTO(free) char *wrapped = xasprintf("/%s/", path);

    assert(*id && !strchr(id, '/') && !str_eq(id, ".") && !str_eq(id, ".."));
    assert(!strstr(wrapped, "/../"));
}

static void check_assets(const struct wasm_part *part, const struct spin_assets *assets, const char *path)
{
    assert(!assets->module.digest != !assets->module.path && assets->role != WASM_ROLE_PLAIN);
    assert(part->has_files == (assets->files_len + assets->mounts_len > 0));
    for (size_t i = 0; i < assets->files_len; i++)
        check_file(part->id, assets->files[i].path);
    for (size_t i = 0; i < assets->mounts_len; i++) {
        assert(assets->mounts[i].source);
        check_file(part->id, str_or(assets->mounts[i].destination, ""));
    }
    for (size_t i = 0; i < assets->excludes.len; i++) {
        const char *glob = assets->excludes.items[i];

        assert(spin_glob_matches(glob, path) == str_eq(glob, path) || spin_is_glob(glob));
    }
}

static void check_application(const struct spin_application *a, const char *path)
{
    assert(a->app.parts.len <= LIMIT_SPIN_COMPONENTS && a->app.routes.len <= LIMIT_SPIN_ROUTES + a->app.parts.len);
    assert(a->kind == WASM_HTTP || (a->app.parts.len == 1 && a->app.routes.len == 0));
    for (size_t i = 0; i < a->app.parts.len; i++)
        check_assets(&a->parts[i], &a->assets[i], path);
    for (size_t i = 0; i < a->app.subscriptions.len; i++)
        assert(a->kind == WASM_HTTP && a->app.subscriptions.items[i].part < a->app.parts.len);
    for (size_t i = 0; i < a->app.routes.len; i++) {
        const struct wasm_route *route = &a->app.routes.items[i];

        assert(route->pattern && (route->status || route->part < a->app.parts.len));
    }
}

static void check_header(void *user, const char *name, const char *value)
{
    (void)user;
    assert(name && value);
}

/* A client outside never reaches a private route. */
static void check_request(const struct wasm_application *app, const struct wasm_request_line *request)
{
    const struct wasm_route *route = wasm_route_find(app, request, check_header, NULL);

    assert(!route || !route->host || request->chained);
}

/* oarsman-wasm must be able to read the application that the agent writes into the bundle. */
static void check_bundle(const struct wasm_application *app, struct arena *arena)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    struct wasm_application decoded;

    assert(json_encode(&wasm_application_type, app, &json) == 0);
    if (json.len > MIB) /* Templates have expanded beyond the decoder's limits. */
        return;
    assert(json_decode(&wasm_application_type, json.data, json.len, NULL, arena, &decoded, NULL) == 0);
    assert(decoded.parts.len == app->parts.len && decoded.routes.len == app->routes.len);
    for (size_t i = 0; i < app->routes.len; i++)
        assert(!decoded.routes.items[i].wagi_argv == !app->routes.items[i].wagi_argv);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    const char *text = (const char *)data;
    AUTO(free) char *target = take_line(&text, &len);
    AUTO(free) char *variable = take_line(&text, &len);
    const char *const items[] = { variable };
    const struct rt_strings env = { items, 1 };
    struct spin_listen listen;
    struct spin_application a;
    struct err err = ERR_INIT;

    if (spin_listen_read(&env, &listen, &err) < 0 ||
        (spin_read(text, len, &env, arena, &a, &err) < 0 && spin_read_manifest(text, len, &env, arena, &a, &err) < 0)) {
        assert(err.code < 0 && err.msg[0]);
        return 0;
    }
    check_application(&a, target);
    check_request(&a.app, &(struct wasm_request_line){ "inner.spin.internal", target, "192.0.2.1:4000", false });
    check_request(&a.app, &(struct wasm_request_line){ "inner.spin.internal:80", target, "", true });
    check_bundle(&a.app, arena);
    return 0;
}
