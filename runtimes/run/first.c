/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "run.h"

enum { MAKER_FD = 3, START_FD = 4, EXIT_NOT_RUN = 127 };

static int take_streams(const struct run_plan *plan, int null_fd, struct err *err)
{
    for (int i = 0; i < 3; i++) {
        int fd = plan->streams[i] >= 0 ? plan->streams[i] : null_fd;

        if (fd != i && dup2(fd, i) < 0)
            return err_errno(err, errno, "standard streams");
    }
    return 0;
}

/* Nothing else stays open, before a working directory is entered that may be "/proc/self/fd/7". */
static int keep_two(struct launch *l, struct err *err)
{
    int maker = fcntl(l->maker_fd, F_DUPFD_CLOEXEC, START_FD + 1);
    int start = fcntl(l->start_fd, F_DUPFD_CLOEXEC, START_FD + 1);

    if (maker < 0 || start < 0 || dup3(maker, MAKER_FD, O_CLOEXEC) < 0 || dup3(start, START_FD, O_CLOEXEC) < 0)
        return err_errno(err, errno, "descriptors");
    l->maker_fd = MAKER_FD;
    l->start_fd = START_FD;
    return close_range(START_FD + 1, UINT_MAX, 0) < 0 ? err_errno(err, errno, "close_range") : 0;
}

static int prepare(struct launch *l, struct run_program *ret, struct err *err)
{
    static struct run_files files; /* too large for the stack */
    const struct run_plan *plan = l->user;
    const struct run_bundle *b = plan->bundle;
    const struct oci_process *p = &b->config.process;
    int terminal = -1, null_fd = -1;

    if (launch_set_score(p, err) < 0 || launch_group_join(&l->group, err) < 0 ||
        launch_namespaces_enter(&l->namespaces, &b->config, err) < 0)
        return err->code;
    if (run_creates_namespace(&b->config, "cgroup") && unshare(CLONE_NEWCGROUP) < 0)
        return err_errno(err, errno, "make a cgroup namespace");
    if (run_prepare_on_node(&b->config, p, &b->privileges, plan->streams, err) < 0 ||
        run_files_open(b, l, &files, err) < 0 || run_files_enter(b, &files, l->maker_fd, &terminal, &null_fd, err) < 0)
        return err->code;
    /* Again, and the same: so that it belongs to the container's users, who may mount what it shows. */
    if (files.user_fd >= 0 && run_creates_namespace(&b->config, "cgroup") && unshare(CLONE_NEWCGROUP) < 0)
        return err_errno(err, errno, "make a cgroup namespace");
    if (terminal >= 0 && fchown(terminal, (uid_t)p->user.uid, (gid_t)-1) < 0)
        return err_errno(err, errno, "the terminal");
    if ((terminal >= 0 ? launch_take_terminal(terminal, err) : take_streams(plan, null_fd, err)) < 0 ||
        keep_two(l, err) < 0 || run_join_keyring(l->options->id, true, err) < 0)
        return err->code;
    return run_confine(p, &b->privileges, 0, ret, err);
}

static void be_first(struct launch *l)
{
    struct err err = ERR_INIT;
    struct run_program program;

    launch_begin();
    if (prepare(l, &program, &err) < 0)
        launch_refuse(l, err.msg);
    launch_report_ready(l);
    launch_await_start(l);
    (void)run_execute(&program, &err);
    if (send(l->maker_fd, err.msg, strlen(err.msg), MSG_NOSIGNAL) < 0) /* nobody supervises it */
        (void)dprintf(STDERR_FILENO, "%s\n", err.msg);
    _exit(EXIT_NOT_RUN);
}

struct launch run_launch(struct run_plan *plan, const struct launch_options *o)
{
    const struct run_bundle *b = plan->bundle;

    return (struct launch){ .options = o,
                            .config = &b->config,
                            .bundle = b->dir,
                            .group_files = json_map_get(&b->config.annotations, RUN_BUNDLE_CGROUP_PROCS),
                            .clone_flags = run_creates_namespace(&b->config, "pid") ? CLONE_NEWPID : 0,
                            .arena = b->arena,
                            .first = be_first,
                            .user = plan };
}
