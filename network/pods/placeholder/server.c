/* SPDX-License-Identifier: Apache-2.0 */
/* server.c - the process in a placeholder pod. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "network/placeholder.h"

static int open_stop_signals(void)
{
    sigset_t signals;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, SFD_CLOEXEC);
}

/* The agent removes a socket that refuses connections, so it must not see ours before it listens. */
static int publish_socket(int dir_fd, const char *name)
{
    AUTO(free) char *hidden_name = xasprintf(".%s", name);
    /* Whoever can connect receives the network namespace. */
    AUTO(close) int fd = unix_listen_at(dir_fd, hidden_name, SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, NULL);

    if (fd < 0)
        return fd;
    if (renameat(dir_fd, hidden_name, dir_fd, name) < 0)
        return -errno;
    return TAKE_FD(fd);
}

/* *ret_fd stays as it is if the client has already left. */
static int accept_agent(int listen_fd, int netns_fd, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = accept4(listen_fd, NULL, NULL, SOCK_CLOEXEC);

    if (fd < 0 && (errno == EAGAIN || errno == ECONNABORTED))
        return 0;
    if (fd < 0)
        return err_errno(err, errno, "accept the agent's connection");
    const int r = (int)unix_send(fd, "", 1, &netns_fd, 1, MSG_DONTWAIT);
    if (r == -EPIPE || r == -ECONNRESET)
        return 0;
    if (r < 0)
        return err_errno(err, -r, "send the network namespace");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* Closing the agent's connection would stop its pod, so other clients wait until the agent has closed it. */
static int serve_until_signal(int signal_fd, int listen_fd, int netns_fd, int *agent_fd, struct err *err)
{
    for (;;) {
        const bool has_agent = *agent_fd >= 0;
        struct pollfd fds[] = { { .fd = signal_fd, .events = POLLIN },
                                { .fd = has_agent ? *agent_fd : listen_fd, .events = POLLIN } };

        if (poll(fds, ARRAY_LEN(fds), -1) < 0 && errno != EINTR)
            return err_errno(err, errno, "wait for the agent");
        if (fds[0].revents)
            return 0;
        if (!fds[1].revents)
            continue;
        if (has_agent) {
            cleanup_close(agent_fd);
            continue;
        }
        const int r = accept_agent(listen_fd, netns_fd, agent_fd, err);
        if (r < 0)
            return r;
    }
}

/* The pod's grace period limits the wait. */
static void wait_for_release(int agent_fd)
{
    char byte;

    if (shutdown(agent_fd, SHUT_WR) < 0)
        return;
    while (recv(agent_fd, &byte, sizeof(byte), 0) < 0 && errno == EINTR)
        ;
}

int rt_placeholder_run(const char *dir, const char *pod_name, struct err *err)
{
    AUTO(free) char *name = xasprintf("%s" RT_PLACEHOLDER_RUN_SEPARATOR "%llx", pod_name, (long long)clock_boot_ns());
    AUTO(close) int signal_fd = -1, netns_fd = -1, dir_fd = -1, listen_fd = -1, agent_fd = -1;

    signal_fd = open_stop_signals();
    if (signal_fd < 0)
        return err_errno(err, errno, "signalfd");
    netns_fd = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    if (netns_fd < 0)
        return err_errno(err, errno, "open /proc/self/ns/net");
    dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return err_errno(err, errno, "open %s", dir);
    listen_fd = publish_socket(dir_fd, name);
    if (listen_fd < 0)
        return err_errno(err, -listen_fd, "listen on %s/%s", dir, name);

    const int r = serve_until_signal(signal_fd, listen_fd, netns_fd, &agent_fd, err);

    (void)unlinkat(dir_fd, name, 0); /* Otherwise the agent removes it. */
    cleanup_close(&listen_fd);
    if (r == 0 && agent_fd >= 0)
        wait_for_release(agent_fd);
    return r;
}
