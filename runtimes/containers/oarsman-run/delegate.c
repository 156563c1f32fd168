/* SPDX-License-Identifier: Apache-2.0 */
/* delegate.c - another OCI runtime creates the container, and its init process becomes the supervisor's child. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "run.h"

/* These files are in the bundle, which is the working directory. */
#define CONSOLE     "console"
#define RUNTIME_LOG "runtime.log"

enum { GVISOR_CREATE_MS = 50 * 1000 };

static int listen_for_terminal(int *ret_fd, struct err *err)
{
    *ret_fd = unix_listen_at(AT_FDCWD, CONSOLE, SOCK_STREAM | SOCK_NONBLOCK, 0777, err);
    return *ret_fd < 0 ? *ret_fd : 0;
}

/* The runtime has exited, so its message is already queued. */
static int accept_terminal(int listen_fd, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = accept4(listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    char name[64];

    if (fd < 0)
        return err_set(err, -EIO, "the runtime did not send a terminal");
    if (unix_receive(fd, name, sizeof(name), ret_fd, 1, 0) < 0 || *ret_fd < 0)
        return err_set(err, -EIO, "the runtime did not send a terminal");
    return 0;
}

static int call_create(const struct run_supervisor *s, const int streams[3], struct err *err)
{
    const char *const args[] = { "create", "--bundle", s->gvisor_pid ? s->options.bundle : ".", "--pid-file",
                                 s->options.pid_file };
    AUTO(strv_free) char **argv = strv_new();
    AUTO(buf_done) struct buf log = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    struct proc_fd fds[3];
    struct proc_spec spec = { .path = s->runtime, .cwd = ".", .fds = fds, .death_signal = SIGKILL };
    struct proc_exit exit;

    strv_push(&argv, s->runtime);
    for (char **arg = s->runtime_args; *arg; arg++)
        strv_push(&argv, *arg);
    strv_push(&argv, "--log=" RUNTIME_LOG);
    for (size_t i = 0; i < ARRAY_LEN(args); i++)
        strv_push(&argv, args[i]);
    if (s->terminal)
        strv_push(&argv, "--console-socket=" CONSOLE);
    strv_push(&argv, s->options.id);
    spec.argv = (const char *const *)argv;
    for (int i = 0; i < 3; i++)
        if (streams[i] >= 0)
            fds[spec.fds_len++] = (struct proc_fd){ .fd = streams[i], .child_fd = i };
    if (proc_run(&spec, s->gvisor_pid ? GVISOR_CREATE_MS : 0, NULL, NULL, &exit, err) < 0)
        return err->code;
    if (exit.code == 0)
        return 0;
    if (file_read(AT_FDCWD, RUNTIME_LOG, &log, NULL) == 0 && log.len > 0)
        return err_set(err, -EIO, "%s", buf_str(&log));
    return err_set(err, -EIO, "the runtime's create failed with exit code %d", exit.code);
}

/* Returns the cgroup.procs files of the process's memory cgroup, at the usual mount points. */
static char **memory_cgroup_files(pid_t pid)
{
    AUTO(free) char *path = xasprintf("/proc/%d/cgroup", (int)pid);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    char **files = strv_new();

    (void)file_read(AT_FDCWD, path, &text, NULL);
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    for (char **line = lines; *line; line++) {
        const char *rest = strchr(*line, ':');

        if (rest && str_has_prefix(rest, ":memory:"))
            strv_pushf(&files, "/sys/fs/cgroup/memory%s/cgroup.procs", rest + strlen(":memory:"));
        else if (rest && str_has_prefix(rest, "::"))
            strv_pushf(&files, "/sys/fs/cgroup%s/cgroup.procs", rest + strlen("::"));
    }
    return files;
}

/* runsc takes the streams at the start, so only a terminal needs a separate create. */
static int create_in_gvisor(const struct run_supervisor *s, const int streams[3], struct init_process *init,
                            struct err *err)
{
    AUTO(close) int console_fd = -1;

    *init = (struct init_process){ .sync_fd = -1, .terminal_fd = -1 };
    if (s->terminal) {
        if (listen_for_terminal(&console_fd, err) < 0)
            return err->code;
        if (call_create(s, streams, err) < 0)
            return err->code;
        if (accept_terminal(console_fd, &init->terminal_fd, err) < 0)
            return err->code;
    }
    if (run_gvisor_spawn(s, streams, init, err) < 0)
        return err->code;
    init->cgroup.files = memory_cgroup_files((pid_t)s->gvisor_pid);
    init->pidfd = (int)syscall(SYS_pidfd_open, init->pid, 0);
    if (init->pidfd >= 0)
        return 0;
    (void)err_errno(err, errno, "open the container's process");
    (void)kill(init->pid, SIGKILL);
    return err->code;
}

int run_call_runtime(const struct run_supervisor *s, const int streams[3], struct init_process *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(32);
    AUTO(close) int console_fd = -1;
    struct init_process init = { .sync_fd = -1, .terminal_fd = -1 };
    int64_t pid;

    if (!s->options.pid_file)
        return err_set(err, -EINVAL, "--container-pidfile is required with the runtime %s", s->runtime);
    if (s->gvisor_pid)
        return create_in_gvisor(s, streams, ret, err);
    if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) < 0)
        return err_errno(err, errno, "become a child subreaper");
    if (s->terminal) {
        if (listen_for_terminal(&console_fd, err) < 0)
            return err->code;
    }
    if (call_create(s, streams, err) < 0)
        return err->code;
    if (s->terminal) {
        if (accept_terminal(console_fd, &init.terminal_fd, err) < 0)
            return err->code;
    }
    if (file_read(AT_FDCWD, s->options.pid_file, &text, err) < 0)
        return err->code;
    if (str_to_i64(buf_str(&text), 1, INT32_MAX, &pid) < 0)
        return err_set(err, -EIO, "%s: the runtime did not write a pid", s->options.pid_file);
    init.pid = (pid_t)pid; /* The pid cannot be reused until this process reaps it. */
    init.pidfd = (int)syscall(SYS_pidfd_open, init.pid, 0);
    if (init.pidfd < 0)
        return err_errno(err, errno, "open the container's process");
    init.cgroup.files = memory_cgroup_files(init.pid);
    *ret = init;
    return 0;
}
