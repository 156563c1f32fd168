/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cgroup.h - control groups, version 1 and 2 behind one header.
 *
 * A group is named by a path that starts with '/' and is the same below each hierarchy
 * ("/kubepods/burstable/pod1234"). Which hierarchies exist, and which version they are, is looked
 * at once; a version 2 hierarchy without the controllers we need, mounted beside
 * version 1 ones (the hybrid), counts as version 1 and is only cleaned up in.
 *
 * Every function blocks for a short while (moving a process can take 15 ms):
 * workers only, but for those marked pure. A struct rt_cgroups is immutable after opening, so that
 * any thread may use it. Mounts are never touched: only directories are made and removed.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "rt/runtime.h"

struct arena;
struct rt_cgroups;

#define RT_CGROUP_PODS "/kubepods" /* the cgroup of all pods */

extern struct metric rt_cgroup_seconds; /* to create, update and destroy one: "operation_type" */

#define RT_CGROUP_MEMORY_ADVICE \
    "on a Raspberry Pi, add cgroup_enable=memory to the first line of /boot/firmware/cmdline.txt and reboot"

struct rt_cgroups_config {
    const char *mounts_path; /* NULL: this machine's. A test's own (man 5 fstab): version 2 alone is looked for in it */
    /* The parent of all cgroups: a path ("/oarsman-test-7"), or NULL or "" for the top of each hierarchy. With the name
     * of a systemd slice ("-.slice"), pods and containers get the names of slices and scopes. */
    const char *prefix;
    /* One file for each group that was made, written before it is made: what is not recorded is not
     * removed. On a tmpfs. NULL: nothing is recorded, and removal trusts the caller. */
    const char *record_dir;
};

/* -ENOTSUP: neither cpu and memory hierarchies of version 1, nor a version 2 with these
 * controllers. */
int rt_cgroups_open(const struct rt_cgroups_config *config, struct rt_cgroups **ret, struct err *err);
struct rt_cgroups *rt_cgroups_free(struct rt_cgroups *c); /* NULL */
DEFINE_CLEANUP(struct rt_cgroups *, rt_cgroups_free)
int rt_cgroups_version(const struct rt_cgroups *c); /* 1 or 2. Pure */

/* Makes the group (and its parents) and sets its limits. An existing one is fine: only the limits
 * are set. limits may be NULL: none. On failure what was made stays, recorded: remove it. */
int rt_cgroup_make(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err);
/* The same for a group that the caller has recorded itself: it gets no file in record_dir. */
int rt_cgroup_make_recorded(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                            struct err *err);
/* The same for a pod. Its cgroup passes the controllers on at once, so that nobody can disable them above it. */
int rt_cgroup_make_pod(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                       struct err *err);
/* The same for one that others lie in: one that is there already may have another owner, and stays theirs. -EBUSY: they
 * use more memory than the limit. */
int rt_cgroup_make_parent(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                          struct err *err);
int rt_cgroup_check_room(const struct rt_cgroups *c, const char *path, int64_t memory_bytes, struct err *err);
/* Fields that are 0 are left as they are. memory and cpu_quota of -1 mean unlimited. oom_score_adj
 * is not a group's matter. -ENOENT: no such group. */
int rt_cgroup_update(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err);

/* ---- the groups of containers, beside which OCI runtimes make others: they must weigh as those do ---- */

/* cpu.weight (1 … 10000) for cpu.shares (2 … 262144). A pod's group has it linearly, as KEP-2254 says and a kubelet
 * does; so have containers of older runtimes. Newer ones (crun 1.23, runc 1.3.2) follow a curve on which the defaults,
 * 1024 and 100, meet. */
enum rt_cgroup_weights { RT_CGROUP_WEIGHTS_LINEAR, RT_CGROUP_WEIGHTS_CURVED };
uint64_t rt_cgroup_weight(uint64_t shares, enum rt_cgroup_weights weights); /* pure */

/* As rt_cgroup_make(); its processes get no swap beyond swap_bytes. */
int rt_cgroup_make_container(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                             enum rt_cgroup_weights weights, struct err *err);
/* As rt_cgroup_update(), of a group that was made with the limits before, by us or by a runtime. weights: for one that
 * does not show by its own how it was reckoned. */
int rt_cgroup_update_container(const struct rt_cgroups *c, const char *path, const struct rt_resources *before,
                               const struct rt_resources *limits, enum rt_cgroup_weights weights, struct err *err);
/* Creates the cgroup that an OCI runtime will use and remove, if there are huge pages to limit. Older runtimes do not
 * limit reservations, and fail without the controller. */
int rt_cgroup_prepare_hugepages(const struct rt_cgroups *c, const char *path, const struct rt_hugepages *limits,
                                struct err *err);
struct rt_device_rule { /* the last that fits counts */
    bool allow;
    char type;            /* 'b', 'c'; 'a': both, whatever the rest says */
    int64_t major, minor; /* -1: any */
    const char *access;   /* "rwm" */
};
/* What OCI runtimes make beside that: with version 1 the group in all other hierarchies (cpusets, devices, …); and the
 * rules for devices. oom_group: with version 2, out of memory ends all of it and not one process. */
int rt_cgroup_make_rest(const struct rt_cgroups *c, const char *path, const struct rt_device_rule *rules, size_t len,
                        bool oom_group, struct err *err);
/* Version 2: creates the child RT_CGROUP_DELEGATED in a container's new cgroup, for this user to write to. crun gives
 * its child cgroups the same name, so monitoring tools know it. */
#define RT_CGROUP_DELEGATED "/container"
int rt_cgroup_delegate(const struct rt_cgroups *c, const char *path, uid_t uid, gid_t gid, struct err *err);
/* Whether the kernel counts what a group has swapped out, so that it can be limited. The group exists. If that is
 * unknown, the result is true, so that no limit is dropped. */
bool rt_cgroup_counts_swap(const struct rt_cgroups *c, const char *path);

struct rt_pressure { /* how long processes could not go on for want of something */
    uint64_t total_us;
    double avg10, avg60, avg300; /* percent of the last seconds */
};
struct rt_pressures {
    uint64_t known;                /* 0: the kernel does not say */
    struct rt_pressure some, full; /* of them, and all */
};
struct rt_pressures rt_pressures_read(const char *path); /* "/proc/pressure/cpu" */

struct rt_cgroup_usage { /* a value that the kernel does not give is 0 */
    uint64_t cpu_usage_ns, cpu_user_ns, cpu_system_ns;
    uint64_t cpu_periods, cpu_throttled_periods, cpu_throttled_ns; /* of its quota */
    uint64_t memory_usage_bytes, memory_peak_bytes;
    uint64_t memory_working_set_bytes; /* usage without inactive file cache */
    uint64_t memory_rss_bytes, memory_cache_bytes, memory_mapped_bytes, memory_swap_bytes;
    uint64_t memory_active_file_bytes, memory_inactive_file_bytes, memory_kernel_bytes;
    uint64_t memory_limit_hits;  /* how often the usage has reached the limit */
    uint64_t memory_limit_bytes; /* UINT64_MAX: none */
    uint64_t page_faults, major_page_faults;
    struct rt_pressures cpu_pressure, memory_pressure, io_pressure; /* version 2 */
    uint64_t pids;
    uint64_t oom_kills; /* processes of this group killed for memory since it was made (v1: without
                           its children) */
};
int rt_cgroup_usage(const struct rt_cgroups *c, const char *path, struct rt_cgroup_usage *ret, struct err *err);
/* Each value is a file to open, so callers that measure every pod select only what they need. */
enum rt_cgroup_detail {
    RT_CGROUP_TOTALS = 0, /* the CPU time, the memory and swap in use, and page faults, which are always read */
    RT_CGROUP_MEMORY_LIMIT = 1,
    RT_CGROUP_PIDS = 2,
    RT_CGROUP_PRESSURES = 4,
    RT_CGROUP_DETAILS = 8,     /* user and system time, the memory's peak, kernel memory, limit hits and OOM kills */
    RT_CGROUP_THROTTLING = 16, /* the counters of the CPU quota */
    RT_CGROUP_EVERYTHING = 31,
    RT_CGROUP_ONLY_CPU = 32, /* leaves out the totals of memory */
};
/* A reader measures many cgroups in a row. It keeps their parent open, because the lookup of a path is costly. */
struct rt_cgroup_reader;
struct rt_cgroup_reader *rt_cgroup_reader_new(const struct rt_cgroups *c);
struct rt_cgroup_reader *rt_cgroup_reader_free(struct rt_cgroup_reader *reader);
DEFINE_CLEANUP(struct rt_cgroup_reader *, rt_cgroup_reader_free)
int rt_cgroup_read_usage(struct rt_cgroup_reader *reader, const char *path, unsigned details,
                         struct rt_cgroup_usage *ret, struct err *err);
/* Returns the number of processes in the cgroup and below it, and stores the first max of them in pids. */
size_t rt_cgroup_read_processes(struct rt_cgroup_reader *reader, const char *path, pid_t *pids, size_t max);
struct rt_cgroup_io { /* with one block device */
    unsigned major, minor;
    uint64_t reads, read_bytes, writes, written_bytes;
};
/* In the arena; returns how many. 0 also where the kernel does not count. */
size_t rt_cgroup_read_io(struct rt_cgroup_reader *reader, const char *path, struct arena *arena,
                         const struct rt_cgroup_io **ret);
/* A descriptor that becomes readable when the group's memory passes so many bytes (version 1), or meets its limit
 * (version 2); read all of it, and it waits for the next time. Caller closes. With version 1 this takes some 20 ms. */
int rt_cgroup_memory_alarm(const struct rt_cgroups *c, const char *path, int64_t bytes, struct err *err);
/* Returns 0 if the cgroup exists in any hierarchy, -ENOENT if it exists in none, or another error. */
int rt_cgroup_check(const struct rt_cgroups *c, const char *path, struct err *err);
/* Returns 1 if there is a process in the cgroup or below it, 0 if not, or an error. Version 2 only. */
int rt_cgroup_is_populated(const struct rt_cgroups *c, const char *path);
/* Returns true if the cgroup, or its controllers and thus its limits, may be missing. */
bool rt_cgroup_is_lost(const struct rt_cgroups *c, const char *path);
/* As rt_cgroup_make_parent(), but an unused cgroup is removed after a failure, so that it still counts as lost. */
int rt_cgroup_restore(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err);
/* These return the cgroup's path in each hierarchy. c and prefix may be NULL. The caller frees the result. Pure */
char *rt_cgroup_name(const struct rt_cgroups *c, const char *path);
char *rt_cgroup_name_below(const char *prefix, const char *path);
/* Returns the cgroup's directory in the cpuset hierarchy, or NULL if that is not mounted. The caller owns it. Pure */
char *rt_cgroup_cpuset_dir(const struct rt_cgroups *c, const char *path);
char *rt_cgroup_memory_dir(const struct rt_cgroups *c, const char *path);  /* likewise */
char *rt_cgroup_freezer_dir(const struct rt_cgroups *c, const char *path); /* likewise */

/* The files into which a process of one thread must write "0" to be in the group: caller owns,
 * strv_free(). For struct proc_spec. With version 1 these are the hierarchies of cpu, memory and
 * pids and those that an init system tracks services by. Pure.
 *
 * Version 1: `tasks`, not cgroup.procs. Moving a whole process, or another one, takes a lock that the
 * kernel hands out after a grace period of RCU: 7 to 15 ms, unless another process has just waited for it. The
 * thread that moves itself needs no lock (Linux 5.5, cgroup_procs_write_start()).
 * Version 2 (the hybrid's, too) has cgroup.procs alone, and so that wait; a process that has to be
 * in it from the first is made there instead, by clone3() with CLONE_INTO_CGROUP and that file's folder. */
enum {
    RT_CGROUP_JOIN_V1 = 1,
    RT_CGROUP_JOIN_V2 = 2,
    RT_CGROUP_JOIN_ALL = 3,
    RT_CGROUP_JOIN_REST = 4,       /* and those of rt_cgroup_make_rest() */
    RT_CGROUP_JOIN_CPUSET = 8,     /* only the cpuset among those */
    RT_CGROUP_JOIN_DELEGATED = 16, /* the child of rt_cgroup_delegate() instead of the v2 cgroup */
};
char **rt_cgroup_join_files(const struct rt_cgroups *c, const char *path, unsigned which);

/* Kills everything in the group and below, again and again until nothing is left; -ETIMEDOUT past
 * timeout_ms. */
int rt_cgroup_kill(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err);
/* Kills what is left in it and removes the group and all below it from every hierarchy, also
 * directories that an OCI runtime made there, and forgets its record. An absent group is fine. Refuses
 * an empty path, "/", one with "." or ".." in it, and, with a record_dir, a group that is not recorded
 * (-EPERM, nothing touched). */
int rt_cgroup_remove(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err);
/* The same for a group that the caller has recorded itself. */
int rt_cgroup_remove_recorded(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err);

/* Removes the group itself where nothing is in it, neither processes nor groups, and forgets its record: for groups
 * that others may share. What is still in use after timeout_ms is theirs, and stays. */
int rt_cgroup_remove_unused(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err);

/* The recorded groups in no order, as they were made: for cleaning up after a crash. Non-zero from
 * fn stops. */
typedef int (*rt_cgroup_each_fn)(const char *path, void *user);
int rt_cgroup_each_recorded(const struct rt_cgroups *c, rt_cgroup_each_fn fn, void *user, struct err *err);
