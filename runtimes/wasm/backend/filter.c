/* SPDX-License-Identifier: Apache-2.0 */
/* filter.c - runs a program that parses an untrusted file. */
#include <errno.h>
#include <signal.h>

#include "backend_private.h"
#include "base/limits.h"
#include "base/proc.h"

int filter_run(const struct filter *filter, int input_fd, struct buf *out, struct err *err)
{
    AUTO(buf_done) struct buf message = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    const struct proc_fd in = { .fd = input_fd, .child_fd = 0 };
    const struct proc_spec spec = { .path = filter->argv[0],
                                    .argv = filter->argv,
                                    .cwd = filter->cwd,
                                    .fds = &in,
                                    .fds_len = 1,
                                    .death_signal = SIGKILL };
    struct proc_exit exit;

    if (proc_run(&spec, filter->deadline_ms, out, &message, &exit, err) < 0)
        return err->code;
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "reading it took longer than %d s", filter->deadline_ms / 1000);
    if (exit.code && message.len == 0)
        return err_set(err, -EIO, "%s exited with %d", spec.path, exit.code);
    return exit.code ? err_set(err, -EINVAL, "%.*s", (int)strcspn(buf_str(&message), "\n"), buf_str(&message)) : 0;
}
