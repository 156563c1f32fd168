/* SPDX-License-Identifier: Apache-2.0 */
/* partition.h - the content of an rt_policy_table, which policy/table.c edits and policy/commit.c reads. */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "network/policy_table.h"

enum { POLICY_SET_NAME_BYTES = 32, POLICY_KEY_BYTES = 44 };

enum policy_set_type {
    POLICY_SET_PODS,
    POLICY_SET_PORTS,
    /* The fixed sets of a partition follow. Their elements isolate pods. */
    POLICY_SET_DISPATCH,
    POLICY_SET_HAIRPIN,
    POLICY_SET_LINKS,
    POLICY_SET_LINK_ADDRESSES,
    POLICY_SET_HOST_PORTS,
};

enum policy_set_state {
    POLICY_SET_UNUSED, /* No rule has referred to it yet. */
    POLICY_SET_NEW,
    POLICY_SET_COMMITTED,
    POLICY_SET_REMOVED,
};

/* The kernel has NAME-v4 and NAME-v6, or only NAME if the elements have no address. */
struct rt_policy_set {
    struct rt_policy_partition *partition;
    struct list node;
    char name[POLICY_SET_NAME_BYTES];
    enum policy_set_type type;
    enum policy_set_state state;
    struct map elements; /* text → struct policy_element */
};

struct policy_key {
    unsigned char bytes[POLICY_KEY_BYTES]; /* in the kernel's layout */
    uint16_t len;
    uint16_t value_len;   /* of a host port's pod, whose bytes follow the key */
    uint16_t address_len; /* selects the set of the family; 0 if the key has no address */
};

#define POLICY_GOTO " : goto "

struct policy_element {
    struct rt_policy_set *set;
    struct list changed; /* linked while the set is committed, and the element differs from the last commit */
    int count;
    bool is_committed;
    struct policy_key key;
    char text[]; /* "KEY", "KEY : VALUE" or "KEY : goto CHAIN" */
};

struct policy_namespace_rules {
    /* Either may be NULL. They are the same pointer unless the rules have changed. */
    struct policy_ruleset *wanted, *committed;
};

struct rt_policy_partition {
    struct rt_policy_table *table;
    enum rt_policy_class class_;
    struct list sets, changed_elements;
    struct map namespaces; /* name → struct policy_namespace_rules */
    struct rt_policy_set *dispatch[RT_DIRECTION_NR], *hairpin, *links, *link_addresses;
    struct rt_policy_set *host_ports; /* NULL unless translation is enabled */
    bool has_changed_rules;           /* A set or a chain comes, goes or changes. */
    bool is_committing;
    bool last_commit_had_rules;
    uint64_t started, installed; /* generations */
};

struct rt_policy_table {
    struct rt_policy_partition partitions[RT_POLICY_CLASS_NR];
    uint64_t last_set_id;
    size_t sets_len;
    bool is_routed;     /* The pods have no bridge, and the kernel may have no bridge tables. */
    uint16_t log_group; /* 0 if dropped packets are not logged */
};

bool policy_set_is_fixed(const struct rt_policy_set *set);
bool policy_table_is_empty(const struct rt_policy_table *t);
bool policy_partition_has_changes(const struct rt_policy_partition *p);
/* Starts a generation. Later changes are relative to the present content. */
void policy_partition_begin_commit(struct rt_policy_partition *p);
void policy_partition_end_commit(struct rt_policy_partition *p, bool has_succeeded);
