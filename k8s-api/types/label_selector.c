/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/label_selector.h"

#include "base/str.h"

static bool label_requirement_holds(const struct k8s_label_selector_requirement *r, const struct json_map *labels)
{
    const char *value = r->key ? json_sorted_map_get(labels, r->key) : NULL;
    bool listed = false;

    if (value) {
        for (size_t i = 0; i < r->values.len; i++)
            if (str_eq(r->values.items[i], value))
                listed = true;
    }
    if (str_eq(r->operator, "In"))
        return listed;
    if (str_eq(r->operator, "NotIn"))
        return !listed;
    if (str_eq(r->operator, "Exists"))
        return value != NULL;
    if (str_eq(r->operator, "DoesNotExist"))
        return value == NULL;
    return false;
}

bool k8s_label_selector_matches(const struct k8s_label_selector *selector, const struct json_map *labels)
{
    if (!selector)
        return false;
    for (size_t i = 0; i < selector->match_labels.len; i++)
        if (!str_eq(json_sorted_map_get(labels, selector->match_labels.items[i].key),
                    selector->match_labels.items[i].value))
            return false;
    for (size_t i = 0; i < selector->match_expressions.len; i++)
        if (!label_requirement_holds(&selector->match_expressions.items[i], labels))
            return false;
    return true;
}
