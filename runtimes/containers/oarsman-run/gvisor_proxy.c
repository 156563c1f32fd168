/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gvisor_proxy.c - the process that represents a gVisor container on the node.
 *
 * The container's processes exist only inside the sandbox. The proxy takes the place of its init process as the
 * supervisor's child: it starts the container, forwards signals, samples the statistics, and exits with the container's
 * code. The finisher then deletes the container, which is how a SIGKILL reaches it.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "init/runtime_log.h"
#include "rt/gvisor.h"
#include "run.h"

#undef fork /* The proxy continues in this program, which has one thread. */

#define START_LOG "start.log"
#define STARTING  "starting" /* It becomes RT_GVISOR_STARTED, which then needs no space. */

enum { START_MS = 100 * 1000, COMMAND_MS = 20 * 1000, RETRY_MS = 200, GIVE_UP_MS = 60 * 1000 };
enum { FIRST_SAMPLE_S = 1, SAMPLE_S = 10, SAMPLE_DEADLINE_MS = 5000 };
enum { EXIT_REFUSED = 128, EXIT_KILLED = 128 + SIGKILL };

#define WAIT_RESULT_FIELDS(F) F(value, int32_t, code, "exitStatus", JSON_REQUIRED)
JSON_DEFINE(runsc_wait_result, WAIT_RESULT_FIELDS);

static int kernel_fd = -1; /* the pidfd of gVisor's kernel */
static int node_net_fd;    /* the node's network namespace, once the proxy has left it; runsc must run there */

/* Waits for at most timeout_ms. */
static bool kernel_has_exited(int timeout_ms)
{
    return poll(&(struct pollfd){ .fd = kernel_fd, .events = POLLIN }, 1, timeout_ms) > 0;
}

static char **runsc_command_line(const struct run_supervisor *s, const char *const *args)
{
    char **argv = strv_copy((const char *const[]){ s->runtime, NULL });

    for (char **arg = s->runtime_args; *arg; arg++)
        strv_push(&argv, *arg);
    for (; *args; args++)
        strv_push(&argv, *args);
    return argv;
}

static bool runsc_succeeds(const struct run_supervisor *s, const char *const *args, int deadline_ms, struct buf *out)
{
    AUTO(strv_free) char **argv = runsc_command_line(s, args);
    const struct proc_spec spec = {
        .path = argv[0], .argv = (const char *const *)argv, .death_signal = SIGKILL, .net_ns_fd = node_net_fd
    };
    struct proc_exit exit;

    return proc_run(&spec, deadline_ms, out, NULL, &exit, NULL) == 0 && exit.code == 0;
}

int run_gvisor_kernel_fd(void)
{
    return kernel_fd;
}

/* A container must not outlive the report of its exit, so a sandbox that does not respond is killed. */
void run_gvisor_delete(const struct run_supervisor *s, struct buf *warnings)
{
    static const char message[] = "oarsman-run: runsc cannot delete the container, so its sandbox is killed\n";
    const char *const args[] = { "delete", "--force", s->options.id, NULL };
    const int64_t end_ms = clock_boot_ms() + GIVE_UP_MS;

    for (int pause_ms = RETRY_MS; clock_boot_ms() < end_ms; pause_ms += RETRY_MS) {
        if (runsc_succeeds(s, args, COMMAND_MS, NULL))
            return;
        if (kernel_has_exited(pause_ms))
            return;
    }
    buf_puts(warnings, message);
    (void)syscall(SYS_pidfd_send_signal, kernel_fd, SIGKILL, NULL, 0);
}

static int proxy_start_container(const struct run_supervisor *s, struct err *err)
{
    AUTO(free) char *log = xasprintf("--log=%s/" START_LOG, s->options.bundle);
    const char *const start[] = { log, "start", s->options.id, NULL };
    const char *const run[] = { log, "run", "--detach", "--bundle", s->options.bundle, s->options.id, NULL };
    AUTO(strv_free) char **argv = runsc_command_line(s, s->terminal ? start : run);
    const struct proc_fd streams[] = { { 0, 0 }, { 1, 1 }, { 2, 2 } };
    const struct proc_spec spec = { .path = argv[0],
                                    .argv = (const char *const *)argv,
                                    .fds = streams,
                                    .fds_len = ARRAY_LEN(streams),
                                    .death_signal = SIGKILL };
    struct proc_exit exit;

    if (proc_run(&spec, START_MS, NULL, NULL, &exit, err) < 0)
        return err->code;
    if (init_runtime_result("start", &exit, START_LOG, err) < 0)
        return err->code;
    return rename(STARTING, RT_GVISOR_STARTED) < 0 ? err_errno(err, errno, "record the start") : 0;
}

/* The pod's network counters are read through the pid of one of its containers. */
static void proxy_join_network(void)
{
    AUTO(close) int fd = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        if (setns(kernel_fd, CLONE_NEWNET) == 0)
            node_net_fd = TAKE_FD(fd);
    }
}

/* After a failure, the last sample stays. */
static void proxy_sample(const struct run_supervisor *s)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);

    if (runsc_succeeds(s, (const char *const[]){ "events", "--stats", s->options.id, NULL }, SAMPLE_DEADLINE_MS, &text))
        (void)file_write_atomic(AT_FDCWD, RT_GVISOR_STATS, text.data, text.len, 0600, 0, NULL);
}

static pid_t proxy_spawn_wait(const struct run_supervisor *s, int output_fd)
{
    AUTO(strv_free) char **argv = runsc_command_line(s, (const char *const[]){ "wait", s->options.id, NULL });
    const pid_t pid = fork();

    if (pid != 0)
        return pid;
    init_child_begin();
    if (dup2(output_fd, STDOUT_FILENO) < 0)
        _exit(1);
    if (node_net_fd) {
        if (setns(node_net_fd, CLONE_NEWNET) != 0)
            _exit(1);
    }
    (void)execv(argv[0], argv);
    _exit(1);
}

/* Returns the container's exit code, or -1 if "runsc wait" has failed. */
static int proxy_await_exit(const struct run_supervisor *s, const sigset_t *signals)
{
    AUTO(close) int output_fd = memfd_create("wait", MFD_CLOEXEC);
    const pid_t pid = output_fd < 0 ? -1 : proxy_spawn_wait(s, output_fd);
    struct timespec interval = { .tv_sec = FIRST_SAMPLE_S };
    static int pending; /* the signal that has not been delivered yet */
    char text[512];

    if (pid <= 0)
        return -1;
    while (waitpid(pid, NULL, WNOHANG) == 0) {
        const int signum = sigtimedwait(signals, NULL, &interval);

        if (signum == SIGCHLD)
            continue;
        pending = signum > 0 ? signum : pending;
        interval.tv_sec = SAMPLE_S;
        if (!pending) {
            proxy_sample(s);
            continue;
        }
        (void)snprintf(text, sizeof(text), "%d", pending);
        if (runsc_succeeds(s, (const char *const[]){ "kill", s->options.id, text, NULL }, COMMAND_MS, NULL))
            pending = 0;
        else
            interval.tv_sec = 1;
    }
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_PROC_CAPTURE_BYTES);
    const ssize_t len = pread(output_fd, text, sizeof(text), 0);
    struct runsc_wait_result result;

    if (len <= 0)
        return -1;
    if (json_decode(&runsc_wait_result_type, text, (size_t)len, NULL, arena, &result, NULL) != 0)
        return -1;
    return result.code;
}

/* Keeps only the container's streams, the start socket as descriptor 3, and the kernel's pidfd. */
static int proxy_arrange_fds(const int streams[3], int start_fd, struct err *err)
{
    const int wanted[] = { streams[0], streams[1], streams[2], start_fd, kernel_fd };

    /* The last two were opened after the supervisor's files, so no source is overwritten before it is copied. */
    for (int i = 0; i < (int)ARRAY_LEN(wanted); i++) {
        if (wanted[i] >= 0) {
            if (dup3(wanted[i], i, i > STDERR_FILENO ? O_CLOEXEC : 0) < 0)
                return err_errno(err, errno, "pass the streams");
        }
    }
    kernel_fd = ARRAY_LEN(wanted) - 1;
    (void)close_range(ARRAY_LEN(wanted), ~0U, 0);
    return 0;
}

static int proxy_main(const struct run_supervisor *s, const int streams[3], int start_fd)
{
    struct err err = ERR_INIT;
    sigset_t signals;
    int code = -1;

    (void)sigfillset(&signals);
    (void)sigprocmask(SIG_SETMASK, &signals, NULL);
    (void)prctl(PR_SET_NAME, "oarsman-gvisor");
    (void)file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", "-999", NULL);
    if (proxy_arrange_fds(streams, start_fd, &err) == 0) {
        struct pollfd events[] = { { .fd = 3, .events = POLLIN }, { .fd = kernel_fd, .events = POLLIN } };

        while (poll(events, ARRAY_LEN(events), -1) < 0)
            continue;
        if (events[1].revents)
            return EXIT_KILLED;
        (void)proxy_start_container(s, &err);
    }
    if (err.code < 0) {
        (void)file_write_atomic(AT_FDCWD, RT_GVISOR_REFUSED, err.msg, strlen(err.msg), 0600, 0, NULL);
        return EXIT_REFUSED;
    }
    (void)close_range(STDIN_FILENO, STDERR_FILENO, 0);
    init_reset_fds(kernel_fd); /* This closes the start socket. */
    proxy_join_network();
    /* A shortage on the node, or an upgrade of runsc, must not end the container. */
    for (int pause_ms = RETRY_MS; pause_ms < START_MS; pause_ms *= 2) {
        code = proxy_await_exit(s, &signals);
        if (code >= 0)
            break;
        if (kernel_has_exited(pause_ms))
            break;
    }
    return code < 0 ? EXIT_KILLED : code;
}

int run_gvisor_spawn(const struct run_supervisor *s, const int streams[3], struct init_process *init, struct err *err)
{
    AUTO(close) int fd = unix_listen_at(AT_FDCWD, RT_GVISOR_START_SOCKET, SOCK_STREAM, 0777, err);

    if (fd < 0)
        return fd;
    if (file_write_atomic(AT_FDCWD, STARTING, "", 0, 0600, 0, err) < 0)
        return err->code;
    kernel_fd = (int)syscall(SYS_pidfd_open, (pid_t)s->gvisor_pid, 0);
    if (kernel_fd < 0)
        return err_errno(err, errno, "open the process of the gVisor sandbox");
    init->pid = fork();
    if (init->pid == 0)
        _exit(proxy_main(s, streams, fd));
    return init->pid < 0 ? err_errno(err, errno, "fork") : 0;
}
