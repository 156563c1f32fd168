/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - the namespaces, with their policies and pods. Pure.
 *
 * No membership is stored. A change subtracts a pod from the table under the old state, and adds it under the new one.
 */
#include "plan.h"

#include "base/arena.h"
#include "base/str.h"
#include "plan_private.h"

static const bool no_direction[RT_DIRECTION_NR];

/* ---- Namespaces ---- */

static struct policy_namespace *namespace_get(struct policy_plan *plan, const char *name)
{
    struct policy_namespace *ns = map_get(&plan->namespaces, name);

    if (!ns) {
        ns = NEW(struct policy_namespace);
        ns->name = xstrdup(name);
        ns->node_excess = POLICY_RESOURCE_NR;
        ns->truncated = POLICY_RESOURCE_NR;
        list_init(&ns->groups);
        (void)map_put(&plan->namespaces, name, ns);
    }
    return ns;
}

void policy_installation_done(struct policy_installation *installation)
{
    map_destroy(&installation->groups, policy_group_unref);
    arena_unref(installation->arena);
    *installation = (struct policy_installation){ .has_rules = false };
}

static void policy_namespace_free(struct policy_namespace *ns)
{
    list_remove(&ns->governed);
    list_remove(&ns->dirty);
    list_remove(&ns->moving);
    list_remove(&ns->oversized);
    list_remove(&ns->unreported);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        policy_installation_done(&ns->installations[c]);
    map_destroy(&ns->draft, policy_group_unref);
    policy_snapshot_done(&ns->snapshot);
    map_destroy(&ns->policies, policy_entry_unref);
    map_destroy(&ns->pods, policy_pod_free);
    k8s_object_unref(ns->object);
    free(ns->warning);
    free(ns->name);
    free(ns);
}

void policy_namespace_free_if_unused(struct policy_plan *plan, struct policy_namespace *ns)
{
    if (!ns->object && !list_linked(&ns->governed) && !map_len(&ns->pods))
        policy_namespace_free(map_remove(&plan->namespaces, ns->name));
}

bool policy_namespace_has_rules(const struct policy_namespace *ns)
{
    return ns->installations[ns->installed_class].has_rules;
}

void policy_namespace_mark_dirty(struct policy_plan *plan, struct policy_namespace *ns)
{
    if (list_linked(&ns->dirty))
        return;
    ns->dirty_checkpoint = plan->checkpoint;
    list_push_back(&plan->dirty, &ns->dirty);
}

void policy_plan_set_namespace(struct policy_plan *plan, const char *name, struct k8s_object *peer_namespace)
{
    struct policy_namespace *ns = namespace_get(plan, name);

    policy_groups_relabel(plan, ns, peer_namespace);
    k8s_object_unref(TAKE(ns->object, peer_namespace ? k8s_object_ref(peer_namespace) : NULL));
    policy_namespace_free_if_unused(plan, ns);
}

/* ---- Isolation ---- */

static bool is_subject(const struct policy_plan *plan, const struct policy_pod *pod)
{
    return pod->is_local || plan->covers_cluster;
}

static void set_needed_peers(struct policy_plan *plan, struct policy_pod *pod, unsigned peers)
{
    const unsigned old = pod->needed_peers;

    pod->needed_peers = peers;
    if (peers & PEERS_PODS)
        plan->needing_pods++;
    if (old & PEERS_PODS)
        plan->needing_pods--;
    if (peers & PEERS_NAMESPACES)
        plan->needing_namespaces++;
    if (old & PEERS_NAMESPACES)
        plan->needing_namespaces--;
}

static void match_policies(struct policy_plan *plan, const struct policy_namespace *ns, struct policy_pod *pod)
{
    set_needed_peers(plan, pod, policy_snapshot_match(&ns->snapshot, pod, pod->is_selected));
    pod->matched_revision = ns->snapshot_revision;
}

void policy_namespace_refresh(struct policy_plan *plan, struct policy_namespace *ns)
{
    struct policy_pod *pod;

    if (ns->snapshot_revision == ns->revision || ns->is_compiling)
        return;
    policy_snapshot_done(&ns->snapshot);
    ns->snapshot = policy_snapshot_take(&ns->policies);
    ns->snapshot_revision = ns->revision;
    ns->snapshot_checkpoint = plan->checkpoint;
    plan->needs_admission = true;
    map_each(pod, &ns->pods)
        if (pod->is_local)
            match_policies(plan, ns, pod);
}

bool policy_namespace_match_remote(struct policy_plan *plan, struct policy_namespace *ns)
{
    struct policy_pod *pod;

    if (!plan->covers_cluster)
        return true;
    map_each(pod, &ns->pods) {
        if (pod->matched_revision == ns->snapshot_revision)
            continue;
        if (plan->work > POLICY_WORK_PER_UPDATE)
            return false;
        match_policies(plan, ns, pod);
        plan->work += ns->snapshot.subject_keys;
    }
    return true;
}

bool policy_namespace_awaits_peers(const struct policy_plan *plan, const struct policy_namespace *ns)
{
    const struct policy_pod *pod;

    if (!plan->missing_peers || ns->admission == POLICY_CLOSED)
        return false;
    if (plan->covers_cluster)
        return true;
    if (!ns->subjects)
        return false;
    map_each(pod, &ns->pods)
        if (pod->needed_peers & plan->missing_peers)
            return true;
    return false;
}

static void count_isolation(struct policy_plan *plan, const struct policy_pod *pod, enum rt_policy_class class_,
                            enum rt_policy_direction direction, int delta)
{
    struct rt_policy_partition *partition = rt_policy_table_partition(plan->table, class_);

    if (pod->is_local && !pod->link)
        return;
    for (size_t i = 0; i < pod->addresses_len; i++) {
        const struct rt_policy_isolation isolation = { direction, pod->ns->name, pod->link, pod->addresses[i] };

        if (pod->claims[i].is_displaced)
            continue;
        rt_policy_partition_isolate(partition, &isolation, delta);
        if (!pod->is_local && direction == RT_INGRESS)
            policy_host_ports_count(&plan->host_ports[class_], partition, pod, &pod->addresses[i], delta);
        plan->changed_classes |= 1U << class_;
    }
}

static void set_isolation(struct policy_plan *plan, struct policy_pod *pod, enum rt_policy_class class_,
                          const bool wanted[RT_DIRECTION_NR])
{
    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        if (pod->is_isolated[class_][direction] == wanted[direction])
            continue;
        pod->is_isolated[class_][direction] = wanted[direction];
        pod->classes |= 1U << class_;
        count_isolation(plan, pod, class_, direction, wanted[direction] ? 1 : -1);
    }
}

static void isolate_if_selected(struct policy_plan *plan, const struct policy_namespace *ns, struct policy_pod *pod)
{
    set_isolation(plan, pod, ns->installed_class, pod->is_selected);
    pod->planned_revision = ns->snapshot_revision;
}

void policy_namespace_isolate(struct policy_plan *plan, struct policy_namespace *ns)
{
    struct policy_pod *pod;

    map_each(pod, &ns->pods)
        if (is_subject(plan, pod))
            isolate_if_selected(plan, ns, pod);
}

void policy_namespace_uninstall(struct policy_plan *plan, struct policy_namespace *ns, enum rt_policy_class class_)
{
    struct policy_installation *installation = &ns->installations[class_];
    struct policy_pod *pod;

    if (!installation->has_rules)
        return;
    map_each(pod, &ns->pods)
        set_isolation(plan, pod, class_, no_direction);
    rt_policy_partition_remove_rules(rt_policy_table_partition(plan->table, class_), ns->name);
    policy_installation_done(installation);
}

/* New rules may have to wait. A running pod that a new label selects is isolated at once. */
static void inherit_isolation(struct policy_plan *plan, struct policy_pod *pod, const struct policy_pod *old,
                              enum rt_policy_class class_)
{
    bool wanted[RT_DIRECTION_NR];

    for (enum rt_policy_direction d = 0; d < RT_DIRECTION_NR; d++)
        wanted[d] = old->is_isolated[class_][d] || (pod->is_selected[d] && !old->is_selected[d]);
    set_isolation(plan, pod, class_, wanted);
}

/* ---- Addresses that several pods report ---- */

static void count_pod(struct policy_plan *plan, const struct policy_pod *pod, int delta)
{
    policy_groups_count(plan, pod->ns, pod, delta);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        for (enum rt_policy_direction d = 0; d < RT_DIRECTION_NR; d++)
            if (pod->is_isolated[c][d])
                count_isolation(plan, pod, c, d, delta);
}

/* Leaves each of the pod's addresses in the table only for its owner. */
static void settle_addresses(struct policy_plan *plan, const struct policy_pod *pod)
{
    for (size_t i = 0; plan->covers_cluster && i < pod->addresses_len; i++) {
        struct policy_address_claim *first = policy_owners_find(&plan->owners, &pod->addresses[i]);

        for (struct policy_address_claim *claim = first; claim; claim = claim->next) {
            if (claim->is_displaced == (claim != first))
                continue;
            count_pod(plan, claim->pod, -1);
            claim->is_displaced = claim != first;
            count_pod(plan, claim->pod, 1);
        }
    }
}

/* ---- Pods ---- */

/* old is the pod's earlier version, or NULL. A new pod of another node waits for nothing, so it gets the earlier rules
 * until its namespace is compiled. */
static void add_subject(struct policy_plan *plan, struct policy_namespace *ns, struct policy_pod *pod,
                        struct policy_pod *old)
{
    ns->subjects++;
    match_policies(plan, ns, pod);
    if (old && is_subject(plan, old) && old->matched_revision != pod->matched_revision)
        match_policies(plan, ns, old);
    if (!list_linked(&ns->governed))
        return;
    if (ns->subjects == 1)
        plan->needs_admission = true;
    if (!policy_namespace_has_rules(ns) || (pod->needed_peers & plan->missing_peers))
        policy_namespace_mark_dirty(plan, ns);
    if (!old && pod->is_local && ns->warning && !list_linked(&ns->unreported))
        list_push_back(&plan->unreported, &ns->unreported);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        if (c == ns->installed_class && !list_linked(&ns->dirty))
            isolate_if_selected(plan, ns, pod);
        else if (old && ns->installations[c].has_rules)
            inherit_isolation(plan, pod, old, c);
        else if (!pod->is_local && ns->installations[c].has_rules)
            set_isolation(plan, pod, c, pod->is_selected);
    }
}

static void remove_subject(struct policy_plan *plan, struct policy_namespace *ns, struct policy_pod *pod)
{
    ns->subjects--;
    if (!ns->subjects && list_linked(&ns->governed))
        plan->needs_admission = true;
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        set_isolation(plan, pod, c, no_direction);
    set_needed_peers(plan, pod, 0);
}

static void plan_add_pod(struct policy_plan *plan, struct policy_namespace *ns, struct policy_pod *pod,
                         struct policy_pod *old)
{
    plan->changed_classes = old ? old->changed_classes : 0;
    pod->ns = ns;
    if (plan->covers_cluster)
        policy_owners_add(&plan->owners, pod);
    policy_groups_count(plan, ns, pod, 1);
    if (is_subject(plan, pod))
        add_subject(plan, ns, pod, old);
    settle_addresses(plan, pod);
}

static void remove_pod(struct policy_plan *plan, struct policy_namespace *ns, struct policy_pod *pod)
{
    policy_groups_count(plan, ns, pod, -1);
    if (is_subject(plan, pod))
        remove_subject(plan, ns, pod);
    settle_addresses(plan, pod);
    policy_pod_free(pod);
}

void policy_plan_set_pod(struct policy_plan *plan, const char *namespace_, const char *key, struct policy_pod *pod)
{
    struct policy_namespace *ns = namespace_get(plan, namespace_);

    if (pod && is_subject(plan, pod))
        policy_namespace_refresh(plan, ns);
    struct policy_pod *old = pod ? map_put(&ns->pods, key, pod) : map_remove(&ns->pods, key);

    if (old && plan->covers_cluster)
        policy_owners_remove(&plan->owners, old);
    if (pod)
        plan_add_pod(plan, ns, pod, old);
    if (old)
        remove_pod(plan, ns, old);
    if (pod)
        pod->changed_classes = plan->changed_classes;
    policy_namespace_free_if_unused(plan, ns);
}

enum policy_pod_state policy_plan_pod_state(const struct policy_plan *plan, const char *namespace_,
                                            const struct policy_pod *pod, uint64_t revision)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, namespace_);

    if (ns->snapshot_revision < revision)
        return POLICY_POD_WAITING;
    if (!pod->is_selected[RT_INGRESS] && !pod->is_selected[RT_EGRESS])
        return POLICY_POD_UNSELECTED;
    if (!pod->planned_revision || pod->planned_revision < revision)
        return POLICY_POD_WAITING;
    /* The older rules of a smaller class would take precedence. */
    for (enum rt_policy_class c = 0; c < ns->installed_class; c++)
        if (pod->is_isolated[c][RT_INGRESS] || pod->is_isolated[c][RT_EGRESS])
            return POLICY_POD_WAITING;
    return POLICY_POD_PLANNED;
}

/* ---- Policies ---- */

void policy_plan_set_policy(struct policy_plan *plan, const char *namespace_, const char *name,
                            struct k8s_object *stored_policy)
{
    struct policy_namespace *ns = namespace_get(plan, namespace_);

    plan->policies -= map_len(&ns->policies);
    if (stored_policy)
        policy_entry_unref(map_put(&ns->policies, name, policy_entry_new(namespace_, name, stored_policy)));
    else
        policy_entry_unref(map_remove(&ns->policies, name));
    plan->policies += map_len(&ns->policies);
    ns->revision++;
    if (!list_linked(&ns->governed))
        list_push_back(&plan->governed, &ns->governed);
    policy_namespace_mark_dirty(plan, ns);
    plan->needs_admission = true;
}

const char *policy_plan_unknown_field(const struct policy_plan *plan, const char *namespace_, const char *name)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, namespace_);
    const struct policy_entry *entry = map_get(&ns->policies, name);

    if (!entry->decoded)
        return NULL;
    const struct json_paths *unknown = k8s_object_unknown(entry->decoded);

    return unknown->len ? unknown->items[0] : NULL;
}

void policy_plan_mark_listed(struct policy_plan *plan)
{
    struct policy_namespace *ns;

    list_each(ns, &plan->governed, struct policy_namespace, governed)
        ns->listed_revision = ns->revision;
}

uint64_t policy_plan_revision(const struct policy_plan *plan, const char *namespace_)
{
    const struct policy_namespace *ns = map_get(&plan->namespaces, namespace_);

    return ns ? ns->revision : 0;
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
    if (plan->covers_cluster)
        return plan->policies > 0;
    return (peers == PEERS_PODS ? plan->needing_pods : plan->needing_namespaces) > 0;
}

struct policy_plan *policy_plan_new(struct rt_policy_table *table)
{
    struct policy_plan *plan = NEW(struct policy_plan);

    plan->table = table;
    plan->allowance.of[POLICY_SELECTORS] = LIMIT_POLICY_GROUPS;
    plan->allowance.of[POLICY_MEMBERS] = policy_class_limits[RT_POLICY_LARGE].of[POLICY_MEMBERS];
    list_init(&plan->cluster_groups);
    list_init(&plan->governed);
    list_init(&plan->dirty);
    list_init(&plan->moving);
    list_init(&plan->oversized);
    list_init(&plan->unreported);
    return plan;
}

void policy_plan_cover_cluster(struct policy_plan *plan)
{
    plan->covers_cluster = true;
    rt_policy_table_enable_translation(plan->table);
}

struct policy_plan *policy_plan_free(struct policy_plan *plan)
{
    if (!plan)
        return NULL;
    map_destroy(&plan->namespaces, policy_namespace_free);
    map_done(&plan->groups);
    policy_owners_done(&plan->owners);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        policy_host_ports_done(&plan->host_ports[c]);
    free(plan);
    return NULL;
}
