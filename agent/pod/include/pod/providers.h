/* SPDX-License-Identifier: Apache-2.0 */
/*
 * providers.h - the providers through which pods reach the outside world. Each has a header of its own.
 *
 * The cluster and the references are tables of functions, because the agent and `oarsman play` implement them
 * differently. The others are plain functions, which the simulator replaces at link time (tests/sim/world_providers.c).
 */
#pragma once

#include "pod/cluster.h"
#include "pod/devices.h"
#include "pod/files.h"
#include "pod/probes.h"
#include "pod/refs.h"
#include "pod/store.h"
#include "pod/volumes.h"
#include "rt/runtime.h"

struct loop;

struct pod_memory {         /* 0 if unknown */
    int64_t resident_bytes; /* the working set */
    int64_t swap_bytes;
};

struct pod_meter {
    /* Returns the memory working set of a pod's cgroup in bytes, or 0 if it is unknown. Reads a few small files. */
    uint64_t (*working_set)(struct pod_meter *m, const struct rt_sandbox *sandbox);
    uint64_t (*cpu_time)(struct pod_meter *m, const struct rt_sandbox *sandbox); /* likewise, in nanoseconds */
    struct pod_memory (*memory)(struct pod_meter *m, const struct rt_sandbox *sandbox);
};

struct pod_providers {
    struct loop *loop;
    struct rt_runtime *runtime;
    struct pod_cluster *cluster;
    struct pod_cluster *mirrors; /* receives the statuses and deletions of static pods; NULL: the cluster does */
    struct pod_refs *refs;
    struct pod_volumes *volumes;
    struct pod_files *files;
    struct pod_log_grace *log_grace;         /* NULL: logs have no grace period. */
    struct pod_log_retention *log_retention; /* NULL: logs are removed after it. */
    struct pod_meter *meter;                 /* may be NULL */
    struct pod_store *store;
    struct probes *probes;
    struct hooks *hooks;
    struct devices *devices;                       /* may be NULL */
    struct pod_pinning *pinning;                   /* NULL: no CPU, memory or topology policy is in force. */
    struct pod_network_policy *network_policy;     /* may be NULL */
    struct pod_foreign_policies *foreign_policies; /* may be NULL */
    struct pod_services *services;                 /* NULL: no stop is held. */
    struct pod_sockets *sockets;                   /* NULL: no sandbox is drained, and services is NULL too. */
};
