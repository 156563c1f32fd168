/* SPDX-License-Identifier: Apache-2.0 */
/* confirmation.h - holds back a stored pod that may have been replaced (decide/confirmation.h), and reports that. */
#pragma once

#include "worker/worker.h"

/* Returns true if the pod must not start yet. observed must have the state of the pod's references. */
bool worker_awaits_confirmation(struct pod_worker *w, const struct pod_observed *observed, struct arena *arena);
