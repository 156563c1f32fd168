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

/* The bundle's path may not fit into a socket address, so the directory is named through a descriptor. */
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

static void attach_run(struct rt_operation *o, bool with_input)
{
    struct rt_attach_result result = { .streams = {
                                           .stdin_fd = -1, .stderr_fd = -1, .terminal_fd = -1, .packets = true } };
    struct rt_streams *streams = &result.streams;
    const struct container *c = o->object;

    if (!c || container_state(c) != RT_CONTAINER_RUNNING) {
        (void)err_set(&o->err, -ENOENT, "container is not running");
    } else if (attach_connect(c->object.dir, with_input, &streams->stdout_fd, &o->err) == 0) {
        AUTO(free) char *control = xasprintf("%s/ctl", c->object.dir);

        streams->stdin_fd = with_input ? fcntl(streams->stdout_fd, F_DUPFD_CLOEXEC, 3) : -1;
        if (with_input && streams->stdin_fd < 0) {
            (void)err_errno(&o->err, errno, "duplicate the attach socket");
            (void)close(streams->stdout_fd);
        } else {
            streams->terminal_fd = open(control, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
            result.hold_fd = TAKE_FD(o->task.hold_fd);
            result.ends_with_input = with_input && attach_ends_with_input(c);
        }
    }
    rt_task_end(&o->task, &o->err, &result);
}

static void attach_run_with_input(struct rt_operation *o)
{
    attach_run(o, true);
}

static void attach_run_without_input(struct rt_operation *o)
{
    attach_run(o, false);
}

struct rt_op *attach_call(struct rt_containers *cs, const char *id, bool with_input, const struct rt_call *call)
{
    return container_once_awake(rt_operation_start_concurrent(
        &manager_of(cs)->objects, id, call, with_input ? attach_run_with_input : attach_run_without_input));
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
 * sandbox's network namespace, and the event loop connects it.
 */

enum { CONNECT_TIMEOUT_MS = 30 * 1000 };

struct dial {
    struct rt_task task; /* first */
    struct rt_container_manager *s;
    char *sandbox_id;
    uint16_t port;
    int netns_fd;   /* -1: the node's network namespace */
    int family, fd; /* the address family and the socket of the current attempt */
    struct loop_fd source;
    int refused_v4; /* the errno of the IPv4 attempt; 0: that attempt is in progress */
    struct gvisor_forward gvisor;
};

static void dial_free(struct rt_task *t)
{
    struct dial *d = container_of(t, struct dial, task);

    loop_fd_stop(&d->source);
    cleanup_close(&d->fd);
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

static void dial_end(struct dial *d)
{
    const struct rt_streams streams = { .stdin_fd = d->fd, .stdout_fd = d->fd, .stderr_fd = -1, .terminal_fd = -1 };

    loop_fd_stop(&d->source);
    if (!d->task.reported) /* Otherwise dial_free() closes it. */
        d->fd = -1;
    rt_task_end(&d->task, NULL, &streams);
}

static void dial_begin(struct dial *d);

/* Handles a failed attempt; error is an errno value. */
static void dial_refused(struct dial *d, int error)
{
    struct err err = ERR_INIT;

    loop_fd_stop(&d->source);
    if (d->fd >= 0)
        (void)close(TAKE_FD(d->fd));
    if (d->family == AF_INET) {
        d->refused_v4 = error;
        d->family = AF_INET6;
        dial_begin(d);
        return;
    }
    (void)err_set(&err, -error, "failed to connect to localhost:%u inside namespace \"%s\", IPv4: %s IPv6: %s", d->port,
                  d->sandbox_id, strerror(d->refused_v4), strerror(error));
    rt_task_end(&d->task, &err, NULL);
}

static void dial_on_socket(struct loop_fd *f, int events)
{
    struct dial *d = container_of(f, struct dial, source);
    int error = 0;
    socklen_t len = sizeof(error);

    (void)events;
    (void)getsockopt(d->fd, SOL_SOCKET, SO_ERROR, &error, &len);
    if (error)
        dial_refused(d, error);
    else
        dial_end(d);
}

static void dial_begin(struct dial *d)
{
    const struct sockaddr_in v4 = { .sin_family = AF_INET,
                                    .sin_port = htons(d->port),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const struct sockaddr_in6 v6 = { .sin6_family = AF_INET6,
                                     .sin6_port = htons(d->port),
                                     .sin6_addr = IN6ADDR_LOOPBACK_INIT };
    int r = proc_call(dial_socket, d, &d->fd, NULL);

    if (r < 0 || d->fd < 0) {
        dial_refused(d, -(r < 0 ? r : TAKE_FD(d->fd)));
        return;
    }
    r = d->family == AF_INET ? connect(d->fd, (const struct sockaddr *)&v4, sizeof(v4))
                             : connect(d->fd, (const struct sockaddr *)&v6, sizeof(v6));
    if (r < 0 && errno != EINPROGRESS) {
        dial_refused(d, errno);
        return;
    }
    r = loop_fd_start(&d->source, d->fd, LOOP_WRITE);
    if (r < 0)
        dial_refused(d, -r);
}

static void dial_on_gvisor(struct gvisor_forward *f, int fd, const struct err *failure)
{
    struct dial *d = container_of(f, struct dial, gvisor);
    struct err err = ERR_INIT;

    d->fd = fd;
    if (!failure) {
        dial_end(d);
        return;
    }
    const bool is_unsupported = strstr(failure->msg, "hostinet") || strstr(failure->msg, "runsc flags");
    if (failure->code == -EIO && d->netns_fd >= 0 && is_unsupported) {
        dial_begin(d); /* With --network=host, this also reaches IPv6, and serves a runsc that lacks the command. */
    } else {
        (void)err_set(&err, failure->code, "failed to connect to localhost:%u inside sandbox \"%s\": %s", d->port,
                      d->sandbox_id, failure->msg);
        rt_task_end(&d->task, &err, NULL);
    }
}

static void dial_run(struct rt_task *t)
{
    struct dial *d = container_of(t, struct dial, task);
    const struct rt_sandbox_place *sandbox = rt_sandboxes_place(d->s->sandboxes, d->sandbox_id);
    struct err err = ERR_INIT;

    if (!sandbox || sandbox->state != RT_SANDBOX_READY) {
        (void)err_set(&err, -ENOENT, "sandbox %s is not running", d->sandbox_id);
    } else if (sandbox->net_ns) {
        d->netns_fd = open(sandbox->net_ns, O_RDONLY | O_CLOEXEC);
        if (d->netns_fd < 0)
            (void)err_errno(&err, errno, "%s", sandbox->net_ns);
    }
    if (err.code)
        rt_task_end(t, &err, NULL);
    else if (sandbox && sandbox->gvisor_pid)
        gvisor_forward(&d->gvisor, d->s, sandbox, d->port, dial_on_gvisor);
    else
        dial_begin(d);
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
    d->family = AF_INET;
    d->fd = d->netns_fd = -1;
    loop_fd_init(&d->source, s->loop, "port", dial_on_socket);
    rt_task_start(&d->task, NULL, dial_run);
    return rt_op_when_ready(op, dial_is_ready);
}
