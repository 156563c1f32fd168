/* SPDX-License-Identifier: Apache-2.0 */
#include "explain.h"

#include "base/str.h"
#include "plan_private.h"

void policy_plan_each_pod(const struct policy_plan *plan, policy_pod_fn fn, void *user)
{
    const struct policy_namespace *ns;
    struct policy_pod *pod;

    map_each(ns, &plan->namespaces)
        map_each(pod, &ns->pods)
            fn(user, pod);
}

const struct policy_pod *policy_plan_find_owner(const struct policy_plan *plan, const struct ip_address *address)
{
    const struct policy_address_claim *claim = policy_owners_find(&plan->owners, address);

    return claim ? claim->pod : NULL;
}

void policy_plan_name_policies(const struct policy_plan *plan, const struct policy_pod *pod,
                               enum rt_policy_direction direction, struct policy_decision *ret)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, pod->namespace_);

    for (size_t i = 0; i < ns->snapshot.len; i++) {
        const struct policy_entry *entry = ns->snapshot.entries[i];

        if (!entry->has_direction[direction])
            continue;
        if (i < ns->snapshot.matched_len && !policy_selector_matches(entry->subjects, &pod->labels))
            continue;
        if (ret->reasons_len < POLICY_REASONS_MAX)
            ret->reasons[ret->reasons_len++] = (struct policy_reason){ .policy = entry->name };
        else
            ret->omitted_reasons++;
    }
}

/* Returns NULL if the table does not isolate the pod. As in the kernel, the smallest class decides. */
static const struct policy_installation *deciding_installation(const struct policy_namespace *ns,
                                                               const struct policy_pod *pod,
                                                               enum rt_policy_direction direction)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        if (pod->is_isolated[c][direction])
            return &ns->installations[c];
    return NULL;
}

/* A rule with the right peer is more likely the one that was meant than a rule with the right port. */
static int match_rank(struct rt_policy_match match)
{
    return 2 * match.has_peer + match.has_port;
}

static void record_near_match(struct policy_decision *d, const struct policy_reason *candidate)
{
    for (size_t i = 0; i < d->reasons_len; i++) {
        struct policy_reason *reason = &d->reasons[i];

        if (match_rank(candidate->match) > match_rank(reason->match) && str_eq(reason->policy, candidate->policy))
            *reason = *candidate;
    }
}

struct policy_decision policy_plan_decide(const struct policy_plan *plan, const struct policy_pod *pod,
                                          enum rt_policy_direction direction, const struct rt_policy_flow *flow)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, pod->namespace_);
    const struct policy_installation *installation = deciding_installation(ns, pod, direction);
    const bool is_pending = list_linked(&ns->dirty);

    if (!installation)
        return (struct policy_decision){ .verdict = POLICY_NOT_ISOLATED, .is_pending = is_pending };
    struct policy_decision denial = { .verdict = POLICY_DENIED, .warning = ns->warning, .is_pending = is_pending };

    policy_plan_name_policies(plan, pod, direction, &denial);
    for (size_t i = 0; i < installation->rules_len; i++) {
        const struct rt_policy_rule *rule = &installation->rules[i];

        if (rule->direction != direction)
            continue;
        const struct policy_reason reason = { rule->policy, rule->index, rt_policy_rule_match(rule, flow) };

        if (reason.match.has_peer && reason.match.has_port)
            return (struct policy_decision){
                .verdict = POLICY_ALLOWED, .reasons = { reason }, .reasons_len = 1, .is_pending = is_pending
            };
        record_near_match(&denial, &reason);
    }
    return denial;
}

size_t policy_plan_decision_work(const struct policy_plan *plan, const char *namespace_)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, namespace_);
    const struct policy_size *size = &ns->snapshot.size;

    return ns->snapshot.len + size->of[POLICY_RULES] + size->of[POLICY_CIDRS];
}

void policy_plan_copy_policies(const struct policy_plan *plan, const char *namespace_, struct policy_plan *to)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, namespace_);
    const struct policy_entry *entry;

    if (!ns)
        return;
    map_each(entry, &ns->policies)
        policy_plan_set_policy(to, namespace_, entry->name, entry->object);
}
