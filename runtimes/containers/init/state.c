/* SPDX-License-Identifier: Apache-2.0 */
#include "init/state.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"

JSON_TYPE(init_state, STATE_FIELDS);

const char *init_status_name(enum init_status status)
{
    static const char *const names[] = { "creating", "created", "running", "stopped" };

    return names[status];
}

static char *path_in(const char *root, const char *id, const char *name)
{
    return xasprintf("%s/%s/%s", root, id, name);
}

static int check_id(const char *id, struct err *err)
{
    return path_is_name(id) ? 0 : err_set(err, -EINVAL, "invalid container id \"%s\"", id);
}

int init_state_create(const char *root, const char *id, int *ret_fifo_fd, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/%s", root, id);
    AUTO(free) char *fifo = path_in(root, id, "start");

    if (check_id(id, err) < 0)
        return err->code;
    if (path_mkdirs(root, 0700, err) < 0)
        return err->code;
    if (mkdir(dir, 0700) < 0)
        return err_errno(err, errno, errno == EEXIST ? "container %s" : "create the state directory of container %s",
                         id);
    *ret_fifo_fd = -1;
    if (mkfifo(fifo, 0600) == 0)
        *ret_fifo_fd = open(fifo, O_RDWR | O_CLOEXEC); /* O_RDWR avoids an EOF when a writer closes the FIFO. */
    if (*ret_fifo_fd >= 0)
        return 0;
    (void)err_errno(err, errno, "%s", fifo);
    (void)init_state_remove(root, id, NULL); /* The first error is reported. */
    return err->code;
}

int init_state_write(const char *root, const struct init_state *s, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PATH_BYTES * 4);
    AUTO(free) char *path = path_in(root, s->id, "state.json");
    int r = json_encode(&init_state_type, s, &text);

    return r < 0 ? err_set(err, r, "%s: too long", path)
                 : file_write_atomic(AT_FDCWD, path, text.data, text.len, 0600, 0, err);
}

int init_state_read(const char *root, const char *id, struct arena *arena, struct init_state *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PATH_BYTES * 4);
    AUTO(free) char *path = path_in(root, id, "state.json");
    int r = check_id(id, err);

    if (r == 0)
        r = file_read(AT_FDCWD, path, &text, err);
    if (r == -ENOENT)
        return err_set(err, -ENOENT, "container %s does not exist", id);
    if (r == 0)
        r = json_decode(&init_state_type, buf_str(&text), text.len, NULL, arena, ret, err);
    if (r < 0)
        return err_wrap(err, "%s", path);
    return ret->version > STATE_VERSION ? err_set(err, -EPROTO, "%s: written by a newer version", path) : 0;
}

/* Returns -ESRCH also for a process that has exited and has not been reaped. */
static int open_process(const struct init_state *s, int *ret_fd)
{
    AUTO(close) int fd = -1;
    struct pollfd end = { .events = POLLIN };
    int r = s->pid > 0 ? proc_open((pid_t)s->pid, s->start_ticks, &fd) : -ESRCH;

    if (r < 0)
        return r;
    end.fd = fd;
    r = poll(&end, 1, 0);
    if (r != 0)
        return r < 0 ? -errno : -ESRCH;
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* Opens the FIFO on which the init process waits for its start. Returns -ESRCH if the process has exited, and -EALREADY
 * if it has been started: then the FIFO has no reader, or holds a byte. */
static int open_fifo(const char *root, const struct init_state *s, int *ret_fd)
{
    AUTO(free) char *path = path_in(root, s->id, "start");
    AUTO(close) int process = -1;
    const int r = open_process(s, &process);
    int unread = 0;

    if (r < 0)
        return r;
    AUTO(close) int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno == ENXIO || errno == ENOENT ? -EALREADY : -errno;
    if (ioctl(fd, FIONREAD, &unread) < 0)
        return errno == ENXIO || errno == ENOENT ? -EALREADY : -errno;
    if (unread > 0)
        return -EALREADY;
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int init_state_status(const char *root, const struct init_state *s, struct err *err)
{
    AUTO(close) int fifo = -1;

    if (s->pid == 0)
        return INIT_CREATING;
    const int r = open_fifo(root, s, &fifo);
    if (r == -ESRCH)
        return INIT_STOPPED;
    if (r == -EALREADY)
        return INIT_RUNNING;
    return r < 0 ? err_errno(err, -r, "read the status of container %s", s->id) : INIT_CREATED;
}

int init_state_start(const char *root, const struct init_state *s, struct err *err)
{
    AUTO(close) int fifo = -1;
    int r = open_fifo(root, s, &fifo);

    if (r == -ESRCH)
        return err_set(err, r, "container %s has exited", s->id);
    if (r == -EALREADY)
        return err_set(err, r, "container %s is already running", s->id);
    if (r == 0) {
        if (write(fifo, "ss", 2) != 2) /* The second byte is never read; see state.h. */
            r = -errno;
    }
    return r < 0 ? err_errno(err, -r, "start container %s", s->id) : 0;
}

int init_state_signal(const struct init_state *s, int signum, struct err *err)
{
    AUTO(close) int process = -1;
    int r = open_process(s, &process);

    if (r == 0) {
        if (syscall(SYS_pidfd_send_signal, process, signum, NULL, 0) < 0)
            r = -errno;
    }
    if (r == -ESRCH)
        return err_set(err, r, "container %s is not running", s->id);
    return r < 0 ? err_errno(err, -r, "signal container %s", s->id) : 0;
}

bool init_state_wait(const struct init_state *s, int timeout_ms)
{
    AUTO(close) int process = -1;
    struct pollfd end = { .events = POLLIN };
    const int r = open_process(s, &process);

    if (r < 0)
        return r == -ESRCH;
    end.fd = process;
    return poll(&end, 1, timeout_ms) > 0;
}

int init_state_remove(const char *root, const char *id, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/%s", root, id);
    int r = check_id(id, err);

    return r < 0 ? r : path_remove_tree(dir, err);
}
