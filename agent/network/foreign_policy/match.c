/* SPDX-License-Identifier: Apache-2.0 */
#include "match.h"

#include "base/str.h"
#include "calico_selector.h"

static bool requirement_may_hold(const struct k8s_label_selector_requirement *r, struct foreign_label label)
{
    if (label.is_unknown)
        return true;
    const bool is_listed = label.value && STRINGS_HAVE(r->values, label.value);

    if (str_eq(r->operator, "In"))
        return is_listed;
    if (str_eq(r->operator, "NotIn"))
        return !is_listed;
    if (str_eq(r->operator, "Exists"))
        return label.value;
    if (str_eq(r->operator, "DoesNotExist"))
        return !label.value;
    return true;
}

/* A missing selector may match. */
static bool label_selector_may_match(const struct k8s_label_selector *selector, const struct foreign_pod *pod,
                                     foreign_label_fn label_of)
{
    if (!selector)
        return true;
    for (size_t i = 0; i < selector->match_labels.len; i++) {
        const struct json_pair *wanted = &selector->match_labels.items[i];
        const struct foreign_label label = label_of(pod, wanted->key);

        if (!label.is_unknown && !str_eq(label.value, wanted->value))
            return false;
    }
    for (size_t i = 0; i < selector->match_expressions.len; i++) {
        const struct k8s_label_selector_requirement *r = &selector->match_expressions.items[i];

        if (!requirement_may_hold(r, label_of(pod, str_or(r->key, ""))))
            return false;
    }
    return true;
}

static bool cilium_rule_may_select(const struct cilium_rule *rule, const struct foreign_pod *pod,
                                   foreign_label_fn label_of)
{
    if (rule->node_selector && !rule->endpoint_selector)
        return false;
    return label_selector_may_match(rule->endpoint_selector, pod, label_of);
}

static bool cilium_may_select(const struct foreign_policy *policy, const struct foreign_pod *pod)
{
    const foreign_label_fn label_of = str_empty(policy->metadata.namespace) ? cilium_label : cilium_namespaced_label;

    for (size_t i = 0; i < policy->specs.len; i++)
        if (cilium_rule_may_select(&policy->specs.items[i], pod, label_of))
            return true;
    return policy->spec && cilium_rule_may_select(&policy->spec->cilium, pod, label_of);
}

static bool calico_may_select(const struct calico_spec *spec, const struct foreign_pod *pod)
{
    if (spec->do_not_track || spec->pre_dnat)
        return false; /* Such a policy applies only to the interfaces of hosts. */
    return calico_selector_may_match(spec->selector, pod, calico_label) &&
           calico_selector_may_match(spec->namespace_selector, pod, calico_namespace_label) &&
           calico_selector_may_match(spec->service_account_selector, pod, calico_account_label);
}

static bool subject_may_select(const struct policy_subject *subject, const struct foreign_pod *pod)
{
    return label_selector_may_match(subject->namespaces, pod, label_of_namespace) &&
           label_selector_may_match(subject->pods.namespace_selector, pod, label_of_namespace) &&
           label_selector_may_match(subject->pods.pod_selector, pod, label_of_pod);
}

bool foreign_policy_covers(const struct foreign_policy *policy, const char *namespace_)
{
    return str_empty(policy->metadata.namespace) || str_eq(policy->metadata.namespace, namespace_);
}

bool foreign_policy_may_select(const struct foreign_policy *policy, enum foreign_dialect dialect,
                               const struct foreign_pod *pod)
{
    if (!foreign_policy_covers(policy, pod->namespace))
        return false;
    if (dialect == DIALECT_CILIUM)
        return cilium_may_select(policy, pod);
    if (!policy->spec)
        return true;
    if (dialect == DIALECT_CALICO)
        return calico_may_select(&policy->spec->calico, pod);
    return subject_may_select(&policy->spec->subject, pod);
}
