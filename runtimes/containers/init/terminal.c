/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/unix_socket.h"
#include "init/init.h"

int init_connect_console(const char *path, int *ret_fd, struct err *err)
{
    const int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM, NULL);

    if (fd < 0)
        return err_errno(err, -fd, "console socket %s", path);
    *ret_fd = fd;
    return 0;
}

int init_send_terminal(int socket_fd, int fd, struct err *err)
{
    static const char name[] = "/dev/ptmx";
    const ssize_t sent = unix_send(socket_fd, name, sizeof(name), &fd, 1, 0);

    return sent < 0 ? err_errno(err, (int)-sent, "console socket") : 0;
}

int init_set_controlling_terminal(int fd, struct err *err)
{
    if (ioctl(fd, TIOCSCTTY, 0) < 0 || dup2(fd, 0) < 0 || dup2(fd, 1) < 0 || dup2(fd, 2) < 0)
        return err_errno(err, errno, "set the controlling terminal");
    if (fd > 2)
        (void)close(fd);
    return 0;
}
