/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory_budget.h - this process's part of the memory that all unpackers share (store/unpack_memory.h).
 *
 * Only one thread at a time may call these functions.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct err;

/* A process may use this much without a claim. It covers the standard levels of zstd, and the default level of xz. */
#define MEMORY_UNCLAIMED_BYTES (10 * MIB)

/* Estimates the tree that is built from a list of entries. */
static inline uint64_t memory_of_tree(uint64_t list_bytes)
{
    return 3 * list_bytes;
}

/* Until this call, all memory is granted at once. fd is described in protocol.h. */
void memory_budget_connect(int fd);
/* Waits until the process may allocate this much more. */
int memory_budget_take(uint64_t bytes, struct err *err);
/* Reports that all of it has been freed. */
void memory_budget_return(void);
