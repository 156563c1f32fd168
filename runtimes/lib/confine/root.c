/* SPDX-License-Identifier: Apache-2.0 */
#include "root.h"

#include <errno.h>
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

static int create_mount_point(char *target, bool is_directory, struct err *err)
{
    for (char *slash = strchr(target + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        const int r = mkdir(target, 0555);
        *slash = '/';
        if (r < 0 && errno != EEXIST)
            return err_errno(err, errno, "create the parents of %s", target);
    }

    const int r = is_directory ? mkdir(target, 0555) : mknod(target, S_IFREG | 0444, 0);
    if (r < 0 && errno != EEXIST)
        return err_errno(err, errno, "create %s", target);
    return 0;
}

/* The mount allows execution, because the path may hold a library. Only the filter can allow execve(). */
static int expose_path(const char *path, struct err *err)
{
    AUTO(free) char *target = xasprintf(STAGING_PATH "%s", path);
    struct stat st;

    if (stat(path, &st) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "stat %s", path);

    const mode_t old_mask = umask(0);
    const int r = create_mount_point(target, S_ISDIR(st.st_mode), err);
    (void)umask(old_mask);
    if (r < 0)
        return r;
    return bind_with_flags(path, target, MS_RDONLY | MS_NOSUID | MS_NODEV, err);
}

/* The working directory is /proc/self/fd, which the staging mount has hidden. */
static int expose_proc_self_fd(struct err *err)
{
    char target[] = STAGING_PATH "/proc/self/fd";

    const mode_t old_mask = umask(0);
    const int r = create_mount_point(target, true, err);
    (void)umask(old_mask);
    if (r < 0)
        return r;
    return bind_with_flags(".", target, MS_RDONLY | MOUNT_INERT, err);
}

static int enter_root_with_paths(const struct confine_profile *profile, struct err *err)
{
    if (enter_mount_namespace(err) < 0)
        return err->code;
    if (profile->has_proc_self_fd) {
        if (chdir("/proc/self/fd") < 0)
            return err_errno(err, errno, "chdir /proc/self/fd");
    }
    if (mount("none", STAGING_PATH, "tmpfs", MOUNT_INERT, "size=4k,mode=0555") < 0)
        return err_errno(err, errno, "mount an empty tmpfs");
    for (const char *const *path = profile->paths; path && *path; path++) {
        if (expose_path(*path, err) < 0)
            return err->code;
    }
    if (profile->has_proc_self_fd) {
        if (expose_proc_self_fd(err) < 0)
            return err->code;
    }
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
