/* SPDX-License-Identifier: Apache-2.0 */
/* exec.c - runs a command in a container, with the privileges that the caller gives and the container's seccomp
 * filter. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/sanitizer.h"
#include "base/str.h"
#include "run.h"

enum { EXIT_NOT_RUN = 127, SYNC_FD = 3 };

struct command {
    const char *id;
    struct run_bundle bundle; /* the container's bundle */
    struct oci_process process;
    struct run_privileges privileges;
    struct init_cgroup cgroup;
    int pidfd;      /* refers to the container's init process */
    int console_fd; /* the socket that receives the terminal; -1: there is no terminal */
    int sync_fd;    /* carries an error message, or is closed by execve */
};

static int read_process(const char *path, struct arena *arena, struct oci_process *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);

    if (!path)
        return err_set(err, -EINVAL, "--process is required");
    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err_wrap(err, "%s", path);
    if (json_decode(&oci_process_type, text.data, text.len, NULL, arena, ret, err) < 0)
        return err_wrap(err, "%s", path);
    if (oci_process_check(ret, err) < 0)
        return err_wrap(err, "%s", path);
    return 0;
}

/* This needs the node's mount namespace. */
static int read_command(const struct init_options *o, struct arena *arena, struct command *c, struct err *err)
{
    struct init_state state;
    const char *files;

    if (init_state_read(o->root, o->id, arena, &state, err) < 0)
        return err->code;
    if (run_bundle_read(state.bundle, arena, &c->bundle, err) < 0)
        return err->code;
    if (read_process(o->process, arena, &c->process, err) < 0)
        return err->code;
    if (run_privileges_read(&c->process, &c->bundle.privileges.seccomp, &c->privileges, err) < 0)
        return err->code;
    const int status = init_state_status(o->root, &state, err);
    if (status < 0)
        return status;
    const int r = status == INIT_RUNNING ? proc_open((pid_t)state.pid, state.start_ticks, &c->pidfd) : -ESRCH;
    if (r == -ESRCH)
        return err_set(err, r, "container %s is not running", o->id);
    if (r < 0)
        return err_errno(err, -r, "open the process of container %s", o->id);
    files = json_map_get(&c->bundle.config.annotations, RUN_BUNDLE_CGROUP_PROCS);
    if (init_cgroup_open(&c->bundle.config, files, NULL, &c->cgroup, err) < 0)
        return err->code;
    if (init_cgroup_is_delegated(&c->cgroup) || init_cgroup_has_controllers_enabled(&c->cgroup)) {
        if (init_cgroup_follow(&c->cgroup, (pid_t)state.pid, err) < 0)
            return err->code;
    }
    c->console_fd = -1;
    return o->console_socket ? init_connect_console(o->console_socket, &c->console_fd, err) : 0;
}

static int create_exec_terminal(const struct command *c, struct err *err)
{
    AUTO(close) int dir = run_open_devpts(AT_FDCWD);
    AUTO(close) int master = -1;
    int slave;

    if (run_open_terminal(dir, &master, &slave, err) < 0)
        return err->code;
    if (init_send_terminal(c->console_fd, master, err) < 0)
        return err->code;
    if (fchown(slave, (uid_t)c->process.user.uid, (gid_t)-1) < 0)
        return err_errno(err, errno, "chown the terminal");
    return init_set_controlling_terminal(slave, err);
}

static int enter_and_execute(struct command *c, struct err *err)
{
    const struct oci_process *p = &c->process;
    struct run_program program;

    if (init_cgroup_join(&c->cgroup, err) < 0)
        return err->code;
    if (init_set_scheduling(&c->bundle.config, err) < 0)
        return err->code;
    /* The cgroup is joined first, because that is not possible from inside the cgroup namespace. */
    if (run_creates_namespace(&c->bundle.config, "cgroup")) {
        if (setns(c->pidfd, CLONE_NEWCGROUP) < 0)
            return err_errno(err, errno, "join the cgroup namespace");
    }
    (void)close(c->pidfd);
    if (oci_find_namespace(&c->bundle.config, "user")) {
        if (init_become_userns_root(err) < 0)
            return err->code;
    }
    if (run_join_keyring(c->id, false, err) < 0)
        return err->code;
    if (c->console_fd >= 0) {
        if (create_exec_terminal(c, err) < 0)
            return err->code;
    }
    if (c->sync_fd != SYNC_FD) {
        if (dup3(c->sync_fd, SYNC_FD, O_CLOEXEC) < 0)
            return err_errno(err, errno, "move a descriptor");
    }
    c->sync_fd = SYNC_FD;
    if (close_range(SYNC_FD + 1, UINT_MAX, 0) < 0)
        return err_errno(err, errno, "close oarsman-run's descriptors");
    return run_confine(p, &c->privileges, RUN_EXEC, &program, err) < 0 ? err->code : run_execute(&program, err);
}

/* oarsman-run opens everything with O_CLOEXEC, so a descriptor without that flag comes from the caller. */
static int close_if_inherited(int dir_fd, const char *name, void *user)
{
    int64_t fd;

    (void)dir_fd;
    (void)user;
    if (str_to_i64(name, STDERR_FILENO + 1, INT32_MAX, &fd) == 0) {
        if (fcntl((int)fd, F_GETFD) == 0)
            (void)close((int)fd);
    }
    return 0;
}

static pid_t command_pid;

#if ADDRESS_SANITIZED
/* The leak check at exit would start a process in the container's PID namespace, and spin if that one is killed. */
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
    return command_pid != 0;
}
#endif

static void forward_to_command(int signum)
{
    (void)kill(command_pid, signum);
}

/* Returns the command's exit code. */
static int await_command(int sync_fd, struct err *err)
{
    char text[ERR_MSG_MAX];
    ssize_t n;
    int status = 0;

    (void)signal(SIGTERM, forward_to_command);
    (void)signal(SIGINT, forward_to_command);
    (void)signal(SIGHUP, forward_to_command);
    while ((n = read(sync_fd, text, sizeof(text) - 1)) < 0 && errno == EINTR)
        ;
    while (waitpid(command_pid, &status, 0) < 0 && errno == EINTR)
        ;
    text[n > 0 ? n : 0] = '\0';
    if (n > 0)
        return err_set(err, -EIO, "%s", text);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int run_exec_command(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8 * LIMIT_CONTAINER_SPEC_BYTES);
    const int all = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS;
    static const int streams[] = { 0, 1, 2 };
    struct command c = { .id = o->id, .sync_fd = -1, .pidfd = -1 };
    int fds[2], unused;

    if (read_command(o, arena, &c, err) < 0)
        return err->code;
    if (init_set_oom_score_adj(&c.process, err) < 0)
        return err->code;
    if (run_prepare_on_node(&c.bundle.config, &c.process, streams, err) < 0)
        return err->code;
    if (run_set_labels(&c.process, &c.privileges, err) < 0)
        return err->code;
    if (path_each("/proc/self/fd", close_if_inherited, NULL, err) < 0)
        return err->code;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
        return err_errno(err, errno, "socketpair");
    if (setns(c.pidfd, oci_find_namespace(&c.bundle.config, "user") ? all | CLONE_NEWUSER : all) < 0)
        return err_errno(err, errno, "join the container %s", o->id);
    command_pid = init_cgroup_fork(&c.cgroup, 0, &unused);
    if (command_pid < 0)
        return err_errno(err, errno, "fork");
    if (command_pid == 0) {
        c.sync_fd = fds[1];
        init_child_begin();
        (void)enter_and_execute(&c, err);
        (void)!write(c.sync_fd, err->msg, strlen(err->msg));
        _exit(EXIT_NOT_RUN);
    }
    (void)close(fds[1]);
    return await_command(fds[0], err);
}
