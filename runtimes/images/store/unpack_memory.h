/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unpack_memory.h - the memory that all unpackers share. Pure but for the callbacks.
 *
 * An unpacker claims memory for a large decompression window and for a large tree of entries. It holds neither while
 * it waits for other layers, so every grant is returned in time. A claim that does not fit waits until it does, or
 * until it is the only one.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

struct unpack_memory {
    uint64_t max_bytes;
    struct list claims; /* struct memory_claim, in the order of their requests */
};

struct memory_claim { /* It is embedded in its owner. */
    struct unpack_memory *budget;
    const void *image;                          /* It identifies the claims of one pull. */
    void (*on_granted)(struct memory_claim *c); /* It must not change any claim. */
    /* private */
    struct list node;
    uint64_t granted_bytes, wanted_bytes;
    bool is_overdue;
};

void unpack_memory_init(struct unpack_memory *budget, uint64_t max_bytes);

/* Sets the total that the claim needs. Unless that is 0, on_granted is called now or later. 0 returns all memory, and
 * must precede the end of the owner. */
void memory_claim_set(struct memory_claim *c, uint64_t bytes);
/* A slow download must not hold up other images for ever. So an overdue claim waits only for those of its own image. */
void memory_claim_set_overdue(struct memory_claim *c);

static inline bool memory_claim_is_waiting(const struct memory_claim *c)
{
    return c->wanted_bytes > c->granted_bytes;
}

static inline bool memory_claim_is_holding(const struct memory_claim *c)
{
    return c->granted_bytes > 0;
}
