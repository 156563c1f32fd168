/* SPDX-License-Identifier: Apache-2.0 */
/* preemption.h - which pods are stopped so that a critical pod fits. Pure. */
#pragma once

#include "decide/ledger.h"

/* Marks the victims in the ledger; there may be none if the pod can wait for stopping pods instead. Returns NULL, or,
 * if no set of victims is enough, the message for the pod's refusal, and marks nobody. */
const char *preemption_choose(const struct pod_ledger *l, const struct k8s_pod *pod, struct arena *arena);
/* Returns the message for the pod's refusal if it lacks a resource even after the marked victims and all stopping pods
 * have ended, or else NULL. */
const char *preemption_find_shortage(const struct pod_ledger *l, const struct k8s_pod *pod, struct arena *arena);
