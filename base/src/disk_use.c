/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_use.c - measures a directory tree without accessing any file system that is mounted in it.
 *
 * A pod can mount a file system that hangs into its emptyDir. Even stat() on that mount point would block, so
 * directories are opened with RESOLVE_NO_XDEV.
 *
 * The pod also chooses the depth of the tree. The walk therefore uses neither paths nor recursion, and keeps only the
 * current directory open. It descends by name and ascends by "..".
 */
#include "base/disk_use.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/counted.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"

int cached_stat(int dirfd, const char *path, int flags, struct stat *ret)
{
    struct statx st;

    if (statx(dirfd, path, flags | AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_BASIC_STATS, &st) < 0)
        return -1;
    *ret = (struct stat){
        .st_dev = makedev(st.stx_dev_major, st.stx_dev_minor),
        .st_ino = st.stx_ino,
        .st_mode = st.stx_mode,
        .st_nlink = st.stx_nlink,
        .st_uid = st.stx_uid,
        .st_gid = st.stx_gid,
        .st_rdev = makedev(st.stx_rdev_major, st.stx_rdev_minor),
        .st_blocks = (blkcnt_t)st.stx_blocks,
    };
    return 0;
}

/* A level is a directory between the top and the current one. Only directories with subdirectories become levels. */
struct walk_level {
    dev_t device;
    ino_t inode;
    size_t first, current, next; /* These are the offsets of its subdirectories in disk_walk.names. */
};

struct disk_walk {
    int top_fd;
    int fd; /* This is the directory of the deepest level. */
    struct walk_level *levels;
    size_t depth, levels_cap;
    struct buf names; /* It holds the subdirectories of one level after another, each name with its NUL. */
    size_t unvisited; /* It is at least the number of names that have not been opened yet. */
    double bytes, files;
    int error; /* This is the first errno that left a file uncounted. */
};

static int open_on_same_mount(int dirfd, const char *path)
{
    const struct open_how how = { .flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                                  .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS };

    return (int)syscall(SYS_openat2, dirfd, path, &how, sizeof(how));
}

/* A file that was removed or replaced during the walk is not an error, and neither is a mount point. */
static void walk_failed(struct disk_walk *w, int error)
{
    if (!w->error && error != ENOENT && error != ENOTDIR && error != ELOOP && error != EXDEV)
        w->error = error;
}

/* Each hard link counts for its share of the file. The file thus counts once, without a table of the inodes seen. */
static void count_inode(struct disk_walk *w, const struct stat *st)
{
    const double links = !S_ISDIR(st->st_mode) && st->st_nlink > 1 ? (double)st->st_nlink : 1;

    w->bytes += (double)st->st_blocks * 512 / links;
    w->files += 1 / links;
    isolated_progress();
}

static void walk_count_entry(struct disk_walk *w, int dirfd, const char *name, unsigned char type)
{
    struct stat st;

    if (type != DT_DIR && cached_stat(dirfd, name, AT_SYMLINK_NOFOLLOW, &st) < 0) {
        walk_failed(w, errno);
    } else if (type == DT_DIR || S_ISDIR(st.st_mode)) {
        buf_add(&w->names, name, strlen(name) + 1);
        w->unvisited++;
    } else {
        count_inode(w, &st);
    }
}

/* Counts the files of a directory and lists its subdirectories. fdopendir() would cost three more system calls. */
static void walk_count_entries(struct disk_walk *w, int fd)
{
    struct dirent64 entries[64];
    ssize_t len;

    while ((len = getdents64(fd, entries, sizeof(entries))) > 0)
        for (ssize_t at = 0; at < len;) {
            const struct dirent64 *entry = (const void *)((const char *)entries + at);

            if (path_is_name(entry->d_name))
                walk_count_entry(w, fd, entry->d_name, entry->d_type);
            at += entry->d_reclen;
        }
    if (len < 0)
        walk_failed(w, errno);
}

static void walk_move_to(struct disk_walk *w, int fd)
{
    cleanup_close(&w->fd);
    w->fd = fd;
}

/* Counts a directory, and makes it the deepest level if it has subdirectories. */
static void walk_enter(struct disk_walk *w, int dirfd, const char *name)
{
    AUTO(close) int fd = open_on_same_mount(dirfd, name);
    const size_t first = w->names.len;
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0) {
        walk_failed(w, errno);
        return;
    }
    count_inode(w, &st);
    walk_count_entries(w, fd);
    if (w->names.len == first)
        return;
    w->levels = xgrow(w->levels, &w->levels_cap, w->depth + 1, sizeof(*w->levels));
    w->levels[w->depth++] = (struct walk_level){ st.st_dev, st.st_ino, first, first, first };
    walk_move_to(w, TAKE_FD(fd));
}

static void walk_drop_levels_from(struct disk_walk *w, size_t depth)
{
    w->names.len = w->levels[depth].first;
    w->depth = depth;
}

/* Opens the levels again by their names. One that is no longer there is dropped, with those below it. */
static void walk_reopen(struct disk_walk *w)
{
    for (size_t i = 0; i < w->depth; i++) {
        const int fd = i == 0 ? open_on_same_mount(w->top_fd, ".")
                              : open_on_same_mount(w->fd, w->names.data + w->levels[i - 1].current);

        if (fd < 0) {
            walk_failed(w, errno);
            walk_drop_levels_from(w, i);
            return;
        }
        walk_move_to(w, fd);
    }
}

/* Returns to the level above. If the deepest one has been moved meanwhile, ".." leads to another directory. */
static void walk_leave(struct disk_walk *w)
{
    struct stat st;

    walk_drop_levels_from(w, w->depth - 1);
    if (w->depth == 0)
        return;
    const struct walk_level *parent = &w->levels[w->depth - 1];
    walk_move_to(w, open_on_same_mount(w->fd, ".."));
    if (w->fd < 0 || fstat(w->fd, &st) < 0 || st.st_dev != parent->device || st.st_ino != parent->inode)
        walk_reopen(w);
}

static void count_tree(struct disk_walk *w)
{
    walk_enter(w, w->top_fd, ".");
    while (w->depth > 0 && w->unvisited > 0) {
        struct walk_level *level = &w->levels[w->depth - 1];

        if (level->next == w->names.len) {
            walk_leave(w);
            continue;
        }
        level->current = level->next;
        level->next += strlen(w->names.data + level->current) + 1;
        w->unvisited--;
        walk_enter(w, w->fd, w->names.data + level->current);
    }
    cleanup_close(&w->fd);
    buf_done(&w->names);
    free(w->levels);
}

static int64_t round_count(double sum)
{
    const int64_t whole = (int64_t)sum;

    return whole + (sum - (double)whole >= 0.5);
}

int path_measure(const char *path, int64_t *ret_bytes, int64_t *ret_files, struct err *err)
{
    const char *slash = strrchr(path, '/'), *name = slash ? str_or(slash + 1, ".") : path;
    AUTO(free) char *parent = slash ? xstrndup(path, (size_t)(slash + 1 - path)) : xstrdup(".");
    AUTO(close) int parent_fd = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int top_fd = parent_fd < 0 ? -1 : open_on_same_mount(parent_fd, name);
    struct disk_walk w = { .top_fd = top_fd, .fd = -1, .names = BUF_TEXT };
    struct stat st;

    if (top_fd < 0 && errno == ENOTDIR && cached_stat(parent_fd, name, AT_SYMLINK_NOFOLLOW, &st) == 0)
        count_inode(&w, &st);
    else if (top_fd < 0)
        walk_failed(&w, errno);
    else if (directory_counted(top_fd, ret_bytes, ret_files))
        return 0;
    else
        count_tree(&w);
    *ret_bytes = round_count(w.bytes);
    *ret_files = round_count(w.files);
    return w.error ? err_errno(err, w.error, "measure %s", path) : 0;
}

int64_t path_disk_use(const char *path, int64_t *ret_files)
{
    int64_t bytes, files;

    if (errno_is_transient(path_measure(path, &bytes, &files, NULL)))
        bytes = files = -1;
    if (ret_files)
        *ret_files = files;
    return bytes;
}
