/* SPDX-License-Identifier: Apache-2.0 */
/* planted_crash.c - a preloaded library that aborts or blocks the agent for certain pods; see behaviour/quarantine. */
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { FATAL_PORT = 666, ENDLESS_PORT = 667, SLOW_PORT = 668, WAITING_PORT = 669 };
enum { SLOW_MS = 1500, WAITING_S = 4 };

static long long thread_cpu_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (long long)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void compute(long long ms)
{
    const long long end_ms = thread_cpu_ms() + ms;

    while (thread_cpu_ms() < end_ms)
        for (volatile int i = 0; i < 1000000; i++)
            ;
}

/* A worker thread creates the directory of a volume. */
int mkdir(const char *path, mode_t mode)
{
    if (strstr(path, "fatal-volume"))
        abort();
    return (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
}

/* A timer on the event loop starts a probe. */
int connect(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    static int has_waited;
    const struct sockaddr_in *address = addr.__sockaddr_in__;
    const int port = address->sin_family == AF_INET ? ntohs(address->sin_port) : 0;

    if (port == FATAL_PORT)
        abort();
    if (port == ENDLESS_PORT)
        compute(INT_MAX);
    if (port == SLOW_PORT)
        compute(SLOW_MS);
    /* Like a slow disk. It happens only once, because the agent repeats a check during which it was stalled. */
    if (port == WAITING_PORT && !has_waited) {
        has_waited = 1;
        (void)sleep(WAITING_S);
    }
    return (int)syscall(SYS_connect, fd, address, len);
}
