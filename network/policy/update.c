/* SPDX-License-Identifier: Apache-2.0 */
/*
 * update.c - chooses the dirty namespaces that an update compiles, and reports those that do not fit. Pure.
 *
 * A namespace keeps its earlier rules until its turn. A partition takes new rules only between its commits, so edits
 * that come faster are combined. Each commit has the cheapest namespaces, and the one that has waited longest.
 */
#include <stdlib.h>

#include "base/str.h"
#include "plan_private.h"

/* ---- Warnings ---- */

static char *namespace_warning(const struct policy_plan *plan, const struct policy_namespace *ns)
{
    const struct policy_snapshot *s = &ns->snapshot;

    if (ns->admission == POLICY_CLOSED && ns->node_excess == POLICY_RESOURCE_NR)
        return xstrdup("nft has failed to install the node's rules, and this namespace's are among the largest. Its "
                       "policies isolate their pods, but allow nothing until a retry succeeds.");
    if (ns->admission == POLICY_CLOSED)
        return xasprintf("The policies of all namespaces need more than %zu %s, and this namespace's are among the "
                         "largest. They isolate their pods, but allow nothing.",
                         policy_node_limit.of[ns->node_excess], policy_resource_names[ns->node_excess]);
    if (s->matched_len < s->len && !s->entries[s->len - 1]->decoded)
        return xstrdup("This policy is too large to read. It isolates all pods of its namespace, and allows nothing.");
    if (s->matched_len < s->len)
        return xasprintf("The podSelectors of this namespace's policies have too many keys or values. The largest "
                         "policies (%zu of %zu) isolate all its pods, and allow nothing.",
                         s->len - s->matched_len, s->len);
    if (s->fitting_len < s->len)
        return xasprintf("This namespace's policies need more than %zu %s. The largest (%zu of %zu) isolate their "
                         "pods, but allow nothing.",
                         policy_class_limits[RT_POLICY_LARGE].of[s->excess], policy_resource_names[s->excess],
                         s->len - s->fitting_len, s->len);
    if (ns->truncated != POLICY_RESOURCE_NR)
        return xasprintf("This namespace's policies need more than %zu %s. Some selectors of the largest match no pod.",
                         plan->allowance.of[ns->truncated], policy_resource_names[ns->truncated]);
    return NULL;
}

static void update_warning(struct policy_plan *plan, struct policy_namespace *ns)
{
    free(ns->warning);
    ns->warning = namespace_warning(plan, ns);
    if (!ns->warning) {
        list_remove(&ns->oversized);
        list_remove(&ns->unreported);
        return;
    }
    if (!list_linked(&ns->oversized))
        list_push_back(&plan->oversized, &ns->oversized);
    if (!list_linked(&ns->unreported))
        list_push_back(&plan->unreported, &ns->unreported);
}

const char *policy_plan_oversized(const struct policy_plan *plan)
{
    const struct policy_namespace *ns;

    list_each(ns, &plan->oversized, struct policy_namespace, oversized)
        if (ns->subjects)
            return ns->name;
    return NULL;
}

bool policy_plan_next_warning(struct policy_plan *plan, struct policy_warning *ret)
{
    struct policy_namespace *ns;

    list_each(ns, &plan->unreported, struct policy_namespace, unreported) {
        list_remove(&ns->unreported);
        if (!ns->subjects || !ns->snapshot.len)
            continue;
        *ret = (struct policy_warning){ ns->name, ns->snapshot.entries[ns->snapshot.len - 1]->object, ns->warning };
        return true;
    }
    return false;
}

/* ---- Moves between partitions ---- */

static void finish_moves(struct policy_plan *plan, enum policy_update_mode mode)
{
    struct policy_namespace *ns;

    list_each(ns, &plan->moving, struct policy_namespace, moving) {
        const struct rt_policy_partition *partition = rt_policy_table_partition(plan->table, ns->installed_class);

        if (mode != POLICY_UPDATE_WHOLE && !rt_policy_partition_is_installed(partition, ns->installed_generation))
            continue;
        for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
            if (c != ns->installed_class)
                policy_namespace_uninstall(plan, ns, c);
        list_remove(&ns->moving);
    }
}

/* ---- Compilation ---- */

/* Returns whether the kernel has got any of its rules. */
static bool namespace_is_enforced(const struct policy_plan *plan, const struct policy_namespace *ns)
{
    const struct rt_policy_partition *partition = rt_policy_table_partition(plan->table, ns->installed_class);

    if (ns->was_enforced)
        return true;
    return policy_namespace_has_rules(ns) && rt_policy_partition_is_installed(partition, ns->installed_generation);
}

static void namespace_activate(struct policy_plan *plan, struct policy_namespace *ns)
{
    if (ns->installed_class != ns->class_ && policy_namespace_has_rules(ns) && !list_linked(&ns->moving))
        list_push_back(&plan->moving, &ns->moving);
    ns->installed_class = ns->class_;
    ns->installed_revision = ns->snapshot_revision;
    policy_namespace_isolate(plan, ns);
    ns->installed_generation = rt_policy_partition_generation(rt_policy_table_partition(plan->table, ns->class_));
    update_warning(plan, ns);
}

/* A namespace that stays dirty goes to the end of the list. */
static void namespace_compile(struct policy_plan *plan, struct policy_namespace *ns)
{
    enum policy_compile_result result = POLICY_UNFINISHED;

    ns->was_enforced = namespace_is_enforced(plan, ns);
    if (policy_namespace_match_remote(plan, ns))
        result = policy_compile(plan, ns);
    ns->is_compiling = result != POLICY_COMPILED;
    if (result == POLICY_COMPILED) {
        namespace_activate(plan, ns);
        ns->dirty_checkpoint = ns->snapshot_checkpoint;
    }
    list_remove(&ns->dirty);
    if (ns->is_compiling || ns->snapshot_revision != ns->revision)
        list_push_back(&plan->dirty, &ns->dirty);
    if (result != POLICY_UNFINISHED)
        plan->needs_admission = true;
}

static bool namespace_is_ready(const struct policy_plan *plan, const struct policy_namespace *ns)
{
    return ns->admission != POLICY_ABSENT && !policy_namespace_awaits_peers(plan, ns);
}

struct candidate {
    struct policy_namespace *ns;
    struct policy_size size;
    uint64_t cost;
    size_t position; /* among the dirty namespaces */
};

static int candidate_compare(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;

    if (a->cost != b->cost)
        return a->cost < b->cost ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

/* Returns their number. */
static size_t find_candidates(const struct policy_plan *plan, enum rt_policy_class class_, struct candidate *ret)
{
    struct policy_namespace *ns;
    size_t len = 0;

    list_each(ns, &plan->dirty, struct policy_namespace, dirty) {
        if (ns->class_ != class_ || !namespace_is_ready(plan, ns))
            continue;
        ret[len] = (struct candidate){ .ns = ns, .position = len };
        if (ns->admission == POLICY_ADMITTED) {
            ret[len].size = ns->snapshot.size;
            ret[len].size.of[POLICY_MEMBERS] = ns->members;
        }
        ret[len].cost = policy_size_cost(&ret[len].size);
        len++;
    }
    qsort(ret, len, sizeof(*ret), candidate_compare);
    return len;
}

/* The oldest gets its own amount of work, so that cheaper ones cannot starve it. */
static void compile_class(struct policy_plan *plan, enum rt_policy_class class_, enum policy_update_mode mode)
{
    AUTO(free) struct candidate *candidates = xcalloc(list_len(&plan->dirty) + 1, sizeof(*candidates));
    const size_t len = find_candidates(plan, class_, candidates);
    const struct policy_size *limit = &policy_class_limits[class_ == RT_POLICY_SMALL ? class_ : RT_POLICY_MEDIUM];
    struct policy_size sum = { .of = { 0 } };
    struct policy_namespace *oldest = NULL;

    plan->work = 0;
    for (const struct candidate *c = candidates; c < candidates + len; c++) {
        const bool fits = mode == POLICY_UPDATE_WHOLE || policy_size_fits(&sum, &c->size, limit);

        if (c->position == 0) {
            oldest = c->ns;
        } else if (fits && plan->work <= POLICY_WORK_PER_UPDATE) {
            policy_size_add(&sum, &c->size);
            namespace_compile(plan, c->ns);
        }
    }
    plan->work = 0;
    if (oldest)
        namespace_compile(plan, oldest);
}

static bool class_is_open(const struct policy_plan *plan, enum rt_policy_class class_, enum policy_update_mode mode)
{
    if (mode == POLICY_UPDATE_WHOLE)
        return true;
    if (mode == POLICY_UPDATE_SMALL && class_ != RT_POLICY_SMALL)
        return false;
    return !rt_policy_partition_is_busy(rt_policy_table_partition(plan->table, class_));
}

bool policy_plan_update(struct policy_plan *plan, enum policy_update_mode mode)
{
    const struct policy_namespace *ns;
    bool is_open[RT_POLICY_CLASS_NR];

    /* The rules that the admission removes must not delay others by a commit. */
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        is_open[c] = class_is_open(plan, c, mode);
    policy_plan_admit(plan);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        if (!list_empty(&plan->dirty) && is_open[c])
            compile_class(plan, c, mode);
    finish_moves(plan, mode);
    policy_plan_admit(plan);
    list_each(ns, &plan->dirty, struct policy_namespace, dirty)
        if (class_is_open(plan, ns->class_, mode) && namespace_is_ready(plan, ns))
            return true;
    return false;
}

bool policy_plan_is_incomplete(const struct policy_plan *plan)
{
    const struct policy_namespace *ns;

    list_each(ns, &plan->dirty, struct policy_namespace, dirty) {
        const bool is_current = policy_namespace_has_rules(ns) && ns->installed_revision >= ns->listed_revision;

        if (ns->subjects && !is_current && namespace_is_ready(plan, ns))
            return true;
    }
    return false;
}

/* ---- Checkpoints ---- */

uint64_t policy_plan_checkpoint(struct policy_plan *plan)
{
    return plan->checkpoint++;
}

bool policy_plan_has_reached(const struct policy_plan *plan, uint64_t checkpoint, const struct policy_pod *pod,
                             unsigned *ret_classes)
{
    const struct policy_namespace *ns;
    unsigned classes = pod->classes | pod->changed_classes;

    list_each(ns, &plan->governed, struct policy_namespace, governed) {
        if (!ns->subjects || (ns->class_ == RT_POLICY_LARGE && namespace_is_enforced(plan, ns)))
            continue;
        if (list_linked(&ns->dirty) && ns->dirty_checkpoint <= checkpoint)
            return false;
        classes |= 1U << ns->installed_class;
    }
    *ret_classes = classes;
    return true;
}
