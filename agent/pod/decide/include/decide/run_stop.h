/* SPDX-License-Identifier: Apache-2.0 */
/*
 * run_stop.h - why a run is stopped, and what its exit then means. Pure.
 *
 * Many programs exit with 0 on SIGTERM, so the exit code of an interrupted run does not show whether its work is done.
 * The reason is therefore saved before the signal is sent. From then on the stop is completed, even if its cause goes
 * away or the agent restarts. Until then the reason is withdrawn if the run exits by itself.
 */
#pragma once

#include "decide/observed.h"

enum exit_outcome {
    EXIT_IS_FINAL,     /* The container does not run again. */
    EXIT_RESTARTS,     /* It does, while the pod is wanted. */
    EXIT_RESTARTS_ALL, /* All containers do. */
};

enum exit_outcome exit_outcome_of(const struct k8s_pod *pod, const struct container_ref *c, enum run_stop why,
                                  int exit_code);
/* Returns true if another run follows the current one, whatever the exit code and the restart policy. */
bool run_is_replaced(const struct container_record *rec);
/* Returns true if a running container has a reason to stop, which should be saved without delay. */
bool pod_record_stops_a_run(const struct pod_record *r);
