/* SPDX-License-Identifier: Apache-2.0 */
#include "programs.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/isolate.h"
#include "base/mem.h"
#include "base/str.h"

enum { KILL_GRACE_MS = 5000 };

/* The disk or the mount point on which a task can get stuck. */
static const char *task_path(const struct volume_task *t)
{
    return str_has_prefix(t->source, "/") ? t->source : t->place;
}

static int start_program(struct programs *p, const struct volume_task *t, struct err *err)
{
    if (isolated_check_path(p->proc.loop, task_path(t), err) < 0)
        return err->code;
    if (p->output_fd < 0)
        p->output_fd = memfd_create("output", MFD_CLOEXEC);
    if (ftruncate(p->output_fd, 0) < 0 || lseek(p->output_fd, 0, SEEK_SET) < 0)
        return err_errno(err, errno, "create the output buffer for %s", t->argv[0]);
    const struct proc_fd fds[] = { { p->output_fd, STDOUT_FILENO }, { p->output_fd, STDERR_FILENO } };
    const struct proc_spec spec = { .path = t->argv[0],
                                    .argv = (const char *const *)t->argv,
                                    .fds = fds,
                                    .fds_len = ARRAY_LEN(fds),
                                    .death_signal = t->lasting ? 0 : SIGKILL };
    const struct proc_opts opts = { .deadline_ms = t->lasting ? 0 : p->deadline_ms, .outlives_owner = t->lasting };

    effect("run volume program");
    if (proc_start(&p->proc, &spec, &opts, err) < 0)
        return err->code;
    if (opts.deadline_ms)
        loop_timer_start(&p->give_up, opts.deadline_ms + KILL_GRACE_MS);
    return 0;
}

/* On to the next program that can be started; answer: of the last one, NULL: there was none. */
static void programs_go_on(struct programs *p, const struct volume_answer *answer)
{
    struct err failure = ERR_INIT;
    struct volume_answer none;

    while (p->done_len < p->todo.len) {
        struct volume_task *t = &p->todo.items[p->done_len];
        int r = volume_task_next(t, answer, &p->err);
        answer = NULL;
        if (r < 0)
            break;
        if (r == 0) {
            p->done_len++;
            continue;
        }
        if (p->cancelled) {
            err_set(&p->err, -ECANCELED, "cancelled");
            break;
        }
        err_clear(&failure);
        if (start_program(p, t, &failure) == 0)
            return;
        none = (struct volume_answer){ .code = VOLUME_NOT_RUN, .why = failure.msg, .output = "" };
        answer = &none;
    }
    p->done(p);
}

static void on_program(struct proc *proc, const struct proc_exit *exit)
{
    struct programs *p = container_of(proc, struct programs, proc);
    char why[64], output[1024];
    ssize_t len = pread(p->output_fd, output, sizeof(output) - 1, 0);

    loop_timer_stop(&p->give_up);
    output[len > 0 ? len : 0] = '\0';
    (void)snprintf(why, sizeof(why), exit->timed_out ? "timed out after %lld s" : "exit status %lld",
                   exit->timed_out ? (long long)p->deadline_ms / 1000 : (long long)exit->code);
    programs_go_on(p, &(struct volume_answer){ .code = exit->code, .why = why, .output = output });
}

static void programs_give_up(struct loop_timer *t)
{
    struct programs *p = container_of(t, struct programs, give_up);
    const int pidfd = fcntl(p->proc.pidfd, F_DUPFD_CLOEXEC, 0);

    if (pidfd >= 0)
        isolated_adopt_stuck(p->proc.loop, pidfd, task_path(&p->todo.items[p->done_len]));
    proc_done(&p->proc);
    on_program(&p->proc, &(struct proc_exit){ .code = 128 + SIGKILL, .signal = SIGKILL, .timed_out = !p->cancelled });
}

void programs_start(struct programs *p, struct loop *loop)
{
    p->done_len = 0;
    p->output_fd = -1;
    proc_init(&p->proc, loop, "volume program", on_program);
    loop_timer_init(&p->give_up, loop, "volume program", programs_give_up);
    programs_go_on(p, NULL);
}

void programs_cancel(struct programs *p)
{
    p->cancelled = true;
    if (p->done_len < p->todo.len && !p->todo.items[p->done_len].lasting) {
        proc_kill(&p->proc, SIGKILL);
        loop_timer_start(&p->give_up, KILL_GRACE_MS);
    }
}

void programs_done(struct programs *p)
{
    if (p->proc.loop) {
        loop_timer_stop(&p->give_up);
        proc_done(&p->proc);
        if (p->output_fd >= 0)
            (void)close(p->output_fd);
    }
    volume_tasks_done(&p->todo);
}
