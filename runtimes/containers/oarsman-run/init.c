/* SPDX-License-Identifier: Apache-2.0 */
/* init.c - the init process of a container, from the clone to execve. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "run.h"

enum { FIRST_KEPT_FD = 3, EXIT_NOT_RUN = 127 };
enum { MANY_MOUNTS = 256 }; /* Each mount needs a descriptor, and the usual soft limit is 1024. */

static int set_streams(const struct run_init_args *plan, int terminal, int null_fd, struct err *err)
{
    if (terminal >= 0)
        return fchown(terminal, (uid_t)plan->bundle->config.process.user.uid, (gid_t)-1) < 0
                   ? err_errno(err, errno, "chown the terminal")
                   : init_set_controlling_terminal(terminal, err);
    for (int i = 0; i < 3; i++) {
        int fd = plan->streams[i] >= 0 ? plan->streams[i] : null_fd;

        if (fd != i) {
            if (dup2(fd, i) < 0)
                return err_errno(err, errno, "set the standard streams");
        }
    }
    return 0;
}

/* Keeps the standard streams, the socket to the parent and the FIFOs. */
static int close_other_fds(struct init_process *init, struct err *err)
{
    int *const kept[] = { &init->sync_fd, &init->start_fd, &init->result_fd };
    const int len = init->result_fd < 0 ? 2 : 3, end = FIRST_KEPT_FD + len;
    int copies[3];

    for (int i = 0; i < len; i++) {
        copies[i] = fcntl(*kept[i], F_DUPFD_CLOEXEC, end);
        if (copies[i] < 0)
            return err_errno(err, errno, "copy a descriptor");
    }
    for (int i = 0; i < len; i++) {
        if (dup3(copies[i], FIRST_KEPT_FD + i, O_CLOEXEC) < 0)
            return err_errno(err, errno, "move a descriptor");
        *kept[i] = FIRST_KEPT_FD + i;
    }
    return close_range((unsigned)end, UINT_MAX, 0) < 0 ? err_errno(err, errno, "close oarsman-run's descriptors") : 0;
}

static int unshare_cgroup_namespace(const struct oci_config *c, struct err *err)
{
    if (!run_creates_namespace(c, "cgroup"))
        return 0;
    return unshare(CLONE_NEWCGROUP) < 0 ? err_errno(err, errno, "create a cgroup namespace") : 0;
}

/* The parent runs prestart and createRuntime. The labels come last, because the hooks would inherit them. */
static int run_create_hooks(const struct init_process *init, struct err *err)
{
    const struct run_init_args *plan = init->user;
    const struct run_bundle *b = plan->bundle;
    const struct run_hook_call call = {
        .container = &plan->hooks, .stage = OCI_CREATE_CONTAINER, .pid = getpid(), .cwd = b->config.root.path
    };

    init_child_pause(init);
    return run_hook_stage(&call, err) < 0 ? err->code : run_set_labels(&b->config.process, &b->privileges, err);
}

/* These hooks are the container's files, so they get no more privileges than its program. */
static int run_start_hooks(const struct init_process *init, const struct run_program *program, struct err *err)
{
    const struct run_init_args *plan = init->user;

    if (plan->hooks.hooks.start_container.len == 0)
        return 0;
    const struct run_hook_call call = { .container = &plan->hooks,
                                        .stage = OCI_START_CONTAINER,
                                        .pid = getpid(),
                                        .cwd = ".",
                                        .env = (const char *const *)program->env };
    return run_hook_stage(&call, err);
}

/* Afterwards the process is in the container's root, and has no descriptor of the node's files. */
static int enter_container(struct init_process *init, struct err *err)
{
    const struct run_init_args *plan = init->user;
    const struct run_bundle *b = plan->bundle;
    struct run_rootfs files;
    int terminal = -1;

    /* A tree with a pinned mount namespace in it (snapd has some below /run) cannot be attached. A copy of the node's
     * mount namespace has no such files, but it is too slow for every start. */
    if (init->retried) {
        if (unshare(CLONE_NEWNS) < 0)
            return err_errno(err, errno, "copy the node's mount namespace");
    }
    if (run_rootfs_open(b, init, &files, err) < 0)
        return err->code;
    if (run_rootfs_unshare(b, init, &files, err) < 0)
        return err->code;
    if (run_rootfs_attach(b, &files, err) < 0) {
        if (files.has_pinned_namespace && !init->retried)
            init_child_retry(init);
        return err->code;
    }
    /* The second cgroup namespace belongs to the user namespace, whose root may then mount cgroup2. */
    if (init->namespaces.user_fd >= 0) {
        if (unshare_cgroup_namespace(&b->config, err) < 0)
            return err->code;
    }
    if (run_has_create_hooks(&b->config)) {
        if (run_create_hooks(init, err) < 0)
            return err->code;
    }
    if (run_rootfs_enter(b, &files, init->sync_fd, &terminal, err) < 0)
        return err->code;
    return set_streams(plan, terminal, files.null_fd, err) < 0 ? err->code : close_other_fds(init, err);
}

static int enter_container_with_many_mounts(struct init_process *init, struct err *err)
{
    struct rlimit before;

    if (getrlimit(RLIMIT_NOFILE, &before) < 0)
        return err_errno(err, errno, "raise RLIMIT_NOFILE");
    if (setrlimit(RLIMIT_NOFILE, &(const struct rlimit){ before.rlim_max, before.rlim_max }) < 0)
        return err_errno(err, errno, "raise RLIMIT_NOFILE");
    if (enter_container(init, err) < 0)
        return err->code;
    return setrlimit(RLIMIT_NOFILE, &before) < 0 ? err_errno(err, errno, "restore RLIMIT_NOFILE") : 0;
}

static int prepare_init_process(struct init_process *init, struct run_program *ret, struct err *err)
{
    const struct run_init_args *plan = init->user;
    const struct run_bundle *b = plan->bundle;
    const struct oci_config *c = &b->config;

    if (init_set_oom_score_adj(&c->process, err) < 0)
        return err->code;
    if (init_cgroup_join(&init->cgroup, err) < 0)
        return err->code;
    if (init_namespaces_enter(&init->namespaces, c, err) < 0)
        return err->code;
    if (unshare_cgroup_namespace(c, err) < 0)
        return err->code;
    if (run_prepare_on_node(c, &c->process, plan->streams, err) < 0)
        return err->code;
    if (init_set_scheduling(c, err) < 0)
        return err->code;
    if (!run_has_create_hooks(c)) {
        if (run_set_labels(&c->process, &b->privileges, err) < 0)
            return err->code;
    }
    if ((c->mounts.len > MANY_MOUNTS ? enter_container_with_many_mounts(init, err) : enter_container(init, err)) < 0)
        return err->code;
    if (run_join_keyring(init->options->id, true, err) < 0)
        return err->code;
    return run_confine(&c->process, &b->privileges, RUN_INIT, ret, err);
}

static void init_process_main(struct init_process *init)
{
    struct err err = ERR_INIT;
    struct run_program program = { .path = NULL };

    init_child_begin();
    if (prepare_init_process(init, &program, &err) < 0)
        init_child_fail(init, err.msg);
    init_child_report_ready(init);
    init_child_await_start(init);
    if (run_start_hooks(init, &program, &err) == 0)
        (void)run_execute(&program, &err);
    /* The reason goes to the container's status and to its log. The seccomp filter may forbid send. */
    if (send(init->sync_fd, err.msg, strlen(err.msg), MSG_NOSIGNAL) < 0 && errno != EPIPE)
        (void)!write(init->sync_fd, err.msg, strlen(err.msg));
    (void)dprintf(STDERR_FILENO, "%s\n", err.msg);
    if (init->result_fd >= 0)
        (void)!write(init->result_fd, err.msg, strlen(err.msg));
    _exit(EXIT_NOT_RUN);
}

struct init_process run_init_process(struct run_init_args *plan, const struct init_options *o)
{
    const struct run_bundle *b = plan->bundle;
    /* A pid namespace must belong to the container's user namespace, so run_rootfs_unshare() creates it then. */
    const bool new_pid = run_creates_namespace(&b->config, "pid") && !oci_find_namespace(&b->config, "user");

    plan->hooks = (struct run_hooks){ .id = o->id,
                                      .bundle = b->dir,
                                      .root = b->config.root.path,
                                      .annotations = b->config.annotations,
                                      .supervised = plan->log != NULL,
                                      .hooks = b->config.hooks };
    const int clone_flags = new_pid ? CLONE_NEWPID : 0;
    return (struct init_process){ .options = o,
                                  .config = &b->config,
                                  .bundle = b->dir,
                                  .cgroup_files = json_map_get(&b->config.annotations, RUN_BUNDLE_CGROUP_PROCS),
                                  .clone_flags = clone_flags,
                                  .arena = b->arena,
                                  .child_main = init_process_main,
                                  .callbacks = oci_has_hooks(&b->config) ? &run_hook_callbacks : NULL,
                                  .user = plan };
}
