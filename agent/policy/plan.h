/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.h - keeps an rt_policy_table in step with policies, namespaces and pods. Pure.
 *
 * A pod's change costs one match for each selector that can select it. A policy's change recompiles its namespace, and
 * visits pods only for the selectors that are new.
 */
#pragma once

#include "pod.h"

/* Up to this many policies in the cluster, all have rules in advance, so that no pod waits for nft. With more, a
 * namespace gets its rules with its first pod on this node. */
#define LIMIT_POLICY_EAGER 256
/* A policy that would take its namespace beyond these isolates its pods, but allows nothing. */
#define LIMIT_POLICY_ENTRIES 2048   /* rules, selector peers and ports */
#define LIMIT_POLICY_MEMBERS 100000 /* addresses, summed over its selectors; further selectors match nothing */
#define LIMIT_POLICY_CIDRS   32768  /* ipBlocks and their exceptions */

struct policy_plan;

struct policy_plan *policy_plan_new(struct rt_policy_table *table); /* The table is borrowed. */
struct policy_plan *policy_plan_free(struct policy_plan *plan);     /* NULL */

/* Each of these removes the entry if its last argument is NULL. */
void policy_plan_set_policy(struct policy_plan *plan, const char *namespace_, const char *name,
                            struct k8s_object *policy);
void policy_plan_set_namespace(struct policy_plan *plan, const char *name, struct k8s_object *peer_namespace);
/* Takes the pod, which stays valid until its key is set again. */
void policy_plan_set_pod(struct policy_plan *plan, const char *namespace_, const char *key, struct policy_pod *pod);

/* Names the enum policy_peers that have not been listed. Rules without them would cut allowed connections, so a
 * namespace whose local pods need them keeps its earlier rules. */
void policy_plan_set_missing_peers(struct policy_plan *plan, unsigned peers);

/* Compiles the namespaces whose policies have changed. It must precede a commit of the table, and the calls below. */
void policy_plan_update(struct policy_plan *plan);
bool policy_plan_uses(const struct policy_plan *plan, enum policy_peers peers);  /* in any rule */
bool policy_plan_needs(const struct policy_plan *plan, enum policy_peers peers); /* for a local pod */
bool policy_plan_awaits_peers(const struct policy_plan *plan, const char *namespace_);
/* Returns a namespace whose policies exceed the limits, or NULL. */
const char *policy_plan_oversized(const struct policy_plan *plan);
