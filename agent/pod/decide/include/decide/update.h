/* SPDX-License-Identifier: Apache-2.0 */
/*
 * update.h - the only functions that change a record. Pure but for the record they are given.
 *
 * They fold into it, in the order in which things happen: what is seen, that an action begins, how it ended,
 * which status was computed. Events are appended to events; NULL where a caller wants none.
 */
#pragma once

#include "decide/admission.h"
#include "decide/observed.h"

/* Folds in what is there and where the pod stands. pod: NULL when no object is known (an orphan). To be called
 * before pod_plan() and pod_status(), each time. */
void record_observed_state(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* The action is going to be started. */
void record_action_start(struct pod_record *r, const struct k8s_pod *pod, const struct pod_action *a,
                         const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* It has ended; result strings are borrowed. */
void record_action_result(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* A probe's verdict about one run. false: nothing has changed by it, or that run is over. */
bool record_probe_result(struct pod_record *r, const char *container, uint32_t attempt, enum probe_kind kind,
                         enum probe_verdict verdict);

/* The verdict of admission; reason NULL: admitted. Once only. */
void record_admission(struct pod_record *r, const char *reason, const char *message);
/* The pod had ended before it was admitted and has no directory, so there is nothing to clean up. */
void record_nothing_created(struct pod_record *r);
/* The pod was rejected, but has a directory from a kubelet or a lost record. Its volumes must be torn down. */
void record_directory_found(struct pod_record *r);

/* The ids of the pod's own user namespace. Nothing is made for it before they are on disk. */
void record_user_namespace(struct pod_record *r, const struct rt_ids *users);
/* If a pod gains or loses its exclusive CPUs while it runs, a resize lifts or restores its CPU quotas. */
void record_exclusive_cpus(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           bool has_them);

/* Returns true if a container's start waits for a synced save of the record. */
bool pod_record_needs_sync(const struct pod_record *r);
void record_sync_start(struct pod_record *r); /* A synced save of the record has begun. */
void record_save_result(struct pod_record *r, bool failed);

/* Other resources have been allocated: those of to, instead of those of from. */
void record_resize(struct pod_record *r, const struct k8s_pod *from, const struct k8s_pod *to,
                   struct pod_events *events);
/* What this agent has run without the API server may have crashed for want of a token: its back-off is cut to 10 s. */
void record_source_restored(struct pod_record *r);
/* Other resources are desired, and cannot be had now; why NULL: none are. */
void record_resize_pending(struct pod_record *r, const struct k8s_pod *desired, const struct admission_result *why,
                           struct pod_events *events);

/* What the pod asks for and does not get (unsupported.h); NULL: nothing. */
void record_unsupported(struct pod_record *r, const char *message);
/* The pod waits in the same way, but is reported as Ready, because the node does its job (network_pods.h). */
void record_replaced(struct pod_record *r, const char *message);

/* The pod is to end within grace_ms. The first reason wins; the time to live only ever gets shorter. */
void record_stop(struct pod_record *r, enum stop_reason why, int64_t grace_ms, const struct now *now);
/* The node wants the pod gone: phase Failed with this reason, unless it ends for another one already. grace_ms as the
 * eviction allows. */
void record_eviction(struct pod_record *r, const char *reason, const char *message, int64_t grace_ms,
                     const struct now *now);

/* status was computed (and is going to be reported): phase, addresses, conditions with their times. */
void record_status(struct pod_record *r, const struct k8s_pod_status *status);

/* Returns the grace period of the pod's deletion, or else that of its spec. pod may be NULL. */
int64_t deletion_grace_ms(const struct k8s_pod *pod);
