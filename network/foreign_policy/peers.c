/* SPDX-License-Identifier: Apache-2.0 */
/* peers.c - in every dialect, a peer of a namespaced policy is in that namespace unless it selects namespaces. */
#include "peers.h"

#include "base/mem.h"
#include "base/str.h"
#include "calico_selector.h"
#include "match.h"

struct rule_context {
    const struct foreign_policy *policy;
    enum foreign_dialect dialect;
    const struct foreign_pod *stand_in, *pod;
    bool is_ingress;
    bool is_deny_list; /* Cilium's rules have no action. */
};

static bool selector_has_key(const struct k8s_label_selector *selector, bool (*is_wanted)(const char *key))
{
    for (size_t i = 0; i < selector->match_labels.len; i++)
        if (is_wanted(selector->match_labels.items[i].key))
            return true;
    for (size_t i = 0; i < selector->match_expressions.len; i++)
        if (is_wanted(str_or(selector->match_expressions.items[i].key, "")))
            return true;
    return false;
}

static enum truth cilium_peer_matches(const struct rule_context *c, const struct k8s_label_selector *peer,
                                      const struct foreign_pod *pod)
{
    if (!foreign_policy_covers(c->policy, pod->namespace) && !selector_has_key(peer, cilium_key_is_about_namespace))
        return TRUTH_NO;
    return label_selector_matches(peer, pod, cilium_label);
}

/* Such a peer matches either both pods or neither, so it must not hide what the other peers say. */
static bool cilium_peer_depends_on_cluster(const struct rule_context *c, const struct k8s_label_selector *peer)
{
    return selector_has_key(peer, cilium_key_is_about_cluster) && cilium_peer_matches(c, peer, c->pod) == TRUTH_YES &&
           cilium_peer_matches(c, peer, c->stand_in) == TRUTH_YES;
}

static enum truth cilium_rule_matches(const struct rule_context *c, const struct foreign_rule *rule,
                                      const struct foreign_pod *pod)
{
    const struct k8s_label_selector *peers = c->is_ingress ? rule->from_endpoints.items : rule->to_endpoints.items;
    const size_t len = c->is_ingress ? rule->from_endpoints.len : rule->to_endpoints.len;
    enum truth result = TRUTH_NO;

    for (size_t i = 0; i < len; i++)
        if (!cilium_peer_depends_on_cluster(c, &peers[i]))
            result = truth_or(result, cilium_peer_matches(c, &peers[i], pod));
    return result;
}

static enum truth calico_accounts_match(const struct calico_accounts *accounts, const struct foreign_pod *pod)
{
    if (!accounts)
        return TRUTH_YES;
    const enum truth by_labels = calico_selector_matches(accounts->selector, pod, calico_account_label);

    if (!accounts->names.len)
        return by_labels;
    if (str_empty(pod->service_account))
        return truth_and(by_labels, TRUTH_MAYBE);
    return STRINGS_HAVE(accounts->names, pod->service_account) ? by_labels : TRUTH_NO;
}

static enum truth calico_rule_matches(const struct rule_context *c, const struct foreign_rule *rule,
                                      const struct foreign_pod *pod)
{
    const struct calico_peer *peer = c->is_ingress ? rule->source : rule->destination;

    if (!peer)
        return TRUTH_YES;
    const bool selects_pods = !str_empty(peer->selector) || !str_empty(peer->not_selector) || peer->accounts;

    if (selects_pods && str_empty(peer->namespace_selector) && !foreign_policy_covers(c->policy, pod->namespace))
        return TRUTH_NO;
    enum truth result = calico_selector_matches(peer->selector, pod, calico_label);

    result = truth_and(result, calico_selector_matches(peer->namespace_selector, pod, calico_namespace_label));
    result = truth_and(result, calico_accounts_match(peer->accounts, pod));
    if (str_empty(peer->not_selector))
        return result;
    return truth_and(result, truth_not(calico_selector_matches(peer->not_selector, pod, calico_label)));
}

/* A peer without a selector, such as a range of addresses, treats the pod as its stand-in. */
static enum truth subject_rule_matches(const struct rule_context *c, const struct foreign_rule *rule,
                                       const struct foreign_pod *pod)
{
    const struct pod_choice *peers = c->is_ingress ? rule->from.items : rule->to.items;
    const size_t len = c->is_ingress ? rule->from.len : rule->to.len;
    enum truth result = TRUTH_NO;

    for (size_t i = 0; i < len; i++) {
        const struct pod_choice *peer = &peers[i];
        const bool selects_namespaces = peer->namespaces || peer->pods || peer->antrea.namespace_selector ||
                                        peer->account;

        if (selects_namespaces || (peer->antrea.pod_selector && foreign_policy_covers(c->policy, pod->namespace)))
            result = truth_or(result, pod_choice_matches(peer, pod));
    }
    return result;
}

static enum truth foreign_rule_matches(const struct rule_context *c, const struct foreign_rule *rule,
                                       const struct foreign_pod *pod)
{
    if (c->dialect == DIALECT_CILIUM)
        return cilium_rule_matches(c, rule, pod);
    if (c->dialect == DIALECT_CALICO)
        return calico_rule_matches(c, rule, pod);
    return subject_rule_matches(c, rule, pod);
}

/* "Pass" leaves the verdict to later policies, so it can do either. */
static bool rule_may_favour(const struct rule_context *c, const struct foreign_rule *rule)
{
    const char *action = c->is_deny_list ? "Deny" : str_or(rule->action, "Allow");
    const bool allows = str_eq(action, "Allow") || str_eq(action, "Accept");
    const bool denies = str_eq(action, "Deny") || str_eq(action, "Drop") || str_eq(action, "Reject");

    if (str_eq(action, "Log"))
        return false;
    const enum truth has_stand_in = foreign_rule_matches(c, rule, c->stand_in);
    const enum truth has_pod = foreign_rule_matches(c, rule, c->pod);

    if (!denies && has_stand_in != TRUTH_NO && has_pod != TRUTH_YES)
        return true;
    return !allows && has_pod != TRUTH_NO && has_stand_in != TRUTH_YES;
}

static bool spec_may_favour(struct rule_context c, const struct foreign_spec *spec)
{
    const struct {
        const struct foreign_rule *rules;
        size_t len;
        bool is_ingress, is_deny_list;
    } lists[] = {
        { spec->ingress.items, spec->ingress.len, true, false },
        { spec->egress.items, spec->egress.len, false, false },
        { spec->ingress_deny.items, spec->ingress_deny.len, true, true },
        { spec->egress_deny.items, spec->egress_deny.len, false, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        c.is_ingress = lists[i].is_ingress;
        c.is_deny_list = lists[i].is_deny_list;
        for (size_t k = 0; k < lists[i].len; k++)
            if (rule_may_favour(&c, &lists[i].rules[k]))
                return true;
    }
    return false;
}

bool foreign_policy_may_favour(const struct foreign_policy *policy, enum foreign_dialect dialect,
                               const struct foreign_pod *stand_in, const struct foreign_pod *pod)
{
    const struct rule_context context = { .policy = policy, .dialect = dialect, .stand_in = stand_in, .pod = pod };

    for (size_t i = 0; i < policy->specs.len; i++)
        if (spec_may_favour(context, &policy->specs.items[i]))
            return true;
    return policy->spec && spec_may_favour(context, policy->spec);
}
