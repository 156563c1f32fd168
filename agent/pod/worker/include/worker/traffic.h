/* SPDX-License-Identifier: Apache-2.0 */
/* traffic.h - whether Services reach a pod, and the waits before its signal (stop_hold.h) and its removal (drain.h). */
#pragma once

#include "worker/worker.h"

/* See pod_dependencies. It also sends the event. */
bool worker_is_unreachable(struct pod_worker *w);

/* Each pass of an active or stopping pod calls the first, and each pass of the two later stages the second. */
void worker_follow_stop_hold(struct pod_worker *w, struct pod_observed *observed, const struct now *now);
void worker_follow_drain(struct pod_worker *w, struct pod_dependencies *dependencies, const struct now *now);
