/* SPDX-License-Identifier: Apache-2.0 */
/*
 * application.h - the runtime form of a Spin application: several components that are served under one address.
 *
 * The agent writes it into the bundle, from the description in the image (spin/); oarsman-wasm reads it from there.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/json.h"

#define WASM_FILES "/.spin/files" /* In the guest, each component with files has a subdirectory named by its id. */
/* The volumes that the pod grants to a component are mounted at WASM_GRANTS/ID/PATH. No component has this id. */
#define WASM_GRANTS_NAME ".volumes"
#define WASM_GRANTS      WASM_FILES "/" WASM_GRANTS_NAME

#define WASM_WELL_KNOWN "/.well-known/spin/" /* Client requests below this path never reach a component. */

/* The values of variables, and the hosts, are templates. Only the guest's process can read the providers for them. */
#define WASM_PART_FIELDS(F)                                                 \
    F(value, const char *, id, "id", JSON_REQUIRED)                         \
    F(value, const char *, artifact, "artifact", 0) /* compiled code */     \
    F(values, const char *, env, "env", 0)          /* "NAME=value" */      \
    F(value, struct json_map, variables, "variables", 0)                    \
    F(values, const char *, hosts, "hosts", 0) /* allowed outbound hosts */ \
    F(values, const char *, stores, "stores", 0)                            \
    F(values, const char *, databases, "databases", 0)                      \
    F(values, const char *, models, "models", 0)                            \
    F(value, bool, has_files, "hasFiles", 0)
JSON_STRUCT(wasm_part, WASM_PART_FIELDS);

#define WASM_ROUTE_FIELDS(F)                                                                                         \
    F(value, const char *, pattern, "pattern", JSON_REQUIRED | JSON_ALWAYS) /* "/base/a/:name/..." */                \
    F(value, const char *, declared, "declared", 0) /* as the manifest spells it; NULL: like the pattern */          \
    F(value, const char *, host, "host", 0)         /* the host of chained requests; NULL: for all other requests */ \
    F(value, uint32_t, part, "part", 0)                                                                              \
    F(value, const char *, wagi_argv, "wagiArgv", 0) /* the argv template; NULL unless the executor is Wagi */       \
    F(value, uint32_t, status, "status", 0)          /* a static response's status; 0: the part responds */          \
    F(value, const char *, body, "body", 0)                                                                          \
    F(value, struct json_map, headers, "headers", 0)
JSON_STRUCT(wasm_route, WASM_ROUTE_FIELDS);

/* The address, the topic and the credentials are templates. */
#define WASM_SUBSCRIPTION_FIELDS(F)                                               \
    F(value, const char *, id, "id", 0) /* of the trigger */                      \
    F(value, uint32_t, part, "part", 0)                                           \
    F(value, bool, mqtt, "mqtt", 0) /* Otherwise the topic is a Redis channel. */ \
    F(value, const char *, address, "address", 0)                                 \
    F(value, const char *, topic, "topic", 0)                                     \
    F(value, const char *, username, "username", 0)                               \
    F(value, const char *, password, "password", 0)                               \
    F(value, uint32_t, qos, "qos", 0)                                             \
    F(value, uint32_t, keep_alive_s, "keepAlive", 0)
JSON_STRUCT(wasm_subscription, WASM_SUBSCRIPTION_FIELDS);

#define WASM_APPLICATION_FIELDS(F)                                                                 \
    F(objects, wasm_part, parts, "parts", 0)                                                       \
    F(objects, wasm_route, routes, "routes", 0)                                                    \
    F(objects, wasm_subscription, subscriptions, "subscriptions", 0)                               \
    F(value, const char *, command, "command", 0) /* the id of the command trigger's part */       \
    F(value, bool, no_http, "noHttp", 0)                                                           \
    F(values, const char *, variables, "variables", 0) /* "name", or "name=default" */             \
    F(values, const char *, assigned, "assigned", 0)   /* "name=value", from the environment */    \
    F(value, const char *, base, "base", 0)            /* the prefix of all patterns; NULL: "/" */ \
    F(object, wasm_route, info, "info", 0)             /* the static response for WASM_WELL_KNOWN "info" */
JSON_STRUCT(wasm_application, WASM_APPLICATION_FIELDS);

struct wasm_request_line {
    const char *host, *target, *client; /* The target is the path and the query. */
    bool chained;                       /* A component sent the request to NAME.spin.internal. The client is ignored. */
};
typedef void (*wasm_header_fn)(void *user, const char *name, const char *value);
/*
 * wasm_route_find() - returns the best matching route. Of two matches, the one that is more specific in the first
 * differing segment wins. If they are equal, the earlier one wins.
 *
 * add_header: receives the spin-* headers of the request, or the headers of a static response
 *
 * Returns NULL if no route matches. The function is pure.
 */
const struct wasm_route *wasm_route_find(const struct wasm_application *app, const struct wasm_request_line *request,
                                         wasm_header_fn add_header, void *user);

/* Returns the value of the last "NAME=value" entry with that name, or NULL. */
const char *wasm_env_get(const char *const *env, size_t len, const char *name);
