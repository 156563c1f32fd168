/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_table.h - the desired NetworkPolicy rules of a node, and their difference to the last commit. Pure.
 *
 * Rules refer to pods only through sets, so a pod that comes or goes changes only elements. Elements are counted: one
 * stays while any pod accounts for it, and a removal that is undone before the commit never reaches the kernel.
 */
#pragma once

#include "base/cidr.h"
#include "base/ip.h"
#include "rt/runtime.h"

struct rt_policy_set;
struct rt_policy_table;

enum rt_policy_direction { RT_INGRESS, RT_EGRESS, RT_DIRECTION_NR };

struct rt_policy_block {
    struct cidr cidr; /* No range has bits beyond its prefix. */
    const struct cidr *except;
    size_t except_len;
};

struct rt_policy_port {
    enum rt_protocol protocol;
    uint16_t first, last;
    const struct rt_policy_set *named; /* If set, it has the allowed destinations, and replaces the range. */
};

/* A rule allows connections between its subjects and any of its peers or blocks, to any of its ports. */
struct rt_policy_rule {
    const char *policy; /* for a comment */
    enum rt_policy_direction direction;
    const struct rt_policy_set *subjects;
    bool any_peer, any_port;
    const struct rt_policy_set **peers;
    struct rt_policy_block *blocks;
    struct rt_policy_port *ports;
    size_t peers_len, blocks_len, ports_len;
};

/* In this direction, a local pod's address has only the connections that the rules of its namespace allow. */
struct rt_policy_isolation {
    enum rt_policy_direction direction;
    const char *namespace_; /* It must have rules at the next commit. */
    const char *link;       /* the pod's port of the bridge */
    struct ip_address address;
};

struct rt_policy_table *rt_policy_table_new(void);
struct rt_policy_table *rt_policy_table_free(struct rt_policy_table *t); /* NULL */

/* Returns an empty set of addresses, or of addresses with a port. The table owns it. */
struct rt_policy_set *rt_policy_set_new(struct rt_policy_table *t, bool has_ports);
/* No rule may refer to the set at the next commit. */
void rt_policy_set_remove(struct rt_policy_set *set);
/* delta is 1 or -1. The port is 0 in a set without ports. */
void rt_policy_set_count(struct rt_policy_set *set, const struct ip_endpoint *member, int delta);
void rt_policy_table_isolate(struct rt_policy_table *t, const struct rt_policy_isolation *isolation, int delta);

/* Replaces the rules of a namespace; len may be 0. The kernel has a table only while some namespace has rules. */
void rt_policy_table_set_rules(struct rt_policy_table *t, const char *namespace_, const struct rt_policy_rule *rules,
                               size_t len);
void rt_policy_table_remove_rules(struct rt_policy_table *t, const char *namespace_);
