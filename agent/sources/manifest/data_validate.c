/* SPDX-License-Identifier: Apache-2.0 */
/* data_validate.c - the rules for ConfigMaps and Secrets. */
#include <string.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/config_map.h"
#include "k8s/secret.h"
#include "validate.h"

static void check_entries(const struct validation *v, const char *texts_field, const struct json_map *texts,
                          const char *bytes_field, const struct json_bytes_map *bytes)
{
    size_t size = 0;

    for (size_t i = 0; i < texts->len; i++) {
        check_format(v, FIELD("%s[%s]", texts_field, texts->items[i].key), texts->items[i].key, &config_key_format);
        size += strlen(texts->items[i].value);
    }
    for (size_t i = 0; i < bytes->len; i++) {
        check_format(v, FIELD("%s[%s]", bytes_field, bytes->items[i].key), bytes->items[i].key, &config_key_format);
        size += json_sorted_map_get(texts, bytes->items[i].key) ? 0 : bytes->items[i].value.len;
    }
    if (size > MIB)
        refuse(v, "data", "Too long: may not be more than %llu bytes", MIB);
}

static void check_config_map(const struct validation *v)
{
    const struct k8s_config_map *map = v->value;

    check_entries(v, "data", &map->data, "binaryData", &map->binary_data);
    for (size_t i = 0; i < map->binary_data.len; i++) {
        const char *key = map->binary_data.items[i].key;
        if (json_sorted_map_get(&map->data, key))
            refuse_value(v, FIELD("data[%s]", key), key, "duplicate of key present in binaryData");
    }
}

/* stringData overrides data. false: the key is absent. */
static bool secret_value(const struct k8s_secret *secret, const char *key, struct json_bytes *ret)
{
    const char *text = json_map_get(&secret->string_data, key);
    const struct json_bytes *bytes = json_bytes_map_get(&secret->data, key);

    *ret = bytes ? *bytes : (struct json_bytes){ .len = 0 };
    if (text)
        *ret = (struct json_bytes){ (const unsigned char *)text, strlen(text) };
    return text || bytes;
}

static bool is_json_object(const struct json_bytes *bytes)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct json_raw raw = { .text = NULL };

    if (!bytes->len)
        return false;
    if (json_decode(&json_raw_type, (const char *)bytes->data, bytes->len, NULL, arena, &raw, NULL) != 0)
        return false;
    return !raw.text || raw.text[0] == '{' || str_eq(raw.text, "null");
}

static void check_secret(const struct validation *v)
{
    static const char account[] = "kubernetes.io/service-account.name";
    static const struct {
        const char *type, *key, *alternative;
        bool not_empty, is_json;
    } required[] = {
        { "kubernetes.io/tls", .key = "tls.crt" },
        { "kubernetes.io/tls", .key = "tls.key" },
        { "kubernetes.io/basic-auth", "username", .alternative = "password" },
        { "kubernetes.io/ssh-auth", "ssh-privatekey", .not_empty = true },
        { "kubernetes.io/dockercfg", ".dockercfg", .is_json = true },
        { "kubernetes.io/dockerconfigjson", ".dockerconfigjson", .is_json = true },
    };
    const struct k8s_secret *secret = v->value;
    struct json_bytes value;

    for (size_t i = 0; i < ARRAY_LEN(required); i++) {
        if (!str_eq(secret->type, required[i].type))
            continue;
        const char *field = FIELD("data[%s]", required[i].key);
        const bool found = secret_value(secret, required[i].key, &value) ||
                           (required[i].alternative && secret_value(secret, required[i].alternative, &value));
        require_if(!found || (required[i].not_empty && !value.len), v, field, "");
        invalid_if(required[i].is_json && !is_json_object(&value), v, field, "must be a JSON object");
    }
    require_if(str_eq(secret->type, "kubernetes.io/service-account-token") &&
                   str_empty(json_map_get(&secret->metadata.annotations, account)),
               v, FIELD("metadata.annotations[%s]", account), "");
    check_entries(v, "stringData", &secret->string_data, "data", &secret->data);
}

const struct rule data_rules[] = {
    CHECK(k8s_config_map, check_config_map),
    CHECK(k8s_secret, check_secret),
    { .type = NULL },
};
