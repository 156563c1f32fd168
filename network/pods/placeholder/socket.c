/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/placeholder/socket.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/cleanup.h"

enum { BACKLOG = 16 };

union descriptor_message {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

/* The directory's own path may be too long for a socket address. */
static int placeholder_socket_open(int dir_fd, const char *name, struct sockaddr_un *ret_address)
{
    *ret_address = (struct sockaddr_un){ .sun_family = AF_UNIX };
    const int len = snprintf(ret_address->sun_path, sizeof(ret_address->sun_path), "/proc/self/fd/%d/%s", dir_fd, name);

    if (len >= (int)sizeof(ret_address->sun_path))
        return -ENAMETOOLONG;
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 ? -errno : fd;
}

int placeholder_socket_listen(int dir_fd, const char *name)
{
    struct sockaddr_un address;
    AUTO(close) int fd = placeholder_socket_open(dir_fd, name, &address);

    if (fd < 0)
        return fd;
    if (fchmod(fd, 0600) < 0) /* The file gets this mode. Whoever connects receives the network namespace. */
        return -errno;
    if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return -errno;
    if (listen(fd, BACKLOG) < 0)
        return -errno;
    return TAKE_FD(fd);
}

int placeholder_socket_connect(int dir_fd, const char *name)
{
    struct sockaddr_un address;
    AUTO(close) int fd = placeholder_socket_open(dir_fd, name, &address);

    if (fd < 0)
        return fd;
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return -errno;
    return TAKE_FD(fd);
}

int placeholder_socket_send(int socket_fd, int netns_fd)
{
    union descriptor_message control = { .bytes = { 0 } };
    char byte = 0;
    struct iovec data = { .iov_base = &byte, .iov_len = sizeof(byte) };
    const struct msghdr message = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof(control.bytes)
    };

    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    control.header.cmsg_len = CMSG_LEN(sizeof(netns_fd));
    memcpy(CMSG_DATA(&control.header), &netns_fd, sizeof(netns_fd));
    return sendmsg(socket_fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -errno : 0;
}

int placeholder_socket_receive(int socket_fd)
{
    union descriptor_message control = { .bytes = { 0 } };
    char byte;
    struct iovec data = { .iov_base = &byte, .iov_len = sizeof(byte) };
    /* Without the padding, the buffer takes exactly one descriptor. */
    struct msghdr message = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = CMSG_LEN(sizeof(int))
    };
    const ssize_t len = recvmsg(socket_fd, &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    int netns_fd;

    if (len < 0)
        return -errno;
    if (len == 0)
        return -ECONNRESET;
    if (control.header.cmsg_level != SOL_SOCKET || control.header.cmsg_type != SCM_RIGHTS)
        return message.msg_flags & MSG_CTRUNC ? -EMFILE : -EBADMSG;
    memcpy(&netns_fd, CMSG_DATA(&control.header), sizeof(netns_fd));
    return netns_fd;
}
