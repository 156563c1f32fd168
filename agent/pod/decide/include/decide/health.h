/* SPDX-License-Identifier: Apache-2.0 */
/*
 * health.h - whether a container is started and ready, from what its probes and its postStart hook have said.
 *
 * Whoever probes counts answers against the thresholds of the probe and reports a verdict when it changes
 * (record_probe_result()): only then is the pod reconciled. Verdicts are facts about one run. They are remembered
 * with the record, so that a new agent neither takes a pod's readiness away nor asks startup probes again.
 *
 *   startup    until it has passed, the container is not started, and the other two are not asked; failed: killed
 *   readiness  until it has passed, the container is not ready; it is asked until the container ends
 *   liveness   failed: the container is killed, and started again as its restart policy says
 *
 * Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "decide/containers.h"

struct arena;
struct container_record;
struct pod_policy;
struct pod_record;

enum probe_kind { PROBE_STARTUP, PROBE_READINESS, PROBE_LIVENESS, PROBE_KIND_NR };
enum probe_verdict { PROBE_UNDECIDED, PROBE_PASSED, PROBE_FAILED, PROBE_VERDICT_NR };

struct run_health { /* all zero: a run that has just begun */
    enum probe_verdict probes[PROBE_KIND_NR];
};

const struct k8s_probe *probe_of(const struct k8s_container *spec, enum probe_kind kind); /* NULL: it has none */
/* Returns true if the current run has passed the probe, or has no such probe. */
bool container_has_passed(const struct container_ref *c, const struct container_record *rec, enum probe_kind kind);
/* rec may be NULL: then neither. */
bool container_is_started(const struct container_ref *c, const struct container_record *rec);
bool container_is_ready(const struct container_ref *c, const struct container_record *rec);
/* Returns true for an init container that has not succeeded, and for a sidecar that has not started or is stopping. */
bool container_delays_initialization(const struct container_ref *c, const struct container_record *rec);

/* The probe that has said of the current run that it is to be killed; also true of a run that has ended since.
 * PROBE_KIND_NR: none. */
enum probe_kind container_failed_probe(const struct container_record *rec);

/* Where the pod is reached; NULL: nowhere yet. Borrowed. */
const char *pod_address(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy);

/* One probe that is to be asked from now on. Borrowed from the pod and its record. */
struct probe_target {
    const struct k8s_container *spec; /* the container; its ports have names that probes may use */
    const struct k8s_probe *probe;
    enum probe_kind kind;
    uint32_t attempt;           /* the run that a verdict is about */
    const char *id;             /* of the container, the runtime's */
    const char *address;        /* where the pod is reached; NULL: nowhere yet */
    int64_t started_boot_ns;    /* initialDelaySeconds counts from then */
    enum probe_verdict verdict; /* the one that holds */
};

/* All that is to be asked of a pod's running containers; of a pod that is being stopped, readiness alone. In the arena;
 * *ret is NULL when there is nothing, or the arena is full. Returns how many. */
size_t probe_targets(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy,
                     struct arena *arena, const struct probe_target **ret);
