/* SPDX-License-Identifier: Apache-2.0 */
#include "match.h"

#include "base/str.h"
#include "calico_selector.h"

static enum truth requirement_holds(const struct k8s_label_selector_requirement *r, struct foreign_label label)
{
    const bool is_listed = label.value && STRINGS_HAVE(r->values, label.value);

    if (str_eq(r->operator, "In"))
        return truth_about(label, is_listed);
    if (str_eq(r->operator, "NotIn"))
        return truth_about(label, !is_listed);
    if (str_eq(r->operator, "Exists"))
        return truth_about(label, label.value);
    if (str_eq(r->operator, "DoesNotExist"))
        return truth_about(label, !label.value);
    return TRUTH_MAYBE;
}

enum truth label_selector_matches(const struct k8s_label_selector *selector, const struct foreign_pod *pod,
                                  foreign_label_fn label_of)
{
    enum truth result = TRUTH_YES;

    if (!selector)
        return result;
    for (size_t i = 0; i < selector->match_labels.len; i++) {
        const struct json_pair *wanted = &selector->match_labels.items[i];
        const struct foreign_label label = label_of(pod, wanted->key);

        result = truth_and(result, truth_about(label, str_eq(label.value, wanted->value)));
    }
    for (size_t i = 0; i < selector->match_expressions.len; i++) {
        const struct k8s_label_selector_requirement *r = &selector->match_expressions.items[i];

        result = truth_and(result, requirement_holds(r, label_of(pod, str_or(r->key, ""))));
    }
    return result;
}

static enum truth selector_pair_matches(const struct selector_pair *pair, const struct foreign_pod *pod)
{
    if (!pair)
        return TRUTH_YES;
    return truth_and(label_selector_matches(pair->namespace_selector, pod, label_of_namespace),
                     label_selector_matches(pair->pod_selector, pod, label_of_pod));
}

static enum truth account_matches(const struct antrea_reference *account, const struct foreign_pod *pod)
{
    if (!str_eq(account->namespace, pod->namespace))
        return TRUTH_NO;
    if (str_empty(pod->service_account))
        return TRUTH_MAYBE;
    return str_eq(account->name, pod->service_account) ? TRUTH_YES : TRUTH_NO;
}

enum truth pod_choice_matches(const struct pod_choice *choice, const struct foreign_pod *pod)
{
    if (choice->node_selector || choice->service)
        return TRUTH_NO;
    if (choice->account)
        return account_matches(choice->account, pod);
    enum truth result = label_selector_matches(choice->namespaces, pod, label_of_namespace);

    result = truth_and(result, selector_pair_matches(choice->pods, pod));
    return truth_and(result, selector_pair_matches(&choice->antrea, pod));
}

static bool cilium_spec_may_select(const struct foreign_spec *spec, const struct foreign_pod *pod,
                                   foreign_label_fn label_of)
{
    if (spec->node_selector && !spec->endpoint_selector)
        return false;
    return label_selector_matches(spec->endpoint_selector, pod, label_of) != TRUTH_NO;
}

static bool cilium_may_select(const struct foreign_policy *policy, const struct foreign_pod *pod)
{
    const foreign_label_fn label_of = str_empty(policy->metadata.namespace) ? cilium_label : cilium_namespaced_label;

    for (size_t i = 0; i < policy->specs.len; i++)
        if (cilium_spec_may_select(&policy->specs.items[i], pod, label_of))
            return true;
    return policy->spec && cilium_spec_may_select(policy->spec, pod, label_of);
}

static bool calico_may_select(const struct calico_spec *spec, const struct foreign_pod *pod)
{
    if (spec->do_not_track || spec->pre_dnat)
        return false; /* Such a policy applies only to the interfaces of hosts. */
    return calico_selector_matches(spec->selector, pod, calico_label) != TRUTH_NO &&
           calico_selector_matches(spec->namespace_selector, pod, calico_namespace_label) != TRUTH_NO &&
           calico_selector_matches(spec->service_account_selector, pod, calico_account_label) != TRUTH_NO;
}

struct antrea_subjects {
    bool are_named;
    bool may_have_pod;
};

static void add_antrea_subjects(struct antrea_subjects *all, const struct pod_choice *choices, size_t len,
                                const struct foreign_pod *pod)
{
    for (size_t i = 0; i < len; i++) {
        all->are_named = true;
        if (pod_choice_matches(&choices[i], pod) != TRUTH_NO)
            all->may_have_pod = true;
    }
}

/* Each kind has one of "appliedTo", "subject" and "podSelector". The first can also be in each rule. */
static bool subject_may_select(const struct foreign_spec *spec, const struct foreign_pod *pod)
{
    struct antrea_subjects antrea = { .are_named = false };

    add_antrea_subjects(&antrea, spec->applied_to.items, spec->applied_to.len, pod);
    for (size_t i = 0; i < spec->ingress.len; i++)
        add_antrea_subjects(&antrea, spec->ingress.items[i].applied_to.items, spec->ingress.items[i].applied_to.len,
                            pod);
    for (size_t i = 0; i < spec->egress.len; i++)
        add_antrea_subjects(&antrea, spec->egress.items[i].applied_to.items, spec->egress.items[i].applied_to.len, pod);
    if (antrea.are_named)
        return antrea.may_have_pod;
    return pod_choice_matches(&spec->subject, pod) != TRUTH_NO &&
           label_selector_matches(spec->pod_selector, pod, label_of_pod) != TRUTH_NO;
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
    return subject_may_select(policy->spec, pod);
}

bool pod_joins_ambient_mesh(const struct foreign_pod *pod)
{
    static const char key[] = "istio.io/dataplane-mode";

    return str_eq(str_or(label_of_pod(pod, key).value, label_of_namespace(pod, key).value), "ambient");
}
