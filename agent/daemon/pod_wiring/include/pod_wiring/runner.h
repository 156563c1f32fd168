/* SPDX-License-Identifier: Apache-2.0 */
/*
 * runner.h - pods on this machine: settings from the configuration, and the ports
 * that are the same whoever wants the pods (volumes, small files, records) around struct pods.
 */
#pragma once

#include "base/cleanup.h"
#include "config/config.h"
#include "pod/pods.h"

struct loop;
struct err;
struct csi;
struct node_cgroups;
struct buf;

struct runner {
    struct pods *pods;
    struct pod_settings settings;   /* filled by whoever knows the node; then pods_settings_changed() */
    struct pod_providers providers; /* what the pods stand on */
    struct eviction *eviction;
    /* private */
    struct csi *csi;
    struct checks *checks;
    struct port_lookups *port_lookups; /* may be NULL */
    struct node_cgroups *cgroups;
    struct pod_meter meter;
    char *seccomp_dir, *no_users;
    struct json_pair *default_sysctls; /* The strings belong to the configuration. */
};

/* The features that the node declares. A Node lists them sorted by name. */
#define RUNNER_CLAIM_FEATURES "DRAExtraNodeAllocatableResources", "DRAOptionalNodeOperations"
#define RUNNER_POD_FEATURES                                                                     \
    "InPlacePodLevelResourcesVerticalScaling", "InPlacePodVerticalScalingInitContainers",       \
        "InPlacePodVerticalScalingMemoryBackedVolumes", "RestartAllContainersOnContainerExits", \
        "VolumeBindMountOptions"

struct runner_opts {
    const struct config *config; /* borrowed until runner_free(), as all pointers here */
    struct rt_runtime *runtime;
    struct node_cgroups *cgroups;
    struct pod_cluster *cluster;
    struct pod_cluster *mirrors; /* as in struct pod_providers */
    struct pod_refs *refs;
    struct csi *csi;                               /* NULL: there are no storage drivers */
    struct devices *devices;                       /* NULL: none */
    struct pod_pinning *pinning;                   /* likewise */
    struct pod_network_policy *network_policy;     /* likewise */
    struct pod_foreign_policies *foreign_policies; /* likewise */
    struct pod_services *services;                 /* likewise */
    const char *node_name;
    const char *const *host_ips; /* NULL-terminated, the primary one first */
    const char *record_dir;      /* what must survive a reboot; play puts it where the boot takes it */
    const char *links_dir;       /* NULL: no /var/log/containers */
    int64_t log_grace_ms;        /* how long the logs of a deleted pod stay in place */
    const char *crash_log_path;  /* NULL: crashes are not recorded, and no pod is quarantined */
};

/* Reads the records of a predecessor; blocks: start only. */
int runner_new(struct loop *loop, const struct runner_opts *opts, struct runner **ret, struct err *err);
/* No pod may be left. Call runtime_stack_close() first: nothing may answer any more. */
struct runner *runner_free(struct runner *r); /* NULL */
DEFINE_CLEANUP(struct runner *, runner_free)
