/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c - oarsman-run creates a container from an OCI bundle and supervisors it, in one process.
 *
 * It has two command lines. With conmon's, it creates a container or lets another runtime do so, and stays as the
 * parent of the init process. With that of an OCI runtime, it creates, starts, kills or deletes a container, or runs a
 * command in it. README.md has an example. The program is also the waker of a pod that may sleep (lib/waker).
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "run.h"
#include "waker/waker.h"

#undef fork /* The child continues in this program, while the caller waits for the parent to exit. */

#define NAME         "oarsman-run"
#define DEFAULT_ROOT "/run/" NAME

/* These are the options of conmon that the agent uses. */
static const struct option conmon_options[] = {
    { "api-version", required_argument, NULL, 0 },
    { "cid", required_argument, NULL, 'c' },
    { "name", required_argument, NULL, 0 },
    { "cuuid", required_argument, NULL, 0 },
    { "runtime", required_argument, NULL, 'r' },
    { "runtime-arg", required_argument, NULL, 'a' },
    { "bundle", required_argument, NULL, 'b' },
    { "container-pidfile", required_argument, NULL, 'p' },
    { "conmon-pidfile", required_argument, NULL, 'P' },
    { "log-path", required_argument, NULL, 'l' },
    { "exit-dir", required_argument, NULL, 'e' },
    { "persist-dir", required_argument, NULL, 0 },
    { "socket-dir-path", required_argument, NULL, 0 },
    { "log-level", required_argument, NULL, 0 },
    { "full-attach", no_argument, NULL, 0 },
    { "no-sync-log", no_argument, NULL, 0 },
    { "stdin", no_argument, NULL, 'i' },
    { "leave-stdin-open", no_argument, NULL, 'o' },
    { "terminal", no_argument, NULL, 't' },
    { "gvisor-pid", required_argument, NULL, 'g' }, /* conmon has neither this option nor the next two. */
    { "log-max-bytes", required_argument, NULL, 'B' },
    { "log-max-files", required_argument, NULL, 'F' },
    { NULL, 0, NULL, 0 },
};

static int parse_conmon_options(int argc, char **argv, struct run_supervisor *s)
{
    static const char root[] = "--root=", log[] = "k8s-file:";
    int option;

    while ((option = getopt_long(argc, argv, "c:n:u:r:b:p:P:l:it", conmon_options, NULL)) != -1)
        switch (option) {
        case 'c':
            s->options.id = optarg;
            break;
        case 'r':
            s->runtime = str_eq(optarg, argv[0]) ? NULL : optarg;
            break;
        case 't':
            s->terminal = true;
            break;
        case 'a':
            strv_push(&s->runtime_args, optarg);
            if (str_has_prefix(optarg, root))
                s->options.root = optarg + strlen(root);
            break;
        case 'b':
            s->options.bundle = optarg;
            break;
        case 'p':
            s->options.pid_file = optarg;
            break;
        case 'P':
            s->supervisor_pid_file = optarg;
            break;
        case 'l':
            s->log_path = str_has_prefix(optarg, log) ? optarg + strlen(log) : optarg;
            break;
        case 'e':
            s->exit_dir = optarg;
            break;
        case 'i':
            s->stdin_open = true;
            break;
        case 'o':
            s->leave_stdin_open = true;
            break;
        case 'g':
            if (str_to_i64(optarg, 2, INT32_MAX, &s->gvisor_pid) < 0)
                return -1;
            break;
        case 'B':
            if (str_to_i64(optarg, 0, INT64_MAX, &s->log_limit.max_bytes) < 0)
                return -1;
            break;
        case 'F':
            if (str_to_i64(optarg, 0, INT64_MAX, &s->log_limit.max_files) < 0)
                return -1;
            break;
        case '?':
            return -1;
        default:
            break;
        }
    if (s->options.id && s->options.bundle && s->log_path && s->exit_dir)
        return 0;
    (void)fprintf(stderr, NAME ": --cid, --bundle, --log-path and --exit-dir are required\n");
    return -1;
}

/* Returns the descriptor that an environment variable names, or -1. */
static int fd_from_environment(const char *variable)
{
    const char *text = getenv(variable);
    int64_t fd;

    return text && str_to_i64(text, 3, INT32_MAX, &fd) == 0 ? (int)fd : -1;
}

/* The caller may still be writing the bundle. It sends one byte on success, and closes the socket on failure. */
static bool await_bundle(int fd)
{
    char byte;
    ssize_t n;

    while ((n = read(fd, &byte, 1)) < 0 && errno == EINTR)
        ;
    return n == 1;
}

/* Creates the supervisor inside the v2 cgroup that the caller names, if that is possible. Otherwise the caller moves it
 * there later, which blocks all other cgroup operations of the node for an RCU grace period. */
static pid_t fork_supervisor(struct run_supervisor *s)
{
    const char *procs_file = getenv(INIT_SUPERVISOR_CGROUP_VARIABLE);
    const pid_t pid = procs_file ? init_cgroup_fork_into(procs_file) : -1;

    s->in_cgroup = pid >= 0;
    return s->in_cgroup ? pid : fork();
}

static int supervisor_main(int argc, char **argv)
{
    struct run_supervisor s = { .options = { .root = DEFAULT_ROOT },
                                .runtime_args = strv_new(),
                                .sync_fd = fd_from_environment("_OCI_SYNCPIPE") };
    const int start_fd = fd_from_environment("_OCI_STARTPIPE");

    /* A separate start pipe is read now, because the next call closes it. */
    if (start_fd >= 0 && start_fd != s.sync_fd) {
        if (!await_bundle(start_fd))
            return 1;
    }
    init_reset_fds(s.sync_fd);
    if (parse_conmon_options(argc, argv, &s) < 0)
        return 2;
    if (s.sync_fd >= 0)
        (void)fcntl(s.sync_fd, F_SETFD, FD_CLOEXEC);
    if (chdir(s.options.bundle) < 0) {
        perror(s.options.bundle);
        return 1;
    }
    pid_t pid = s.supervisor_pid_file ? fork_supervisor(&s) : 0;
    if (pid != 0) {
        char text[16];
        int len = snprintf(text, sizeof(text), "%d", (int)pid);

        if (pid < 0)
            return 1;
        return file_write_atomic(AT_FDCWD, s.supervisor_pid_file, text, (size_t)len, 0644, 0, NULL) < 0 ? 1 : 0;
    }
    (void)setsid();
    (void)close_range(STDIN_FILENO, STDERR_FILENO, 0); /* These are the caller's streams. */
    init_reset_fds(s.sync_fd);
    if (start_fd >= 0 && start_fd == s.sync_fd) {
        if (!await_bundle(start_fd))
            return 1;
    }
    return run_supervisor(&s);
}

/* "join FILE:FILE PROGRAM…" executes another OCI runtime in these cgroups (there may be none) and with a new session
 * keyring. The agent uses it for exec, because crun would pass the agent's keyring on to the command. */
static int join_main(char **argv)
{
    struct init_cgroup cgroup;
    struct err err = ERR_INIT;

    int r = init_cgroup_open(NULL, str_or(argv[0], NULL), NULL, &cgroup, &err);
    if (r == 0)
        r = init_cgroup_join(&cgroup, &err);
    if (r == 0)
        r = run_join_keyring(NULL, false, &err);
    if (r == 0) {
        (void)execv(argv[1], argv + 1);
        (void)err_errno(&err, errno, "%s", argv[1]);
    }
    (void)fprintf(stderr, NAME ": %s\n", err.msg);
    return 1;
}

int main(int argc, char **argv)
{
    static const struct init_program program = { .name = NAME,
                                                 .version = NAME " version " OARSMAN_VERSION "\nspec: 1.0.2",
                                                 .defaults = { .root = DEFAULT_ROOT },
                                                 .create = run_create_command,
                                                 .exec = run_exec_command,
                                                 .start = run_start_command,
                                                 .before_delete = run_before_delete };

    /* Processes in the container's pid namespace must not be able to trace this one or open its files. */
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0) {
        perror(NAME ": clear the dumpable flag");
        return 1;
    }
    if (argc > 1 && str_eq(argv[1], "--api-version"))
        return supervisor_main(argc, argv);
    if (argc > 3 && str_eq(argv[1], "join"))
        return join_main(argv + 2);
    if (argc == 6 && str_eq(argv[1], WAKER_COMMAND))
        return waker_main(argv + 2);
    return init_run_command_line(&program, argc, argv);
}
