/* SPDX-License-Identifier: Apache-2.0 */
/* mount.c - mounts of a pod, and the group that owns its volumes. */
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/mem.h"
#include "base/str.h"
#include "kind.h"
#include "mount_table.h"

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
    AUTO(free) char *data = xasprintf("mode=%o,gid=%u%s", o->mode & 07777, (unsigned)o->gid, size);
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

/* The agent mounts these types itself, and they need no server. */
static bool is_own_type(const char *type)
{
    return str_eq(type, "tmpfs") || str_eq(type, "hugetlbfs") || str_eq(type, "overlay");
}

struct unmounting {
    const char *but;
    char **points;
    bool has_external;
};

static void collect_mount_point(const struct mount_entry *m, void *user)
{
    struct unmounting *u = user;

    if (u->but && strstr(m->point, u->but))
        return;
    strv_push(&u->points, m->point);
    u->has_external = u->has_external || !is_own_type(m->type);
}

/* If an outer mount has taken this one along, its path now leads through a container's files, so links are refused. */
static int unmount_without_links(const char *point, struct err *err)
{
    const struct open_how how = { .flags = O_PATH | O_DIRECTORY | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS };
    const char *name = strrchr(point, '/') + 1;
    AUTO(free) char *parent = xstrndup(point, (size_t)(name - point));
    AUTO(close) int fd = (int)syscall(SYS_openat2, AT_FDCWD, parent, &how, sizeof(how));

    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? 0 : err_errno(err, errno, "umount %s", point);
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d/%s", fd, name);
    effect("umount");
    if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
        return err_errno(err, errno, "umount %s", point);
    return 0;
}

int unmount_below(const char *dir, const char *but, bool external, struct err *err)
{
    struct unmounting u = { .but = but, .points = strv_new() };
    const int r = mount_table_each(dir, collect_mount_point, &u, err);
    AUTO(strv_free) char **points = u.points;

    if (r < 0)
        return r;
    if (u.has_external && !external)
        return VOLUMES_EXTERNAL_MOUNTS;
    /* Outer mounts go first and take the inner ones along, so no path is looked up in a mounted file system. */
    strv_sort(points);
    for (char **point = points; *point; point++) {
        isolated_set_path(*point);
        if (unmount_without_links(*point, err) < 0)
            return err->code;
    }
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

/*
 * ---- ownership: a volume belongs to its pod's group (fsGroup) ----
 *
 * The group may read what is there, and write where the volume can be written; folders pass the group on (setgid). The
 * root comes last: with the policy OnRootMismatch a root that is as it should be stands for all below it, also after a
 * change that was cut short. Containers may run meanwhile, so no links are followed: each entry is changed by
 * descriptor.
 */

bool volume_group_of(const struct k8s_pod *pod, gid_t *ret)
{
    const struct k8s_pod_security_context *psc = pod->spec.security_context;

    if (!psc || !psc->fs_group.has)
        return false;
    *ret = (gid_t)psc->fs_group.value;
    return true;
}

mode_t volume_group_mode(mode_t mode, bool readonly)
{
    mode_t bits = readonly ? 0440 : 0660;

    return S_ISDIR(mode) ? mode | bits | 0110 | S_ISGID : mode | bits;
}

struct owning {
    gid_t gid;
    bool readonly;
    struct err *err;
};

static int own_descriptor(int fd, const struct owning *o, const char *name)
{
    char self[32];
    struct stat st;

    isolated_progress();
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    if (fstat(fd, &st) == 0 && st.st_gid == o->gid &&
        (S_ISLNK(st.st_mode) || volume_group_mode(st.st_mode, o->readonly) == st.st_mode))
        return 0; /* each change is a write to the disk: with 100,000 files that is what takes the time */
    if (fstat(fd, &st) < 0 || fchownat(fd, "", (uid_t)-1, o->gid, AT_EMPTY_PATH) < 0)
        return err_errno(o->err, errno, "give %s to group %u", name, (unsigned)o->gid);
    if (S_ISLNK(st.st_mode))
        return 0;
    if (chmod(self, volume_group_mode(st.st_mode, o->readonly) & 07777) < 0)
        return err_errno(o->err, errno, "chmod %s", name);
    return 0;
}

static int own_entry(int dirfd, const char *name, void *user)
{
    const struct owning *o = user;
    AUTO(close) int fd = openat(dirfd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd < 0) /* its owner has removed it meanwhile */
        return errno == ENOENT ? 0 : err_errno(o->err, errno, "open %s", name);
    if (fstat(fd, &st) == 0 && S_ISDIR(st.st_mode)) {
        char sub[32];
        (void)snprintf(sub, sizeof(sub), "/proc/self/fd/%d", fd);
        int r = path_each(sub, own_entry, user, o->err);
        if (r < 0)
            return r;
    }
    return own_descriptor(fd, o, name);
}

int volume_own(const char *dir, gid_t gid, bool readonly, bool on_root_mismatch, struct err *err)
{
    struct owning o = { .gid = gid, .readonly = readonly, .err = err };
    struct stat st;

    if (on_root_mismatch && stat(dir, &st) == 0 && st.st_gid == gid &&
        volume_group_mode(st.st_mode, readonly) == st.st_mode)
        return 0;
    effect("own volume");
    return own_entry(AT_FDCWD, dir, &o);
}
