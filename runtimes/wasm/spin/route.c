/* SPDX-License-Identifier: Apache-2.0 */
#include "wasm/application.h"

#include <ctype.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/mem.h"
#include "base/str.h"

JSON_TYPE(wasm_part, WASM_PART_FIELDS);
JSON_TYPE(wasm_route, WASM_ROUTE_FIELDS);
JSON_TYPE(wasm_application, WASM_APPLICATION_FIELDS);

const char *wasm_env_get(const char *const *env, size_t len, const char *name)
{
    size_t name_len = strlen(name);

    for (size_t i = len; i > 0; i--)
        if (strncmp(env[i - 1], name, name_len) == 0 && env[i - 1][name_len] == '=')
            return env[i - 1] + name_len + 1;
    return NULL;
}

#define WELL_KNOWN "/.well-known/spin/health"

struct piece { /* of a path, between two slashes */
    const char *at;
    size_t len;
};

/* False: the path has ended. Slashes in a row count as one, and the last one not at all. */
static bool next_piece(const char **path, struct piece *ret)
{
    const char *at = *path + strspn(*path, "/");

    *ret = (struct piece){ at, strcspn(at, "/?") };
    *path = at + ret->len;
    return ret->len > 0;
}

/* From the least exact to the most. */
enum fit { FIT_NONE, FIT_REST, FIT_NAME, FIT_WORD };

static enum fit piece_fit(const struct piece *pattern, const struct piece *path)
{
    if (pattern->len == 3 && memcmp(pattern->at, "...", 3) == 0)
        return FIT_REST;
    if (pattern->len > 1 && pattern->at[0] == ':')
        return FIT_NAME;
    return pattern->len == path->len && memcmp(pattern->at, path->at, path->len) == 0 ? FIT_WORD : FIT_NONE;
}

/* FIT_NONE: the path does not fit. Else how well it does at the given piece; behind the end of both FIT_WORD. */
static enum fit fit_at(const char *pattern, const char *path, size_t nth)
{
    enum fit found = FIT_WORD;

    for (size_t i = 0;; i++) {
        struct piece wanted, given;
        bool has_wanted = next_piece(&pattern, &wanted), has_given = next_piece(&path, &given);
        enum fit fit = has_wanted ? piece_fit(&wanted, &given) : has_given ? FIT_NONE : FIT_WORD;

        if (has_wanted && !has_given && fit != FIT_REST)
            return FIT_NONE;
        if (i == nth || (i < nth && fit == FIT_REST))
            found = fit;
        if (fit == FIT_NONE || fit == FIT_REST || !has_wanted)
            return fit == FIT_NONE ? FIT_NONE : found;
    }
}

static bool fits_better(const char *pattern, const char *than, const char *path)
{
    size_t pieces = 1;

    for (const char *c = path; *c && *c != '?'; c++)
        pieces += *c == '/';
    for (size_t i = 0; i <= pieces; i++) {
        enum fit a = fit_at(pattern, path, i), b = fit_at(than, path, i);

        if (a != b)
            return a > b;
    }
    return true;
}

/* ---- what a handler is told ---- */

struct header_sink {
    wasm_header_fn add;
    void *user;
};

static void add_slice(const struct header_sink *sink, const char *name, const char *value, size_t len)
{
    AUTO(free) char *text = xstrndup(value, len);

    sink->add(sink->user, name, text);
}

/* Returns the part of the path that the trailing wildcard matches. */
static const char *add_parameters(const struct header_sink *sink, const char *pattern, const char *path)
{
    struct piece wanted, given;

    for (const char *rest = path; next_piece(&pattern, &wanted); rest = path) {
        bool has_given = next_piece(&path, &given);

        if (piece_fit(&wanted, &given) == FIT_REST)
            return rest;
        if (has_given && wanted.at[0] == ':') {
            AUTO(free) char *name = xasprintf("spin-path-match-%.*s", (int)wanted.len - 1, wanted.at + 1);

            for (char *c = name; *c; c++)
                *c = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
            add_slice(sink, name, given.at, given.len);
        }
    }
    return "";
}

static void add_request_headers(const struct header_sink *sink, const char *pattern, const struct wasm_request_line *r)
{
    size_t prefix = strlen(pattern) - (str_has_suffix(pattern, "/...") ? strlen("/...") : 0);
    AUTO(free) char *url = xasprintf("http://%s%s", r->host, r->target);
    const char *rest;

    sink->add(sink->user, "spin-full-url", url);
    sink->add(sink->user, "spin-matched-route", pattern);
    sink->add(sink->user, "spin-base-path", "/");
    sink->add(sink->user, "spin-raw-component-route", pattern);
    add_slice(sink, "spin-component-route", pattern, prefix);
    sink->add(sink->user, "spin-client-addr", r->chained ? "0.0.0.0:0" : r->client);
    rest = add_parameters(sink, pattern, r->target);
    add_slice(sink, "spin-path-info", rest, strcspn(rest, "?"));
}

static bool is_for(const struct wasm_route *r, const struct wasm_request_line *request)
{
    size_t len = strcspn(request->host, ":");

    if (!r->host)
        return !request->chained;
    return request->chained && strlen(r->host) == len && memcmp(r->host, request->host, len) == 0;
}

const struct wasm_route *wasm_route_find(const struct wasm_application *app, const struct wasm_request_line *request,
                                         wasm_header_fn add_header, void *user)
{
    static const struct wasm_route healthy = { .pattern = WELL_KNOWN, .status = 200, .body = "OK" };
    const struct wasm_route *best = NULL;

    if (fit_at(WELL_KNOWN, request->target, 0) != FIT_NONE)
        return &healthy;
    for (size_t i = 0; i < app->routes.len; i++) {
        const struct wasm_route *r = &app->routes.items[i];

        if (is_for(r, request) && fit_at(r->pattern, request->target, 0) != FIT_NONE &&
            (!best || fits_better(r->pattern, best->pattern, request->target)))
            best = r;
    }
    if (best && !best->status)
        add_request_headers(&(struct header_sink){ add_header, user }, best->pattern, request);
    for (size_t i = 0; best && best->status && i < best->headers.len; i++)
        add_header(user, best->headers.items[i].key, best->headers.items[i].value);
    return best;
}
