/* SPDX-License-Identifier: Apache-2.0 */
/* print.c - prints the settings as help, Markdown and manual page, and the effective configuration as JSON. */
#include "setting.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "k8s/duration.h"

void config_print_help(struct buf *out)
{
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *s = &settings[i];
        if (!s->flag)
            continue;
        AUTO(free) char *flag = NULL;
        if (asprintf(&flag, "--%s", s->flag) < 0)
            return;
        buf_printf(out, "  %-26s %s", flag, s->help);
        if (s->fallback)
            buf_printf(out, " (default %s)", s->fallback);
        buf_puts(out, "\n");
    }
    buf_puts(out, "\nOther settings belong in the --config file; \"oarsman help settings\" lists them.\n");
}

void config_print_markdown(struct buf *out)
{
    buf_puts(out, "| flag | field | default | value | meaning |\n| --- | --- | --- | --- | --- |\n");
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *s = &settings[i];
        buf_puts(out, "| ");
        if (s->flag)
            buf_printf(out, "`--%s`", s->flag);
        buf_puts(out, " | ");
        if (s->path)
            buf_printf(out, "`%s` (%s)", s->path,
                       s->document == DOC_KUBELET ? "KubeletConfiguration" : "OarsmanConfiguration");
        buf_puts(out, " | ");
        if (s->fallback)
            buf_printf(out, "`%s`", s->fallback);
        buf_puts(out, " | ");
        for (const char *t = s->choices ? s->choices : setting_kind_names[s->kind]; *t;
             t++) /* '|' would end the cell */
            (void)(*t == '|' ? buf_puts(out, " or ") : buf_putc(out, *t));
        buf_printf(out, " | %s |\n", s->help);
    }
}

void config_put_roff(struct buf *out, const char *text)
{
    buf_puts(out, "\\&");
    for (; *text; text++) {
        if (*text == '\\')
            buf_puts(out, "\\e");
        else if (*text == '-')
            buf_puts(out, "\\-");
        else
            buf_putc(out, *text);
        if (strchr(",|", *text) && text[1] != ' ') /* A long list of values may be broken here. */
            buf_puts(out, "\\:");
    }
}

void config_print_manual(struct buf *out)
{
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *s = &settings[i];
        buf_printf(out, ".TP\n\\fB%s", s->flag ? "\\-\\-" : "");
        config_put_roff(out, s->flag ? s->flag : s->path);
        buf_puts(out, "\\fR");
        if (s->flag && s->path)
            buf_printf(out, ", %s", s->path);
        buf_puts(out, " (");
        config_put_roff(out, s->choices ? s->choices : setting_kind_names[s->kind]);
        buf_puts(out, ")\n");
        config_put_roff(out, s->help);
        if (s->fallback) {
            buf_puts(out, " (default ");
            config_put_roff(out, s->fallback);
            buf_putc(out, ')');
        }
        buf_putc(out, '\n');
    }
}

void config_print_flags(struct buf *out)
{
    for (size_t i = 0; i < settings_len; i++)
        if (settings[i].flag)
            buf_printf(out, "%s--%s", i ? " " : "", settings[i].flag);
}

/* ---- the effective configuration as a KubeletConfiguration in JSON, as a kubelet serves it at /configz ---- */

static void configz_text(struct buf *out, const char *text)
{
    const char *value = str_or(text, "");
    (void)json_encode(&json_string_type, &value, out);
}

/* Returns the value of a string setting, without credentials. The caller frees it. */
static char *public_text(const struct setting *s, const struct config *c)
{
    const char *text = str_or(*(char *const *)(const void *)((const char *)c + s->offset), "");

    return s->offset == offsetof(struct config, static_pod_url) ? redact_url(text) : xstrdup(text);
}

static void put_map(struct buf *out, const struct setting *s, const struct config_map *m)
{
    buf_putc(out, '{');
    for (size_t i = 0; i < m->len; i++) {
        buf_puts(out, i ? "," : "");
        configz_text(out, m->items[i].key);
        buf_putc(out, ':');
        bool enabled;
        if (s->offset == offsetof(struct config, feature_gates))
            buf_puts(out, bool_parse(m->items[i].value, &enabled) && enabled ? "true" : "false");
        else if (s->of_lists) /* Headers may contain a token, so they are masked, as by the kubelet. */
            buf_puts(out, "[\"<masked>\"]");
        else
            configz_text(out, m->items[i].value);
    }
    buf_putc(out, '}');
}

static void put_list(struct buf *out, const struct setting *s, const void *value)
{
    char *const *texts = s->kind == SETTING_STRINGS ? *(char *const *const *)value : NULL;
    const struct config_taints *taints = s->kind == SETTING_TAINTS ? value : NULL;
    const struct config_graces *graces = s->kind == SETTING_GRACES ? value : NULL;

    buf_putc(out, '[');
    for (size_t i = 0; texts && texts[i]; i++) {
        buf_puts(out, i ? "," : "");
        configz_text(out, texts[i]);
    }
    if (taints) {
        for (size_t i = 0; i < taints->len; i++) {
            buf_puts(out, i ? ",{\"key\":" : "{\"key\":");
            configz_text(out, taints->items[i].key);
            buf_puts(out, ",\"value\":");
            configz_text(out, taints->items[i].value);
            buf_puts(out, ",\"effect\":");
            configz_text(out, taints->items[i].effect);
            buf_putc(out, '}');
        }
    }
    if (graces) {
        for (size_t i = 0; i < graces->len; i++)
            buf_printf(out, "%s{\"priority\":%lld,\"shutdownGracePeriodSeconds\":%lld}", i ? "," : "",
                       (long long)graces->items[i].priority, (long long)graces->items[i].seconds);
    }
    buf_putc(out, ']');
}

static void configz_value(struct buf *out, const struct setting *s, const struct config *c)
{
    const void *value = (const char *)c + s->offset;
    AUTO(free) char *string = s->kind == SETTING_STRING ? public_text(s, c) : NULL;
    char text[32];

    switch (s->kind) {
    case SETTING_STRING:
        if (str_eq(s->choices, SETTING_MAYBE))
            buf_puts(out, str_or(string, "null"));
        else
            configz_text(out, string);
        break;
    case SETTING_BOOL:
        buf_puts(out, *(const bool *)value ? "true" : "false");
        break;
    case SETTING_DURATION:
        configz_text(out,
                     *(const int64_t *)value ? k8s_duration_print(*(const int64_t *)value * NS_PER_MS, text) : "0s");
        break;
    case SETTING_INT:
        buf_printf(out, "%lld", (long long)*(const int64_t *)value);
        break;
    case SETTING_FRACTION:
        if (*(const double *)value > 0)
            buf_printf(out, "%.15g", *(const double *)value);
        else
            buf_puts(out, "null");
        break;
    case SETTING_BYTES:
        buf_printf(out, "\"%lld\"", (long long)*(const int64_t *)value);
        break;
    case SETTING_NUMA_MEMORY:
        reserved_memory_print(value, out);
        break;
    case SETTING_MAP:
        put_map(out, s, value);
        break;
    default:
        put_list(out, s, value);
        break;
    }
}

void config_print_values(const struct config *c, struct buf *out)
{
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *s = &settings[i];
        if (!s->flag)
            continue;
        buf_printf(out, "%s=", s->flag);
        if (s->kind == SETTING_STRING) {
            AUTO(free) char *text = public_text(s, c);
            buf_puts(out, text);
        } else {
            configz_value(out, s, c);
        }
        buf_putc(out, '\n');
    }
}

/* Prints the fields under the first len characters of path, each once, in table order. */
static void put_object(struct buf *out, const struct config *c, const char *path, size_t len)
{
    bool first = true;

    buf_putc(out, '{');
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *s = &settings[i];
        if (s->document != DOC_KUBELET || strncmp(s->path, path, len) != 0)
            continue;
        size_t end = len + strcspn(s->path + len, ".");
        bool known = false;
        for (size_t k = 0; k < i && !known; k++) {
            if (settings[k].document != DOC_KUBELET || strncmp(settings[k].path, s->path, end) != 0)
                continue;
            known = settings[k].path[end] == '.' || !settings[k].path[end];
        }
        if (known)
            continue;
        buf_printf(out, "%s\"%.*s\":", first ? "" : ",", (int)(end - len), s->path + len);
        first = false;
        if (s->path[end])
            put_object(out, c, s->path, end + 1);
        else
            configz_value(out, s, c);
    }
    buf_putc(out, '}');
}

void config_print_json(const struct config *c, struct buf *out)
{
    put_object(out, c, "", 0);
}
