/* SPDX-License-Identifier: Apache-2.0 */
#include "sandbox/run_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "sandbox_internal.h"

enum { START_INODES = 32 }; /* A start creates about half as many directories, mount points and sockets. */

int run_dir_is_mount_point(const char *path, bool *ret, struct err *err)
{
    struct statx st;

    if (statx(AT_FDCWD, path, AT_NO_AUTOMOUNT | AT_SYMLINK_NOFOLLOW, STATX_TYPE, &st) < 0)
        return err_errno(err, errno, "%s", path);
    *ret = st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
    return 0;
}

static int run_dir_prepare(const char *path, bool tmpfs, struct err *err)
{
    const int shared = rt_run_dir_check_shared(path, err);
    struct statfs fs;
    bool mounted;
    int r = shared < 0 ? shared : run_dir_is_mount_point(path, &mounted, err);

    if (r < 0)
        return r;
    if (statfs(path, &fs) < 0)
        return err_errno(err, errno, "%s", path);
    const bool needs_tmpfs = tmpfs && !mounted && fs.f_type != TMPFS_MAGIC;
    /* A bind mount would be a peer of the shared mount that it covers, so each mount below it would exist twice. */
    if (shared && !needs_tmpfs)
        return 0;
    effect("run folder");
    if (needs_tmpfs)
        r = mount("oarsman", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0711");
    else if (!mounted)
        r = mount(path, path, NULL, MS_BIND, NULL);
    if (r < 0)
        return err_errno(err, errno, "mount %s", path);
    return mount(NULL, path, NULL, MS_SHARED, NULL) < 0 ? err_errno(err, errno, "share mounts below %s", path) : 0;
}

int rt_run_dir_prepare(const char *path, struct err *err)
{
    const int r = path_mkdirs(path, 0711, err);

    return r < 0 ? r : run_dir_prepare(path, true, err);
}

int rt_run_dir_cover_if_full(const char *path, struct err *err)
{
    struct statfs fs;

    if (statfs(path, &fs) < 0)
        return err_errno(err, errno, "%s", path);
    if (fs.f_files == 0 || fs.f_ffree >= START_INODES)
        return 0;
    effect("run directory");
    if (mount("oarsman", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0711") < 0)
        return err_errno(err, errno, "mount %s", path);
    return run_dir_prepare(path, true, err);
}

bool run_dir_is_ours(const struct mount_entry *m)
{
    return m && (!str_eq(m->root, "/") || (str_eq(m->type, "tmpfs") && str_eq(m->source, "oarsman")));
}

int rt_run_dir_check_shared(const char *path, struct err *err)
{
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };
    struct statx st;
    int r = path_mkdirs(path, 0755, err);

    if (r == 0)
        r = mount_table_read(&table, err);
    if (r < 0)
        return r;
    if (statx(AT_FDCWD, path, AT_NO_AUTOMOUNT, STATX_MNT_ID, &st) < 0)
        return err_errno(err, errno, "%s", path);
    const struct mount_entry *m = mount_table_find(&table, st.stx_mnt_id);
    return m && m->shared;
}

int rt_run_dir_share(const char *path, bool *ret_made, struct err *err)
{
    const int shared = rt_run_dir_check_shared(path, err);

    if (shared < 0)
        return shared;
    *ret_made = !shared;
    return *ret_made ? run_dir_prepare(path, false, err) : 0;
}

void rt_run_dir_unshare(const char *path)
{
    (void)umount2(path, UMOUNT_NOFOLLOW); /* busy: it is in use by now, and does no harm */
}

int rt_run_dir_remove(const char *path, struct err *err)
{
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };
    struct statx st;

    if (statx(AT_FDCWD, path, AT_NO_AUTOMOUNT | AT_SYMLINK_NOFOLLOW, STATX_MNT_ID, &st) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "%s", path);
    if (!(st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
        return 0;
    const int r = mount_table_read(&table, err);
    if (r < 0)
        return r;
    if (run_dir_is_ours(mount_table_find(&table, st.stx_mnt_id)) && umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0)
        return err_errno(err, errno, "unmount %s", path);
    return 0;
}

/* ---- the program, under a read-only mount ---- */

/*
 * A container's root could overwrite its runtime's program through /proc/PID/exe of the process that starts it. So
 * crun makes a read-only mount of itself each time it is called, executes itself again from there and unmounts:
 * half of the time of a short command, and an unmount costs milliseconds. When it finds itself on a read-only
 * mount already it does none of that. One such mount for all calls gives the same protection.
 *
 * After an upgrade of the program the old mount still shows the old file: then it is replaced.
 */

static bool is_pinned(const char *path, const char *program)
{
    struct stat a, b;
    struct statvfs fs;

    return stat(path, &a) == 0 && stat(program, &b) == 0 && file_is_same(&a, &b) && statvfs(path, &fs) == 0 &&
           (fs.f_flag & ST_RDONLY);
}

static char *pin_path(const char *run_dir, const char *handler, const char *program)
{
    const char *slash = strrchr(program, '/'), *name = slash ? slash + 1 : program;

    return handler ? xasprintf("%s/bin/%s.handler/%s", run_dir, handler, name) : xasprintf("%s/bin/%s", run_dir, name);
}

bool rt_run_dir_pin_is_lost(const char *run_dir, const char *handler, const char *program)
{
    AUTO(free) char *path = pin_path(run_dir, handler, program);
    struct stat st;

    return stat(path, &st) == 0 ? st.st_size == 0 : errno != ENOENT;
}

int rt_run_dir_pin_program(const char *run_dir, const char *handler, const char *program, char **ret_path,
                           struct err *err)
{
    AUTO(free) char *path = pin_path(run_dir, handler, program);

    if (path_mkdirs_parent(path, 0700, err) < 0)
        return err->code;
    if (!is_pinned(path, program)) {
        /* An old one, perhaps half made. EINVAL: nothing is mounted. */
        if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
            return err_errno(err, errno, "unmount %s", path);
        int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0500);
        if (fd < 0)
            return err_errno(err, errno, "create %s", path);
        (void)close(fd);
        effect("pin program");
        if (mount(program, path, NULL, MS_BIND, NULL) < 0)
            return err_errno(err, errno, "mount %s at %s", program, path);
        if (mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NODEV, NULL) < 0)
            return err_errno(err, errno, "make %s read-only", path);
    }
    *ret_path = TAKE_PTR(path);
    return 0;
}
