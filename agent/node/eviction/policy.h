/* SPDX-License-Identifier: Apache-2.0 */
/* policy.h - decides which pod is evicted, with which message and grace period. Pure. */
#pragma once

#include "k8s/pod.h"
#include "thresholds.h"

struct arena;

enum { EVICTION_MIN_GRACE_MS = 1000 };

struct path_usage {
    const char *path;
    int64_t bytes, inodes;
};

struct container_usage { /* of one run; only the newest run of a container has the logs */
    const char *name;
    bool is_history; /* It has completed, or has a successor. An eviction frees its files, but no limit covers them. */
    int64_t working_set_bytes;
    struct path_usage layer, logs;
    struct path_usage termination_message; /* The container can write any amount to this file. */
};

struct volume_usage {
    const char *name;
    struct path_usage files;
};

/* A measurement fills in either the figures of the cgroups or those of the files. The others are zero. */
struct pod_usage {
    struct arena *arena; /* The arena holds this struct and everything that it points to. */
    const char *uid;
    bool complete; /* If a part could not be measured, the figures are lower bounds. */
    int64_t working_set_bytes, pids;
    int64_t swap_pool_bytes;            /* its estimated part of zram or zswap, which is outside of its cgroup */
    struct container_usage *containers; /* For cgroups the running ones, and for files all that the runtime has. */
    size_t containers_len;
    struct volume_usage *volumes; /* the volumes that count as ephemeral storage */
    size_t volumes_len;
    struct path_usage hosts; /* The containers can write to the pod's /etc/hosts. */
    bool dedicated_imagefs;
};

/* ---- node pressure ---- */

struct candidate {
    const struct k8s_pod *pod;
    const struct pod_usage *usage; /* NULL if the pod could not be measured */
    bool is_overcommitted;         /* It may sleep, so no real memory backs its request. */
};

/* Returns the pod's usage of the resource that is short, or -1 if it is unknown. */
int64_t policy_usage(const struct shortage *s, const struct pod_usage *usage);
/*
 * Returns the pod to evict, or NULL if all are critical. Pods that exceed their request come first, then those of lower
 * priority, then those with the larger excess. Requests play no part for PIDs and inodes. A pod whose usage is unknown
 * is taken to exceed its request by more than any other. Among the pods within their memory request, those that are
 * overcommitted come first.
 */
const struct candidate *policy_choose_victim(const struct shortage *s, const struct candidate *pods, size_t len);
/* Returns the kubelet's message for the pod's status and event, and the event's annotations, both in the arena. */
const char *policy_message(const struct shortage *s, const struct candidate *victim, struct arena *arena,
                           struct json_map *ret_annotations);
/* max_grace_s is evictionMaxPodGracePeriod. If it is negative, the pod's own grace period applies. */
int64_t policy_grace_ms(const struct shortage *s, const struct k8s_pod *pod, int64_t max_grace_s);

/* ---- local storage limits ---- */

enum storage_limit { STORAGE_LIMIT_VOLUME, STORAGE_LIMIT_POD, STORAGE_LIMIT_CONTAINER, STORAGE_LIMIT_NR };

const char *storage_limit_signal(enum storage_limit limit); /* "emptydirfs.limit" */
/* Returns the kubelet's message if the pod exceeds a limit, or else NULL. The message is in the arena. */
const char *policy_exceeded_limit(const struct k8s_pod *pod, const struct pod_usage *usage, struct arena *arena,
                                  enum storage_limit *ret_limit);
