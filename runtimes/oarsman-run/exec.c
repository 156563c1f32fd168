/* SPDX-License-Identifier: Apache-2.0 */
/* exec.c - a command in a running container, with the rights that the caller says and the container's filter. */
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
#include "base/str.h"
#include "run.h"

enum { EXIT_NOT_RUN = 127, MAKER_FD = 3 };

struct command {
    const char *id;
    struct run_bundle bundle; /* the container's */
    struct oci_process process;
    struct run_privileges privileges;
    struct launch_group group;
    int pidfd;      /* of the container's first process */
    int console_fd; /* where a terminal is wanted; -1: the streams have all of it */
    int maker_fd;   /* ends without a word when the command is executed */
};

static int read_process(const char *path, struct arena *arena, struct oci_process *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);

    if (!path)
        return err_set(err, -EINVAL, "--process is needed");
    if (file_read(AT_FDCWD, path, &text, err) < 0 ||
        json_decode(&oci_process_type, text.data, text.len, NULL, arena, ret, err) < 0 ||
        oci_process_check(ret, err) < 0)
        return err_wrap(err, "%s", path);
    return 0;
}

/* While the node is in sight. */
static int read_command(const struct launch_options *o, struct arena *arena, struct command *c, struct err *err)
{
    struct launch_state state;
    const char *files;

    if (launch_state_read(o->root, o->id, arena, &state, err) < 0 ||
        run_bundle_read(state.bundle, arena, &c->bundle, err) < 0 ||
        read_process(o->process, arena, &c->process, err) < 0 ||
        run_privileges_read(&c->process, &c->bundle.privileges.seccomp, &c->privileges, err) < 0)
        return err->code;
    if (launch_state_status(o->root, &state) != LAUNCH_RUNNING ||
        proc_open((pid_t)state.pid, state.start_ticks, &c->pidfd) < 0)
        return err_set(err, -ESRCH, "container %s does not run", o->id);
    files = json_map_get(&c->bundle.config.annotations, RUN_BUNDLE_CGROUP_PROCS);
    if (launch_group_make(&c->bundle.config, files, NULL, &c->group, err) < 0)
        return err->code;
    if (launch_cgroup_has_controllers_enabled(&c->group) && launch_cgroup_follow(&c->group, (pid_t)state.pid, err) < 0)
        return err->code;
    c->console_fd = -1;
    return o->console_socket ? launch_connect_console(o->console_socket, &c->console_fd, err) : 0;
}

static int take_terminal(const struct command *c, struct err *err)
{
    AUTO(close) int dir = run_open_devpts(AT_FDCWD);
    AUTO(close) int master = -1;
    int slave;

    if (run_open_terminal(dir, &master, &slave, err) < 0 || launch_send_terminal(c->console_fd, master, err) < 0)
        return err->code;
    if (fchown(slave, (uid_t)c->process.user.uid, (gid_t)-1) < 0)
        return err_errno(err, errno, "the terminal");
    return launch_take_terminal(slave, err);
}

static int become_command(struct command *c, struct err *err)
{
    const struct oci_process *p = &c->process;
    struct run_program program;

    if (launch_group_join(&c->group, err) < 0)
        return err->code;
    /* From within it nobody could have come into the group. */
    if (run_creates_namespace(&c->bundle.config, "cgroup") && setns(c->pidfd, CLONE_NEWCGROUP) < 0)
        return err_errno(err, errno, "join the cgroup namespace");
    (void)close(c->pidfd);
    if (oci_namespace_of(&c->bundle.config, "user") && launch_become_root(err) < 0)
        return err->code;
    if (run_join_keyring(c->id, false, err) < 0 || (c->console_fd >= 0 && take_terminal(c, err) < 0))
        return err->code;
    if (c->maker_fd != MAKER_FD && dup3(c->maker_fd, MAKER_FD, O_CLOEXEC) < 0)
        return err_errno(err, errno, "move a descriptor");
    c->maker_fd = MAKER_FD;
    if (close_range(MAKER_FD + 1, UINT_MAX, 0) < 0)
        return err_errno(err, errno, "close the launcher's descriptors");
    return run_confine(p, &c->privileges, RUN_EXEC, &program, err) < 0 ? err->code : run_execute(&program, err);
}

/* The launcher opens everything with O_CLOEXEC, so a descriptor without that flag comes from the caller. */
static int close_if_inherited(int dir_fd, const char *name, void *user)
{
    int64_t fd;

    (void)dir_fd;
    (void)user;
    if (str_to_i64(name, STDERR_FILENO + 1, INT32_MAX, &fd) == 0 && fcntl((int)fd, F_GETFD) == 0)
        (void)close((int)fd);
    return 0;
}

static pid_t command_pid;

static void pass_to_command(int signum)
{
    (void)kill(command_pid, signum);
}

/* Its exit code. */
static int await_command(int maker_fd, struct err *err)
{
    char text[ERR_MSG_MAX];
    ssize_t n;
    int status = 0;

    (void)signal(SIGTERM, pass_to_command);
    (void)signal(SIGINT, pass_to_command);
    (void)signal(SIGHUP, pass_to_command);
    while ((n = read(maker_fd, text, sizeof(text) - 1)) < 0 && errno == EINTR)
        ;
    while (waitpid(command_pid, &status, 0) < 0 && errno == EINTR)
        ;
    text[n > 0 ? n : 0] = '\0';
    if (n > 0)
        return err_set(err, -EIO, "%s", text);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int run_exec_command(const struct launch_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8 * LIMIT_CONTAINER_SPEC_BYTES);
    const int all = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS;
    static const int streams[] = { 0, 1, 2 };
    struct command c = { .id = o->id, .maker_fd = -1, .pidfd = -1 };
    int fds[2], unused;

    if (read_command(o, arena, &c, err) < 0 || launch_set_score(&c.process, err) < 0 ||
        run_prepare_on_node(&c.bundle.config, &c.process, &c.privileges, streams, err) < 0 ||
        path_each("/proc/self/fd", close_if_inherited, NULL, err) < 0)
        return err->code;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
        return err_errno(err, errno, "socketpair");
    if (setns(c.pidfd, oci_namespace_of(&c.bundle.config, "user") ? all | CLONE_NEWUSER : all) < 0)
        return err_errno(err, errno, "join the container %s", o->id);
    command_pid = launch_group_fork(&c.group, 0, &unused);
    if (command_pid < 0)
        return err_errno(err, errno, "fork");
    if (command_pid == 0) {
        c.maker_fd = fds[1];
        launch_begin();
        (void)become_command(&c, err);
        (void)!write(c.maker_fd, err->msg, strlen(err->msg));
        _exit(EXIT_NOT_RUN);
    }
    (void)close(fds[1]);
    return await_command(fds[0], err);
}
