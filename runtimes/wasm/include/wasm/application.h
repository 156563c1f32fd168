/* SPDX-License-Identifier: Apache-2.0 */
/*
 * application.h - several components that are served together under one address: what a Spin application becomes.
 *
 * The agent writes it into the bundle, from the description in the image (spin/); oarsman-wasm reads it from there.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/json.h"

#define WASM_FILES "/.spin/files" /* in the guest's files: a folder for each component that has some, named by its id */

#define WASM_WELL_KNOWN "/.well-known/spin/" /* No request of a client for a path below it reaches a component. */

#define WASM_PART_FIELDS(F)                                                  \
    F(value, const char *, id, "id", JSON_REQUIRED)                          \
    F(value, const char *, artifact, "artifact", 0) /* compiled code */      \
    F(values, const char *, env, "env", 0)          /* "NAME=value" */       \
    F(value, struct json_map, variables, "variables", 0)                     \
    F(values, const char *, hosts, "hosts", 0) /* it may send requests to */ \
    F(values, const char *, stores, "stores", 0)                             \
    F(values, const char *, databases, "databases", 0)                       \
    F(value, bool, has_files, "hasFiles", 0)
JSON_STRUCT(wasm_part, WASM_PART_FIELDS);

#define WASM_ROUTE_FIELDS(F)                                                                                          \
    F(value, const char *, pattern, "pattern", JSON_REQUIRED | JSON_ALWAYS) /* "/base/a/:name/..." */                 \
    F(value, const char *, declared, "declared", 0) /* as the manifest spells it; NULL: like the pattern */           \
    F(value, const char *, host, "host", 0)         /* only for requests of other components; NULL: for all others */ \
    F(value, uint32_t, part, "part", 0)                                                                               \
    F(value, const char *, wagi_argv, "wagiArgv", 0) /* the argv template; NULL unless the executor is Wagi */        \
    F(value, uint32_t, status, "status", 0)          /* of an answer without a component; 0: part answers */          \
    F(value, const char *, body, "body", 0)                                                                           \
    F(value, struct json_map, headers, "headers", 0)
JSON_STRUCT(wasm_route, WASM_ROUTE_FIELDS);

#define WASM_APPLICATION_FIELDS(F)                                                      \
    F(objects, wasm_part, parts, "parts", 0)                                            \
    F(objects, wasm_route, routes, "routes", 0)                                         \
    F(value, const char *, base, "base", 0) /* the prefix of all patterns; NULL: "/" */ \
    F(object, wasm_route, info, "info", 0)  /* the static response for WASM_WELL_KNOWN "info" */
JSON_STRUCT(wasm_application, WASM_APPLICATION_FIELDS);

struct wasm_request_line {
    const char *host, *target, *client; /* The target is the path and the query. */
    bool chained;                       /* A component sent the request to NAME.spin.internal. The client is ignored. */
};
typedef void (*wasm_header_fn)(void *user, const char *name, const char *value);
/*
 * wasm_route_find() - the route that fits a request best: of two that fit, the one that is more exact in the first part
 * of the path where they differ; of two equal ones the earlier.
 *
 * add_header: receives the spin-* headers of the request, or the headers of a static response
 *
 * Returns NULL: none. Pure.
 */
const struct wasm_route *wasm_route_find(const struct wasm_application *app, const struct wasm_request_line *request,
                                         wasm_header_fn add_header, void *user);

/* Of "NAME=value" texts; the last one of a name counts. NULL: not set. */
const char *wasm_env_get(const char *const *env, size_t len, const char *name);
