/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partial.h - keeps the bytes of a layer while it is downloaded, so that a later pull can resume.
 *
 * A file in partial/ has the beginning of one layer. It is never synced and never trusted: a pull that resumes hashes
 * it again with the rest. Its name depends on the repository too, so no other repository's pull reads or spoils it.
 * The process that uses a file locks it.
 *
 * The files are only a help. Whatever fails, the pull goes on without its file.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"

#define PARTIAL_MIN_BYTES   ((int64_t)(1 * MIB))        /* A smaller layer is not kept. */
#define PARTIAL_MAX_AGE_MS  ((int64_t)24 * 3600 * 1000) /* since the last write */
#define PARTIAL_PROBE_BYTES ((uint64_t)(4 * MIB))

struct partial;

char *partial_path(const char *root, const char *repository, const char *digest); /* The caller frees it. */

struct partial_opts {
    const char *path;
    uint64_t size_bytes;     /* of the whole layer */
    uint64_t min_free_bytes; /* as in struct disk_budget */
    bool starts_empty;       /* What the file has is dropped. */
};
/* Opens or creates the file. Returns NULL if another pull uses it, or if the disk has little space. Blocking. */
struct partial *partial_open(const struct partial_opts *opts);
uint64_t partial_bytes(const struct partial *p);
/*
 * Decides whether a new download is kept beyond its first PARTIAL_PROBE_BYTES. Those have taken elapsed_ms, of which
 * network_ms were spent waiting for the network. Pure.
 *
 * Writing the file costs about as much CPU time as the rest of a pull. That delays the pull only if the network is
 * fast, and then a short download is cheap to repeat. A download that resumes is always kept.
 */
bool partial_is_worth_keeping(uint64_t size_bytes, int64_t elapsed_ms, int64_t network_ms);
/* Appends the part of this data that the file lacks. The data must leave no gap. Blocking. */
void partial_write(struct partial *p, uint64_t offset, const void *data, size_t len);
/* Frees it, and removes the file unless it is to be kept. Accepts and returns NULL. Blocking. */
struct partial *partial_close(struct partial *p, bool keep);

/* These skip the files that are in use. */
int partial_remove_if_unused(const char *path); /* Returns -EBUSY for a file in use. Blocking. */
bool partials_may_exist(const char *root);
/* Removes the files of at least this age, and returns their number. Blocking. */
size_t partials_collect(const char *root, int64_t min_age_ms);
/* Removes all files, and returns whether there were any. It needs a fiber, and cannot be cancelled. */
bool partials_discard(const char *root);
