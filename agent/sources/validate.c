/* SPDX-License-Identifier: Apache-2.0 */
#include "create.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/meta.h"
const char subdomain_rule[] =
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end "
    "with an alphanumeric character";

void value_required(struct faults *f, const char *at, const char *field)
{
    faults_add(f, at, field, "Required value");
}

void value_invalid(struct faults *f, const char *at, const char *field, const char *value, const char *why)
{
    faults_add(f, at, field, "Invalid value: \"%s\": %s", value, why);
}

void value_check_choice(struct faults *f, const char *at, const char *field, const char *value, const char *choices)
{
    AUTO(strv_free) char **all = strv_split(choices, '|');
    AUTO(buf_done) struct buf listed = BUF_TEXT;

    if (str_empty(value))
        return;
    for (char **c = all; *c; c++) {
        if (str_eq(*c, value))
            return;
        buf_printf(&listed, "%s\"%s\"", listed.len ? ", " : "", *c);
    }
    faults_add(f, at, field, "Unsupported value: \"%s\": supported values: %s", value, buf_str(&listed));
}

void value_check_range(struct faults *f, const char *at, const char *field, int64_t value, int64_t min, int64_t max)
{
    if (value >= min && value <= max)
        return;
    if (max == INT64_MAX)
        faults_add(f, at, field, "Invalid value: %lld: must be greater than or equal to %lld", (long long)value,
                   (long long)min);
    else
        faults_add(f, at, field, "Invalid value: %lld: must be between %lld and %lld, inclusive", (long long)value,
                   (long long)min, (long long)max);
}

void value_check_mode(struct faults *f, const char *at, const char *field, int32_t mode)
{
    AUTO(free) char *digits = xasprintf("%d", mode);

    if (mode >= 0 && mode <= 0777)
        return;
    bool octal = mode > 0 && mode <= 7777 && !strpbrk(digits, "89");
    faults_add(f, at, field, "Invalid value: %d: must be a number between 0 and 0777 (octal), both inclusive%s%s", mode,
               octal ? ": write 0" : "", octal ? digits : "");
}

/* RFC 1123: labels of lower-case letters, digits and '-'; a subdomain is labels joined by dots. */
bool value_is_dns_name(const char *s, size_t max, bool dots)
{
    size_t len = strlen(s);

    if (len == 0 || len > max)
        return false;
    for (size_t i = 0; i < len; i++) {
        bool alnum = (s[i] >= 'a' && s[i] <= 'z') || (s[i] >= '0' && s[i] <= '9');
        bool inner = i > 0 && i < len - 1 && s[i - 1] != '.' && s[i + 1] != '.';
        if (!alnum && !(inner && (s[i] == '-' || (dots && s[i] == '.'))))
            return false;
    }
    return true;
}

void value_check_label(struct faults *f, const char *at, const char *field, const char *value)
{
    if (!value_is_dns_name(value, 63, false))
        value_invalid(f, at, field, value,
                      "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must "
                      "start and end with an alphanumeric character");
}

void value_check_inner_path(struct faults *f, const char *at, const char *field, const char *path)
{
    AUTO(strv_free) char **parts = strv_split(str_or(path, ""), '/');

    if (path && *path == '/')
        value_invalid(f, at, field, path, "must be a relative path");
    for (char **part = parts; *part; part++)
        if (str_eq(*part, "..")) {
            value_invalid(f, at, field, path, "must not contain the '..' path component");
            return;
        }
}

/* Letters and digits at both ends, and '-', '_', '.' between them. */
static bool is_metadata_value(const char *s)
{
    size_t len = strlen(s);

    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)s[i]) && (i == 0 || i + 1 == len || !strchr("-_.", s[i])))
            return false;
    return len <= 63;
}

static bool is_metadata_key(const char *key)
{
    const char *slash = strchr(key, '/');
    AUTO(free) char *prefix = slash ? xstrndup(key, (size_t)(slash - key)) : NULL;
    const char *name = slash ? slash + 1 : key;

    return *name && is_metadata_value(name) && (!prefix || value_is_dns_name(prefix, 253, true));
}

void metadata_validate(const struct k8s_object_meta *meta, const char *at, struct faults *f)
{
    static const char key_rule[] =
        "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
        "alphanumeric character";
    static const char value_rule[] =
        "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start "
        "and end with an alphanumeric character";

    for (size_t i = 0; i < meta->labels.len; i++) {
        const struct json_pair *l = &meta->labels.items[i];
        AUTO(free) char *path = xasprintf(".labels[%s]", l->key);
        if (!is_metadata_key(l->key))
            value_invalid(f, at, path, l->key, key_rule);
        else if (l->value && !is_metadata_value(l->value))
            value_invalid(f, at, path, l->value, value_rule);
    }
    for (size_t i = 0; i < meta->annotations.len; i++) {
        AUTO(free) char *path = xasprintf(".annotations[%s]", meta->annotations.items[i].key);
        AUTO(free) char *lower = xstrdup(meta->annotations.items[i].key); /* Only labels need a lower-case prefix. */
        for (char *c = lower; *c; c++)
            *c = (char)tolower((unsigned char)*c);
        if (!is_metadata_key(lower))
            value_invalid(f, at, path, meta->annotations.items[i].key, key_rule);
    }
}

/* ---- faults ---- */

void faults_done(struct faults *f)
{
    for (size_t i = 0; i < f->len; i++) {
        free(f->items[i].path);
        free(f->items[i].text);
    }
    free(f->items);
    *f = (struct faults){ .items = NULL };
}

void faults_take(struct faults *f, const char *path, char *text, const struct yaml_node *node)
{
    bool known = false;

    for (size_t i = 0; i < f->len && !known; i++) { /* an unreadable value covers everything below it */
        size_t len = strlen(f->items[i].path);
        known = strncmp(f->items[i].path, path, len) == 0 &&
                (!path[len] || (f->items[i].node && strchr(".[", path[len])));
    }
    if (known || f->len == FAULTS_MAX) {
        f->more += f->len == FAULTS_MAX;
        free(text);
        return;
    }
    f->items = xgrow(f->items, &f->cap, f->len + 1, sizeof(*f->items));
    f->items[f->len++] = (struct fault){ .path = xstrdup(path), .text = text, .node = node };
}

void faults_add(struct faults *f, const char *at, const char *field, const char *fmt, ...)
{
    AUTO(free) char *path = xasprintf("%s%s", at, field);
    char *what = NULL;
    va_list ap;

    va_start(ap, fmt);
    if (vasprintf(&what, fmt, ap) < 0)
        abort(); /* out of memory */
    va_end(ap);
    faults_take(f, path, xasprintf("%s%s%s", path, *path ? ": " : "", what), NULL);
    free(what);
}
