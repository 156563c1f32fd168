/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "init/init.h"

int init_connect_console(const char *path, int *ret_fd, struct err *err)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    AUTO(close) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (strlen(path) >= sizeof(address.sun_path))
        return err_set(err, -ENAMETOOLONG, "console socket %s: the path is too long", path);
    (void)memcpy(address.sun_path, path, strlen(path) + 1);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return err_errno(err, errno, "console socket %s", path);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int init_send_terminal(int socket_fd, int fd, struct err *err)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(int))];
    } control = { .bytes = { 0 } };
    char name[] = "/dev/ptmx";
    struct iovec text = { .iov_base = name, .iov_len = sizeof(name) };
    struct msghdr m = {
        .msg_iov = &text, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof(control.bytes)
    };
    struct cmsghdr *c = CMSG_FIRSTHDR(&m);

    c->cmsg_level = SOL_SOCKET;
    c->cmsg_type = SCM_RIGHTS;
    c->cmsg_len = CMSG_LEN(sizeof(int));
    (void)memcpy(CMSG_DATA(c), &fd, sizeof(int));
    return sendmsg(socket_fd, &m, 0) < 0 ? err_errno(err, errno, "console socket") : 0;
}

ssize_t init_receive_message(int socket_fd, char *text, size_t capacity, int *ret_fd)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(int))];
    } control = { .bytes = { 0 } };
    struct iovec to = { .iov_base = text, .iov_len = capacity };
    struct msghdr m = {
        .msg_iov = &to, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof(control.bytes)
    };
    ssize_t n = recvmsg(socket_fd, &m, MSG_CMSG_CLOEXEC);
    const struct cmsghdr *c = n > 0 ? CMSG_FIRSTHDR(&m) : NULL;

    *ret_fd = -1;
    if (c && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS)
        (void)memcpy(ret_fd, CMSG_DATA(c), sizeof(*ret_fd));
    return n;
}

int init_set_controlling_terminal(int fd, struct err *err)
{
    if (ioctl(fd, TIOCSCTTY, 0) < 0 || dup2(fd, 0) < 0 || dup2(fd, 1) < 0 || dup2(fd, 2) < 0)
        return err_errno(err, errno, "set the controlling terminal");
    if (fd > 2)
        (void)close(fd);
    return 0;
}
