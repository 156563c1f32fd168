/* SPDX-License-Identifier: Apache-2.0 */
/* boost.h - applies the startup CPU boost that decide/boost.h plans. */
#pragma once

#include "worker/worker.h"

/* Removes the CPU quota from the configuration of a new run, if its pod requests that and the node allows it. */
void worker_configure_boost(struct pod_worker *w, const struct k8s_pod *pod, const struct container_ref *c,
                            struct arena *arena, struct rt_container_config *config);
/* Starts the next change of a quota. Returns the boot time at which it needs another pass, or 0. */
int64_t worker_reconcile_boost(struct pod_worker *w, const struct pod_observed *observed, const struct now *now);
