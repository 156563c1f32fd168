/* SPDX-License-Identifier: Apache-2.0 */
/* explain.h - reads a plan: which pod has an address, and which policies and rules apply to it. Pure. */
#pragma once

#include "plan.h"
#include "policy/inquiry.h"

typedef void (*policy_pod_fn)(void *user, struct policy_pod *pod);
void policy_plan_each_pod(const struct policy_plan *plan, policy_pod_fn fn, void *user);
/* Returns NULL if no pod has the address, and always unless the plan covers the cluster. */
const struct policy_pod *policy_plan_find_owner(const struct policy_plan *plan, const struct ip_address *address);

/* Fills the reasons with the policies that select a subject in this direction. It evaluates no rule. */
void policy_plan_name_policies(const struct policy_plan *plan, const struct policy_pod *pod,
                               enum rt_policy_direction direction, struct policy_decision *ret);
/* pod is the subject of the flow in this direction. */
struct policy_decision policy_plan_decide(const struct policy_plan *plan, const struct policy_pod *pod,
                                          enum rt_policy_direction direction, const struct rt_policy_flow *flow);
/* Returns about how many lookups and comparisons one decision in this namespace takes. */
size_t policy_plan_decision_work(const struct policy_plan *plan, const char *namespace_);

/* Gives another plan the policies of a namespace. */
void policy_plan_copy_policies(const struct policy_plan *plan, const char *namespace_, struct policy_plan *to);
