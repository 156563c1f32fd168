/* SPDX-License-Identifier: Apache-2.0 */
/* triggers.c - describes a Spin application's subscriptions and command to the engine's server. */
#include "base/str.h"
#include "host.h"
#include "permissions.h"

bool triggers_needed(const struct bundle *b)
{
    if (!b->application || b->kind != WASM_HTTP)
        return false;
    return b->application->subscriptions.len > 0 || b->application->command;
}

const struct component_triggers *triggers_describe(const struct bundle *b)
{
    const struct wasm_application *app = b->application;
    struct component_triggers *triggers = ARENA_NEW(b->arena, struct component_triggers);
    struct component_subscription *all = arena_alloc(b->arena, (app->subscriptions.len + 1) * sizeof(*all));

    if (!triggers || !all)
        return NULL;
    for (size_t i = 0; i < app->subscriptions.len; i++) {
        const struct wasm_subscription *s = &app->subscriptions.items[i];

        all[i] = (struct component_subscription){ .id = str_or(s->id, ""),
                                                  .address = str_or(s->address, ""),
                                                  .username = str_or(s->username, ""),
                                                  .password = str_or(s->password, ""),
                                                  .topic = str_or(s->topic, ""),
                                                  .component = s->part,
                                                  .keep_alive_s = (uint16_t)s->keep_alive_s,
                                                  .qos = (uint8_t)s->qos,
                                                  .mqtt = s->mqtt };
    }
    *triggers = (struct component_triggers){ .subscriptions = all,
                                             .subscriptions_len = app->subscriptions.len,
                                             .command = -1,
                                             .user = b,
                                             .may_connect = permits_service };
    for (size_t i = 0; i < app->parts.len; i++)
        if (str_eq(app->parts.items[i].id, app->command))
            triggers->command = (int)i;
    return triggers;
}
