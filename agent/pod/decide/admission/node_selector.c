/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_selector.c - The terms of a node selector are alternatives, and all requirements of one term must hold.
 * Spec: kubernetes.io, "Assigning Pods to Nodes"
 */
#include "decide/node_selector.h"

#include "base/str.h"

static bool requirement_lists_value(const struct k8s_node_selector_requirement *requirement, const char *value)
{
    if (!value)
        return false;
    for (size_t i = 0; i < requirement->values.len; i++)
        if (str_eq(requirement->values.items[i], value))
            return true;
    return false;
}

/* The operators Gt and Lt compare the label with the requirement's only value, as integers. */
static bool requirement_bound_holds(const struct k8s_node_selector_requirement *requirement, const char *value)
{
    int64_t label;
    int64_t bound;

    if (!value || requirement->values.len != 1)
        return false;
    if (str_to_i64(value, INT64_MIN, INT64_MAX, &label) != 0)
        return false;
    if (str_to_i64(requirement->values.items[0], INT64_MIN, INT64_MAX, &bound) != 0)
        return false;
    return str_eq(requirement->operator, "Gt") ? label > bound : label < bound;
}

/* value is NULL if the node has no such label. */
static bool node_requirement_holds(const struct k8s_node_selector_requirement *requirement, const char *value)
{
    const char *op = requirement->operator;

    if (str_eq(op, "In"))
        return requirement_lists_value(requirement, value);
    if (str_eq(op, "NotIn"))
        return !requirement_lists_value(requirement, value);
    if (str_eq(op, "Exists"))
        return value != NULL;
    if (str_eq(op, "DoesNotExist"))
        return value == NULL;
    if (str_eq(op, "Gt") || str_eq(op, "Lt"))
        return requirement_bound_holds(requirement, value);
    return false;
}

static bool term_matches(const struct k8s_node_selector_term *t, const struct json_map *labels, const char *node_name)
{
    /* "A null or empty node selector term matches no objects." */
    if (t->match_expressions.len == 0 && t->match_fields.len == 0)
        return false;
    for (size_t i = 0; i < t->match_expressions.len; i++) {
        const struct k8s_node_selector_requirement *r = &t->match_expressions.items[i];
        if (!node_requirement_holds(r, json_map_get(labels, r->key)))
            return false;
    }
    for (size_t i = 0; i < t->match_fields.len; i++) {
        const struct k8s_node_selector_requirement *r = &t->match_fields.items[i];
        if (!node_requirement_holds(r, str_eq(r->key, "metadata.name") ? node_name : NULL))
            return false;
    }
    return true;
}

bool node_terms_match(const struct k8s_node_selector *required, const struct json_map *labels, const char *node_name)
{
    for (size_t i = 0; i < required->node_selector_terms.len; i++)
        if (term_matches(&required->node_selector_terms.items[i], labels, node_name))
            return true;
    return false;
}

bool node_selector_matches(const struct k8s_pod *pod, const struct json_map *labels, const char *node_name)
{
    const struct json_map *selector = &pod->spec.node_selector;
    for (size_t i = 0; i < selector->len; i++)
        if (!str_eq(json_map_get(labels, selector->items[i].key), selector->items[i].value))
            return false;

    const struct k8s_affinity *affinity = pod->spec.affinity;
    if (!affinity || !affinity->node_affinity)
        return true;

    const struct k8s_node_selector *required =
        affinity->node_affinity->required_during_scheduling_ignored_during_execution;
    return !required || node_terms_match(required, labels, node_name);
}
