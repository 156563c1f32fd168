/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unix_socket.h - Unix sockets with paths of any length, and the passing of descriptors.
 *
 * type is that of socket(2), with SOCK_NONBLOCK if wanted. Every new descriptor has FD_CLOEXEC. A path is relative to
 * dir_fd, which may be AT_FDCWD. /proc must be mounted unless the path is short and does not depend on dir_fd.
 * Nothing here allocates memory.
 */
#pragma once

#include <stddef.h>
#include <sys/socket.h>
#include <sys/types.h>

struct err;

enum { UNIX_FDS_MAX = 64 }; /* in one message */

/* These two return a descriptor. */
int unix_connect_at(int dir_fd, const char *path, int type, struct err *err);
/* The file gets mode, less the umask, before anybody can connect. An existing file is an error, -EADDRINUSE. A
 * SOCK_DGRAM socket is only bound. */
int unix_listen_at(int dir_fd, const char *path, int type, mode_t mode, struct err *err);

/* These two return the number of bytes or -errno. flags are those of send(2) and recv(2). There is no SIGPIPE. */
ssize_t unix_send(int socket_fd, const void *data, size_t len, const int *fds, size_t fds_len, int flags);
/* Fills ret_fds with the descriptors that came, and the rest of it with -1. -EMSGSIZE if the message has more data or
 * descriptors than fit, and -EMFILE if the process has too many open files. No descriptor stays open after an error. */
ssize_t unix_receive(int socket_fd, void *data, size_t capacity, int *ret_fds, size_t fds_len, int flags);
