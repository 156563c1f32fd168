/* SPDX-License-Identifier: Apache-2.0 */
/*
 * streams.c - "oarsman exec", "attach" and "port-forward": streams to the pods of an agent or a play on this machine.
 * They use its socket, so they also work while the API server is away.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent_socket.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "k8s/status.h"
#include "pods.h"

static char *exec_resource(const char *verb, const struct pod_arguments *a, const char *container)
{
    AUTO(buf_done) struct buf url = BUF_INIT(LIMIT_HTTPD_LONG_HEAD_BYTES / 2);

    buf_printf(&url, "/%s/%s/%s/%s?output=1&error=1&input=%d&tty=%d", verb, a->namespace_, a->line.names[0], container,
               a->in, a->tty);
    for (char **word = a->line.names + 1; *word; word++) {
        buf_puts(&url, "&command=");
        for (const char *c = *word; *c; c++)
            buf_printf(&url, "%%%02X", (unsigned char)*c);
    }
    return buf_too_large(&url) ? NULL : buf_take(&url);
}

static int exit_code_of(const char *verb, const struct buf *text)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * STREAM_TEXT_BYTES);
    struct k8s_status status;
    int64_t code;

    if (json_decode(&k8s_status_type, buf_str(text), text->len, NULL, arena, &status, NULL) < 0)
        return command_fail(verb, "the connection ended without an exit code");
    if (str_eq(status.status, "Success"))
        return 0;
    if (status.details) {
        for (size_t i = 0; i < status.details->causes.len; i++) {
            if (!str_eq(status.details->causes.items[i].reason, "ExitCode"))
                continue;
            if (str_to_i64(str_or(status.details->causes.items[i].message, ""), 0, 255, &code) == 0)
                return (int)code;
        }
    }
    return command_fail(verb, "%s", str_or(status.message, "failed"));
}

static int exec_container(const char *verb, const struct pod_arguments *a)
{
    AUTO(pod_location_done) struct pod_location location = { NULL, NULL };
    AUTO(buf_done) struct buf status = BUF_INIT(STREAM_TEXT_BYTES);
    struct err err = ERR_INIT;

    if (pod_location_find(a, &location, &err) < 0)
        return command_fail(verb, "%s", err.msg);
    AUTO(free) char *resource = exec_resource(verb, a, location.container);
    if (!resource)
        return command_fail(verb, "the command is too long");
    struct agent_stream stream = {
        .socket = location.socket,
        .resource = resource,
        .protocol = "v5.channel.k8s.io",
        .in = a->in ? STDIN_FILENO : -1,
        .tty = a->in && a->tty,
        .channels = { { .fd = -1 }, { .fd = STDOUT_FILENO }, { .fd = STDERR_FILENO }, { .fd = -1, .text = &status } },
    };
    if (agent_stream_run(&stream, &err) == 0 && stream.write_error)
        (void)err_errno(&err, -stream.write_error, "write the output");
    return err.code ? command_fail(verb, "%s", err.msg) : exit_code_of(verb, &status);
}

static int run_exec(int argc, char **argv)
{
    bool is_exec = str_eq(argv[0], "exec");
    AUTO(pod_arguments_done) struct pod_arguments a = { 0 };

    if (!pod_arguments_parse(&a, is_exec ? &command_exec : &command_attach, argc, argv))
        return a.line.code;
    if (!a.line.names[0] || (is_exec ? !a.line.names[1] : a.line.names[1] != NULL))
        return command_fail(argv[0], "expected %s", is_exec ? command_exec.arguments : command_attach.arguments);
    return exec_container(argv[0], &a);
}

static const struct command_option exec_options[] = { POD_OPTION_STDIN,     POD_OPTION_TTY,     POD_OPTION_NAMESPACE,
                                                      POD_OPTION_CONTAINER, POD_OPTION_RUN_DIR, { .word = NULL } };
static const char *const exec_examples[] = { "oarsman exec -it web sh", "oarsman exec web -c sidecar -- ls -l /data",
                                             NULL };
static const char *const attach_examples[] = { "oarsman attach -it shell", "oarsman attach web -c sidecar", NULL };

const struct command command_exec = {
    .name = "exec",
    .arguments = "[-it] [-n NAMESPACE] [-c CONTAINER] POD COMMAND…",
    .summary = "run a command in a container on this machine",
    .about = "It exits with the command's exit code.",
    .examples = exec_examples,
    .options = exec_options,
    .names_max = 2,
    .run = run_exec,
};
const struct command command_attach = {
    .name = "attach",
    .arguments = "[-it] [-n NAMESPACE] [-c CONTAINER] POD",
    .summary = "attach to a container's main process",
    .examples = attach_examples,
    .options = exec_options,
    .run = run_exec,
};

/* ---- port-forward: each connection to a port on loopback has a thread and a stream of its own ---- */

/* CONNECTIONS: at a time; further ones wait, so that the agent can serve other clients, too. */
enum { CONNECTIONS = 32, PORT_NUMBER_BYTES = 2 };

struct forwarded_port {
    int fd; /* This is the listening socket. */
    uint16_t port;
    const char *socket;
    char *resource;
    sem_t *free_slots;
};

struct forwarded {
    const struct forwarded_port *port;
    int fd;
};

static void *forwarded_run(void *user)
{
    struct forwarded *f = user;
    AUTO(buf_done) struct buf why = BUF_INIT(STREAM_TEXT_BYTES);
    struct agent_stream stream = {
        .socket = f->port->socket,
        .resource = f->port->resource,
        .protocol = "v4.channel.k8s.io",
        .in = f->fd,
        .channels = { { .fd = f->fd, .skip = PORT_NUMBER_BYTES },
                      { .fd = -1, .skip = PORT_NUMBER_BYTES, .text = &why },
                      { .fd = -1 },
                      { .fd = -1 } },
    };
    struct err err = ERR_INIT;

    if (agent_stream_run(&stream, &err) < 0 || why.len)
        (void)command_fail("port-forward", "%s", why.len ? buf_str(&why) : err.msg);
    (void)close(f->fd);
    (void)sem_post(f->port->free_slots);
    free(f);
    return NULL;
}

static void forward_accept(const struct forwarded_port *p)
{
    pthread_t thread;

    while (sem_wait(p->free_slots) < 0)
        ;
    int fd = accept4(p->fd, NULL, NULL, SOCK_CLOEXEC);
    struct forwarded *f = NEW(struct forwarded);
    *f = (struct forwarded){ .port = p, .fd = fd };
    if (fd >= 0) {
        if (pthread_create(&thread, NULL, forwarded_run, f) == 0) {
            (void)pthread_detach(thread);
            return;
        }
        (void)close(fd);
    }
    free(f);
    (void)sem_post(p->free_slots);
}

/* The text is PORT, LOCAL:PORT, or :PORT for any free local port. */
static int forward_listen(struct forwarded_port *p, const char *text, struct err *err)
{
    const char *colon = strchr(text, ':');
    AUTO(free) char *local_text = colon ? xstrndup(text, (size_t)(colon - text)) : xstrdup(text);
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(address);
    uint64_t local = 0, port;

    const bool has_port = str_to_u64(colon ? colon + 1 : text, UINT16_MAX, &port) >= 0 && port != 0;
    int r = str_empty(local_text) ? 0 : str_to_u64(local_text, UINT16_MAX, &local);
    if (!has_port || r < 0)
        return err_set(err, -EINVAL, "expected PORT or LOCAL:PORT, got \"%s\"", text);
    address.sin_port = htons((uint16_t)local);
    p->port = (uint16_t)port;
    p->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    r = p->fd;
    if (r >= 0)
        r = setsockopt(p->fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
    if (r >= 0)
        r = bind(p->fd, (struct sockaddr *)&address, len);
    if (r >= 0)
        r = listen(p->fd, SOMAXCONN);
    if (r >= 0)
        r = getsockname(p->fd, (struct sockaddr *)&address, &len);
    if (r < 0)
        return err_errno(err, errno, "127.0.0.1:%u", (unsigned)local);
    (void)printf("Forwarding from 127.0.0.1:%u -> %u\n", ntohs(address.sin_port), p->port);
    (void)fflush(stdout);
    return 0;
}

/* Returns only if it cannot start. */
static int forward_ports(const struct pod_arguments *a, struct err *err)
{
    AUTO(pod_location_done) struct pod_location location = { NULL, NULL };
    struct forwarded_port ports[LIMIT_STREAM_PORTS];
    struct pollfd fds[LIMIT_STREAM_PORTS];
    size_t len = strv_len(a->line.names + 1);
    sem_t free_slots;

    if (len > ARRAY_LEN(ports))
        return err_set(err, -E2BIG, "cannot forward more than %zu ports", ARRAY_LEN(ports));
    if (pod_location_find(a, &location, err) < 0)
        return err->code;
    (void)sem_init(&free_slots, 0, CONNECTIONS);
    (void)signal(SIGPIPE, SIG_IGN); /* write() reports a client that has gone */
    for (size_t i = 0; i < len; i++) {
        ports[i] = (struct forwarded_port){ .socket = location.socket, .free_slots = &free_slots };
        if (forward_listen(&ports[i], a->line.names[i + 1], err) < 0)
            return err->code;
        ports[i].resource = xasprintf("/portForward/%s/%s?port=%u", a->namespace_, a->line.names[0], ports[i].port);
        fds[i] = (struct pollfd){ .fd = ports[i].fd, .events = POLLIN };
    }
    for (;;) {
        (void)poll(fds, len, -1);
        for (size_t i = 0; i < len; i++)
            if (fds[i].revents)
                forward_accept(&ports[i]);
    }
}

static int run_port_forward(int argc, char **argv)
{
    AUTO(pod_arguments_done) struct pod_arguments a = { 0 };
    struct err err = ERR_INIT;

    if (!pod_arguments_parse(&a, &command_port_forward, argc, argv))
        return a.line.code;
    if (!a.line.names[0] || !a.line.names[1])
        return command_fail("port-forward", "expected %s", command_port_forward.arguments);
    (void)forward_ports(&a, &err);
    return command_fail("port-forward", "%s", err.msg);
}

static const struct command_option port_forward_options[] = { POD_OPTION_NAMESPACE,
                                                              POD_OPTION_RUN_DIR,
                                                              { .word = NULL } };
static const char *const port_forward_examples[] = { "oarsman port-forward web 8080:80",
                                                     "oarsman port-forward web :80    # any free local port", NULL };

const struct command command_port_forward = {
    .name = "port-forward",
    .arguments = "[-n NAMESPACE] POD [LOCAL:]PORT…",
    .summary = "forward local ports to a pod",
    .examples = port_forward_examples,
    .options = port_forward_options,
    .run = run_port_forward,
};
