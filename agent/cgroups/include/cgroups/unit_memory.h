/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unit_memory.h - the memory protection of the systemd unit that contains the pods.
 *
 * The kernel caps a cgroup's protection by that of its parent, so the unit needs the same as "kubepods". systemd owns
 * the unit's own cgroup files and rewrites them at a reload, so the values are set as properties of the unit.
 */
#pragma once

#include <stdint.h>

struct loop;
struct unit_memory;

/* cgroup is the parent of "kubepods". Returns NULL unless it belongs to the delegated unit. Blocks: start only. */
struct unit_memory *unit_memory_new(struct loop *loop, const char *cgroup);
struct unit_memory *unit_memory_free(struct unit_memory *u);
/* Sets MemoryMin and MemoryLow soon, and retries after a failure. u may be NULL. */
void unit_memory_set(struct unit_memory *u, int64_t min_bytes, int64_t low_bytes);
