/* SPDX-License-Identifier: Apache-2.0 */
/* budget.h - the memory and disk space that unpacking one layer may use. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct err;

struct unpack_limits {
    uint64_t bytes;          /* of the uncompressed stream, and of all files as they claim to be */
    uint64_t entries;        /* of the archive */
    uint64_t min_free_bytes; /* See struct disk_budget. */
    uint64_t memory_fd;      /* for memory_budget_connect(); 0 means that there is none */
};
extern const struct unpack_limits unpack_limits_default;

/* Returns 1 if the name is that of a limit's command-line option, 0 if it is not, or an error. */
int unpack_limits_set(struct unpack_limits *limits, const char *name, const char *value, struct err *err);

/* All memory limits grow with the limit on entries, so one setting lifts them. The values are bytes per entry. */
enum memory_use {
    MEMORY_OPAQUE = 8, /* the paths of opaque directories */
    MEMORY_LIST = 256, /* the list of entries */
    MEMORY_TREE = 384, /* An inode and its name take about 200 bytes. */
    MEMORY_ALL = 1024, /* the address space of a helper without its decompressor; also the metadata of an EROFS file */
};

static inline uint64_t memory_limit(enum memory_use use, uint64_t max_entries)
{
    return (uint64_t)use * (max_entries < 2000000 ? 2000000 : max_entries);
}

/* Returns -E2BIG, with a message that names the setting. */
int memory_exceeded(const char *what, uint64_t limit_bytes, struct err *err);

/* Stops a decompression bomb before the disk is full. The free space is read again and again, so the writes of other
 * unpackers count too. */
struct disk_budget {
    int fd;                  /* any file on the file system */
    uint64_t min_free_bytes; /* 0 means 5 % of the file system, at most 1 GiB. */
    uint64_t unchecked_bytes;
    bool is_tight; /* Little more than the minimum was free at the last check. */
};

#define DISK_INODE_BYTES (4 * KIB) /* the assumed cost of creating a file or directory */

/* Announces a write. Returns -ENOSPC if it would leave too few blocks or inodes. */
int disk_budget_take(struct disk_budget *b, uint64_t bytes, struct err *err);
