/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_table.h - the desired NetworkPolicy rules of a node, and their difference to the last commit. Pure.
 *
 * Rules refer to pods only through sets, so a pod that comes or goes changes only elements. Elements are counted: one
 * stays while any pod accounts for it, and a removal that is undone before the commit never reaches the kernel.
 *
 * The table has a partition for each size class of namespaces. Partitions share no chain and no set of pods, and are
 * committed independently, so the rules of a small namespace never wait for those of a large one.
 */
#pragma once

#include "base/cidr.h"
#include "base/ip.h"
#include "rt/runtime.h"

struct rt_policy_partition;
struct rt_policy_set;
struct rt_policy_table;

enum rt_policy_direction { RT_INGRESS, RT_EGRESS, RT_DIRECTION_NR };
enum rt_policy_class { RT_POLICY_SMALL, RT_POLICY_MEDIUM, RT_POLICY_LARGE, RT_POLICY_CLASS_NR };

struct rt_policy_block {
    struct cidr cidr; /* No range has bits beyond its prefix. */
    const struct cidr *except;
    size_t except_len;
};

struct rt_policy_port {
    enum rt_protocol protocol;
    uint16_t first, last;
    struct rt_policy_set *named; /* If set, it has the allowed destinations, and replaces the range. */
};

/* A rule allows connections between its subjects and any of its peers or blocks, to any of its ports. */
struct rt_policy_rule {
    const char *policy; /* for a comment */
    enum rt_policy_direction direction;
    size_t index; /* among the policy's rules of this direction */
    struct rt_policy_set *subjects;
    bool any_peer, any_port;
    struct rt_policy_set **peers;
    struct rt_policy_block *blocks;
    struct rt_policy_port *ports;
    size_t peers_len, blocks_len, ports_len;
};

/* A connection after DNAT and before SNAT. Port 0 stands for a protocol without ports, such as ICMP. */
struct rt_policy_flow {
    struct ip_address client;
    struct ip_endpoint server;
    enum rt_protocol protocol;
};

/* A rule allows the connection if both are true. Both are false if the rule has other subjects. */
struct rt_policy_match {
    bool has_peer, has_port;
};
struct rt_policy_match rt_policy_rule_match(const struct rt_policy_rule *rule, const struct rt_policy_flow *flow);

/* In this direction, a pod's address has only the connections that the rules of its namespace allow. If several
 * partitions isolate it, that of the smallest class decides. At a commit, it may belong to only one namespace. */
struct rt_policy_isolation {
    enum rt_policy_direction direction;
    const char *namespace_; /* It must have rules in the partition at the next commit. */
    const char *link;       /* the pod's port of the bridge; NULL for a pod of another node */
    struct ip_address address;
};

/* A connection of a local pod to this port of another node goes directly to the pod behind it. */
struct rt_policy_host_port {
    enum rt_protocol protocol;
    struct ip_endpoint host, pod; /* of the same family */
};

/* The numbers on which the size of a rule depends. */
struct rt_policy_rule_shape {
    size_t name_bytes; /* of its namespace and its policy */
    size_t peers;      /* A rule for any peer has 1. */
    size_t cidrs[2];   /* blocks with their exceptions, for IPv4 and IPv6 */
    size_t numbered_ports, named_ports;
};

/* Upper bounds of what nft gets, apart from the sets of pods. */
struct rt_policy_rule_size {
    size_t rules, sets, bytes;
};
struct rt_policy_rule_size rt_policy_rule_size(const struct rt_policy_rule_shape *shape);

struct rt_policy_table *rt_policy_table_new(void);
struct rt_policy_table *rt_policy_table_free(struct rt_policy_table *t); /* NULL */
/* Sends samples of the dropped packets to this group of network/drop_log.h. Call it before the first commit. */
void rt_policy_table_set_log_group(struct rt_policy_table *t, uint16_t group);
/* Adds the hook and the maps for rt_policy_partition_translate(). Call it before the first commit. */
void rt_policy_table_enable_translation(struct rt_policy_table *t);
struct rt_policy_partition *rt_policy_table_partition(struct rt_policy_table *t, enum rt_policy_class class_);

/* Returns an empty set of addresses, or of addresses with a port. The partition owns it, and commits it once a rule
 * refers to it. */
struct rt_policy_set *rt_policy_set_new(struct rt_policy_partition *p, bool has_ports);
/* No rule may refer to the set at the next commit. */
void rt_policy_set_remove(struct rt_policy_set *set);
/* delta is 1 or -1. The port is 0 in a set without ports. */
void rt_policy_set_count(struct rt_policy_set *set, const struct ip_endpoint *member, int delta);
bool rt_policy_set_has(const struct rt_policy_set *set, const struct ip_endpoint *member);
void rt_policy_partition_isolate(struct rt_policy_partition *p, const struct rt_policy_isolation *isolation, int delta);
/* At a commit, a host's port may lead to only one pod. */
void rt_policy_partition_translate(struct rt_policy_partition *p, const struct rt_policy_host_port *port, int delta);

/* Replaces the rules of a namespace; len may be 0. The kernel has a table only while some namespace has rules. */
void rt_policy_partition_set_rules(struct rt_policy_partition *p, const char *namespace_,
                                   const struct rt_policy_rule *rules, size_t len);
void rt_policy_partition_remove_rules(struct rt_policy_partition *p, const char *namespace_);

/* Returns a positive number that stands for the partition's present content. */
uint64_t rt_policy_partition_generation(const struct rt_policy_partition *p);
/* Returns whether that content, or a later one, has been committed successfully. */
bool rt_policy_partition_is_installed(const struct rt_policy_partition *p, uint64_t generation);
/* Returns true during a commit, and while changed rules wait for one. Elements that have waited for a commit of rules
 * count too, so that a pod's start does not wait for a second one. */
bool rt_policy_partition_is_busy(const struct rt_policy_partition *p);
