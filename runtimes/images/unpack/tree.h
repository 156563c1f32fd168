/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tree.h - applies a list of entries to a tree in memory. This defines what a layer means, for both formats.
 *
 * Each path is resolved one component at a time, as in a chroot: symlinks of this layer and of the lower layers are
 * followed, and the ".." of a symlink ends at the root. No path of the archive is resolved by the kernel, except for
 * read-only lookups in the lower layers.
 *
 * An implicit directory takes its attributes from the lower layers. Otherwise a layer that contains only "tmp/x" would
 * turn /tmp into an ordinary directory.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "below.h"
#include "entry.h"
#include "inode.h"

struct tree_opts {
    struct entry_list list;    /* Its data must outlive the tree. */
    const struct below *below; /* If it is NULL, the build is a guess; see tree_confirm(). */
    /* An implicit directory that no lower layer has gets this owner and time. */
    uint32_t uid, gid;
    struct timespec now;
};

struct tree {
    struct inodes inodes;
    struct buf opaque; /* It has the paths of the opaque directories, each with a NUL. */
    uint64_t devices_skipped;
    bool is_literal;  /* No path led through a symlink, and no entry was replaced. */
    bool needs_below; /* More than the attributes of the root depend on the lower layers. */
    bool has_root_entry;
};

/* tree_done() must follow, even after an error. An error names the entry. */
int tree_build(struct tree *t, const struct tree_opts *opts, struct err *err);
/* Completes a successful build that had no lower layers. It returns 1 if the tree is now exact, in which case only the
 * owner, mode and time of the root have changed. It returns 0 if the tree must be built again. */
int tree_confirm(struct tree *t, const struct below *below, struct err *err);
void tree_done(struct tree *t);
