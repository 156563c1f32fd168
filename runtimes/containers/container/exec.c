/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exec.c - runs a command in a running container.
 *
 * The agent calls the runtime's exec directly, without a supervisor. The runtime logs its own errors, such as a missing
 * program or directory. That log distinguishes a command that could not be run from one that failed.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/unix_socket.h"
#include "container_private.h"
#include "init/init.h"

/* ---- terminals: the runtime creates one in the container, and sends its master over a socket ---- */

struct console;
/* The callback owns terminal, which is -1 if none was received. */
typedef void (*console_fn)(struct console *c, int terminal);
struct console {
    struct loop_fd source;
    int dir_fd, fd; /* fd is the listener, and then the connection; -1: closed */
    char name[32];  /* the name of the socket in dir_fd */
    bool connected;
    console_fn fn;
};

/* Returns true if the runtime can send the terminal without detaching from the command. runc cannot. Pure. */
static bool runtime_supports_console(const char *runtime)
{
    return str_has_suffix(runtime, "/crun") || str_has_suffix(runtime, "/oarsman-run");
}

/* The console may be zeroed or already released. */
static void console_done(struct console *c)
{
    if (!c->fn)
        return;
    loop_fd_stop(&c->source);
    if (c->dir_fd >= 0)
        (void)unlinkat(c->dir_fd, c->name, 0);
    cleanup_close(&c->fd);
    cleanup_close(&c->dir_fd);
}

static void on_console(struct loop_fd *f, int events)
{
    struct console *c = container_of(f, struct console, source);

    (void)events;
    if (c->connected) {
        char name[64];
        int terminal;

        if (unix_receive(c->fd, name, sizeof(name), &terminal, 1, 0) == -EAGAIN)
            return;
        console_done(c);
        c->fn(c, terminal);
        return;
    }
    int connection = accept4(c->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (connection < 0)
        return;
    loop_fd_stop(&c->source);
    (void)close(c->fd);
    c->fd = connection;
    c->connected = true;
    (void)loop_fd_start(&c->source, c->fd, LOOP_READ);
}

/* The socket is created in dir, and is removed when the terminal has been received. */
static int console_listen(struct console *c, struct loop *loop, const char *dir, console_fn fn, struct err *err)
{
    static unsigned count;

    *c = (struct console){ .fn = fn, .fd = -1 };
    loop_fd_init(&c->source, loop, "console", on_console);
    c->dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (c->dir_fd < 0)
        return err_errno(err, errno, "create the console socket in %s", dir);

    (void)snprintf(c->name, sizeof(c->name), "console.%u", count++);
    (void)unlinkat(c->dir_fd, c->name, 0); /* An earlier agent may have left a socket of this name. */
    c->fd = unix_listen_at(c->dir_fd, c->name, SOCK_STREAM | SOCK_NONBLOCK, 0600, NULL);
    const int r = c->fd < 0 ? c->fd : loop_fd_start(&c->source, c->fd, LOOP_READ);
    if (r < 0)
        return err_errno(err, -r, "create the console socket in %s", dir);
    return 0;
}

/* Call this after the runtime has exited. It receives what the runtime has sent, and calls fn immediately. It does
 * nothing if fn was already called. */
static void console_finish(struct console *c)
{
    /* The first iteration accepts the connection, and the second reads from it. */
    for (int i = 0; i < 2 && c->fn && c->dir_fd >= 0; i++)
        on_console(&c->source, 0);
    if (!c->fn || c->dir_fd < 0)
        return;
    console_done(c);
    c->fn(c, -1);
}

/* ---- the command ---- */

#define MESSAGE_BYTES 4096
#define KILL_RETRY_MS 1000
#define KILL_ATTEMPTS 10

#define RUNTIME_LOG_LINE_FIELDS(F)            \
    F(value, const char *, message, "msg", 0) \
    F(value, const char *, level, "level", 0)
JSON_DEFINE(runtime_log_line, RUNTIME_LOG_LINE_FIELDS);

/* The command inherits all process settings of the container's init process, except the arguments. */
#define EXEC_BUNDLE_FIELDS(F) F(embed, oci_process, process, "process", JSON_REQUIRED)
JSON_DEFINE(exec_bundle, EXEC_BUNDLE_FIELDS);

struct exec_command {
    struct rt_container_manager *s;
    char *id;
    char **command;
    int log_fd, process_fd;
    int gvisor_pid_fd; /* It receives the command's pid in the sandbox. -1: the container is not in gVisor. */
    char gvisor_pid[16];
    unsigned kill_attempts;
    int hold_fd; /* It keeps the pod awake while the command runs. */
    /* The console receives the terminal, and is borrowed until the start. If it is NULL, fds holds all streams. */
    const struct console *console;
    struct proc proc;
    struct loop_timer kill_retry;
};

static void exec_command_on_kill_retry(struct loop_timer *t);

static void exec_command_init(struct exec_command *x, struct rt_container_manager *s, const char *id,
                              const struct rt_strings *command, proc_exit_fn fn)
{
    *x = (struct exec_command){ .s = s,
                                .id = xstrdup(id),
                                .command = strv_new(),
                                .log_fd = -1,
                                .process_fd = -1,
                                .gvisor_pid_fd = -1,
                                .hold_fd = -1 };
    for (size_t i = 0; i < command->len; i++)
        strv_push(&x->command, command->items[i]);
    proc_init(&x->proc, s->loop, "exec", fn);
    loop_timer_init(&x->kill_retry, s->loop, "exec kill", exec_command_on_kill_retry);
}

static void exec_command_done(struct exec_command *x)
{
    loop_timer_stop(&x->kill_retry);
    proc_done(&x->proc);
    cleanup_close(&x->hold_fd);
    cleanup_close(&x->log_fd);
    cleanup_close(&x->process_fd);
    cleanup_close(&x->gvisor_pid_fd);
    strv_free(x->command);
    free(x->id);
}

static bool exec_command_is_ready(struct exec_command *x)
{
    const struct container *c = map_get(&x->s->objects.by_id, x->id);

    if (!c)
        return true;
    return rt_sandboxes_hold_awake(x->s->sandboxes, c->record.sandbox_id, &x->hold_fd);
}

/* A command with a terminal gets TERM=xterm, which replaces the container's own value. */
static void exec_enable_terminal(struct oci_process *p, struct arena *arena)
{
    const char **env = arena_alloc(arena, (p->env.len + 1) * sizeof(*env));
    size_t len = 0;

    p->terminal = true;
    if (!env) { /* The arena records the failure. */
        p->env.items = NULL;
        p->env.len = 0;
        return;
    }
    for (size_t i = 0; i < p->env.len; i++)
        if (!str_has_prefix(p->env.items[i], "TERM="))
            env[len++] = p->env.items[i];
    env[len++] = "TERM=xterm";
    p->env.items = env;
    p->env.len = len;
}

static int exec_describe(struct exec_command *x, const struct container *c, bool terminal, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/config.json", c->object.dir);
    AUTO(arena_unref) struct arena *arena = arena_new(2 * LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct exec_bundle bundle;
    int r = file_read(AT_FDCWD, path, &text, err);

    if (r == 0)
        r = json_decode(&exec_bundle_type, text.data, text.len, NULL, arena, &bundle, err);
    if (r != 0)
        return err_wrap(err, "config.json");
    bundle.process.args.items = (const char *const *)x->command;
    bundle.process.args.len = strv_len(x->command);
    bundle.process.terminal = false;
    if (terminal)
        exec_enable_terminal(&bundle.process, arena);
    buf_clear(&text);
    r = json_encode(&oci_process_type, &bundle.process, &text);
    x->log_fd = memfd_create("log", MFD_CLOEXEC);
    x->process_fd = memfd_create("process", MFD_CLOEXEC);
    if (r == 0 && (x->log_fd < 0 || x->process_fd < 0))
        return err_errno(err, errno, "memfd");
    return r < 0 ? err_set(err, r, "the command is too long") : file_write_all(x->process_fd, text.data, text.len, err);
}

/*
 * crun changes the owner of its descriptors 0 to 2 to the container's user. Until 1.24 that includes devices, such as
 * the node's /dev/null. A device that is opened through a detached read-only mount works, but its owner cannot be
 * changed.
 */
static int open_null(void)
{
    AUTO(close) int tree = open_tree(AT_FDCWD, "/dev/null", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    struct mount_attr readonly = { .attr_set = MOUNT_ATTR_RDONLY };
    char path[32];

    if (tree < 0)
        return -1;
    if (mount_setattr(tree, "", AT_EMPTY_PATH, &readonly, sizeof(readonly)) < 0)
        return -1;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", tree);
    return open(path, O_RDWR | O_CLOEXEC);
}

/* Descriptors 0 to 2 default to /dev/null if neither fds nor opts sets them. If the kernel is too old for open_null(),
 * they get the node's own /dev/null. */
static size_t add_null(struct rt_container_manager *s, const struct proc_opts *opts, struct proc_fd *fds, size_t len)
{
    bool given[3] = { false, opts->capture_out, opts->capture_error };

    for (size_t i = 0; i < len; i++)
        if (fds[i].child_fd < 3)
            given[fds[i].child_fd] = true;
    if (s->null_fd < 0)
        s->null_fd = open_null();
    for (int fd = 0; fd < 3 && s->null_fd >= 0; fd++)
        if (!given[fd])
            fds[len++] = (struct proc_fd){ s->null_fd, fd };
    return len;
}

/* Other runtimes are called through oarsman-run, which gives them a new session keyring. The function owns argv. */
static char **through_oarsman_run(const struct rt_container_manager *s, char **argv)
{
    if (!s->oarsman_run || str_eq(argv[0], s->oarsman_run))
        return argv;
    char **all = strv_copy((const char *const[]){ s->oarsman_run, "join", "", NULL });

    for (char **arg = argv; *arg; arg++)
        strv_push(&all, *arg);
    strv_free(argv);
    return all;
}

static int exec_launch(struct exec_command *x, const struct container *c, const struct proc_fd *fds, size_t fds_len,
                       bool terminal, const struct proc_opts *opts, struct err *err)
{
    int pid_pipe[2] = { -1, -1 }; /* runsc would try to replace a regular file. */

    if (container_is_in_gvisor(c)) {
        if (pipe2(pid_pipe, O_CLOEXEC | O_NONBLOCK) < 0)
            return err_errno(err, errno, "pipe");
    }
    AUTO(close) int pid_write_fd = pid_pipe[1];
    x->gvisor_pid_fd = pid_pipe[0];
    /* The runtime passes only descriptors 0 to 2 to the command. */
    struct proc_fd all[8] = { { x->log_fd, 3 }, { x->process_fd, 4 } };
    AUTO(free) char *socket = x->console ? xasprintf("--console-socket=/proc/self/fd/5/%s", x->console->name) : NULL;
    const char *option = x->gvisor_pid_fd >= 0 ? "--internal-pid-file=/proc/self/fd/5" : socket;
    const char *const args[] = { "--log-format=json",   "exec", "--process=/proc/self/fd/4", str_or(option, x->id),
                                 option ? x->id : NULL, NULL };
    AUTO(strv_free)
    char **argv =
        through_oarsman_run(x->s, runtime_command_line(x->s, c->record.runtime, "--log=/proc/self/fd/3", args));
    struct proc_spec spec = { .path = argv[0],
                              .argv = (const char *const *)argv,
                              .fds = all,
                              .fds_len = 2 + fds_len,
                              .new_session = terminal,
                              .terminal = terminal && !x->console,
                              .death_signal = SIGTERM }; /* The runtime forwards this signal to the command. */

    if (x->console) {
        all[2] = (struct proc_fd){ x->console->dir_fd, 5 };
        spec.fds_len++;
    }
    for (size_t i = 0; i < fds_len; i++)
        all[2 + i] = fds[i];
    if (x->gvisor_pid_fd >= 0)
        all[spec.fds_len++] = (struct proc_fd){ pid_write_fd, 5 };
    spec.fds_len = add_null(x->s, opts, all, spec.fds_len);
    effect("exec");
    int r = proc_start(&x->proc, &spec, opts, err);
    if (r < 0)
        return r;
    container_chown_pipes(c, x->proc.pid);
    supervisor_share_pipe(c, proc_capture_fd(&x->proc, STDOUT_FILENO));
    supervisor_share_pipe(c, proc_capture_fd(&x->proc, STDERR_FILENO));
    return 0;
}

static int exec_command_start(struct exec_command *x, const struct proc_fd *fds, size_t fds_len, bool terminal,
                              const struct proc_opts *opts, struct err *err)
{
    const struct container *c = map_get(&x->s->objects.by_id, x->id);

    if (fiber_is_cancelled())
        return fiber_check_cancelled(err);
    if (!c || container_state(c) != RT_CONTAINER_RUNNING)
        return err_set(err, -ENOENT, "container not running (%s)", x->id);
    if (!(container_method(c)->features & RT_FEATURE_EXEC))
        return err_set(err, -ENOTSUP, "a WebAssembly module has no other programs in it to run");
    int r = exec_describe(x, c, terminal, err);
    return r < 0 ? r : exec_launch(x, c, fds, fds_len, terminal, opts, err);
}

static int exec_command_error(const struct exec_command *x, const struct proc_exit *exit, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * MESSAGE_BYTES);
    struct runtime_log_line line;
    const char *message = NULL;
    char log[MESSAGE_BYTES];
    ssize_t len = exit->code ? pread(x->log_fd, log, sizeof(log) - 1, 0) : 0;

    log[len > 0 ? len : 0] = '\0';
    AUTO(strv_free) char **lines = strv_split(log, '\n');
    for (char **l = lines; *l; l++)
        if (json_decode(&runtime_log_line_type, *l, strlen(*l), NULL, arena, &line, NULL) == 0 &&
            str_eq(line.level, "error"))
            message = line.message;
    return message ? err_set(err, -EIO, "%s", runtime_command_refusal(arena, x->command[0], message)) : 0;
}

static int kill_children_of_thread(int tasks_fd, const char *thread, void *user)
{
    AUTO(free) char *path = xasprintf("%s/children", thread);
    AUTO(buf_done) struct buf text = BUF_INIT(MESSAGE_BYTES);
    AUTO(strv_free) char **children = NULL;
    int64_t pid;

    (void)user;
    const int r = file_read(tasks_fd, path, &text, NULL);
    if (errno_is_transient(r))
        return r;
    children = strv_split(buf_str(&text), ' ');
    for (char **child = children; *child; child++)
        if (str_to_i64(*child, 1, INT32_MAX, &pid) == 0)
            (void)kill((pid_t)pid, SIGKILL);
    return 0;
}

/* Returns false if it must be retried, for example because runsc has not started the command yet. */
static bool exec_kill_in_gvisor(struct exec_command *x)
{
    const struct container *c = map_get(&x->s->objects.by_id, x->id);
    int64_t pid;

    (void)!read(x->gvisor_pid_fd, x->gvisor_pid, sizeof(x->gvisor_pid) - 1);
    if (!c)
        return true;
    if (str_to_i64(x->gvisor_pid, 1, INT32_MAX, &pid) != 0)
        return false;
    return gvisor_kill(c, pid) == 0;
}

/* The runtime cannot pass SIGKILL on to the command, which is the child of one of its threads. A stopped runtime reaps
 * no child, so their pids cannot be reused. */
static void exec_command_kill(struct exec_command *x)
{
    AUTO(free) char *tasks = xasprintf("/proc/%d/task", (int)x->proc.pid);

    if (!x->proc.impl)
        return;
    effect("kill exec");
    bool has_failed = false;
    if (x->gvisor_pid_fd >= 0)
        has_failed = !exec_kill_in_gvisor(x);
    if (has_failed) {
        x->kill_attempts++;
        if (x->kill_attempts < KILL_ATTEMPTS) {
            loop_timer_start(&x->kill_retry, KILL_RETRY_MS);
            return;
        }
    }
    proc_kill(&x->proc, SIGSTOP);
    if (errno_is_transient(path_each(tasks, kill_children_of_thread, NULL, NULL)))
        loop_timer_start(&x->kill_retry, KILL_RETRY_MS);
    else
        proc_kill(&x->proc, SIGKILL);
}

static void exec_command_on_kill_retry(struct loop_timer *t)
{
    exec_command_kill(container_of(t, struct exec_command, kill_retry));
}

/*
 * ---- exec_sync: runs the command of a probe or hook to completion ----
 *
 * The call is not queued with the container's other operations. A stop does not wait for it, and it ends when the
 * container exits.
 */

struct exec_sync {
    struct rt_task task; /* first */
    struct exec_command x;
    struct proc_exit exit;
    struct fiber_event end;
};

static void exec_sync_free(struct rt_task *t)
{
    struct exec_sync *e = container_of(t, struct exec_sync, task);

    exec_command_done(&e->x);
    free(e);
}

static void exec_sync_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct exec_sync *e = container_of(p, struct exec_sync, x.proc);

    e->exit = *exit;
    fiber_event_set(&e->end);
}

/* Kills the command if the call is cancelled or times out. */
static int exec_sync_wait(struct exec_sync *e, struct err *err)
{
    if (fiber_event_wait(&e->end) < 0) {
        FIBER_UNCANCELLABLE;

        exec_command_kill(&e->x);
        (void)fiber_event_wait(&e->end);
    }
    return fiber_check_cancelled(err);
}

static int exec_sync_run(struct rt_task *t, struct err *err)
{
    struct exec_sync *e = container_of(t, struct exec_sync, task);
    const struct proc_opts opts = {
        .capture_out = true, .capture_error = true, .capture_max_bytes = RT_EXEC_OUTPUT_BYTES, .discard_for = e->x.id
    };
    AUTO(buf_done) struct buf output = BUF_TEXT;

    int r = exec_command_start(&e->x, NULL, 0, false, &opts, err);
    if (r < 0)
        return r;
    r = exec_sync_wait(e, err);
    if (r < 0)
        return r;
    r = exec_command_error(&e->x, &e->exit, err);
    if (r < 0)
        return r;

    buf_add(&output, e->x.proc.out.data, e->x.proc.out.len);
    buf_add(&output, e->x.proc.error_out.data, e->x.proc.error_out.len);
    const struct rt_exec_result result = {
        .exit_code = e->exit.code,
        .output = buf_str(&output),
        .output_len = output.len < RT_EXEC_OUTPUT_BYTES ? output.len : RT_EXEC_OUTPUT_BYTES,
    };
    return rt_task_succeed(t, &result);
}

static bool exec_sync_is_ready(struct rt_task *t)
{
    return exec_command_is_ready(&container_of(t, struct exec_sync, task)->x);
}

struct rt_op *exec_sync_call(struct rt_containers *cs, const char *id, const struct rt_strings *command,
                             const struct rt_call *call)
{
    struct exec_sync *e = NEW(struct exec_sync);
    struct rt_container_manager *s = manager_of(cs);

    exec_command_init(&e->x, s, id, command, exec_sync_on_exit);
    (void)rt_task_init(&e->task, s->loop, call, 0, exec_sync_free);
    rt_task_run(&e->task, NULL, exec_sync_run);
    return rt_op_when_ready(&e->task.op, exec_sync_is_ready);
}

/*
 * ---- exec: runs a command with streams ----
 *
 * The streams are pipes, or the terminal that the runtime creates in the container (see above). If the runtime cannot
 * send that terminal, the agent opens one of its own, and the runtime relays between the two. The exec ends with the
 * agent, as the client's connection does.
 *
 * Only the start has a fiber. A session can last for days, and its end must be reported at once by exec_end_all().
 */

struct exec {
    struct rt_task task; /* The task covers only the start. */
    struct list node;    /* The exec is in the manager's list while it runs. */
    struct exec_command x;
    bool wants[3], tty;
    struct console console; /* The start completes when the terminal has been received. */
    struct fiber_event has_terminal;
    struct loop_timer deadline;
    int64_t timeout_ms; /* 0: none */
    void (*exited)(void *user, int exit_code, const struct err *err);
    void *user;
    bool timed_out;
    bool running, task_has_ended;
};

static void exec_free_if_done(struct exec *e)
{
    if (e->running || !e->task_has_ended)
        return;
    exec_command_done(&e->x);
    console_done(&e->console);
    free(e);
}

static void exec_on_task_end(struct rt_task *t)
{
    struct exec *e = container_of(t, struct exec, task);

    e->task_has_ended = true;
    exec_free_if_done(e);
}

/* Reports the start here and not in the fiber, because the report of the exit may follow at once. terminal is -1 if the
 * command exited before it had a terminal. */
static void exec_on_terminal(struct console *c, int terminal)
{
    struct exec *e = container_of(c, struct exec, console);

    if (e->task.reported) { /* The start was cancelled, so the caller may be gone. The command gets a hangup. */
        e->exited = NULL;
        cleanup_close(&terminal);
    }
    struct rt_streams s = { -1, -1, -1, terminal, false };
    if (terminal >= 0) {
        (void)fcntl(terminal, F_SETFL, O_NONBLOCK);
        s.stdin_fd = fcntl(terminal, F_DUPFD_CLOEXEC, 3);
        s.stdout_fd = fcntl(terminal, F_DUPFD_CLOEXEC, 3);
    }
    (void)rt_task_succeed(&e->task, &s);
    fiber_event_set(&e->has_terminal);
}

static void exec_end(struct exec *e, int exit_code, const struct err *err)
{
    console_finish(&e->console);
    loop_timer_stop(&e->deadline);
    list_remove(&e->node);
    e->running = false;
    if (e->exited)
        e->exited(e->user, exit_code, err->code ? err : NULL);
    exec_free_if_done(e);
}

/* The terminal in the container echoes and edits lines, so the agent's terminal must pass all bytes unchanged. */
static int make_raw(int terminal)
{
    struct termios raw;

    if (tcgetattr(terminal, &raw) < 0)
        return -errno;
    cfmakeraw(&raw);
    return tcsetattr(terminal, TCSANOW, &raw) < 0 ? -errno : 0;
}

static void exec_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct exec *e = container_of(p, struct exec, x.proc);
    struct err err = ERR_INIT;

    if (e->timed_out)
        (void)err_set(&err, -ETIMEDOUT, "command timed out");
    else
        (void)exec_command_error(&e->x, exit, &err);
    exec_end(e, exit->code, &err);
}

static void exec_on_deadline(struct loop_timer *t)
{
    struct exec *e = container_of(t, struct exec, deadline);

    e->timed_out = true;
    exec_command_kill(&e->x);
}

void exec_end_all(struct rt_container_manager *s)
{
    struct err err = ERR_INIT;
    struct exec *e;

    (void)err_set(&err, -ECANCELED, "the runtime is stopping");
    while ((e = list_first(&s->execs, struct exec, node)) != NULL) {
        exec_command_kill(&e->x);
        exec_end(e, 0, &err);
    }
}

/* Creates the pipe of one stream. The agent's end is non-blocking. */
static int open_pipe(bool input, int *ret_ours, int *ret_theirs, struct err *err)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return err_errno(err, errno, "pipe");
    *ret_ours = ends[input];
    *ret_theirs = ends[!input];
    (void)fcntl(*ret_ours, F_SETFL, O_NONBLOCK);
    return 0;
}

static int open_terminal(bool raw, int *ret_ours, int *ret_theirs, struct err *err)
{
    AUTO(close) int ours = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);

    if (ours < 0)
        return err_errno(err, errno, "open a terminal");
    if (unlockpt(ours) < 0)
        return err_errno(err, errno, "open a terminal");
    AUTO(close) int theirs = ioctl(ours, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (theirs < 0)
        return err_errno(err, errno, "open a terminal");
    if (raw) {
        if (make_raw(theirs) < 0)
            return err_errno(err, errno, "open a terminal");
    }
    *ret_ours = TAKE_FD(ours);
    *ret_theirs = TAKE_FD(theirs);
    return 0;
}

static int open_streams(const struct exec *e, struct rt_streams *s, int theirs[3], struct err *err)
{
    int *const ours[3] = { &s->stdin_fd, &s->stdout_fd, &s->stderr_fd };
    int r = 0;

    if (e->tty) {
        /* runsc gives this very terminal to the command. */
        const bool raw = !container_is_in_gvisor(map_get(&e->x.s->objects.by_id, e->x.id));

        r = open_terminal(raw, &s->terminal_fd, &theirs[0], err);
        for (int i = 0; r == 0 && i < 2; i++)
            *ours[i] = fcntl(s->terminal_fd, F_DUPFD_CLOEXEC, 3);
        for (int i = 1; r == 0 && i < 3; i++)
            theirs[i] = fcntl(theirs[0], F_DUPFD_CLOEXEC, 3);
        return r;
    }
    for (int i = 0; r == 0 && i < 3; i++)
        if (e->wants[i])
            r = open_pipe(i == 0, ours[i], &theirs[i], err);
    return r;
}

static void close_fds(const int *fds, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
}

/* theirs holds the command's descriptors 0 to 2, or -1. */
static int exec_start(struct exec *e, const int theirs[3], struct err *err)
{
    const struct proc_opts opts = { .deadline_ms = 0 }; /* This deadline would kill the runtime but not the command. */
    struct proc_fd fds[3];
    size_t fds_len = 0;

    for (int i = 0; i < 3; i++)
        if (theirs[i] >= 0)
            fds[fds_len++] = (struct proc_fd){ theirs[i], i };
    const int r = exec_command_start(&e->x, fds, fds_len, e->tty, &opts, err);
    if (r < 0)
        return r;

    e->running = true;
    list_push_back(&e->x.s->execs, &e->node);
    if (e->timeout_ms)
        loop_timer_start(&e->deadline, e->timeout_ms);
    return 0;
}

static int exec_with_console(struct exec *e, const struct container *c, struct err *err)
{
    int r = console_listen(&e->console, fiber_loop(), c->object.dir, exec_on_terminal, err);

    if (r < 0)
        return r;
    e->x.console = &e->console;
    r = exec_start(e, (const int[]){ -1, -1, -1 }, err);
    if (r < 0)
        return r;

    FIBER_UNCANCELLABLE; /* exec_on_terminal() hangs up after a cancellation. */
    return fiber_event_wait(&e->has_terminal);
}

static int exec_with_streams(struct exec *e, const struct container *c, struct err *err)
{
    struct rt_streams s = { -1, -1, -1, -1, false };
    int theirs[3] = { -1, -1, -1 };

    int r = open_streams(e, &s, theirs, err);
    if (r == 0)
        r = exec_start(e, theirs, err);
    close_fds(theirs, 3);
    if (r < 0) {
        close_fds((const int[]){ s.stdin_fd, s.stdout_fd, s.stderr_fd, s.terminal_fd }, 4);
        return r;
    }

    if (!e->tty) {
        supervisor_share_pipe(c, s.stdout_fd);
        supervisor_share_pipe(c, s.stderr_fd);
    }
    return rt_task_succeed(&e->task, &s);
}

static int exec_run(struct rt_task *t, struct err *err)
{
    struct exec *e = container_of(t, struct exec, task);
    const struct container *c = map_get(&e->x.s->objects.by_id, e->x.id);

    if (e->tty && c && runtime_supports_console(c->record.runtime))
        return exec_with_console(e, c, err);
    return exec_with_streams(e, c, err);
}

static bool exec_is_ready(struct rt_task *t)
{
    return exec_command_is_ready(&container_of(t, struct exec, task)->x);
}

struct rt_op *exec_call(struct rt_containers *cs, const struct rt_exec_request *req, const struct rt_call *call)
{
    struct exec *e = NEW(struct exec);
    struct rt_container_manager *s = manager_of(cs);

    exec_command_init(&e->x, s, req->container_id, &req->command, exec_on_exit);
    e->wants[0] = req->stdin_open;
    e->wants[1] = req->stdout_open;
    e->wants[2] = req->stderr_open;
    e->tty = req->tty;
    e->timeout_ms = req->timeout_ms;
    loop_timer_init(&e->deadline, s->loop, "exec", exec_on_deadline);
    e->exited = req->exited;
    e->user = call->user;
    (void)rt_task_init(&e->task, s->loop, call, 0, exec_on_task_end);
    rt_task_run(&e->task, NULL, exec_run);
    return rt_op_when_ready(&e->task.op, exec_is_ready);
}
