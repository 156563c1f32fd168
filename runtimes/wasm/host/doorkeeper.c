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

#undef fork /* the child goes on in this very program */

enum {
    WAITING_MAX = 16, /* connections that have not said anything; one more wakes the handler */
    HEAD_BYTES = 4096,
    TERMINATED = 128 + SIGTERM,
};

struct door {
    struct pollfd fds[1 + WAITING_MAX]; /* the listening socket first */
    nfds_t len;
};

static volatile sig_atomic_t ending;

static void on_term(int signum)
{
    (void)signum;
    ending = 1;
}

/* ---- who is there? ---- */

enum caller { CALLER_SILENT, CALLER_GONE, CALLER_PROBE, CALLER_CLIENT };

/* A probe comes whole, in one packet, or is served as a client. */
static enum caller caller_of(int fd)
{
    static const char probe[] = "\r\nuser-agent: kube-probe/";
    char head[HEAD_BYTES + 1];
    ssize_t len = recv(fd, head, HEAD_BYTES, MSG_PEEK | MSG_DONTWAIT);

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return CALLER_SILENT;
    if (len <= 0)
        return CALLER_GONE;
    head[len] = '\0';
    if (len < 4 || memcmp(head + len - 4, "\r\n\r\n", 4) != 0 || !strcasestr(head, probe))
        return CALLER_CLIENT;
    (void)!recv(fd, head, (size_t)len, MSG_DONTWAIT);
    return CALLER_PROBE;
}

static void answer_probe(int fd)
{
    static const char answer[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

    (void)!send(fd, answer, sizeof(answer) - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void door_open(struct door *d)
{
    int fd = accept4(d->fds[0].fd, NULL, NULL, SOCK_CLOEXEC);

    if (fd >= 0)
        d->fds[d->len++] = (struct pollfd){ .fd = fd, .events = POLLIN };
}

/* True: somebody wants more than a look. */
static bool door_look(struct door *d)
{
    bool wanted = false;

    for (nfds_t i = 1; i < d->len;) {
        enum caller caller = d->fds[i].revents ? caller_of(d->fds[i].fd) : CALLER_SILENT;

        wanted |= caller == CALLER_CLIENT;
        if (caller == CALLER_PROBE)
            answer_probe(d->fds[i].fd);
        if (caller == CALLER_PROBE || caller == CALLER_GONE) {
            (void)close(d->fds[i].fd);
            d->fds[i] = d->fds[--d->len];
        } else {
            i++;
        }
    }
    if (d->fds[0].revents)
        door_open(d);
    return wanted || d->len == ARRAY_LEN(d->fds);
}

/* ---- asleep and awake ---- */

/* After SIGTERM, clients that have already connected are still served. */
static void sleep_until_wanted(struct door *d)
{
    static const struct timespec immediately = { 0, 0 };
    sigset_t none;

    (void)sigemptyset(&none);
    (void)malloc_trim(0);
    for (;;) {
        const int ready = ppoll(d->fds, d->len, ending ? &immediately : NULL, &none);

        if ((ready > 0 && door_look(d)) || (ready == 0 && d->len > 1))
            return;
        if (ready == 0)
            _exit(TERMINATED);
    }
}

/* SIGTERM and SIGCHLD are blocked, so none is lost. Returns when the child has fallen asleep. */
static void await_child(pid_t child, const sigset_t *signals)
{
    int status;

    while (waitpid(child, &status, WNOHANG) == 0) {
        if (ending)
            (void)kill(child, SIGTERM);
        if (sigwaitinfo(signals, NULL) == SIGTERM)
            ending = 1;
    }
    if (WIFSIGNALED(status))
        _exit(128 + WTERMSIG(status));
    if (WEXITSTATUS(status) != 0)
        _exit(WEXITSTATUS(status));
}

void doorkeeper(struct component_socket *socket)
{
    static int taken[WAITING_MAX];
    const struct sigaction term = { .sa_handler = on_term };
    struct door d = { .fds = { { .fd = socket->listen_fd, .events = POLLIN } }, .len = 1 };
    pid_t self = getpid(), child;
    sigset_t signals, before;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGCHLD);
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    (void)sigaction(SIGTERM, &term, NULL);
    for (;;) { /* the first child serves at once: nobody has seen yet that it can */
        child = fork();
        if (child == 0)
            break;
        for (; d.len > 1; d.len--)
            (void)close(d.fds[d.len - 1].fd);
        if (child > 0)
            await_child(child, &signals);
        sleep_until_wanted(&d);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != self)
        _exit(TERMINATED);
    (void)signal(SIGTERM, SIG_DFL);
    (void)sigaddset(&before, SIGTERM); /* The signal would end the child before it has served its connections. */
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    for (socket->connections_len = 0; socket->connections_len < d.len - 1; socket->connections_len++)
        taken[socket->connections_len] = d.fds[1 + socket->connections_len].fd;
    socket->connections = taken;
}
