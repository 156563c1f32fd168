/* SPDX-License-Identifier: Apache-2.0 */
#include "root.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/transient.h"

#define STAGING_PATH "/proc" /* A root with paths is prepared over a directory that every machine has. */
#define MOUNT_INERT  (MS_NOSUID | MS_NODEV | MS_NOEXEC)

static int enter_mount_namespace(struct err *err)
{
    if (unshare(CLONE_NEWNS) < 0)
        return err_errno(err, errno, "create a mount namespace");
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return err_errno(err, errno, "make mounts private");
    return 0;
}

static int bind_with_flags(const char *source, const char *target, unsigned long flags, struct err *err)
{
    if (mount(source, target, NULL, MS_BIND, NULL) < 0)
        return err_errno(err, errno, "bind %s", source);
    if (mount(NULL, target, NULL, MS_REMOUNT | MS_BIND | flags, NULL) < 0)
        return err_errno(err, errno, "remount %s", source);
    return 0;
}

/* The old root is stacked on the new one and then detached, so it needs no mount point. */
static int pivot_to(const char *path, struct err *err)
{
    if (chdir(path) < 0)
        return err_errno(err, errno, "chdir %s", path);
    if (syscall(SYS_pivot_root, ".", ".") < 0)
        return err_errno(err, errno, "pivot_root %s", path);
    if (umount2(".", MNT_DETACH) < 0)
        return err_errno(err, errno, "detach the old root");
    if (chdir("/") < 0)
        return err_errno(err, errno, "chdir /");
    return 0;
}

/* ---- the empty root ---- */

/* The tmpfs is mounted nowhere, so ".." leads nowhere either. Unlike pivot_root(), this copies no mount table, and
 * works on a machine that runs from its initramfs or in a chroot. */
static int enter_empty_root(struct err *err)
{
    const unsigned attributes = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC;
    AUTO(close) int context_fd = fsopen("tmpfs", FSOPEN_CLOEXEC);

    if (context_fd < 0)
        return err_errno(err, errno, "fsopen tmpfs");
    if (fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        return err_errno(err, errno, "create an empty tmpfs");

    AUTO(close) int mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, attributes);
    if (mount_fd < 0)
        return err_errno(err, errno, "mount an empty tmpfs");
    if (fchdir(mount_fd) < 0)
        return err_errno(err, errno, "enter an empty tmpfs");
    if (chroot(".") < 0)
        return err_errno(err, errno, "chroot to an empty tmpfs");
    return 0;
}

/* ---- a root with a few paths ---- */

static int create_parents_in_root(char *target, struct err *err)
{
    for (char *slash = strchr(target + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        const int r = mkdir(target, 0555);
        *slash = '/';
        if (r < 0 && errno != EEXIST)
            return err_errno(err, errno, "create the parents of %s", target);
    }
    return 0;
}

static int copy_between_files(int from_fd, int to_fd)
{
    char chunk[4 * KIB];

    for (;;) {
        const ssize_t len = read(from_fd, chunk, sizeof(chunk));

        if (len <= 0)
            return len < 0 ? -errno : 0;

        const ssize_t written = write(to_fd, chunk, (size_t)len);
        if (written != len)
            return written < 0 ? -errno : -ENOSPC;
    }
}

/* A mount would keep the file's owner and mode, which may admit only root. */
static int copy_into_root(const char *path, struct err *err)
{
    AUTO(free) char *target = xasprintf(STAGING_PATH "%s", path);
    AUTO(close) int from_fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat st;

    if (from_fd < 0)
        return errno_is_transient(-errno) ? err_errno(err, errno, "open %s", path) : 0;
    if (fstat(from_fd, &st) < 0)
        return err_errno(err, errno, "stat %s", path);
    if (!S_ISREG(st.st_mode))
        return 0;
    if (create_parents_in_root(target, err) < 0)
        return err->code;

    AUTO(close) int to_fd = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444);
    if (to_fd < 0)
        return err_errno(err, errno, "create a copy of %s", path);

    const int r = copy_between_files(from_fd, to_fd);
    return r < 0 ? err_errno(err, -r, "copy %s", path) : 0;
}

/* The working directory is /proc/self/fd, which the staging mount has hidden. */
static int expose_proc_self_fd(struct err *err)
{
    char target[] = STAGING_PATH "/proc/self/fd/";

    if (create_parents_in_root(target, err) < 0)
        return err->code;
    return bind_with_flags(".", target, MS_RDONLY | MOUNT_INERT, err);
}

static int fill_root(const struct confine_profile *profile, struct err *err)
{
    for (const char *const *path = profile->paths; path && *path; path++) {
        if (copy_into_root(*path, err) < 0)
            return err->code;
    }
    return profile->has_proc_self_fd ? expose_proc_self_fd(err) : 0;
}

static int enter_root_with_paths(const struct confine_profile *profile, struct err *err)
{
    if (enter_mount_namespace(err) < 0)
        return err->code;
    if (profile->has_proc_self_fd) {
        if (chdir("/proc/self/fd") < 0)
            return err_errno(err, errno, "chdir /proc/self/fd");
    }
    if (mount("none", STAGING_PATH, "tmpfs", MOUNT_INERT, "mode=0555") < 0)
        return err_errno(err, errno, "mount an empty tmpfs");

    const mode_t old_mask = umask(0);
    const int r = fill_root(profile, err);
    (void)umask(old_mask);
    if (r < 0)
        return r;

    if (mount(NULL, STAGING_PATH, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MOUNT_INERT, NULL) < 0)
        return err_errno(err, errno, "make the empty root read-only");
    return pivot_to(STAGING_PATH, err);
}

/* ---- the working directory ---- */

static int pivot_to_cwd(struct err *err)
{
    char path[LIMIT_PATH_BYTES];

    if (!getcwd(path, sizeof(path)))
        return err_errno(err, errno, "get the working directory");
    if (enter_mount_namespace(err) < 0)
        return err->code;
    if (bind_with_flags(path, path, MOUNT_INERT, err) < 0)
        return err->code;
    return pivot_to(path, err);
}

int confine_enter_root(const struct confine_profile *profile, struct err *err)
{
    switch (profile->root) {
    case CONFINE_ROOT_EMPTY:
        if (geteuid() != 0)
            return 0;
        if (profile->paths || profile->has_proc_self_fd)
            return enter_root_with_paths(profile, err);
        return enter_empty_root(err);
    case CONFINE_ROOT_CWD:
        return pivot_to_cwd(err);
    case CONFINE_ROOT_CWD_CHROOT:
        return chroot(".") < 0 ? err_errno(err, errno, "chroot") : 0;
    case CONFINE_ROOT_KEEP:
        break;
    }
    return 0;
}
