/* SPDX-License-Identifier: Apache-2.0 */
#include "counter.h"

#include <assert.h>
#include <stdlib.h>

/* The compiler and the linker choose these names. */
/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming) */
extern const char __executable_start[];
void __sanitizer_cov_trace_pc(void);

void __sanitizer_cov_trace_pc(void)
{
    counter_add(__builtin_return_address(0), 1);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming) */

enum { SLOTS = 2 * COUNTER_BLOCKS_MAX };

struct block {
    uint32_t address;
    uint64_t in_step;
    uint64_t peak;
};

static struct {
    unsigned pauses;
    uint16_t slots[SLOTS]; /* a hash table of indexes into blocks; 0 marks a free slot */
    struct block blocks[COUNTER_BLOCKS_MAX];
    size_t blocks_len;
    uint16_t in_step[COUNTER_BLOCKS_MAX]; /* the blocks that have run in this step */
    size_t in_step_len;
    uint64_t largest_step;
} counter = { .pauses = 1, .blocks_len = 1 };

void counter_add(const void *address, uint64_t count)
{
    if (counter.pauses > 0 || count == 0)
        return;
    const uint32_t relative = (uint32_t)((const char *)address - __executable_start);
    size_t slot = (relative / 4) % SLOTS;

    while (counter.slots[slot] && counter.blocks[counter.slots[slot]].address != relative)
        slot = (slot + 1) % SLOTS;
    if (!counter.slots[slot]) {
        assert(counter.blocks_len < COUNTER_BLOCKS_MAX);
        counter.blocks[counter.blocks_len].address = relative;
        counter.slots[slot] = (uint16_t)counter.blocks_len++;
    }
    struct block *block = &counter.blocks[counter.slots[slot]];

    if (block->in_step == 0)
        counter.in_step[counter.in_step_len++] = counter.slots[slot];
    block->in_step += count;
}

void counter_start(void)
{
    counter.pauses = 0;
}

void counter_pause(void)
{
    counter.pauses++;
}

void counter_resume(void)
{
    counter.pauses--;
}

void counter_end_step(void)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < counter.in_step_len; i++) {
        struct block *block = &counter.blocks[counter.in_step[i]];

        if (block->in_step > block->peak)
            block->peak = block->in_step;
        sum += block->in_step;
        block->in_step = 0;
    }
    counter.in_step_len = 0;
    if (sum > counter.largest_step)
        counter.largest_step = sum;
}

static int compare_addresses(const void *a, const void *b)
{
    const struct block_count *x = a;
    const struct block_count *y = b;

    return (x->address > y->address) - (x->address < y->address);
}

void counter_finish(struct counts *ret)
{
    counter_end_step();
    counter_pause();
    ret->largest_step = counter.largest_step;
    ret->len = 0;
    for (size_t i = 1; i < counter.blocks_len; i++)
        ret->blocks[ret->len++] = (struct block_count){ counter.blocks[i].address, counter.blocks[i].peak };
    qsort(ret->blocks, ret->len, sizeof(ret->blocks[0]), compare_addresses);
}

uint64_t counts_get(const struct counts *counts, uint32_t address)
{
    const struct block_count key = { .address = address };
    const struct block_count *found = bsearch(&key, counts->blocks, counts->len, sizeof(key), compare_addresses);

    return found ? found->count : 0;
}
