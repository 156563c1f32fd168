/* SPDX-License-Identifier: Apache-2.0 */
/* planted_crash.c - a preloaded library that aborts the agent for certain pods; see behaviour/quarantine. */
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { FATAL_PORT = 666 };

/* A worker thread creates the directory of a volume. */
int mkdir(const char *path, mode_t mode)
{
    if (strstr(path, "fatal-volume"))
        abort();
    return (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
}

/* A timer on the event loop starts a probe. */
int connect(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    const struct sockaddr_in *address = addr.__sockaddr_in__;

    if (address->sin_family == AF_INET && ntohs(address->sin_port) == FATAL_PORT)
        abort();
    return (int)syscall(SYS_connect, fd, address, len);
}
