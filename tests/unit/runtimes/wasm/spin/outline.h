/* SPDX-License-Identifier: Apache-2.0 */
/* outline.h - checks applications against a one-line outline of what would run, or against their error. */
#pragma once

#include "fact.h"
#include "wasm/spin.h"

struct outline_case {
    const char *json, *expected;
    const char *env[3];
};

static inline void outline_list(struct buf *out, const char *label, const char *const *items, size_t len)
{
    for (size_t i = 0; i < len; i++)
        buf_printf(out, " %s%s", label, items[i]);
}

static inline void outline_part(struct buf *out, const struct wasm_part *part, const struct spin_assets *assets)
{
    static const char *const roles[] = {
        [WASM_ROLE_SPIN_HTTP] = "http",   [WASM_ROLE_SPIN_WAGI] = "wagi", [WASM_ROLE_SPIN_COMMAND] = "command",
        [WASM_ROLE_SPIN_REDIS] = "redis", [WASM_ROLE_SPIN_MQTT] = "mqtt", [WASM_ROLE_SPIN_TASK] = "task",
    };

    buf_printf(out, "%s(%s %s", part->id, roles[assets->role], str_or(assets->module.digest, assets->module.path));
    outline_list(out, "env:", part->env.items, part->env.len);
    outline_list(out, "", part->hosts.items, part->hosts.len);
    outline_list(out, "store:", part->stores.items, part->stores.len);
    outline_list(out, "sqlite:", part->databases.items, part->databases.len);
    outline_list(out, "model:", part->models.items, part->models.len);
    for (size_t i = 0; i < part->variables.len; i++)
        buf_printf(out, " %s=%s", part->variables.items[i].key, part->variables.items[i].value);
    for (size_t i = 0; i < assets->files_len; i++) {
        const struct spin_content *c = &assets->files[i].content;

        if (c->inline_.data)
            buf_printf(out, " %s<%.*s>", assets->files[i].path, (int)c->inline_.len, c->inline_.data);
        else
            buf_printf(out, " %s@%s", assets->files[i].path, c->digest);
    }
    for (size_t i = 0; i < assets->mounts_len; i++)
        buf_printf(out, " %s>%s", assets->mounts[i].source, str_or(assets->mounts[i].destination, ""));
    outline_list(out, "!", assets->excludes.items, assets->excludes.len);
    buf_putc(out, ')');
}

static inline void outline(struct buf *out, const struct spin_application *a)
{
    for (size_t i = 0; i < a->app.parts.len; i++)
        outline_part(out, &a->parts[i], &a->assets[i]);
    outline_list(out, "set:", a->app.assigned.items, a->app.assigned.len);
    for (size_t i = 0; i < a->app.routes.len && !a->app.routes.items[i].host; i++) {
        const struct wasm_route *r = &a->app.routes.items[i];

        if (r->status)
            buf_printf(out, " %s>%u", r->pattern, r->status);
        else
            buf_printf(out, " %s>%s%s", r->pattern, a->parts[r->part].id, str_or(r->wagi_argv, ""));
    }
    for (size_t i = 0; i < a->app.subscriptions.len; i++) {
        const struct wasm_subscription *s = &a->app.subscriptions.items[i];

        buf_printf(out, " %s@%s>%s", s->topic, s->address, a->parts[s->part].id);
        if (s->mqtt)
            buf_printf(out, " %s:%s qos%u %us", str_or(s->username, ""), str_or(s->password, ""), s->qos,
                       s->keep_alive_s);
    }
}

/* An expected error starts with "error: ", and may omit the end of the message. */
static inline void check_outlines(__typeof__(spin_read) *parse, const struct outline_case *cases, size_t len)
{
    for (const struct outline_case *c = cases; c < cases + len; c++) {
        AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_SPIN_MEMORY_BYTES);
        AUTO(buf_done) struct buf got = BUF_TEXT;
        struct rt_strings env = { c->env, 0 };
        struct spin_application a;
        struct err err = ERR_INIT;

        while (env.len < ARRAY_LEN(c->env) && c->env[env.len])
            env.len++;
        if (parse(fact_json(c->json), strlen(c->json), &env, arena, &a, &err) < 0)
            buf_printf(&got, "error: %s", err.msg);
        else
            outline(&got, &a);
        if (!(err.code ? str_has_prefix : str_eq)(buf_str(&got), c->expected))
            fail_msg("%s\n     got: %s\nexpected: %s", c->json, buf_str(&got), c->expected);
    }
}
