/* SPDX-License-Identifier: Apache-2.0 */
/* value.c - parses text to a value, by the kind of a setting. */
#include "setting.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/duration.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/quantity.h"

const char *const setting_kind_names[SETTING_KIND_NR] = {
    [SETTING_STRING] = "a string",
    [SETTING_BOOL] = "true or false",
    [SETTING_INT] = "an integer",
    [SETTING_DURATION] = "a duration such as 1m30s",
    [SETTING_BYTES] = "a size such as 10Mi",
    [SETTING_FRACTION] = "a number above 0 and at most 1",
    [SETTING_STRINGS] = "a list of strings",
    [SETTING_MAP] = "a map (key=value,…)",
    [SETTING_TAINTS] = "taints (key=value:Effect,…)",
    [SETTING_GRACES] = "a list of priority and shutdownGracePeriodSeconds",
    [SETTING_NUMA_MEMORY] = "a list of numaNode and limits",
};

int duration_parse_ms(const char *text, int64_t *ret)
{
    int64_t ns;
    int r = duration_parse(text, &ns);

    if (r == 0)
        *ret = ns / NS_PER_MS;
    return r;
}

static bool is_choice(const char *choices, const char *text)
{
    AUTO(strv_free) char **all = strv_split(choices, '|');

    for (char **c = all; *c; c++)
        if (str_eq(*c, text))
            return true;
    return false;
}

static const char *print_duration(int64_t ms, char out[32])
{
    static const struct {
        const char *suffix;
        int64_t factor;
    } units[] = { { "h", 3600000 }, { "m", 60000 }, { "s", 1000 }, { "ms", 1 } };
    size_t i = 0;

    while (ms % units[i].factor)
        i++;
    (void)snprintf(out, 32, "%lld%s", (long long)(ms / units[i].factor), units[i].suffix);
    return out;
}

static int fail_expected(const struct setting *s, const char *text, struct err *err)
{
    char lo[32], hi[32];

    if (s->choices)
        return err_set(err, -EINVAL, "expected one of %s, got \"%s\"", s->choices, text);
    if (s->kind == SETTING_INT)
        return err_set(err, -EINVAL, "expected an integer from %lld to %lld, got \"%s\"", (long long)s->min,
                       (long long)s->max, text);
    if (s->kind == SETTING_DURATION)
        return err_set(err, -EINVAL, "expected a duration from %s to %s, got \"%s\"", print_duration(s->min, lo),
                       print_duration(s->max, hi), text);
    if (s->kind == SETTING_BYTES)
        return err_set(err, -EINVAL, "expected a size such as 10Mi, of at least %lld bytes, got \"%s\"",
                       (long long)s->min, text);
    return err_set(err, -EINVAL, "expected %s, got \"%s\"", setting_kind_names[s->kind], text);
}

static int parse_number(const struct setting *s, const char *text, int64_t *ret)
{
    struct k8s_quantity q;

    if (s->kind == SETTING_INT)
        return str_to_i64(text, INT64_MIN, INT64_MAX, ret);
    if (s->kind == SETTING_DURATION)
        return duration_parse_ms(text, ret);
    if (k8s_quantity_parse(text, strlen(text), &q) < 0)
        return -EINVAL;
    *ret = k8s_quantity_value(&q);
    if (*ret == INT64_MAX) /* or more */
        return -ERANGE;
    if (*ret < 0 && s->negative_is_max)
        *ret = s->max;
    return 0;
}

static bool parse_fraction(const char *text, double *ret)
{
    struct k8s_quantity q;

    if (k8s_quantity_parse(text, strlen(text), &q) < 0 || !(q.whole == 0 ? q.nano > 0 : q.whole == 1 && q.nano == 0))
        return false;
    *ret = (double)q.whole + (double)q.nano / 1e9;
    return true;
}

bool setting_is_unset(const struct setting *s, const char *text, bool by_flag)
{
    int64_t value;

    if (s->document != DOC_KUBELET || s->explicit_zero)
        return false;
    if (s->kind == SETTING_INT || s->kind == SETTING_DURATION || s->kind == SETTING_BYTES)
        return (!by_flag || s->min > 0) && parse_number(s, text, &value) == 0 && value == 0;
    return (s->kind == SETTING_STRING || s->may_be_empty) && str_empty(text);
}

/* value NULL: no longer in it. */
static void map_set(struct config_map *m, const char *key, const char *value)
{
    size_t at = 0;

    while (at < m->len && !str_eq(m->items[at].key, key))
        at++;
    if (at < m->len) {
        free(m->items[at].value);
        m->items[at].value = xstrdup(value);
        if (!value) {
            free(m->items[at].key);
            m->items[at] = m->items[--m->len];
        }
        return;
    }
    if (!value)
        return;
    m->items = xrealloc(m->items, (m->len + 1) * sizeof(*m->items));
    m->items[m->len++] = (struct config_pair){ .key = xstrdup(key), .value = xstrdup(value) };
}

static bool is_taint_effect(const char *effect)
{
    return is_choice("NoSchedule|PreferNoSchedule|NoExecute", effect);
}

static struct config_taint *taint_at(struct config_taints *t, size_t index)
{
    while (t->len <= index) {
        t->items = xrealloc(t->items, (t->len + 1) * sizeof(*t->items));
        t->items[t->len++] = (struct config_taint){ 0 };
    }
    return &t->items[index];
}

/* key[=value]:Effect */
static int taint_add_text(struct config_taints *t, const char *text, struct err *err)
{
    const char *colon = strrchr(text, ':');
    const char *equals = strchr(text, '=');

    if (!colon || colon == text || equals == text || !is_taint_effect(colon + 1))
        return err_set(err, -EINVAL,
                       "expected key=value:Effect with NoSchedule, PreferNoSchedule or NoExecute, got \"%s\"", text);
    if (equals && equals > colon)
        equals = NULL;

    struct config_taint *taint = taint_at(t, t->len);
    taint->key = xstrndup(text, (size_t)((equals ? equals : colon) - text));
    taint->value = equals ? xstrndup(equals + 1, (size_t)(colon - equals - 1)) : xstrdup("");
    taint->effect = xstrdup(colon + 1);
    return 0;
}

static int grace_set_member(struct config_graces *g, size_t index, const char *member, const char *text,
                            struct err *err)
{
    bool priority = str_eq(member, "priority");
    int64_t min = priority ? INT32_MIN : 0, max = INT32_MAX, value;

    if (!priority && !str_eq(member, "shutdownGracePeriodSeconds"))
        return -ENOENT;
    if (str_to_i64(text, min, max, &value) < 0)
        return err_set(err, -EINVAL, "expected an integer from %lld to %lld, got \"%s\"", (long long)min,
                       (long long)max, text);
    while (g->len <= index) {
        g->items = xrealloc(g->items, (g->len + 1) * sizeof(*g->items));
        g->items[g->len++] = (struct config_grace){ 0 };
    }
    *(priority ? &g->items[index].priority : &g->items[index].seconds) = value;
    return 0;
}

static int value_add_part(const struct setting *s, struct config *c, const char *part, struct err *err)
{
    void *target = (char *)c + s->offset;

    if (s->kind == SETTING_STRINGS) {
        setting_add_item(s, c, part);
        return 0;
    }
    if (s->kind == SETTING_TAINTS)
        return taint_add_text(target, part, err);

    const char *equals = strchr(part, s->of_lists ? ':' : '=');
    if (!equals && s->value_optional)
        return setting_add_pair(s, c, part, "", err);
    if (!equals || equals == part) /* eviction thresholds are written with '<' on command lines */
        equals = s->path && str_has_prefix(s->path, "eviction") ? strchr(part, '<') : NULL;
    if (!equals && s->of_lists) /* A header may contain a token, so it is not quoted. */
        return err_set(err, -EINVAL, "expected key:value");
    if (!equals)
        return err_set(err, -EINVAL, "expected key=value, got \"%s\"", part);
    AUTO(free) char *key = xstrndup(part, (size_t)(equals - part));
    return setting_add_pair(s, c, key, equals + 1, err);
}

#define BLANKS " \t\r\n"

static int append_parts(const struct setting *s, struct config *c, const char *text, struct err *err)
{
    if (s->kind == SETTING_NUMA_MEMORY)
        return reserved_memory_parse_flag(s, c, text, err);
    AUTO(strv_free) char **parts = strv_split(text, ',');

    for (char **p = parts; *p; p++) { /* people put a space behind a comma */
        const char *part = *p + strspn(*p, BLANKS);
        size_t len = strlen(part);
        while (len > 0 && strchr(BLANKS, part[len - 1]))
            len--;
        AUTO(free) char *trimmed = xstrndup(part, len);
        if (len > 0 && value_add_part(s, c, trimmed, err) < 0)
            return -EINVAL;
    }
    return 0;
}

bool bool_parse(const char *text, bool *ret)
{
    if (!is_choice("1|t|T|true|True|TRUE|0|f|F|false|False|FALSE", text))
        return false;
    *ret = strchr("1tT", text[0]) != NULL;
    return true;
}

int setting_set(const struct setting *s, struct config *c, const char *text, struct err *err)
{
    void *target = (char *)c + s->offset;
    int64_t number = 0;

    switch (s->kind) {
    case SETTING_STRING:
        if (s->choices && !is_choice(s->choices, text))
            return fail_expected(s, text, err);
        free(*(char **)target);
        *(char **)target = xstrdup(text);
        return 0;
    case SETTING_BOOL:
        return bool_parse(text, target) ? 0 : fail_expected(s, text, err);
    case SETTING_FRACTION:
        return parse_fraction(text, target) ? 0 : fail_expected(s, text, err);
    case SETTING_INT:
    case SETTING_DURATION:
    case SETTING_BYTES:
        if (parse_number(s, text, &number) < 0 || number < s->min || number > s->max)
            return fail_expected(s, text, err);
        *(int64_t *)target = number;
        return 0;
    default:
        setting_reset(s, c);
        return append_parts(s, c, text, err);
    }
}

int setting_append(const struct setting *s, struct config *c, const char *text, struct err *err)
{
    return s->kind < SETTING_STRINGS ? setting_set(s, c, text, err) : append_parts(s, c, text, err);
}

void setting_add_item(const struct setting *s, struct config *c, const char *text)
{
    strv_push((char ***)(void *)((char *)c + s->offset), text);
}

int setting_add_pair(const struct setting *s, struct config *c, const char *key, const char *text, struct err *err)
{
    void *target = (char *)c + s->offset;

    if (s->kind == SETTING_GRACES) {
        size_t index = ((struct config_graces *)target)->len;
        int r = grace_set_member(target, index, "priority", key, err);
        return r < 0 ? r : grace_set_member(target, index, "shutdownGracePeriodSeconds", text, err);
    }
    map_set(target, key, text);
    return 0;
}

int setting_add_member(const struct setting *s, struct config *c, size_t index, const char *member, const char *text,
                       struct err *err)
{
    void *list = (char *)c + s->offset;

    if (s->kind == SETTING_GRACES)
        return grace_set_member(list, index, member, text, err);

    struct config_taint *t = taint_at(list, index);
    char **target = str_eq(member, "key")      ? &t->key
                    : str_eq(member, "value")  ? &t->value
                    : str_eq(member, "effect") ? &t->effect
                                               : NULL;

    if (!target)
        return str_eq(member, "timeAdded") ? 0 : -ENOENT;
    if (target == &t->effect && !is_taint_effect(text))
        return err_set(err, -EINVAL, "expected one of NoSchedule|PreferNoSchedule|NoExecute, got \"%s\"", text);
    free(*target);
    *target = xstrdup(text);
    return 0;
}

void setting_reset(const struct setting *s, struct config *c)
{
    void *target = (char *)c + s->offset;
    struct config_map *m = target;
    struct config_taints *t = target;

    switch (s->kind) {
    case SETTING_STRING:
        free(*(char **)target);
        *(char **)target = NULL;
        break;
    case SETTING_FRACTION:
        *(double *)target = 0;
        break;
    case SETTING_STRINGS:
        strv_free(*(char ***)target);
        *(char ***)target = NULL;
        break;
    case SETTING_MAP:
    case SETTING_NUMA_MEMORY:
        for (size_t i = 0; i < m->len; i++) {
            free(m->items[i].key);
            free(m->items[i].value);
        }
        free(m->items);
        *m = (struct config_map){ 0 };
        break;
    case SETTING_TAINTS:
        for (size_t i = 0; i < t->len; i++) {
            free(t->items[i].key);
            free(t->items[i].value);
            free(t->items[i].effect);
        }
        free(t->items);
        *t = (struct config_taints){ 0 };
        break;
    case SETTING_GRACES:
        free(((struct config_graces *)target)->items);
        *(struct config_graces *)target = (struct config_graces){ 0 };
        break;
    default:
        break;
    }
}

void setting_set_default(const struct setting *s, struct config *c)
{
    struct err err = ERR_INIT;

    setting_reset(s, c);
    int r = s->fallback ? setting_set(s, c, s->fallback, &err) : 0;
    assert(r == 0); /* the table's own defaults: a unit test goes over all of them */
    (void)r;
}
