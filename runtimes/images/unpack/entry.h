/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entry.h - the flat list of a layer's entries, which connects the two steps of unpacking. Pure.
 *
 * The first step parses the archive, stores the content of the files and writes this list. The second step does not
 * trust the first one, so entry_list_next() checks every field. The list never leaves the machine. It is stored
 * with the layer, so a change of its format needs a new UNPACK_ENTRIES_XATTR.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "base/buf.h"
#include "base/limits.h"
#include "xattr.h"

#define WHITEOUT_PREFIX ".wh."

enum entry_kind {
    ENTRY_FILE,
    ENTRY_DIRECTORY,
    ENTRY_SYMLINK,
    ENTRY_HARDLINK,
    ENTRY_FIFO,
    ENTRY_DEVICE,
    ENTRY_WHITEOUT, /* This is the kind of every entry whose name starts with WHITEOUT_PREFIX. */
    ENTRY_KIND_NR,
};

struct entry { /* All pointers are borrowed. */
    enum entry_kind kind;
    const char *path;        /* It is clean; see entry_clean_path(). */
    const char *link;        /* The target of a symlink, the clean target of a hard link, or "". */
    uint32_t mode, uid, gid; /* The mode does not include the type. */
    struct timespec mtime;
    uint64_t size_bytes;
    uint64_t content; /* It locates a file's content, in a way that the layer's format defines. */
    const char *xattrs;
    size_t xattrs_bytes;
};

struct entry_header { /* The path and the link follow it, each with a NUL, and then the attributes. */
    uint16_t kind, mode, path_len, link_len;
    uint32_t uid, gid, xattrs_bytes, mtime_nsec;
    int64_t mtime_sec;
    uint64_t size_bytes, content;
};

/* Removes ".", ".." and leading, doubled and trailing slashes. The root is "". A path that leaves it is -EINVAL. */
int entry_clean_path(const char *path, char ret[LIMIT_PATH_BYTES], struct err *err);
const char *entry_base_name(const char *path);

void entry_add_xattr(struct buf *xattrs, const struct xattr *x);
/* Iterates over the attributes of an entry that entry_list_next() has returned. *at starts at 0. */
bool entry_next_xattr(const struct entry *e, size_t *at, struct xattr *ret);
void entry_list_add(struct buf *list, const struct entry *e);

struct entry_list {
    const char *data; /* It is borrowed, and entries point into it. */
    size_t len;
    uint64_t entries_left, bytes_left; /* These limits apply to the rest of the list. */
};
/* Returns 1 with the next entry, 0 at the end, or an error. */
int entry_list_next(struct entry_list *list, struct entry *ret, struct err *err);
