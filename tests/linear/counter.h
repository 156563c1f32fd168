/* SPDX-License-Identifier: Apache-2.0 */
/*
 * counter.h - counts how often each basic block of the product runs.
 *
 * The product's code is compiled with -fsanitize-coverage=trace-pc, so each block calls the counter. A string function
 * of the C library adds the bytes that it has read to the block that has called it. A *step* is what the agent does
 * without an interruption: one callback of the event loop, or one job of a worker.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { COUNTER_BLOCKS_MAX = 1 << 16 };

struct block_count {
    uint32_t address; /* relative to the start of the program */
    uint64_t count;   /* in the step in which the block ran most often */
};

struct counts {
    uint64_t largest_step; /* the sum of its blocks' counts */
    size_t len;
    struct block_count blocks[COUNTER_BLOCKS_MAX]; /* sorted by address */
};

void counter_start(void);
void counter_end_step(void);
void counter_finish(struct counts *ret);

/* The test's own work is not counted between these calls, also if it uses the product's functions. They nest. */
void counter_pause(void);
void counter_resume(void);

void counter_add(const void *address, uint64_t count);
uint64_t counts_get(const struct counts *counts, uint32_t address); /* 0 if the block has not run */
