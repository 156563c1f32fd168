/* SPDX-License-Identifier: Apache-2.0 */
/* watchdog.c - the protocol of sd_notify(3) and sd_watchdog_enabled(3). */
#include "health_private.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/str.h"

enum { WATCHDOG_MIN_US = 1000 * 1000 }; /* The kubelet has the same limit. */

int watchdog_interval(const char *usec, const char *watchdog_pid, pid_t pid, int64_t *ret_ms, struct err *err)
{
    int64_t timeout_us = 0, watched = pid;

    if (!str_empty(usec) && !str_empty(watchdog_pid) && str_to_i64(watchdog_pid, 1, INT32_MAX, &watched) < 0)
        return err_set(err, -EINVAL, "WATCHDOG_PID: expected a process ID, got \"%s\"", watchdog_pid);
    if (!str_empty(usec) && watched == pid && str_to_i64(usec, WATCHDOG_MIN_US + 1, INT64_MAX, &timeout_us) < 0)
        return err_set(err, -EINVAL, "WATCHDOG_USEC (WatchdogSec=): expected more than %d microseconds, got \"%s\"",
                       WATCHDOG_MIN_US, usec);
    *ret_ms = timeout_us / 1000 / 2;
    return 0;
}

int watchdog_notify(const char *state, struct err *err)
{
    const char *path = getenv("NOTIFY_SOCKET");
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
    if (fd < 0 || sendto(fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&to, to_len) < 0)
        return err_errno(err, errno, "send %s to %s", state, path);
    return 0;
}
