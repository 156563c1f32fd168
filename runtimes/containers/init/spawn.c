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
#include "base/unix_socket.h"
#include "init/init.h"

enum { EXIT_NOT_RUN = 126 };

/* These are the messages of the init process. Any other message is a terminal or the text of an error. */
#define READY "R"
#define RETRY "A"
#define PAUSE "P"
struct handover {
    int32_t zero; /* No text message starts with a zero byte. */
    pid_t pid;
};

/* The cgroup is recorded before it is created. */
static int set_up_cgroup(struct init_process *init, struct err *err)
{
    const char *path;
    int r = init_cgroup_path(init->config, init->cgroup_files, init->arena, &path, err);

    init->state.cgroup = path;
    if (r == 0 && path)
        r = init_state_write(init->options->root, &init->state, err);
    if (r == 0)
        r = init_cgroup_open(init->config, init->cgroup_files, path, &init->cgroup, err);
    if (r == -EEXIST)
        init->state.cgroup = NULL; /* The cgroup belongs to another container. */
    return r;
}

static int record_process(struct init_process *init, struct err *err)
{
    init->state.pid = init->pid;
    const int r = proc_start_time(init->pid, &init->state.start_ticks);
    if (r == -ESRCH)
        return err_set(err, r, "the container's process has exited");
    if (r < 0)
        return err_errno(err, -r, "read the start time of the container's process");
    return init_state_write(init->options->root, &init->state, err);
}

static int start_process(struct init_process *init, struct err *err)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
        return err_errno(err, errno, "socketpair");
    if (init_namespaces_join_pid(&init->namespaces, err) < 0) /* This affects only the children. */
        return err->code;
    init->sync_fd = fds[0];
    init->pid = init_cgroup_fork(&init->cgroup, init->clone_flags, &init->pidfd);
    if (init->pid == 0) {
        (void)close(fds[0]);
        init->sync_fd = fds[1];
        init->child_main(init);
        _exit(EXIT_NOT_RUN);
    }
    const int cause = errno;
    (void)close(fds[1]);
    if (init->callbacks) {
        if (init_namespaces_leave_pid(&init->namespaces, err) < 0)
            return err->code;
    }
    return init->pid < 0 ? err_errno(err, cause, "fork") : record_process(init, err);
}

/* The process is exiting. Returns its wait status. */
static int reap_process(struct init_process *init)
{
    int status = 0;

    while (waitpid(init->pid, &status, 0) < 0 && errno == EINTR)
        ;
    init->pid = 0;
    cleanup_close(&init->pidfd);
    return status;
}

/* The process has closed its socket without a message, which it does only by exiting. */
static int explain_early_exit(struct init_process *init, struct err *err)
{
    const int status = reap_process(init);

    if (!WIFSIGNALED(status))
        return err_set(err, -EIO, "the container's process exited before it was ready%s",
                       WEXITSTATUS(status) == EXIT_NOT_RUN ? ": its seccomp profile may forbid read or write" : "");
    const char *hint = "";
    if (WTERMSIG(status) == SIGKILL)
        hint = ": its memory limit may be too low";
    else if (WTERMSIG(status) == SIGSYS)
        hint = ": its seccomp profile forbids a necessary system call";
    return err_set(err, -EIO, "the container's process was killed by signal %d before it was ready%s", WTERMSIG(status),
                   hint);
}

static int adopt_successor(struct init_process *init, const char *message, struct err *err)
{
    struct handover handover;

    memcpy(&handover, message, sizeof(handover));
    (void)reap_process(init);
    init->pid = handover.pid; /* It is a child of this process, so the pid cannot be reused. */
    init->pidfd = (int)syscall(SYS_pidfd_open, init->pid, 0);
    return init->pidfd < 0 ? err_errno(err, errno, "open the container's process") : record_process(init, err);
}

static int restart_process(struct init_process *init, struct err *err)
{
    (void)reap_process(init);
    cleanup_close(&init->sync_fd);
    init->retried = true;
    return start_process(init, err);
}

static int serve_pause(struct init_process *init, struct err *err)
{
    if (init->callbacks->on_pause(init, err) < 0)
        return err->code;
    return send(init->sync_fd, PAUSE, 1, MSG_NOSIGNAL) == 1 ? 0 : explain_early_exit(init, err);
}

static int await_process(struct init_process *init, struct err *err)
{
    for (int r = 0; r == 0;) {
        char text[ERR_MSG_MAX];
        int fd;
        const ssize_t n = unix_receive(init->sync_fd, text, sizeof(text) - 1, &fd, 1, 0);

        if (n < 0)
            return err_errno(err, (int)-n, "wait for the container's process");
        if (n == 0)
            return explain_early_exit(init, err);
        text[n] = '\0';
        if (fd >= 0)
            init->terminal_fd = fd;
        else if (str_eq(text, READY))
            return 0;
        else if (str_eq(text, RETRY) && !init->retried)
            r = restart_process(init, err);
        else if (str_eq(text, PAUSE) && init->callbacks)
            r = serve_pause(init, err);
        else if (n == sizeof(struct handover) && text[0] == '\0')
            r = adopt_successor(init, text, err);
        else
            r = err_set(err, -EIO, "%s", text);
    }
    return err->code;
}

static int release_process(struct init_process *init, struct err *err)
{
    const char *pid_file = init->options->pid_file;
    char byte, text[16];
    int len = snprintf(text, sizeof(text), "%d", (int)init->pid);

    if (pid_file) {
        if (file_write_atomic(AT_FDCWD, pid_file, text, (size_t)len, 0644, 0, err) < 0)
            return err->code;
    }
    if (send(init->sync_fd, "K", 1, MSG_NOSIGNAL) != 1)
        return explain_early_exit(init, err);
    if (read(init->sync_fd, &byte, 1) != 1)
        return explain_early_exit(init, err);
    return 0;
}

int init_spawn(struct init_process *init, struct err *err)
{
    int r = init_namespaces_open(init->config, &init->namespaces, err);

    init->pidfd = init->terminal_fd = init->sync_fd = init->result_fd = -1;
    init->state = (struct init_state){ .version = STATE_VERSION, .id = init->options->id, .bundle = init->bundle };
    if (r == 0)
        r = init_state_create(init->options->root, init->options->id, &init->start_fd, err);
    if (r < 0)
        return r;
    if (init->callbacks)
        r = init->callbacks->prepare(init, err);
    if (r == 0)
        r = set_up_cgroup(init, err);
    if (r == 0)
        r = start_process(init, err);
    if (r == 0)
        r = await_process(init, err);
    if (r == 0)
        r = release_process(init, err);
    (void)close(init->start_fd);
    cleanup_close(&init->result_fd);
    if (r < 0)
        init_destroy(init);
    return r;
}

void init_destroy(struct init_process *init)
{
    if (init->pid > 0) {
        (void)kill(init->pid, SIGKILL);
        (void)waitpid(init->pid, NULL, 0);
    }
    init_cgroup_remove(init->state.cgroup);
    if (init->callbacks)
        init->callbacks->on_destroy(init);
    /* A directory that remains is never reused. */
    (void)init_state_remove(init->options->root, init->options->id, NULL);
}

/* ---- in the child ---- */

void init_child_begin(void)
{
    sigset_t none;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    for (int signum = 1; signum < NSIG; signum++)
        (void)signal(signum, SIG_DFL);
    (void)setsid();
}

_Noreturn void init_child_fail(const struct init_process *init, const char *message)
{
    (void)!write(init->sync_fd, message,
                 strlen(message)); /* If the parent is gone, the death signal ends this process. */
    _exit(EXIT_NOT_RUN);
}

_Noreturn void init_child_retry(const struct init_process *init)
{
    init_child_fail(init, RETRY);
}

void init_child_pause(const struct init_process *init)
{
    char byte;

    if (write(init->sync_fd, PAUSE, 1) != 1)
        _exit(EXIT_NOT_RUN);
    if (read(init->sync_fd, &byte, 1) != 1)
        _exit(EXIT_NOT_RUN);
}

int init_child_enter_new_pid_ns(const struct init_process *init, struct err *err)
{
    struct clone_args args = { .flags = CLONE_NEWPID | CLONE_PARENT };
    int announced[2];
    char byte = 0;

    if (pipe2(announced, O_CLOEXEC) < 0)
        return err_errno(err, errno, "pipe");
    const struct handover handover = { .pid = (pid_t)syscall(SYS_clone3, &args, sizeof(args)) };
    if (handover.pid < 0)
        return err_errno(err, errno, "create a pid namespace");
    if (handover.pid > 0) {
        if (write(init->sync_fd, &handover, sizeof(handover)) < 0)
            _exit(1);
        if (write(announced[1], &byte, 1) < 0)
            _exit(1);
        _exit(0);
    }
    /* The parent must learn the new pid before any other message. */
    (void)close(announced[1]);
    if (read(announced[0], &byte, 1) != 1)
        _exit(EXIT_NOT_RUN);
    (void)close(announced[0]);
    init_child_begin();
    return 0;
}

/* The process no longer needs a death signal here: if the parent dies before it has recorded the process, the read
 * fails. */
void init_child_report_ready(const struct init_process *init)
{
    char byte;

    if (write(init->sync_fd, READY, 1) != 1)
        _exit(EXIT_NOT_RUN);
    if (read(init->sync_fd, &byte, 1) != 1 || byte != 'K')
        _exit(EXIT_NOT_RUN);
    (void)!write(init->sync_fd, "K", 1);
}

void init_child_ready(const struct init_process *init)
{
    (void)prctl(PR_SET_PDEATHSIG, 0);
    init_child_report_ready(init);
}

void init_child_await_start(struct init_process *init)
{
    char byte;
    ssize_t n;

    while ((n = read(init->start_fd, &byte, 1)) < 0 && errno == EINTR)
        ;
    if (n != 1)
        _exit(EXIT_NOT_RUN);
    (void)close(init->start_fd);
}
