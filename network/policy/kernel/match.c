/* SPDX-License-Identifier: Apache-2.0 */
/* match.c - evaluates a rule for one connection, as the lines that policy/namespace.c writes for it do. Pure. */
#include "network/policy_table.h"

static bool block_contains(const struct rt_policy_block *block, const struct ip_address *address)
{
    if (!cidr_contains(&block->cidr, address->bytes, address->len))
        return false;
    for (size_t i = 0; i < block->except_len; i++)
        if (cidr_contains(&block->except[i], address->bytes, address->len))
            return false;
    return true;
}

static bool rule_has_peer(const struct rt_policy_rule *rule, const struct ip_address *peer)
{
    if (rule->any_peer)
        return true;
    for (size_t i = 0; i < rule->peers_len; i++)
        if (rt_policy_set_has(rule->peers[i], &(struct ip_endpoint){ .address = *peer }))
            return true;
    for (size_t i = 0; i < rule->blocks_len; i++)
        if (block_contains(&rule->blocks[i], peer))
            return true;
    return false;
}

static bool port_matches(const struct rt_policy_port *port, const struct rt_policy_flow *flow)
{
    if (port->protocol != flow->protocol)
        return false;
    if (port->named)
        return rt_policy_set_has(port->named, &flow->server);
    return flow->server.port >= port->first && flow->server.port <= port->last;
}

static bool rule_has_port(const struct rt_policy_rule *rule, const struct rt_policy_flow *flow)
{
    if (rule->any_port)
        return true;
    if (!flow->server.port)
        return false;
    for (size_t i = 0; i < rule->ports_len; i++)
        if (port_matches(&rule->ports[i], flow))
            return true;
    return false;
}

struct rt_policy_match rt_policy_rule_match(const struct rt_policy_rule *rule, const struct rt_policy_flow *flow)
{
    const struct ip_address *subject = rule->direction == RT_INGRESS ? &flow->server.address : &flow->client;
    const struct ip_address *peer = rule->direction == RT_INGRESS ? &flow->client : &flow->server.address;

    if (!rt_policy_set_has(rule->subjects, &(struct ip_endpoint){ .address = *subject }))
        return (struct rt_policy_match){ .has_peer = false };
    return (struct rt_policy_match){ .has_peer = rule_has_peer(rule, peer), .has_port = rule_has_port(rule, flow) };
}
