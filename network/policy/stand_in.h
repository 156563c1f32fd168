/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stand_in.h - finds the allowed connections of a virtual node's pods that other nodes drop. Pure.
 *
 * Another node can take such a pod for its stand-in: Cilium knows only the placeholder of an address, and the private
 * bridge hides all pods behind the outer pod. The remedy is a policy that admits the stand-in. That is safe, because
 * the virtual node checks each connection with the pod's real identity.
 */
#pragma once

#include "plan.h"
#include "policy/inquiry.h"

struct policy_stand_ins { /* Zeroed if other nodes know the pods. */
    bool are_placeholders;
    struct ip_address outer_address; /* on the private bridge */
};
bool policy_has_stand_ins(const struct policy_stand_ins *stand_ins);

struct policy_remedy { /* The members are borrowed during the call. */
    const struct policy_pod *pod;
    const char *namespace_, *policy; /* that admits the pod, but not its stand-in */
    enum rt_policy_direction direction;
    const char *json; /* a NetworkPolicy in one line; equal remedies have equal texts */
};
typedef void (*policy_remedy_fn)(void *user, const struct policy_remedy *remedy);

/* Reports the remedies for all local pods, from the namespace at this position on, and does bounded work. Returns the
 * position for the next call, or 0 after the last namespace. A huge namespace reports only its first remedies. */
size_t policy_plan_find_remedies(const struct policy_plan *plan, const struct policy_stand_ins *stand_ins,
                                 size_t position, policy_remedy_fn fn, void *user);

/* allowed_by is why the plan allows the flow in this direction. Returns NULL unless the subject's node drops it all the
 * same, and otherwise the JSON of the remedy, which the caller frees. */
char *policy_plan_remedy_for_flow(const struct policy_plan *plan, const struct policy_stand_ins *stand_ins,
                                  enum rt_policy_direction direction, const struct rt_policy_flow *flow,
                                  const struct policy_reason *allowed_by);
