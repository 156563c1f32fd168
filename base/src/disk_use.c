/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_use.c - measures a directory tree without accessing any file system that is mounted in it.
 *
 * A pod can mount a file system that hangs into its emptyDir. Even stat() on that mount point would block, so
 * directories are opened with RESOLVE_NO_XDEV. Their paths are relative to the top, so the depth costs no descriptors.
 */
#include "base/disk_use.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/counted.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/limits.h"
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
        .st_uid = st.stx_uid,
        .st_gid = st.stx_gid,
        .st_rdev = makedev(st.stx_rdev_major, st.stx_rdev_minor),
        .st_blocks = (blkcnt_t)st.stx_blocks,
    };
    return 0;
}

struct disk_walk {
    int top_fd;
    int64_t bytes, files;
    int error;                   /* is the first errno that left a file uncounted */
    char path[LIMIT_PATH_BYTES]; /* of the current directory. Directories with longer paths are left out. */
};

static int open_on_same_mount(int dirfd, const char *path)
{
    const struct open_how how = { .flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                                  .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS };

    return (int)syscall(SYS_openat2, dirfd, path, &how, sizeof(how));
}

/* A file that was removed or replaced during the walk is no error, and neither is a mount point. */
static void walk_failed(struct disk_walk *w, int error)
{
    if (!w->error && error != ENOENT && error != ENOTDIR && error != ELOOP && error != EXDEV)
        w->error = error;
}

static void count_inode(struct disk_walk *w, const struct stat *st)
{
    w->bytes += (int64_t)st->st_blocks * 512;
    w->files++;
    isolated_progress();
}

/* Counts the current directory and its files. Appends the names of its subdirectories to names, each with its NUL. */
static void count_directory(struct disk_walk *w, struct buf *names)
{
    const int fd = open_on_same_mount(w->top_fd, w->path);
    AUTO(closedir) DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    struct stat st;

    if (!dir) {
        walk_failed(w, errno);
        if (fd >= 0)
            (void)close(fd);
        return;
    }
    if (fstat(fd, &st) == 0)
        count_inode(w, &st);
    for (const struct dirent *entry; errno = 0, (entry = readdir(dir));) {
        const char *name = entry->d_name;

        if (!path_is_name(name))
            continue;
        if (entry->d_type != DT_DIR && cached_stat(fd, name, AT_SYMLINK_NOFOLLOW, &st) < 0)
            walk_failed(w, errno);
        else if (entry->d_type == DT_DIR || S_ISDIR(st.st_mode))
            buf_add(names, name, strlen(name) + 1);
        else
            count_inode(w, &st);
    }
    walk_failed(w, errno);
}

static void count_tree(struct disk_walk *w, size_t path_len)
{
    AUTO(buf_done) struct buf names = BUF_TEXT;

    count_directory(w, &names);
    for (size_t at = 0, len; at < names.len; at += len + 1) {
        len = strlen(names.data + at);
        if (path_len + 1 + len >= sizeof(w->path)) {
            walk_failed(w, ENAMETOOLONG);
            continue;
        }
        w->path[path_len] = '/';
        memcpy(w->path + path_len + 1, names.data + at, len + 1);
        count_tree(w, path_len + 1 + len);
    }
}

static bool read_project_quota(struct disk_walk *w)
{
    char self[32];

    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d/.", w->top_fd);
    return path_counted(self, &w->bytes, &w->files);
}

int path_measure(const char *path, int64_t *ret_bytes, int64_t *ret_files, struct err *err)
{
    const char *slash = strrchr(path, '/'), *name = slash ? str_or(slash + 1, ".") : path;
    AUTO(free) char *parent = slash ? xstrndup(path, (size_t)(slash + 1 - path)) : xstrdup(".");
    AUTO(close) int parent_fd = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int top_fd = parent_fd < 0 ? -1 : open_on_same_mount(parent_fd, name);
    struct disk_walk w = { .top_fd = top_fd, .path = "." };
    struct stat st;

    if (top_fd < 0 && errno == ENOTDIR && cached_stat(parent_fd, name, AT_SYMLINK_NOFOLLOW, &st) == 0)
        count_inode(&w, &st);
    else if (top_fd < 0)
        walk_failed(&w, errno);
    else if (!read_project_quota(&w))
        count_tree(&w, 1);
    *ret_bytes = w.bytes;
    *ret_files = w.files;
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
