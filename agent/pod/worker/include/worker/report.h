/* SPDX-License-Identifier: Apache-2.0 */
/*
 * report.h - the two outputs of a pass: the status for the API server, and the checkpoint of the record.
 *
 * Neither delays the start of a container. At most one request of each kind is in flight for a pod.
 */
#pragma once

#include "worker/worker.h"

/* ---- status.c, which does the I/O of decide/status_sync.h ---- */

void worker_status_init(struct pod_worker *w);
void worker_status_done(struct pod_worker *w);
/* Computes the status. Returns true if it has changed, which also changes the record. */
bool worker_status_compute(struct pod_worker *w, const struct pod_observed *observed, const struct now *now);
/* Sends the status if it is due. It must follow worker_checkpoint_save(). */
void worker_status_send(struct pod_worker *w, const struct now *now);
/* The worker has a new version of the object. */
void worker_status_observe(struct pod_worker *w);

/* ---- checkpoint.c ---- */

/* Saves the record and the object if they have changed and the save is due. */
void worker_checkpoint_save(struct pod_worker *w, const struct now *now);
/* Returns the boot time until which a save is held back, or 0. */
int64_t worker_checkpoint_due(const struct pod_worker *w);
