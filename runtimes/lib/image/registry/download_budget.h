/* SPDX-License-Identifier: Apache-2.0 */
/*
 * download_budget.h - the memory that all downloads of a node share, in chunks that are reused.
 *
 * Every download gets a few chunks, even if that overdraws the budget. That is enough for one connection, so no
 * download ever waits for another. Only read-ahead has to fit into the budget, and the downloads that want it get equal
 * shares. The chunks return to the system when the last download ends.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

#define DOWNLOAD_CHUNK_BYTES ((size_t)(256 * KIB))
#define DOWNLOAD_MIN_CHUNKS  4
#define DOWNLOAD_MAX_CHUNKS  128

struct download_budget;
struct download_budget *download_budget_new(uint64_t bytes);
/* Returns NULL. The budget stays until its last account is closed. */
struct download_budget *download_budget_free(struct download_budget *b);

/* One download's part of the budget. It is embedded in its owner. */
struct download_account {
    struct download_budget *budget;
    size_t chunks; /* The download may hold this many chunks. */
    bool reads_ahead;
};

/* Without a budget, the account never grows. */
void download_account_open(struct download_account *a, struct download_budget *budget);
void download_account_close(struct download_account *a);
/* Raises a->chunks to at least this number, if the budget and the account's share allow it. */
bool download_account_grow(struct download_account *a, size_t chunks);
/* Lowers a->chunks to this number, but not below DOWNLOAD_MIN_CHUNKS. */
void download_account_shrink(struct download_account *a, size_t chunks);

char *download_chunk_get(struct download_account *a);
void download_chunk_put(struct download_account *a, char *chunk); /* NULL is fine. */
