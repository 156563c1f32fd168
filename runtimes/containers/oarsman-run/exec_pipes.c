/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exec_pipes.c - holds the output pipes of the container's commands, as rt/exec_pipes.h describes.
 *
 * A pipe is not read until the agent that has sent it has ended, or has abandoned it.
 * It is closed when its last writer has gone.
 */
#include "rt/exec_pipes.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/unix_socket.h"
#include "run.h"

/* The supervisor is outside the container's cgroup, so a pause after each round bounds what the writers can cost. */
enum { DISCARD_READ_BYTES = 8 * KIB, DISCARD_READS = 8, DISCARD_PAUSE_MS = 20 };
enum { ABANDONED_CHECK_MS = 1000 }; /* the pause after data that turned out to be the agent's */

int run_exec_pipes_open(struct run_exec_pipes *pipes, struct err *err)
{
    const int fd = unix_listen_at(AT_FDCWD, RT_EXEC_PIPES_SOCKET, SOCK_DGRAM | SOCK_NONBLOCK, 0600, err);

    if (fd < 0)
        return fd;
    pipes->socket_fd = fd;
    return 0;
}

size_t run_exec_pipes_watch(const struct run_exec_pipes *pipes, struct pollfd *p, int *timeout_ms)
{
    const int64_t now_ms = clock_boot_ms();
    size_t len = 0;

    p[len++] = (struct pollfd){ .fd = pipes->socket_fd, .events = POLLIN };
    for (size_t i = 0; i < pipes->len; i++) {
        const struct run_exec_pipe *held = &pipes->items[i];
        const int64_t pause_ms = (held->agent_fd < 0 ? pipes->resume_boot_ms : held->check_boot_ms) - now_ms;

        if (pause_ms > 0 && (*timeout_ms < 0 || pause_ms < *timeout_ms))
            *timeout_ms = (int)pause_ms;
        /* A hangup is reported even without any events. */
        p[len++] = (struct pollfd){ .fd = held->fd, .events = pause_ms > 0 ? 0 : POLLIN };
        p[len++] = (struct pollfd){ .fd = held->agent_fd };
    }
    return len;
}

static void receive_exec_pipe(struct run_exec_pipes *pipes)
{
    int fds[RT_EXEC_PIPE_FDS];

    if (unix_receive(pipes->socket_fd, NULL, 0, fds, ARRAY_LEN(fds), 0) < 0)
        return;

    AUTO(close) int fd = fds[RT_EXEC_PIPE_OUTPUT];
    AUTO(close) int agent_fd = fds[RT_EXEC_PIPE_AGENT];
    if (agent_fd < 0 || pipes->len == LIMIT_PROC_DISCARDS_EACH)
        return;
    if (ioctl(fd, FIONBIO, &run_is_nonblocking) < 0) /* Unlike F_SETFL, this cannot lose a flag that the agent sets. */
        return;
    pipes->items[pipes->len++] = (struct run_exec_pipe){ .fd = TAKE_FD(fd), .agent_fd = TAKE_FD(agent_fd) };
}

static void discard_exec_output(int fd)
{
    UNINITIALIZED char data[DISCARD_READ_BYTES];

    for (int i = 0; i < DISCARD_READS; i++)
        if (read(fd, data, sizeof(data)) < (ssize_t)sizeof(data))
            return;
}

static void take_over_if_abandoned(struct run_exec_pipe *held)
{
    const int flags = fcntl(held->fd, F_GETFL);

    if (flags >= 0 && (flags & PROC_PIPE_ABANDONED))
        cleanup_close(&held->agent_fd);
    held->check_boot_ms = clock_boot_ms() + ABANDONED_CHECK_MS;
}

void run_exec_pipes_handle(struct run_exec_pipes *pipes, const struct pollfd *p)
{
    for (size_t i = pipes->len; i-- > 0;) {
        struct run_exec_pipe *held = &pipes->items[i];
        const short output_events = p[1 + 2 * i].revents;
        const short agent_events = p[2 + 2 * i].revents;

        if (output_events & ~POLLIN) {
            cleanup_close(&held->fd);
            cleanup_close(&held->agent_fd);
            *held = pipes->items[--pipes->len];
        } else if (agent_events) {
            cleanup_close(&held->agent_fd);
        } else if (output_events && held->agent_fd >= 0) {
            take_over_if_abandoned(held);
        } else if (output_events) {
            discard_exec_output(held->fd);
            pipes->resume_boot_ms = clock_boot_ms() + DISCARD_PAUSE_MS;
        }
    }
    if (p[0].revents)
        receive_exec_pipe(pipes);
}
