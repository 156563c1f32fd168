/* SPDX-License-Identifier: Apache-2.0 */
/* Where mounts go: a place in a root that is not trusted, and a mount namespace that holds nothing but that root. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "launch/launch.h"

/* Makes the last component of *path, or, where a dangling link stands, puts its target for the path. */
static int place_make_or_follow(int root_fd, char **path, bool file, struct err *err)
{
    AUTO(free) char *parent = NULL;
    AUTO(free) char *name = NULL;
    AUTO(close) int parent_fd = -1;
    char target[PATH_MAX];
    size_t end = strlen(*path), start;
    ssize_t len;
    int r;

    while (end > 0 && (*path)[end - 1] == '/') /* "/a/b/" is "/a" and "b" */
        end--;
    for (start = end; start > 0 && (*path)[start - 1] != '/';)
        start--;
    parent = start > 0 ? xstrndup(*path, start) : xstrdup("/");
    name = xstrndup(*path + start, end - start);
    r = path_mkdirs_beneath(root_fd, parent, 0755, &parent_fd, err);
    if (r < 0)
        return r;
    len = readlinkat(parent_fd, name, target, sizeof(target) - 1);
    if (len < 0) {
        AUTO(close) int file_fd = -1;

        if (file)
            file_fd = openat(parent_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
        r = file ? file_fd : mkdirat(parent_fd, name, 0755);
        return r < 0 ? err_errno(err, errno, "make %s", *path) : 0;
    }
    target[len] = '\0';
    free(*path);
    *path = target[0] == '/' ? xstrdup(target) : xasprintf("%s/%s", parent, target);
    return 0;
}

int launch_place(int root_fd, const char *path, bool file, int *ret_fd, struct err *err)
{
    AUTO(free) char *at = xstrdup(path);
    struct err own = ERR_INIT;

    for (int i = 0; i < LIMIT_PLACE_LINKS; i++) {
        int r = path_open_beneath(root_fd, at, O_PATH | O_CLOEXEC, 0, ret_fd, &own);

        if (r == -ENOENT) {
            err_clear(&own);
            r = place_make_or_follow(root_fd, &at, file, &own);
            if (r == 0)
                continue;
        }
        if (r < 0 && err)
            err_copy(err, &own);
        return r;
    }
    return err_set(err, -ELOOP, "%s: too many symbolic links", path);
}

int launch_identify(int fd, struct statx *ret)
{
    return statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO | STATX_MNT_ID, ret);
}

int launch_check_mount_point(int fd, const struct statx *root, struct statx *ret, struct err *err)
{
    struct statx st;

    if (launch_identify(fd, &st) < 0)
        return err_errno(err, errno, "stat the mount point");
    if (st.stx_mnt_id == root->stx_mnt_id && (st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
        return err_set(err, -EINVAL, "a symbolic link leads to /, and a volume cannot replace the container's root");
    if (ret)
        *ret = st;
    return 0;
}

void launch_open_small_namespace(const char *path, int *ret_fd)
{
    AUTO(close) int fd = path ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;

    *ret_fd = fd >= 0 && ioctl(fd, NS_GET_NSTYPE) == CLONE_NEWNS ? TAKE_FD(fd) : -1;
}

int launch_enter_mounts(int namespace_fd, int user_fd, int root_fd, const char *stage, struct err *err)
{
    if (namespace_fd >= 0 && setns(namespace_fd, CLONE_NEWNS) < 0)
        return err_errno(err, errno, "join the small mount namespace");
    if (user_fd >= 0 && setns(user_fd, CLONE_NEWUSER) < 0)
        return err_errno(err, errno, "join the user namespace");
    if (user_fd >= 0 && launch_become_root(err) < 0)
        return err->code;
    if (unshare(CLONE_NEWNS) < 0)
        return err_errno(err, errno, "a mount namespace");
    if (namespace_fd < 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return err_errno(err, errno, "make mounts private");
    if (move_mount(root_fd, "", AT_FDCWD, stage, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount the root on %s", stage);
    return 0;
}

/* The new root over the old, then the old one away: no place for the old one is needed. */
int launch_change_root(int root_fd, struct err *err)
{
    if (fchdir(root_fd) < 0 || syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0 || chdir("/") < 0)
        return err_errno(err, errno, "change the root");
    return 0;
}
