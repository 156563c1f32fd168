/* SPDX-License-Identifier: Apache-2.0 */
/* decide_private.h - what the parts of decide/ ask each other. */
#pragma once

#include "decide/backoff.h"
#include "decide/note.h"
#include "decide/plan.h"
#include "decide/status.h"
#include "k8s/pod_status.h"
#include "rt/container.h"

/* ---- situation.c: containers and sandboxes ---- */

enum { EXIT_CODE_KILLED = 137 };   /* also of one that nobody has seen end */
enum { EXIT_CODE_REBOOTED = 255 }; /* containerd's code for a container that has ended with the machine */

/* The sandbox in which containers can be started; NULL: there is none. pod may be NULL. */
const struct seen_sandbox *sandbox_usable(const struct k8s_pod *pod, const struct pod_observed *seen);
/* Nothing of it is started any more. pod may be NULL. */
bool pod_ends(const struct k8s_pod *pod, const struct pod_record *r);
/* Whether the current run has ended and there will be no other while the pod is wanted. */
bool container_is_done(const struct k8s_pod *pod, const struct container_ref *c, const struct container_record *rec);
/* The spec asks for another container than the one that there is. */
bool container_is_changed(const struct container_ref *c, const struct container_record *rec);

bool restart_all_may_be(const struct k8s_pod *pod); /* whether a container of the pod may ask for it */
/* resize.c: a container that runs with other resources than were allocated is to be resized; how a resize has ended */
void resize_see(struct pod_record *r, const struct k8s_pod *pod);
void resize_end(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                const struct pod_policy *policy, const struct now *now, struct pod_events *events);

/* Something of the pod runs, or may do so in a moment. */
bool pod_is_alive(const struct pod_record *r, const struct pod_observed *seen);
bool lane_is_busy(const struct pod_record *r); /* any lane of the pod but the API's */
struct container_record *record_of(const struct pod_record *r, size_t i, const char *name);
/* When the failure of a pull stops being shown as ErrImagePull and becomes ImagePullBackOff; 0: never. */
int64_t pull_backoff_shown_boot_ns(const struct container_record *c);
/* "name_namespace(uid)", as messages name a pod. Returns out. */
const char *pod_display_name(const struct k8s_pod *pod, char *out, size_t size);

/* ---- container_status.c ---- */

struct container_status_in {
    const struct k8s_pod *pod;
    const struct pod_record *r;
    const struct pod_observed *seen;
    const struct pod_policy *policy;
    const struct now *now;
    bool over; /* the phase that is reported is a terminal one */
    struct arena *arena;
};

/* Fills the three lists of container statuses. false: the arena is full. */
bool container_statuses(const struct container_status_in *in, struct k8s_pod_status *status);

/* A run of a container out of what the API shows. Strings are borrowed. */
struct rt_container run_of_end(const struct k8s_container_state_terminated *reported, uint32_t attempt);
/* The end of the run that the status is about; it may wait for the next one already. NULL: it has not ended. */
const struct k8s_container_state_terminated *run_reported_end(const struct k8s_container_status *reported);
/* ret_user: where the run's user is kept. */
struct rt_container run_of_status(const struct k8s_container_status *reported, uint32_t attempt,
                                  struct rt_user *ret_user);
