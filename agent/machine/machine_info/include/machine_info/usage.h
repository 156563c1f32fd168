/* SPDX-License-Identifier: Apache-2.0 */
/* usage.h - how much of the machine's memory, disks, CPU time and process IDs is in use. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct config;
struct err;

struct machine_usage { /* -1: not known */
    int64_t memory_available_bytes, memory_bytes;
    int64_t nodefs_available_bytes, nodefs_bytes, nodefs_inodes_free, nodefs_inodes;
    int64_t imagefs_available_bytes, imagefs_bytes, imagefs_inodes_free, imagefs_inodes;
    int64_t pids_available, pids;
    bool dedicated_imagefs;
    int64_t waiting_percent; /* of the last minute, for cpu, memory or disks: the worst of them */
};
/* Returns 1 if images and writable layers are on another file system than volumes, 0 if not, or an error. */
int machine_has_dedicated_imagefs(const struct config *config, const char *images_dir, struct err *err);
/* Sets the members that concern no disk, from a few small files of the kernel. */
void machine_load_measure(const struct config *config, struct machine_usage *ret);
/* Sets the other members. It blocks if a disk has stalled. images_dir is a backend's, or NULL if unknown. */
void machine_disks_measure(const struct config *config, const char *images_dir, struct machine_usage *ret);

/* The memory of the machine, by the kubelet's definitions. All members are -1 if it cannot be measured. */
struct machine_memory {
    int64_t capacity_bytes;
    int64_t usage_bytes;       /* the usage of the root cgroup: anonymous memory and the page cache */
    int64_t working_set_bytes; /* the usage less the inactive page cache */
    int64_t available_bytes;   /* the capacity less the working set and the pool of huge pages */
    int64_t rss_bytes, cache_bytes, mapped_bytes;
};
/* sys and proc are "/sys" and "/proc". */
void machine_memory_measure(const char *sys, const char *proc, struct machine_memory *ret);

struct machine_used { /* by all of the machine's processes. cpu_ns and faults: since the boot. Below 0: not known */
    int64_t cpu_ns, cpu_user_ns;
    struct machine_memory memory;
    int64_t swap_bytes, swap_total_bytes;
    int64_t page_faults, major_page_faults;
};
void machine_used_measure(const struct config *config, struct machine_used *ret); /* any thread */
