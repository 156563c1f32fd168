/* SPDX-License-Identifier: Apache-2.0 */
/*
 * download_budget.h - the memory that the downloads of all pullers share, counted in chunks. Pure but for memory.
 *
 * Every download gets a few chunks, even if that overdraws the budget. That is enough for one connection, so no
 * download ever waits for another. Only read-ahead has to fit into the budget, and the downloads that want it get equal
 * shares.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/puller_protocol.h"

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
