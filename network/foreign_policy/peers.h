/* SPDX-License-Identifier: Apache-2.0 */
/* peers.h - decides whether a pod may gain a connection because other nodes take it for its stand-in. Pure. */
#pragma once

#include "kinds.h"
#include "labels.h"

/* Returns true if a rule of the policy may allow the stand-in and not the pod, or deny the pod and not the stand-in. */
bool foreign_policy_may_favour(const struct foreign_policy *policy, enum foreign_dialect dialect,
                               const struct foreign_pod *stand_in, const struct foreign_pod *pod);
