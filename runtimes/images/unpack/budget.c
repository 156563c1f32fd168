/* SPDX-License-Identifier: Apache-2.0 */
#include "budget.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/statfs.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

#define BLOCK_BYTES       (4 * KIB) /* One byte in a sparse file takes a whole block. */
#define CHECK_EVERY_BYTES (256 * KIB)
#define TIGHT_BYTES       (1 * GIB) /* More than all unpackers preallocate together. */
#define MIN_FREE_BYTES    (1 * GIB)
#define MIN_FREE_INODES   65536

const struct unpack_limits unpack_limits_default = {
    .bytes = LIMIT_IMAGE_LAYER_BYTES,
    .entries = LIMIT_IMAGE_LAYER_ENTRIES,
};

int unpack_limits_set(struct unpack_limits *limits, const char *name, const char *value, struct err *err)
{
    uint64_t *limit;
    if (str_eq(name, "--max-bytes"))
        limit = &limits->bytes;
    else if (str_eq(name, "--max-entries"))
        limit = &limits->entries;
    else if (str_eq(name, "--min-free"))
        limit = &limits->min_free_bytes;
    else if (str_eq(name, "--memory-fd"))
        limit = &limits->memory_fd;
    else
        return 0;
    if (str_to_u64(value, INT64_MAX, limit) < 0)
        return err_set(err, -EINVAL, "%s: '%s' is not a number", name, value);
    return 1;
}

int memory_exceeded(const char *what, uint64_t limit_bytes, struct err *err)
{
    return err_set(err, -E2BIG, "the layer needs more than %llu MiB for %s; images.maxLayerEntries raises that limit",
                   limit_bytes / MIB, what);
}

static uint64_t five_percent(uint64_t total, uint64_t max)
{
    return total / 20 < max ? total / 20 : max;
}

int disk_budget_take(struct disk_budget *b, uint64_t bytes, struct err *err)
{
    struct statfs st;
    b->unchecked_bytes += bytes < BLOCK_BYTES ? BLOCK_BYTES : bytes;
    if (b->unchecked_bytes < CHECK_EVERY_BYTES)
        return 0;
    b->unchecked_bytes = 0;
    if (fstatfs(b->fd, &st) < 0)
        return err_errno(err, errno, "read the free disk space");
    const uint64_t total = (uint64_t)st.f_blocks * (uint64_t)st.f_frsize;
    const uint64_t available = (uint64_t)st.f_bavail * (uint64_t)st.f_frsize;
    const uint64_t min_free = b->min_free_bytes ? b->min_free_bytes : five_percent(total, MIN_FREE_BYTES);
    b->is_tight = available < min_free + TIGHT_BYTES;
    /* A file system without a fixed number of blocks or inodes reports a total of 0. */
    if (total && available < min_free + bytes + CHECK_EVERY_BYTES)
        return err_errno(err, ENOSPC, "images.minFreeSpace keeps %" PRIu64 " bytes free", min_free);
    if (st.f_ffree < five_percent(st.f_files, MIN_FREE_INODES))
        return err_errno(err, ENOSPC, "only %" PRIu64 " inodes are free", (uint64_t)st.f_ffree);
    return 0;
}
