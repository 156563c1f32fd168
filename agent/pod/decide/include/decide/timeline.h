/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline.h - where the time of a pod's last start went. Pure.
 *
 * Each pass says which steps are in progress, so the timeline needs no hook in any of them. It begins with the pod's
 * arrival or with the exit of a container that restarts, and ends when the pod is ready. No decision depends on it, and
 * it is not saved.
 */
#pragma once

#include "base/buf.h"
#include "decide/observed.h"

enum pod_timeline_step {
    TIMELINE_ADMISSION,
    TIMELINE_OBJECTS,
    TIMELINE_VOLUMES,
    TIMELINE_DEVICES,
    TIMELINE_SANDBOX,
    TIMELINE_POLICY_RULES,
    TIMELINE_ADDRESS,
    TIMELINE_READINESS_GATES,
    TIMELINE_POD_STEP_NR,
};

enum container_timeline_step {
    TIMELINE_BACKOFF,
    TIMELINE_PREFETCH,
    TIMELINE_PULL,
    TIMELINE_CREATE,
    TIMELINE_START,
    TIMELINE_RUN, /* of an init container */
    TIMELINE_STARTUP_PROBE,
    TIMELINE_READINESS_PROBE,
    TIMELINE_CONTAINER_STEP_NR,
};

struct timeline_span {     /* A step that is retried lasts from its first begin to its last end. */
    int64_t begin_boot_ns; /* 0: the step has not occurred */
    int64_t end_boot_ns;   /* 0: it is in progress */
};

struct container_timeline {
    struct timeline_span steps[TIMELINE_CONTAINER_STEP_NR];
    int64_t process_boot_ns;   /* the start of its process, from which initialDelaySeconds counts */
    int64_t listening_boot_ns; /* when it began to listen on the port of a probe; 0 if that is unknown */
    bool pull_has_failed;
    bool has_exited; /* The end of a probe's step is then no sign that it has passed. */
};

struct pod_timeline {      /* All zero: this agent has not seen a start. */
    int64_t begin_boot_ns; /* 0: there is no timeline */
    int64_t end_boot_ns;   /* 0: the start is in progress */
    bool is_restart;
    bool became_ready;
    uint64_t restarts; /* that have begun, of all containers */
    struct timeline_span steps[TIMELINE_POD_STEP_NR];
    struct container_timeline *containers; /* in the order of containers_at(), without ephemeral ones */
    size_t containers_len;
};

void pod_timeline_done(struct pod_timeline *t);
/* Call it at the end of each pass. arrival_boot_ns is 0 if an earlier agent has admitted the pod. */
void pod_timeline_update(struct pod_timeline *t, const struct k8s_pod *pod, const struct pod_record *r,
                         const struct pod_observed *observed, int64_t arrival_boot_ns, const struct now *now);
void pod_timeline_record_listening(struct pod_timeline *t, const struct k8s_pod *pod, const char *container,
                                   const struct now *now);

/* Appends the steps in the order of their begin, and the largest wait that the pod's owner can remove. */
void pod_timeline_describe(const struct pod_timeline *t, const struct k8s_pod *pod, const struct now *now,
                           struct buf *out);
