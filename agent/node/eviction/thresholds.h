/* SPDX-License-Identifier: Apache-2.0 */
/* thresholds.h - compares the node's free resources with the eviction thresholds. Pure. */
#pragma once

#include "config/config.h"
#include "k8s/quantity.h"
#include "node_status/pressure.h"

enum eviction_signal {
    SIGNAL_MEMORY,
    SIGNAL_PODS_MEMORY, /* the memory that is left in the cgroup of all pods */
    SIGNAL_NODEFS,
    SIGNAL_NODEFS_INODES,
    SIGNAL_IMAGEFS,
    SIGNAL_IMAGEFS_INODES,
    SIGNAL_PIDS,
    SIGNAL_NR,
};

enum eviction_resource { RESOURCE_MEMORY, RESOURCE_STORAGE, RESOURCE_INODES, RESOURCE_PIDS };

const char *eviction_signal_name(enum eviction_signal signal);       /* "memory.available" */
const char *eviction_resource_name(enum eviction_resource resource); /* "ephemeral-storage" */

static inline bool resource_is_disk(enum eviction_resource resource)
{
    return resource == RESOURCE_STORAGE || resource == RESOURCE_INODES;
}

struct observations {
    struct observation {
        int64_t available, capacity; /* Both are -1 if the measurement has failed. */
    } of[SIGNAL_NR];
    bool dedicated_imagefs;  /* Images and writable layers are on another file system than volumes. */
    int64_t swap_free_bytes; /* This and the next are 0 unless pods may sleep. */
    double swap_cost;        /* See machine_swap_cost(). */
    int64_t boot_ms;
};

struct threshold {
    enum eviction_signal signal;
    const char *value, *min_reclaim; /* Both are borrowed from the configuration. min_reclaim may be NULL. */
    int64_t grace_ms;                /* A threshold without a grace period is a hard one. */
    bool met;
    int64_t met_since_ms;
    bool reclaiming; /* The threshold has been met for its grace period. It stays met until min_reclaim is free too. */
};

struct thresholds {
    /* Each signal can have a hard and a soft threshold. The two of SIGNAL_MEMORY can apply to the pods' cgroup too. */
    struct threshold items[2 * SIGNAL_NR + 2];
    size_t len;
    int64_t transition_ms;
    bool conditions[NODE_PRESSURE_NR];
    int64_t last_met_ms[NODE_PRESSURE_NR];
};

/* A shortage is a threshold that calls for an eviction. */
struct shortage {
    enum eviction_signal signal;
    enum eviction_resource resource;
    struct k8s_quantity threshold, available;
    bool hard;
    bool on_nodefs, on_imagefs; /* For a disk resource, both are set if the node has only one file system. */
};

void thresholds_init(struct thresholds *t, const struct config *config);
/*
 * Updates the thresholds and the conditions. Returns true if there is a shortage, and stores the most urgent one:
 * memory precedes the other resources, and a hard threshold precedes a soft one. A signal that could not be measured
 * keeps its state and its condition, but causes no eviction.
 */
bool thresholds_update(struct thresholds *t, const struct observations *now, struct shortage *ret);
/*
 * Returns the time until the next check, between 250 ms and 10 s. It is half of the time in which the current rate of
 * consumption would reach a threshold, and at most one second more than the node's CPUs need to reach one.
 */
int64_t thresholds_check_interval_ms(const struct thresholds *t, int64_t cpus, const struct observations *before,
                                     const struct observations *now);
/* Returns the memory usage of all pods at which they reach their first threshold, or limit_bytes if they have none. */
int64_t thresholds_pods_memory_bytes(const struct thresholds *t, int64_t limit_bytes);
/* Returns the memory that is available above the nearest threshold, or INT64_MAX if none could be measured. */
int64_t thresholds_memory_headroom(const struct thresholds *t, const struct observations *now);
