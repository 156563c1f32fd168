/* SPDX-License-Identifier: Apache-2.0 */
/* spin_private.h - the model that locked applications and manifests are both parsed into. */
#pragma once

#include "wasm/spin.h"

#define SPIN_RETAIN          "SPIN_COMPONENTS_TO_RETAIN"
#define SPIN_PUSH_INSTEAD    "publish the application with \"spin registry push\""
#define SPIN_CHAINING_SUFFIX ".spin.internal"
#define SPIN_STRINGS(list)   ((struct rt_strings){ (list).items, (list).len })

#define SPIN_VARIABLE_FIELDS(F)                    \
    F(value, const char *, fallback, "default", 0) \
    F(value, bool, required, "required", 0)        \
    F(ignored, json_any, secret, "secret", 0)      \
    F(ignored, json_any, description, "description", 0)
JSON_STRUCT(spin_variable, SPIN_VARIABLE_FIELDS);
JSON_DICT(spin_variable);

struct spin_component {
    const char *id;
    const char *unsupported; /* This is why it cannot run, or NULL. It is an error only if the component is needed. */
    struct spin_assets assets;
    struct json_map env, variables;
    struct rt_strings outbound_hosts, http_hosts, stores, databases, models;
    bool may_use_any_database;
};

struct spin_trigger {
    const char *id, *type;
    const char *component; /* It is NULL for a static response. */
    struct json_raw config;
};

struct spin_description {
    const char *name, *version, *base;
    struct json_raw redis, mqtt; /* the settings for all triggers of that type */
    const struct spin_variable_entry *variables;
    size_t variables_len;
    struct spin_component components[LIMIT_SPIN_COMPONENTS];
    size_t components_len;
    struct spin_trigger triggers[LIMIT_SPIN_ROUTES];
    size_t triggers_len;
};

/* ---- description.c ---- */

int spin_too_large(struct err *err);
int spin_add_component(struct spin_description *d, const struct spin_component *c, struct err *err);
int spin_add_trigger(struct spin_description *d, const struct spin_trigger *t, struct err *err);
const struct spin_component *spin_find_component(const struct spin_description *d, const char *id);
bool spin_path_escapes(const char *path);

/* An absent value decodes like an empty object. The strict variant rejects unknown fields. */
int spin_decode(const struct json_type *type, struct json_raw raw, struct arena *arena, void *ret, struct err *err);
int spin_decode_strict(const struct json_type *type, struct json_raw raw, struct arena *arena, void *ret,
                       struct err *err);
bool spin_json_is_string(struct json_raw raw);
bool spin_json_has_members(struct json_raw raw);
/* Reads the settings for all triggers, which are keyed by type, or those of Spin 1's single type of trigger. */
int spin_read_settings(struct spin_description *d, struct json_raw by_type, struct json_raw single, struct arena *arena,
                       struct err *err);

/* ---- resolve.c ---- */

int spin_resolve(const struct spin_description *d, const struct rt_strings *env, struct arena *arena,
                 struct spin_application *ret, struct err *err);

/* ---- http_trigger.c ---- */

/* The pattern of a private route is NULL. The caller sets the route's part. */
int spin_http_route(const struct spin_trigger *t, const char *base, struct arena *arena, struct wasm_route *ret,
                    struct err *err);
/* Returns the response for /.well-known/spin/info, or NULL if the arena is full. */
const struct wasm_route *spin_info_route(const struct spin_description *d, struct arena *arena);

/* ---- message_trigger.c ---- */

/* Reads a Redis or MQTT trigger. The caller sets the subscription's part. */
int spin_subscription_read(const struct spin_description *d, const struct spin_trigger *t, struct arena *arena,
                           struct wasm_subscription *ret, struct err *err);
int spin_subscription_check(const struct wasm_subscription *s, const struct spin_description *d, struct err *err);

/* ---- hosts.c ---- */

/* Returns all hosts that the component may connect to, in the syntax of allowed_outbound_hosts. */
int spin_allowed_hosts(const struct spin_component *c, const struct spin_description *d, struct arena *arena,
                       struct rt_strings *ret, struct err *err);
/* Returns NAME for "http://NAME.spin.internal", and NULL for other hosts and for templates. The caller frees it. */
char *spin_chaining_target(const char *host);

/* ---- template.c ---- */

/* Sets the application's members variables and assigned. */
int spin_list_variables(const struct spin_description *d, const struct rt_strings *env, struct arena *arena,
                        struct wasm_application *app, struct err *err);
/* Checks that each "{{ name }}" names a declared variable. */
int spin_check_template(const char *text, const struct spin_description *d, struct err *err);
