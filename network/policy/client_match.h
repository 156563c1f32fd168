/* SPDX-License-Identifier: Apache-2.0 */
/* client_match.h - whether other nodes need a pod's address before they let its connections in. Pure. */
#pragma once

#include "plan.h"

/* Returns true if an ingress rule of any policy in the cluster may admit the pod by a selector. It does bounded work,
 * and returns true if it cannot tell. */
bool policy_plan_may_admit_client(const struct policy_plan *plan, const struct policy_pod *pod);
