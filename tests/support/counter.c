/* SPDX-License-Identifier: Apache-2.0 */
/*
 * counter.c - a server with state, on TCP and UDP port 7. Each byte is a request.
 *
 * The response is "REQUESTS FREEZES MAJOR-FAULTS\n", or for 'd' a download of DOWNLOAD_BYTES. A freeze shows as an
 * interrupted epoll_wait(). The server aborts if its memory has changed.
 */
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PORT = 7, STATE_WORDS = 16 * 1024, DOWNLOAD_BYTES = 16 << 20 };

static unsigned state[STATE_WORDS], requests, freezes;

static void counter_watch(int epoll, int fd)
{
    (void)epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){ .events = EPOLLIN, .data.fd = fd });
}

static int counter_bind(int type)
{
    struct sockaddr_in6 any = { .sin6_family = AF_INET6, .sin6_port = htons(PORT) };
    int fd = socket(AF_INET6, type, 0);

    if (fd < 0) {
        any.sin6_family = AF_INET;
        fd = socket(AF_INET, type, 0);
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
    if (bind(fd, (struct sockaddr *)&any, sizeof(any)) < 0 || (type == SOCK_STREAM && listen(fd, 64) < 0))
        abort();
    return fd;
}

static void counter_serve(int fd)
{
    struct sockaddr_in6 peer;
    socklen_t peer_len = sizeof(peer);
    struct rusage usage;
    char text[64];

    if (recvfrom(fd, text, 1, 0, (struct sockaddr *)&peer, &peer_len) <= 0) {
        (void)close(fd);
        return;
    }
    if (text[0] == 'd') {
        for (size_t sent = 0; sent < DOWNLOAD_BYTES;) {
            const ssize_t n = send(fd, state, sizeof(state) - sent % sizeof(state), MSG_NOSIGNAL);
            sent += n > 0 ? (size_t)n : DOWNLOAD_BYTES;
        }
        return;
    }
    for (unsigned i = 0; i < STATE_WORDS; i++) {
        if (state[i] != requests * (i % 251))
            abort();
        state[i] += i % 251;
    }
    (void)getrusage(RUSAGE_SELF, &usage);
    const int len = snprintf(text, sizeof(text), "%u %u %ld\n", ++requests, freezes, usage.ru_majflt);
    (void)sendto(fd, text, (size_t)len, MSG_NOSIGNAL, peer_len ? (struct sockaddr *)&peer : NULL, peer_len);
}

int main(void)
{
    const int epoll = epoll_create1(0), datagrams = counter_bind(SOCK_DGRAM), listener = counter_bind(SOCK_STREAM);
    struct epoll_event event;

    (void)signal(SIGTERM, _exit);
    counter_watch(epoll, datagrams);
    counter_watch(epoll, listener);
    for (;;) {
        if (epoll_wait(epoll, &event, 1, -1) < 0)
            freezes++;
        else if (event.data.fd == listener)
            counter_watch(epoll, accept(listener, NULL, NULL));
        else
            counter_serve(event.data.fd);
    }
}
