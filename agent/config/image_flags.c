/* SPDX-License-Identifier: Apache-2.0 */
#include "config/image_flags.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "setting.h"

static bool is_image_setting(const struct setting *s)
{
    static const char *const others[] = {
        "insecure-registry",
        "registry-certs-dir",
        "image-credential-provider-config",
        "image-credential-provider-bin-dir",
    };

    if (!s->flag)
        return false;
    return str_has_prefix(str_or(s->path, ""), "images.") || strings_have(others, ARRAY_LEN(others), s->flag);
}

static char *image_flag_value(const struct setting *s, const struct config *c)
{
    const void *value = (const char *)c + s->offset;
    AUTO(buf_done) struct buf text = BUF_TEXT;

    switch (s->kind) {
    case SETTING_STRING:
        return xstrdup(str_or(*(char *const *)value, ""));
    case SETTING_STRINGS:
        for (char *const *item = *(char *const *const *)value; item && *item; item++)
            buf_printf(&text, "%s%s", text.len ? "," : "", *item);
        return xstrdup(buf_str(&text));
    case SETTING_BOOL:
        return xstrdup(*(const bool *)value ? "true" : "false");
    case SETTING_DURATION:
        return xasprintf("%" PRId64 "ms", *(const int64_t *)value);
    case SETTING_INT:
    case SETTING_BYTES:
        return xasprintf("%" PRId64, *(const int64_t *)value);
    default:
        abort(); /* No image setting is a map. */
    }
}

char **config_image_flags(const struct config *c)
{
    AUTO(config_done) struct config defaults = { 0 };
    AUTO(strv_free) char **flags = strv_new();

    config_init(&defaults);
    for (size_t i = 0; i < settings_len; i++) {
        if (!is_image_setting(&settings[i]))
            continue;

        AUTO(free) char *value = image_flag_value(&settings[i], c);
        AUTO(free) char *fallback = image_flag_value(&settings[i], &defaults);
        if (!str_eq(value, fallback))
            strv_pushf(&flags, "--%s=%s", settings[i].flag, value);
    }
    return config_flags_normalize(flags);
}
