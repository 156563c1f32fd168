/* SPDX-License-Identifier: Apache-2.0 */
#include "download_budget.h"

#include "base/cleanup.h"
#include "base/mem.h"

struct download_budget {
    size_t chunks_max, chunks_granted;
    size_t accounts, readers_ahead;
    bool abandoned;
};

struct download_budget *download_budget_new(uint64_t bytes)
{
    struct download_budget *b = NEW(struct download_budget);
    b->chunks_max = (size_t)(bytes / DOWNLOAD_CHUNK_BYTES);
    return b;
}

static void download_budget_release_if_unused(struct download_budget *b)
{
    if (b->accounts == 0 && b->abandoned)
        free(b);
}

struct download_budget *download_budget_free(struct download_budget *b)
{
    if (b) {
        b->abandoned = true;
        download_budget_release_if_unused(b);
    }
    return NULL;
}

void download_account_open(struct download_account *a, struct download_budget *budget)
{
    *a = (struct download_account){ .budget = budget ? budget : download_budget_new(0), .chunks = DOWNLOAD_MIN_CHUNKS };
    a->budget->abandoned |= !budget;
    a->budget->accounts++;
    a->budget->chunks_granted += a->chunks;
}

void download_account_close(struct download_account *a)
{
    struct download_budget *b = TAKE_PTR(a->budget);
    b->chunks_granted -= a->chunks;
    if (a->reads_ahead)
        b->readers_ahead--;
    b->accounts--;
    download_budget_release_if_unused(b);
}

bool download_account_grow(struct download_account *a, size_t chunks)
{
    struct download_budget *b = a->budget;
    if (!a->reads_ahead) {
        a->reads_ahead = true;
        b->readers_ahead++;
    }
    if (chunks <= a->chunks)
        return true;
    const size_t granted = b->chunks_granted + (chunks - a->chunks);
    if (chunks > DOWNLOAD_MAX_CHUNKS || chunks > b->chunks_max / b->readers_ahead || granted > b->chunks_max)
        return false;
    b->chunks_granted = granted;
    a->chunks = chunks;
    return true;
}

void download_account_shrink(struct download_account *a, size_t chunks)
{
    chunks = chunks > DOWNLOAD_MIN_CHUNKS ? chunks : DOWNLOAD_MIN_CHUNKS;
    if (chunks >= a->chunks)
        return;
    a->budget->chunks_granted -= a->chunks - chunks;
    a->chunks = chunks;
}
