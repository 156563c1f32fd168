/* SPDX-License-Identifier: Apache-2.0 */
#include "base/counted.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/quota.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"

#ifndef SYS_quotactl_fd
#define SYS_quotactl_fd 443 /* since Linux 5.14; the same on all architectures */
#endif
#define PROJECTS        2 /* PRJQUOTA, which some headers lack */
#define OWN_PROJECT_BIT 0x80000000U

static bool is_empty(int fd)
{
    AUTO(close) int dir_fd = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = dir_fd < 0 ? NULL : fdopendir(dir_fd);
    int names = 0;

    if (!d)
        return false;
    (void)TAKE_FD(dir_fd); /* closedir() closes it. */

    for (; names < 3; names++) /* "." and ".." are always there */
        if (!readdir(d))
            break;
    (void)closedir(d);
    return names < 3;
}

/* Fails if the file system has no project quota accounting. */
static int project_use(int fd, uint32_t project, struct dqblk *ret)
{
    *ret = (struct dqblk){ .dqb_valid = 0 };
    return (int)syscall(SYS_quotactl_fd, fd, QCMD((unsigned)Q_GETQUOTA, PROJECTS), project, ret);
}

void path_count(const char *path)
{
    AUTO(close) int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct fsxattr x;
    struct dqblk use;
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || st.st_ino >= OWN_PROJECT_BIT)
        return;
    if (project_use(fd, 0, &use) < 0)
        return;
    if (ioctl(fd, FS_IOC_FSGETXATTR, &x) < 0 || x.fsx_projid != 0 || !is_empty(fd))
        return;
    x.fsx_projid = OWN_PROJECT_BIT | (uint32_t)st.st_ino;
    x.fsx_xflags |= FS_XFLAG_PROJINHERIT;
    (void)ioctl(fd, FS_IOC_FSSETXATTR, &x); /* If this fails, usage is measured by walking the directory. */
}

bool directory_counted(int fd, int64_t *ret_bytes, int64_t *ret_files)
{
    struct fsxattr x;
    struct dqblk use;

    if (ioctl(fd, FS_IOC_FSGETXATTR, &x) < 0 || !(x.fsx_projid & OWN_PROJECT_BIT))
        return false;
    if (project_use(fd, x.fsx_projid, &use) < 0)
        return false;
    *ret_bytes = (int64_t)use.dqb_curspace;
    *ret_files = (int64_t)use.dqb_curinodes;
    return true;
}
