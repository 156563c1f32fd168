/* SPDX-License-Identifier: Apache-2.0 */
/*
 * finisher.c - a child of the supervisor that keeps root's privileges for the work after the container's exit.
 *
 * That work is to run the poststop hooks, or to delete a gVisor container. Other containers have no finisher. It has
 * none of the container's streams, and the supervisor can only tell it when to begin. It sends back its warnings for
 * the container's log, and it dies with the supervisor.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/confine.h"
#include "base/file.h"
#include "base/mem.h"
#include "run.h"

#undef fork /* The finisher continues in this program, which has one thread. */

static int finisher_main(const struct run_supervisor *s, int socket_fd, int pidfd)
{
    const int fds[] = { socket_fd, pidfd, run_gvisor_kernel_fd() };
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    sigset_t signals;
    char byte;

    (void)sigfillset(&signals);
    (void)sigprocmask(SIG_SETMASK, &signals, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)prctl(PR_SET_NAME, "oarsman-finish");
    if (confine_close_other_fds(fds, ARRAY_LEN(fds), NULL) < 0)
        return 1;
    if (TEMP_FAILURE_RETRY(read(socket_fd, &byte, 1)) != 1)
        return 1;

    /* The supervisor is not trusted to say that the container has exited. */
    while (poll(&(struct pollfd){ .fd = pidfd, .events = POLLIN }, 1, -1) < 0)
        continue;
    if (s->gvisor_pid)
        run_gvisor_delete(s, &warnings);
    else
        run_poststop(&s->options, &warnings);
    (void)file_write_all(socket_fd, warnings.data, warnings.len, NULL); /* They are only warnings. */
    return 0;
}

int run_finisher_spawn(const struct run_supervisor *s, int pidfd, struct run_finisher *ret, struct err *err)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
        return err_errno(err, errno, "create a socket for the finisher");
    AUTO(close) int own_fd = fds[0];
    AUTO(close) int child_fd = fds[1];

    const pid_t pid = fork();
    if (pid < 0)
        return err_errno(err, errno, "create the finisher");
    if (pid == 0)
        _exit(finisher_main(s, child_fd, pidfd));
    *ret = (struct run_finisher){ .pid = pid, .fd = TAKE_FD(own_fd) };
    return 0;
}

bool run_finisher_run(const struct run_finisher *finisher, struct run_log *log)
{
    siginfo_t end = { .si_pid = 0 };
    char text[ERR_MSG_MAX];

    (void)send(finisher->fd, "F", 1, MSG_NOSIGNAL); /* If the finisher has died, its exit status shows that. */
    for (;;) {
        const ssize_t n = TEMP_FAILURE_RETRY(read(finisher->fd, text, sizeof(text)));

        if (n <= 0)
            break;
        run_log_write(log, RUN_LOG_STDERR, text, (size_t)n);
    }
    if (TEMP_FAILURE_RETRY(waitid(P_PID, (id_t)finisher->pid, &end, WEXITED)) < 0)
        return false;
    return end.si_code == CLD_EXITED && end.si_status == 0;
}
