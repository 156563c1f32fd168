/* SPDX-License-Identifier: Apache-2.0 */
#include "inode.h"

#include <errno.h>
#include <string.h>
#include <sys/auxv.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "budget.h"

static int too_large(const struct inodes *t, struct err *err)
{
    (void)memory_exceeded("its tree", t->max_bytes, err);
    return -E2BIG;
}

void inodes_init(struct inodes *t, uint64_t max_bytes)
{
    const void *random = (const void *)getauxval(AT_RANDOM);
    *t = (struct inodes){ .arena = arena_new(max_bytes), .max_bytes = max_bytes, .buckets_len = 256 };
    if (random) /* An archive must not be able to choose colliding names. */
        memcpy(&t->seed, random, sizeof(t->seed));
    t->buckets = xcalloc(t->buckets_len, sizeof(*t->buckets));
    t->root = ARENA_NEW(t->arena, struct inode);
    if (!t->root)
        out_of_memory();
    t->root->mode = S_IFDIR;
    t->root->parent = t->root;
}

void inodes_done(struct inodes *t)
{
    t->arena = arena_unref(t->arena);
    free(TAKE_PTR(t->buckets));
    free(TAKE_PTR(t->all));
}

int inodes_copy(struct inodes *t, const void *data, size_t len, const void **ret, struct err *err)
{
    char *copy = arena_alloc(t->arena, len + 1);
    if (!copy)
        return too_large(t, err);
    *ret = memcpy(copy, data, len);
    return 0;
}

/* ---- names ---- */

static uint32_t name_hash(const struct inodes *t, const struct inode *dir, const char *name)
{
    uint64_t hash = (t->seed ^ (uintptr_t)dir) * UINT64_C(0xd6e8feb86659fd93);
    for (; *name; name++)
        hash = (hash ^ (unsigned char)*name) * UINT64_C(0x100000001b3);
    return (uint32_t)((hash ^ hash >> 32) * UINT64_C(0xd6e8feb86659fd93) >> 32);
}

static struct dentry *find_dentry(const struct inodes *t, const struct inode *dir, const char *name, uint32_t hash)
{
    for (struct dentry *d = t->buckets[hash & (t->buckets_len - 1)]; d; d = d->next_in_bucket)
        if (d->hash == hash && d->dir == dir && strcmp(d->name, name) == 0)
            return d;
    return NULL;
}

static void add_to_bucket(struct inodes *t, struct dentry *d)
{
    struct dentry **bucket = &t->buckets[d->hash & (t->buckets_len - 1)];
    d->next_in_bucket = *bucket;
    *bucket = d;
}

static void grow_buckets(struct inodes *t)
{
    AUTO(free) struct dentry **old = t->buckets;
    size_t old_len = t->buckets_len;
    t->buckets_len *= 4;
    t->buckets = xcalloc(t->buckets_len, sizeof(*t->buckets));
    for (size_t i = 0; i < old_len; i++)
        for (struct dentry *d = old[i], *next; d; d = next) {
            next = d->next_in_bucket;
            add_to_bucket(t, d);
        }
}

static int set_name(struct inodes *t, struct inode *dir, const char *name, struct inode *inode, bool is_hard_link,
                    struct err *err)
{
    uint32_t hash = name_hash(t, dir, name);
    struct dentry *d = find_dentry(t, dir, name, hash);
    if (!d) {
        d = ARENA_NEW(t->arena, struct dentry);
        if (!d)
            return too_large(t, err);
        *d = (struct dentry){
            .name = name, .name_len = (uint8_t)strlen(name), .dir = dir, .hash = hash, .next_in_dir = dir->first
        };
        dir->first = d;
        t->dentries_len++;
        if (t->dentries_len > t->buckets_len)
            grow_buckets(t);
        add_to_bucket(t, d);
    }
    d->inode = inode;
    d->is_hard_link = is_hard_link;
    return 0;
}

struct inode *inodes_lookup(const struct inodes *t, const struct inode *dir, const char *name)
{
    const struct dentry *d = find_dentry(t, dir, name, name_hash(t, dir, name));
    return d ? d->inode : NULL;
}

int inodes_link(struct inodes *t, struct inode *dir, const char *name, struct inode *inode, struct err *err)
{
    return set_name(t, dir, name, inode, true, err);
}

void inodes_unlink(struct inodes *t, const struct inode *dir, const char *name)
{
    struct dentry *d = find_dentry(t, dir, name, name_hash(t, dir, name));
    if (d)
        d->inode = NULL;
}

/* ---- attributes ---- */

const struct xattr *inode_xattr(const struct inode *inode, const char *name)
{
    for (const struct inode_xattr *x = inode->xattrs; x; x = x->next)
        if (str_eq(x->xattr.name, name))
            return &x->xattr;
    return NULL;
}

int inodes_set_xattr(struct inodes *t, struct inode *inode, const struct xattr *x, struct err *err)
{
    struct inode_xattr **at = &inode->xattrs;
    unsigned count = 0;
    for (; *at && !str_eq((*at)->xattr.name, x->name); at = &(*at)->next)
        count++;
    if (xattr_is_removal(x)) {
        *at = *at ? (*at)->next : NULL;
        return 0;
    }
    if (count == INODE_XATTRS_MAX)
        return err_set(err, -E2BIG, "it has more than %d extended attributes", INODE_XATTRS_MAX);
    if (!*at)
        *at = ARENA_NEW(t->arena, struct inode_xattr);
    if (!*at)
        return too_large(t, err);
    (*at)->xattr = *x;
    return 0;
}

static int inherit_acls(struct inodes *t, const struct inode *dir, struct inode *inode, struct err *err)
{
    const struct xattr *acl = inode_xattr(dir, XATTR_DEFAULT_ACL);
    if (!acl || S_ISLNK(inode->mode) || S_ISCHR(inode->mode))
        return 0;
    int rc = inodes_set_xattr(t, inode, &(struct xattr){ XATTR_ACCESS_ACL, acl->value, acl->len }, err);
    return rc == 0 && S_ISDIR(inode->mode) ? inodes_set_xattr(t, inode, acl, err) : rc;
}

int inodes_create(struct inodes *t, struct inode *dir, const char *name, uint32_t type, struct inode **ret,
                  struct err *err)
{
    struct inode *inode = ARENA_NEW(t->arena, struct inode);
    if (!inode)
        return too_large(t, err);
    inode->mode = type;
    if (S_ISDIR(type))
        inode->parent = dir;
    *ret = inode;
    int rc = inherit_acls(t, dir, inode, err);
    return rc < 0 ? rc : set_name(t, dir, name, inode, false, err);
}

/* ---- finishing ---- */

static int compare_dentries(const void *a, const void *b)
{
    return strcmp((*(struct dentry *const *)a)->name, (*(struct dentry *const *)b)->name);
}

static void add_reachable(struct inodes *t, struct inode *inode)
{
    t->all = xgrow(t->all, &t->all_cap, t->all_len + 1, sizeof(*t->all));
    inode->index = (uint32_t)t->all_len;
    t->all[t->all_len++] = inode;
}

static int sort_directory(struct inodes *t, struct inode *dir, struct err *err)
{
    size_t len = 0;
    for (struct dentry *d = dir->first; d; d = d->next_in_dir) {
        if (d->inode && dir->hides_below && S_ISCHR(d->inode->mode))
            d->inode = NULL;
        if (d->inode)
            len++;
    }
    if (!len)
        return 0;
    dir->sorted = arena_alloc(t->arena, len * sizeof(*dir->sorted));
    if (!dir->sorted)
        return too_large(t, err);
    dir->sorted_len = len;
    bool in_order = true; /* Most archives are sorted. */
    for (struct dentry *d = dir->first; d; d = d->next_in_dir) {
        if (!d->inode)
            continue;
        dir->sorted[--len] = d;
        if (in_order && len + 1 < dir->sorted_len)
            in_order = compare_dentries(&dir->sorted[len], &dir->sorted[len + 1]) < 0;
    }
    if (!in_order)
        qsort(dir->sorted, dir->sorted_len, sizeof(*dir->sorted), compare_dentries);
    return 0;
}

int inodes_finish(struct inodes *t, struct err *err)
{
    add_reachable(t, t->root);
    t->root->links = 1;
    for (size_t i = 0; i < t->all_len; i++) {
        struct inode *dir = t->all[i];
        if (!S_ISDIR(dir->mode))
            continue;
        dir->links++; /* This link is ".". */
        dir->hides_below = dir->opaque || dir->parent->hides_below;
        int rc = sort_directory(t, dir, err);
        if (rc < 0)
            return rc;
        for (size_t k = 0; k < dir->sorted_len; k++) {
            struct inode *child = dir->sorted[k]->inode;
            child->links++;
            if (child->links == 1)
                add_reachable(t, child);
            if (S_ISDIR(child->mode))
                dir->links++;
        }
    }
    return 0;
}
