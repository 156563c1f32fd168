/* SPDX-License-Identifier: Apache-2.0 */
/* sleep.h - applies the steps that decide/sleep.h plans. */
#pragma once

#include "decide/plan.h"
#include "worker/worker.h"

/* Starts the next step. Returns the boot time at which it needs another pass, or 0. */
int64_t worker_reconcile_sleep(struct pod_worker *w, const struct pod_observed *observed, const struct now *now);
void worker_pause_probes(const struct pod_worker *w); /* as that step demands; it follows probes_set() */
void worker_note_probing(struct pod_worker *w, bool is_probing);
void worker_note_thaw(struct pod_worker *w, const char *cause); /* of RT_EVENT_SANDBOX_WOKE */
void worker_note_visit(struct pod_worker *w);
void worker_free_sleep(struct pod_worker *w);
struct pod_sleep_view worker_sleep_view(const struct pod_worker *w);

/* ---- overcommit.c ---- */
/* Returns true if the node is overcommitted, and the pod's requests need no real resources. */
bool worker_is_overcommitted(const struct pod_worker *w);

/* ---- wake_budget.c ---- */
/* The first two precede the plan, and the third follows it. */
bool worker_awaits_turn_to_start(struct pod_worker *w, const struct pod_observed *observed, const struct now *now);
bool worker_awaits_turn_to_stop(struct pod_worker *w, const struct pod_observed *observed, const struct now *now);
void worker_update_turn(struct pod_worker *w, enum pod_stage stage, bool wants_memory, const struct now *now);
