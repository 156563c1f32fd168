/* SPDX-License-Identifier: Apache-2.0 */
/* match.h - decides whether a foreign policy may select a pod. What is not known counts as a match. Pure. */
#pragma once

#include "kinds.h"
#include "labels.h"

/* Returns true if the policy is cluster-wide, or in this namespace. */
bool foreign_policy_covers(const struct foreign_policy *policy, const char *namespace_);
bool foreign_policy_may_select(const struct foreign_policy *policy, enum foreign_dialect dialect,
                               const struct foreign_pod *pod);
