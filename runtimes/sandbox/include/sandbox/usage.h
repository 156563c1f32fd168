/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage.h - what pods use: the one reading that metrics, statistics and eviction are made of.
 *
 * Nothing is measured before somebody asks. The loop lists what there is, a worker measures it and goes on with the
 * result, so that hundreds of small files hold up nobody:
 *
 *     u = rt_usage_list(arena, cgroups, sandboxes, containers, NULL);       on the loop
 *     rt_usage_measure(u, RT_USAGE_GROUPS | RT_USAGE_NETWORK);              on a worker; then it is as immutable
 */
#pragma once

#include "cgroup/cgroup.h"
#include "rt/runtime.h"

struct arena;

struct rt_usage_interface { /* as the pod sees it */
    const char *name;
    uint64_t rx_bytes, rx_packets, rx_errors, rx_dropped;
    uint64_t tx_bytes, tx_packets, tx_errors, tx_dropped;
};

struct rt_usage_group {
    const char *path; /* below each hierarchy, with the prefix: "/kubepods/burstable/podUID" */
    bool known;       /* false: it has gone meanwhile, and nothing of it was measured */
    int64_t wall_ns;  /* when it was measured */
    struct rt_cgroup_usage used;
    const struct rt_cgroup_io *io;
    size_t io_len;
};

struct rt_usage_container {                   /* one that runs */
    const char *id, *name, *image, *log_path; /* log_path: absolute */
    uint32_t attempt;
    int64_t started_wall_ns, pid;
    struct rt_resources resources;
    struct rt_usage_group group;
};

struct rt_usage_pod { /* one with a sandbox that is ready */
    const char *uid, *name, *namespace_, *sandbox_id;
    int64_t created_wall_ns;
    bool own_network;
    struct rt_resources resources;
    struct rt_usage_group group;
    const struct rt_usage_interface *interfaces;
    size_t interfaces_len;
    struct rt_usage_container *containers;
    size_t containers_len;
};

struct rt_usage {
    struct arena *arena;
    const struct rt_cgroups *cgroups;
    struct rt_usage_pod *pods;
    size_t len;
};

/* pod_uid: of one pod; NULL: of all. cgroups: borrowed until it is measured. */
struct rt_usage *rt_usage_list(struct arena *arena, const struct rt_cgroups *cgroups, struct rt_sandboxes *sandboxes,
                               struct rt_containers *containers, const char *pod_uid);

enum {
    RT_USAGE_CONTAINERS = 1, /* their groups */
    RT_USAGE_PODS = 2,       /* the pods' own groups */
    RT_USAGE_NETWORK = 4,
    RT_USAGE_IO = 8, /* of those groups that are measured */
};
void rt_usage_measure(struct rt_usage *u, unsigned what);
/* A group by its path without the prefix, "/kubepods". */
struct rt_usage_group rt_usage_group(const struct rt_cgroups *cgroups, const char *path, struct arena *arena, bool io);
/* The text of /proc/PID/net/dev, without lo and the node's ends of pods' links; in the arena. Pure */
size_t rt_usage_interfaces(const char *text, struct arena *arena, const struct rt_usage_interface **ret);
