/* SPDX-License-Identifier: Apache-2.0 */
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
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "run.h"

enum { CLIENTS_MAX = 16, CLIENT_WAIT_S = 10, CHUNK_BYTES = 8192, DRAIN_BYTES = 1 << 20, HANGUP_MS = 100 };
/* Of the stack: what a call of madvise() may need, and what is mapped in any case. */
enum { CALL_BYTES = 512, STACK_BYTES = 64 * KIB };
enum { STREAM_IN, STREAM_OUT, STREAM_ERR, STREAMS };

/* What is polled, in this order; then the clients. */
enum { AT_END, AT_OUT, AT_ERR, AT_IN, AT_CONTROL, AT_ATTACH, AT_START, AT_CLIENTS };

struct supervisor {
    const struct run_supervise *s;
    struct launch *launch;
    struct run_log log;
    int ends[STREAMS]; /* ours, of the container's streams; all the terminal's where it has one; -1: closed */
    bool tty;
    bool tty_quiet; /* nobody has it open: asked again after a while */
    int oom_fd;     /* of the group's counters; -1: none */
    int control_fd, attach_fd;
    struct client {
        int fd;
        bool silent; /* it sends nothing any more */
    } clients[CLIENTS_MAX];
    size_t clients_len;
    char *input; /* CHUNK_BYTES: from a client, as far as the container has not taken it */
    size_t input_at, input_len;
};

/* ---- what the container says ---- */

static void client_drop(struct supervisor *v, size_t i)
{
    (void)close(v->clients[i].fd);
    v->clients[i] = v->clients[--v->clients_len];
}

/* A client that takes nothing for so long is let go; until then the container waits, and nothing is lost. */
static void tell_clients(struct supervisor *v, const char *packet, size_t len)
{
    for (size_t i = v->clients_len; i > 0; i--)
        if (send(v->clients[i - 1].fd, packet, len, MSG_NOSIGNAL) < 0)
            client_drop(v, i - 1);
}

/* The number of bytes; 0: there is nothing now, or never again. */
static size_t hear(struct supervisor *v, int stream)
{
    static const char *const names[STREAMS] = { NULL, "stdout", "stderr" };
    char packet[1 + CHUNK_BYTES]; /* the first byte says which stream it is */
    ssize_t n = v->ends[stream] < 0 ? 0 : read(v->ends[stream], packet + 1, CHUNK_BYTES);

    if (n > 0) {
        packet[0] = (char)(stream + 1);
        run_log_write(&v->log, names[stream], packet + 1, (size_t)n);
        tell_clients(v, packet, (size_t)n + 1);
        return (size_t)n;
    }
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (v->tty) {
        v->tty_quiet = true;
    } else if (v->ends[stream] >= 0) {
        (void)close(v->ends[stream]);
        v->ends[stream] = -1;
    }
    return 0;
}

/* ---- what it is told ---- */

static void close_input(struct supervisor *v)
{
    if (!v->tty && v->ends[STREAM_IN] >= 0 && !v->s->leave_stdin_open && v->input_len == 0) {
        (void)close(v->ends[STREAM_IN]);
        v->ends[STREAM_IN] = -1;
    }
}

static void feed_container(struct supervisor *v)
{
    ssize_t n = write(v->ends[STREAM_IN], v->input + v->input_at, v->input_len);

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    v->input_at += (size_t)(n > 0 ? n : 0);
    v->input_len = n < 0 ? 0 : v->input_len - (size_t)n; /* nobody reads it any more */
    if (v->input_len > 0)
        return;
    for (size_t i = 0; i < v->clients_len; i++)
        if (!v->clients[i].silent)
            return;
    close_input(v);
}

static void hear_client(struct supervisor *v, size_t i, short events)
{
    struct client *c = &v->clients[i];
    ssize_t n = c->silent ? 0 : recv(c->fd, v->input, CHUNK_BYTES, MSG_DONTWAIT);

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n > 0 && v->ends[STREAM_IN] >= 0) {
        v->input_at = 0;
        v->input_len = (size_t)n;
        feed_container(v);
    } else if (n <= 0) {
        if (!c->silent)
            close_input(v);
        c->silent = true;
        if (events & (POLLHUP | POLLERR))
            client_drop(v, i);
    }
}

static void accept_client(struct supervisor *v)
{
    const struct timeval patience = { .tv_sec = CLIENT_WAIT_S };
    int fd = accept4(v->attach_fd, NULL, NULL, SOCK_CLOEXEC);

    if (fd < 0)
        return;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
    v->clients[v->clients_len++] = (struct client){ .fd = fd };
}

/* "1 ROWS COLUMNS": a terminal's size; "2 0 0": the log has been moved away. */
static void obey(struct supervisor *v)
{
    char text[256];
    ssize_t n = read(v->control_fd, text, sizeof(text) - 1);

    text[n > 0 ? n : 0] = '\0';
    AUTO(strv_free) char **lines = strv_split(text, '\n');
    for (char **line = lines; *line; line++) {
        AUTO(strv_free) char **words = strv_split(*line, ' ');
        int64_t order, rows, columns;

        if (strv_len(words) != 3 || str_to_i64(words[0], 1, 2, &order) < 0 ||
            str_to_i64(words[1], 0, UINT16_MAX, &rows) < 0 || str_to_i64(words[2], 0, UINT16_MAX, &columns) < 0)
            continue;
        const struct winsize size = { .ws_row = (unsigned short)rows, .ws_col = (unsigned short)columns };
        if (order == 2)
            (void)run_log_open(&v->log, NULL); /* else it goes on in the old one */
        else if (v->tty)
            (void)ioctl(v->ends[STREAM_OUT], TIOCSWINSZ, &size);
    }
}

/* The first process has been executed, or has said why it could not be: that ends it. */
static void note_start(struct supervisor *v)
{
    char text[ERR_MSG_MAX];
    ssize_t n = read(v->launch->maker_fd, text, sizeof(text));

    if (n > 0)
        (void)file_write_atomic(AT_FDCWD, "refused", text, (size_t)n, 0600, 0, NULL);
    (void)close(v->launch->maker_fd);
    v->launch->maker_fd = -1;
}

/* ---- the loop ---- */

static int wait_for_something(struct supervisor *v, struct pollfd *p)
{
    const bool waits = v->input_len > 0;

    p[AT_END] = (struct pollfd){ .fd = v->launch->pidfd, .events = POLLIN };
    p[AT_OUT] = (struct pollfd){ .fd = v->tty_quiet ? -1 : v->ends[STREAM_OUT], .events = POLLIN };
    p[AT_ERR] = (struct pollfd){ .fd = v->ends[STREAM_ERR], .events = POLLIN };
    p[AT_IN] = (struct pollfd){ .fd = waits ? v->ends[STREAM_IN] : -1, .events = POLLOUT };
    p[AT_CONTROL] = (struct pollfd){ .fd = v->control_fd, .events = POLLIN };
    p[AT_ATTACH] = (struct pollfd){ .fd = v->clients_len < CLIENTS_MAX ? v->attach_fd : -1, .events = POLLIN };
    p[AT_START] = (struct pollfd){ .fd = v->launch->maker_fd, .events = POLLIN };
    for (size_t i = 0; i < v->clients_len; i++)
        p[AT_CLIENTS + i] =
            (struct pollfd){ .fd = v->clients[i].fd, .events = v->clients[i].silent || waits ? 0 : POLLIN };
    return poll(p, AT_CLIENTS + v->clients_len, v->tty_quiet ? HANGUP_MS : -1);
}

static void supervise_until_end(struct supervisor *v)
{
    struct pollfd p[AT_CLIENTS + CLIENTS_MAX];

    do {
        size_t clients = v->clients_len;
        int n = wait_for_something(v, p);

        v->tty_quiet = false;
        if (n <= 0) {
            p[AT_END].revents = 0;
            continue;
        }
        for (size_t i = clients; i > 0; i--)
            if (p[AT_CLIENTS + i - 1].revents)
                hear_client(v, i - 1, p[AT_CLIENTS + i - 1].revents);
        if (p[AT_IN].revents)
            feed_container(v);
        if (p[AT_START].revents)
            note_start(v);
        if (p[AT_OUT].revents)
            (void)hear(v, STREAM_OUT);
        if (p[AT_ERR].revents)
            (void)hear(v, STREAM_ERR);
        if (p[AT_CONTROL].revents)
            obey(v);
        if (p[AT_ATTACH].revents)
            accept_client(v);
    } while (!p[AT_END].revents);
}

/* ---- the end ---- */

/* In the pod's or the node's pid namespace others may go on writing. */
static void hear_the_rest(struct supervisor *v)
{
    for (int stream = STREAM_OUT; stream <= STREAM_ERR; stream++)
        for (size_t n, total = 0; total < DRAIN_BYTES && (n = hear(v, stream)) > 0;)
            total += n;
}

static bool has_lacked_memory(const struct supervisor *v)
{
    char text[1024];
    ssize_t n = v->oom_fd >= 0 ? pread(v->oom_fd, text, sizeof(text) - 1, 0) : 0;
    const char *at;

    text[n > 0 ? n : 0] = '\0';
    at = strstr(text, "oom_kill ");
    return at && at[strlen("oom_kill ")] != '0';
}

static volatile sig_atomic_t passed_on_to; /* a pid that is ours to collect, and so nobody else's; 0: none any more */

static void report_exit(const struct supervisor *v)
{
    AUTO(free) char *path = xasprintf("%s/%s", v->s->exit_dir, v->s->options.id);
    siginfo_t end = { .si_pid = 0 };
    char code[16];
    int len;

    passed_on_to = 0;
    while (waitid(P_PIDFD, (id_t)v->launch->pidfd, &end, WEXITED) < 0 && errno == EINTR)
        ;
    len = snprintf(code, sizeof(code), "%d", end.si_code == CLD_EXITED ? end.si_status : 128 + end.si_status);
    if (has_lacked_memory(v))
        (void)file_write_atomic(AT_FDCWD, "oom", "", 0, 0600, 0, NULL);
    (void)file_write_atomic(AT_FDCWD, path, code, (size_t)len, 0600, 0, NULL);
}

/* ---- the beginning ---- */

static void pass_signal_on(int signum)
{
    if (passed_on_to > 0)
        (void)kill(passed_on_to, signum);
}

/* The machine ends, or somebody wants to end all this: the container shall, and then so do we. */
static void mind_signals(pid_t pid)
{
    static const int passed_on[] = { SIGTERM, SIGINT, SIGQUIT, SIGHUP };

    passed_on_to = pid;
    for (size_t i = 0; i < ARRAY_LEN(passed_on); i++)
        (void)signal(passed_on[i], pass_signal_on);
    (void)signal(SIGPIPE, SIG_IGN);
}

static void open_counters(struct supervisor *v)
{
    static const char *const files[] = { "memory.oom_control", "memory.events" };

    v->oom_fd = -1;
    for (char **join = v->launch->group.files; *join; join++)
        for (size_t i = 0; i < ARRAY_LEN(files) && v->oom_fd < 0; i++) {
            AUTO(free) char *path = xasprintf("%.*s/%s", (int)(strrchr(*join, '/') - *join), *join, files[i]);
            v->oom_fd = open(path, O_RDONLY | O_CLOEXEC);
        }
}

/* In the bundle, which is the working directory. */
static int open_doors(struct supervisor *v, struct err *err)
{
    const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = "attach" };

    if (mkfifo("ctl", 0600) < 0 && errno != EEXIST)
        return err_errno(err, errno, "make ctl");
    v->control_fd = open("ctl", O_RDWR | O_NONBLOCK | O_CLOEXEC); /* both ways: else it ends when a writer goes */
    v->attach_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (v->control_fd < 0 || v->attach_fd < 0 ||
        bind(v->attach_fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
        listen(v->attach_fd, CLIENTS_MAX) < 0)
        return err_errno(err, errno, "ctl and attach");
    return 0;
}

static int open_pipes(struct supervisor *v, struct run_plan *plan, struct err *err)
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

static int make(struct supervisor *v, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_CONTAINER_SPEC_BYTES);
    struct run_bundle bundle;
    struct run_plan plan = { .bundle = &bundle };
    struct launch *l = v->launch;

    v->tty = v->s->terminal;
    if (!v->s->runtime) {
        if (run_bundle_read(".", arena, &bundle, err) < 0)
            return err->code;
        v->tty = bundle.config.process.terminal;
        *l = run_launch(&plan, &v->s->options);
    }
    if (open_pipes(v, &plan, err) < 0 || run_log_open(&v->log, err) < 0 || open_doors(v, err) < 0 ||
        (v->s->runtime ? run_call_runtime(v->s, plan.streams, l, err) : launch_make(l, err)) < 0)
        return err->code;
    for (int i = 0; i < STREAMS; i++)
        if (plan.streams[i] >= 0)
            (void)close(plan.streams[i]);
    if (v->tty) {
        (void)fcntl(l->terminal_fd, F_SETFL, O_NONBLOCK);
        v->ends[STREAM_IN] = v->ends[STREAM_OUT] = l->terminal_fd;
    }
    return 0;
}

static void answer_caller(const struct run_supervise *s, int64_t pid, const char *message)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&text);

    json_write_object(&w);
    json_write_key_int(&w, "data", pid);
    if (message)
        json_write_key_string(&w, "message", message);
    json_write_end(&w);
    buf_putc(&text, '\n');
    if (s->sync_fd < 0)
        return;
    (void)file_write_all(s->sync_fd, text.data, text.len, NULL); /* without a reader nobody waits */
    (void)close(s->sync_fd);
}

/* There is one of us for each container, and what making it has needed is not needed again. Its frame must be the
 * lowest one in use, so it is never a part of its caller. */
static void shrink(struct launch *l) __attribute__((noinline));
static void shrink(struct launch *l)
{
    const uintptr_t page = (uintptr_t)getpagesize();
    const uintptr_t unused = ((uintptr_t)__builtin_frame_address(0) - CALL_BYTES) / page * page;

    strv_free(TAKE_PTR(l->group.files));
    free(TAKE_PTR(l->group.fds));
    (void)malloc_trim(0);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the stack below this call */
    (void)madvise((void *)(unused - STACK_BYTES), STACK_BYTES, MADV_DONTNEED);
}

int run_supervise(struct run_supervise *s)
{
    static char input[CHUNK_BYTES]; /* takes no memory until somebody attaches */
    struct launch launch = { .pid = 0 };
    struct supervisor v = { .s = s, .launch = &launch, .log = { .path = s->log_path, .fd = -1 }, .input = input };
    struct err err = ERR_INIT;

    if (make(&v, &err) < 0) {
        answer_caller(s, -1, err.msg);
        return 1;
    }
    mind_signals(launch.pid);
    /* A machine short of memory shall not lose the exit codes of containers. */
    (void)file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", "-999", NULL);
    answer_caller(s, launch.pid, NULL);
    open_counters(&v);
    shrink(&launch);
    supervise_until_end(&v);
    hear_the_rest(&v);
    report_exit(&v);
    return 0;
}
