/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container.h - what is known of one run of a container: one shape, from the supervisor's record through the agent's
 * decisions to the pod's record. A new fact is one row here, and the place that finds it out.
 *
 * Plain data, described by a table. A value that is kept is immutable and counted; to change a fact, copy the struct,
 * change the copy and keep that.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/json.h"
#include "rt/hugepages.h"

enum rt_container_state {
    RT_CONTAINER_NONE, /* its creation was cut short by our death: create with the same sandbox, name and attempt makes
                          it anew, remove takes its remains away */
    RT_CONTAINER_CREATED,
    RT_CONTAINER_RUNNING,
    RT_CONTAINER_EXITED,
    RT_CONTAINER_STATE_NR,
};
JSON_WORDS(rt_container_state);

#define RT_USER_FIELDS(F) /* what a container's first process got */ \
    F(value, int64_t, uid, "uid", JSON_ALWAYS)                       \
    F(value, int64_t, gid, "gid", JSON_ALWAYS)                       \
    F(values, int64_t, groups, "groups", 0) /* includes gid */
JSON_STRUCT(rt_user, RT_USER_FIELDS);

/* 0 means: not set. -1: unlimited, of cpu_quota_us and memory_bytes. Only cgroup v2 has memory.high, memory.min,
 * memory.low and a swap limit of its own; -1 removes them. Swap is for containers, which get none unless it is set. So
 * is the cpuset, whose fields are lists like "0-3,8", or NULL. */
#define RT_RESOURCES_FIELDS(F)                                 \
    F(value, uint64_t, cpu_shares, "cpuShares", 0)             \
    F(value, int64_t, cpu_quota_us, "cpuQuotaUs", 0)           \
    F(value, uint64_t, cpu_period_us, "cpuPeriodUs", 0)        \
    F(value, int64_t, memory_bytes, "memoryBytes", 0)          \
    F(value, int64_t, memory_high_bytes, "memoryHighBytes", 0) \
    F(value, int64_t, memory_min_bytes, "memoryMinBytes", 0)   \
    F(value, int64_t, memory_low_bytes, "memoryLowBytes", 0)   \
    F(value, int64_t, swap_bytes, "swapBytes", 0)              \
    F(inline, rt_hugepages, hugepages, "", 0)                  \
    F(value, int64_t, pids, "pids", 0)                         \
    F(value, const char *, cpuset_cpus, "cpusetCpus", 0)       \
    F(value, const char *, cpuset_mems, "cpusetMems", 0)       \
    F(value, int32_t, oom_score_adj, "oomScoreAdj", 0)
JSON_STRUCT(rt_resources, RT_RESOURCES_FIELDS);
/* Takes over the fields that are set in by. The strings are borrowed. */
void rt_resources_change(struct rt_resources *r, const struct rt_resources *by);
struct rt_resources rt_resources_copy(struct arena *a, const struct rt_resources *from); /* See arena_failed(). */
enum { RT_SHARES_PER_CPU = 1024, RT_SHARES_MIN = 2, RT_SHARES_MAX = 262144 };
uint64_t rt_cpu_shares(int64_t milli); /* for thousandths of a processor */

/* A runtime sizes a virtual machine by this. Unlike the pod's cgroup, it has a limit if any container has one. */
struct rt_sandbox_size {
    uint64_t cpu_shares, cpu_period_us;
    int64_t cpu_quota_us, memory_bytes; /* 0: no limit is set. A quota of -1 means exclusive CPUs. */
};

#define RT_IDS_FIELDS(F) /* of the node, that are 0, 1, … in a user namespace, for users and groups alike */ \
    F(value, uint32_t, first, "first", 0)                                                                      \
    F(value, uint32_t, len, "length", 0) /* 0: there is no such namespace */
JSON_STRUCT(rt_ids, RT_IDS_FIELDS);

#define RT_CONTAINER_FIELDS(F)                                                                                        \
    F(value, const char *, id, "id", 0)                                                                               \
    F(value, const char *, id_scheme, "idScheme", 0) /* "containerd"; NULL in the built-in backend */                 \
    F(value, const char *, sandbox_id, "sandboxID", 0)                                                                \
    F(value, const char *, name, "name", 0)                                                                           \
    F(value, uint32_t, attempt, "attempt", 0)                                                                         \
    F(word, rt_container_state, state, "state", 0)                                                                    \
    F(value, bool, unsupervised, "unsupervised", 0)        /* it runs, but its log and its exit code are lost */      \
    F(value, int64_t, created_wall_ns, "createdWallNs", 0) /* 0: not yet, as the other two */                         \
    F(value, int64_t, started_wall_ns, "startedWallNs", 0)                                                            \
    F(value, int64_t, finished_wall_ns, "finishedWallNs", 0)                                                          \
    F(value, int32_t, exit_code, "exitCode", 0)                                                                       \
    F(value, bool, oom_killed, "oomKilled", 0)                                                                        \
    F(value, const char *, reason, "reason", 0) /* of the end: "Completed", "Error", "OOMKilled", "StartError" … */ \
    F(value, const char *, message, "message", 0) /* text for people */                                               \
    F(value, const char *, warning, "warning", 0) /* about volumes that its program does not get */                   \
    F(value, const char *, image, "image", 0)     /* the reference it was made from */                                \
    F(value, const char *, image_id, "imageID", 0)                                                                    \
    F(value, const char *, log_path, "logPath", 0)       /* absolute */                                               \
    F(value, const char *, stop_signal, "stopSignal", 0) /* "SIGQUIT"; NULL: none is named (SIGTERM) */               \
    F(object, rt_user, user, "user", 0)                  /* NULL: not known */                                        \
    F(value, int64_t, pid, "pid", 0)                                                                                  \
    F(embed, rt_resources, resources, "resources", 0) /* that are in force */                                         \
    F(value, struct json_map, labels, "labels", 0)    /* opaque, as they were given */                                \
    F(value, struct json_map, annotations, "annotations", 0)
JSON_STRUCT(rt_container, RT_CONTAINER_FIELDS);

#define RT_LABEL_POD_UID "io.kubernetes.pod.uid" /* of a container's labels the one that a backend reads */

/* Nothing is known: all zero. Not counted: keeping and dropping it costs nothing. */
extern const struct rt_container rt_container_none;
/* A copy that stands by itself, with one reference, the caller's. */
const struct rt_container *rt_container_keep(const struct rt_container *like);
/* Of one that was kept, or rt_container_none; NULL stays NULL. */
const struct rt_container *rt_container_ref(const struct rt_container *c);
void rt_container_unref(const struct rt_container *c);
/* For backends: keeps now in *kept unless the same is kept there already, and returns what is kept then. */
const struct rt_container *rt_container_renew(const struct rt_container **kept, const struct rt_container *now);
/* json_hash() of one that was kept, or of rt_container_none; costs nothing. */
uint64_t rt_container_hash(const struct rt_container *c);
