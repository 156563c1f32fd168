/* SPDX-License-Identifier: Apache-2.0 */
/* plan_private.h - the state of a plan. */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "k8s/network_policy.h"
#include "plan.h"

struct policy_namespace {
    char *name;
    struct k8s_object *object; /* NULL if its labels are unknown */
    struct map policies;       /* name → struct k8s_object */
    struct map pods;           /* key → struct policy_pod */
    size_t local_pods;
    struct list groups;     /* those that select only pods of this namespace */
    struct map used_groups; /* key → struct policy_group: one reference for each that its rules use */
    struct list dirty, oversized;
    int64_t members; /* of used_groups, when they were compiled */
    bool has_rules;
};

struct policy_plan {
    struct rt_policy_table *table;
    struct map namespaces;        /* name → struct policy_namespace */
    struct map groups;            /* key → struct policy_group */
    struct list cluster_groups;   /* those that select pods of any namespace */
    struct list dirty, oversized; /* struct policy_namespace */
    size_t policies;
    int64_t members, checked_members;        /* of all groups, now and at the last check of the limit */
    size_t remote_groups, labelled_groups;   /* those that need other nodes' pods, and the labels of namespaces */
    size_t needing_pods, needing_namespaces; /* local pods */
    unsigned missing_peers;
};

/* ---- groups.c: a group is the set of the pods that match a selection. Equal selections share one. ---- */

struct policy_group;
struct policy_selection {
    struct policy_namespace *scope;                     /* NULL: all namespaces */
    const struct k8s_label_selector *namespaces, *pods; /* NULL: all */
    bool local_only, is_empty;
    const char *port_name, *protocol; /* If set, the members are the pods' ports with this name. */
};

/* Returns the group's set, and gives the user a reference. The selection points into policy. */
const struct rt_policy_set *policy_group_use(struct policy_plan *plan, struct policy_namespace *user,
                                             struct k8s_object *policy, struct policy_selection selection);
int64_t policy_groups_members(const struct map *groups);
void policy_group_unref(struct policy_group *group);
/* Adds a pod to all groups that select it if delta is 1, or removes it if delta is -1. */
void policy_groups_count(struct policy_plan *plan, struct policy_namespace *ns, const struct policy_pod *pod,
                         int delta);

/* ---- compile.c ---- */

bool policy_has_direction(const struct k8s_network_policy *policy, enum rt_policy_direction direction);
unsigned policy_needed_peers(const struct k8s_network_policy *policy, enum rt_policy_direction direction);
/* Sets the namespace's rules in the table. Returns false if it has left out a policy because of the limits. */
bool policy_compile(struct policy_plan *plan, struct policy_namespace *ns);
