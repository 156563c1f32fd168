/* SPDX-License-Identifier: Apache-2.0 */
/*
 * supervisor_loop.c - the parent of a container's init process. It writes the log, serves attach and records the exit
 * code.
 *
 * Output is read only while every attached client can take it, so a slow client loses nothing and slows the container
 * down. A client that stalls the container for LIMIT_ATTACH_STALL_S is disconnected with an error. No call blocks on a
 * client: input, log rotation and the container's exit are handled during a stall. A full log slows the container down
 * in the same way (log_limit.c).
 *
 * Once the container exists, the process is confined (supervisor_confine.c). The loop and the exit therefore allocate
 * no memory, and a system call that is new to them must be added to the filter.
 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/unix_socket.h"
#include "rt/attach.h"
#include "run.h"

enum { CLIENTS_MAX = LIMIT_ATTACH_CLIENTS, CHUNK_BYTES = RT_PACKET_BYTES, HANGUP_MS = 100, DRAIN_WAIT_MS = 10000 };
/* The stack that a call of madvise() may need, and the stack that is always mapped. */
enum { CALL_BYTES = 512, STACK_BYTES = 64 * KIB };
enum { STREAM_IN, STREAM_OUT, STREAM_ERR, STREAMS };

/* Indexes into the array for poll(). The clients follow, and then the entries of exec_pipes.c. */
enum { AT_EXIT, AT_OUT, AT_ERR, AT_IN, AT_CONTROL, AT_ATTACH, AT_START, AT_CLIENTS };

struct client {
    int fd;
    bool sends_input;  /* It may send more input. */
    bool takes_output; /* It has not stopped reading for good. */
    bool full;         /* Its socket takes no output now. */
};

struct supervisor {
    const struct run_supervisor *s;
    struct init_process *init;
    struct run_paths paths;
    struct run_finisher finisher;
    struct run_log log;
    int ends[STREAMS]; /* our ends of the container's pipes, or the terminal for stdin and stdout; -1: closed */
    bool tty;
    bool tty_hung_up;      /* No process has the terminal open. It is polled again after HANGUP_MS. */
    int oom_fd;            /* the cgroup file that counts OOM kills; -1: none */
    int earlier_oom_kills; /* A gVisor container shares that counter with its pod. */
    int exit_fd;           /* the reserved exit file */
    bool log_error_reported;
    bool log_is_full;          /* The last output has not been read, because the log waits for its rotation. */
    int64_t drain_end_boot_ms; /* From then on, the container's last output waits no more. 0: it has not exited. */
    int control_fd, attach_fd;
    struct client clients[CLIENTS_MAX];
    size_t clients_len;
    int64_t stall_deadline_ms; /* boot time at which full clients are disconnected; 0: output is not stalled */
    char *input;               /* CHUNK_BYTES: input that the container has not read yet */
    size_t input_at, input_len;
    struct run_exec_pipes exec_pipes;
};

/* ---- clients ---- */

static void remove_client(struct supervisor *v, size_t i)
{
    (void)close(v->clients[i].fd);
    v->clients[i] = v->clients[--v->clients_len];
}

/* poll() reports a Unix socket as full at a quarter of its buffer, so this packet has room even then. */
static void send_error(int fd, const char *message)
{
    char packet[128];
    int len = snprintf(packet, sizeof(packet), "%c%s", RT_PACKET_ERROR, message);

    (void)send(fd, packet, (size_t)len, MSG_NOSIGNAL);
}

static void disconnect_client(struct supervisor *v, size_t i, const char *reason)
{
    send_error(v->clients[i].fd, reason);
    remove_client(v, i);
}

/* A client that has closed its socket stays while its last input is queued, unless another client needs the slot. */
static void accept_client(struct supervisor *v)
{
    struct sockaddr_un peer;
    socklen_t peer_len = sizeof(peer);
    int fd = accept4(v->attach_fd, (struct sockaddr *)&peer, &peer_len, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd < 0)
        return;
    for (size_t i = 0; v->clients_len == CLIENTS_MAX && i < CLIENTS_MAX; i++)
        if (!v->clients[i].takes_output)
            remove_client(v, i);
    if (v->clients_len == CLIENTS_MAX) {
        send_error(fd, "too many clients are attached to the container");
        (void)close(fd);
        return;
    }
    v->clients[v->clients_len++] =
        (struct client){ .fd = fd, .sends_input = peer_len <= sizeof(peer.sun_family), .takes_output = true };
}

/* ---- the container's output ---- */

/* Notifies the agent of the first output that was lost. A notification that fails is retried with the next output. */
static void write_log_error_file(struct supervisor *v)
{
    if (v->log_error_reported)
        return;
    if (!v->log.error && !v->log.has_dropped)
        return;
    const char *text = v->log.error ? strerror(v->log.error)
                                    : "the logs reached their size limit while the agent was not rotating them";

    v->log_error_reported = run_report_write(&v->paths.log_error, text, strlen(text)) == 0;
}

static void send_to_clients(struct supervisor *v, const char *packet, size_t len)
{
    for (size_t i = v->clients_len; i-- > 0;) {
        struct client *c = &v->clients[i];

        if (!c->takes_output)
            continue;
        if (send(c->fd, packet, len, MSG_NOSIGNAL) >= 0)
            continue;
        if (errno == EPIPE || errno == ECONNRESET)
            c->takes_output = false;
        else
            disconnect_client(v, i, "the container's output could not be queued for this client");
    }
}

/* Returns the number of bytes, or 0 if there is nothing to read now or the stream has ended. */
static size_t read_stream(struct supervisor *v, int stream)
{
    const enum run_log_stream log_stream = stream == STREAM_OUT ? RUN_LOG_STDOUT : RUN_LOG_STDERR;
    UNINITIALIZED char packet[1 + CHUNK_BYTES];
    const bool may_wait = !v->drain_end_boot_ms || clock_boot_ms() < v->drain_end_boot_ms;

    if (v->ends[stream] < 0)
        return 0;
    const size_t capacity = run_log_capacity(&v->log, &v->paths, may_wait);
    v->log_is_full = capacity == 0;
    if (v->log_is_full)
        return 0;

    const ssize_t n = read(v->ends[stream], packet + 1, capacity < CHUNK_BYTES ? capacity : CHUNK_BYTES);
    if (n > 0) {
        packet[0] = stream == STREAM_OUT ? RT_PACKET_STDOUT : RT_PACKET_STDERR;
        run_log_write(&v->log, log_stream, packet + 1, (size_t)n);
        write_log_error_file(v);
        send_to_clients(v, packet, (size_t)n + 1);
        return (size_t)n;
    }
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (v->tty) {
        v->tty_hung_up = true;
    } else {
        run_log_flush(&v->log, log_stream);
        (void)close(TAKE_FD(v->ends[stream]));
    }
    return 0;
}

/* Marks the clients that cannot take another packet, and returns whether there is one. */
static bool find_full_clients(struct supervisor *v)
{
    bool found = false;

    for (struct client *c = v->clients; c < v->clients + v->clients_len; c++) {
        c->full = false;
        if (c->takes_output)
            c->full = poll(&(struct pollfd){ .fd = c->fd, .events = POLLOUT }, 1, 0) == 0;
        found = found || c->full;
    }
    return found;
}

static void handle_output(struct supervisor *v, const struct pollfd *p)
{
    if (!p[AT_OUT].revents && !p[AT_ERR].revents && !v->stall_deadline_ms)
        return;
    if (!find_full_clients(v)) {
        v->stall_deadline_ms = 0;
        if (p[AT_OUT].revents)
            (void)read_stream(v, STREAM_OUT);
        if (p[AT_ERR].revents)
            (void)read_stream(v, STREAM_ERR);
    } else if (!v->stall_deadline_ms) {
        v->stall_deadline_ms = clock_boot_ms() + (int64_t)LIMIT_ATTACH_STALL_S * 1000;
    } else if (clock_boot_ms() >= v->stall_deadline_ms) {
        for (size_t i = v->clients_len; i-- > 0;)
            if (v->clients[i].full)
                disconnect_client(v, i,
                                  "this client stopped reading and was disconnected, because it blocked the container");
        v->stall_deadline_ms = 0;
    }
}

/* ---- the container's input ---- */

static void write_stdin(struct supervisor *v)
{
    ssize_t n = write(v->ends[STREAM_IN], v->input + v->input_at, v->input_len);

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    v->input_at += (size_t)(n > 0 ? n : 0);
    v->input_len = n < 0 ? 0 : v->input_len - (size_t)n; /* After an error the input has no reader. */
}

/* The input buffer must be empty. */
static void read_client(struct supervisor *v, struct client *c)
{
    ssize_t n = recv(c->fd, v->input, CHUNK_BYTES, 0);

    /* ECONNRESET: the client has left output unread. The kernel reports that before the queued input. */
    const bool is_temporary = errno == EAGAIN || errno == EINTR || errno == ECONNRESET;
    if (n < 0 && is_temporary)
        return;
    if (n > 0 && v->ends[STREAM_IN] >= 0) {
        v->input_at = 0;
        v->input_len = (size_t)n;
        write_stdin(v);
    } else if (n <= 0) {
        c->sends_input = false;
        if (!v->tty && v->ends[STREAM_IN] >= 0 && !v->s->leave_stdin_open)
            (void)close(TAKE_FD(v->ends[STREAM_IN]));
    }
}

static void handle_client(struct supervisor *v, size_t i, short events)
{
    struct client *c = &v->clients[i];

    if (events & POLLHUP)
        c->takes_output = false;
    if ((events & (POLLIN | POLLHUP | POLLERR)) && c->sends_input && v->input_len == 0)
        read_client(v, c);
    if (!c->takes_output && !c->sends_input)
        remove_client(v, i);
}

/* ---- control messages ---- */

/* "1 ROWS COLUMNS" resizes the terminal, and "2 0 0" reopens the log. rt/log_limit.h has a third message. */
static void handle_ctl_line(struct supervisor *v, char *line)
{
    enum { TYPE, ROWS, COLUMNS, FIELDS };
    enum { RESIZE = 1, REOPEN_LOG = 2 };
    int64_t fields[FIELDS];

    for (size_t i = 0; i < FIELDS; i++) {
        const char *field = strsep(&line, " ");

        if (!field || str_to_i64(field, 0, INT64_MAX, &fields[i]) < 0)
            return;
    }
    if (line)
        return;
    if (fields[TYPE] == RT_LOG_LIMIT_MESSAGE)
        run_log_set_limit(&v->log, &(struct rt_log_limit){ .max_bytes = fields[1], .max_files = fields[2] });
    if (fields[ROWS] > UINT16_MAX || fields[COLUMNS] > UINT16_MAX)
        return;

    const struct winsize size = { .ws_row = (unsigned short)fields[ROWS], .ws_col = (unsigned short)fields[COLUMNS] };
    if (fields[TYPE] == REOPEN_LOG)
        (void)run_log_reopen(&v->log, NULL);
    else if (fields[TYPE] == RESIZE && v->tty)
        (void)ioctl(v->ends[STREAM_OUT], TIOCSWINSZ, &size);
}

static void handle_ctl(struct supervisor *v)
{
    char text[256];
    ssize_t n = read(v->control_fd, text, sizeof(text) - 1);

    text[n > 0 ? n : 0] = '\0';
    for (char *rest = text; rest;)
        handle_ctl_line(v, strsep(&rest, "\n"));
}

/* Without the file, the container is reported as an ordinary failure, and its log has the reason. */
static void report_refusal(struct supervisor *v, const char *text, size_t len)
{
    if (run_report_write(&v->paths.refused, text, len) < 0)
        run_log_write(&v->log, RUN_LOG_STDERR, text, len);
}

/* The init process has executed its program, or has reported why it could not. */
static void handle_start_result(struct supervisor *v)
{
    char text[ERR_MSG_MAX];
    ssize_t n = read(v->init->sync_fd, text, sizeof(text));

    if (n > 0)
        report_refusal(v, text, (size_t)n);
    (void)close(v->init->sync_fd);
    v->init->sync_fd = -1;
}

/* ---- the loop ---- */

static int poll_timeout_ms(const struct supervisor *v)
{
    if (v->stall_deadline_ms) {
        int64_t left_ms = v->stall_deadline_ms - clock_boot_ms();

        return left_ms > 0 ? (int)left_ms : 0;
    }
    if (v->log_is_full)
        return run_log_wait_ms(&v->log);
    return v->tty_hung_up ? HANGUP_MS : -1;
}

static int poll_events(struct supervisor *v, struct pollfd *p)
{
    const bool input_pending = v->input_len > 0, stalled = v->stall_deadline_ms != 0;
    const bool paused = stalled || v->log_is_full;

    p[AT_EXIT] = (struct pollfd){ .fd = v->init->pidfd, .events = POLLIN };
    p[AT_OUT] = (struct pollfd){ .fd = paused || v->tty_hung_up ? -1 : v->ends[STREAM_OUT], .events = POLLIN };
    p[AT_ERR] = (struct pollfd){ .fd = paused ? -1 : v->ends[STREAM_ERR], .events = POLLIN };
    p[AT_IN] = (struct pollfd){ .fd = input_pending && !v->tty_hung_up ? v->ends[STREAM_IN] : -1, .events = POLLOUT };
    p[AT_CONTROL] = (struct pollfd){ .fd = v->control_fd, .events = POLLIN };
    p[AT_ATTACH] = (struct pollfd){ .fd = v->attach_fd, .events = POLLIN };
    p[AT_START] = (struct pollfd){ .fd = v->init->sync_fd, .events = POLLIN };
    for (size_t i = 0; i < v->clients_len; i++) {
        const struct client *c = &v->clients[i];
        int events = 0;
        if (c->sends_input && !input_pending)
            events |= POLLIN;
        if (stalled && c->full)
            events |= POLLOUT;
        /* A closed socket would report POLLHUP without pause while its input has to wait. */
        const bool skip = !c->takes_output && c->sends_input && input_pending;

        p[AT_CLIENTS + i] = (struct pollfd){ .fd = skip ? -1 : c->fd, .events = (short)events };
    }
    int timeout_ms = poll_timeout_ms(v);
    size_t len = AT_CLIENTS + v->clients_len;

    len += run_exec_pipes_watch(&v->exec_pipes, &p[len], &timeout_ms);
    return poll(p, len, timeout_ms);
}

static void supervisor_until_exit(struct supervisor *v)
{
    struct pollfd p[AT_CLIENTS + CLIENTS_MAX + RUN_EXEC_PIPES_WATCHES_MAX];

    do {
        int n = poll_events(v, p);

        v->tty_hung_up = false;
        v->log_is_full = false;
        if (n < 0) {
            p[AT_EXIT].revents = 0;
            continue;
        }
        run_exec_pipes_handle(&v->exec_pipes, &p[AT_CLIENTS + v->clients_len]);
        for (size_t i = v->clients_len; i-- > 0;)
            handle_client(v, i, p[AT_CLIENTS + i].revents);
        if (p[AT_IN].revents)
            write_stdin(v);
        if (p[AT_START].revents)
            handle_start_result(v);
        if (p[AT_ATTACH].revents)
            accept_client(v);
        handle_output(v, p);
        if (p[AT_CONTROL].revents)
            handle_ctl(v);
    } while (!p[AT_EXIT].revents);
}

/* ---- the exit ---- */

static void drain_stream(struct supervisor *v, int stream)
{
    for (size_t total = 0; total < LIMIT_PROC_DRAIN_BYTES;) {
        struct pollfd control = { .fd = v->control_fd, .events = POLLIN };

        v->log_is_full = false;
        const size_t n = read_stream(v, stream);
        if (n == 0 && !v->log_is_full)
            return;
        total += n;
        if (poll(&control, 1, v->log_is_full ? run_log_wait_ms(&v->log) : 0) > 0)
            handle_ctl(v);
    }
}

/* The exit code must not wait for a slow client, so the rest of the output is queued in its socket, where it outlives
 * this process. The rest is bounded, because processes in a shared PID namespace may go on writing. */
static void drain_output(struct supervisor *v)
{
    const int *bytes = &run_client_buffer_bytes;

    for (const struct client *c = v->clients; c < v->clients + v->clients_len; c++)
        if (setsockopt(c->fd, SOL_SOCKET, SO_SNDBUFFORCE, bytes, sizeof(*bytes)) < 0)
            (void)setsockopt(c->fd, SOL_SOCKET, SO_SNDBUF, bytes, sizeof(*bytes));
    v->drain_end_boot_ms = clock_boot_ms() + DRAIN_WAIT_MS;
    drain_stream(v, STREAM_OUT);
    drain_stream(v, STREAM_ERR);
    run_log_flush(&v->log, RUN_LOG_STDOUT);
    run_log_flush(&v->log, RUN_LOG_STDERR);
    write_log_error_file(v);
}

/* Returns 0 also if the cgroups have no counter. */
static int open_oom_counter(struct supervisor *v)
{
    static const char *const files[] = { "memory.oom_control", "memory.events" };

    for (char **join = v->init->cgroup.files; join && *join; join++)
        for (size_t i = 0; i < ARRAY_LEN(files) && v->oom_fd < 0; i++) {
            AUTO(free) char *path = xasprintf("%.*s/%s", (int)(strrchr(*join, '/') - *join), *join, files[i]);
            v->oom_fd = open(path, O_RDONLY | O_CLOEXEC);
            if (v->oom_fd < 0 && errno_is_transient(-errno))
                return -errno;
        }
    return 0;
}

/* Returns the counter, 0 if it does not exist, or an error. */
static int read_oom_counter(struct supervisor *v)
{
    char text[1024];

    if (v->oom_fd < 0)
        return 0;
    const ssize_t n = pread(v->oom_fd, text, sizeof(text) - 1, 0);
    if (n < 0)
        return -errno;
    text[n] = '\0';
    char *at = strstr(text, "oom_kill ");
    int64_t count;
    if (!at)
        return 0;
    at[strcspn(at, "\n")] = '\0';
    return str_to_i64(at + strlen("oom_kill "), 0, INT32_MAX, &count) == 0 ? (int)count : 0;
}

/* The retries are bounded, because the container's output or its exit code waits for them. */
static int retry_oom_counter(struct supervisor *v, int (*step)(struct supervisor *v))
{
    enum { TRIES = 50, RETRY_MS = 200 };
    int r = step(v);

    for (int i = 1; i < TRIES && errno_is_transient(r); i++) {
        (void)poll(NULL, 0, RETRY_MS);
        r = step(v);
    }
    return r;
}

static struct run_result reap_container(struct supervisor *v)
{
    siginfo_t end = { .si_pid = 0 };

    while (waitid(P_PIDFD, (id_t)v->init->pidfd, &end, WEXITED) < 0 && errno == EINTR)
        ;
    const int oom_kills = retry_oom_counter(v, read_oom_counter);
    return (struct run_result){ .exit_code = end.si_code == CLD_EXITED ? end.si_status : 128 + end.si_status,
                                .oom_killed = oom_kills > 0 && oom_kills > v->earlier_oom_kills };
}

static void report_exit(struct supervisor *v)
{
    const struct run_result result = reap_container(v);

    if (!v->init->callbacks) {
        run_exit_file_write(&v->paths, v->exit_fd, &v->paths.exit, &result);
        return;
    }
    /* The hooks of a restarted container must come after poststop. The agent reads the bundle's file if this process
     * dies. If only the finisher has died, the container's removal runs the remaining hooks. */
    run_exit_file_write(&v->paths, v->exit_fd, &v->paths.bundle_exit, &result);
    (void)run_finisher_run(&v->finisher, &v->log);
    run_exit_file_move(&v->paths, &result);
}

/* ---- startup ---- */

static volatile sig_atomic_t container_pidfd = -1;

/* NOLINTBEGIN(bugprone-signal-handler): errno and a plain system call are async-signal-safe */
static void signal_container(int signum)
{
    const int saved_errno = errno;

    (void)syscall(SYS_pidfd_send_signal, container_pidfd, signum, NULL, 0);
    errno = saved_errno;
}
/* NOLINTEND(bugprone-signal-handler) */

/* A signal that would terminate the supervisor goes to the container, whose exit then ends the supervisor. */
static void forward_signals(int pidfd)
{
    static const int forwarded[] = { SIGTERM, SIGINT, SIGQUIT, SIGHUP };

    container_pidfd = pidfd;
    for (size_t i = 0; i < ARRAY_LEN(forwarded); i++)
        (void)signal(forwarded[i], signal_container);
    (void)signal(SIGPIPE, SIG_IGN);
}

/* Creates the FIFO ctl and the sockets in the bundle, which is the working directory. */
static int open_sockets(struct supervisor *v, struct err *err)
{
    if (mkfifo("ctl", 0600) < 0 && errno != EEXIST)
        return err_errno(err, errno, "create the FIFO ctl");
    v->control_fd = open("ctl", O_RDWR | O_NONBLOCK | O_CLOEXEC); /* O_RDWR avoids an EOF after each writer. */
    if (v->control_fd < 0)
        return err_errno(err, errno, "open the FIFO ctl");
    v->attach_fd = unix_listen_at(AT_FDCWD, "attach", SOCK_SEQPACKET | SOCK_NONBLOCK, 0777, err);
    if (v->attach_fd < 0)
        return v->attach_fd;
    return run_exec_pipes_open(&v->exec_pipes, err);
}

static int open_pipes(struct supervisor *v, struct run_init_args *plan, struct err *err)
{
    for (int i = 0; i < STREAMS; i++) {
        int ends[2];

        plan->streams[i] = v->ends[i] = -1;
        if (v->tty || (i == STREAM_IN && !v->s->stdin_open))
            continue;
        if (pipe2(ends, O_CLOEXEC) < 0)
            return err_errno(err, errno, "pipe");
        v->ends[i] = ends[i == STREAM_IN];
        plan->streams[i] = ends[i != STREAM_IN];
        (void)fcntl(v->ends[i], F_SETFL, O_NONBLOCK);
    }
    return 0;
}

static int create_container_process(struct supervisor *v, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_CONTAINER_SPEC_BYTES);
    struct run_bundle bundle;
    struct run_init_args plan = { .bundle = &bundle, .log = &v->log };
    struct init_process *init = v->init;

    v->tty = v->s->terminal;
    if (!v->s->runtime) {
        if (run_bundle_read(".", arena, &bundle, err) < 0)
            return err->code;
        v->tty = bundle.config.process.terminal;
        *init = run_init_process(&plan, &v->s->options);
    }
    if (open_pipes(v, &plan, err) < 0)
        return err->code;
    if (run_paths_create(v->s, &v->paths, err) < 0)
        return err->code;
    v->log.path = v->paths.log;
    run_log_set_limit(&v->log, &v->s->log_limit);
    if (run_log_open(&v->log, err) < 0)
        return err->code;
    if (open_sockets(v, err) < 0)
        return err->code;
    if (run_exit_file_reserve(&v->paths, &v->exit_fd, err) < 0)
        return err->code;
    if ((v->s->runtime ? run_call_runtime(v->s, plan.streams, init, err) : init_spawn(init, err)) < 0)
        return err->code;
    for (int i = 0; i < STREAMS; i++)
        if (plan.streams[i] >= 0)
            (void)close(plan.streams[i]);
    if (v->tty) {
        (void)fcntl(init->terminal_fd, F_SETFL, O_NONBLOCK);
        v->ends[STREAM_IN] = v->ends[STREAM_OUT] = init->terminal_fd;
    }

    /* The OOM killer must not cost the exit codes of containers. */
    (void)file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", "-999", NULL);
    if (!init->callbacks && !v->s->gvisor_pid)
        return 0;
    if (run_finisher_spawn(v->s, init->pidfd, &v->finisher, err) == 0)
        return 0;
    if (init->callbacks)
        init_destroy(init);
    else
        (void)kill(init->pid, SIGKILL);
    return err->code;
}

/* err is NULL on success. "retry" marks an error that is caused by the machine and not by the container. */
static void report_to_caller(const struct run_supervisor *s, int64_t pid, const struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&text);

    json_write_object(&w);
    json_write_key_int(&w, "data", pid);
    if (s->in_cgroup)
        json_write_key_bool(&w, "inCgroup", true);
    if (err)
        json_write_key_string(&w, "message", err->msg);
    if (err && errno_is_shortage(err->code))
        json_write_key_bool(&w, "retry", true);
    json_write_end(&w);
    buf_putc(&text, '\n');
    if (s->sync_fd < 0)
        return;
    (void)file_write_all(s->sync_fd, text.data, text.len, NULL); /* The caller may have gone. */
    (void)close(s->sync_fd);
}

/* Every container has a supervisor, so the heap and the stack that its creation has used are returned to the kernel. */
static void release_startup_heap(struct init_process *init)
{
    strv_free(TAKE_PTR(init->cgroup.files));
    free(TAKE_PTR(init->cgroup.fds));
    (void)malloc_trim(0);
}

/* This function's frame must be the lowest one in use, so it is never inlined. */
static void release_startup_stack(void) __attribute__((noinline));
static void release_startup_stack(void)
{
    const uintptr_t page = (uintptr_t)getpagesize();
    const uintptr_t unused = ((uintptr_t)__builtin_frame_address(0) - CALL_BYTES) / page * page;

    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the stack below this call */
    (void)madvise((void *)(unused - STACK_BYTES), STACK_BYTES, MADV_DONTNEED);
}

/* The descriptors of the container's cgroups and namespaces are among those that this closes. */
static int confine_supervisor(const struct supervisor *v, struct err *err)
{
    const int fds[] = {
        v->ends[STREAM_IN], v->ends[STREAM_OUT], v->ends[STREAM_ERR], v->log.fd,
        v->exit_fd,         v->oom_fd,           v->control_fd,       v->attach_fd,
        v->init->pidfd,     v->init->sync_fd,    v->finisher.fd,      v->exec_pipes.socket_fd,
    };

    return run_confine_supervisor(&v->paths, v->init->pidfd, fds, ARRAY_LEN(fds), err);
}

/* The container ends with a start error, and its output is never read. */
static void abandon_container(struct supervisor *v, const struct err *err)
{
    report_refusal(v, err->msg, strlen(err->msg));
    signal_container(SIGKILL);
    v->ends[STREAM_OUT] = -1;
    v->ends[STREAM_ERR] = -1;
}

int run_supervisor(struct run_supervisor *s)
{
    static char input[CHUNK_BYTES]; /* It takes no memory until a client sends input. */
    struct init_process init = { .pid = 0 };
    struct supervisor v = {
        .s = s, .init = &init, .finisher = { .fd = -1 }, .log = { .fd = -1 }, .oom_fd = -1, .input = input
    };
    struct err err = ERR_INIT;

    if (create_container_process(&v, &err) < 0) {
        report_to_caller(s, -1, &err);
        return 1;
    }
    forward_signals(init.pidfd);
    /* The caller starts the container meanwhile, so the steps up to the loop do not delay that. */
    report_to_caller(s, init.pid, NULL);
    (void)retry_oom_counter(&v, open_oom_counter);
    if (s->gvisor_pid)
        v.earlier_oom_kills = read_oom_counter(&v);
    release_startup_heap(&init);
    if (confine_supervisor(&v, &err) < 0)
        abandon_container(&v, &err);
    release_startup_stack();

    supervisor_until_exit(&v);
    /* A gVisor container must not outlive the report of its exit. Without a report, the agent kills it. */
    if (s->gvisor_pid && !run_finisher_run(&v.finisher, &v.log))
        return 1;
    drain_output(&v);
    report_exit(&v);
    return 0;
}
