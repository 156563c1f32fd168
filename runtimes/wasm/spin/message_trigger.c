/* SPDX-License-Identifier: Apache-2.0 */
/* message_trigger.c - turns the configuration of a Redis or MQTT trigger into a subscription. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

#define MQTT_QOS_MAX 2

/* The parsers have read the ignored fields already. */
#define SPIN_REDIS_SETTINGS_FIELDS(F)             \
    F(value, const char *, address, "address", 0) \
    F(ignored, json_any, type, "type", 0)
JSON_DEFINE(spin_redis_settings, SPIN_REDIS_SETTINGS_FIELDS);

#define SPIN_REDIS_CONFIG_FIELDS(F)                           \
    F(value, const char *, channel, "channel", JSON_REQUIRED) \
    F(value, const char *, address, "address", 0)             \
    F(ignored, json_any, id, "id", 0)                         \
    F(ignored, json_any, component, "component", 0)
JSON_DEFINE(spin_redis_config, SPIN_REDIS_CONFIG_FIELDS);

#define SPIN_MQTT_SETTINGS_FIELDS(F)                                \
    F(value, const char *, address, "address", 0)                   \
    F(value, const char *, username, "username", 0)                 \
    F(value, const char *, password, "password", 0)                 \
    F(value, struct json_raw, keep_alive, "keep_alive_interval", 0) \
    F(ignored, json_any, type, "type", 0)
JSON_DEFINE(spin_mqtt_settings, SPIN_MQTT_SETTINGS_FIELDS);

#define SPIN_MQTT_CONFIG_FIELDS(F)                        \
    F(value, const char *, topic, "topic", JSON_REQUIRED) \
    F(value, struct json_raw, qos, "qos", 0)              \
    F(ignored, json_any, id, "id", 0)                     \
    F(ignored, json_any, component, "component", 0)
JSON_DEFINE(spin_mqtt_config, SPIN_MQTT_CONFIG_FIELDS);

/* Spin's MQTT trigger takes its numbers as strings. An absent one is 0. */
static int read_mqtt_number(struct json_raw raw, uint32_t max, struct arena *arena, uint32_t *ret, struct err *err)
{
    const char *text = str_or(raw.text, "0");
    uint64_t number;

    if (spin_json_is_string(raw)) {
        if (spin_decode(&json_string_type, raw, arena, (void *)&text, err) < 0)
            return err->code;
    }
    if (str_to_u64(text, max, &number) < 0)
        return err_set(err, -EINVAL, "\"%s\" is not a number from 0 to %u", text, max);
    *ret = (uint32_t)number;
    return 0;
}

static int read_redis_trigger(const struct spin_description *d, const struct spin_trigger *t, struct arena *arena,
                              struct wasm_subscription *s, struct err *err)
{
    struct spin_redis_settings settings;
    struct spin_redis_config config;

    if (spin_decode_strict(&spin_redis_settings_type, d->redis, arena, &settings, err) < 0)
        return err_wrap(err, "application.trigger.redis");
    if (spin_decode_strict(&spin_redis_config_type, t->config, arena, &config, err) < 0)
        return err->code;
    s->address = str_or(config.address, settings.address);
    s->topic = config.channel;
    return 0;
}

static int read_mqtt_trigger(const struct spin_description *d, const struct spin_trigger *t, struct arena *arena,
                             struct wasm_subscription *s, struct err *err)
{
    struct spin_mqtt_settings settings;
    struct spin_mqtt_config config;

    if (spin_decode_strict(&spin_mqtt_settings_type, d->mqtt, arena, &settings, err) < 0)
        return err_wrap(err, "application.trigger.mqtt");
    if (read_mqtt_number(settings.keep_alive, UINT16_MAX, arena, &s->keep_alive_s, err) < 0)
        return err_wrap(err, "application.trigger.mqtt: keep_alive_interval");
    if (spin_decode_strict(&spin_mqtt_config_type, t->config, arena, &config, err) < 0)
        return err->code;
    if (read_mqtt_number(config.qos, MQTT_QOS_MAX, arena, &s->qos, err) < 0)
        return err_wrap(err, "qos");
    s->address = settings.address;
    s->username = settings.username;
    s->password = settings.password;
    s->topic = config.topic;
    return 0;
}

int spin_subscription_read(const struct spin_description *d, const struct spin_trigger *t, struct arena *arena,
                           struct wasm_subscription *ret, struct err *err)
{
    struct wasm_subscription s = { .id = t->id, .mqtt = str_eq(t->type, "mqtt") };

    if ((s.mqtt ? read_mqtt_trigger : read_redis_trigger)(d, t, arena, &s, err) < 0)
        return err->code;
    if (str_empty(s.address))
        return err_set(err, -EINVAL, "it has no address: set one in [application.trigger.%s]", t->type);
    *ret = s;
    return 0;
}

int spin_subscription_check(const struct wasm_subscription *s, const struct spin_description *d, struct err *err)
{
    const struct {
        const char *name, *text;
    } fields[] = { { "address", s->address },
                   { "username", s->username },
                   { "password", s->password },
                   { s->mqtt ? "topic" : "channel", s->topic } };

    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (fields[i].text) {
            if (spin_check_template(fields[i].text, d, err) < 0)
                return err_wrap(err, "%s", fields[i].name);
        }
    }
    return 0;
}
