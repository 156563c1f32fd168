/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve.c - selects the triggers to run, and applies the container's environment to their components.
 *
 * A component without a trigger is never loaded. It is usually a library that was composed into another component.
 */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

struct resolver {
    const struct spin_description *from;
    struct arena *arena;
    bool retains;                                /* The environment selects components. */
    const char *retained[LIMIT_SPIN_COMPONENTS]; /* The entry of an unselected component is NULL. */
    bool has_http, has_more_commands;
    const struct spin_trigger *command;
    struct wasm_part *parts;
    struct spin_assets *assets;
    const char *wagi_argv[LIMIT_SPIN_COMPONENTS]; /* for each part */
    struct wasm_route *routes;
    bool serves_http[LIMIT_SPIN_COMPONENTS]; /* for each part */
    struct wasm_subscription *subscriptions;
    size_t parts_len, routes_len, subscriptions_len;
};

/* ---- retained components ---- */

static int read_retained(struct resolver *r, const char *list, struct err *err)
{
    r->retains = true;
    for (const char *at = list + strspn(list, ", "); *at; at += strspn(at, ", ")) {
        AUTO(free) char *id = xstrndup(at, strcspn(at, ", "));
        const struct spin_component *c = spin_find_component(r->from, id);

        if (!c)
            return err_set(err, -EINVAL, SPIN_RETAIN ": there is no component \"%s\"", id);
        r->retained[c - r->from->components] = c->id;
        at += strlen(id);
    }
    return 0;
}

static bool is_retained(const struct resolver *r, const char *id)
{
    return !r->retains || (id && strings_have(r->retained, r->from->components_len, id));
}

/* A static response has no component to list, so it stays unless a command is selected. */
static bool is_trigger_retained(const struct resolver *r, const struct spin_trigger *t)
{
    if (!r->retains || t->component || !str_eq(t->type, "http"))
        return is_retained(r, t->component);
    for (size_t i = 0; i < r->from->triggers_len; i++)
        if (str_eq(r->from->triggers[i].type, "command") && is_retained(r, r->from->triggers[i].component))
            return false;
    return true;
}

static int check_chaining(const struct resolver *r, const struct rt_strings *hosts, struct err *err)
{
    for (size_t i = 0; i < hosts->len; i++) {
        AUTO(free) char *target = spin_chaining_target(hosts->items[i]);

        if (target && !is_retained(r, target))
            return err_set(err, -EINVAL, "it may call %s, which " SPIN_RETAIN " does not list", hosts->items[i]);
    }
    return 0;
}

/* ---- components ---- */

static int resolver_add_part(struct resolver *r, const struct spin_component *c, struct err *err)
{
    const char **env = arena_alloc(r->arena, (c->env.len + 1) * sizeof(*env));
    struct rt_strings hosts;

    if (c->unsupported)
        return err_set(err, -EOPNOTSUPP, "%s", c->unsupported);
    if (!env)
        return spin_too_large(err);
    if (check_chaining(r, &c->outbound_hosts, err) < 0)
        return err->code;
    if (check_chaining(r, &c->http_hosts, err) < 0)
        return err->code;
    if (spin_allowed_hosts(c, r->from, r->arena, &hosts, err) < 0)
        return err->code;
    for (size_t i = 0; i < c->variables.len; i++)
        if (spin_check_template(c->variables.items[i].value, r->from, err) < 0)
            return err_wrap(err, "variable %s", c->variables.items[i].key);
    for (size_t i = 0; i < c->env.len; i++)
        env[i] = arena_printf(r->arena, "%s=%s", c->env.items[i].key, c->env.items[i].value);
    r->assets[r->parts_len] = c->assets;
    r->parts[r->parts_len++] = (struct wasm_part){
        .id = c->id,
        .env = { env, c->env.len },
        .variables = c->variables,
        .hosts = { hosts.items, hosts.len },
        .stores = { c->stores.items, c->stores.len },
        .databases = { c->databases.items, c->databases.len },
        .models = { c->models.items, c->models.len },
        .has_files = c->assets.files_len > 0 || c->assets.mounts_len > 0,
    };
    return 0;
}

/* A component is compiled once for all its triggers. Cached code for the HTTP role may lack an old Redis export, and
 * the command roles convert no handlers. */
static int role_precedence(enum wasm_role role)
{
    if (role == WASM_ROLE_SPIN_REDIS || role == WASM_ROLE_SPIN_MQTT)
        return 2;
    return role == WASM_ROLE_SPIN_HTTP || role == WASM_ROLE_SPIN_WAGI;
}

/* Finds the part of a trigger's component, and adds it at its first use. */
static int use_component(struct resolver *r, const struct spin_trigger *t, enum wasm_role role, uint32_t *ret_part,
                         struct err *err)
{
    const struct spin_component *c = spin_find_component(r->from, t->component);
    uint32_t part = 0;

    if (!c)
        return err_set(err, -EINVAL, "trigger %s: there is no component \"%s\"", t->id, str_or(t->component, ""));
    while (part < r->parts_len && r->parts[part].id != c->id)
        part++;
    if (part == r->parts_len) {
        if (resolver_add_part(r, c, err) < 0)
            return err_wrap(err, "component %s", c->id);
    }
    if (role_precedence(role) >= role_precedence(r->assets[part].role))
        r->assets[part].role = role;
    *ret_part = part;
    return 0;
}

/* ---- triggers ---- */

/* A route replaces an earlier one that is spelled the same. */
static void add_route(struct resolver *r, const struct wasm_route *route)
{
    size_t i = 0;

    while (i < r->routes_len && !str_eq(r->routes[i].declared, route->declared))
        i++;
    r->routes[i] = *route;
    if (i == r->routes_len)
        r->routes_len++;
}

static int add_http_trigger(struct resolver *r, const struct spin_trigger *t, struct err *err)
{
    struct wasm_route route;

    if (spin_http_route(t, r->from->base, r->arena, &route, err) < 0)
        return err_wrap(err, "trigger %s", t->id);
    if (t->component) {
        if (use_component(r, t, route.wagi_argv ? WASM_ROLE_SPIN_WAGI : WASM_ROLE_SPIN_HTTP, &route.part, err) < 0)
            return err->code;
        r->wagi_argv[route.part] = route.wagi_argv;
        r->serves_http[route.part] = true;
    }
    r->has_http = true;
    if (route.pattern)
        add_route(r, &route);
    return 0;
}

static int add_message_trigger(struct resolver *r, const struct spin_trigger *t, struct err *err)
{
    struct wasm_subscription *s = &r->subscriptions[r->subscriptions_len++];

    if (spin_subscription_read(r->from, t, r->arena, s, err) < 0)
        return err_wrap(err, "trigger %s", t->id);
    if (spin_subscription_check(s, r->from, err) < 0)
        return err_wrap(err, "trigger %s", t->id);
    return use_component(r, t, s->mqtt ? WASM_ROLE_SPIN_MQTT : WASM_ROLE_SPIN_REDIS, &s->part, err);
}

static int add_trigger(struct resolver *r, const struct spin_trigger *t, struct err *err)
{
    if (str_eq(t->type, "http"))
        return add_http_trigger(r, t, err);
    if (str_eq(t->type, "redis") || str_eq(t->type, "mqtt"))
        return add_message_trigger(r, t, err);
    if (!str_eq(t->type, "command"))
        return err_set(
            err, -EOPNOTSUPP,
            "trigger %s: its type is \"%s\", but this node supports only http, redis, mqtt and command; " SPIN_RETAIN
            " can leave its component out",
            t->id, t->type);
    if (!r->command) /* Spin runs only the first command trigger. */
        r->command = t;
    else
        r->has_more_commands = true;
    return 0;
}

static bool needs_server(const struct resolver *r)
{
    return r->has_http || r->subscriptions_len > 0;
}

static int add_triggers(struct resolver *r, struct err *err)
{
    uint32_t part;

    for (size_t i = 0; i < r->from->triggers_len; i++) {
        if (is_trigger_retained(r, &r->from->triggers[i])) {
            if (add_trigger(r, &r->from->triggers[i], err) < 0)
                return err->code;
        }
    }
    if (r->command)
        return use_component(r, r->command, needs_server(r) ? WASM_ROLE_SPIN_TASK : WASM_ROLE_SPIN_COMMAND, &part, err);
    if (!needs_server(r))
        return err_set(err, -EINVAL, "%s",
                       r->retains ? SPIN_RETAIN " lists no component that has a trigger"
                                  : "the application has no trigger");
    return 0;
}

/* Each HTTP part gets a route for service chaining. As in Spin, its last trigger sets the executor of its routes. */
static void finish_routes(struct resolver *r)
{
    for (uint32_t i = 0; i < r->parts_len; i++)
        if (r->serves_http[i])
            r->routes[r->routes_len++] = (struct wasm_route){
                .pattern = "/...",
                .host = arena_printf(r->arena, "%s" SPIN_CHAINING_SUFFIX, r->parts[i].id),
                .part = i,
            };
    for (size_t i = 0; i < r->routes_len; i++)
        if (!r->routes[i].status)
            r->routes[i].wagi_argv = r->wagi_argv[r->routes[i].part];
}

int spin_resolve(const struct spin_description *d, const struct rt_strings *env, struct arena *arena,
                 struct spin_application *ret, struct err *err)
{
    const char *retained = wasm_env_get(env->items, env->len, SPIN_RETAIN);
    const struct wasm_route *info = spin_info_route(d, arena);
    struct resolver r = { .from = d, .arena = arena };

    r.parts = arena_alloc(arena, (d->components_len + 1) * sizeof(*r.parts));
    r.assets = arena_alloc(arena, (d->components_len + 1) * sizeof(*r.assets));
    r.routes = arena_alloc(arena, (d->triggers_len + d->components_len + 1) * sizeof(*r.routes));
    r.subscriptions = arena_alloc(arena, (d->triggers_len + 1) * sizeof(*r.subscriptions));
    if (arena_failed(arena))
        return spin_too_large(err);
    if (d->variables_len > LIMIT_SPIN_VARIABLES)
        return err_set(err, -E2BIG, "the application has more than %d variables", LIMIT_SPIN_VARIABLES);
    if (retained) {
        if (read_retained(&r, retained, err) < 0)
            return err->code;
    }
    if (add_triggers(&r, err) < 0)
        return err->code;
    finish_routes(&r);
    if (arena_failed(arena))
        return spin_too_large(err);
    const char *command = r.command ? r.command->component : NULL;
    *ret = (struct spin_application){
        .kind = needs_server(&r) ? WASM_HTTP : WASM_COMMAND,
        .app = { .parts = { r.parts, r.parts_len },
                 .routes = { r.routes, r.routes_len },
                 .subscriptions = { r.subscriptions, r.subscriptions_len },
                 .command = command,
                 .no_http = !r.has_http,
                 .base = d->base,
                 .info = info },
        .parts = r.parts,
        .assets = r.assets,
        .has_more_commands = r.has_more_commands,
    };
    return spin_list_variables(d, env, arena, &ret->app, err);
}
