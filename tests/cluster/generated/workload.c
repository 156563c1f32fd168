/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The only program of the generated pods. It reports to the test's socket and decides nothing itself (see workload.py).
 *
 *   workload run CONTAINER PORT    The main process. It reports its start and each signal, forwards the HTTP requests
 *                                  on PORT (0: none), and exits when it receives "CODE TERMINATION-MESSAGE-PATH".
 *   workload KIND CONTAINER        A hook or a probe. It exits with the code that it receives.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { EXIT_BROKEN = 125, TEXT_SIZE = 4096 };

static int check(int result, const char *what)
{
    if (result < 0) {
        perror(what);
        _exit(EXIT_BROKEN);
    }
    return result;
}

/* Reads until the text contains `end`, or until the end of the file. */
static void read_until(int fd, char text[TEXT_SIZE], const char *end)
{
    size_t length = 0;
    ssize_t count;

    text[0] = '\0';
    while (!strstr(text, end) && (count = read(fd, text + length, TEXT_SIZE - 1 - length)) > 0) {
        length += (size_t)count;
        text[length] = '\0';
    }
}

static int connect_to(const void *address, socklen_t size)
{
    int fd = check(socket(((const struct sockaddr *)address)->sa_family, SOCK_STREAM, 0), "socket");

    check(connect(fd, address, size), "connect");
    return fd;
}

/* The variable CONTROL can replace the Unix socket with "PORT ADDRESS". */
static int connect_to_test(void)
{
    const struct sockaddr_un local = { .sun_family = AF_UNIX, .sun_path = "/control/socket" };
    struct sockaddr_in remote = { .sin_family = AF_INET };
    char *control = getenv("CONTROL");

    if (!control)
        return connect_to(&local, sizeof(local));
    remote.sin_port = htons((uint16_t)strtol(control, &control, 10));
    check(inet_pton(AF_INET, control + 1, &remote.sin_addr) - 1, "inet_pton");
    return connect_to(&remote, sizeof(remote));
}

static int report(const char *kind, const char *container, const char *detail)
{
    int fd = connect_to_test();

    dprintf(fd, "%s %s %s\n", kind, container, detail);
    return fd;
}

/* Returns the exit code that the test sends, and stores the rest of its line in `ret_rest`. */
static int receive_code(int control, char **ret_rest)
{
    static char line[TEXT_SIZE];

    read_until(control, line, "\n");
    line[strcspn(line, "\n")] = '\0';
    *ret_rest = line;
    return line[0] ? (int)strtol(line, ret_rest, 10) : EXIT_BROKEN;
}

static void forward_request(int client, const char *container)
{
    char head[TEXT_SIZE], *rest;

    read_until(client, head, "\r\n\r\n");
    if (!head[0]) /* a TCP probe */
        return;
    for (char *at = head; (at = strpbrk(at, "\r\n"));)
        *at = '\t';
    int status = receive_code(report("http", container, head), &rest) == 0 ? 200 : 500;
    dprintf(client, "HTTP/1.1 %d Result\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status);
}

static int listen_on(int port)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    int on = 1;

    if (port == 0)
        return -1;
    int fd = check(socket(AF_INET, SOCK_STREAM, 0), "socket");
    check(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), "setsockopt");
    check(bind(fd, (struct sockaddr *)&address, sizeof(address)), "bind");
    check(listen(fd, SOMAXCONN), "listen");
    return fd;
}

/* The first report has what /proc/PID does not show from outside. */
static int report_start(const char *container)
{
    char value[TEXT_SIZE], detail[TEXT_SIZE];
    struct utsname names;
    int fd = check(open("/proc/sys/net/ipv4/tcp_keepalive_time", O_RDONLY), "open");

    read_until(fd, value, "\n");
    close(fd);
    check(uname(&names), "uname");
    snprintf(detail, sizeof(detail), "hostname=%s tcp_keepalive_time=%ld tty=%d", names.nodename,
             strtol(value, NULL, 10), isatty(STDOUT_FILENO));
    return report("run", container, detail);
}

static int finish(int control)
{
    char *path;
    int code = receive_code(control, &path);
    int fd = path[0] ? open(path + 1, O_WRONLY) : -1;

    if (fd >= 0)
        dprintf(fd, "termination message %d", code);
    dprintf(STDOUT_FILENO, "log line %d\n", code);
    return code;
}

static int run(const char *container, int port)
{
    struct signalfd_siginfo received;
    sigset_t signals;

    sigfillset(&signals);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    sigdelset(&signals, SIGCHLD);
    sigdelset(&signals, SIGPIPE);
    signal(SIGCHLD, SIG_IGN);
    int listener = listen_on(port);
    int signal_fd = check(signalfd(-1, &signals, 0), "signalfd");
    int control = report_start(container);

    for (;;) {
        struct pollfd fds[] = { { control, POLLIN, 0 }, { signal_fd, POLLIN, 0 }, { listener, POLLIN, 0 } };

        if (poll(fds, 3, -1) < 0)
            continue;
        if (fds[0].revents)
            return finish(control);
        if (fds[1].revents && read(signal_fd, &received, sizeof(received)) > 0)
            dprintf(control, "%u\n", received.ssi_signo);
        int client = fds[2].revents ? accept(listener, NULL, NULL) : -1;
        if (client < 0)
            continue;
        if (fork() == 0) {
            close(control);
            close(listener);
            forward_request(client, container);
            _exit(EXIT_SUCCESS);
        }
        close(client);
    }
}

int main(int argc, char **argv)
{
    char *rest;

    if (argc >= 4 && strcmp(argv[1], "run") == 0)
        return run(argv[2], (int)strtol(argv[3], NULL, 10));
    return argc >= 3 ? receive_code(report(argv[1], argv[2], "exec"), &rest) : EXIT_BROKEN;
}
