/* SPDX-License-Identifier: Apache-2.0 */
/* volume_copy.c - copies the image's files at the path of a VOLUME into that volume's directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/rootfs.h"

enum { DEPTH_MAX = 256 }; /* Each level holds two descriptors and a stack frame. */

struct tree_copy {
    struct map hard_links; /* "device:inode" of a file with several names → the path of its copy */
    char *names, *value;   /* buffers for extended attributes */
    struct err *err;
};

static int volume_copy_xattrs(const struct tree_copy *t, int from, int to)
{
    const ssize_t len = flistxattr(from, t->names, XATTR_LIST_MAX);

    for (const char *name = t->names; len > 0 && name < t->names + len; name += strlen(name) + 1) {
        if (str_eq(name, "security.selinux"))
            continue;
        const ssize_t n = fgetxattr(from, name, t->value, XATTR_SIZE_MAX);
        if (n < 0)
            return -1;
        if (fsetxattr(to, name, t->value, (size_t)n, 0) < 0 && errno != ENOTSUP)
            return -1;
    }
    return len < 0 && errno != ENOTSUP ? -1 : 0;
}

/* The owner comes first, because chown clears the set-id bits and the file capabilities. */
static int copy_metadata(const struct tree_copy *t, const struct stat *st, int from, int to)
{
    const struct timespec times[] = { st->st_atim, st->st_mtim };

    if (fchown(to, st->st_uid, st->st_gid) < 0)
        return -1;
    if (fchmod(to, st->st_mode & 07777) < 0)
        return -1;
    if (volume_copy_xattrs(t, from, to) < 0)
        return -1;
    return futimens(to, times);
}

/* Holes stay holes. A file system that does not report them shows the whole file as data. */
static int copy_file_data(int from, int to, off_t size)
{
    off_t at = 0;

    while ((at = lseek(from, at, SEEK_DATA)) >= 0) {
        const off_t hole = lseek(from, at, SEEK_HOLE);

        if (hole < 0)
            return -1;
        if (lseek(to, at, SEEK_SET) < 0)
            return -1;
        while (at < hole) {
            const ssize_t n = sendfile(to, from, &at, (size_t)(hole - at));

            if (n == 0)
                errno = EIO; /* The file is shorter than it was a moment ago. */
            if (n <= 0)
                return -1;
        }
    }
    return errno == ENXIO ? ftruncate(to, size) : -1;
}

static int copy_regular_file(struct tree_copy *t, const struct stat *st, int from_dir, int to_dir, const char *name,
                             const char *path)
{
    char key[48];

    (void)snprintf(key, sizeof(key), "%llu:%llu", (unsigned long long)st->st_dev, (unsigned long long)st->st_ino);
    const char *first = map_get(&t->hard_links, key);
    if (first) {
        if (linkat(AT_FDCWD, first, to_dir, name, 0) == 0)
            return 0;
    }
    AUTO(close) int from = openat(from_dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    AUTO(close) int to = from < 0 ? -1 : openat(to_dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (to < 0)
        return -1;
    if (copy_file_data(from, to, st->st_size) < 0)
        return -1;
    if (st->st_nlink > 1)
        free(map_put(&t->hard_links, key, xstrdup(path)));
    return copy_metadata(t, st, from, to);
}

/* Copies a symbolic link, a fifo, a socket or a device node, without opening it. */
static int copy_special_file(const struct tree_copy *t, const struct stat *st, int from_dir, int to_dir,
                             const char *name)
{
    const struct timespec times[] = { st->st_atim, st->st_mtim };
    const bool is_link = S_ISLNK(st->st_mode);
    const ssize_t len = is_link ? readlinkat(from_dir, name, t->value, XATTR_SIZE_MAX - 1) : 0;

    if (len < 0)
        return -1;
    t->value[len] = '\0';
    if ((is_link ? symlinkat(t->value, to_dir, name) : mknodat(to_dir, name, st->st_mode, st->st_rdev)) < 0)
        return -1;
    if (fchownat(to_dir, name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) < 0)
        return -1;
    if (!is_link) {
        if (fchmodat(to_dir, name, st->st_mode & 07777, 0) < 0)
            return -1;
    }
    return utimensat(to_dir, name, times, AT_SYMLINK_NOFOLLOW);
}

/* The function owns the descriptor from. path is the path of the copy. */
static int copy_directory(struct tree_copy *t, int from, int to, const char *path, unsigned depth)
{
    AUTO(closedir) DIR *dir = fdopendir(from);
    struct stat st;

    if (!dir) {
        (void)err_errno(t->err, errno, "copy to %s", path);
        (void)close(from);
        return t->err->code;
    }
    if (depth > DEPTH_MAX)
        return err_set(t->err, -E2BIG, "directories are nested more than %d levels deep", DEPTH_MAX);
    for (const struct dirent *entry; errno = 0, (entry = readdir(dir));) {
        const char *name = entry->d_name;
        AUTO(free) char *child = xasprintf("%s/%s", path, name);

        if (!path_is_name(name))
            continue;
        if (fstatat(from, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
            return err_errno(t->err, errno, "copy to %s", child);
        if (!S_ISDIR(st.st_mode)) {
            if ((S_ISREG(st.st_mode) ? copy_regular_file(t, &st, from, to, name, child)
                                     : copy_special_file(t, &st, from, to, name)) < 0)
                return err_errno(t->err, errno, "copy to %s", child);
            continue;
        }
        const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
        AUTO(close) int child_to = mkdirat(to, name, 0700) < 0 ? -1 : openat(to, name, flags);
        const int child_from = child_to < 0 ? -1 : openat(from, name, flags);
        if (child_from < 0)
            return err_errno(t->err, errno, "copy to %s", child);
        if (copy_directory(t, child_from, child_to, child, depth + 1) < 0)
            return t->err->code;
    }
    if (errno || fstat(from, &st) < 0)
        return err_errno(t->err, errno, "copy to %s", path);
    if (copy_metadata(t, &st, from, to) < 0)
        return err_errno(t->err, errno, "copy to %s", path);
    return 0;
}

int volume_copy(const char *source, const char *target, struct err *err)
{
    AUTO(free) char *names = xcalloc(XATTR_LIST_MAX, 1), *value = xcalloc(XATTR_SIZE_MAX, 1);
    struct tree_copy t = { .hard_links = MAP_INIT, .names = names, .value = value, .err = err };

    effect("copy image volume");
    if (path_mkdirs(target, 0700, err) < 0)
        return err->code;
    AUTO(close) int to = open(target, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int from = to < 0 ? -1 : open(source, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const int r = from < 0 ? err_errno(err, errno, "copy to %s", target) : copy_directory(&t, from, to, target, 0);

    map_destroy(&t.hard_links, free);
    return r;
}
