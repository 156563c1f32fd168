/* SPDX-License-Identifier: Apache-2.0 */
/* swap.h - the swap into which the memory of sleeping pods goes. sys and proc are "/sys" and "/proc". */
#pragma once

#include <stdbool.h>

struct buf;
struct machine_memory;

/* Adds the compressed pools of zram and zswap to the usage. The root cgroup's figures lack them. */
void machine_memory_add_swap_pools(const char *proc, struct machine_memory *memory);
/* Says whether the swap suits sleeping pods. Returns false if it needs attention; having none is a valid choice. */
bool machine_describe_swap(const char *sys, const char *proc, struct buf *out);
