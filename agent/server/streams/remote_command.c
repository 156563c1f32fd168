/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_command.c - a command in a container, or the container itself, and the client's terminal.
 *
 *   CHANNELS ──all are there──▶ STARTING ──▶ RUNNING ──exited, all is sent──▶ FINISHED ──client closes──▶ gone
 *
 * Spec: the streaming protocol of the kubelet: channels 0 stdin, 1 stdout, 2 stderr, 3 error, 4 resize; over SPDY they
 * are streams whose header streamType says which. From version 3 on there is resize, from 4 on the error is a Status.
 *
 * A session ends with the same event as under containerd:
 *
 *   exec                 the command has exited, and every process has closed its output
 *   exec, terminal       the command has exited, and what the terminal held has been read
 *   attach               the container has exited; or the client's input has ended (rt_attach_result)
 *
 * A session that ends earlier reports an error. When a client leaves, its command runs on: it reads the end of its
 * input, and its output is discarded. A terminal hangs up.
 */
#include <errno.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/json.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/spdy.h"
#include "base/str.h"
#include "link.h"

enum role { ROLE_STDIN, ROLE_STDOUT, ROLE_STDERR, ROLE_ERROR, ROLE_RESIZE, ROLE_NR };
static const char *const role_names[ROLE_NR] = { "stdin", "stdout", "stderr", "error", "resize" };

enum { OUTPUT_BYTES = 16 * 1024, DETACH_POLL_MS = 50 };

struct remote {
    struct session session;
    struct link *link;
    struct rt_containers *containers;
    char *container_id;
    char **command; /* empty: attach */
    bool wanted[ROLE_NR];
    bool tty;
    unsigned version;
    struct link_channel *channels[ROLE_NR];
    struct loop_timer patience; /* for the client's channels */
    struct rt_op *op;           /* the start, while it is under way */
    bool started;
    bool awaited; /* the runtime will still call back, so that this outlives the client */
    bool gone;
    bool packets;
    int fds[ROLE_ERROR], terminal_fd; /* of the container: stdin, stdout, stderr. -1: closed */
    struct loop_fd sources[ROLE_ERROR];
    bool exited;
    int exit_code;
    struct err exit_err;
    bool finished;            /* the status has been written */
    size_t read_after_exit;   /* bytes from a terminal */
    bool ends_with_input;     /* see struct rt_attach_result */
    int hold_fd;              /* likewise */
    bool output_complete;     /* attach: nothing is added to what the socket holds */
    struct loop_timer detach; /* attach: polls until the supervisor has read all input */
};

static void close_stream(struct remote *r, enum role role)
{
    loop_fd_stop(&r->sources[role]);
    if (r->fds[role] >= 0 && role == ROLE_STDIN)
        (void)shutdown(r->fds[role], SHUT_WR); /* of a socket that others hold, too */
    if (r->fds[role] >= 0)
        (void)close(TAKE_FD(r->fds[role]));
}

/* Closes a stream whose client has gone. A command must not die of SIGPIPE because of that. */
static void release_stream(struct remote *r, enum role role)
{
    loop_fd_stop(&r->sources[role]);
    if (role != ROLE_STDIN && r->fds[role] >= 0 && *r->command && !r->tty)
        proc_discard(r->sources[role].loop, TAKE_FD(r->fds[role]), r->container_id);
    close_stream(r, role);
}

static void remote_destroy(struct remote *r)
{
    strv_free(r->command);
    free(r->container_id);
    free(r);
}

static void remote_free(struct session *s)
{
    struct remote *r = container_of(s, struct remote, session);

    for (enum role role = 0; role < ROLE_ERROR; role++)
        release_stream(r, role);
    if (r->terminal_fd >= 0)
        (void)close(TAKE_FD(r->terminal_fd));
    cleanup_close(&r->hold_fd);
    loop_timer_stop(&r->patience);
    loop_timer_stop(&r->detach);
    r->link = link_free(r->link);
    session_unregister(s);
    r->gone = true;
    if (r->op)
        rt_op_cancel(TAKE_PTR(r->op));
    if (!r->awaited)
        remote_destroy(r);
}

/* ---- the end ---- */

static void write_status(struct buf *out, const char *reason, int exit_code, const char *message)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_string(&w, "status", reason ? "Failure" : "Success");
    if (reason) {
        json_write_key_string(&w, "message", message);
        json_write_key_string(&w, "reason", reason);
    }
    if (exit_code) {
        AUTO(free) char *code = xasprintf("%d", exit_code);
        json_write_key_object(&w, "details");
        json_write_key_array(&w, "causes");
        json_write_object(&w);
        json_write_key_string(&w, "reason", "ExitCode");
        json_write_key_string(&w, "message", code);
        json_write_end(&w);
        json_write_end(&w);
        json_write_end(&w);
    } else if (reason) {
        json_write_key_int(&w, "code", 500);
    }
    json_write_end(&w);
}

/* reason: NULL: success. */
static void remote_finish(struct remote *r, const char *reason, int exit_code, const char *message)
{
    AUTO(buf_done) struct buf status = BUF_TEXT;

    r->finished = true;
    loop_timer_stop(&r->detach);
    if (r->version >= 4)
        write_status(&status, reason, exit_code, message);
    else if (reason)
        buf_puts(&status, message);
    for (enum role role = 0; role < ROLE_ERROR; role++)
        close_stream(r, role);
    if (status.len)
        link_write(r->link, r->channels[ROLE_ERROR], buf_str(&status), status.len);
    for (enum role role = 0; role < ROLE_NR; role++) {
        struct link_channel *c = r->channels[role];
        if (c && (role == ROLE_STDIN || role == ROLE_RESIZE))
            link_drop(r->link, TAKE_PTR(r->channels[role]));
        else if (c)
            link_end(r->link, c);
    }
    link_finish(r->link);
}

static void fail_remote(struct remote *r, const struct err *err)
{
    AUTO(free)
    char *message = xasprintf("Internal error occurred: error %s container: %s",
                              *r->command ? "executing command in" : "attaching to", err->msg);

    remote_finish(r, "InternalError", 0, message);
}

/* Once the command has exited and nothing more of its output can come. */
static void finish_if_ended(struct remote *r)
{
    AUTO(free) char *message = NULL;

    if (r->finished || r->fds[ROLE_STDOUT] >= 0 || r->fds[ROLE_STDERR] >= 0 || !r->exited)
        return;
    if (r->exit_err.code) {
        fail_remote(r, &r->exit_err);
        return;
    }
    message = xasprintf("command terminated with non-zero exit code: %d", r->exit_code);
    remote_finish(r, r->exit_code ? "NonZeroExitCode" : NULL, r->exit_code, message);
}

/* Clients take a connection that closes without a status for a success. */
static void remote_abort(struct session *s)
{
    struct remote *r = container_of(s, struct remote, session);
    struct err err = ERR_INIT;

    if (r->started && !r->finished) {
        (void)err_set(&err, -ECANCELED, "the node's agent is stopping");
        fail_remote(r, &err);
    }
    link_flush(r->link);
    remote_free(s);
}

/* ---- from the client ---- */

/* Ends an attach session whose input has ended. Supervisors drop the input that is still queued when a client
 * disconnects, so this waits for an empty queue. Output that is queued then is still read. */
static void remote_on_detach(struct loop_timer *t)
{
    struct remote *r = container_of(t, struct remote, detach);
    int queued = 0;

    if (ioctl(r->fds[ROLE_STDOUT], SIOCOUTQ, &queued) == 0 && queued > 0) {
        loop_timer_start(t, DETACH_POLL_MS);
        return;
    }
    r->output_complete = true;
    (void)shutdown(r->fds[ROLE_STDOUT], SHUT_RD);
}

/* As much as the command takes now. < 0: it reads no more. */
static ssize_t write_input(const struct remote *r, const char *data, size_t len)
{
    size_t written = 0;

    while (written < len) {
        size_t piece = r->packets && len - written > RT_PACKET_BYTES ? RT_PACKET_BYTES : len - written;
        ssize_t n = write(r->fds[ROLE_STDIN], data + written, piece);
        if (n < 0)
            return errno == EAGAIN || errno == EINTR ? (ssize_t)written : -errno;
        written += (size_t)n;
    }
    return (ssize_t)written;
}

static void pass_input(struct remote *r)
{
    struct link_channel *c = r->channels[ROLE_STDIN];
    int fd = r->fds[ROLE_STDIN];

    if (!c || !r->started)
        return;
    if (fd >= 0 && c->in.len) {
        ssize_t n = write_input(r, buf_str(&c->in), c->in.len);
        if (n < 0)
            close_stream(r, ROLE_STDIN);
        else
            link_take(r->link, c, (size_t)n);
        if (n >= 0 && c->in.len) {
            (void)loop_fd_start(&r->sources[ROLE_STDIN], fd, LOOP_WRITE);
            return;
        }
    }
    loop_fd_stop(&r->sources[ROLE_STDIN]);
    if (r->fds[ROLE_STDIN] < 0 && c->in.len)
        link_take(r->link, c, c->in.len);
    if (!c->in_ended)
        return;
    if (r->ends_with_input && r->fds[ROLE_STDIN] >= 0)
        loop_timer_start(&r->detach, DETACH_POLL_MS);
    close_stream(r, ROLE_STDIN);
}

enum { SIZE_BYTES = 1024 }; /* a longer one is none */

#define SIZE_FIELDS(F)                   \
    F(value, int64_t, width, "Width", 0) \
    F(value, int64_t, height, "Height", 0)
JSON_STRUCT(size_message, SIZE_FIELDS);
JSON_TYPE(size_message, SIZE_FIELDS);

size_t terminal_size_read(const char *data, size_t len, uint16_t *ret_rows, uint16_t *ret_columns)
{
    const char *end = memchr(data, '}', len);
    AUTO(arena_unref) struct arena *arena = arena_new(4 * SIZE_BYTES);
    struct size_message size = { .width = 0 };

    *ret_rows = *ret_columns = 0;
    if (!end)
        return len > SIZE_BYTES ? len : 0;
    size_t used = (size_t)(end - data) + 1;
    if (used > SIZE_BYTES || json_decode(&size_message_type, data, used, JSON_LIKE_GO, arena, &size, NULL) < 0 ||
        size.width < 1 || size.width > UINT16_MAX || size.height < 1 || size.height > UINT16_MAX)
        return used;
    *ret_rows = (uint16_t)size.height;
    *ret_columns = (uint16_t)size.width;
    return used;
}

static void pass_sizes(struct remote *r)
{
    struct link_channel *c = r->channels[ROLE_RESIZE];
    uint16_t rows, columns;
    size_t used;

    while (c && r->started && (used = terminal_size_read(buf_str(&c->in), c->in.len, &rows, &columns)) > 0) {
        link_take(r->link, c, used);
        if (rows && columns && r->terminal_fd >= 0)
            rt_terminal_resize(r->terminal_fd, rows, columns);
    }
    if (c && c->in_ended) /* half a size */
        link_take(r->link, c, c->in.len);
}

static void remote_on_readable(void *user, struct link_channel *c)
{
    struct remote *r = user;

    if (c == r->channels[ROLE_STDIN])
        pass_input(r);
    else if (c == r->channels[ROLE_RESIZE])
        pass_sizes(r);
    else
        link_take(r->link, c, c->in.len); /* data for an output has no reader */
}

/* ---- to the client ---- */

/* A hang-up of the attach socket is watched for also while the client is slow: see attach_on_hangup(). */
static void watch_output(struct remote *r, enum role role)
{
    const int hangup = r->packets && !r->output_complete ? LOOP_HANGUP : 0;

    if (r->fds[role] >= 0)
        (void)loop_fd_start(&r->sources[role], r->fds[role], hangup | (link_room(r->link) ? LOOP_READ : 0));
}

/* The supervisor has closed its socket. If the container runs at this moment, the supervisor has died or has dropped
 * this client, for which older ones send no RT_PACKET_ERROR. By the time that a slow client has read the rest, the
 * container may have exited. */
static void attach_on_hangup(struct remote *r)
{
    if (!r->output_complete && r->containers->ops->is_running(r->containers, r->container_id))
        (void)err_set(&r->exit_err, -ECONNRESET,
                      "the container's supervisor closed the connection while the container was running");
    r->output_complete = true;
}

static void pass_packet(struct remote *r, const char *packet, size_t len)
{
    struct link_channel *c = packet[0] == RT_PACKET_STDOUT   ? r->channels[ROLE_STDOUT]
                             : packet[0] == RT_PACKET_STDERR ? r->channels[ROLE_STDERR]
                                                             : NULL;

    if (packet[0] == RT_PACKET_ERROR || packet[0] == RT_PACKET_END) {
        err_clear(&r->exit_err);
        if (packet[0] == RT_PACKET_ERROR)
            (void)err_set(&r->exit_err, -ECONNRESET, "%.*s", (int)len - 1, packet + 1);
        r->output_complete = true;
    } else if (c && len > 1) {
        link_write(r->link, c, packet + 1, len - 1);
    }
}

static void end_output(struct remote *r, enum role role)
{
    if (r->packets)
        attach_on_hangup(r);
    close_stream(r, role);
    r->exited = r->exited || !*r->command;
    finish_if_ended(r);
}

/* Returns the number of bytes that it has read. */
static size_t pass_output(struct remote *r, enum role role)
{
    char data[OUTPUT_BYTES];
    size_t room = link_room(r->link);
    ssize_t n = room ? read(r->fds[role], data, r->packets || room > sizeof(data) ? sizeof(data) : room) : 0;

    /* ECONNRESET: the supervisor has left input unread. The kernel reports that before the queued output. */
    if (n < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNRESET))
        return 0;
    if (room && n <= 0) { /* EIO: a terminal whose other side is closed */
        end_output(r, role);
        return 0;
    }
    if (n > 0 && r->packets)
        pass_packet(r, data, (size_t)n);
    else if (n > 0 && r->channels[role])
        link_write(r->link, r->channels[role], data, (size_t)n);
    watch_output(r, role);
    return (size_t)n;
}

/* A background job may keep the terminal open after the command has exited, and may write without end. */
static void drain_terminal(struct remote *r)
{
    while (r->tty && r->exited && r->fds[ROLE_STDOUT] >= 0 && link_room(r->link)) {
        size_t n = pass_output(r, ROLE_STDOUT);

        r->read_after_exit += n;
        if (n == 0 || r->read_after_exit >= LIMIT_PROC_DRAIN_BYTES)
            end_output(r, ROLE_STDOUT);
    }
}

static void remote_on_writable(void *user)
{
    struct remote *r = user;

    watch_output(r, ROLE_STDOUT);
    watch_output(r, ROLE_STDERR);
    drain_terminal(r);
}

static void remote_on_stdin(struct loop_fd *f, int events)
{
    (void)events;
    pass_input(container_of(f, struct remote, sources[ROLE_STDIN]));
}

static void remote_on_stdout(struct loop_fd *f, int events)
{
    struct remote *r = container_of(f, struct remote, sources[ROLE_STDOUT]);

    if (r->packets && (events & LOOP_HANGUP))
        attach_on_hangup(r);
    (void)pass_output(r, ROLE_STDOUT);
    drain_terminal(r);
}

static void remote_on_stderr(struct loop_fd *f, int events)
{
    (void)events;
    (void)pass_output(container_of(f, struct remote, sources[ROLE_STDERR]), ROLE_STDERR);
}

/* ---- the start ---- */

static void remote_on_exit(void *user, int exit_code, const struct err *err)
{
    struct remote *r = user;

    r->awaited = false;
    if (r->gone) {
        remote_destroy(r);
        return;
    }
    r->exited = true;
    r->exit_code = exit_code;
    if (err)
        err_copy(&r->exit_err, err);
    drain_terminal(r);
    finish_if_ended(r);
}

static void remote_on_started(void *user, const struct err *err, const void *result)
{
    struct remote *r = user;
    const struct rt_streams *s = result;

    r->op = NULL;
    r->awaited = !err && *r->command;
    if (!err) {
        r->fds[ROLE_STDIN] = s->stdin_fd;
        r->fds[ROLE_STDOUT] = s->stdout_fd;
        r->fds[ROLE_STDERR] = s->stderr_fd;
        r->terminal_fd = s->terminal_fd;
        r->packets = s->packets;
    }
    if (r->gone) { /* the client did not wait */
        remote_free(&r->session);
        return;
    }
    if (err) {
        fail_remote(r, err);
        return;
    }
    r->started = true;
    remote_on_writable(r);
    pass_sizes(r);
    pass_input(r);
}

static void remote_on_attached(void *user, const struct err *err, const void *result)
{
    const struct rt_attach_result *attached = err ? NULL : result;
    struct remote *r = user;

    r->hold_fd = attached ? attached->hold_fd : -1;
    r->ends_with_input = attached && attached->ends_with_input;
    remote_on_started(r, err, attached ? &attached->streams : NULL);
}

static void remote_begin(struct remote *r)
{
    const struct rt_call call = { .done = *r->command ? remote_on_started : remote_on_attached, .user = r };
    const struct rt_exec_request exec = {
        .container_id = r->container_id,
        .command = { (const char *const *)r->command, strv_len(r->command) },
        .stdin_open = r->wanted[ROLE_STDIN],
        .stdout_open = r->wanted[ROLE_STDOUT],
        .stderr_open = r->wanted[ROLE_STDERR],
        .tty = r->tty,
        .exited = remote_on_exit,
    };
    const struct rt_containers_ops *ops = r->containers->ops;

    loop_timer_stop(&r->patience);
    r->awaited = true;
    r->op = *r->command ? ops->exec(r->containers, &exec, &call)
                        : ops->attach(r->containers, r->container_id, r->wanted[ROLE_STDIN], &call);
}

static bool remote_on_open(void *user, struct link_channel *c)
{
    struct remote *r = user;
    const char *type = spdy_header(c->headers, "streamType");
    bool taken = false, complete = true;

    for (enum role role = 0; role < ROLE_NR; role++) {
        if (!taken && str_eq(type, role_names[role]) && r->wanted[role] && !r->channels[role]) {
            r->channels[role] = c;
            taken = true;
        }
        complete = complete && (!r->wanted[role] || r->channels[role]);
    }
    if (taken && complete)
        remote_begin(r);
    return taken;
}

static void remote_on_gone(void *user)
{
    struct remote *r = user;
    remote_free(&r->session);
}

static void remote_on_patience(struct loop_timer *t)
{
    remote_free(&container_of(t, struct remote, patience)->session);
}

void remote_command_start(struct streams *s, const struct remote_command *c, const struct stream_connection *connection)
{
    static const struct link_events events = {
        .open = remote_on_open,
        .readable = remote_on_readable,
        .writable = remote_on_writable,
        .gone = remote_on_gone,
    };
    const loop_fd_fn fns[ROLE_ERROR] = { remote_on_stdin, remote_on_stdout, remote_on_stderr };
    struct remote *r = NEW(struct remote);

    *r = (struct remote){
        .session.free = remote_abort,
        .containers = c->containers,
        .container_id = xstrdup(c->container_id),
        .command = strv_new(),
        .wanted = { c->in, c->out, c->error_out, true, c->tty && connection->version >= 3 },
        .tty = c->tty,
        .version = connection->version,
        .fds = { -1, -1, -1 },
        .terminal_fd = -1,
        .hold_fd = -1,
    };
    for (size_t i = 0; i < c->command.len; i++)
        strv_push(&r->command, c->command.items[i]);
    for (enum role role = 0; role < ROLE_ERROR; role++)
        loop_fd_init(&r->sources[role], s->loop, "stream", fns[role]);
    loop_timer_init(&r->patience, s->loop, "stream", remote_on_patience);
    loop_timer_init(&r->detach, s->loop, "stream", remote_on_detach);
    session_register(&r->session, s, connection);
    r->link = link_open(s->loop, connection, &events, r);
    if (connection->transport == STREAM_SPDY) {
        loop_timer_start(&r->patience, LIMIT_STREAM_CREATION_S * 1000);
        return;
    }
    for (enum role role = 0; role < ROLE_NR; role++) /* with WebSocket the channels exist from the start */
        if (r->wanted[role])
            r->channels[role] = link_add_channel(r->link, role);
    struct link_channel *lowest = r->channels[ROLE_STDOUT]   ? r->channels[ROLE_STDOUT]
                                  : r->channels[ROLE_STDERR] ? r->channels[ROLE_STDERR]
                                                             : r->channels[ROLE_ERROR];
    link_write(r->link, lowest, "", 0); /* shows the client that the connection stands */
    remote_begin(r);
}
