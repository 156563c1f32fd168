/* SPDX-License-Identifier: Apache-2.0 */
#include "below.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdbool.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "protocol.h"

int below_open(const char *path, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "open_tree %s", path);
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                           MOUNT_ATTR_NOEXEC };
    if (mount_setattr(fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0 && errno != ENOSYS) /* Linux 5.12 */
        return err_errno(err, errno, "mount_setattr %s", path);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int below_lookup(const struct below *b, const char *path, int *ret_fd, struct err *err)
{
    struct open_how how = {
        .flags = O_PATH | O_NOFOLLOW | O_CLOEXEC,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS,
    };
    for (size_t i = 0; i < b->len; i++) {
        struct stat st;
        AUTO(close) int fd = (int)syscall(SYS_openat2, b->fds[i], path, &how, sizeof(how));
        if (fd < 0 && errno == ENOENT)
            continue;
        /* After ENOTDIR or ELOOP, a file, whiteout or symlink on the path hides the layers further down. */
        const bool is_hidden = errno == ENOTDIR || errno == ELOOP || errno == ENAMETOOLONG;
        if (fd < 0 && is_hidden)
            return BELOW_NOTHING;
        if (fd < 0 || fstat(fd, &st) < 0)
            return err_errno(err, errno, "look up '%.200s' in the lower layers", path);
        if (S_ISCHR(st.st_mode) && st.st_rdev == 0)
            return BELOW_NOTHING;
        *ret_fd = TAKE_FD(fd);
        if (S_ISDIR(st.st_mode))
            return BELOW_DIRECTORY;
        return S_ISLNK(st.st_mode) ? BELOW_SYMLINK : BELOW_OTHER;
    }
    return BELOW_NOTHING;
}

int below_receive(int socket_fd, struct below *ret, struct err *err)
{
    ret->len = 0;
    for (char type = UNPACK_BELOW_MORE; type == UNPACK_BELOW_MORE;) {
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(UNPACK_BELOW_BATCH * sizeof(int))];
        struct iovec data = { &type, 1 };
        struct msghdr message = {
            .msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)
        };
        ssize_t n = recvmsg(socket_fd, &message, MSG_CMSG_CLOEXEC);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_errno(err, errno, "receive the lower layers");
        if (n == 0)
            return err_errno(err, EPIPE, "receive the lower layers");
        if (message.msg_flags & MSG_CTRUNC)
            return err_errno(err, EMFILE, "receive the lower layers");
        const struct cmsghdr *c = CMSG_FIRSTHDR(&message);
        if (!c || c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS)
            continue;
        size_t len = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
        if (len > LIMIT_IMAGE_LAYERS - ret->len)
            return err_set(err, -E2BIG, "too many lower layers");
        memcpy(ret->fds + ret->len, CMSG_DATA(c), len * sizeof(int));
        ret->len += len;
    }
    return 0;
}
