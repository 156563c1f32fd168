/* SPDX-License-Identifier: Apache-2.0 */
/* match.h - decides whether a foreign policy may select a pod. What is not known counts as a match. Pure. */
#pragma once

#include "kinds.h"
#include "labels.h"

/* A missing selector matches everything. */
enum truth label_selector_matches(const struct k8s_label_selector *selector, const struct foreign_pod *pod,
                                  foreign_label_fn label_of);
enum truth pod_choice_matches(const struct pod_choice *choice, const struct foreign_pod *pod);

/* Returns true if the policy is cluster-wide, or in this namespace. */
bool foreign_policy_covers(const struct foreign_policy *policy, const char *namespace_);
bool foreign_policy_may_select(const struct foreign_policy *policy, enum foreign_dialect dialect,
                               const struct foreign_pod *pod);
/* Returns true if the labels ask Istio's agent on the node to capture the pod's traffic. */
bool pod_joins_ambient_mesh(const struct foreign_pod *pod);
