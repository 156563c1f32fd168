/* SPDX-License-Identifier: Apache-2.0 */
/* swap.h - the swap into which the memory of sleeping pods goes. sys and proc are "/sys" and "/proc". */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct machine_memory;

/* Adds the pools of zram and zswap and the kernel's other unreclaimable memory to the usage. They are most of what a
 * sleeping pod occupies, and the root cgroup's figures lack them. */
void machine_memory_add_kernel(const char *proc, struct machine_memory *memory);
/* Returns the memory that one byte in swap occupies on average: 0 on a disk, and up to 1 in a pool. */
double machine_swap_cost(const char *proc);
int64_t machine_swap_free_bytes(const char *proc); /* 0 if unknown */
/* Says whether the swap suits sleeping pods. Returns false if it needs attention; having none is a valid choice. */
bool machine_describe_swap(const char *sys, const char *proc, struct buf *out);
