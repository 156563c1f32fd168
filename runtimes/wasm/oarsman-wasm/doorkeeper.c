/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "host.h"

#undef fork /* The child continues in this program, without exec. */

enum {
    WAITING_MAX = 16, /* The handler wakes when this many connections are open without having sent data. */
    HEAD_BYTES = 4096,
};

struct idle_listener {
    struct pollfd fds[1 + WAITING_MAX]; /* The first entry is the listening socket. */
    nfds_t len;
};

static volatile sig_atomic_t terminating;

static void on_term(int signum)
{
    (void)signum;
    terminating = 1;
}

/* ---- classifying connections ---- */

enum peer_kind { PEER_SILENT, PEER_CLOSED, PEER_PROBE, PEER_CLIENT };

/* A probe is recognized only if its whole request has arrived. Otherwise it is served like any client. */
static enum peer_kind classify_peer(int fd)
{
    static const char probe[] = "\r\nuser-agent: kube-probe/";
    char head[HEAD_BYTES + 1];
    ssize_t len = recv(fd, head, HEAD_BYTES, MSG_PEEK | MSG_DONTWAIT);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return PEER_SILENT;
    if (len <= 0)
        return PEER_CLOSED;
    head[len] = '\0';
    if (len < 4 || memcmp(head + len - 4, "\r\n\r\n", 4) != 0 || !strcasestr(head, probe))
        return PEER_CLIENT;
    (void)!recv(fd, head, (size_t)len, MSG_DONTWAIT);
    return PEER_PROBE;
}

static void respond_to_probe(int fd)
{
    static const char response[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

    (void)!send(fd, response, sizeof(response) - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void idle_listener_accept(struct idle_listener *listener)
{
    int fd = accept4(listener->fds[0].fd, NULL, NULL, SOCK_CLOEXEC);

    if (fd >= 0)
        listener->fds[listener->len++] = (struct pollfd){ .fd = fd, .events = POLLIN };
}

/* Handles the poll results. Returns true if the handler must wake: a client has sent data, or the table is full. */
static bool idle_listener_dispatch(struct idle_listener *listener)
{
    bool has_client = false;

    for (nfds_t i = 1; i < listener->len;) {
        enum peer_kind peer_kind = listener->fds[i].revents ? classify_peer(listener->fds[i].fd) : PEER_SILENT;

        has_client |= peer_kind == PEER_CLIENT;
        if (peer_kind == PEER_PROBE)
            respond_to_probe(listener->fds[i].fd);
        if (peer_kind == PEER_PROBE || peer_kind == PEER_CLOSED) {
            (void)close(listener->fds[i].fd);
            listener->fds[i] = listener->fds[--listener->len];
        } else {
            i++;
        }
    }
    if (listener->fds[0].revents)
        idle_listener_accept(listener);
    return has_client || listener->len == ARRAY_LEN(listener->fds);
}

/* ---- sleeping and waking ---- */

/* After SIGTERM, clients that have already connected are still served. */
static void sleep_until_request(struct idle_listener *listener)
{
    static const struct timespec immediately = { 0, 0 };
    sigset_t none;

    (void)sigemptyset(&none);
    (void)malloc_trim(0);
    for (;;) {
        const int ready = ppoll(listener->fds, listener->len, terminating ? &immediately : NULL, &none);

        if (ready > 0) {
            if (idle_listener_dispatch(listener))
                return;
        }
        if (ready == 0 && listener->len > 1)
            return;
        if (ready == 0)
            _exit(0);
    }
}

/* Returns when the child has exited because it was idle. SIGTERM and SIGCHLD are blocked, so neither is lost. */
static void await_child(pid_t child, const sigset_t *signals)
{
    int status;

    while (waitpid(child, &status, WNOHANG) == 0) {
        if (terminating)
            (void)kill(child, SIGTERM);
        if (sigwaitinfo(signals, NULL) == SIGTERM)
            terminating = 1;
    }
    if (WIFSIGNALED(status))
        _exit(128 + WTERMSIG(status));
    if (WEXITSTATUS(status) != COMPONENT_IDLE)
        _exit(WEXITSTATUS(status));
}

void doorkeeper(struct component_socket *socket)
{
    static int accepted[WAITING_MAX];
    const struct sigaction term = { .sa_handler = on_term };
    struct idle_listener listener = { .fds = { { .fd = socket->listen_fd, .events = POLLIN } }, .len = 1 };
    pid_t self = getpid(), child;
    sigset_t signals, old_mask;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGCHLD);
    (void)sigprocmask(SIG_BLOCK, &signals, &old_mask);
    (void)sigaction(SIGTERM, &term, NULL);
    for (;;) { /* The first child starts at once, because the handler is not yet known to be healthy. */
        child = fork();
        if (child == 0)
            break;
        for (; listener.len > 1; listener.len--)
            (void)close(listener.fds[listener.len - 1].fd);
        if (child > 0)
            await_child(child, &signals);
        sleep_until_request(&listener);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != self)
        _exit(0);
    (void)signal(SIGTERM, SIG_DFL);
    (void)sigaddset(&old_mask, SIGTERM); /* The signal would end the child before it has served its connections. */
    (void)sigprocmask(SIG_SETMASK, &old_mask, NULL);
    for (socket->connections_len = 0; socket->connections_len < listener.len - 1; socket->connections_len++)
        accepted[socket->connections_len] = listener.fds[1 + socket->connections_len].fd;
    socket->connections = accepted;
}
