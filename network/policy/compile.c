/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compile.c - translates the policies of one namespace into rules. Pure.
 *
 * A peer or a port that this version does not understand matches nothing, so it never allows too much.
 *
 * Filling the new groups can take several updates. Each walks the same snapshot from its start, and finds the groups of
 * the earlier ones in the namespace's draft. Only the last writes rules.
 */
#include "base/arena.h"
#include "base/str.h"
#include "plan_private.h"

struct policy_compiler {
    struct policy_plan *plan;
    struct policy_namespace *ns;
    struct arena *arena; /* The limits of a namespace bound its size. */
    struct rt_policy_rule *rules;
    size_t len, cap;
    size_t members; /* of the draft */
    enum policy_compile_result result;
};

static void draft_add_group(struct policy_compiler *c, struct policy_group *group)
{
    const size_t allowance = c->plan->allowance.of[POLICY_MEMBERS];
    struct policy_namespace *ns = c->ns;

    c->members += group->members;
    ns->members = c->members < allowance ? c->members : allowance;
    if (ns->members > policy_class_limits[ns->class_].of[POLICY_MEMBERS])
        c->result = POLICY_OUTGROWN;
    else if (c->members > allowance)
        ns->truncated = POLICY_MEMBERS;
    else
        (void)map_put(&ns->draft, group->key, policy_group_ref(group));
}

/* Returns NULL if the selection gets no set. It then matches nothing. */
static struct rt_policy_set *compile_selection(struct policy_compiler *c, struct policy_selection selection)
{
    struct policy_namespace *ns = c->ns;

    if (c->result != POLICY_COMPILED)
        return NULL;
    selection.class_ = ns->class_;
    AUTO(free) char *key = policy_selection_key(&selection);
    struct policy_group *group = map_get(&ns->draft, key);

    if (group)
        return group->set;
    if (ns->truncated == POLICY_RESOURCE_NR && map_len(&ns->draft) >= c->plan->allowance.of[POLICY_SELECTORS])
        ns->truncated = POLICY_SELECTORS;
    if (ns->truncated != POLICY_RESOURCE_NR)
        return NULL;
    if (!map_get(&c->plan->groups, key) && c->plan->work > POLICY_WORK_PER_UPDATE) {
        c->result = POLICY_UNFINISHED;
        return NULL;
    }
    group = policy_group_get(c->plan, key, &selection);
    draft_add_group(c, group);
    struct rt_policy_set *set = map_get(&ns->draft, key) ? group->set : NULL;

    policy_group_unref(group);
    return set;
}

static void compile_block(struct policy_compiler *c, const struct k8s_ip_block *block, struct rt_policy_rule *rule)
{
    struct cidr cidr, *except = arena_alloc(c->arena, (block->except.len + 1) * sizeof(*except));

    if (cidr_parse_network(block->cidr, &cidr) < 0)
        return;
    for (size_t i = 0; i < block->except.len; i++)
        if (cidr_parse_network(block->except.items[i], &except[i]) < 0)
            return;
    rule->blocks[rule->blocks_len++] = (struct rt_policy_block){ cidr, except, block->except.len };
}

static void compile_peer(struct policy_compiler *c, const struct k8s_network_policy_peer *peer,
                         struct rt_policy_rule *rule)
{
    const struct policy_selection pods = { .scope = peer->namespace_selector ? NULL : c->ns,
                                           .namespaces = peer->namespace_selector,
                                           .pods = peer->pod_selector };

    if (peer->ip_block) {
        compile_block(c, peer->ip_block, rule);
        return;
    }
    struct rt_policy_set *set = pods.namespaces || pods.pods ? compile_selection(c, pods) : NULL;

    if (set)
        rule->peers[rule->peers_len++] = set;
}

/* A name is resolved on the server: for ingress that is a subject, and for egress any pod of the cluster. */
static void compile_port(struct policy_compiler *c, const struct k8s_network_policy_port *spec,
                         struct rt_policy_rule *rule)
{
    const char *protocol = str_or(spec->protocol, "TCP");
    struct rt_policy_port port = { .protocol = RT_TCP, .last = UINT16_MAX };

    if (str_eq(protocol, "UDP"))
        port.protocol = RT_UDP;
    else if (str_eq(protocol, "SCTP"))
        port.protocol = RT_SCTP;
    else if (!str_eq(protocol, "TCP"))
        return;
    if (spec->port.is_int) {
        const int32_t first = spec->port.i, last = spec->end_port.has ? spec->end_port.value : first;

        if (first < 1 || last < first || last > UINT16_MAX)
            return;
        port.first = (uint16_t)first;
        port.last = (uint16_t)last;
    } else if (spec->port.has) {
        const bool is_subject = rule->direction == RT_INGRESS;
        const struct policy_selection servers = { .scope = is_subject ? c->ns : NULL,
                                                  .local_only = is_subject && !c->plan->covers_cluster,
                                                  .port_name = spec->port.s,
                                                  .protocol = protocol };

        port.named = compile_selection(c, servers);
        if (!port.named)
            return;
    }
    rule->ports[rule->ports_len++] = port;
}

/* rule has the policy, the direction, the index and the subjects. */
static void compile_rule(struct policy_compiler *c, const struct k8s_network_policy_rule *spec,
                         struct rt_policy_rule rule)
{
    const struct policy_peer_list peers = policy_rule_peers(spec, rule.direction);

    rule.any_peer = !peers.len;
    rule.any_port = !spec->ports.len;
    rule.peers = (struct rt_policy_set **)arena_alloc(c->arena, (peers.len + 1) * sizeof(struct rt_policy_set *));
    rule.blocks = arena_alloc(c->arena, (peers.len + 1) * sizeof(struct rt_policy_block));
    rule.ports = arena_alloc(c->arena, (spec->ports.len + 1) * sizeof(struct rt_policy_port));
    for (size_t i = 0; i < peers.len; i++)
        compile_peer(c, &peers.items[i], &rule);
    for (size_t i = 0; i < spec->ports.len; i++)
        compile_port(c, &spec->ports.items[i], &rule);
    c->rules = xgrow(c->rules, &c->cap, c->len + 1, sizeof(rule));
    c->rules[c->len++] = rule;
}

static void compile_policy(struct policy_compiler *c, const struct policy_entry *entry)
{
    const struct policy_selection subjects = { .scope = c->ns,
                                               .pods = &entry->policy->spec.pod_selector,
                                               .local_only = !c->plan->covers_cluster };
    struct rt_policy_rule rule = { .policy = arena_strdup(c->arena, entry->name) };

    if (!entry->size.of[POLICY_RULES])
        return;
    rule.subjects = compile_selection(c, subjects);
    if (!rule.subjects)
        return;
    for (rule.direction = 0; rule.direction < RT_DIRECTION_NR; rule.direction++) {
        const struct policy_rule_list rules = policy_entry_rules(entry, rule.direction);

        for (rule.index = 0; rule.index < rules.len && c->result == POLICY_COMPILED; rule.index++)
            compile_rule(c, &rules.items[rule.index], rule);
    }
}

/* Earlier groups are released last, so that those which are still used keep their members. */
enum policy_compile_result policy_compile(struct policy_plan *plan, struct policy_namespace *ns)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct policy_compiler c = { .plan = plan, .ns = ns, .arena = arena, .result = POLICY_COMPILED };
    const size_t len = ns->admission == POLICY_ADMITTED ? ns->snapshot.fitting_len : 0;
    const size_t earlier_members = ns->members;
    struct map earlier = TAKE(ns->draft, (struct map)MAP_INIT);

    ns->truncated = POLICY_RESOURCE_NR;
    ns->members = 0;
    for (size_t i = 0; i < len && c.result == POLICY_COMPILED; i++)
        compile_policy(&c, ns->snapshot.entries[i]);
    if (c.result == POLICY_COMPILED) {
        struct policy_installation *installation = &ns->installations[ns->class_];

        rt_policy_partition_set_rules(rt_policy_table_partition(plan->table, ns->class_), ns->name, c.rules, c.len);
        policy_installation_done(installation);
        installation->groups = TAKE(ns->draft, (struct map)MAP_INIT);
        installation->has_rules = true;
        installation->arena = arena_ref(arena);
        installation->rules = c.len ? arena_copy(arena, c.rules, c.len * sizeof(*c.rules)) : NULL;
        installation->rules_len = c.len;
    }
    if (c.result == POLICY_UNFINISHED || ns->admission == POLICY_CLOSED)
        ns->members = earlier_members;
    if (len)
        plan->work += POLICY_WORK_PER_RULE * (ns->snapshot.size.of[POLICY_RULES] + ns->snapshot.size.of[POLICY_CIDRS]);
    map_destroy(&earlier, policy_group_unref);
    free(c.rules);
    return c.result;
}
