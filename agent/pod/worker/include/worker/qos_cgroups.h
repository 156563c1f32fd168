/* SPDX-License-Identifier: Apache-2.0 */
/* qos_cgroups.h - the cgroups of the QoS classes, which are the parents of all pod cgroups. */
#pragma once

#include "worker/worker.h"

void qos_cgroups_init(struct pods *p);
/* Sets what the worker adds to the QoS cgroups. pod is NULL if it holds no resources. */
void qos_cgroups_set_share(struct pod_worker *w, const struct k8s_pod *pod);
/* Recomputes the cgroups' values, and updates those that differ, one at a time. */
void qos_cgroups_update(struct pods *p);
