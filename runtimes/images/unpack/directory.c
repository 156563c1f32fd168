/* SPDX-License-Identifier: Apache-2.0 */
#include "directory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/statfs.h>
#include <sys/xattr.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

#define DIRECTORY_MODE 0755
#define OPEN_DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
#define CREATE_FILE    (O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC)
#define MOVED_NAME     "moved" /* This part of the staging directory receives the result of the first phase. */

struct staged_name {
    char text[24];
};

static struct staged_name staged_name(uint64_t number)
{
    struct staged_name name;
    (void)snprintf(name.text, sizeof(name.text), "%" PRIu64, number);
    return name;
}

/* Opens a directory, and creates it if it is missing. It returns -1 and sets errno after an error. */
static int open_or_create(int dir_fd, const char *name)
{
    int fd = openat(dir_fd, name, OPEN_DIRECTORY);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    return mkdirat(dir_fd, name, DIRECTORY_MODE) < 0 ? -1 : openat(dir_fd, name, OPEN_DIRECTORY);
}

/* The name is random, so that no entry can refer to it. */
static int open_staging(struct directory *d, struct err *err)
{
    uint64_t random[2];
    if (d->staging_fd >= 0)
        return 0;
    if (getrandom(random, sizeof(random), 0) != sizeof(random))
        return err_errno(err, errno, "getrandom");
    (void)snprintf(d->staging_name, sizeof(d->staging_name), ".wh..wh.%" PRIx64 "%" PRIx64, random[0], random[1]);
    d->staging_fd = open_or_create(d->fds[0], d->staging_name);
    return d->staging_fd < 0 ? err_errno(err, errno, "create a staging directory") : 0;
}

int directory_init(struct directory *d, int root_fd, uint64_t min_free_bytes, struct err *err)
{
    struct statfs fs;
    struct stat st;
    *d = (struct directory){ .uid = geteuid(), .gid = getegid(), .fds = { root_fd }, .staging_fd = -1, .moved_fd = -1 };
    d->disk = (struct disk_budget){ .fd = root_fd, .min_free_bytes = min_free_bytes };
    /* New files must not inherit a group or an ACL from the store, because their attributes are set only if needed. */
    (void)fremovexattr(root_fd, XATTR_DEFAULT_ACL);
    (void)fremovexattr(root_fd, XATTR_ACCESS_ACL);
    if (fchown(root_fd, d->uid, d->gid) < 0)
        return err_errno(err, errno, "prepare the layer's directory");
    if (fchmod(root_fd, DIRECTORY_MODE) < 0 || fstat(root_fd, &st) < 0)
        return err_errno(err, errno, "prepare the layer's directory");
    d->now = st.st_ctim;
    d->preallocates = fstatfs(root_fd, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC;
    return 0;
}

/* ---- the first phase ---- */

static void close_last_component(struct directory *d)
{
    const char *slash = memrchr(d->path, '/', d->path_len - 1);
    d->path_len = slash ? (size_t)(slash - d->path) + 1 : 0;
    (void)close(d->fds[d->depth--]);
}

/* Returns a borrowed descriptor of the directory that contains path. It returns -1 and sets errno after an error. */
static int open_parent(struct directory *d, const char *path)
{
    size_t len = (size_t)(entry_base_name(path) - path);
    while (d->path_len > len || memcmp(d->path, path, d->path_len) != 0)
        close_last_component(d);
    while (d->path_len < len) {
        char *name = d->path + d->path_len;
        size_t name_len = strcspn(path + d->path_len, "/");
        memcpy(name, path + d->path_len, name_len);
        name[name_len] = '\0';
        int fd = open_or_create(d->fds[d->depth], name);
        if (fd < 0)
            return -1;
        name[name_len] = '/';
        d->path_len += name_len + 1;
        d->fds[++d->depth] = fd;
        d->disk.unchecked_bytes += DISK_INODE_BYTES;
    }
    return d->fds[d->depth];
}

static bool is_name_conflict(int error)
{
    return error == EEXIST || error == ENOTDIR || error == ELOOP;
}

int directory_add_directory(struct directory *d, const struct entry *e, struct err *err)
{
    if (!e->path[0])
        return 0;
    int dir_fd = open_parent(d, e->path);
    int rc = dir_fd;
    if (rc >= 0)
        rc = mkdirat(dir_fd, entry_base_name(e->path), DIRECTORY_MODE);
    if (rc < 0 && !is_name_conflict(errno))
        return err_errno(err, errno, "mkdir");
    return disk_budget_take(&d->disk, DISK_INODE_BYTES, err);
}

int directory_create_file(struct directory *d, struct entry *e, int *ret_fd, struct err *err)
{
    int rc = disk_budget_take(&d->disk, DISK_INODE_BYTES, err);
    if (rc < 0)
        return rc;
    int dir_fd = open_parent(d, e->path);
    int fd = dir_fd < 0 ? -1 : openat(dir_fd, str_or(entry_base_name(e->path), "."), CREATE_FILE, e->mode & 0777);
    if (fd < 0 && is_name_conflict(errno)) {
        rc = open_staging(d, err);
        if (rc < 0)
            return rc;
        e->content = ++d->staged;
        fd = openat(d->staging_fd, staged_name(e->content).text, CREATE_FILE, e->mode & 0777);
    }
    if (fd < 0)
        return err_errno(err, errno, "create");
    *ret_fd = fd;
    return 0;
}

int directory_finish_file(const struct directory *d, const struct entry *e, int fd, struct err *err)
{
    const struct timespec times[2] = { e->mtime, e->mtime };
    if (e->uid != d->uid || e->gid != d->gid) {
        if (fchown(fd, e->uid, e->gid) < 0)
            return err_errno(err, errno, "set its owner");
    }
    if (e->mode & ~0777u) { /* A write or a new owner would have cleared the set-ID bits. */
        if (fchmod(fd, e->mode) < 0)
            return err_errno(err, errno, "set its mode");
    }
    return futimens(fd, times) < 0 ? err_errno(err, errno, "set its time") : 0;
}

/* ---- moving and removing ---- */

typedef int (*each_name_fn)(struct directory *d, int dir_fd, const char *name, struct err *err);

static int each_name(struct directory *d, int dir_fd, const char *name, each_name_fn fn, struct err *err)
{
    AUTO(close) int fd = openat(dir_fd, name, OPEN_DIRECTORY);
    AUTO(closedir) DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (!dir)
        return err_errno(err, errno, "open %.100s", name);
    (void)TAKE_FD(fd); /* closedir() closes it. */
    for (;;) {
        errno = 0;
        const struct dirent *e = readdir(dir);
        if (!e)
            return errno ? err_errno(err, errno, "list %.100s", name) : 0;
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, ".."))
            continue;
        const int rc = fn(d, dirfd(dir), e->d_name, err);
        if (rc != 0)
            return rc;
    }
}

/* LIMIT_IMAGE_PATH_DEPTH bounds the recursion. */
static int remove_recursively(struct directory *d, int dir_fd, const char *name, struct err *err)
{
    if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return err_errno(err, errno, "unlink %.100s", name);
    int rc = each_name(d, dir_fd, name, remove_recursively, err);
    if (rc != 0)
        return rc;
    return unlinkat(dir_fd, name, AT_REMOVEDIR) < 0 ? err_errno(err, errno, "rmdir %.100s", name) : 0;
}

static int move_aside(struct directory *d, int dir_fd, const char *name, struct err *err)
{
    if (str_eq(name, d->staging_name))
        return 0;
    if (renameat(dir_fd, name, d->moved_fd, name) == 0 || errno == ENOENT)
        return 0;
    return err_errno(err, errno, "move %.100s to the staging directory", name);
}

static int move_all_aside(struct directory *d, struct err *err)
{
    int rc = open_staging(d, err);
    if (rc < 0)
        return rc;
    d->moved_fd = open_or_create(d->staging_fd, MOVED_NAME);
    if (d->moved_fd < 0)
        return err_errno(err, errno, "create a staging directory");
    return each_name(d, d->fds[0], ".", move_aside, err);
}

/* ---- the second phase ---- */

static bool has_free_space(int fd)
{
    struct statfs st;
    return fstatfs(fd, &st) == 0 && (uint64_t)st.f_bavail * (uint64_t)st.f_bsize > 64 * MIB;
}

static int set_xattrs(struct directory *d, const struct inode *inode, int fd, struct err *err)
{
    for (const struct inode_xattr *x = inode->xattrs; x; x = x->next) {
        AUTO(free) uint8_t *value = xmalloc(x->xattr.len + 1);
        xattr_copy_value(&x->xattr, inode->mode, value);
        if (fsetxattr(fd, x->xattr.name, value, x->xattr.len, 0) == 0)
            continue;
        int error = errno;
        /* ext4 reports ENOSPC if the attributes of a file exceed one block. That is not a full disk. */
        if (error == ENOSPC && has_free_space(fd))
            return err_set(err, -E2BIG, "attribute %.100s is too large for the store's file system", x->xattr.name);
        if (error != ENOTSUP)
            return err_errno(err, error, "attribute %.100s", x->xattr.name);
        d->xattrs_skipped++;
    }
    return 0;
}

static int set_xattrs_at(struct directory *d, const struct inode *inode, int dir_fd, const char *name, struct err *err)
{
    if (!inode->xattrs)
        return 0;
    AUTO(close) int fd = openat(dir_fd, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? err_errno(err, errno, "open") : set_xattrs(d, inode, fd, err);
}

/* Creates a symlink or a FIFO. */
static int create_special(struct directory *d, const struct inode *inode, int dir_fd, const char *name, struct err *err)
{
    const struct timespec times[2] = { inode->mtime, inode->mtime };
    bool fifo = S_ISFIFO(inode->mode);
    if ((fifo ? mkfifoat(dir_fd, name, 0600) : symlinkat(inode->text, dir_fd, name)) < 0)
        return err_errno(err, errno, fifo ? "mkfifo" : "symlink");
    if (inode->uid != d->uid || inode->gid != d->gid) {
        if (fchownat(dir_fd, name, inode->uid, inode->gid, AT_SYMLINK_NOFOLLOW) < 0)
            return err_errno(err, errno, "set its owner");
    }
    int rc = set_xattrs_at(d, inode, dir_fd, name, err);
    if (rc != 0)
        return rc;
    if (fifo) {
        if (fchmodat(dir_fd, name, inode->mode & 07777, 0) < 0)
            return err_errno(err, errno, "set its mode");
    }
    return utimensat(dir_fd, name, times, AT_SYMLINK_NOFOLLOW) < 0 ? err_errno(err, errno, "set its time") : 0;
}

static int link_inode(const struct directory *d, const struct inode *inode, int dir_fd, const char *name,
                      struct err *err)
{
    int rc;
    if (inode->content)
        rc = linkat(d->staging_fd, staged_name(inode->content).text, dir_fd, name, 0);
    else
        rc = linkat(d->moved_fd >= 0 ? d->moved_fd : d->fds[0], inode->text, dir_fd, name, 0);
    return rc < 0 ? err_errno(err, errno, "hard link") : 0;
}

static int write_special(struct directory *d, struct inode *inode, int dir_fd, const char *name, struct err *err)
{
    if (inode->links == 1)
        return create_special(d, inode, dir_fd, name, err);
    int rc = open_staging(d, err);
    if (rc == 0 && !inode->content) {
        inode->content = ++d->staged;
        rc = create_special(d, inode, d->staging_fd, staged_name(inode->content).text, err);
    }
    return rc < 0 ? rc : link_inode(d, inode, dir_fd, name, err);
}

static int write_leaf(struct directory *d, const struct dentry *entry, int dir_fd, struct err *err)
{
    struct inode *inode = entry->inode;
    if (S_ISCHR(inode->mode)) {
        if (mknodat(dir_fd, entry->name, S_IFCHR, 0) < 0)
            return err_errno(err, errno,
                             "cannot create a whiteout (character device 0:0); Linux 5.8 or newer and a file system "
                             "that supports device nodes are required");
    }
    if (!S_ISREG(inode->mode))
        return S_ISCHR(inode->mode) ? 0 : write_special(d, inode, dir_fd, entry->name, err);
    int rc = entry->is_hard_link || d->moved_fd >= 0 ? link_inode(d, inode, dir_fd, entry->name, err) : 0;
    if (rc == 0)
        rc = set_xattrs_at(d, inode, dir_fd, entry->name, err);
    inode->xattrs = NULL; /* Its other names need not set them again. */
    return rc;
}

static int set_directory_attributes(struct directory *d, const struct inode *dir, int fd, struct err *err)
{
    const struct timespec times[2] = { dir->mtime, dir->mtime };
    if (dir->uid != d->uid || dir->gid != d->gid) {
        if (fchown(fd, dir->uid, dir->gid) < 0)
            return err_errno(err, errno, "set its owner");
    }
    int rc = set_xattrs(d, dir, fd, err);
    if (rc != 0)
        return rc;
    if ((dir->mode & 07777) != DIRECTORY_MODE) {
        if (fchmod(fd, dir->mode & 07777) < 0)
            return err_errno(err, errno, "set its mode");
    }
    return futimens(fd, times) < 0 ? err_errno(err, errno, "set its time") : 0;
}

/* Adds the path of the failed entry to the message. The paths of its ancestors are in d->path. */
static int name_entry(const struct directory *d, const char *name, struct err *err)
{
    return err_wrap(err, "'%.*s%.100s'", d->path_len < 200 ? (int)d->path_len : 200, d->path, name);
}

static int write_children(struct directory *d, const struct inode *dir, int dir_fd, struct err *err);

/* The attributes come last, so that the children change no time and inherit nothing. */
static int write_subdirectory(struct directory *d, const struct dentry *entry, int dir_fd, struct err *err)
{
    AUTO(close) int fd = open_or_create(dir_fd, entry->name);
    size_t parent_len = d->path_len;
    if (fd < 0) {
        (void)err_errno(err, errno, "mkdir");
        return name_entry(d, entry->name, err);
    }
    if (d->path_len + entry->name_len < sizeof(d->path)) {
        memcpy(d->path + d->path_len, entry->name, entry->name_len);
        d->path_len += entry->name_len;
        d->path[d->path_len++] = '/';
    }
    int rc = write_children(d, entry->inode, fd, err);
    d->path_len = parent_len;
    if (rc != 0)
        return rc;
    if (set_directory_attributes(d, entry->inode, fd, err) < 0)
        return name_entry(d, entry->name, err);
    return 0;
}

static int write_children(struct directory *d, const struct inode *dir, int dir_fd, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < dir->sorted_len; i++) {
        const struct dentry *entry = dir->sorted[i];
        rc = disk_budget_take(&d->disk, DISK_INODE_BYTES, err);
        if (rc < 0)
            break;
        if (S_ISDIR(entry->inode->mode))
            rc = write_subdirectory(d, entry, dir_fd, err);
        else if (write_leaf(d, entry, dir_fd, err) < 0)
            rc = name_entry(d, entry->name, err);
    }
    return rc;
}

int directory_complete(struct directory *d, struct tree *tree, struct err *err)
{
    while (d->depth)
        close_last_component(d);
    int rc = tree->is_literal && !d->staged ? 0 : move_all_aside(d, err);
    if (rc == 0)
        rc = write_children(d, tree->inodes.root, d->fds[0], err);
    if (rc == 0 && d->staging_fd >= 0)
        rc = remove_recursively(d, d->fds[0], d->staging_name, err);
    return rc < 0 ? rc : set_directory_attributes(d, tree->inodes.root, d->fds[0], err);
}

void directory_done(struct directory *d)
{
    while (d->depth)
        (void)close(d->fds[d->depth--]);
    cleanup_close(&d->staging_fd);
    cleanup_close(&d->moved_fd);
}
