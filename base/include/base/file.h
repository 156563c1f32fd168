/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file.h - files and folders, safely. Blocking: small things on the loop's own tmpfs, all else on
 * workers.
 *
 * If a peer chooses a component of a path, open it below a directory descriptor with path_open_beneath() (openat2,
 * RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS), never by concatenation.
 * dirfd arguments may be AT_FDCWD. Every descriptor made here is CLOEXEC.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/mem.h"

struct err;

/* Opens path for reading, and returns the descriptor or -1 with errno. "/dev/stdin" also works if the standard input is
 * a socket, which cannot be opened, or if the machine lacks that link. */
int file_open_input(int dirfd, const char *path);
/* Appends to ret, bounded by its maximum: -E2BIG. A failure changes nothing. */
int file_read(int dirfd, const char *path, struct buf *ret, struct err *err);
int file_write_all(int fd, const void *data, size_t len, struct err *err);

enum { FILE_SYNC = 1 }; /* fsync the file and its folder: so that it survives a power cut */
/* Writes a temporary neighbour (.NAME.tmp, at most one is left by a kill and it is taken over),
 * renames it over path: readers see the old or the new, never a part. Several writers are fine. The
 * mode is exact, the umask does not count. */
int file_write_atomic(int dirfd, const char *path, const void *data, size_t len, mode_t mode, int flags,
                      struct err *err);
/* A plain write to an existing file (sysfs, cgroupfs): one write(2). */
int file_write_value(int dirfd, const char *path, const char *value, struct err *err);

int path_mkdirs(const char *path, mode_t mode, struct err *err); /* like mkdir -p */
/* The same for the directory that contains path. */
static inline int path_mkdirs_parent(const char *path, mode_t mode, struct err *err)
{
    const char *slash = strrchr(path, '/');
    AUTO(free) char *parent = slash && slash != path ? xstrndup(path, (size_t)(slash - path)) : NULL;

    return parent ? path_mkdirs(parent, mode, err) : 0;
}
/* Opens path as seen with root_fd as "/": symlinks and ".." cannot leave it. flags and mode as
 * open(2). */
int path_open_beneath(int root_fd, const char *path, int flags, mode_t mode, int *ret_fd, struct err *err);
/* The same for folders, making those that are absent; ret_fd (may be NULL) is open for reading. */
int path_mkdirs_beneath(int root_fd, const char *path, mode_t mode, int *ret_fd, struct err *err);
/* Removes a tree, however deep, without following links. A mount in it, or on it, is -EBUSY and
 * keeps its contents. Refuses "", "/", relative paths and those that end in "." or "..". An absent
 * path is fine. */
int path_remove_tree(const char *path, struct err *err);
bool path_exists(const char *path); /* Only for tests: an error counts as absent. The product uses base/presence.h. */
/* The same file, perhaps under two names. */
static inline bool file_is_same(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_dev == b->st_dev;
}
/* Changes when a file is written or replaced by a rename. Zeroed: there is no file. */
struct file_stamp {
    uint64_t device, inode;
    int64_t size_bytes, modified_wall_ns, changed_wall_ns;
};
/* Follows links. Take it before reading the file: then it is never newer than the content. */
struct file_stamp file_stamp(const char *path);
bool file_stamp_eq(const struct file_stamp *a, const struct file_stamp *b);
/*
 * Opens and locks (flock) a file or folder that another process might remove. The lock lasts as long as the descriptor.
 * Users hold it shared. A process that removes or renames it takes the exclusive lock first. So while either lock is
 * held, the path stays as it is. -EBUSY: the other kind of lock is on it; -ENOENT.
 */
int file_hold(const char *path, bool exclusively, int *ret_fd);
/* A single file name: not empty, not "." or "..", no '/', at most 255 bytes. */
bool path_is_name(const char *name);
/* The path from "/" without "//", "." and "..": "a/../b/" is "/b". Symbolic links are not considered. Caller frees.
 * Pure. */
char *path_clean(const char *path);
/* Returns the path with the working directory before it, if it is relative and that directory still exists. NULL and ""
 * stay as they are. The caller frees the result. */
char *path_absolute(const char *path);
/* path lies within folder, and is not folder itself. Compares names only; ignores trailing slashes of folder. Pure. */
bool path_is_below(const char *path, const char *folder);
bool path_is_within(const char *path, const char *folder); /* the same, or folder itself */
/* Calls fn for each entry of a folder but "." and "..", in no order; stops when fn returns
 * non-zero, and returns that. An absent folder is empty. */
typedef int (*path_each_fn)(int dirfd, const char *name, void *user);
int path_each(const char *path, path_each_fn fn, void *user, struct err *err);
/* Returns the bytes of a tree without its mounts, or -1 after a transient error. It may take long. ret_files gets the
 * number of inodes, and may be NULL. A mount on path itself is not entered either, unless path ends in "/.". */
int64_t path_disk_use(const char *path, int64_t *ret_files);
