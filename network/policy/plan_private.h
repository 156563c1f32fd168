/* SPDX-License-Identifier: Apache-2.0 */
/* plan_private.h - the state of a plan. */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "entry.h"
#include "host_ports.h"
#include "owners.h"
#include "plan.h"

/* A unit of work is about one comparison of a label. Each class gets its own amount in an update, some 10 ms. */
enum { POLICY_WORK_PER_UPDATE = 200000, POLICY_WORK_PER_MEMBER = 16, POLICY_WORK_PER_RULE = 16 };

/* A namespace's rules in one partition. After a move, the old ones stay until the kernel has the new ones. */
struct policy_installation {
    bool has_rules;
    struct map groups; /* key → struct policy_group: one reference for each that the rules use */
    /* The rules as the table has got them, for explain.c. The arena holds all that they point to, except the sets. */
    struct rt_policy_rule *rules;
    size_t rules_len;
    struct arena *arena;
};

struct policy_namespace {
    char *name;
    struct k8s_object *object; /* NULL if its labels are unknown */
    struct map pods;           /* key → struct policy_pod */
    size_t subjects;
    struct list groups; /* those that select only pods of this namespace */

    struct map policies; /* name → struct policy_entry */
    uint64_t revision, listed_revision;
    struct list governed; /* linked while it has policies, or has just lost the last */
    /* Subjects are matched against the snapshot. It stays during a compilation, so that edits cannot starve that. */
    struct policy_snapshot snapshot;
    uint64_t snapshot_revision, snapshot_checkpoint;
    size_t members; /* of its groups, when they were last counted */

    /* what admission.c has decided */
    enum policy_admission admission;
    enum rt_policy_class class_;
    enum policy_resource node_excess; /* POLICY_RESOURCE_NR if it has not been closed for the node's limit */
    bool is_suspended;

    struct list dirty;
    uint64_t dirty_checkpoint; /* the first that its rules may not cover, while it is dirty */
    bool is_compiling;
    struct map draft;               /* key → struct policy_group: the references of the compilation in progress */
    enum policy_resource truncated; /* why its last selectors match nothing, or POLICY_RESOURCE_NR */

    struct policy_installation installations[RT_POLICY_CLASS_NR];
    enum rt_policy_class installed_class; /* that of the newest rules */
    uint64_t installed_revision, installed_generation;
    bool was_enforced;  /* The kernel has had rules of it before the newest. */
    struct list moving; /* linked while it has rules in other partitions too */

    char *warning; /* NULL if all its policies have their full effect */
    struct list oversized, unreported;
};

struct policy_plan {
    struct rt_policy_table *table;
    bool covers_cluster;
    struct policy_host_ports host_ports[RT_POLICY_CLASS_NR];
    struct policy_owners owners; /* empty unless it covers the cluster */
    uint64_t checkpoint;         /* the next one */
    unsigned changed_classes;    /* the bit 1 << CLASS is set with each change of a partition's elements */
    struct map namespaces;       /* name → struct policy_namespace */
    struct map groups;           /* key → struct policy_group */
    struct list cluster_groups;  /* those that select pods of any namespace */
    /* These are lists of struct policy_namespace. The first of the dirty ones has waited longest. */
    struct list governed, dirty, moving, oversized, unreported;
    size_t policies;
    bool needs_admission;
    struct policy_size allowance;            /* of each namespace; only selectors and members are used */
    size_t members, counted_members;         /* of all groups, now and when those of the namespaces were counted */
    size_t remote_groups, labelled_groups;   /* those that need other nodes' pods, and the labels of namespaces */
    size_t needing_pods, needing_namespaces; /* subjects */
    unsigned missing_peers;
    size_t work; /* for the current class in the current update */
};

/* ---- plan.c ---- */

void policy_installation_done(struct policy_installation *installation); /* It is empty afterwards. */
bool policy_namespace_has_rules(const struct policy_namespace *ns);
bool policy_namespace_awaits_peers(const struct policy_plan *plan, const struct policy_namespace *ns);
void policy_namespace_mark_dirty(struct policy_plan *plan, struct policy_namespace *ns);
/* Takes a new snapshot and matches the local pods, if the policies have changed and no compilation is in progress. */
void policy_namespace_refresh(struct policy_plan *plan, struct policy_namespace *ns);
/* Matches the subjects on other nodes. Returns false if the work of this update is used up before the last. */
bool policy_namespace_match_remote(struct policy_plan *plan, struct policy_namespace *ns);
/* Isolates the selected pods in the partition of the newest rules. */
void policy_namespace_isolate(struct policy_plan *plan, struct policy_namespace *ns);
void policy_namespace_uninstall(struct policy_plan *plan, struct policy_namespace *ns, enum rt_policy_class class_);
void policy_namespace_free_if_unused(struct policy_plan *plan, struct policy_namespace *ns);

/* ---- groups.c: a group is the set of the pods that match a selection. Equal selections share one. ---- */

struct policy_selection {
    enum rt_policy_class class_;
    struct policy_namespace *scope;                     /* NULL: all namespaces */
    const struct k8s_label_selector *namespaces, *pods; /* NULL: all */
    bool local_only;
    const char *port_name, *protocol; /* If set, the members are the pods' ports with this name. */
};

struct policy_group {
    struct policy_plan *plan;
    char *key;
    size_t refs;
    enum rt_policy_class class_;
    size_t members;
    struct list node;                          /* in the groups of its scope, or of the cluster */
    struct policy_selector *namespaces, *pods; /* NULL: all */
    bool local_only;
    char *port_name, *protocol;
    struct rt_policy_set *set;
    bool is_counted; /* scratch space of admission.c */
};

char *policy_selection_key(const struct policy_selection *selection); /* The caller frees it. */
/* Returns a new reference to the group, which is created and filled if necessary. */
struct policy_group *policy_group_get(struct policy_plan *plan, const char *key,
                                      const struct policy_selection *selection);
struct policy_group *policy_group_ref(struct policy_group *group);
void policy_group_unref(struct policy_group *group);
/* Adds a pod to all groups that select it if delta is 1, or removes it if delta is -1. */
void policy_groups_count(struct policy_plan *plan, struct policy_namespace *ns, const struct policy_pod *pod,
                         int delta);
/* Moves the namespace's pods from the groups that select its present object to those that select the new one. */
void policy_groups_relabel(struct policy_plan *plan, const struct policy_namespace *ns,
                           const struct k8s_object *object);

/* ---- admission.c ---- */

/* Decides which namespaces get rules, and in which class. It does nothing unless a reason for that has changed. */
void policy_plan_admit(struct policy_plan *plan);

/* ---- compile.c ---- */

enum policy_compile_result {
    POLICY_COMPILED,   /* The partition of the namespace's class has its rules. */
    POLICY_UNFINISHED, /* The work of this update is used up. */
    POLICY_OUTGROWN,   /* The namespace has too many members for its class. */
};
enum policy_compile_result policy_compile(struct policy_plan *plan, struct policy_namespace *ns);
