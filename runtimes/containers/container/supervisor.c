/* SPDX-License-Identifier: Apache-2.0 */
/*
 * supervisor.c - spawns a container's supervisor, and calls the commands of the OCI runtime.
 *
 * The option --full-attach puts the attach socket into the bundle. --no-sync-log skips an fsync of the log between the
 * container's exit and its exit file, because logs are not worth those 10 ms. conmon creates the file "oom" in its
 * persist directory and in its working directory, so both are the bundle.
 *
 * conmon gets no start pipe, which would block it until it is in its cgroup. On cgroup v1 it joins the cgroup before
 * execve, which costs nothing. On cgroup v2 a move takes 7 to 15 ms (cgroup/cgroup.h), so conmon is moved later,
 * outside the critical path of the start; oarsman-run forks into that cgroup instead. Until conmon has forked, it is
 * killed if the agent dies.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "container_private.h"
#include "init/init.h"
#include "rt/exec_pipes.h"

#define SYNC_CHILD_FD      3
#define SYNC_MAX_BYTES     (64 * KIB)
#define LAUNCH_DEADLINE_MS (RT_OPERATION_BOUND_MS - 10 * 1000) /* Hooks may use nearly all of the time. */

#define SUPERVISOR_LINE_FIELDS(F)                  \
    F(value, int64_t, data, "data", JSON_REQUIRED) \
    F(value, const char *, message, "message", 0)  \
    F(value, bool, in_cgroup, "inCgroup", 0)       \
    F(value, bool, retry, "retry", 0)
JSON_DEFINE(supervisor_line, SUPERVISOR_LINE_FIELDS);

static void push_log_limit(char ***argv, const struct rt_log_limit *limit, enum rt_supervisor supervisor)
{
    if (!limit->max_bytes)
        return;
    if (supervisor == RT_SUPERVISOR_CONMON) {
        strv_pushf(argv, "--log-size-max=%lld", (long long)rt_log_total_bytes(limit));
        return;
    }
    strv_pushf(argv, "--log-max-bytes=%lld", (long long)limit->max_bytes);
    strv_pushf(argv, "--log-max-files=%lld", (long long)limit->max_files);
}

static char **supervisor_command_line(const char *program, const struct container *c, const struct rt_bundle *b)
{
    const struct rt_container_config *config = b->config;
    const struct rt_container_manager *s = c->s;
    char **argv = strv_new();
    const char *const pairs[][2] = {
        { "-c", c->record.id },         { "-n", c->record.id },
        { "-u", c->record.id },         { "-r", c->record.runtime },
        { "-b", c->object.dir },        { "--persist-dir", c->object.dir },
        { "--exit-dir", s->exits_dir }, { "--socket-dir-path", s->run_dir },
        { "--log-level", "warning" },
    };

    strv_push(&argv, program);
    strv_push(&argv, "--api-version");
    strv_push(&argv, "1");
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        strv_push(&argv, pairs[i][0]);
        strv_push(&argv, pairs[i][1]);
    }
    strv_push(&argv, "-p");
    strv_pushf(&argv, "%s/pidfile", c->object.dir);
    strv_push(&argv, "-P");
    strv_pushf(&argv, "%s/conmon.pid", c->object.dir);
    strv_push(&argv, "-l");
    strv_pushf(&argv, "k8s-file:%s", c->record.log_path);
    push_log_limit(&argv, &s->log_limit, b->method->supervisor);
    strv_push(&argv, "--full-attach");
    strv_push(&argv, "--no-sync-log");
    strv_push(&argv, "--runtime-arg");
    strv_pushf(&argv, "--root=%s", s->state_dir);
    if (b->gvisor_pid)
        strv_pushf(&argv, "--gvisor-pid=%lld", (long long)b->gvisor_pid);
    if (config->stdin_open)
        strv_push(&argv, "-i");
    if (config->stdin_open && !config->stdin_once)
        strv_push(&argv, "--leave-stdin-open");
    if (config->tty)
        strv_push(&argv, "-t");
    return argv;
}

static int supervisor_start_process(struct supervisor_launch *l, const struct container *c, const struct rt_bundle *b,
                                    const char *program, int sync_write_fd, struct err *err)
{
    const struct rt_container_manager *s = c->s;
    AUTO(strv_free) char **argv = supervisor_command_line(program, c, b);
    AUTO(free)
    char *cgroup = strv_len(s->supervisor_v2_files) == 1
                       ? xasprintf(INIT_SUPERVISOR_CGROUP_VARIABLE "=%s", s->supervisor_v2_files[0])
                       : NULL;
    /* The last three variables are for oarsman-run. malloc's thread cache would never release freed pages. */
    const char *const env[] = { "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                                "_OCI_SYNCPIPE=3",
                                l->has_start_pipe ? "_OCI_STARTPIPE=3" : NULL,
                                "GLIBC_TUNABLES=glibc.malloc.tcache_count=0",
                                cgroup,
                                NULL };
    struct proc_fd fd = { .fd = sync_write_fd, .child_fd = SYNC_CHILD_FD };
    struct proc_spec spec = {
        .path = program,
        .argv = (const char *const *)argv,
        .env = env,
        .cwd = c->object.dir,
        .fds = &fd,
        .fds_len = 1,
        .death_signal = SIGKILL,
        .mount_ns_fd = b->mount_ns_fd,
        .cgroup_procs = (const char *const *)s->supervisor_v1_files,
    };
    struct proc_opts opts = { .capture_error = true };

    effect("conmon");
    int r = fiber_child_start(&l->child, "conmon", &spec, &opts, err);
    if (r != -ENOENT || !s->supervisor_cgroup)
        return r;
    if (rt_cgroup_make(s->cgroups, s->supervisor_cgroup, NULL, NULL) < 0)
        return r;
    err_clear(err); /* The empty cgroup had been removed, and has now been recreated. */
    return fiber_child_start(&l->child, "conmon", &spec, &opts, err);
}

int supervisor_spawn(struct supervisor_launch *l, const struct container *c, const struct rt_bundle *b,
                     const char *program, struct err *err)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
        return err_errno(err, errno, "socketpair");
    AUTO(close) int ours = fds[0], theirs = fds[1];
    (void)fcntl(ours, F_SETFL, O_NONBLOCK);

    l->has_start_pipe = b->method->supervisor == RT_SUPERVISOR_OARSMAN_RUN;
    const int r = supervisor_start_process(l, c, b, program, theirs, err);
    if (r < 0)
        return r;
    l->sync_fd = TAKE_FD(ours);
    l->is_spawned = true;
    return 0;
}

void supervisor_launch_done(struct supervisor_launch *l)
{
    if (TAKE(l->is_spawned, false))
        cleanup_close(&l->sync_fd);
    fiber_child_done(&l->child);
    free(TAKE_PTR(l->result.message));
}

static int supervisor_timed_out(struct err *err)
{
    return err_set(err, -ETIMEDOUT, "the runtime's create took longer than %d s", LAUNCH_DEADLINE_MS / 1000);
}

/* The wait ends without the child, because SIGKILL may not end a process that is stuck on a file system. */
static void supervisor_on_deadline(struct loop_timer *t)
{
    struct fiber_child *child = &container_of(t, struct supervisor_launch, deadline)->child;

    if (child->end.is_set)
        return;
    child->exit.timed_out = true;
    fiber_event_set(&child->end);
}

/* The spawned process exits once it has forked. If it fails instead, no response follows. */
static int supervisor_wait_for_fork(struct supervisor_launch *l, struct err *err)
{
    const struct fiber_child *child = &l->child;

    loop_timer_init(&l->deadline, fiber_loop(), "conmon deadline", supervisor_on_deadline);
    loop_timer_start(&l->deadline, LAUNCH_DEADLINE_MS);
    const int r = fiber_child_wait(&l->child, err);
    loop_timer_stop(&l->deadline);

    if (r < 0)
        return r;
    if (child->exit.timed_out)
        return supervisor_timed_out(err);
    if (child->exit.code == 0)
        return 0;
    return err_set(err, -EIO, "the container's supervisor failed with exit code %d: %s", child->exit.code,
                   child->proc.error_out.len > 0 ? runtime_command_message(child->proc.error_out.data) : "no message");
}

/* Reads up to a newline or the end of the stream. */
static int supervisor_read_line(int fd, int64_t deadline_boot_ms, struct buf *line, struct err *err)
{
    enum { CHUNK_BYTES = 4096 };

    while (line->len == 0 || line->data[line->len - 1] != '\n') {
        const int r = fiber_wait_fd(fd, LOOP_READ, MAX(deadline_boot_ms - clock_boot_ms(), 1));

        if (r == -ETIMEDOUT)
            return supervisor_timed_out(err);
        if (r < 0)
            return err_errno(err, -r, "watch conmon");

        char *space = buf_reserve(line, CHUNK_BYTES);
        const ssize_t n = space ? read(fd, space, CHUNK_BYTES) : 0;
        if (n > 0)
            buf_commit(line, (size_t)n);
        else if (n == 0 || (errno != EAGAIN && errno != EINTR))
            break;
    }
    return 0;
}

static int supervisor_parse_line(const struct buf *text, struct supervisor_result *ret, struct err *err)
{
    AUTO(arena_unref) struct arena *a = arena_new(2 * SYNC_MAX_BYTES);
    struct supervisor_line line = { .data = -1 };

    if (text->len == 0)
        return err_set(err, -EIO, "the container's supervisor exited without a message");
    if (json_decode(&supervisor_line_type, text->data, text->len, NULL, a, &line, err) < 0)
        return err_wrap(err, "parse the response of the container's supervisor");

    AUTO(free) char *message = xstrdup(str_or(line.message, "the runtime gave no reason"));
    if (line.retry) /* A shortage on the machine fails only this attempt. A refusal is the container's result. */
        return err_set(err, -EAGAIN, "%s", message);
    ret->pid = line.data > 0 ? line.data : -1;
    ret->in_cgroup = line.in_cgroup;
    ret->message = xstrdup(runtime_command_message(message));
    return 0;
}

/* Leaves *ret unchanged if the supervisor has written no pid. */
static int supervisor_read_pid(const char *dir, pid_t *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/conmon.pid", dir);
    AUTO(buf_done) struct buf text = BUF_INIT(32);
    const int r = file_read_optional(AT_FDCWD, path, &text, err);
    int64_t pid;

    if (r < 0)
        return r;
    while (text.len > 0 && text.data[text.len - 1] == '\n')
        text.data[--text.len] = '\0';
    if (str_to_i64(buf_str(&text), 1, INT32_MAX, &pid) == 0)
        *ret = (pid_t)pid;
    return 0;
}

int supervisor_proceed(struct supervisor_launch *l, const struct container *c, struct err *err)
{
    FIBER_UNCANCELLABLE;
    const int64_t deadline_boot_ms = clock_boot_ms() + LAUNCH_DEADLINE_MS;
    AUTO(buf_done) struct buf line = BUF_INIT(SYNC_MAX_BYTES);

    if (l->has_start_pipe) {
        effect("supervisor goes on");
        (void)send(l->sync_fd, "s", 1, MSG_NOSIGNAL); /* The next step reports a supervisor that has exited. */
    }

    int r = supervisor_wait_for_fork(l, err);
    if (r < 0)
        return r;
    r = supervisor_read_line(l->sync_fd, deadline_boot_ms, &line, err);
    if (r < 0)
        return r;
    r = supervisor_parse_line(&line, &l->result, err);
    if (r < 0)
        return r;
    return supervisor_read_pid(c->object.dir, &l->result.conmon_pid, err);
}

static int supervisor_send(const char *dir, const char *request, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/ctl", dir);
    AUTO(close) int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    const size_t len = strlen(request);

    if (fd < 0)
        return err_errno(err, errno, "%s", path);
    if (write(fd, request, len) != (ssize_t)len)
        return err_errno(err, errno, "write to %s", path);
    return 0;
}

int supervisor_reopen_log(const char *dir, struct err *err)
{
    return supervisor_send(dir, "2 0 0\n", err);
}

/* After a failure, the supervisor's next request for a rotation repeats this. */
void supervisor_send_log_limit(const struct container *c)
{
    const struct rt_log_limit *limit = &c->s->log_limit;

    if (c->s->objects.observed || c->exited || container_method(c)->supervisor != RT_SUPERVISOR_OARSMAN_RUN)
        return;
    AUTO(free)
    char *request =
        xasprintf("%d %lld %lld\n", RT_LOG_LIMIT_MESSAGE, (long long)limit->max_bytes, (long long)limit->max_files);

    (void)supervisor_send(c->object.dir, request, NULL);
}

void supervisor_share_pipe(const struct container *c, int fd)
{
    int *agent_pipe = c->s->agent_pipe;

    if (fd < 0 || container_method(c)->supervisor != RT_SUPERVISOR_OARSMAN_RUN)
        return;
    if (agent_pipe[0] < 0) {
        if (pipe2(agent_pipe, O_CLOEXEC) < 0)
            return;
    }
    AUTO(free) char *path = xasprintf("%s/" RT_EXEC_PIPES_SOCKET, c->object.dir);
    AUTO(close) int socket_fd = unix_connect_at(AT_FDCWD, path, SOCK_DGRAM | SOCK_NONBLOCK, NULL);
    const int fds[RT_EXEC_PIPE_FDS] = { [RT_EXEC_PIPE_OUTPUT] = fd, [RT_EXEC_PIPE_AGENT] = agent_pipe[0] };

    if (socket_fd >= 0)
        (void)unix_send(socket_fd, "", 0, fds, RT_EXEC_PIPE_FDS, 0);
}

/* ---- commands of the OCI runtime ---- */

#define COMMAND_DEADLINE_MS (60 * 1000)

static int runtime_command_deadline_ms(const char *verb)
{
    return str_eq(verb, "start") ? LAUNCH_DEADLINE_MS : COMMAND_DEADLINE_MS;
}

const char *runtime_command_message(char *text)
{
    size_t len = strlen(text);
    char *line, *msg;

    while (len > 0 && isspace((unsigned char)text[len - 1]))
        text[--len] = '\0';
    line = strrchr(text, '\n');
    line = line ? line + 1 : text;
    /* runc: time="…" level=error msg="…". crun: 2026-01-02T03:04:05.678901Z: … */
    msg = strstr(line, " msg=\"");
    if (msg) {
        line = msg + 6;
        len = strlen(line);
        if (len > 0 && line[len - 1] == '"')
            line[len - 1] = '\0';
    } else if (isdigit((unsigned char)line[0])) {
        msg = strstr(line, "Z: ");
        if (msg)
            line = msg + 3;
    }
    return line;
}

const char *runtime_command_refusal(struct arena *a, const char *program, const char *message)
{
    /* crun reports this for a file that exists but cannot be executed. */
    static const char nameless[] = "open executable: ";

    if (!program || !str_has_prefix(message, nameless))
        return arena_strdup(a, message);
    message += strlen(nameless);
    const char *rest = *message ? message + 1 : message;
    return arena_printf(a, "exec %s: %c%s", program, tolower((unsigned char)message[0]), rest);
}

char **runtime_command_line(const struct rt_container_manager *s, const char *runtime, const char *verb,
                            const char *const *args)
{
    char **argv = strv_new();

    strv_push(&argv, runtime);
    strv_pushf(&argv, "--root=%s", s->state_dir);
    strv_push(&argv, verb);
    if (!args)
        return argv;
    for (; *args; args++)
        strv_push(&argv, *args);
    return argv;
}

int runtime_command_start(struct runtime_command *c, const struct rt_container_manager *s, const char *runtime,
                          const char *verb, const char *const *args, struct err *err)
{
    AUTO(strv_free) char **argv = runtime_command_line(s, runtime, verb, args);
    /* A command is killed with the agent, because it would otherwise race with the restarted agent. "start" is the
     * exception, because killing it halfway would leave an unknown state. It continues, and the restarted agent queries
     * the runtime for the result. */
    const struct proc_spec spec = { .path = runtime,
                                    .argv = (const char *const *)argv,
                                    .death_signal = str_eq(verb, "start") ? 0 : SIGKILL };
    struct proc_opts opts = { .deadline_ms = runtime_command_deadline_ms(verb), .capture_error = true };

    c->verb = verb;
    effect(verb);
    return fiber_child_start(&c->child, "runtime command", &spec, &opts, err);
}

int runtime_command_wait(struct runtime_command *c, struct err *err)
{
    const struct proc_exit *exit = &c->child.exit;
    const struct buf *text = &c->child.proc.error_out;
    const int r = fiber_child_wait(&c->child, err);

    if (r < 0)
        return r;
    if (exit->timed_out)
        return err_set(err, -ETIMEDOUT, "the runtime's %s took longer than %d s", c->verb,
                       runtime_command_deadline_ms(c->verb) / 1000);
    if (exit->code == 0)
        return 0;
    if (text->len == 0)
        return err_set(err, -EIO, "the runtime's %s failed with exit code %d", c->verb, exit->code);
    return err_set(err, -EIO, "%s", runtime_command_message(text->data));
}

void runtime_command_done(struct runtime_command *c)
{
    fiber_child_done(&c->child);
}

#define RUNTIME_STATE_FIELDS(F) F(value, const char *, status, "status", JSON_REQUIRED)
JSON_DEFINE(runtime_state, RUNTIME_STATE_FIELDS);

int runtime_command_has_started(const struct rt_container_manager *s, const char *runtime, const char *id)
{
    AUTO(arena_unref) struct arena *a = arena_new(LIMIT_POD_MANIFEST_BYTES);
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    const char *args[] = { id, NULL };
    AUTO(strv_free) char **argv = runtime_command_line(s, runtime, "state", args);
    const struct proc_spec spec = { .path = runtime, .argv = (const char *const *)argv, .death_signal = SIGKILL };
    struct runtime_state state;
    struct proc_exit exit;

    effect("state");
    const int r = proc_run(&spec, COMMAND_DEADLINE_MS, &out, &text, &exit, NULL);
    if (r < 0 || exit.timed_out)
        return r < 0 ? r : -ETIMEDOUT;
    if (exit.code != 0)
        return 0;
    if (json_decode(&runtime_state_type, out.data, out.len, NULL, a, &state, NULL) != 0)
        return 0;
    return !str_eq(state.status, "created") && !str_eq(state.status, "creating");
}

/* ---- signal names ---- */

static int parse_realtime(const char *name, int *ret)
{
    int64_t offset = 0;
    bool from_max = strncasecmp(name, "RTMAX", 5) == 0;
    const char *rest = name + 5;

    if (!from_max && strncasecmp(name, "RTMIN", 5) != 0)
        return -EINVAL;
    if (*rest && *rest != (from_max ? '-' : '+'))
        return -EINVAL;
    if (*rest && str_to_i64(rest + 1, 0, SIGRTMAX - SIGRTMIN, &offset) < 0)
        return -EINVAL;
    *ret = from_max ? SIGRTMAX - (int)offset : SIGRTMIN + (int)offset;
    return 0;
}

int signal_name_parse(const char *name, int *ret_signal)
{
    int64_t number;

    if (str_to_i64(name, 1, SIGRTMAX, &number) == 0) {
        *ret_signal = (int)number;
        return 0;
    }
    if (strncasecmp(name, "SIG", 3) == 0)
        name += 3;
    for (int i = 1; i < NSIG; i++) {
        const char *known = sigabbrev_np(i);

        if (known && strcasecmp(known, name) == 0) {
            *ret_signal = i;
            return 0;
        }
    }
    return parse_realtime(name, ret_signal);
}

int signal_name_print(int signum, char ret[SIGNAL_NAME_BYTES])
{
    const char *known = sigabbrev_np(signum);
    int n = -1;

    if (known)
        n = snprintf(ret, SIGNAL_NAME_BYTES, "SIG%s", known);
    else if (signum == SIGRTMIN || signum == SIGRTMAX)
        n = snprintf(ret, SIGNAL_NAME_BYTES, "%s", signum == SIGRTMIN ? "SIGRTMIN" : "SIGRTMAX");
    else if (signum > SIGRTMIN && signum <= SIGRTMIN + 15)
        n = snprintf(ret, SIGNAL_NAME_BYTES, "SIGRTMIN+%d", signum - SIGRTMIN);
    else if (signum > SIGRTMIN && signum < SIGRTMAX)
        n = snprintf(ret, SIGNAL_NAME_BYTES, "SIGRTMAX-%d", SIGRTMAX - signum);
    return n > 0 && n < SIGNAL_NAME_BYTES ? 0 : -EINVAL;
}
