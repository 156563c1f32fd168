/* SPDX-License-Identifier: Apache-2.0 */
/* watchdog.c - the protocol of sd_notify(3) and sd_watchdog_enabled(3). */
#include "health_private.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "health/service_manager.h"

enum { WATCHDOG_MIN_US = 1000 * 1000 }; /* The kubelet has the same limit. */

static struct {
    char *socket; /* This is NULL if no service manager listens. */
    int64_t watchdog_interval_ms;
    bool has_thread;
    pthread_t thread;
    int startup_ended_fd; /* an eventfd, while there is a thread */
} service_manager;

int watchdog_interval(const char *usec, const char *watchdog_pid, pid_t pid, int64_t *ret_ms, struct err *err)
{
    int64_t timeout_us = 0, watched = pid;

    if (!str_empty(usec) && !str_empty(watchdog_pid)) {
        if (str_to_i64(watchdog_pid, 1, INT32_MAX, &watched) < 0)
            return err_set(err, -EINVAL, "WATCHDOG_PID: expected a process ID, got \"%s\"", watchdog_pid);
    }
    if (!str_empty(usec) && watched == pid) {
        if (str_to_i64(usec, WATCHDOG_MIN_US + 1, INT64_MAX, &timeout_us) < 0)
            return err_set(err, -EINVAL, "WATCHDOG_USEC (WatchdogSec=): expected more than %d microseconds, got \"%s\"",
                           WATCHDOG_MIN_US, usec);
    }
    *ret_ms = timeout_us / 1000 / 2;
    return 0;
}

bool service_manager_listens(void)
{
    return !str_empty(service_manager.socket);
}

int service_manager_notify(const char *state, struct err *err)
{
    const char *path = service_manager.socket;
    struct sockaddr_un to = { .sun_family = AF_UNIX };

    if (str_empty(path))
        return 0;
    if (strlen(path) >= sizeof(to.sun_path) || (path[0] != '/' && path[0] != '@'))
        return err_set(err, -EINVAL, "NOTIFY_SOCKET: \"%s\" is not the address of a Unix socket", path);
    memcpy(to.sun_path, path, strlen(path));
    if (path[0] == '@')
        to.sun_path[0] = '\0';
    const socklen_t to_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    AUTO(close) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_errno(err, errno, "send %s to %s", state, path);
    if (sendto(fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&to, to_len) < 0)
        return err_errno(err, errno, "send %s to %s", state, path);
    return 0;
}

static void *feed_watchdog_during_startup(void *unused)
{
    const int64_t interval_ms = service_manager.watchdog_interval_ms;
    struct pollfd ended = { .fd = service_manager.startup_ended_fd, .events = POLLIN };

    (void)unused;
    while (poll(&ended, 1, interval_ms < INT32_MAX ? (int)interval_ms : INT32_MAX) <= 0)
        (void)service_manager_notify("WATCHDOG=1", NULL); /* The loop reports a socket that keeps failing. */
    return NULL;
}

int service_manager_open(struct err *err)
{
    sigset_t all, before;
    int r = watchdog_interval(getenv("WATCHDOG_USEC"), getenv("WATCHDOG_PID"), getpid(),
                              &service_manager.watchdog_interval_ms, err);

    free(service_manager.socket);
    service_manager.socket = xstrdup(getenv("NOTIFY_SOCKET"));
    (void)unsetenv("NOTIFY_SOCKET");
    (void)unsetenv("WATCHDOG_USEC");
    (void)unsetenv("WATCHDOG_PID");
    if (r < 0 || !service_manager.watchdog_interval_ms)
        return r;
    service_manager.startup_ended_fd = eventfd(0, EFD_CLOEXEC);
    if (service_manager.startup_ended_fd < 0)
        return err_errno(err, errno, "create an eventfd for the watchdog");
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    r = pthread_create(&service_manager.thread, NULL, feed_watchdog_during_startup, NULL);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    service_manager.has_thread = r == 0;
    return r ? err_errno(err, r, "start the thread that feeds the watchdog") : 0;
}

int64_t service_manager_end_startup(void)
{
    if (service_manager.has_thread) {
        service_manager.has_thread = false;
        (void)eventfd_write(service_manager.startup_ended_fd, 1);
        (void)pthread_join(service_manager.thread, NULL);
        (void)close(service_manager.startup_ended_fd);
    }
    return service_manager.watchdog_interval_ms;
}
