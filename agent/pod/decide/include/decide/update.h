/* SPDX-License-Identifier: Apache-2.0 */
/*
 * update.h - the only functions that change a pod's record. They are pure, apart from the record that they are given.
 *
 * They are called in the order in which things happen: a state is observed, an action starts, it has a result, and a
 * status is computed. Events are appended to "events", which may be NULL.
 */
#pragma once

#include "decide/admission.h"
#include "decide/observed.h"

/* Merges the state of the runtime and of the source into the record. pod is NULL for an orphan. Each pass calls this
 * before pod_plan() and pod_status(). */
void record_observed_state(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* The action is about to be started. */
void record_action_start(struct pod_record *r, const struct k8s_pod *pod, const struct pod_action *a,
                         const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* The action has ended. The strings of the result are borrowed. */
void record_action_result(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* Records a probe's verdict about one run. Returns false if that changes nothing, or if the run is over. */
bool record_probe_result(struct pod_record *r, const char *container, uint32_t attempt, enum probe_kind kind,
                         enum probe_verdict verdict);

/* Records the result of admission, once. reason is NULL if the pod is admitted. */
void record_admission(struct pod_record *r, const char *reason, const char *message);
/* The pod had ended before it was admitted and has no directory, so there is nothing to clean up. */
void record_nothing_created(struct pod_record *r);
/* The pod was rejected, but has a directory from a kubelet or a lost record. Its volumes must be torn down. */
void record_directory_found(struct pod_record *r);

/* Records the ID range of the pod's user namespace. No sandbox is created before it is on disk. */
void record_user_namespace(struct pod_record *r, const struct rt_ids *users);
/* If a pod gains or loses its exclusive CPUs while it runs, a resize lifts or restores its CPU quotas. */
void record_exclusive_cpus(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           bool has_them);

/* Returns true if a container's start waits for a synced save of the record. */
bool pod_record_needs_sync(const struct pod_record *r);
void record_sync_start(struct pod_record *r); /* A synced save of the record has begun. */
void record_save_result(struct pod_record *r, bool failed);

/* The resources of "to" have been allocated in place of those of "from". */
void record_resize(struct pod_record *r, const struct k8s_pod *from, const struct k8s_pod *to,
                   struct pod_events *events);
/* A container that ran without the API server may have crashed for lack of a token. This cuts its back-off to 10 s. */
void record_source_restored(struct pod_record *r);
/* A resize is requested, but is deferred or infeasible. why is NULL if none is requested any more. */
void record_resize_pending(struct pod_record *r, const struct k8s_pod *desired, const struct admission_result *why,
                           struct pod_events *events);

/* The pod uses a feature that the node does not support (unsupported.h). message is NULL if it uses none. */
void record_unsupported(struct pod_record *r, const char *message);
/* The pod waits in the same way, but is reported as Ready, because the node does its job (network_pods.h). */
void record_replaced(struct pod_record *r, const char *message);

/* The pod must end within grace_ms. The first reason stays, and the grace period can only get shorter. */
void record_stop(struct pod_record *r, enum stop_reason why, int64_t grace_ms, const struct now *now);
/* The machine goes down in left_ms, so a hold must not prolong the pod's stop beyond that. */
void record_stop_deadline(struct pod_record *r, int64_t left_ms, const struct now *now);
/* The node evicts the pod. Its phase becomes Failed with this reason, unless it is already ending for another. */
void record_eviction(struct pod_record *r, const char *reason, const char *message, int64_t grace_ms,
                     const struct now *now);

/* A new agent calls this for each stored pod. If a node shutdown has ended the pod without the API server learning of
 * it, the pod becomes active again, and the result is true. pod may be NULL. */
bool record_withdraw_shutdown(struct pod_record *r, const struct k8s_pod *pod);

/* Records the phase and the conditions of a status that is about to be reported. */
void record_status(struct pod_record *r, const struct k8s_pod_status *status);

/* Returns the grace period of the pod's deletion, or else that of its spec. pod may be NULL. */
int64_t deletion_grace_ms(const struct k8s_pod *pod);
