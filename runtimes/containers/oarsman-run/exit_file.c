/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exit_file.c - publishes the supervisor's reports, and the result of a container even if the file system is full.
 *
 * The inodes, the block and the descriptor are reserved before the container is created. At its exit, the supervisor
 * only overwrites and renames these files. They are in the bundle, which is the working directory.
 *
 * The supervisor's seccomp filter allows exactly these calls, with the addresses in struct run_paths.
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

enum { RETRY_MS = 1000 };

static int rename_report(const char *from, const char *to)
{
    return renameat(AT_FDCWD, from, AT_FDCWD, to) < 0 ? -errno : 0;
}

int run_report_write(const struct run_report *report, const char *text, size_t len)
{
    AUTO(close) int fd = open(report->temporary, RUN_REPORT_FLAGS, RUN_REPORT_MODE);

    if (fd < 0)
        return -errno;
    int r = file_write_all(fd, text, len, NULL);
    if (r == 0)
        r = rename_report(report->temporary, report->path);
    if (r < 0)
        (void)unlinkat(AT_FDCWD, report->temporary, 0);
    return r;
}

int run_exit_file_reserve(const struct run_paths *paths, int *ret_fd, struct err *err)
{
    const int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC;
    AUTO(close) int oom_fd = open(paths->oom_reserved, flags, RUN_REPORT_MODE);
    AUTO(close) int fd = oom_fd < 0 ? -1 : open(paths->exit_reserved, flags, RUN_REPORT_MODE);

    if (fd < 0)
        return err_errno(err, errno, "reserve the exit file");
    if (write(fd, "-", 1) != 1)
        return err_errno(err, errno, "reserve the exit file");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int exit_file_try(const struct run_paths *paths, int fd, const struct run_report *report,
                         const struct run_result *result)
{
    char text[16];
    const size_t len = (size_t)snprintf(text, sizeof(text), "%d", result->exit_code);

    if (result->oom_killed) {
        const int r = rename_report(paths->oom_reserved, paths->oom);

        if (r < 0 && r != -ENOENT) /* ENOENT means that an earlier attempt has renamed the file. */
            return r;
    }
    if (pwrite(fd, text, len, 0) == (ssize_t)len) {
        const int r = rename_report(paths->exit_reserved, report->path);

        if (r == 0 || r == -ENOENT) /* The container has been removed, so an exit file would only leak. */
            return 0;
    }
    /* The exit directory may be on another mount, and some file systems need space even to overwrite. */
    return run_report_write(report, text, len);
}

void run_exit_file_write(const struct run_paths *paths, int fd, const struct run_report *report,
                         const struct run_result *result)
{
    for (;;) {
        const int r = exit_file_try(paths, fd, report, result);

        if (!errno_is_transient(r) && r != -EROFS)
            return;
        (void)poll(NULL, 0, RETRY_MS);
    }
}

void run_exit_file_move(const struct run_paths *paths, const struct run_result *result)
{
    const int r = rename_report(paths->bundle_exit.path, paths->exit.path);

    if (r < 0 && r != -ENOENT)
        run_exit_file_write(paths, -1, &paths->exit, result);
}
