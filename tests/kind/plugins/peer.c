/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer PORT...: the client and the server in a pod of the test. It listens on each port with TCP and UDP, echoes
 * the tokens that it gets, and ends with its input. The input has these lines:
 *
 *     TOKEN SOURCE-PORT TCP|UDP ADDRESS PORT    starts a flow that sends the token once
 *     close                                     ends all flows
 *
 * It prints "received TOKEN" as a server and "answered TOKEN" as a client, so the test also sees a datagram whose
 * reply is dropped.
 */

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MAX_SOCKETS = 1000, TOKEN_SIZE = 16 };
enum role { INPUT, LISTENER, SERVER, CLIENT };

static struct pollfd polled[MAX_SOCKETS];
static struct {
    enum role role;
    char token[TOKEN_SIZE]; /* what a client sends */
} states[MAX_SOCKETS];
static nfds_t count;

static void watch(int fd, enum role role, const char *token)
{
    if (fd < 0 || count == MAX_SOCKETS)
        err(1, "socket %lu", count);
    polled[count] = (struct pollfd){ .fd = fd, .events = role == CLIENT ? POLLOUT : POLLIN };
    states[count].role = role;
    (void)snprintf(states[count].token, TOKEN_SIZE, "%s", token);
    count++;
}

static struct sockaddr_in endpoint(const char *address, const char *port)
{
    struct sockaddr_in result = { .sin_family = AF_INET, .sin_port = htons((uint16_t)strtoul(port, NULL, 10)) };
    if (inet_pton(AF_INET, address, &result.sin_addr) != 1)
        errx(1, "%s is not an address", address);
    return result;
}

static int bound_socket(int type, const char *port)
{
    struct sockaddr_in local = endpoint("0.0.0.0", port);
    struct linger reset = { .l_onoff = 1 }; /* A closed connection then retransmits nothing, and frees its port. */
    int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) < 0)
        err(1, "socket");
    if (bind(fd, (struct sockaddr *)&local, sizeof local) < 0)
        err(1, "bind to port %s", port);
    return fd;
}

static void start_flow(const char *line)
{
    char token[TOKEN_SIZE], source[8], protocol[4], address[16], port[8];
    if (sscanf(line, "%15s %7s %3s %15s %7s", token, source, protocol, address, port) != 5)
        errx(1, "invalid line: %s", line);
    struct sockaddr_in remote = endpoint(address, port);
    int fd = bound_socket(strcmp(protocol, "TCP") == 0 ? SOCK_STREAM : SOCK_DGRAM, source);
    if (connect(fd, (struct sockaddr *)&remote, sizeof remote) == 0 || errno == EINPROGRESS)
        watch(fd, CLIENT, token);
    else
        close(fd);
}

static void close_flows(nfds_t first)
{
    while (count > first)
        close(polled[--count].fd);
}

static void read_command(nfds_t first_flow)
{
    char line[80];
    if (!fgets(line, sizeof line, stdin))
        exit(0);
    if (strcmp(line, "close\n") == 0)
        close_flows(first_flow);
    else
        start_flow(line);
}

static void send_token(nfds_t i)
{
    /* The test sees a failure as silence. */
    (void)send(polled[i].fd, states[i].token, strlen(states[i].token), MSG_NOSIGNAL);
    polled[i].events = POLLIN;
}

/* Returns false if no token has come. */
static bool receive_token(nfds_t i)
{
    char token[TOKEN_SIZE];
    struct sockaddr_in from;
    socklen_t size = sizeof from;
    ssize_t length = recvfrom(polled[i].fd, token, sizeof token, 0, (struct sockaddr *)&from, &size);
    if (length <= 0)
        return false;
    printf("%s %.*s\n", states[i].role == SERVER ? "received" : "answered", (int)length, token);
    if (states[i].role == SERVER)
        (void)sendto(polled[i].fd, token, (size_t)length, MSG_NOSIGNAL, size ? (struct sockaddr *)&from : NULL, size);
    return true;
}

static void handle(nfds_t i, nfds_t first_flow)
{
    if (states[i].role == INPUT) {
        read_command(first_flow);
    } else if (states[i].role == LISTENER) {
        watch(accept4(polled[i].fd, NULL, NULL, SOCK_NONBLOCK), SERVER, "");
    } else if (polled[i].events == POLLOUT) {
        send_token(i);
    } else if (!receive_token(i) && i >= first_flow) {
        close(polled[i].fd);
        polled[i].fd = -1;
    }
}

int main(int argc, char **argv)
{
    (void)setvbuf(stdin, NULL, _IONBF, 0); /* poll() would not see the lines in a buffer. */
    watch(STDIN_FILENO, INPUT, "");
    for (int i = 1; i < argc; i++) {
        int listener = bound_socket(SOCK_STREAM, argv[i]);
        if (listen(listener, MAX_SOCKETS) < 0)
            err(1, "listen");
        watch(listener, LISTENER, "");
        watch(bound_socket(SOCK_DGRAM, argv[i]), SERVER, "");
    }
    nfds_t first_flow = count;
    while (fflush(stdout) == 0 && poll(polled, count, -1) > 0) {
        for (nfds_t i = 0; i < count; i++) {
            if (polled[i].revents)
                handle(i, first_flow);
        }
    }
    err(1, "poll");
}
