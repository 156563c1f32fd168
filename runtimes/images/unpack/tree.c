/* SPDX-License-Identifier: Apache-2.0 */
#include "tree.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "budget.h"

#define WHITEOUT_META   ".wh..wh."
#define WHITEOUT_OPAQUE ".wh..wh..opq"
#define LINKS_MAX       40   /* The kernel has the same limit. */
#define SKIPPED_MAX     4096 /* Hard links may name this many devices. A whole /dev has a few hundred. */
#define COPIED_BYTES    4096 /* An implicit directory does not copy larger attributes, or longer lists of them. */

/* A resolved directory. Its path has no symlinks and no leading slash. */
struct location {
    struct inode *dir;
    char path[LIMIT_PATH_BYTES];
    size_t path_len;
    unsigned depth;
    bool by_own_link; /* A symlink of this layer was on the way. */
};

struct builder {
    struct tree *tree;
    struct inodes *inodes;
    const struct tree_opts *opts;
    struct buf opaque;              /* The marks belong to paths, so they outlast the replacement of a directory. */
    struct map skipped;             /* Its keys are the paths of skipped devices. */
    struct location parent, target; /* They belong to the current entry and to the target of a hard link. */
    const char *parent_path;        /* The next entry reuses parent if it starts with this. NULL prevents that. */
    size_t parent_path_len;
    char todo[2 * LIMIT_PATH_BYTES];
};

struct walk {
    struct builder *b;
    struct location *at;
    const char *path; /* It is for messages. */
    const char *todo; /* These components remain. It points into builder.todo. */
    bool create;
    unsigned links;
};

/* ---- the lower layers ---- */

static void join_path(const struct location *at, const char *name, char ret[LIMIT_PATH_BYTES + NAME_MAX + 1])
{
    size_t len = at->path_len;
    memcpy(ret, at->path, len);
    if (len && name[0])
        ret[len++] = '/';
    memcpy(ret + len, name, strlen(name) + 1);
}

static int lookup_below(struct builder *b, const struct location *at, const char *name, int *ret_fd, struct err *err)
{
    char path[LIMIT_PATH_BYTES + NAME_MAX + 1];
    b->tree->needs_below = true;
    join_path(at, name, path);
    return b->opts->below ? below_lookup(b->opts->below, path, ret_fd, err) : BELOW_NOTHING;
}

/* The name "" means the directory itself. */
static int record_opaque(struct builder *b, const struct location *at, const char *name, struct err *err)
{
    char path[LIMIT_PATH_BYTES + NAME_MAX + 1];
    b->tree->needs_below = true;
    if (!b->opts->below || !b->opts->below->len) /* There is nothing to hide. */
        return 0;
    join_path(at, name, path);
    buf_add(&b->opaque, path, strlen(path) + 1);
    return buf_too_large(&b->opaque) ? memory_exceeded("opaque directories", b->opaque.max_bytes, err) : 0;
}

static int copy_xattr(struct inodes *inodes, struct inode *dir, const struct xattr *x, struct err *err)
{
    const void *name = NULL, *value = NULL;
    int rc = inodes_copy(inodes, x->name, strlen(x->name), &name, err);
    if (rc == 0)
        rc = inodes_copy(inodes, x->value, x->len, &value, err);
    return rc < 0 ? rc : inodes_set_xattr(inodes, dir, &(struct xattr){ name, value, x->len }, err);
}

/* like_fd is a directory of a lower layer, and may be O_PATH. */
static int copy_from_below(struct inodes *inodes, struct inode *dir, int like_fd, struct err *err)
{
    char names[COPIED_BYTES];
    uint8_t value[COPIED_BYTES];
    struct stat st;
    AUTO(close) int fd = openat(like_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0)
        return err_errno(err, errno, "read the directory in the lower layers");
    dir->mode = S_IFDIR | (st.st_mode & 07777);
    dir->uid = st.st_uid;
    dir->gid = st.st_gid;
    dir->mtime = st.st_mtim;
    int rc = 0;
    ssize_t names_len = flistxattr(fd, names, sizeof(names));
    for (ssize_t at = 0; rc == 0 && at < names_len; at += (ssize_t)strlen(names + at) + 1) {
        ssize_t len = fgetxattr(fd, names + at, value, sizeof(value));
        const struct xattr x = { names + at, value, (size_t)len };
        if (len >= 0 && xattr_check(&x, true, NULL) == 0)
            rc = copy_xattr(inodes, dir, &x, err);
    }
    return rc;
}

/* ---- resolving paths ---- */

static void location_reset(struct location *at, struct inode *root)
{
    at->dir = root;
    at->path_len = at->depth = 0;
}

static void location_pop(struct location *at)
{
    const char *slash = memrchr(at->path, '/', at->path_len);
    at->dir = at->dir->parent;
    at->path_len = slash ? (size_t)(slash - at->path) : 0;
    at->depth -= at->depth > 0;
}

static int location_push(struct walk *w, const char *name, struct inode *dir, struct err *err)
{
    struct location *at = w->at;
    size_t len = strlen(name);
    if (at->path_len + len + 2 > LIMIT_PATH_BYTES || at->depth >= LIMIT_IMAGE_PATH_DEPTH)
        return err_set(err, -ENAMETOOLONG, "'%.200s': the path is too long", w->path);
    if (at->path_len)
        at->path[at->path_len++] = '/';
    memcpy(at->path + at->path_len, name, len);
    at->path_len += len;
    at->depth++;
    at->dir = dir;
    return 0;
}

static int follow_link(struct walk *w, const char *target, size_t len, struct err *err)
{
    char *todo = w->b->todo;
    size_t rest = strlen(w->todo);
    if (++w->links > LINKS_MAX)
        return err_set(err, -ELOOP, "'%.200s': too many symbolic links", w->path);
    if (len + 1 + rest >= sizeof(w->b->todo))
        return err_set(err, -ENAMETOOLONG, "'%.200s': its links make the path too long", w->path);
    if (len && target[0] == '/')
        location_reset(w->at, w->b->inodes->root);
    memmove(todo + len + 1, w->todo, rest + 1);
    memcpy(todo, target, len);
    todo[len] = '/';
    w->todo = todo;
    if (w->create)
        w->b->tree->is_literal = false;
    return 0;
}

static int follow_link_below(struct walk *w, int link_fd, const char *name, struct err *err)
{
    char target[LIMIT_PATH_BYTES];
    ssize_t len = readlinkat(link_fd, "", target, sizeof(target) - 1);
    if (len < 0)
        return err_errno(err, errno, "'%.200s': readlink %.100s", w->path, name);
    return follow_link(w, target, (size_t)len, err);
}

/* Without like_fd, the directory gets the attributes that mkdir(2) with mode 0755 would give it. */
static int enter_implicit(struct walk *w, const char *name, int like_fd, struct err *err)
{
    struct builder *b = w->b;
    struct inode *parent = w->at->dir, *dir = NULL;
    const struct xattr *acl = inode_xattr(parent, XATTR_DEFAULT_ACL);
    const void *copy = NULL;
    if (!w->create)
        return err_set(err, -ENOENT, "'%.200s' is not in this layer", w->path);
    int rc = inodes_copy(b->inodes, name, strlen(name), &copy, err);
    if (rc < 0)
        return rc;
    rc = inodes_create(b->inodes, parent, copy, S_IFDIR, &dir, err);
    if (rc < 0)
        return rc;
    dir->mode |= (0755 & (acl ? xattr_acl_mode(acl) : 0777)) | (parent->mode & S_ISGID);
    dir->uid = b->opts->uid;
    dir->gid = parent->mode & S_ISGID ? parent->gid : b->opts->gid;
    dir->mtime = b->opts->now;
    if (like_fd >= 0)
        rc = copy_from_below(b->inodes, dir, like_fd, err);
    return rc < 0 ? rc : location_push(w, name, dir, err);
}

static int walk_component(struct walk *w, const char *name, struct err *err)
{
    struct inode *inode = inodes_lookup(w->b->inodes, w->at->dir, name);
    if (!inode) {
        AUTO(close) int fd = -1;
        int kind = lookup_below(w->b, w->at, name, &fd, err);
        if (kind == BELOW_SYMLINK)
            return follow_link_below(w, fd, name, err);
        return kind < 0 ? kind : enter_implicit(w, name, kind == BELOW_DIRECTORY ? fd : -1, err);
    }
    if (S_ISDIR(inode->mode))
        return location_push(w, name, inode, err);
    if (S_ISLNK(inode->mode)) {
        w->at->by_own_link = true;
        return follow_link(w, inode->text, (size_t)inode->size_bytes, err);
    }
    if (!S_ISCHR(inode->mode))
        return err_set(err, -ENOTDIR, "'%.200s': '%.100s' is not a directory", w->path, name);
    int rc = enter_implicit(w, name, -1, err);
    return rc < 0 ? rc : record_opaque(w->b, w->at, "", err);
}

/* Resolves all components of a clean path except for the last. */
static int resolve_parent(struct builder *b, const char *path, bool create, struct location *ret, struct err *err)
{
    struct walk w = { .b = b, .at = ret, .path = path, .todo = b->todo, .create = create };
    size_t len = (size_t)(entry_base_name(path) - path);
    memcpy(b->todo, path, len);
    b->todo[len ? len - 1 : 0] = '\0';
    location_reset(ret, b->inodes->root);
    ret->by_own_link = false;
    for (int rc = 0;;) {
        char name[NAME_MAX + 1];
        while (*w.todo == '/')
            w.todo++;
        len = (size_t)(strchrnul(w.todo, '/') - w.todo);
        if (rc < 0 || !len)
            return rc;
        if (len > NAME_MAX)
            return err_set(err, -ENAMETOOLONG, "'%.200s': a link holds a name longer than 255 bytes", path);
        memcpy(name, w.todo, len);
        name[len] = '\0';
        w.todo += len;
        if (strcmp(name, "..") == 0)
            location_pop(ret);
        else if (strcmp(name, ".") != 0)
            rc = walk_component(&w, name, err);
    }
}

/* ---- applying entries ---- */

/* The name "" means the directory itself. */
static struct inode *inode_at(const struct builder *b, const struct location *at, const char *name)
{
    return name[0] ? inodes_lookup(b->inodes, at->dir, name) : at->dir;
}

static void remove_existing(struct builder *b, const char *name)
{
    const struct inode *old = inode_at(b, &b->parent, name);
    if (!old)
        return;
    inodes_unlink(b->inodes, b->parent.dir, name);
    b->parent_path = NULL; /* The removed entry may have been a symlink on that path. */
    if (!S_ISCHR(old->mode))
        b->tree->is_literal = false;
}

static int apply_attributes(struct builder *b, struct inode *inode, const struct entry *e, struct err *err)
{
    struct xattr x;
    int rc = 0;
    inode->mode = (inode->mode & S_IFMT) | (S_ISLNK(inode->mode) ? 0777 : e->mode);
    inode->uid = e->uid;
    inode->gid = e->gid;
    inode->mtime = e->mtime;
    for (size_t at = 0; rc == 0 && entry_next_xattr(e, &at, &x);)
        rc = inodes_set_xattr(b->inodes, inode, &x, err);
    return rc;
}

/* Adds a regular file, symlink or FIFO. */
static int put_leaf(struct builder *b, const struct entry *e, const char *name, struct err *err)
{
    uint32_t type = e->kind == ENTRY_FILE ? S_IFREG : e->kind == ENTRY_SYMLINK ? S_IFLNK : S_IFIFO;
    struct inode *inode = NULL;
    remove_existing(b, name);
    int rc = inodes_create(b->inodes, b->parent.dir, name, type, &inode, err);
    if (rc < 0)
        return rc;
    inode->text = type == S_IFLNK ? e->link : e->path;
    inode->size_bytes = type == S_IFLNK ? strlen(e->link) : e->size_bytes;
    inode->content = e->content;
    return apply_attributes(b, inode, e, err);
}

static int put_directory(struct builder *b, const struct entry *e, const char *name, struct err *err)
{
    struct inode *inode = inode_at(b, &b->parent, name);
    int rc = inode && S_ISCHR(inode->mode) ? record_opaque(b, &b->parent, name, err) : 0;
    if (rc == 0 && (!inode || !S_ISDIR(inode->mode))) {
        remove_existing(b, name);
        rc = inodes_create(b->inodes, b->parent.dir, name, S_IFDIR, &inode, err);
    }
    b->tree->has_root_entry |= inode == b->inodes->root;
    return rc < 0 ? rc : apply_attributes(b, inode, e, err);
}

/* Hides a name of the lower layers. A file or directory of this layer stays. */
static int hide(struct builder *b, const char *name, struct err *err)
{
    struct inode *inode = inode_at(b, &b->parent, name);
    AUTO(close) int fd = -1;
    if (inode)
        return S_ISDIR(inode->mode) ? record_opaque(b, &b->parent, name, err) : 0;
    /* A whiteout that hides nothing could be visible, because overlayfs looks for them only in merged directories. */
    int rc = lookup_below(b, &b->parent, name, &fd, err);
    if (rc < 0 || rc == BELOW_NOTHING)
        return rc;
    rc = inodes_create(b->inodes, b->parent.dir, name, S_IFCHR, &inode, err);
    if (rc == 0)
        inode->mtime = b->opts->now;
    return rc;
}

static int put_whiteout(struct builder *b, const struct entry *e, const char *name, struct err *err)
{
    (void)e;
    if (b->parent.by_own_link) /* The symlink has replaced the directory that the entry refers to. */
        return 0;
    if (str_eq(name, WHITEOUT_OPAQUE))
        return record_opaque(b, &b->parent, "", err);
    if (str_has_prefix(name, WHITEOUT_META)) /* These are internal files of AUFS. */
        return 0;
    name += strlen(WHITEOUT_PREFIX);
    if (!name[0] || str_eq(name, ".") || str_eq(name, ".."))
        return err_set(err, -EINVAL, "the whiteout has no valid target name");
    return hide(b, name, err);
}

/* A device is not created, but it still replaces a file. Its path is recorded, because a hard link may name it. */
static int skip_device(struct builder *b, const struct entry *e, const char *name, struct err *err)
{
    char path[LIMIT_PATH_BYTES + NAME_MAX + 1];
    (void)e;
    remove_existing(b, name);
    join_path(&b->parent, name, path);
    if (map_len(&b->skipped) < SKIPPED_MAX)
        (void)map_put(&b->skipped, path, b);
    b->tree->devices_skipped++;
    return hide(b, name, err);
}

static bool is_within(const struct inode *dir, const struct inode *ancestor)
{
    while (dir != ancestor && dir != dir->parent)
        dir = dir->parent;
    return dir == ancestor;
}

static int put_hard_link(struct builder *b, const struct entry *e, const char *name, struct err *err)
{
    char path[LIMIT_PATH_BYTES + NAME_MAX + 1];
    const char *target_name = entry_base_name(e->link);
    int rc = resolve_parent(b, e->link, false, &b->target, err);
    if (rc < 0) {
        (void)err_wrap(err, "hard link");
        return rc;
    }
    struct inode *inode = inode_at(b, &b->target, target_name), *old = inode_at(b, &b->parent, name);
    if (inode && inode == old)
        return 0;
    join_path(&b->target, target_name, path);
    if ((!inode || S_ISCHR(inode->mode)) && map_get(&b->skipped, path))
        return skip_device(b, e, name, err);
    if (!inode || S_ISCHR(inode->mode) || S_ISDIR(inode->mode))
        return err_set(err, -EINVAL, "hard link to '%.200s': no file of this layer has that path", e->link);
    if (old && is_within(b->target.dir, old))
        return err_set(err, -ENOENT, "hard link to '%.200s', which is in the directory that it replaces", e->link);
    remove_existing(b, name);
    return inodes_link(b->inodes, b->parent.dir, name, inode, err);
}

static int (*const put_kind[ENTRY_KIND_NR])(struct builder *, const struct entry *, const char *, struct err *) = {
    [ENTRY_FILE] = put_leaf,          [ENTRY_DIRECTORY] = put_directory, [ENTRY_SYMLINK] = put_leaf,
    [ENTRY_HARDLINK] = put_hard_link, [ENTRY_FIFO] = put_leaf,           [ENTRY_DEVICE] = skip_device,
    [ENTRY_WHITEOUT] = put_whiteout,
};

static int apply_entry(struct builder *b, const struct entry *e, struct err *err)
{
    const char *name = entry_base_name(e->path);
    size_t len = (size_t)(name - e->path);
    if (!name[0] && e->kind != ENTRY_DIRECTORY && (e->kind != ENTRY_HARDLINK || e->link[0]))
        return err_set(err, -EINVAL, "'': only a directory can be the root");
    if (!b->parent_path || b->parent_path_len != len || memcmp(b->parent_path, e->path, len) != 0) {
        int rc = resolve_parent(b, e->path, true, &b->parent, err);
        if (rc < 0)
            return rc;
        b->parent_path = e->path;
        b->parent_path_len = len;
    }
    int rc = put_kind[e->kind](b, e, name, err);
    if (rc < 0)
        (void)err_wrap(err, "'%.200s'", e->path);
    return rc;
}

/* ---- the whole tree ---- */

static struct inode *find_directory(const struct inodes *inodes, const char *path)
{
    struct inode *dir = inodes->root;
    while (*path) {
        char name[NAME_MAX + 1];
        size_t len = strcspn(path, "/");
        memcpy(name, path, len);
        name[len] = '\0';
        dir = inodes_lookup(inodes, dir, name);
        if (!dir || !S_ISDIR(dir->mode))
            return NULL;
        path += len + (path[len] == '/');
    }
    return dir;
}

static void apply_opaque_marks(struct builder *b)
{
    for (size_t at = 0; at < b->opaque.len; at += strlen(b->opaque.data + at) + 1) {
        const char *path = b->opaque.data + at;
        struct inode *dir = find_directory(b->inodes, path);
        if (!dir || dir->opaque)
            continue;
        dir->opaque = true;
        buf_add(&b->tree->opaque, path, strlen(path) + 1);
    }
}

int tree_build(struct tree *t, const struct tree_opts *opts, struct err *err)
{
    AUTO(free) struct builder *b = NEW(struct builder);
    struct entry_list list = opts->list;
    struct entry e;
    const size_t opaque_bytes = memory_limit(MEMORY_OPAQUE, list.entries_left);
    *t = (struct tree){ .opaque = BUF_INIT(opaque_bytes), .is_literal = true };
    inodes_init(&t->inodes, memory_limit(MEMORY_TREE, list.entries_left));
    b->tree = t;
    b->inodes = &t->inodes;
    b->opts = opts;
    buf_init(&b->opaque, opaque_bytes);
    struct inode *root = t->inodes.root;
    root->mode = S_IFDIR | 0755;
    root->uid = opts->uid;
    root->gid = opts->gid;
    root->mtime = opts->now;
    int rc = opts->below && opts->below->len ? copy_from_below(&t->inodes, root, opts->below->fds[0], err) : 0;
    while (rc == 0 && (rc = entry_list_next(&list, &e, err)) > 0)
        rc = apply_entry(b, &e, err);
    if (rc == 0) {
        apply_opaque_marks(b);
        rc = inodes_finish(&t->inodes, err);
    }
    buf_done(&b->opaque);
    map_done(&b->skipped);
    return rc;
}

int tree_confirm(struct tree *t, const struct below *below, struct err *err)
{
    struct inode like = { .mode = 0 }, *root = t->inodes.root;
    if (!below->len)
        return 1;
    if (t->needs_below)
        return 0;
    int rc = copy_from_below(&t->inodes, &like, below->fds[0], err);
    if (rc < 0 || like.xattrs) /* The whole tree could inherit a default ACL. */
        return rc;
    if (!t->has_root_entry) {
        root->mode = like.mode;
        root->uid = like.uid;
        root->gid = like.gid;
        root->mtime = like.mtime;
    }
    return 1;
}

void tree_done(struct tree *t)
{
    inodes_done(&t->inodes);
    buf_done(&t->opaque);
}
