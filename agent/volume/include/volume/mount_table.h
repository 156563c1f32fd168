/* SPDX-License-Identifier: Apache-2.0 */
/* mount_table.h - reads the kernel's list of mounts, which accesses none of them, and removes mounts. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;

struct mount_entry { /* The strings are borrowed during the callback. */
    uint64_t id, parent_id;
    const char *device; /* "MAJOR:MINOR", which identifies the file system */
    const char *root;   /* the mounted directory of that file system */
    const char *point, *type;
};

/* Splits a line of /proc/self/mountinfo in place. Returns false if it is malformed. Pure. */
bool mount_entry_parse(char *line, struct mount_entry *ret);
/* Calls fn for each mount on or below dir, or for all if dir is NULL. A missing directory has no mounts. */
int mount_table_each(const char *dir, void (*fn)(const struct mount_entry *m, void *user), void *user, struct err *err);
/* Unmounts path and removes it, unless it is a directory with files of its own. A missing path is no error.
 * It can hang, so it is for a child process (base/isolate.h). */
int mount_point_remove(const char *path, struct err *err);
