/* SPDX-License-Identifier: Apache-2.0 */
/* mount.c - mounts of a pod, and the group that owns its volumes. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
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

/* The mount point of one line of mountinfo, with its octal escapes undone. */
static char *mount_point_of(const char *line)
{
    const char *field = line;

    for (int i = 0; i < 4 && field; i++) {
        field = strchr(field, ' ');
        field = field ? field + 1 : NULL;
    }
    if (!field)
        return NULL;
    char *path = xstrndup(field, strcspn(field, " ")), *out = path;
    for (const char *in = path; *in; in++) {
        if (in[0] == '\\' && in[1] && in[2] && in[3]) {
            *out++ = (char)((in[1] - '0') * 64 + (in[2] - '0') * 8 + (in[3] - '0'));
            in += 3;
        } else {
            *out++ = *in;
        }
    }
    *out = '\0';
    return path;
}

int mounts_below(const char *dir, bool local, char ***ret, struct err *err)
{
    AUTO(strv_free) char **found = strv_new();
    AUTO(fclose) FILE *f = fopen("/proc/self/mountinfo", "re");
    AUTO(free) char *real = realpath(dir, NULL);
    AUTO(free) char *line = NULL;
    size_t cap = 0;

    if (!f)
        return err_errno(err, errno, "open /proc/self/mountinfo");
    if (!real && errno != ENOENT)
        return err_errno(err, errno, "%s", dir);
    while (real && getline(&line, &cap, f) > 0) {
        AUTO(free) char *point = mount_point_of(line);
        if (point && path_is_within(point, real) && !(local && strstr(line, " - nfs")))
            strv_push(&found, point);
    }
    if (ferror(f))
        return err_set(err, -EIO, "cannot read /proc/self/mountinfo");
    *ret = TAKE(found, NULL);
    return 0;
}

int unmount_below(const char *dir, const char *but, struct err *err)
{
    AUTO(strv_free) char **found = NULL;

    if (mounts_below(dir, false, &found, err) < 0)
        return err->code;
    for (size_t i = strv_len(found); i > 0; i--) { /* later mounts lie on top of earlier ones */
        if (but && strstr(found[i - 1], but))
            continue;
        effect("umount");
        if (umount2(found[i - 1], MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
            return err_errno(err, errno, "umount %s", found[i - 1]);
    }
    return 0;
}

/* ---- how full one is ---- */

enum { FAR_DEADLINE_MS = 1000 };

/* Whether the answer may never come: by the kernel's list, which asks nobody. */
static bool is_far(const char *path)
{
    static const char *const far[] = { " - nfs", " - fuse", " - cifs", " - smb3", " - ceph", " - 9p ", " - glusterfs" };
    AUTO(fclose) FILE *f = fopen("/proc/self/mountinfo", "re");
    AUTO(free) char *line = NULL;
    size_t cap = 0;
    bool found = false;

    while (f && getline(&line, &cap, f) > 0) {
        AUTO(free) char *point = mount_point_of(line);
        if (!str_eq(point, path))
            continue;
        found = false; /* the last one lies on top */
        for (size_t i = 0; i < ARRAY_LEN(far); i++)
            found = found || strstr(line, far[i]);
    }
    return found;
}

static int measure_far(const char *path, struct volume_room *ret)
{
    const char *const argv[] = { "stat", "-f", "-c", "%S %b %a %f %c %d", "--", path, NULL };
    const struct proc_spec spec = { .path = "stat", .argv = argv };
    AUTO(buf_done) struct buf out = BUF_INIT(4 * KIB);
    struct proc_exit exit;
    int64_t block, blocks, available, unused, inodes, inodes_free;
    int r = proc_run(&spec, FAR_DEADLINE_MS, &out, NULL, &exit, NULL);

    if (r < 0 || exit.timed_out)
        return r < 0 ? r : -ETIMEDOUT;
    if (exit.code || sscanf(buf_str(&out), "%" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64,
                            &block, &blocks, &available, &unused, &inodes, &inodes_free) != 6)
        return -EIO;
    *ret = (struct volume_room){ blocks * block, available * block, (blocks - unused) * block,
                                 inodes,         inodes_free,       inodes - inodes_free };
    return 0;
}

int volume_measure(const char *path, struct volume_room *ret)
{
    struct statvfs fs;

    if (is_far(path))
        return measure_far(path, ret);
    if (statvfs(path, &fs) < 0)
        return -errno;
    const int64_t block = (int64_t)fs.f_frsize;
    *ret = (struct volume_room){
        (int64_t)fs.f_blocks * block, (int64_t)fs.f_bavail * block, (int64_t)(fs.f_blocks - fs.f_bfree) * block,
        (int64_t)fs.f_files,          (int64_t)fs.f_ffree,          (int64_t)(fs.f_files - fs.f_ffree)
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
