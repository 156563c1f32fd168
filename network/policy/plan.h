/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.h - keeps an rt_policy_table in step with policies, namespaces and pods. Pure.
 *
 * A pod's change costs one match for each selector that can select it. A policy's change recompiles its namespace, and
 * visits pods only for the selectors that are new.
 *
 * The subjects are the pods whose policies the table enforces. On a machine these are the local pods. A virtual node
 * checks both ends of each connection, so all pods of the cluster are its subjects.
 */
#pragma once

#include "pod.h"
#include "stored.h"

/* Up to this many policies in the cluster, small namespaces have rules in advance, so that no pod waits for nft. Any
 * other namespace gets its rules with its first pod on this node. */
#define LIMIT_POLICY_EAGER 256
/* The distinct selectors of one namespace. */
#define LIMIT_POLICY_GROUPS 2048
/* The distinct selectors of all namespaces, and the addresses that they match. The largest namespaces lose some. */
#define LIMIT_POLICY_NODE_GROUPS  4096
#define LIMIT_POLICY_NODE_MEMBERS 250000

struct policy_plan;

struct policy_plan *policy_plan_new(struct rt_policy_table *table); /* The table is borrowed. */
struct policy_plan *policy_plan_free(struct policy_plan *plan);     /* NULL */
/* Makes all pods subjects, and gives each address one owner. The plan must be empty. */
void policy_plan_cover_cluster(struct policy_plan *plan);

/* Each of these removes the entry if its last argument is NULL. */
void policy_plan_set_policy(struct policy_plan *plan, const char *namespace_, const char *name,
                            struct k8s_object *stored_policy);
void policy_plan_set_namespace(struct policy_plan *plan, const char *name, struct k8s_object *peer_namespace);
/* Takes the pod, which stays valid until its key is set again. */
void policy_plan_set_pod(struct policy_plan *plan, const char *namespace_, const char *key, struct policy_pod *pod);

/* Call it when the policies are those of a complete list. */
void policy_plan_mark_listed(struct policy_plan *plan);
/* Names the enum policy_peers that have not been listed. Rules without them would cut allowed connections, so a
 * namespace whose subjects need them keeps its earlier rules. */
void policy_plan_set_missing_peers(struct policy_plan *plan, unsigned peers);

enum policy_update_mode {
    POLICY_UPDATE_SMALL, /* like the next, but only for the small class */
    POLICY_UPDATE_PACED, /* A partition gets no more than fits into one short commit, and only while it is not busy. */
    POLICY_UPDATE_WHOLE, /* The next commit replaces the whole table. */
};
/* Does a bounded part of the compilation. Returns true if more can be done without a commit. */
bool policy_plan_update(struct policy_plan *plan, enum policy_update_mode mode);

/* The calls below reflect the last update. */
bool policy_plan_uses(const struct policy_plan *plan, enum policy_peers peers);  /* in any rule */
bool policy_plan_needs(const struct policy_plan *plan, enum policy_peers peers); /* for a subject */
/* Returns whether a namespace with subjects has no rules, or ones from before the last list of the policies. One that
 * waits for peers does not count. */
bool policy_plan_is_incomplete(const struct policy_plan *plan);

/* A revision counts the changes of a namespace's policies. */
uint64_t policy_plan_revision(const struct policy_plan *plan, const char *namespace_);
enum policy_pod_state {
    POLICY_POD_UNSELECTED,
    POLICY_POD_WAITING, /* A policy selects it or may do so, but the table does not have its rules yet. */
    POLICY_POD_PLANNED,
};
/* Returns the state of a local pod under this revision or a later one. */
enum policy_pod_state policy_plan_pod_state(const struct policy_plan *plan, const char *namespace_,
                                            const struct policy_pod *pod, uint64_t revision);

/* Returns a number that stands for the present policies of all namespaces. */
uint64_t policy_plan_checkpoint(struct policy_plan *plan);
/* Returns whether the table has the rules of that checkpoint for all subjects. If so, *ret_classes has the bit
 * 1 << CLASS for each partition that the kernel needs before this local pod starts. The edits of a large namespace take
 * seconds, so its earlier rules will do. */
bool policy_plan_has_reached(const struct policy_plan *plan, uint64_t checkpoint, const struct policy_pod *pod,
                             unsigned *ret_classes);

/* ---- Namespaces that do not fit ---- */

/* Closes the most expensive namespace that is open and not small. Returns false if there is none. */
bool policy_plan_suspend_largest(struct policy_plan *plan);
void policy_plan_resume_all(struct policy_plan *plan);

/* Returns the path of a field in the policy that this version does not know, or NULL. The policy must exist. */
const char *policy_plan_unknown_field(const struct policy_plan *plan, const char *namespace_, const char *name);

/* Returns a namespace with subjects in which some policy allows less than it says, or NULL. */
const char *policy_plan_oversized(const struct policy_plan *plan);

struct policy_warning { /* The members are borrowed until the plan changes. */
    const char *namespace_;
    struct k8s_object *policy; /* the namespace's largest */
    const char *message;
};
/* Returns such a namespace once after each compilation and each new local pod. Returns false if none is left. */
bool policy_plan_next_warning(struct policy_plan *plan, struct policy_warning *ret);
