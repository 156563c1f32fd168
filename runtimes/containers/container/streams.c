/* SPDX-License-Identifier: Apache-2.0 */
/* streams.c - attach to a container's init process, and port-forward into a sandbox. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "container_private.h"

/*
 * ---- attach ----
 *
 * The supervisor serves the process's streams on a socket in the bundle. The first byte of each packet names the output
 * stream, and received packets go to stdin. The terminal is resized through the FIFO "ctl".
 */

/* unix_connect_at() cannot bind first. The bundle's path may not fit into a socket address, so the directory is named
 * through a descriptor. */
static int attach_connect(const char *dir, bool with_input, int *ret_fd, struct err *err)
{
    AUTO(close) int dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    /* The kernel picks an abstract address, which marks a client without input. */
    if (fd >= 0 && !with_input) {
        if (bind(fd, (struct sockaddr *)&address, sizeof(address.sun_family)) < 0)
            return err_errno(err, errno, "bind the attach socket");
    }
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/attach", dir_fd);
    if (dir_fd < 0 || fd < 0)
        return err_errno(err, errno, "connect to the container's supervisor");
    if (connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
        return err_errno(err, errno, "connect to the container's supervisor");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static bool command_line_contains(const struct buf *command_line, const char *argument)
{
    for (size_t at = 0; at < command_line->len; at += strlen(command_line->data + at) + 1)
        if (strcmp(command_line->data + at, argument) == 0)
            return true;
    return false;
}

/* As with containerd, a session outlasts its input only if the container has no stdin, or has stdinOnce and no
 * terminal. The supervisor's command line has these facts for the containers of every release. */
static bool attach_ends_with_input(const struct container *c)
{
    AUTO(free) char *path = xasprintf("/proc/%lld/cmdline", (long long)c->record.conmon_pid);
    AUTO(buf_done) struct buf line = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);

    (void)file_read(AT_FDCWD, path, &line, NULL); /* Without a supervisor, the connection ends anyway. */
    return command_line_contains(&line, "-i") &&
           (command_line_contains(&line, "--leave-stdin-open") || command_line_contains(&line, "-t"));
}

static int container_attach(struct rt_operation *o, struct err *err)
{
    const struct container *c = o->object;
    const bool with_input = *(const bool *)o->request;
    AUTO(close) int output_fd = -1;
    int input_fd = -1;

    int r = fiber_check_cancelled(err); /* Nobody would close the descriptors. */
    if (r < 0)
        return r;
    if (!c || container_state(c) != RT_CONTAINER_RUNNING)
        return err_set(err, -ENOENT, "container is not running");

    r = attach_connect(c->object.dir, with_input, &output_fd, err);
    if (r < 0)
        return r;
    if (with_input) {
        input_fd = fcntl(output_fd, F_DUPFD_CLOEXEC, 3);
        if (input_fd < 0)
            return err_errno(err, errno, "duplicate the attach socket");
    }

    AUTO(free) char *control = xasprintf("%s/ctl", c->object.dir);
    struct rt_attach_result result = { .streams = { .stdin_fd = input_fd, .stderr_fd = -1, .packets = true } };
    result.streams.stdout_fd = TAKE_FD(output_fd);
    result.streams.terminal_fd = open(control, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    result.hold_fd = TAKE_FD(o->task.hold_fd);
    result.ends_with_input = with_input && attach_ends_with_input(c);
    return rt_task_succeed(&o->task, &result);
}

struct rt_op *attach_call(struct rt_containers *cs, const char *id, bool with_input, const struct rt_call *call)
{
    struct rt_operation *o = rt_operation_start_concurrent(&manager_of(cs)->objects, id, call, container_attach);

    o->request = arena_copy(o->arena, &with_input, sizeof(with_input));
    return container_once_awake(o);
}

/* A supervisor reaps the container's process before it closes its attach sockets. */
bool container_is_running(struct rt_containers *cs, const char *id)
{
    const struct container *c = map_get(&manager_of(cs)->objects.by_id, id);

    if (!c || !container_is_alive(c))
        return false;
    return container_signal(c, 0) != -ESRCH;
}

/*
 * ---- port-forward ----
 *
 * The connection goes to the sandbox's localhost, over IPv4 and then over IPv6. A child creates the socket in the
 * sandbox's network namespace, and the fiber connects it.
 */

enum { CONNECT_TIMEOUT_MS = 30 * 1000 };

struct dial {
    struct rt_task task; /* first */
    struct rt_container_manager *s;
    char *sandbox_id;
    uint16_t port;
    int netns_fd; /* -1: the node's network namespace */
    int family;   /* of the current attempt */
};

static void dial_free(struct rt_task *t)
{
    struct dial *d = container_of(t, struct dial, task);

    cleanup_close(&d->netns_fd);
    free(d->sandbox_id);
    free(d);
}

/* This function runs in a child process (proc_call). */
static int dial_socket(void *arg)
{
    const struct dial *d = arg;

    if (d->netns_fd >= 0) {
        if (setns(d->netns_fd, CLONE_NEWNET) < 0)
            return -errno;
    }
    const int fd = socket(d->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return fd < 0 ? -errno : fd;
}

/* This function and the next two return the connected socket. */
static int dial_address(struct dial *d, const struct sockaddr *address, socklen_t address_len)
{
    AUTO(close) int fd = -1;
    int error = 0;
    socklen_t error_len = sizeof(error);

    d->family = address->sa_family;
    int r = proc_call(dial_socket, d, &fd, NULL);
    if (r < 0)
        return r;
    if (fd < 0)
        return fd;

    if (connect(fd, address, address_len) < 0 && errno != EINPROGRESS)
        return -errno;
    r = fiber_wait_fd(fd, LOOP_WRITE, -1);
    if (r < 0)
        return r;
    (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &error_len);
    return error ? -error : TAKE_FD(fd);
}

static int dial_localhost(struct dial *d, struct err *err)
{
    const struct sockaddr_in v4 = { .sin_family = AF_INET,
                                    .sin_port = htons(d->port),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const struct sockaddr_in6 v6 = { .sin6_family = AF_INET6,
                                     .sin6_port = htons(d->port),
                                     .sin6_addr = IN6ADDR_LOOPBACK_INIT };

    const int v4_fd = dial_address(d, (const struct sockaddr *)&v4, sizeof(v4));
    if (v4_fd >= 0 || v4_fd == -ECANCELED)
        return v4_fd;
    const int v6_fd = dial_address(d, (const struct sockaddr *)&v6, sizeof(v6));
    if (v6_fd >= 0)
        return v6_fd;
    return err_set(err, v6_fd, "failed to connect to localhost:%u inside namespace \"%s\", IPv4: %s IPv6: %s", d->port,
                   d->sandbox_id, strerror(-v4_fd), strerror(-v6_fd));
}

static int dial_gvisor(struct dial *d, const struct rt_sandbox_place *sandbox, struct err *err)
{
    struct err failure = ERR_INIT;
    const int fd = gvisor_forward(d->s, sandbox, d->port, &failure);

    if (fd >= 0)
        return fd;
    /* With --network=host, this also reaches IPv6, and serves a runsc that lacks the command. */
    const bool is_unsupported = strstr(failure.msg, "hostinet") || strstr(failure.msg, "runsc flags");
    if (fd == -EIO && d->netns_fd >= 0 && is_unsupported)
        return dial_localhost(d, err);
    return err_set(err, fd, "failed to connect to localhost:%u inside sandbox \"%s\": %s", d->port, d->sandbox_id,
                   failure.msg);
}

static int dial_run(struct rt_task *t, struct err *err)
{
    struct dial *d = container_of(t, struct dial, task);
    const struct rt_sandbox_place *sandbox = rt_sandboxes_place(d->s->sandboxes, d->sandbox_id);

    if (!sandbox || sandbox->state != RT_SANDBOX_READY)
        return err_set(err, -ENOENT, "sandbox %s is not running", d->sandbox_id);
    if (sandbox->net_ns) {
        d->netns_fd = open(sandbox->net_ns, O_RDONLY | O_CLOEXEC);
        if (d->netns_fd < 0)
            return err_errno(err, errno, "%s", sandbox->net_ns);
    }

    AUTO(close) int fd = sandbox->gvisor_pid ? dial_gvisor(d, sandbox, err) : dial_localhost(d, err);
    if (fd < 0)
        return fd;
    const int r = fiber_check_cancelled(err); /* Nobody would close the socket. */
    if (r < 0)
        return r;

    struct rt_streams streams = { .stderr_fd = -1, .terminal_fd = -1 };
    streams.stdin_fd = streams.stdout_fd = TAKE_FD(fd);
    return rt_task_succeed(t, &streams);
}

static bool dial_is_ready(struct rt_task *t)
{
    const struct dial *d = container_of(t, struct dial, task);

    return rt_sandboxes_hold_awake(d->s->sandboxes, d->sandbox_id, &t->hold_fd);
}

struct rt_op *port_forward_call(struct rt_containers *cs, const char *sandbox_id, uint16_t port,
                                const struct rt_call *call)
{
    struct dial *d = NEW(struct dial);
    struct rt_container_manager *s = manager_of(cs);
    struct rt_op *op = rt_task_init(&d->task, s->loop, call, CONNECT_TIMEOUT_MS, dial_free);

    d->s = s;
    d->sandbox_id = xstrdup(sandbox_id);
    d->port = port;
    d->netns_fd = -1;
    rt_task_run(&d->task, NULL, dial_run);
    return rt_op_when_ready(op, dial_is_ready);
}
