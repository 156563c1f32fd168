/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container.h - the limits and the CPU usage of the container that a virtual node runs in.
 *
 * Its cgroup must be the root of the hierarchies in SYS/fs/cgroup. sys is "/sys". Blocking (small files).
 */
#pragma once

#include <stdint.h>

struct err;
struct machine_facts;
struct machine_memory;
struct machine_used;

struct container_limits { /* 0: unlimited */
    int64_t cpu_milli, memory_bytes;
};
int machine_container_limits(const char *sys, struct container_limits *ret, struct err *err);
/* Replaces the machine's CPU times by the container's, or by -1 if they cannot be read. */
void machine_container_cpu(const char *sys, struct machine_used *used);

/* Both reduce the machine's capacity to the container's. Pure. */
void machine_facts_limit(struct machine_facts *facts, const struct container_limits *limits);
void machine_memory_limit(struct machine_memory *memory, const struct container_limits *limits);
