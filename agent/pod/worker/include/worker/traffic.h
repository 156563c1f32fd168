/* SPDX-License-Identifier: Apache-2.0 */
/* traffic.h - the two waits of a pod's end: before its signal (stop_hold.h), and after its exit (drain.h). */
#pragma once

#include "worker/worker.h"

/* Each pass of STAGE_STOPPING calls the first, and each pass of the two stages after it the second. */
void worker_follow_stop_hold(struct pod_worker *w, struct pod_dependencies *dependencies, const struct now *now);
void worker_follow_drain(struct pod_worker *w, struct pod_dependencies *dependencies, const struct now *now);
