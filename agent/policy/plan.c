/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - the namespaces, with their policies and pods. Pure.
 *
 * No membership is stored. A change subtracts a pod from the table under the old state, and adds it under the new one.
 */
#include "plan.h"

#include "base/str.h"
#include "k8s/label_selector.h"
#include "plan_private.h"

/* ---- Namespaces ---- */

static struct policy_namespace *namespace_get(struct policy_plan *plan, const char *name)
{
    struct policy_namespace *ns = map_get(&plan->namespaces, name);

    if (!ns) {
        ns = NEW(struct policy_namespace);
        ns->name = xstrdup(name);
        list_init(&ns->groups);
        (void)map_put(&plan->namespaces, name, ns);
    }
    return ns;
}

static void policy_namespace_free(struct policy_namespace *ns)
{
    list_remove(&ns->dirty);
    list_remove(&ns->oversized);
    map_destroy(&ns->used_groups, policy_group_unref);
    map_destroy(&ns->policies, k8s_object_unref);
    map_destroy(&ns->pods, policy_pod_free);
    k8s_object_unref(ns->object);
    free(ns->name);
    free(ns);
}

static void namespace_free_if_unused(struct policy_plan *plan, struct policy_namespace *ns)
{
    if (!ns->object && !ns->has_rules && !map_len(&ns->policies) && !map_len(&ns->pods))
        policy_namespace_free(map_remove(&plan->namespaces, ns->name));
}

static void namespace_mark_dirty(struct policy_plan *plan, struct policy_namespace *ns)
{
    if (!list_linked(&ns->dirty))
        list_push_back(&plan->dirty, &ns->dirty);
}

void policy_plan_set_namespace(struct policy_plan *plan, const char *name, struct k8s_object *peer_namespace)
{
    struct policy_namespace *ns = namespace_get(plan, name);
    const struct policy_pod *pod;

    map_each(pod, &ns->pods)
        policy_groups_count(plan, ns, pod, -1);
    k8s_object_unref(TAKE(ns->object, peer_namespace ? k8s_object_ref(peer_namespace) : NULL));
    map_each(pod, &ns->pods)
        policy_groups_count(plan, ns, pod, 1);
    namespace_free_if_unused(plan, ns);
}

/* ---- Pods ---- */

static void set_needed_peers(struct policy_plan *plan, struct policy_pod *pod, unsigned peers)
{
    const unsigned old = TAKE(pod->needed_peers, peers);

    plan->needing_pods += (peers & PEERS_PODS) != 0;
    plan->needing_pods -= (old & PEERS_PODS) != 0;
    plan->needing_namespaces += (peers & PEERS_NAMESPACES) != 0;
    plan->needing_namespaces -= (old & PEERS_NAMESPACES) != 0;
}

/* Returns whether the policies that select the pod need missing peers. */
static bool match_policies(struct policy_plan *plan, const struct policy_namespace *ns, struct policy_pod *pod)
{
    const struct k8s_object *object;
    unsigned peers = 0;

    if (!pod->is_local)
        return false;
    memset(pod->is_selected, 0, sizeof(pod->is_selected));
    map_each(object, &ns->policies) {
        const struct k8s_network_policy *policy = k8s_object_get(object);

        if (!k8s_label_selector_matches(&policy->spec.pod_selector, pod->labels))
            continue;
        for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
            pod->is_selected[direction] |= policy_has_direction(policy, direction);
            peers |= policy_needed_peers(policy, direction);
        }
    }
    set_needed_peers(plan, pod, peers);
    return peers & plan->missing_peers;
}

static void update_isolation(struct policy_plan *plan, const struct policy_namespace *ns, struct policy_pod *pod,
                             const bool wanted[RT_DIRECTION_NR])
{
    for (enum rt_policy_direction direction = 0; pod->is_local && direction < RT_DIRECTION_NR; direction++) {
        const bool is_isolated = wanted[direction];

        if (TAKE(pod->is_isolated[direction], is_isolated) == is_isolated || !pod->link)
            continue;
        for (size_t i = 0; i < pod->addresses_len; i++) {
            const struct rt_policy_isolation isolation = { direction, ns->name, pod->link, pod->addresses[i] };

            rt_policy_table_isolate(plan->table, &isolation, is_isolated ? 1 : -1);
        }
    }
}

/* New rules may have to wait for a list of peers. A running pod that a new label selects is isolated at once. */
static void inherit_isolation(struct policy_plan *plan, const struct policy_namespace *ns, struct policy_pod *pod,
                              struct policy_pod *old)
{
    bool wanted[RT_DIRECTION_NR];

    (void)match_policies(plan, ns, old); /* The policies may have changed too. */
    for (enum rt_policy_direction d = 0; d < RT_DIRECTION_NR; d++)
        wanted[d] = old->is_isolated[d] || (ns->has_rules && pod->is_selected[d] && !old->is_selected[d]);
    update_isolation(plan, ns, pod, wanted);
}

void policy_plan_set_pod(struct policy_plan *plan, const char *namespace_, const char *key, struct policy_pod *pod)
{
    struct policy_namespace *ns = namespace_get(plan, namespace_);
    struct policy_pod *old = pod ? map_put(&ns->pods, key, pod) : map_remove(&ns->pods, key);

    if (pod) {
        ns->local_pods += pod->is_local;
        policy_groups_count(plan, ns, pod, 1);
        if (match_policies(plan, ns, pod) || (pod->is_local && map_len(&ns->policies) && !ns->has_rules))
            namespace_mark_dirty(plan, ns);
        if (!list_linked(&ns->dirty))
            update_isolation(plan, ns, pod, pod->is_selected);
        else if (old)
            inherit_isolation(plan, ns, pod, old);
    }
    if (old) {
        ns->local_pods -= old->is_local;
        policy_groups_count(plan, ns, old, -1);
        update_isolation(plan, ns, old, (const bool[RT_DIRECTION_NR]){ false });
        set_needed_peers(plan, old, 0);
        policy_pod_free(old);
    }
    namespace_free_if_unused(plan, ns);
}

/* ---- Policies ---- */

void policy_plan_set_policy(struct policy_plan *plan, const char *namespace_, const char *name,
                            struct k8s_object *policy)
{
    struct policy_namespace *ns = namespace_get(plan, namespace_);

    plan->policies -= map_len(&ns->policies);
    k8s_object_unref(policy ? map_put(&ns->policies, name, k8s_object_ref(policy)) : map_remove(&ns->policies, name));
    plan->policies += map_len(&ns->policies);
    namespace_mark_dirty(plan, ns);
}

/* The old groups are released last, so that those which are still used keep their members. */
static void namespace_update(struct policy_plan *plan, struct policy_namespace *ns)
{
    struct policy_pod *pod;
    bool awaits_peers = false;

    map_each(pod, &ns->pods)
        awaits_peers |= match_policies(plan, ns, pod);
    if (awaits_peers)
        return;
    struct map old_groups = TAKE(ns->used_groups, (struct map)MAP_INIT);

    list_remove(&ns->dirty);
    list_remove(&ns->oversized);
    ns->members = 0;
    ns->has_rules = map_len(&ns->policies) && (ns->local_pods || plan->policies <= LIMIT_POLICY_EAGER);
    if (!ns->has_rules)
        rt_policy_table_remove_rules(plan->table, ns->name);
    else if (!policy_compile(plan, ns) && !list_linked(&ns->oversized))
        list_push_back(&plan->oversized, &ns->oversized);
    map_destroy(&old_groups, policy_group_unref);
    map_each(pod, &ns->pods)
        update_isolation(plan, ns, pod, pod->is_selected);
    namespace_free_if_unused(plan, ns);
}

/* Groups grow and shrink with the pods, so the limit is applied again after each large change. */
static void check_member_limit(struct policy_plan *plan)
{
    struct policy_namespace *ns;

    if (llabs(plan->members - plan->checked_members) < LIMIT_POLICY_MEMBERS / 10)
        return;
    plan->checked_members = plan->members;
    map_each(ns, &plan->namespaces)
        if (list_linked(&ns->oversized) || policy_groups_members(&ns->used_groups) > LIMIT_POLICY_MEMBERS)
            namespace_mark_dirty(plan, ns);
}

void policy_plan_update(struct policy_plan *plan)
{
    struct policy_namespace *ns;

    check_member_limit(plan);
    list_each(ns, &plan->dirty, struct policy_namespace, dirty)
        namespace_update(plan, ns);
}

/* ---- The plan ---- */

void policy_plan_set_missing_peers(struct policy_plan *plan, unsigned peers)
{
    plan->missing_peers = peers;
}

bool policy_plan_uses(const struct policy_plan *plan, enum policy_peers peers)
{
    return (peers == PEERS_PODS ? plan->remote_groups : plan->labelled_groups) > 0;
}

bool policy_plan_needs(const struct policy_plan *plan, enum policy_peers peers)
{
    return (peers == PEERS_PODS ? plan->needing_pods : plan->needing_namespaces) > 0;
}

bool policy_plan_awaits_peers(const struct policy_plan *plan, const char *namespace_)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, namespace_);

    return ns && list_linked(&ns->dirty);
}

const char *policy_plan_oversized(const struct policy_plan *plan)
{
    const struct policy_namespace *ns = list_first(&plan->oversized, struct policy_namespace, oversized);

    return ns ? ns->name : NULL;
}

struct policy_plan *policy_plan_new(struct rt_policy_table *table)
{
    struct policy_plan *plan = NEW(struct policy_plan);

    plan->table = table;
    list_init(&plan->cluster_groups);
    list_init(&plan->dirty);
    list_init(&plan->oversized);
    return plan;
}

struct policy_plan *policy_plan_free(struct policy_plan *plan)
{
    if (!plan)
        return NULL;
    map_destroy(&plan->namespaces, policy_namespace_free);
    map_done(&plan->groups);
    free(plan);
    return NULL;
}
