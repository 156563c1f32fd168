/* SPDX-License-Identifier: Apache-2.0 */
/* inode.h - files and directories in memory, with the attribute rules of a Linux file system. Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "xattr.h"

#define INODE_XATTRS_MAX 1024

struct inode_xattr {
    struct xattr xattr;
    struct inode_xattr *next;
};

struct dentry {
    const char *name;
    struct inode *inode; /* It is NULL after a removal. */
    const struct inode *dir;
    struct dentry *next_in_dir, *next_in_bucket;
    uint32_t hash;
    uint8_t name_len;
    bool is_hard_link; /* The inode was created under another name. */
};

struct inode {
    uint32_t mode, uid, gid; /* The mode includes the type. A character device is a whiteout. */
    uint32_t links;          /* inodes_finish() sets it. */
    struct timespec mtime;
    struct inode_xattr *xattrs;
    uint32_t index; /* This is the position in inodes.all. */
    bool opaque;
    bool hides_below; /* The directory or one of its ancestors is opaque. */
    union {
        struct {
            const char *text; /* This is a symlink's target, or the path that the archive gave to a file. */
            uint64_t size_bytes, content;
        };
        struct { /* of a directory */
            struct inode *parent;
            struct dentry *first;
            struct dentry **sorted; /* inodes_finish() sorts the names bytewise. */
            size_t sorted_len;
        };
    };
};

struct inodes {
    struct inode *root;
    struct inode **all; /* inodes_finish() lists the reachable inodes here, breadth first. */
    size_t all_len;
    /* private */
    struct arena *arena;
    uint64_t max_bytes;
    struct dentry **buckets;
    size_t buckets_len, dentries_len, all_cap;
    uint64_t seed;
};

/* Functions that take err fail with -E2BIG at max_bytes and INODE_XATTRS_MAX. Names and attributes are borrowed. */
void inodes_init(struct inodes *t, uint64_t max_bytes);
void inodes_done(struct inodes *t);
int inodes_copy(struct inodes *t, const void *data, size_t len, const void **ret, struct err *err);

struct inode *inodes_lookup(const struct inodes *t, const struct inode *dir, const char *name);
/* Both replace an existing name. A new inode inherits the default ACL of its directory. */
int inodes_create(struct inodes *t, struct inode *dir, const char *name, uint32_t type, struct inode **ret,
                  struct err *err);
int inodes_link(struct inodes *t, struct inode *dir, const char *name, struct inode *inode, struct err *err);
void inodes_unlink(struct inodes *t, const struct inode *dir, const char *name);

int inodes_set_xattr(struct inodes *t, struct inode *inode, const struct xattr *x, struct err *err);
const struct xattr *inode_xattr(const struct inode *inode, const char *name);

/* Counts the links and sorts the directories. It drops the whiteouts below opaque directories, because overlayfs would
 * show them. The tree must not change afterwards. */
int inodes_finish(struct inodes *t, struct err *err);
