/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage.h - measures the resource usage of pods, for metrics, statistics and eviction.
 *
 * Nothing is measured without a request. The event loop lists the pods, and a worker reads their many small files:
 *
 *     u = rt_usage_list(arena, cgroups, runtime);                           on the loop
 *     rt_usage_measure(u, RT_USAGE_PODS | RT_USAGE_NETWORK);                on a worker; u is immutable afterwards
 */
#pragma once

#include "cgroup/cgroup.h"
#include "rt/runtime.h"

struct arena;

struct rt_usage_interface { /* The counters are seen from inside the pod. */
    const char *name;
    uint64_t rx_bytes, rx_packets, rx_errors, rx_dropped;
    uint64_t tx_bytes, tx_packets, tx_errors, tx_dropped;
};

struct rt_usage_group {
    const char *path; /* below each hierarchy, with the prefix: "/kubepods/burstable/podUID" */
    bool known;       /* false: the cgroup was removed before it could be measured */
    int64_t wall_ns;  /* when it was measured */
    struct rt_cgroup_usage used;
    const struct rt_cgroup_io *io;
    size_t io_len;
};

struct rt_usage_files { /* the open files of a container's processes */
    bool known;
    uint64_t descriptors, sockets;
    uint64_t soft_limit; /* RLIMIT_NOFILE of the main process */
};

struct rt_usage_container {                   /* a running container */
    const char *id, *name, *image, *log_path; /* log_path: absolute */
    uint32_t attempt;
    int64_t started_wall_ns, pid;
    struct rt_resources resources;
    struct rt_usage_group group;
    uint64_t processes;
    struct rt_usage_files files;
    const char *layer_dir; /* The writable layer. If it is NULL, only the reported size is known. */
    struct rt_container_stats reported;
    int64_t reported_wall_ns; /* It is 0 if the backend has reported nothing. */
};

struct rt_usage_inactive { /* the files of a container that does not run */
    const char *layer_dir; /* If it is NULL, only the reported size is known. */
    const char *log_path;  /* NULL if the container has a newer run, whose log is in the same directory */
    struct rt_container_stats reported;
};

struct rt_usage_pod { /* a pod whose sandbox is ready */
    const char *uid, *name, *namespace_, *sandbox_id;
    int64_t created_wall_ns;
    bool own_network, cgroup_is_absolute;
    struct rt_resources resources;
    struct rt_usage_group group;
    const struct rt_usage_interface *interfaces;
    size_t interfaces_len;
    struct rt_usage_container *containers;
    size_t containers_len;
    struct rt_usage_inactive *inactive;
    size_t inactive_len;
};

struct rt_usage {
    struct arena *arena;
    const struct rt_cgroups *cgroups;
    struct rt_usage_pod *pods;
    size_t len;
    bool has_slices; /* A backend keeps its pods in systemd slices. */
    /* The following fields describe the default backend. */
    const char *images_dir, *layers_dir;
    uint64_t images_bytes, images_inodes;
};

/* Lists the pods of all backends. cgroups is borrowed until the measurement has ended. */
struct rt_usage *rt_usage_list(struct arena *arena, const struct rt_cgroups *cgroups, struct rt_runtime *runtime);

enum {
    RT_USAGE_CONTAINERS = 1, /* the containers' cgroups */
    RT_USAGE_PODS = 2,       /* the pods' cgroups */
    RT_USAGE_NETWORK = 4,
    RT_USAGE_IO = 8,            /* the I/O of the measured cgroups */
    RT_USAGE_ONLY_TOTALS = 16,  /* of each cgroup only RT_CGROUP_TOTALS */
    RT_USAGE_ONLY_SUMMARY = 32, /* of each cgroup also the memory limit and the pressures, and the pids of a pod */
    RT_USAGE_PROCESSES = 64,    /* the processes of the measured containers, and their open files */
};
/* The memory limit and the counters of a CPU quota are read only for the pods and containers that have one. */
void rt_usage_measure(struct rt_usage *u, unsigned what);
/* Measures one cgroup. path has no prefix, as in "/kubepods". */
struct rt_usage_group rt_usage_group(const struct rt_cgroups *cgroups, const char *path, struct arena *arena, bool io);
/* Measures a parent of pods. With has_slices, the totals include those of the slice of that name. */
struct rt_usage_group rt_usage_parent(const struct rt_cgroups *cgroups, bool has_slices, const char *path,
                                      struct arena *arena, bool io);
bool rt_usage_has_slices(struct rt_runtime *runtime);
/* Reads at most *links_left links in /proc to find the sockets, and subtracts those that it has read. Blocking. */
struct rt_usage_files rt_usage_files_of(const pid_t *pids, size_t len, int64_t main_pid, size_t *links_left);
/* Parses /proc/PID/net/dev into the arena. It omits lo and the node's ends of pods' veth pairs. Pure. */
size_t rt_usage_interfaces(const char *text, struct arena *arena, const struct rt_usage_interface **ret);
