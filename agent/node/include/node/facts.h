/* SPDX-License-Identifier: Apache-2.0 */
/*
 * facts.h - what this machine is, and how full it is.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "k8s/quantity.h"
#include "rt/container.h"

struct err;

#define KUBERNETES_VERSION "v1.37.0" /* whose node this is like: versions of clusters are compared with it */

struct node_facts {
    char *name;  /* of the node: --hostname-override or the host's name, in lower case */
    char **ips;  /* addresses of the node, the primary one first, at most one of each family; ends in NULL */
    char *no_ip; /* why there is none yet: no lease, no cable; NULL: there is one */
    int64_t cpus;
    int64_t reserved_cpus; /* So many of reservedSystemCPUs are online. */
    int64_t memory_bytes, hugepages_bytes, swap_bytes;
    struct rt_hugepages hugepages;
    int64_t nodefs_bytes; /* of the file system that holds root_dir */
    int64_t pids;         /* the most processes and threads; -1: not known */
    char *machine_id, *system_uuid, *kernel_version, *os_image;
    const char *boot_id;
    const char *architecture; /* "amd64" */
    bool in_user_namespace;   /* the agent itself */
};

/* Blocking (small files). server: the API server's URL, for the address that it sees; NULL: not known. A
 * wrong --node-ip or name is named in the error. */
int node_facts_measure(const struct config *config, const char *server, struct node_facts *ret, struct err *err);
/* Reads the pool of each page size. sys is "/sys". A lack of memory or descriptors is stored in *shortage. */
void node_hugepages_measure(const char *sys, struct rt_hugepages *ret, struct err *shortage);
/* Updates f, except for the name, which identifies this node, and for an address that has gone. Sizes that differ by
 * less than a hundredth count as equal: some file systems and memory balloons never rest. False: nothing has
 * changed. */
bool node_facts_follow(struct node_facts *f, struct node_facts *now);
/* -EINVAL: more is held back from pods than this machine has; in the kubelet's words. Pure. */
int node_resources_check(const struct node_facts *facts, const struct config *config, struct err *err);
/* What all pods together may have: this machine, less what is reserved if enforceNodeAllocatable has "pods". Pure. */
struct rt_resources node_pods_limits(const struct node_facts *facts, const struct config *config);
/* What is reserved, as limits of the group of those for whom it is; cpu_alone: nothing else is held to it. Pure. */
struct rt_resources node_reserved_limits(const struct config_map *reserved, bool cpu_alone);
void node_facts_done(struct node_facts *f);
DEFINE_CLEANUP_DONE(struct node_facts, node_facts_done)

enum node_pressure { NODE_MEMORY_PRESSURE, NODE_DISK_PRESSURE, NODE_PID_PRESSURE, NODE_PRESSURE_NR };

struct node_usage { /* -1: not known */
    int64_t memory_available_bytes, memory_bytes;
    int64_t nodefs_available_bytes, nodefs_bytes, nodefs_inodes_free, nodefs_inodes;
    int64_t imagefs_available_bytes, imagefs_bytes, imagefs_inodes_free, imagefs_inodes;
    int64_t pids_available, pids;
    bool dedicated_imagefs;
    int64_t waiting_percent; /* of the last minute, for cpu, memory or disks: the worst of them */
};
/* Returns 1 if images and writable layers are on another file system than volumes, 0 if not, or an error. */
int node_has_dedicated_imagefs(const struct config *config, const char *images_dir, struct err *err);
/* Reads a few small files of the kernel and calls statfs(2) twice. images_dir is a backend's, or NULL if unknown. */
void node_usage_measure(const struct config *config, const char *images_dir, struct node_usage *ret);

/* The memory of the machine, by the kubelet's definitions. All members are -1 if it cannot be measured. */
struct node_memory {
    int64_t capacity_bytes;
    int64_t usage_bytes;       /* the usage of the root cgroup: anonymous memory and the page cache */
    int64_t working_set_bytes; /* the usage less the inactive page cache */
    int64_t available_bytes;   /* the capacity less the working set and the pool of huge pages */
    int64_t rss_bytes, cache_bytes, mapped_bytes;
};
/* sys and proc are "/sys" and "/proc". */
void node_memory_measure(const char *sys, const char *proc, struct node_memory *ret);

struct node_used { /* by all of the machine's processes. cpu_ns and faults: since the boot. Below 0: not known */
    int64_t cpu_ns, cpu_user_ns;
    struct node_memory memory;
    int64_t swap_bytes, swap_total_bytes;
    int64_t page_faults, major_page_faults;
};
void node_used_measure(struct node_used *ret); /* any thread */
