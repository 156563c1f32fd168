/* SPDX-License-Identifier: Apache-2.0 */
/* pipe_lend.h - writes to a pipe without a copy. */
#pragma once

#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>

/*
 * Works like writev() on a non-blocking pipe, but the pipe refers to the caller's pages. So the bytes must not change
 * while they are in the pipe. They have left it when as many later bytes have been written as the pipe can hold. The
 * memory may be unmapped at any time, but must not return to malloc().
 */
static inline ssize_t pipe_lend(int fd, const struct iovec *spans, size_t len)
{
    const ssize_t n = vmsplice(fd, spans, len, SPLICE_F_NONBLOCK);

    if (n < 0 && (errno == ENOSYS || errno == EPERM)) /* Some container runtimes forbid the call. */
        return writev(fd, spans, (int)len);
    return n;
}
