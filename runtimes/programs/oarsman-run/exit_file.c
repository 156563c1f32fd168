/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exit_file.c - records the result of a container, even if the file system is full by then.
 *
 * The inodes, the block and the descriptor are reserved before the container is created. At its exit, the supervisor
 * only overwrites and renames these files. They are in the bundle, which is the working directory.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/transient.h"
#include "run.h"

#define EXIT_RESERVED "exit.reserved"
#define OOM_RESERVED  "oom.reserved"

enum { RETRY_MS = 1000 };

int run_exit_file_reserve(int *ret_fd, struct err *err)
{
    const int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC;
    AUTO(close) int oom_fd = open(OOM_RESERVED, flags, 0600);
    AUTO(close) int fd = oom_fd < 0 ? -1 : open(EXIT_RESERVED, flags, 0600);

    if (fd < 0)
        return err_errno(err, errno, "reserve the exit file");
    if (write(fd, "-", 1) != 1)
        return err_errno(err, errno, "reserve the exit file");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int exit_file_try(int fd, const char *path, const char *text, size_t len, bool oom_killed)
{
    /* ENOENT means that an earlier attempt has renamed the file. */
    if (oom_killed) {
        if (rename(OOM_RESERVED, "oom") < 0 && errno != ENOENT)
            return -errno;
    }
    if (pwrite(fd, text, len, 0) == (ssize_t)len) {
        if (rename(EXIT_RESERVED, path) == 0)
            return 0;
    }
    if (errno == ENOENT) /* The container has been removed, so an exit file would only leak. */
        return 0;
    /* The exit directory may be on another mount, and some file systems need space even to overwrite. */
    return file_write_atomic(AT_FDCWD, path, text, len, 0600, 0, NULL);
}

void run_exit_file_write(int fd, const char *path, int exit_code, bool oom_killed)
{
    char text[16];
    const size_t len = (size_t)snprintf(text, sizeof(text), "%d", exit_code);

    for (;;) {
        const int r = exit_file_try(fd, path, text, len, oom_killed);

        if (!errno_is_transient(r) && r != -EROFS)
            return;
        (void)poll(NULL, 0, RETRY_MS);
    }
}

void run_exit_file_move(const char *from, const char *to, int exit_code)
{
    if (rename(from, to) < 0 && errno != ENOENT)
        run_exit_file_write(-1, to, exit_code, false);
}
