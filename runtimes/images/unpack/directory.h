/* SPDX-License-Identifier: Apache-2.0 */
/*
 * directory.h - stores a layer as a directory, in two phases, so that reading never waits for the lower layers.
 *
 * The first phase creates only directories and regular files, at the paths that the archive names. It creates no
 * symlink and follows none. A file whose path is taken goes into a staging directory.
 *
 * The second phase has the finished tree. It adds the other entries, all extended attributes, and the attributes of the
 * directories. If a path led through a symlink or an entry was replaced, it first moves everything into the staging
 * directory, and then links each file to its real path.
 */
#pragma once

#include <stdint.h>

#include "budget.h"
#include "entry.h"
#include "tree.h"

struct directory {
    uint32_t uid, gid; /* New files have this owner. */
    struct timespec now;
    uint64_t xattrs_skipped; /* The file system does not support them. */
    struct disk_budget disk;
    bool preallocates; /* Only ext4 gains from it, and Btrfs would not compress such files. */
    /* private */
    int fds[LIMIT_IMAGE_PATH_DEPTH + 1]; /* They are the root, which is borrowed, and the components of path. */
    unsigned depth;
    char path[LIMIT_PATH_BYTES]; /* Each component ends with a slash. */
    size_t path_len;
    char staging_name[64];
    int staging_fd, moved_fd;
    uint64_t staged; /* This is the name of the last staged file, and its entry.content. Other files have 0 there. */
};

/* root_fd is an empty directory that is open for reading. The umask must be 0. directory_done() must follow. */
int directory_init(struct directory *d, int root_fd, uint64_t min_free_bytes, struct err *err);
void directory_done(struct directory *d);

int directory_add_directory(struct directory *d, const struct entry *e, struct err *err);
/* Sets e->content. The caller writes to *ret_fd, calls directory_finish_file() and closes it. */
int directory_create_file(struct directory *d, struct entry *e, int *ret_fd, struct err *err);
int directory_finish_file(const struct directory *d, const struct entry *e, int fd, struct err *err);

int directory_complete(struct directory *d, struct tree *tree, struct err *err);
