/* SPDX-License-Identifier: Apache-2.0 */
/* mount.c - recognizes mount points, mounts tmpfs and measures file systems. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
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
    const unsigned long flags = o->allows_suid_and_devices ? 0 : MS_NOSUID | MS_NODEV;
    const int mounted = is_mount_point(dir, err);

    if (mounted != 0) /* A second mount would hide the files of the first. */
        return mounted < 0 ? mounted : 0;
    effect("mount tmpfs");
    /* What is kept in memory, secrets above all, is not to be written to a disk. Kernels before 6.4 do not know it. */
    AUTO(free) char *noswap = xasprintf("%s,noswap", data);
    if (mount("tmpfs", dir, "tmpfs", flags, noswap) == 0)
        return 0;
    if (errno != EINVAL || mount("tmpfs", dir, "tmpfs", flags, data) < 0)
        return err_errno(err, errno, "mount tmpfs on %s", dir);
    return 0;
}

int volume_memory_resize(const char *dir, int64_t size_bytes, bool grows, struct err *err)
{
    struct statfs st;
    const int mounted = is_mount_point(dir, err);

    if (mounted <= 0)
        return mounted;
    if (statfs(dir, &st) < 0)
        return err_errno(err, errno, "statfs %s", dir);
    if (st.f_type != TMPFS_MAGIC) /* A container's own mount hides the volume, and must not block the resize. */
        return 0;

    const uint64_t block_bytes = (uint64_t)st.f_bsize;
    const uint64_t blocks = ((uint64_t)size_bytes + block_bytes - 1) / block_bytes;
    const uint64_t used_blocks = st.f_blocks - st.f_bfree;
    if (size_bytes <= 0 || blocks == st.f_blocks || grows != (blocks > st.f_blocks))
        return 0;
    if (used_blocks > blocks)
        return err_set(err, -EBUSY, "the size (%lld) is below current usage (%llu)", (long long)size_bytes,
                       (unsigned long long)(used_blocks * block_bytes));

    /* The kernel refuses a remount that adds noswap, and some versions refuse one that lacks it. */
    AUTO(free) char *data = xasprintf("size=%lld", (long long)size_bytes);
    AUTO(free) char *noswap = xasprintf("%s,noswap", data);
    effect("remount tmpfs");
    if (mount(NULL, dir, NULL, MS_REMOUNT, noswap) == 0)
        return 0;
    if (errno != EINVAL || mount(NULL, dir, NULL, MS_REMOUNT, data) < 0)
        return err_errno(err, errno, "remount tmpfs on %s", dir);
    return 0;
}

/* ---- how full one is ---- */

/* FUSE servers of object stores report "unlimited" as the largest number that they can. */
static int64_t saturated_product(uint64_t count, uint64_t unit)
{
    int64_t product;

    return __builtin_mul_overflow(count, unit, &product) ? INT64_MAX : product;
}

bool path_is_on_private_mount(const char *path)
{
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };
    AUTO(free) char *existing = xstrdup(path);
    struct statx st;

    /* A missing hostPath is created later, on the mount of its parent. */
    while (statx(AT_FDCWD, str_or(existing, "/"), AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) < 0) {
        char *slash = strrchr(existing, '/');

        if (errno != ENOENT || !slash)
            return false;
        *slash = '\0';
    }
    if (!S_ISDIR(st.stx_mode) || mount_table_read(&table, NULL) < 0)
        return false;
    const struct mount_entry *mount = mount_table_find(&table, st.stx_mnt_id);
    return mount && !mount->shared && !mount->slave;
}

/* The device is not opened, because that could keep its driver from detaching it. */
static int measure_block_device(dev_t device, struct volume_room *ret)
{
    enum { SECTOR_BYTES = 512, SIZE_TEXT_BYTES = 32 };
    AUTO(free) char *path = xasprintf("/sys/dev/block/%u:%u/size", major(device), minor(device));
    AUTO(buf_done) struct buf text = BUF_INIT(SIZE_TEXT_BYTES);
    uint64_t sectors = 0;
    const int r = file_read(AT_FDCWD, path, &text, NULL);

    if (r < 0)
        return r;
    AUTO(free) char *line = xstrndup(buf_str(&text), strcspn(buf_str(&text), "\n"));
    if (str_to_u64(line, UINT64_MAX, &sectors) < 0)
        return -EINVAL;
    *ret = (struct volume_room){ saturated_product(sectors, SECTOR_BYTES), -1, -1, -1, -1, -1 };
    return 0;
}

int volume_measure(const char *path, struct volume_room *ret)
{
    struct statvfs fs;
    struct stat st;

    if (cached_stat(AT_FDCWD, path, 0, &st) == 0 && S_ISBLK(st.st_mode))
        return measure_block_device(st.st_rdev, ret);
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
