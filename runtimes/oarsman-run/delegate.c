/* SPDX-License-Identifier: Apache-2.0 */
/* delegate.c - another OCI runtime makes the container, and its first process becomes our child. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "run.h"

/* In the bundle, which is the working directory. */
#define CONSOLE   "console"
#define COMPLAINT "runtime.log"

static int listen_for_terminal(int *ret_fd, struct err *err)
{
    const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = CONSOLE };

    *ret_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*ret_fd < 0 || bind(*ret_fd, (const struct sockaddr *)&address, sizeof(address)) < 0 || listen(*ret_fd, 1) < 0)
        return err_errno(err, errno, "console socket");
    return 0;
}

/* The runtime has ended, so what it has sent is there. */
static int accept_terminal(int listen_fd, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = accept4(listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    char name[64];

    if (fd < 0 || launch_receive(fd, name, sizeof(name), ret_fd) < 0 || *ret_fd < 0)
        return err_set(err, -EIO, "the runtime has sent no terminal");
    return 0;
}

static int call_create(const struct run_supervise *s, const int streams[3], struct err *err)
{
    const char *const words[] = { "create", "--bundle", ".", "--pid-file", s->options.pid_file };
    AUTO(strv_free) char **argv = strv_new();
    AUTO(buf_done) struct buf said = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    struct proc_fd fds[3];
    struct proc_spec spec = { .path = s->runtime, .cwd = ".", .fds = fds, .death_signal = SIGKILL };
    struct proc_exit exit;

    strv_push(&argv, s->runtime);
    for (char **arg = s->runtime_args; *arg; arg++)
        strv_push(&argv, *arg);
    strv_push(&argv, "--log=" COMPLAINT);
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        strv_push(&argv, words[i]);
    if (s->terminal)
        strv_push(&argv, "--console-socket=" CONSOLE);
    strv_push(&argv, s->options.id);
    spec.argv = (const char *const *)argv;
    for (int i = 0; i < 3; i++)
        if (streams[i] >= 0)
            fds[spec.fds_len++] = (struct proc_fd){ .fd = streams[i], .child_fd = i };
    if (proc_run(&spec, 0, NULL, NULL, &exit, err) < 0)
        return err->code;
    if (exit.code == 0)
        return 0;
    if (file_read(AT_FDCWD, COMPLAINT, &said, NULL) == 0 && said.len > 0)
        return err_set(err, -EIO, "%s", buf_str(&said));
    return err_set(err, -EIO, "the runtime's create failed with exit code %d", exit.code);
}

/* The file that lists the processes of its group of memory, where machines mount that. */
static char **memory_group_of(pid_t pid)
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

int run_call_runtime(const struct run_supervise *s, const int streams[3], struct launch *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(32);
    AUTO(close) int console_fd = -1;
    struct launch l = { .maker_fd = -1, .terminal_fd = -1 };
    int64_t pid;

    if (!s->options.pid_file)
        return err_set(err, -EINVAL, "--container-pidfile is needed with the runtime %s", s->runtime);
    if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) < 0)
        return err_errno(err, errno, "become the parent of orphans");
    if ((s->terminal && listen_for_terminal(&console_fd, err) < 0) || call_create(s, streams, err) < 0 ||
        (s->terminal && accept_terminal(console_fd, &l.terminal_fd, err) < 0) ||
        file_read(AT_FDCWD, s->options.pid_file, &text, err) < 0)
        return err->code;
    if (str_to_i64(buf_str(&text), 1, INT32_MAX, &pid) < 0)
        return err_set(err, -EIO, "%s: the runtime has written no pid", s->options.pid_file);
    l.pid = (pid_t)pid; /* nobody else's, until we collect it */
    l.pidfd = (int)syscall(SYS_pidfd_open, l.pid, 0);
    if (l.pidfd < 0)
        return err_errno(err, errno, "the container's process");
    l.group.files = memory_group_of(l.pid);
    *ret = l;
    return 0;
}
