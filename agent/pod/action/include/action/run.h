/* SPDX-License-Identifier: Apache-2.0 */
/* run.h - runs the actions of a pod's plan. */
#pragma once

#include "worker/worker.h"

/* record_action_start() must have recorded the action. Its result goes to record_action_result(),
 * and triggers the next pass. */
void action_start(struct pod_worker *w, const struct pod_action *planned);
/* The pod will start no more containers. Cancels the pulls, mounts and hooks that only serve a start. */
void actions_cancel(struct pod_worker *w);
/* Cancels only the postStart hooks. A container that is being stopped for a failed one gets at most grace_ms more. */
void actions_end_starts(struct pod_worker *w, int64_t grace_ms);
/* Cancels the pulls and prefetches of images that no container waits for any more. */
void actions_cancel_outdated_pulls(struct pod_worker *w);
/* Creates the log links that are missing because an agent was killed right after a container's start. */
void container_log_links_repair(struct pod_worker *w, const struct pod_observed *observed);
/* Removes the log links of all runs in the pod's record. An error is worth a retry. done may be NULL. */
void container_log_unlink_all(const struct pod_worker *w, pod_done_fn done, void *user);
