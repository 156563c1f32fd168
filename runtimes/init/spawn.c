/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/proc.h"
#include "base/str.h"
#include "init/init.h"

enum { EXIT_NOT_RUN = 126 };

/* The messages of the first process. Any other one is a terminal or the text of an error. */
#define READY "R"
#define RETRY "A"
struct handover {
    int32_t zero; /* no text begins so */
    pid_t pid;
};

/* Recorded before it is made: without a process yet. */
static int make_group(struct launch *l, struct err *err)
{
    const char *path;
    int r = launch_group_path(l->config, l->group_files, l->arena, &path, err);

    l->state.cgroup = path;
    if (r == 0 && path)
        r = launch_state_write(l->options->root, &l->state, err);
    if (r == 0)
        r = launch_group_make(l->config, l->group_files, path, &l->group, err);
    if (r == -EEXIST)
        l->state.cgroup = NULL; /* somebody else's */
    return r;
}

static int record_process(struct launch *l, struct err *err)
{
    l->state.pid = l->pid;
    if (proc_start_time(l->pid, &l->state.start_ticks) < 0)
        return err_set(err, -ESRCH, "the container's process has ended");
    return launch_state_write(l->options->root, &l->state, err);
}

static int start_process(struct launch *l, struct err *err)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
        return err_errno(err, errno, "socketpair");
    if (launch_namespaces_join_pid(&l->namespaces, err) < 0) /* this affects only the children */
        return err->code;
    l->maker_fd = fds[0];
    l->pid = launch_group_fork(&l->group, l->clone_flags, &l->pidfd);
    if (l->pid == 0) {
        (void)close(fds[0]);
        l->maker_fd = fds[1];
        l->first(l);
        _exit(EXIT_NOT_RUN);
    }
    if (l->pid < 0)
        return err_errno(err, errno, "fork");
    (void)close(fds[1]);
    return record_process(l, err);
}

/* The process is exiting. Returns its wait status. */
static int reap_process(struct launch *l)
{
    int status = 0;

    while (waitpid(l->pid, &status, 0) < 0 && errno == EINTR)
        ;
    l->pid = 0;
    cleanup_close(&l->pidfd);
    return status;
}

/* The process has closed its socket without a message, which it does only by exiting. */
static int explain_early_exit(struct launch *l, struct err *err)
{
    const int status = reap_process(l);

    if (!WIFSIGNALED(status))
        return err_set(err, -EIO, "the container's process ended before it was ready");
    return err_set(err, -EIO, "the container's process was killed by signal %d before it was ready%s", WTERMSIG(status),
                   WTERMSIG(status) == SIGKILL  ? ": its memory limit may be too low"
                   : WTERMSIG(status) == SIGSYS ? ": its seccomp profile forbids a necessary system call"
                                                : "");
}

static int adopt_successor(struct launch *l, const char *message, struct err *err)
{
    struct handover handover;

    memcpy(&handover, message, sizeof(handover));
    (void)reap_process(l);
    l->pid = handover.pid; /* it is a child of this process, so the pid cannot be reused */
    l->pidfd = (int)syscall(SYS_pidfd_open, l->pid, 0);
    return l->pidfd < 0 ? err_errno(err, errno, "open the container's process") : record_process(l, err);
}

static int restart_process(struct launch *l, struct err *err)
{
    (void)reap_process(l);
    cleanup_close(&l->maker_fd);
    l->retried = true;
    return start_process(l, err);
}

static int await_process(struct launch *l, struct err *err)
{
    for (int r = 0; r == 0;) {
        char text[ERR_MSG_MAX];
        int fd;
        const ssize_t n = launch_receive(l->maker_fd, text, sizeof(text) - 1, &fd);

        if (n < 0)
            return err_errno(err, errno, "wait for the container's process");
        if (n == 0)
            return explain_early_exit(l, err);
        text[n] = '\0';
        if (fd >= 0)
            l->terminal_fd = fd;
        else if (str_eq(text, READY))
            return 0;
        else if (str_eq(text, RETRY) && !l->retried)
            r = restart_process(l, err);
        else if (n == sizeof(struct handover) && text[0] == '\0')
            r = adopt_successor(l, text, err);
        else
            r = err_set(err, -EIO, "%s", text);
    }
    return err->code;
}

static int release_process(struct launch *l, struct err *err)
{
    const char *pid_file = l->options->pid_file;
    char byte, text[16];
    int len = snprintf(text, sizeof(text), "%d", (int)l->pid);

    if (pid_file && file_write_atomic(AT_FDCWD, pid_file, text, (size_t)len, 0644, 0, err) < 0)
        return err->code;
    if (write(l->maker_fd, "K", 1) != 1 || read(l->maker_fd, &byte, 1) != 1)
        return err_set(err, -ESRCH, "the container's process has ended");
    return 0;
}

int launch_make(struct launch *l, struct err *err)
{
    int r = launch_namespaces_open(l->config, &l->namespaces, err);

    l->pidfd = l->terminal_fd = l->maker_fd = -1;
    l->state = (struct launch_state){ .version = STATE_VERSION, .id = l->options->id, .bundle = l->bundle };
    if (r == 0)
        r = launch_state_new(l->options->root, l->options->id, &l->start_fd, err);
    if (r < 0)
        return r;
    r = make_group(l, err);
    if (r == 0)
        r = start_process(l, err);
    if (r == 0)
        r = await_process(l, err);
    if (r == 0)
        r = release_process(l, err);
    (void)close(l->start_fd);
    if (r < 0)
        launch_unmake(l);
    return r;
}

void launch_unmake(struct launch *l)
{
    if (l->pid > 0) {
        (void)kill(l->pid, SIGKILL);
        (void)waitpid(l->pid, NULL, 0);
    }
    launch_group_remove(l->state.cgroup);
    (void)launch_state_remove(l->options->root, l->options->id, NULL); /* one that stays is never reused */
}

/* ---- in the process ---- */

void launch_begin(void)
{
    sigset_t none;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    for (int signum = 1; signum < NSIG; signum++)
        (void)signal(signum, SIG_DFL);
    (void)setsid();
}

_Noreturn void launch_refuse(const struct launch *l, const char *why)
{
    (void)!write(l->maker_fd, why, strlen(why)); /* without a reader, the signal of its death is on its way */
    _exit(EXIT_NOT_RUN);
}

_Noreturn void launch_retry(const struct launch *l)
{
    launch_refuse(l, RETRY);
}

int launch_continue_in_pid_namespace(const struct launch *l, struct err *err)
{
    struct clone_args args = { .flags = CLONE_NEWPID | CLONE_PARENT };
    int announced[2];
    char byte = 0;

    if (pipe2(announced, O_CLOEXEC) < 0)
        return err_errno(err, errno, "pipe");
    const struct handover handover = { .pid = (pid_t)syscall(SYS_clone3, &args, sizeof(args)) };
    if (handover.pid < 0)
        return err_errno(err, errno, "create a pid namespace");
    if (handover.pid > 0)
        _exit(write(l->maker_fd, &handover, sizeof(handover)) < 0 || write(announced[1], &byte, 1) < 0);
    /* The parent must learn the new pid before any other message. */
    (void)close(announced[1]);
    if (read(announced[0], &byte, 1) != 1)
        _exit(EXIT_NOT_RUN);
    (void)close(announced[0]);
    launch_begin();
    return 0;
}

/* The process no longer needs a death signal here: if the parent dies before it has recorded the process, the read
 * fails. */
void launch_report_ready(const struct launch *l)
{
    char byte;

    if (write(l->maker_fd, READY, 1) != 1 || read(l->maker_fd, &byte, 1) != 1 || byte != 'K')
        _exit(EXIT_NOT_RUN);
    (void)!write(l->maker_fd, "K", 1);
}

void launch_ready(const struct launch *l)
{
    (void)prctl(PR_SET_PDEATHSIG, 0);
    launch_report_ready(l);
}

void launch_await_start(struct launch *l)
{
    char byte;
    ssize_t n;

    while ((n = read(l->start_fd, &byte, 1)) < 0 && errno == EINTR)
        ;
    if (n != 1)
        _exit(EXIT_NOT_RUN);
    (void)close(l->start_fd);
}
