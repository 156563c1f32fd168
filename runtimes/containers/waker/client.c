/* SPDX-License-Identifier: Apache-2.0 */
/* client.c - what the agent and the CRI server call. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/socket.h>

#include "base/file.h"
#include "base/presence.h"
#include "base/unix_socket.h"
#include "waker_private.h"

int waker_listen(const char *dir, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" WAKER_SOCKET_FILE, dir);

    (void)unlink(path);
    return unix_listen_at(AT_FDCWD, path, SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, err);
}

static int waker_send_request(const char *dir, const struct waker_request *request, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" WAKER_SOCKET_FILE, dir);
    AUTO(close) int fd = unix_connect_at(AT_FDCWD, path, SOCK_SEQPACKET | SOCK_NONBLOCK, NULL);

    if (fd == -ENOENT || fd == -ECONNREFUSED)
        return err_set(err, -ESRCH, "the pod's waker does not run");
    if (fd < 0)
        return err_errno(err, -fd, "call the pod's waker");
    if (send(fd, request, sizeof(*request), MSG_NOSIGNAL) < 0)
        return err_errno(err, errno == EPIPE ? ECONNRESET : errno, "call the pod's waker");
    return TAKE_FD(fd);
}

int waker_send(const char *dir, enum rt_sleep_verb verb, int64_t idle_ms, struct err *err)
{
    return waker_send_request(dir, &(struct waker_request){ .verb = verb, .idle_ms = idle_ms }, err);
}

static int waker_receive_response(int connection, int timeout_ms, struct waker_response *response, struct err *err)
{
    if (TEMP_FAILURE_RETRY(poll(&(struct pollfd){ .fd = connection, .events = POLLIN }, 1, timeout_ms)) <= 0)
        return err_set(err, -ETIMEDOUT, "the pod's waker does not respond");
    if (recv(connection, response, sizeof(*response), 0) < (ssize_t)sizeof(*response))
        return err_set(err, -ECONNRESET, "the pod's waker has closed the connection");
    if (response->code < 0)
        return err_set(err, response->code, "%.*s", (int)sizeof(response->message), response->message);
    return response->code;
}

int waker_receive(int connection, int timeout_ms, struct err *err)
{
    return waker_receive_response(connection, timeout_ms, &(struct waker_response){ .code = 0 }, err);
}

int waker_sample(const char *dir, const struct rt_monitoring *monitoring, int timeout_ms, struct rt_activity *ret,
                 struct err *err)
{
    const struct waker_request request = { .verb = RT_SLEEP_SAMPLE, .monitoring = *monitoring };
    struct waker_response response = { .code = 0 };
    AUTO(close) int connection = waker_send_request(dir, &request, err);

    if (connection < 0)
        return connection;
    const int r = waker_receive_response(connection, timeout_ms, &response, err);
    if (r < 0)
        return r;
    *ret = response.activity;
    return 0;
}

static bool waker_may_have_file(const char *dir, const char *name)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, name);

    return path_presence(path, NULL) != PATH_ABSENT;
}

bool waker_was_started(const char *dir)
{
    return waker_may_have_file(dir, WAKER_SOCKET_FILE);
}

bool waker_has_undo_record(const char *dir)
{
    return waker_may_have_file(dir, WAKER_UNDO_FILE);
}

int waker_hold_awake(const char *dir)
{
    AUTO(close) int fd = -1;
    int r = file_hold(dir, false, &fd);

    if (r == -EBUSY) {
        fd = waker_send(dir, RT_SLEEP_THAW, 0, NULL);
        return -EAGAIN;
    }
    if (r == 0)
        r = waker_undo(dir, NULL);
    return r < 0 ? r : TAKE_FD(fd);
}

/* Unlike flock(), a POSIX lock tells who has it. */
void waker_kill(const char *dir)
{
    AUTO(close) int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct flock lock = { .l_type = F_WRLCK };

    if (fd >= 0) {
        if (fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK && lock.l_pid > 1)
            (void)kill(lock.l_pid, SIGKILL);
    }
}
