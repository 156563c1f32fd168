/* SPDX-License-Identifier: Apache-2.0 */
/* validate.c - applies the tables of rules to the records of an object. */
#include "validate.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "create.h"
#include "k8s/int_or_string.h"

static const struct rule *const tables[] = {
    metadata_rules,   pod_rules,    container_rules, resource_rules, security_rules,
    scheduling_rules, volume_rules, workload_rules,  service_rules,  data_rules,
};

/* ---- reporting ---- */

static char *path_below(const struct validation *v, const char *field)
{
    return xasprintf("%s%s%s", v->path, *v->path && *field ? "." : "", field);
}

static void report(struct faults *faults, const struct validation *v, const char *field, const char *fmt, va_list ap)
{
    AUTO(free) char *path = path_below(v, field);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    buf_vprintf(&text, fmt, ap);
    faults_add(faults, path, "%s", buf_str(&text));
}

void refuse(const struct validation *v, const char *field, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    report(v->creation->faults, v, field, fmt, ap);
    va_end(ap);
}

void warn_about(const struct validation *v, const char *field, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    report(v->creation->warnings, v, field, fmt, ap);
    va_end(ap);
}

const char *field_path(char out[FIELD_BYTES], const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(out, FIELD_BYTES, fmt, ap);
    va_end(ap);
    return out;
}

void refuse_value(const struct validation *v, const char *field, const char *value, const char *reason)
{
    refuse(v, field, "Invalid value: \"%s\": %s", str_or(value, ""), reason);
}

void forbid_if(bool condition, const struct validation *v, const char *field, const char *reason)
{
    if (condition)
        refuse(v, field, "Forbidden: %s", reason);
}

void require_if(bool missing, const struct validation *v, const char *field, const char *reason)
{
    if (missing)
        refuse(v, field, "Required value%s%s", *reason ? ": " : "", reason);
}

void invalid_if(bool condition, const struct validation *v, const char *field, const char *reason)
{
    if (condition)
        refuse(v, field, "Invalid value: %s", reason);
}

/* ---- values ---- */

bool is_in_choices(const char *s, const char *choices)
{
    for (size_t len; s && *choices; choices += len + (choices[len] == '|')) {
        len = strcspn(choices, "|");
        if (strncmp(s, choices, len) == 0 && !s[len])
            return true;
    }
    return false;
}

void check_format(const struct validation *v, const char *field, const char *value, const struct format *format)
{
    if (value && !format->matches(value))
        refuse_value(v, field, value, format->requirement);
}

void check_choice(const struct validation *v, const char *field, const char *value, const char *choices)
{
    AUTO(buf_done) struct buf listed = BUF_TEXT;

    if (!value || is_in_choices(value, choices))
        return;
    for (const char *c = choices; *c; c++)
        (void)(*c == '|' ? buf_puts(&listed, "\", \"") : buf_putc(&listed, *c));
    refuse(v, field, "Unsupported value: \"%s\": supported values: \"%s\"", value, buf_str(&listed));
}

void check_range(const struct validation *v, const char *field, int64_t value, int64_t min, int64_t max)
{
    if (value >= min && value <= max)
        return;
    const char *digits = FIELD("%lld", (long long)value);
    const bool meant_octal = value > 0 && value <= 7777 && !strpbrk(digits, "89");
    if (max == INT64_MAX)
        refuse(v, field, "Invalid value: %s: must be greater than or equal to %lld", digits, (long long)min);
    else if (max == 0777)
        refuse(v, field, "Invalid value: %s: must be a number between 0 and 0777 (octal), both inclusive%s%s", digits,
               meant_octal ? ": write 0" : "", meant_octal ? digits : "");
    else
        refuse(v, field, "Invalid value: %s: must be between %lld and %lld, inclusive", digits, (long long)min,
               (long long)max);
}

/* ---- members of records ---- */

struct member { /* the values of a field: none, one, or the elements of a list */
    const struct json_field *field;
    const char *items;
    size_t len;
};

static struct member member_of(const struct json_field *f, const void *record)
{
    struct member m = { .field = f, .items = (const char *)record + f->offset, .len = 1 };
    struct {
        const char *items;
        size_t len;
    } list;

    if (f->storage == JSON_LIST) {
        memcpy(&list, m.items, sizeof(list));
        m.items = list.items;
        m.len = list.len;
    } else if (f->storage == JSON_POINTER || f->storage == JSON_RARE) {
        memcpy((void *)&m.items, (const void *)m.items, sizeof(m.items));
        m.len = m.items != NULL;
    } else if (f->storage == JSON_IGNORED) {
        m.len = 0;
    }
    return m;
}

static struct member member_named(const struct json_type *type, const void *record, const char *key)
{
    size_t n;
    const struct json_field *fields = type->fields(&n);

    for (size_t i = 0; i < n; i++)
        if (str_eq(fields[i].key, key))
            return member_of(&fields[i], record);
    abort(); /* A rule names a field that its type lacks. */
}

static const void *member_at(const struct member *m, size_t i)
{
    return m->items + i * m->field->type->size;
}

static const char *member_string(const struct member *m, size_t i)
{
    return *(const char *const *)member_at(m, i);
}

/* false: it is absent, or a string. */
static bool member_number(const struct member *m, size_t i, int64_t *ret)
{
    const void *value = member_at(m, i);

    switch (m->field->type->shape) {
    case JSON_I32:
        *ret = *(const int32_t *)value;
        return true;
    case JSON_I64:
        *ret = *(const int64_t *)value;
        return true;
    case JSON_OPT_I32:
        *ret = ((const struct opt_i32 *)value)->value;
        return ((const struct opt_i32 *)value)->has;
    case JSON_OPT_I64:
        *ret = ((const struct opt_i64 *)value)->value;
        return ((const struct opt_i64 *)value)->has;
    default:
        *ret = ((const struct k8s_int_or_string *)value)->i;
        return ((const struct k8s_int_or_string *)value)->is_int;
    }
}

static bool member_is_set(const struct member *m)
{
    return m->field->storage == JSON_IN_PLACE ? !json_field_is_blank(m->field, m->items) : m->len > 0;
}

static const char *member_path(const struct member *m, size_t i, char out[FIELD_BYTES])
{
    return m->field->storage == JSON_LIST ? field_path(out, "%s[%zu]", m->field->key, i) : m->field->key;
}

void forbid_fields(const struct validation *v, const char *keys, const char *reason)
{
    size_t n;
    const struct json_field *fields = v->type->fields(&n);

    for (size_t i = 0; i < n; i++) {
        const struct member m = member_of(&fields[i], v->value);
        forbid_if(is_in_choices(fields[i].key, keys) && member_is_set(&m), v, fields[i].key, reason);
    }
}

/* ---- rules ---- */

static void apply_to_value(const struct validation *v, const struct rule *rule, const struct member *m, size_t i)
{
    const bool zero_is_absent = rule->presence == OPTIONAL && m->field->storage != JSON_LIST;
    char path[FIELD_BYTES];
    const char *field = member_path(m, i, path);
    int64_t number;

    if (rule->kind == RULE_RANGE) {
        if (member_number(m, i, &number) && (number || !zero_is_absent))
            check_range(v, field, number, rule->min, rule->max);
        return;
    }
    const char *s = member_string(m, i);
    if (zero_is_absent && str_empty(s))
        return;
    if (rule->format)
        check_format(v, field, s, rule->format);
    else
        check_choice(v, field, s, rule->text);
}

static void apply_unique(const struct validation *v, const struct rule *rule, const struct member *list)
{
    AUTO(strv_free) char **keys = strv_split(rule->text, '|');
    AUTO(map_done) struct map seen = { 0 };

    for (size_t i = 0; i < list->len; i++) {
        AUTO(buf_done) struct buf identity = BUF_TEXT;
        if (!*keys)
            buf_puts(&identity, member_string(list, i));
        for (char **key = keys; *key; key++) {
            const struct member m = member_named(list->field->type, member_at(list, i), *key);
            buf_printf(&identity, "%s%s", key == keys ? "" : ", ", str_or(member_string(&m, 0), ""));
        }
        const bool one_key = strv_len(keys) == 1;
        if (identity.len && map_put(&seen, buf_str(&identity), &seen))
            refuse(v, FIELD("%s[%zu]%s%s", list->field->key, i, one_key ? "." : "", one_key ? *keys : ""),
                   "Duplicate value: \"%s\"", buf_str(&identity));
    }
}

static size_t count_set(const struct json_type *type, const void *record, const char *keys)
{
    size_t n, set = 0;
    const struct json_field *fields = type->fields(&n);

    for (const struct json_field *f = fields; f < fields + n; f++) {
        const struct member m = member_of(f, record);
        if (f->storage == JSON_RARE && m.len)
            set += count_set(f->type, m.items, keys);
        else if (keys ? is_in_choices(f->key, keys)
                      : f->storage == JSON_POINTER || (f->type && f->type->shape == JSON_RAW))
            set += member_is_set(&m) || (m.len && f->type->shape == JSON_STRING && member_string(&m, 0));
    }
    return set;
}

static void apply_union(const struct validation *v, const struct rule *rule)
{
    size_t set = count_set(v->type, v->value, rule->fields);

    if (set > 1)
        refuse(v, "", "Forbidden: may not specify more than 1 %s", rule->text);
    if (set == 0 && rule->presence == REQUIRED)
        refuse(v, "", "Required value: must specify a %s", rule->text);
}

static void apply_to_fields(const struct validation *v, const struct rule *rule)
{
    AUTO(strv_free) char **keys = strv_split(rule->fields, '|');

    for (char **key = keys; *key; key++) {
        const struct member m = member_named(v->type, v->value, *key);
        require_if(rule->presence == REQUIRED && !member_is_set(&m), v, *key, "");
        for (size_t i = 0; i < m.len && (rule->kind == RULE_STRING || rule->kind == RULE_RANGE); i++)
            apply_to_value(v, rule, &m, i);
        if (rule->kind == RULE_LABELS)
            check_label_map(v, *key, member_at(&m, 0));
        if (rule->kind == RULE_UNIQUE)
            apply_unique(v, rule, &m);
        if (rule->kind == RULE_LENGTH && m.len > (size_t)rule->max)
            refuse(v, *key, "Too many: %zu: must have at most %lld items", m.len, (long long)rule->max);
    }
}

static void apply_rules(const struct validation *v, bool checks)
{
    for (size_t t = 0; t < ARRAY_LEN(tables); t++)
        for (const struct rule *rule = tables[t]; rule->type; rule++) {
            if (rule->type != v->type || (rule->kind == RULE_CHECK) != checks)
                continue;
            if (checks)
                rule->check(v);
            else if (rule->kind == RULE_UNION)
                apply_union(v, rule);
            else
                apply_to_fields(v, rule);
        }
}

/* ---- records ---- */

const void *validation_enclosing(const struct validation *v, const struct json_type *type)
{
    while (v && v->type != type)
        v = v->parent;
    return v ? v->value : NULL;
}

void validate_field(const struct validation *v, const char *field, const struct json_type *type, const void *value)
{
    AUTO(free) char *path = path_below(v, field);

    validate(&(struct validation){ .creation = v->creation, .parent = v, .type = type, .value = value, .path = path });
}

void validate(const struct validation *v)
{
    size_t n;
    const struct json_field *fields = v->type->fields(&n);
    char path[FIELD_BYTES];

    if (v->creation->faults->len == FAULTS_MAX)
        return;
    apply_rules(v, false);
    for (const struct json_field *f = fields; f < fields + n; f++) {
        const struct member m = member_of(f, v->value);
        for (size_t i = 0; i < m.len && f->type->shape == JSON_RECORD; i++)
            validate_field(v, member_path(&m, i, path), f->type, member_at(&m, i));
    }
    apply_rules(v, true);
}
