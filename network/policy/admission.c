/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admission.c - applies the node's limits to the namespaces. Pure.
 *
 * Most costs are known from the policies alone, and budget.c admits whole namespaces by them. Groups are different:
 * namespaces share them, and they grow with the pods. Every namespace has the same allowance of groups and members,
 * which is halved while the node has too many. So only the largest namespaces lose any.
 */
#include "plan_private.h"

enum { RECOUNT_MEMBERS = 4096 }; /* a change of the node's members after which those of each namespace are counted */

static const struct shared_limit {
    enum policy_resource resource;
    size_t node, min_allowance, max_allowance;
} shared_limits[] = {
    { POLICY_SELECTORS, LIMIT_POLICY_NODE_GROUPS, 16, LIMIT_POLICY_GROUPS },
    { POLICY_MEMBERS, LIMIT_POLICY_NODE_MEMBERS, 1024, 100000 },
};

/* ---- Groups and members ---- */

static const struct map *namespace_groups(const struct policy_namespace *ns)
{
    return &ns->installations[ns->installed_class].groups;
}

static size_t group_usage(const struct policy_group *group, enum policy_resource resource)
{
    return resource == POLICY_MEMBERS ? group->members : 1;
}

static size_t namespace_usage(const struct policy_namespace *ns, enum policy_resource resource)
{
    const struct policy_group *group;
    size_t usage = 0;

    map_each(group, namespace_groups(ns))
        usage += group_usage(group, resource);
    return usage;
}

/* Drafts do not count, and neither do the groups of a namespace that is about to shrink to its allowance. */
static size_t node_usage(const struct policy_plan *plan, enum policy_resource resource)
{
    const size_t allowance = plan->allowance.of[resource];
    const struct policy_namespace *ns;
    struct policy_group *group;
    size_t usage = 0;

    map_each(group, &plan->groups)
        group->is_counted = false;
    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        if (ns->admission != POLICY_ADMITTED || namespace_usage(ns, resource) > allowance)
            continue;
        map_each(group, namespace_groups(ns)) {
            usage += group->is_counted ? 0 : group_usage(group, resource);
            group->is_counted = true;
        }
    }
    return usage;
}

static void lower_allowance(struct policy_plan *plan, const struct shared_limit *limit)
{
    size_t *allowance = &plan->allowance.of[limit->resource];
    struct policy_namespace *ns;

    while (*allowance / 2 >= limit->min_allowance && node_usage(plan, limit->resource) > limit->node)
        *allowance /= 2;
    list_each(ns, &plan->governed, struct policy_namespace, governed)
        if (namespace_usage(ns, limit->resource) > *allowance)
            policy_namespace_mark_dirty(plan, ns);
}

/* The node must have capacity for all who could use the higher allowance, or it would have to be lowered again. */
static void raise_allowance(struct policy_plan *plan, const struct shared_limit *limit)
{
    size_t *allowance = &plan->allowance.of[limit->resource];
    struct policy_namespace *ns;

    while (*allowance * 2 <= limit->max_allowance) {
        size_t demand = node_usage(plan, limit->resource);

        list_each(ns, &plan->governed, struct policy_namespace, governed)
            if (ns->truncated == limit->resource || ns->is_compiling ||
                namespace_usage(ns, limit->resource) > *allowance)
                demand += *allowance * 2;
        if (demand > limit->node)
            return;
        *allowance *= 2;
        list_each(ns, &plan->governed, struct policy_namespace, governed)
            if (ns->truncated == limit->resource)
                policy_namespace_mark_dirty(plan, ns);
    }
}

/* A namespace with too many members may fit now, which only a compilation can show. */
static void recount_members(struct policy_plan *plan)
{
    struct policy_namespace *ns;

    if (plan->members < plan->counted_members + RECOUNT_MEMBERS &&
        plan->counted_members < plan->members + RECOUNT_MEMBERS)
        return;
    plan->counted_members = plan->members;
    plan->needs_admission = true;
    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        if (list_linked(&ns->dirty) || ns->admission != POLICY_ADMITTED)
            continue;
        if (ns->truncated == POLICY_MEMBERS)
            policy_namespace_mark_dirty(plan, ns);
        else
            ns->members = namespace_usage(ns, POLICY_MEMBERS);
    }
}

/* ---- Namespaces ---- */

static struct policy_size namespace_size(const struct policy_namespace *ns)
{
    struct policy_size size = ns->snapshot.size;

    size.of[POLICY_MEMBERS] = ns->members;
    return size;
}

static bool namespace_is_small(const struct policy_namespace *ns)
{
    const struct policy_size size = namespace_size(ns);

    return policy_size_class(&size) == RT_POLICY_SMALL;
}

static void namespace_remove_rules(struct policy_plan *plan, struct policy_namespace *ns)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        policy_namespace_uninstall(plan, ns, c);
    map_destroy(&ns->draft, policy_group_unref);
    ns->draft = (struct map)MAP_INIT;
    ns->admission = POLICY_ABSENT;
    ns->is_compiling = false;
    ns->was_enforced = false;
    ns->truncated = POLICY_RESOURCE_NR;
    free(TAKE_PTR(ns->warning));
    list_remove(&ns->dirty);
    list_remove(&ns->moving);
    list_remove(&ns->oversized);
    list_remove(&ns->unreported);
}

static void namespace_end_governance(struct policy_plan *plan, struct policy_namespace *ns)
{
    namespace_remove_rules(plan, ns);
    policy_namespace_refresh(plan, ns);
    ns->members = 0;
    ns->is_suspended = false;
    list_remove(&ns->governed);
    policy_namespace_free_if_unused(plan, ns);
}

static void apply_claim(struct policy_plan *plan, const struct policy_claim *claim)
{
    struct policy_namespace *ns = claim->owner;

    if (claim->admission == POLICY_ABSENT) {
        namespace_remove_rules(plan, ns);
        return;
    }
    if (claim->admission != ns->admission || claim->class_ != ns->class_)
        policy_namespace_mark_dirty(plan, ns);
    ns->admission = claim->admission;
    ns->class_ = claim->class_;
    ns->node_excess = claim->excess;
}

/* Returns false if the namespace needs no share of the budget. The claim then has its result. */
static bool prepare_claim(struct policy_plan *plan, struct policy_namespace *ns, struct policy_claim *claim)
{
    *claim = (struct policy_claim){
        .owner = ns, .name = ns->name, .has_pods = ns->subjects > 0, .excess = POLICY_RESOURCE_NR
    };
    if (!claim->has_pods && ns->admission == POLICY_ABSENT && plan->policies > LIMIT_POLICY_EAGER) {
        if (ns->snapshot_revision != ns->revision)
            policy_snapshot_done(&ns->snapshot);
        return false;
    }
    policy_namespace_refresh(plan, ns);
    if (!claim->has_pods && ns->snapshot.fitting_len < ns->snapshot.len)
        return false;
    if (ns->is_suspended && !namespace_is_small(ns)) {
        claim->admission = claim->has_pods ? POLICY_CLOSED : POLICY_ABSENT;
        return false;
    }
    claim->size = namespace_size(ns);
    return true;
}

void policy_plan_admit(struct policy_plan *plan)
{
    struct policy_namespace *ns;
    size_t len = 0;

    recount_members(plan);
    if (!plan->needs_admission)
        return;
    AUTO(free) struct policy_claim *claims = xcalloc(list_len(&plan->governed) + 1, sizeof(*claims));

    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        if (!map_len(&ns->policies))
            namespace_end_governance(plan, ns);
        else if (prepare_claim(plan, ns, &claims[len]))
            len++;
        else
            apply_claim(plan, &claims[len]);
    }
    policy_admit(claims, len);
    for (size_t i = 0; i < len; i++)
        apply_claim(plan, &claims[i]);
    for (size_t i = 0; i < ARRAY_LEN(shared_limits); i++) {
        lower_allowance(plan, &shared_limits[i]);
        raise_allowance(plan, &shared_limits[i]);
    }
    plan->needs_admission = false;
}

/* ---- Failures of nft ---- */

bool policy_plan_suspend_largest(struct policy_plan *plan)
{
    struct policy_namespace *largest = NULL;
    struct policy_namespace *ns;
    uint64_t largest_cost = 0;

    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        const struct policy_size size = namespace_size(ns);
        const uint64_t cost = policy_size_nft_time(&size);

        if (ns->admission != POLICY_ADMITTED || ns->is_suspended || namespace_is_small(ns) || cost <= largest_cost)
            continue;
        largest = ns;
        largest_cost = cost;
    }
    if (!largest)
        return false;
    largest->is_suspended = true;
    plan->needs_admission = true;
    return true;
}

void policy_plan_resume_all(struct policy_plan *plan)
{
    struct policy_namespace *ns;

    list_each(ns, &plan->governed, struct policy_namespace, governed)
        ns->is_suspended = false;
    plan->needs_admission = true;
}
