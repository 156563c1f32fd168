/* SPDX-License-Identifier: Apache-2.0 */
/* scheduling_validate.c - the rules for tolerations, affinity, topology spread and RuntimeClasses. */
#include <string.h>

#include "base/str.h"
#include "create.h"
#include "k8s/pod.h"
#include "k8s/runtime_class.h"
#include "k8s/scheduling.h"
#include "validate.h"

static void check_toleration(const struct validation *v)
{
    const struct k8s_toleration *t = v->value;
    const bool exists = str_eq(t->operator, "Exists");

    if (exists && !str_empty(t->value))
        refuse_value(v, "operator", t->value, "value must be empty when `operator` is 'Exists'");
    if (!exists && str_empty(t->key))
        refuse_value(v, "operator", t->operator,
                     "operator must be Exists when `key` is empty, which means \"match all values and all keys\"");
    if (!is_in_choices(t->operator, "Lt|Gt"))
        check_format(v, "value", t->value, &label_text_format);
    if (t->toleration_seconds.has && !str_eq(t->effect, "NoExecute"))
        refuse_value(v, "effect", t->effect, "effect must be 'NoExecute' when `tolerationSeconds` is set");
}

static void check_node_requirement(const struct validation *v)
{
    const struct k8s_node_selector_requirement *r = v->value;
    const bool of_field = strstr(v->path, ".matchFields[");

    if (of_field) {
        check_choice(v, "key", r->key, "metadata.name");
        check_choice(v, "operator", r->operator, "In|NotIn");
    }
    check_selector_values(v, r->operator, r->values.len);
    require_if((of_field || is_in_choices(r->operator, "Gt|Lt")) && r->values.len != 1, v, "values",
               "must be a single value");
    for (size_t i = 0; i < r->values.len && (of_field || ENCLOSING(v, k8s_node_selector)); i++)
        check_format(v, FIELD("values[%zu]", i), r->values.items[i],
                     of_field ? &dns_subdomain_format : &label_text_format);
}

/* In a pod, the API server adds an expression for each of the matchLabelKeys that the pod has a label for. */
static void check_match_key(const struct validation *v, const struct k8s_label_selector *selector, const char *key,
                            size_t repeats)
{
    const struct k8s_pod *pod = ENCLOSING(v, k8s_pod);
    size_t uses = 0;

    if (pod && !v->creation->is_static && json_map_get(&pod->metadata.labels, key))
        uses += repeats;
    if (json_map_get(&selector->match_labels, key))
        uses++;
    for (size_t i = 0; i < selector->match_expressions.len; i++)
        if (str_eq(selector->match_expressions.items[i].key, key))
            uses++;
    if (uses > 1)
        refuse_value(v, "matchLabelKeys", key, "exists in both matchLabelKeys and labelSelector");
}

static void check_match_keys(const struct validation *v, const struct k8s_label_selector *selector,
                             const char *const *keys, size_t len)
{
    if (!selector) {
        forbid_fields(v, "matchLabelKeys|mismatchLabelKeys", "must not be specified when labelSelector is not set");
        return;
    }
    for (size_t i = 0; i < len; i++)
        check_match_key(v, selector, keys[i], strings_have(keys, i, keys[i]) ? 2 : 1);
}

static void check_affinity_term(const struct validation *v)
{
    const struct k8s_pod_affinity_term *t = v->value;

    check_match_keys(v, t->label_selector, t->match_label_keys.items, t->match_label_keys.len);
    for (size_t i = 0; i < t->match_label_keys.len; i++)
        if (STRINGS_HAVE(t->mismatch_label_keys, t->match_label_keys.items[i]))
            refuse_value(v, "matchLabelKeys", t->match_label_keys.items[i],
                         "exists in both matchLabelKeys and mismatchLabelKeys");
}

static void check_spread(const struct validation *v)
{
    const struct k8s_topology_spread_constraint *c = v->value;

    check_match_keys(v, c->label_selector, c->match_label_keys.items, c->match_label_keys.len);
    if (!str_eq(c->when_unsatisfiable, "DoNotSchedule"))
        forbid_fields(v, "minDomains", "can only use minDomains if whenUnsatisfiable=DoNotSchedule");
}

static void check_class_overhead(const struct validation *v)
{
    check_overhead(v, "podFixed", &((const struct k8s_runtime_class_overhead *)v->value)->pod_fixed);
}

const struct rule scheduling_rules[] = {
    FORMAT(k8s_toleration, "key", OPTIONAL, qualified_name),
    CHOICE(k8s_toleration, "operator", OPTIONAL, "Equal|Exists|Lt|Gt"),
    CHOICE(k8s_toleration, "effect", OPTIONAL, "NoSchedule|PreferNoSchedule|NoExecute"),
    CHECK(k8s_toleration, check_toleration),

    PRESENT(k8s_node_selector, "nodeSelectorTerms"),
    FORMAT(k8s_node_selector_requirement, "key", REQUIRED, qualified_name),
    CHOICE(k8s_node_selector_requirement, "operator", REQUIRED, "In|NotIn|Exists|DoesNotExist|Gt|Lt"),
    CHECK(k8s_node_selector_requirement, check_node_requirement),
    RANGE(k8s_preferred_scheduling_term, "weight", NULLABLE, 1, 100),
    RANGE(k8s_weighted_pod_affinity_term, "weight", NULLABLE, 1, 100),
    FORMAT(k8s_pod_affinity_term, "topologyKey", REQUIRED, qualified_name),
    FORMAT(k8s_pod_affinity_term, "namespaces", OPTIONAL, dns_label),
    FORMAT(k8s_pod_affinity_term, "matchLabelKeys|mismatchLabelKeys", OPTIONAL, qualified_name),
    CHECK(k8s_pod_affinity_term, check_affinity_term),

    RANGE(k8s_topology_spread_constraint, "maxSkew|minDomains", NULLABLE, 1, INT64_MAX),
    PRESENT(k8s_topology_spread_constraint, "topologyKey"),
    CHOICE(k8s_topology_spread_constraint, "whenUnsatisfiable", REQUIRED, "DoNotSchedule|ScheduleAnyway"),
    CHOICE(k8s_topology_spread_constraint, "nodeAffinityPolicy|nodeTaintsPolicy", NULLABLE, "Honor|Ignore"),
    FORMAT(k8s_topology_spread_constraint, "matchLabelKeys", OPTIONAL, qualified_name),
    CHECK(k8s_topology_spread_constraint, check_spread),

    FORMAT(k8s_runtime_class, "handler", REQUIRED, dns_label),
    CHECK(k8s_runtime_class_overhead, check_class_overhead),
    LABELS(k8s_runtime_class_scheduling, "nodeSelector"),
    UNIQUE(k8s_runtime_class_scheduling, "tolerations", "key|operator|value|effect"),
    { .type = NULL },
};
