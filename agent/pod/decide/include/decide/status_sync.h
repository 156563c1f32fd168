/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status_sync.h - decides when a pod's status is sent to the API server. Pure, apart from the state that it is given.
 *
 * At most one request is in flight, so phases arrive in order. Changes in the meantime are combined into the next
 * request. If a response is lost, the server has either the old or the new status, so the same status is sent again
 * before any newer one.
 *
 * A computed status also follows the object: it has the conditions of other controllers, and later transition times.
 * Such a change keeps the revision and is not sent. Otherwise a webhook that changes each write would cause the next.
 *
 * The functions keep record->live.status_delivered current.
 */
#pragma once

#include "decide/observed.h"
#include "k8s/writer.h"

struct status_snapshot {
    struct arena *arena;                 /* counted; it holds all of status */
    const struct k8s_pod_status *status; /* NULL: none */
    uint64_t revision;
};

struct status_sync {                 /* All zero is the initial state. */
    struct status_snapshot latest;   /* computed last */
    struct status_snapshot sent;     /* in flight, or to be sent again */
    struct status_snapshot accepted; /* what the server has */
    uint64_t hash, revision;         /* of the agent's own fields in latest */
    int64_t pending_since_boot_ns;   /* since when the server has lacked the latest status */
    bool in_flight;
    bool address_is_awaited; /* The caller sets it. A status with a new address is then not held back. */
    bool is_final;           /* The object shows the final status, so the three snapshots are empty. */
    bool was_observed; /* The object has had its phase and conditions, so another client has made any later change. */
    bool is_shown;     /* The object shows all of it. A difference in the details may come from an old watch event. */
    bool was_resent;   /* This revision was sent again because the object never showed it. */
    uint64_t rejected_revision; /* by the last response, or 0. The back-off then applies to no other revision. */
    struct retry retry;
    struct k8s_writer writer;
};
void status_sync_done(struct status_sync *s);

/* ---- Inputs ---- */

/* Sets and returns is_final. No status needs to be computed while it is true. */
bool status_sync_check_final(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r,
                             const struct pod_observed *observed);
/* Copies a newly computed status. Returns 1 if it differs from the latest one, 0 if not, or -E2BIG. */
int status_sync_set(struct status_sync *s, struct pod_record *r, const struct k8s_pod_status *status,
                    const struct now *now, struct arena *scratch);
/* Compares a new version of the object with the latest status. Returns true if the object shows that status. */
bool status_sync_observe(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r);
/* Returns true if the object should show the accepted status soon. Otherwise, call status_sync_verify() then. */
bool status_sync_is_unverified(const struct status_sync *s);
/* The object has not shown the status in time, so it is sent again. Returns false if a newer one is on its way. */
bool status_sync_verify(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r);

/* ---- Sending ---- */

/* Returns the boot time until which a pending status is held back or waits for a retry. It may be 0 or in the past. */
int64_t status_sync_due(const struct status_sync *s, const struct k8s_pod *pod, const struct pod_record *r,
                        const struct now *now);
/* Returns true if a pending status shows an exit. It is sent only once the record has been saved. */
bool status_sync_awaits_save(const struct status_sync *s);
/* Returns the status to send now, or NULL. The caller must go on with status_sync_begin() or status_sync_accept(). */
const struct k8s_pod_status *status_sync_next(struct status_sync *s, const struct k8s_pod *pod,
                                              const struct pod_record *r, const struct now *now);

struct status_patch { /* Both hold only the agent's own fields. They borrow from the snapshots and the pod. */
    const struct k8s_pod_status *before, *after;
};
/* Returns true if the patch must be sent. Returns false if the server already has all of it. */
bool status_sync_begin(struct status_sync *s, const struct k8s_pod *pod, const struct now *now, struct arena *arena,
                       struct status_patch *ret);
/* The server has the status of status_sync_next(). */
void status_sync_accept(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r);
/* The request has ended with this result, 0 or a negative errno. Returns false if it will be retried. */
bool status_sync_end(struct status_sync *s, const struct k8s_pod *pod, struct pod_record *r, int result,
                     const struct pod_policy *policy, const struct now *now);
