/* SPDX-License-Identifier: Apache-2.0 */
/* update_private.h - the functions that the files of this directory share. */
#pragma once

#include "decide_private.h"

/* ---- observed.c ---- */

/* Prepares the record for a newer run. An exited current run becomes the previous one. */
void container_record_next_run(struct container_record *c);
/* Returns true if the pod gets no other sandbox after it has lost its current one. */
bool pod_ends_with_sandbox(const struct pod_record *r, const struct k8s_pod *pod);

/* ---- reported_status.c ---- */

/* Merges the container statuses of the Pod object into the record. */
void record_reported_statuses(struct pod_record *r, const struct k8s_pod *pod);
/* These two follow the merge of the runtime's state. The first takes the probes' verdicts that the record has missed.
 * A new agent learns why a container cannot be created by trying again; if the pod ends, the second takes the error. */
void record_reported_health(struct pod_record *r, const struct k8s_pod *pod);
void record_reported_errors(struct pod_record *r, const struct k8s_pod *pod);

/* ---- restart_all.c ---- */

/* Returns true if an exit has triggered RestartAllContainers, and the restart is not complete. */
bool restart_all_is_triggered(const struct pod_record *r, const struct k8s_pod *pod);
/* Begins that restart, or completes it once all containers have stopped. */
void record_restart_all(struct pod_record *r, const struct k8s_pod *pod, const struct now *now);
