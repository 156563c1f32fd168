/* SPDX-License-Identifier: Apache-2.0 */
#include "base/unix_socket.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/cleanup.h"
#include "base/err.h"

union fds_message {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(UNIX_FDS_MAX * sizeof(int))];
};

/* An address has room for 107 bytes and no directory descriptor, so other paths go through /proc/self/fd. The caller
 * closes *ret_parent_fd after it has used the address. */
static int unix_address_at(int dir_fd, const char *path, struct sockaddr_un *ret, int *ret_parent_fd)
{
    const size_t len = strlen(path);
    const char *slash = strrchr(path, '/');
    const char *name = path;

    *ret = (struct sockaddr_un){ .sun_family = AF_UNIX };
    if (len == 0)
        return -ENOENT;
    if (len < sizeof(ret->sun_path) && (path[0] == '/' || dir_fd == AT_FDCWD)) {
        memcpy(ret->sun_path, path, len);
        return 0;
    }

    if (slash) {
        char parent[PATH_MAX];

        if (len >= sizeof(parent))
            return -ENAMETOOLONG;
        name = slash + 1;
        (void)snprintf(parent, sizeof(parent), "%.*s", (int)(name - path), path);
        *ret_parent_fd = openat(dir_fd, parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (*ret_parent_fd < 0)
            return -errno;
        dir_fd = *ret_parent_fd;
    }
    const int printed = snprintf(ret->sun_path, sizeof(ret->sun_path), "/proc/self/fd/%d/%s", dir_fd, name);
    return printed < (int)sizeof(ret->sun_path) ? 0 : -ENAMETOOLONG;
}

int unix_connect_at(int dir_fd, const char *path, int type, struct err *err)
{
    AUTO(close) int parent_fd = -1;
    struct sockaddr_un address;
    const int r = unix_address_at(dir_fd, path, &address, &parent_fd);

    if (r < 0)
        return err_errno(err, -r, "connect to %s", path);

    AUTO(close) int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return err_errno(err, errno, "connect to %s", path);
    return TAKE_FD(fd);
}

int unix_listen_at(int dir_fd, const char *path, int type, mode_t mode, struct err *err)
{
    AUTO(close) int parent_fd = -1;
    struct sockaddr_un address;
    const int r = unix_address_at(dir_fd, path, &address, &parent_fd);

    if (r < 0)
        return err_errno(err, -r, "listen on %s", path);

    AUTO(close) int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
    if (fd < 0 || fchmod(fd, mode) < 0) /* bind() gives the file the mode of the socket. */
        return err_errno(err, errno, "listen on %s", path);
    if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return err_errno(err, errno, "listen on %s", path);
    if ((type & ~SOCK_NONBLOCK) != SOCK_DGRAM && listen(fd, SOMAXCONN) < 0)
        return err_errno(err, errno, "listen on %s", path);
    return TAKE_FD(fd);
}

ssize_t unix_send(int socket_fd, const void *data, size_t len, const int *fds, size_t fds_len, int flags)
{
    union fds_message control = { .bytes = { 0 } };
    struct iovec part = { .iov_base = (void *)data, .iov_len = len };
    struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1 };

    assert(fds_len <= UNIX_FDS_MAX);
    if (fds_len > 0) {
        control.header.cmsg_level = SOL_SOCKET;
        control.header.cmsg_type = SCM_RIGHTS;
        control.header.cmsg_len = CMSG_LEN(fds_len * sizeof(int));
        memcpy(CMSG_DATA(&control.header), fds, fds_len * sizeof(int));
        message.msg_control = &control;
        message.msg_controllen = CMSG_SPACE(fds_len * sizeof(int));
    }

    const ssize_t sent = sendmsg(socket_fd, &message, flags | MSG_NOSIGNAL);
    return sent < 0 ? -errno : sent;
}

ssize_t unix_receive(int socket_fd, void *data, size_t capacity, int *ret_fds, size_t fds_len, int flags)
{
    union fds_message control = { .bytes = { 0 } };
    struct iovec part = { .iov_base = data, .iov_len = capacity };
    /* Without its padding, the buffer takes exactly fds_len descriptors. The kernel closes any others. */
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_LEN(fds_len * sizeof(int))
    };
    size_t count = 0;

    assert(fds_len <= UNIX_FDS_MAX);
    for (size_t i = 0; i < fds_len; i++)
        ret_fds[i] = -1;
    const ssize_t received = recvmsg(socket_fd, &message, flags | MSG_CMSG_CLOEXEC);
    if (received < 0)
        return -errno;

    if (control.header.cmsg_level == SOL_SOCKET && control.header.cmsg_type == SCM_RIGHTS)
        count = (control.header.cmsg_len - CMSG_LEN(0)) / sizeof(int);
    if (count > 0)
        memcpy(ret_fds, CMSG_DATA(&control.header), count * sizeof(int));
    if (!(message.msg_flags & (MSG_TRUNC | MSG_CTRUNC)))
        return received;

    for (size_t i = 0; i < count; i++)
        cleanup_close(&ret_fds[i]);
    if ((message.msg_flags & MSG_CTRUNC) && count < fds_len)
        return -EMFILE;
    return -EMSGSIZE;
}
