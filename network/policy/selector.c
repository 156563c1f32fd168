/* SPDX-License-Identifier: Apache-2.0 */
/* selector.c - merges all requirements on a key into one test. Pure. */
#include "selector.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"

/* search_from() needs the text as the first member of this struct, of the next one, and of struct json_pair. */
struct value_test {
    char *value;
    size_t in_lists; /* how many of the key's In lists have it */
    bool is_forbidden;
};

struct key_test {
    char *key;
    bool must_exist, must_be_absent;
    size_t in_lists;
    struct value_test *values; /* sorted */
    size_t values_len;
};

struct policy_selector {
    struct key_test *keys; /* sorted */
    size_t keys_len;
    size_t required_keys;
    bool is_invalid;
};

/* ---- Building ---- */

struct requirement {
    const char *key, *operator_;
    const char *const *values;
    size_t values_len;
};

struct mention {
    const char *value;
    const struct requirement *requirement;
};

static int requirement_compare(const void *a, const void *b)
{
    return strcmp(((const struct requirement *)a)->key, ((const struct requirement *)b)->key);
}

static int mention_compare(const void *left, const void *right)
{
    const struct mention *a = left;
    const struct mention *b = right;
    const int order = strcmp(a->value, b->value);

    if (order)
        return order;
    return (a->requirement > b->requirement) - (a->requirement < b->requirement);
}

static void key_test_set_values(struct key_test *test, struct mention *mentions, size_t len)
{
    qsort(mentions, len, sizeof(*mentions), mention_compare);
    test->values = xcalloc(len + 1, sizeof(*test->values));
    for (size_t i = 0; i < len; i++) {
        if (!i || !str_eq(mentions[i].value, mentions[i - 1].value))
            test->values[test->values_len++].value = xstrdup(mentions[i].value);
        else if (mentions[i].requirement == mentions[i - 1].requirement)
            continue;
        struct value_test *value = &test->values[test->values_len - 1];

        if (str_eq(mentions[i].requirement->operator_, "In"))
            value->in_lists++;
        else
            value->is_forbidden = true;
    }
}

/* All requirements have the same key. */
static void selector_add_key(struct policy_selector *s, const struct requirement *requirements, size_t len)
{
    struct key_test *test = &s->keys[s->keys_len++];
    size_t mentions_len = 0;
    size_t mentions_cap = 0;
    struct mention *mentions = xgrow(NULL, &mentions_cap, 1, sizeof(*mentions));

    test->key = xstrdup(requirements[0].key);
    for (const struct requirement *r = requirements; r < requirements + len; r++) {
        const bool is_in = str_eq(r->operator_, "In");

        if (is_in || str_eq(r->operator_, "NotIn")) {
            mentions = xgrow(mentions, &mentions_cap, mentions_len + r->values_len, sizeof(*mentions));
            for (size_t i = 0; i < r->values_len; i++)
                mentions[mentions_len++] = (struct mention){ str_or(r->values[i], ""), r };
            if (is_in) {
                test->in_lists++;
                test->must_exist = true;
            }
        } else if (str_eq(r->operator_, "Exists")) {
            test->must_exist = true;
        } else if (str_eq(r->operator_, "DoesNotExist")) {
            test->must_be_absent = true;
        } else {
            s->is_invalid = true;
        }
    }
    key_test_set_values(test, mentions, mentions_len);
    if (test->must_exist)
        s->required_keys++;
    free(mentions);
}

struct policy_selector *policy_selector_new(const struct k8s_label_selector *spec)
{
    const size_t len = spec->match_labels.len + spec->match_expressions.len;
    struct policy_selector *s = NEW(struct policy_selector);
    AUTO(free) struct requirement *all = xcalloc(len + 1, sizeof(*all));
    struct requirement *next = all;

    for (size_t i = 0; i < spec->match_labels.len; i++) {
        const struct json_pair *label = &spec->match_labels.items[i];

        *next++ = (struct requirement){ label->key, "In", &label->value, 1 };
    }
    for (size_t i = 0; i < spec->match_expressions.len; i++) {
        const struct k8s_label_selector_requirement *r = &spec->match_expressions.items[i];

        *next++ = (struct requirement){ str_or(r->key, ""), r->operator, r->values.items, r->values.len };
    }
    qsort(all, len, sizeof(*all), requirement_compare);
    s->keys = xcalloc(len + 1, sizeof(*s->keys));
    for (size_t first = 0, end = 0; first < len; first = end) {
        while (end < len && str_eq(all[end].key, all[first].key))
            end++;
        selector_add_key(s, &all[first], end - first);
    }
    return s;
}

struct policy_selector *policy_selector_free(struct policy_selector *s)
{
    if (!s)
        return NULL;
    for (struct key_test *test = s->keys; test < s->keys + s->keys_len; test++) {
        for (size_t i = 0; i < test->values_len; i++)
            free(test->values[i].value);
        free(test->values);
        free(test->key);
    }
    free(s->keys);
    free(s);
    return NULL;
}

/* ---- Matching ---- */

struct sorted_array {
    const void *items;
    size_t len, item_bytes;
};

static const char *text_at(const struct sorted_array *array, size_t i)
{
    const char *text;

    memcpy((void *)&text, (const char *)array->items + i * array->item_bytes, sizeof(text));
    return text;
}

/* Returns the first index from start on whose text is not below this one. The cost is the logarithm of the distance. */
static size_t search_from(const struct sorted_array *array, size_t start, const char *text)
{
    size_t low = start;
    size_t high = start;

    for (size_t step = 1; high < array->len && strcmp(text_at(array, high), text) < 0; step *= 2) {
        low = high + 1;
        high += step;
    }
    if (high > array->len)
        high = array->len;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (strcmp(text_at(array, middle), text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool key_test_accepts(const struct key_test *test, const char *value)
{
    const struct sorted_array values = { test->values, test->values_len, sizeof(*test->values) };
    const size_t i = search_from(&values, 0, value);

    if (test->must_be_absent)
        return false;
    if (i == values.len || !str_eq(test->values[i].value, value))
        return !test->in_lists;
    return !test->values[i].is_forbidden && test->values[i].in_lists == test->in_lists;
}

bool policy_selector_matches(const struct policy_selector *s, const struct json_map *labels)
{
    const struct sorted_array tests = { s->keys, s->keys_len, sizeof(*s->keys) };
    const struct sorted_array pairs = { labels->items, labels->len, sizeof(*labels->items) };
    size_t found_keys = 0;
    size_t test = 0;
    size_t pair = 0;

    while (test < tests.len && pair < pairs.len) {
        const int order = strcmp(s->keys[test].key, labels->items[pair].key);

        if (order < 0) {
            test = search_from(&tests, test + 1, labels->items[pair].key);
        } else if (order > 0) {
            pair = search_from(&pairs, pair + 1, s->keys[test].key);
        } else {
            if (!key_test_accepts(&s->keys[test], labels->items[pair].value))
                return false;
            if (s->keys[test].must_exist)
                found_keys++;
            test++;
            pair++;
        }
    }
    return !s->is_invalid && found_keys == s->required_keys;
}

size_t policy_selector_match_cost(const struct policy_selector *s, const struct json_map *labels)
{
    return 1 + (s->keys_len < labels->len ? s->keys_len : labels->len);
}
