/* SPDX-License-Identifier: Apache-2.0 */
/* network_policy.h - reports a pod to the enforcement of NetworkPolicies, and holds back its first process. */
#pragma once

#include "worker/worker.h"

void worker_report_network(const struct pod_worker *w);
/* Nothing replaces the pod of a network add-on. It becomes unsupported instead, and holds back the other pods. */
void worker_report_network_add_on(const struct pod_worker *w);
void worker_forget_network(const struct pod_worker *w);
/* Returns true if the sandbox has had a process, and a policy that the node cannot enforce may now select the pod. */
bool worker_revokes_sandbox(struct pod_worker *w, const struct rt_sandbox *sandbox);
bool worker_awaits_network_policy(struct pod_worker *w, const struct pod_observed *observed);
/* Returns true while the pod's first process waits for other nodes to learn its address (decide/address_wait.h). */
bool worker_awaits_address(struct pod_worker *w, const struct pod_observed *observed, const struct now *now);
