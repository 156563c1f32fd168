/* SPDX-License-Identifier: Apache-2.0 */
/*
 * owners.h - which of the pods that report an address counts as its owner. Pure.
 *
 * A placeholder reports the address that it has lent to a pod of a virtual node, and a status can be out of date. A
 * local pod comes first, and a placeholder last. Anyone can use the label of placeholders, so it only lowers the rank.
 * For the same reason, an address that is not from a status counts only if no status has it.
 */
#pragma once

#include "base/map.h"
#include "pod.h"

struct policy_owners {
    struct map first_claims; /* address → struct policy_address_claim */
};

/* Neither changes is_displaced in any other pod. Removing a pod does not change its own. */
void policy_owners_add(struct policy_owners *owners, struct policy_pod *pod);
void policy_owners_remove(struct policy_owners *owners, struct policy_pod *pod);
void policy_owners_done(struct policy_owners *owners);

/* Returns the owner's claim, which the others follow in their order, or NULL if no pod reports the address. */
struct policy_address_claim *policy_owners_find(const struct policy_owners *owners, const struct ip_address *address);
/* Returns the placeholder whose address the pod has borrowed, or NULL. */
const struct policy_pod *policy_pod_lender(const struct policy_pod *pod);
