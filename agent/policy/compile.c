/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compile.c - translates the policies of one namespace into rules. Pure.
 *
 * A peer or a port that this version does not understand matches nothing, so it never allows too much.
 */
#include "base/arena.h"
#include "base/str.h"
#include "plan_private.h"

struct policy_compiler {
    struct policy_plan *plan;
    struct policy_namespace *ns;
    struct k8s_object *policy; /* the current one */
    struct arena *arena;       /* The limits of a namespace bound its size. */
    struct rt_policy_rule *rules;
    size_t len, cap;
};

struct policy_rule_list {
    const struct k8s_network_policy_rule *items;
    size_t len;
};
struct policy_peer_list {
    const struct k8s_network_policy_peer *items;
    size_t len;
};
struct policy_size {
    size_t entries, cidrs;
};

bool policy_has_direction(const struct k8s_network_policy *policy, enum rt_policy_direction direction)
{
    if (!policy->spec.policy_types.len)
        return direction == RT_INGRESS || policy->spec.egress.len;
    return STRINGS_HAVE(policy->spec.policy_types, direction == RT_INGRESS ? "Ingress" : "Egress");
}

static struct policy_rule_list rules_of_policy(const struct k8s_network_policy *policy,
                                               enum rt_policy_direction direction)
{
    if (!policy_has_direction(policy, direction))
        return (struct policy_rule_list){ .len = 0 };
    return direction == RT_INGRESS ? (struct policy_rule_list){ policy->spec.ingress.items, policy->spec.ingress.len }
                                   : (struct policy_rule_list){ policy->spec.egress.items, policy->spec.egress.len };
}

static struct policy_peer_list peers_of_rule(const struct k8s_network_policy_rule *rule,
                                             enum rt_policy_direction direction)
{
    return direction == RT_INGRESS ? (struct policy_peer_list){ rule->from.items, rule->from.len }
                                   : (struct policy_peer_list){ rule->to.items, rule->to.len };
}

static unsigned peers_needed_by(const struct k8s_network_policy_peer *peer)
{
    const struct k8s_label_selector *namespaces = peer->namespace_selector;

    if (namespaces && (namespaces->match_labels.len || namespaces->match_expressions.len))
        return PEERS_PODS | PEERS_NAMESPACES;
    return namespaces || peer->pod_selector ? PEERS_PODS : 0;
}

unsigned policy_needed_peers(const struct k8s_network_policy *policy, enum rt_policy_direction direction)
{
    const struct policy_rule_list rules = rules_of_policy(policy, direction);
    unsigned needed = 0;

    for (size_t i = 0; i < rules.len; i++) {
        const struct k8s_network_policy_rule *rule = &rules.items[i];
        const struct policy_peer_list peers = peers_of_rule(rule, direction);

        for (size_t k = 0; k < peers.len; k++)
            needed |= peers_needed_by(&peers.items[k]);
        for (size_t k = 0; direction == RT_EGRESS && k < rule->ports.len; k++)
            if (rule->ports.items[k].port.has && !rule->ports.items[k].port.is_int)
                needed |= PEERS_PODS;
    }
    return needed;
}

static const struct rt_policy_set *compile_selection(struct policy_compiler *c, struct policy_selection selection)
{
    return policy_group_use(c->plan, c->ns, c->policy, selection);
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

    if (peer->ip_block)
        compile_block(c, peer->ip_block, rule);
    else if (pods.namespaces || pods.pods)
        rule->peers[rule->peers_len++] = compile_selection(c, pods);
}

/* A name is resolved on the server: for ingress that is a local pod, and for egress any pod of the cluster. */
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
        const bool is_local = rule->direction == RT_INGRESS;
        const struct policy_selection servers = {
            .scope = is_local ? c->ns : NULL, .local_only = is_local, .port_name = spec->port.s, .protocol = protocol
        };

        port.named = compile_selection(c, servers);
    }
    rule->ports[rule->ports_len++] = port;
}

static void compile_rule(struct policy_compiler *c, const struct k8s_network_policy_rule *spec,
                         enum rt_policy_direction direction)
{
    const struct k8s_network_policy *policy = k8s_object_get(c->policy);
    const struct policy_selection subjects = { .scope = c->ns, .pods = &policy->spec.pod_selector, .local_only = true };
    const struct policy_peer_list peers = peers_of_rule(spec, direction);
    struct rt_policy_rule rule = {
        .policy = str_or(policy->metadata.name, ""),
        .direction = direction,
        .subjects = compile_selection(c, subjects),
        .any_peer = !peers.len,
        .any_port = !spec->ports.len,
        .peers = arena_alloc(c->arena, (peers.len + 1) * sizeof(struct rt_policy_set *)),
        .blocks = arena_alloc(c->arena, (peers.len + 1) * sizeof(struct rt_policy_block)),
        .ports = arena_alloc(c->arena, (spec->ports.len + 1) * sizeof(struct rt_policy_port)),
    };

    for (size_t i = 0; i < peers.len; i++)
        compile_peer(c, &peers.items[i], &rule);
    for (size_t i = 0; i < spec->ports.len; i++)
        compile_port(c, &spec->ports.items[i], &rule);
    c->rules = xgrow(c->rules, &c->cap, c->len + 1, sizeof(rule));
    c->rules[c->len++] = rule;
}

static void policy_size_add(struct policy_size *size, const struct k8s_network_policy *policy,
                            enum rt_policy_direction direction)
{
    const struct policy_rule_list rules = rules_of_policy(policy, direction);

    for (size_t i = 0; i < rules.len; i++) {
        const struct policy_peer_list peers = peers_of_rule(&rules.items[i], direction);

        size->entries += 1 + rules.items[i].ports.len;
        for (size_t k = 0; k < peers.len; k++)
            if (peers.items[k].ip_block)
                size->cidrs += 1 + peers.items[k].ip_block->except.len;
            else
                size->entries++;
    }
}

/* Returns false if the policy does not fit. */
static bool compile_policy(struct policy_compiler *c, struct k8s_object *object, struct policy_size *total)
{
    const struct k8s_network_policy *policy = k8s_object_get(object);
    struct policy_size size = *total;

    policy_size_add(&size, policy, RT_INGRESS);
    policy_size_add(&size, policy, RT_EGRESS);
    if (size.entries > LIMIT_POLICY_ENTRIES || size.cidrs > LIMIT_POLICY_CIDRS)
        return false;
    *total = size;
    c->policy = object;
    for (enum rt_policy_direction direction = 0; direction < RT_DIRECTION_NR; direction++) {
        const struct policy_rule_list rules = rules_of_policy(policy, direction);

        for (size_t i = 0; i < rules.len; i++)
            compile_rule(c, &rules.items[i], direction);
    }
    return true;
}

bool policy_compile(struct policy_plan *plan, struct policy_namespace *ns)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct policy_compiler c = { .plan = plan, .ns = ns, .arena = arena };
    struct policy_size total = { .entries = 0 };
    struct k8s_object *policy;
    bool all_fit = true;

    map_each(policy, &ns->policies)
        all_fit &= compile_policy(&c, policy, &total);
    rt_policy_table_set_rules(plan->table, ns->name, c.rules, c.len);
    free(c.rules);
    return all_fit;
}
