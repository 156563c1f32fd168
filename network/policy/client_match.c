/* SPDX-License-Identifier: Apache-2.0 */
#include "client_match.h"

#include "base/str.h"
#include "plan_private.h"

/* In namespaces, policies, peers and the terms of their selectors. This takes a few milliseconds. */
enum { CLIENT_MATCH_WORK_MAX = 20000 };

struct client_match {
    const struct policy_pod *pod;
    size_t work;
};

/* The node knows the labels of namespaces only while its own pods need them. Most selectors use the name. */
static bool may_select_namespace(const struct k8s_label_selector *selector, const char *namespace_)
{
    const char *wanted = json_map_get(&selector->match_labels, "kubernetes.io/metadata.name");

    return !wanted || str_eq(wanted, namespace_);
}

static size_t count_selector_terms(const struct k8s_label_selector *selector)
{
    size_t terms = selector->match_labels.len + selector->match_expressions.len;

    for (size_t i = 0; i < selector->match_expressions.len; i++)
        terms += selector->match_expressions.items[i].values.len;
    return terms;
}

static bool peer_may_select_client(struct client_match *m, const struct k8s_network_policy_peer *peer,
                                   bool is_same_namespace)
{
    if (peer->ip_block)
        return false;
    if (!peer->namespace_selector && !is_same_namespace)
        return false;
    if (peer->namespace_selector) {
        m->work += peer->namespace_selector->match_labels.len;
        if (!may_select_namespace(peer->namespace_selector, m->pod->namespace_))
            return false;
    }
    if (!peer->pod_selector)
        return true;

    m->work += count_selector_terms(peer->pod_selector);
    if (m->work > CLIENT_MATCH_WORK_MAX)
        return true;
    struct policy_selector *selector = policy_selector_new(peer->pod_selector);
    const bool matches = policy_selector_matches(selector, &m->pod->labels);

    policy_selector_free(selector);
    return matches;
}

static bool entry_may_admit_client(struct client_match *m, const struct policy_entry *entry, bool is_same_namespace)
{
    if (!entry->policy || !(entry->needed_peers & PEERS_PODS))
        return false;

    const struct policy_rule_list rules = policy_entry_rules(entry, RT_INGRESS);
    for (size_t i = 0; i < rules.len; i++) {
        const struct policy_peer_list peers = policy_rule_peers(&rules.items[i], RT_INGRESS);

        m->work += 1 + peers.len;
        if (m->work > CLIENT_MATCH_WORK_MAX)
            return true;
        for (size_t k = 0; k < peers.len; k++)
            if (peer_may_select_client(m, &peers.items[k], is_same_namespace))
                return true;
    }
    return false;
}

bool policy_plan_may_admit_client(const struct policy_plan *plan, const struct policy_pod *pod)
{
    struct client_match m = { .pod = pod };
    const struct policy_namespace *ns;

    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        const bool is_same_namespace = str_eq(ns->name, pod->namespace_);
        const struct policy_entry *entry;

        m.work += 1 + map_len(&ns->policies);
        if (m.work > CLIENT_MATCH_WORK_MAX)
            return true;
        map_each(entry, &ns->policies)
            if (entry_may_admit_client(&m, entry, is_same_namespace))
                return true;
    }
    return false;
}
