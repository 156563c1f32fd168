/* SPDX-License-Identifier: Apache-2.0 */
/* decide_private.h - functions shared between the files of decide/. */
#pragma once

#include "decide/backoff.h"
#include "decide/plan.h"
#include "decide/run_stop.h"
#include "decide/status.h"
#include "decide/update.h"
#include "k8s/pod_status.h"
#include "rt/container.h"

/* ---- container_state.c ---- */

enum { EXIT_CODE_KILLED = 137 };   /* This is also used if the exit was not observed. */
enum { EXIT_CODE_REBOOTED = 255 }; /* containerd's code for a container that was killed by a reboot */

/* Returns the sandbox in which containers can be started, or NULL. pod may be NULL. */
const struct observed_sandbox *sandbox_usable(const struct k8s_pod *pod, const struct pod_observed *observed);
/* For these three, sandbox may be NULL. The last two ignore the runs that precede a restart of all containers. */
bool run_is_in_sandbox(const struct rt_container *run, const struct observed_sandbox *sandbox);
bool container_has_run_in_sandbox(const struct container_record *rec, const struct observed_sandbox *sandbox);
/* The init containers run once in each sandbox. The pod is initialized from its first main container on, and then
 * nothing waits for an init container or a sidecar any more. */
bool pod_is_initialized(const struct k8s_pod *pod, const struct pod_record *r, const struct observed_sandbox *sandbox);
/* Returns true if no more containers of the pod will be started. pod may be NULL. */
bool pod_ends(const struct k8s_pod *pod, const struct pod_record *r);
/* Returns true if the current run has ended and the container will not be restarted while the pod is wanted. */
bool container_is_done(const struct k8s_pod *pod, const struct container_ref *c, const struct container_record *rec);
/* Returns true if the container's spec no longer matches the existing container. */
bool container_is_changed(const struct container_ref *c, const struct container_record *rec);

/* Returns true if a container of the pod can trigger RestartAllContainers. */
bool pod_may_restart_all(const struct k8s_pod *pod);
/* These two are in plan/resize.c. The first requests a resize if a container runs with resources that differ from its
 * allocation. The second records the result of a resize. */
void resize_record_need(struct pod_record *r, const struct k8s_pod *pod);
void resize_record_result(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* Returns true if any part of the pod is running or may be about to run. */
bool pod_is_alive(const struct pod_record *r, const struct pod_observed *observed);
bool lane_is_busy(const struct pod_record *r); /* Checks all of the pod's lanes except the API lane. */
struct container_record *container_record_at(const struct pod_record *r, size_t i, const char *name);
/* Formats "name_namespace(uid)", the form in which messages name a pod. Returns out. */
const char *pod_display_name(const struct k8s_pod *pod, char *out, size_t size);

/* ---- backoff.c ---- */

/* Returns the time at which a failed pull changes from ErrImagePull to ImagePullBackOff, or 0 for never. */
int64_t pull_backoff_shown_boot_ns(const struct container_record *c);
/* Returns the earliest time of the pod's next restart of all containers. */
int64_t restart_all_due_boot_ns(const struct pod_record *r);

/* ---- plan/run_stop.c ---- */

/* Returns the reason why a created or running container must not go on although its pod does, or RUN_STOP_NONE. */
enum run_stop run_stop_cause(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed,
                             const struct container_record *rec);
/* Records the present cause for a running container, unless its stop has begun for a reason of at least that weight. */
void run_stop_record(struct container_record *rec, enum run_stop why, const struct now *now);
/* The run has exited. Drops a reason on which the agent has not acted. */
void run_stop_withdraw(struct container_record *rec);

/* ---- status/status.c ---- */

enum { STATUS_MAKING_MS = 1000 }; /* A status that only says that containers are being created may wait this long. */

/* Returns NULL if the status has no such condition. */
const struct k8s_pod_condition *condition_find(const struct k8s_pod_status *s, const char *type);

/* ---- status/container_status.c ---- */

struct container_status_in {
    const struct k8s_pod *pod;
    const struct pod_record *r;
    const struct pod_observed *observed;
    const struct pod_policy *policy;
    const struct now *now;
    bool over;            /* The reported phase is terminal. */
    bool was_initialized; /* An earlier status had the condition Initialized. */
    bool has_initialized; /* containers_have_initialized() */
    struct arena *arena;
};

/* Returns true if a finished pod had reached its main containers. */
bool containers_have_initialized(const struct container_status_in *in);
/* Fills the three lists of container statuses. Returns false if the arena is full. */
bool container_statuses(const struct container_status_in *in, struct k8s_pod_status *status);

/* Reconstructs a container run from its state in the API. Strings are borrowed. */
struct rt_container run_of_end(const struct k8s_container_state_terminated *reported, uint32_t attempt);
/* Returns the terminated state of the run that the status describes, even if the container is already waiting for a
 * restart. Returns NULL if the run has not ended. */
const struct k8s_container_state_terminated *run_reported_end(const struct k8s_container_status *reported);
/* ret_user provides the storage for the run's user. */
struct rt_container run_of_status(const struct k8s_container_status *reported, uint32_t attempt,
                                  struct rt_user *ret_user);
