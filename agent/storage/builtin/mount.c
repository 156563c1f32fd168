/* SPDX-License-Identifier: Apache-2.0 */
/* mount.c - recognizes mount points, mounts tmpfs and measures file systems. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "kind.h"

int is_mount_point(const char *dir, struct err *err)
{
    AUTO(free) char *parent = xasprintf("%s/..", dir);
    struct stat st, up;

    if (lstat(dir, &st) < 0 || stat(parent, &up) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "%s", dir);
    return st.st_dev != up.st_dev;
}

bool is_root_of_mount(int fd)
{
    struct stat st, up;

    return fstat(fd, &st) == 0 && fstatat(fd, "..", &up, 0) == 0 && st.st_dev != up.st_dev;
}

/* The cached attributes rule out another file system, which may hang. Only the server knows about a stale handle. */
bool mount_shows_file(const char *point, const struct stat *file)
{
    struct stat st;

    return cached_stat(AT_FDCWD, point, AT_SYMLINK_NOFOLLOW, &st) == 0 && file_is_same(&st, file) &&
           lstat(point, &st) == 0;
}

int tmpfs_mount(const char *dir, const struct tmpfs_opts *o, struct err *err)
{
    AUTO(free) char *size = o->size_bytes > 0 ? xasprintf(",size=%lld", (long long)o->size_bytes) : xstrdup("");
    AUTO(free) char *files = o->files > 0 ? xasprintf(",nr_inodes=%u", o->files) : xstrdup("");
    AUTO(free) char *data = xasprintf("mode=%o,gid=%u%s%s", o->mode & 07777, (unsigned)o->gid, size, files);
    const int mounted = is_mount_point(dir, err);

    if (mounted != 0) /* A second mount would hide the files of the first. */
        return mounted < 0 ? mounted : 0;
    effect("mount tmpfs");
    /* What is kept in memory, secrets above all, is not to be written to a disk. Kernels before 6.4 do not know it. */
    AUTO(free) char *noswap = xasprintf("%s,noswap", data);
    if (mount("tmpfs", dir, "tmpfs", MS_NOSUID | MS_NODEV, noswap) == 0)
        return 0;
    if (errno != EINVAL || mount("tmpfs", dir, "tmpfs", MS_NOSUID | MS_NODEV, data) < 0)
        return err_errno(err, errno, "mount tmpfs on %s", dir);
    return 0;
}

/* ---- how full one is ---- */

/* FUSE servers of object stores report "unlimited" as the largest number that they can. */
static int64_t saturated_product(uint64_t count, uint64_t unit)
{
    int64_t product;

    return __builtin_mul_overflow(count, unit, &product) ? INT64_MAX : product;
}

int volume_measure(const char *path, struct volume_room *ret)
{
    struct statvfs fs;

    if (statvfs(path, &fs) < 0)
        return -errno;
    *ret = (struct volume_room){
        .bytes = saturated_product(fs.f_blocks, fs.f_frsize),
        .available_bytes = saturated_product(fs.f_bavail, fs.f_frsize),
        .used_bytes = fs.f_blocks < fs.f_bfree ? 0 : saturated_product(fs.f_blocks - fs.f_bfree, fs.f_frsize),
        .inodes = saturated_product(fs.f_files, 1),
        .inodes_free = saturated_product(fs.f_ffree, 1),
        .inodes_used = fs.f_files < fs.f_ffree ? 0 : saturated_product(fs.f_files - fs.f_ffree, 1),
    };
    return 0;
}
