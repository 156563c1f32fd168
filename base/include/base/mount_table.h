/* SPDX-License-Identifier: Apache-2.0 */
/* mount_table.h - reads /proc/self/mountinfo. That accesses none of the mounts, so it cannot hang. Blocking. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"

struct err;

struct mount_entry {
    uint64_t id, parent_id; /* as in stx_mnt_id of statx() */
    const char *device;     /* "MAJOR:MINOR", which identifies the file system */
    const char *root;       /* the mounted directory of that file system */
    const char *point, *type, *source;
    const char *options; /* of the file system; the only field whose octal escapes remain, because "," separates */
    bool shared;         /* The mount is in a peer group. */
    bool slave;          /* It receives the mounts of another peer group. */
};

/* Calls fn for each mount on or below dir, or for all if dir is NULL. A missing directory has no mounts.
 * Only one entry is in memory at a time, and its strings are borrowed during the call. */
int mount_table_each(const char *dir, void (*fn)(const struct mount_entry *m, void *user), void *user, struct err *err);

struct mount_table { /* All mounts at one time, for searching. It starts zeroed. */
    char *text;      /* holds the strings of the entries; NULL: nothing has been read */
    struct mount_entry *entries;
    size_t len;
};

int mount_table_read(struct mount_table *ret, struct err *err);
/* Takes text, and skips malformed lines. Pure. */
struct mount_table mount_table_parse(char *text);
/* Returns NULL if no mount has this ID. */
const struct mount_entry *mount_table_find(const struct mount_table *table, uint64_t id);
void mount_table_done(struct mount_table *table);
DEFINE_CLEANUP_DONE(struct mount_table, mount_table_done)
