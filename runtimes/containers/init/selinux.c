/* SPDX-License-Identifier: Apache-2.0 */
#include "init/selinux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/str.h"

int init_selinux_open(const char *attribute, const char *label, int *ret_fd, struct err *err)
{
    char path[64];

    if (str_empty(label))
        return 0;
    (void)snprintf(path, sizeof(path), "/proc/thread-self/attr/%s", attribute);
    *ret_fd = open(path, O_WRONLY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "set SELinux label %s: open %s", label, path) : 0;
}

int init_selinux_write(int fd, const char *label, struct err *err)
{
    if (!str_empty(label)) {
        if (write(fd, label, strlen(label)) < 0)
            return err_errno(err, errno, "set SELinux label %s", label);
    }
    return 0;
}

int init_selinux_set(const char *attribute, const char *label, struct err *err)
{
    AUTO(close) int fd = -1;
    const int r = init_selinux_open(attribute, label, &fd, err);

    return r < 0 ? r : init_selinux_write(fd, label, err);
}

int init_selinux_set_mount_context(int context_fd, const char *label, struct err *err)
{
    if (!str_empty(label)) {
        if (fsconfig(context_fd, FSCONFIG_SET_STRING, "context", label, 0) < 0)
            return err_errno(err, errno, "mount with SELinux label %s", label);
    }
    return 0;
}

int init_selinux_label_file(int fd, const char *label, struct err *err)
{
    char path[32];

    if (str_empty(label))
        return 0;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (setxattr(path, "security.selinux", label, strlen(label) + 1, 0) < 0)
        return err_errno(err, errno, "set SELinux file label %s", label);
    return 0;
}
