/* SPDX-License-Identifier: Apache-2.0 */
/* manager.h - the private functions of this directory. */
#pragma once

#include "decide/quarantine.h"
#include "worker/worker.h"

/* ---- pods.c ---- */

/* Makes the pod an orphan, which is stopped and forgotten. w may be NULL. */
void worker_remove_source(struct pod_worker *w);

/* ---- reconcile.c ---- */

/* Runs one pass. */
void reconcile_pod(struct pod_worker *w);
/* Schedules a pass for each pod that has not finished. */
void pods_wake_active(struct pods *p);

/* ---- admission.c ---- */

/* Admits or rejects a new pod, and checks each new spec for fields that the node does not support. */
void worker_admit(struct pod_worker *w, const struct now *now, struct arena *arena);
/* Allocates the resources of a pending resize, if the node has them. */
void worker_admit_resize(struct pod_worker *w, const struct now *now, struct arena *arena, struct pod_events *events);
/* Returns true if the pod has its devices. An admitted pod may have to wait for them after a reboot. */
bool worker_has_devices(struct pod_worker *w, struct arena *arena);

/* ---- accounting.c ---- */

/* Updates what the pod counts for in the admission of others and in the QoS cgroups, at the end of its pass. */
void worker_account_resources(struct pod_worker *w);
/* Returns true for a DaemonSet's pod that a virtual node does not run. It holds nothing, and is never rejected. */
bool worker_is_skipped(const struct pod_worker *w);
/* Returns what the other pods hold, as it counts for the admission or the resize of this one. */
struct pod_ledger worker_ledger(struct pod_worker *w, const struct now *now, struct arena *arena);
/* Returns the node's allocatable resources without those of device plugins, which the device manager checks: it waits
 * for an absent plugin. with_devices includes those whose plugin is present. */
const struct k8s_resource_list *pods_allocatable(const struct pods *p, bool with_devices, struct arena *arena);
/* A pod that waits for its admission or its resize reserves what it has requested, so that no later pod takes it. */
void worker_reserve_resources(struct pod_worker *w);
void worker_release_reservation(struct pod_worker *w);

/* ---- recover.c ---- */

/* Creates a worker for each stored pod. This blocks. */
int pods_load(struct pods *p, struct err *err);
/* Creates a worker for each pod that the runtime has. */
void pods_adopt_running(struct pods *p);

/* ---- quarantine.c ---- */

enum quarantine pods_quarantine_level(const struct pods *p, const char *uid);
/* Returns true if the worker must have no pass. */
bool worker_is_quarantined(const struct pod_worker *w);
/* Returns true for a removed pod in permanent quarantine, once none of its containers runs. It will never go. */
bool worker_is_abandoned(const struct pod_worker *w);
/* Returns the source's pod with its reported status, or NULL if there is no such pod in quarantine. */
const struct k8s_pod *pods_quarantined_pod(const struct pods *p, const char *uid);
/* These follow pods_set(), pods_remove(), pods_stop() and pods_free(). */
void pods_quarantine_set(struct pods *p, struct k8s_object *object);
void pods_quarantine_remove(struct pods *p, const char *uid);
void pods_quarantine_stop(struct pods *p);
void pods_quarantine_done(struct pods *p);

/* ---- log_rotate.c ---- */

void log_rotation_start(struct pods *p);
void log_rotation_check(struct pod_worker *w); /* Checks one pod now. */
/* Undoes a rotation that the container has not completed before its exit. c may be NULL, or still be running. */
void log_rotation_undo(struct pod_worker *w, const struct rt_container *c);
