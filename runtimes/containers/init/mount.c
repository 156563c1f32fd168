/* SPDX-License-Identifier: Apache-2.0 */
/* mount.c - resolves mount points in an untrusted root, and creates a mount namespace that holds only that root. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "init/init.h"

/* Opens the deepest ancestor of path that exists. *ret_rest is the part of path below it. */
static int open_existing_ancestor(int root_fd, const char *path, int *ret_fd, const char **ret_rest)
{
    for (size_t end = strlen(path);;) {
        while (end > 0 && path[end - 1] == '/')
            end--;
        while (end > 0 && path[end - 1] != '/')
            end--;
        AUTO(free) char *ancestor = xasprintf("/%.*s", (int)end, path);
        const int r = path_open_beneath(root_fd, ancestor, O_PATH | O_DIRECTORY, 0, ret_fd, NULL);

        *ret_rest = path + end;
        if (r != -ENOENT || end == 0)
            return r;
    }
}

enum { RETRY_LOOKUP = 1 };

/* Creates the missing components of *path, each relative to the one before. RETRY_LOOKUP: it met ".." or a link, which
 * only a lookup from the root can follow. The target of a link has replaced it in *path. */
static int create_missing(int root_fd, char **path, bool file, int *ret_fd)
{
    AUTO(close) int fd = -1;
    const char *rest;
    char target[PATH_MAX];
    const int r = open_existing_ancestor(root_fd, *path, &fd, &rest);

    if (r < 0)
        return r;
    while (*rest) {
        AUTO(free) char *name = xstrndup(rest, strcspn(rest, "/"));
        const char *after = rest + strlen(name), *next = after + strspn(after, "/");

        if (str_eq(name, ".."))
            return RETRY_LOOKUP;
        if ((file && !*next ? mknodat(fd, name, S_IFREG | 0644, 0) : mkdirat(fd, name, 0755)) < 0) {
            if (errno != EEXIST)
                return -errno;
            const ssize_t len = readlinkat(fd, name, target, sizeof(target));
            if (len > 0) {
                char *followed =
                    xasprintf("%.*s%.*s%s", target[0] == '/' ? 0 : (int)(rest - *path), *path, (int)len, target, after);
                free(*path);
                *path = followed;
            }
            if (!str_eq(name, "."))
                return RETRY_LOOKUP;
        }
        const int child = openat(fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC | (file && !*next ? 0 : O_DIRECTORY));
        if (child < 0)
            return -errno;
        cleanup_close(&fd);
        fd = child;
        rest = next;
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int init_open_or_create(int root_fd, const char *path, bool file, int *ret_fd, struct err *err)
{
    AUTO(free) char *current = xstrdup(path);

    for (int i = 0; i < LIMIT_PLACE_LINKS; i++) {
        int r = path_open_beneath(root_fd, current, O_PATH, 0, ret_fd, NULL);

        if (r != -ENOENT)
            return r < 0 ? err_errno(err, -r, "open %s", current) : 0;
        r = create_missing(root_fd, &current, file, ret_fd);
        if (r != RETRY_LOOKUP)
            return r < 0 ? err_errno(err, -r, "create %s", current) : 0;
    }
    return err_set(err, -ELOOP, "%s: too many symbolic links", path);
}

int init_stat_mount(int fd, struct statx *ret)
{
    return statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO | STATX_MNT_ID, ret);
}

int init_check_mount_point(int fd, const struct statx *root, struct statx *ret, struct err *err)
{
    struct statx st;

    if (init_stat_mount(fd, &st) < 0)
        return err_errno(err, errno, "stat the mount point");
    if (S_ISLNK(st.stx_mode)) /* Another container has replaced the file that was just created. */
        return err_errno(err, ELOOP, "open the mount point");
    if (st.stx_mnt_id == root->stx_mnt_id && (st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
        return err_set(err, -EINVAL, "a symbolic link leads to /, and a volume cannot replace the container's root");
    if (ret)
        *ret = st;
    return 0;
}

void init_open_empty_mount_ns(const char *path, int *ret_fd)
{
    AUTO(close) int fd = path ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;

    *ret_fd = -1;
    if (fd < 0)
        return;
    if (ioctl(fd, NS_GET_NSTYPE) == CLONE_NEWNS)
        *ret_fd = TAKE_FD(fd);
}

int init_enter_mount_ns(int namespace_fd, int user_fd, int root_fd, const char *stage, struct err *err)
{
    if (namespace_fd >= 0) {
        if (setns(namespace_fd, CLONE_NEWNS) < 0)
            return err_errno(err, errno, "join the empty mount namespace");
    }
    if (user_fd >= 0) {
        if (setns(user_fd, CLONE_NEWUSER) < 0)
            return err_errno(err, errno, "join the user namespace");
    }
    if (user_fd >= 0) {
        if (init_become_userns_root(err) < 0)
            return err->code;
    }
    if (unshare(CLONE_NEWNS) < 0)
        return err_errno(err, errno, "create a mount namespace");
    /* A private copy would keep the volumes of other pods mounted while hooks run. */
    if (namespace_fd < 0) {
        if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
            return err_errno(err, errno, "stop the propagation of mounts to the node");
    }
    if (move_mount(root_fd, "", AT_FDCWD, stage, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount the root on %s", stage);
    return 0;
}

/* The old root is stacked on the new one and then detached, so it needs no mount point of its own. */
int init_pivot_root(int root_fd, struct err *err)
{
    if (fchdir(root_fd) < 0)
        return err_errno(err, errno, "pivot_root");
    if (syscall(SYS_pivot_root, ".", ".") < 0)
        return err_errno(err, errno, "pivot_root");
    if (umount2(".", MNT_DETACH) < 0)
        return err_errno(err, errno, "pivot_root");
    if (chdir("/") < 0)
        return err_errno(err, errno, "pivot_root");
    return 0;
}

/*
 * pivot_root visits every thread of the machine, and the unmount after it waits for RCU. An empty old root can stay
 * below the new one instead, as the kernel's initial root always does. The new root is the topmost mount on the
 * namespace's root, so ".." ends there, setns(2) leads there, and the kernel does not count the process as chrooted.
 */
int init_stack_root(int root_fd, struct err *err)
{
    if (move_mount(root_fd, "", AT_FDCWD, "/", MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount the root on /");
    if (fchdir(root_fd) < 0)
        return err_errno(err, errno, "mount the root on /");
    if (chroot(".") < 0)
        return err_errno(err, errno, "mount the root on /");
    return 0;
}
