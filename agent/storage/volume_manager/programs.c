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

struct task_run {
    struct programs *owner;
    struct volume_task *task;
    struct proc proc;
    struct loop_timer give_up; /* for a program that SIGKILL does not end */
    int output_fd;             /* a file in memory: a program may outlive us, but no pipe that nobody reads */
    enum { TASK_WAITING, TASK_RUNNING, TASK_ENDED } state;
};

static bool task_has_disk(const struct volume_task *t)
{
    return str_has_prefix(t->source, "/");
}

/* The disk or the mount point on which a task can get stuck. */
static const char *task_path(const struct volume_task *t)
{
    return task_has_disk(t) ? t->source : t->place;
}

static int start_program(struct task_run *run, struct err *err)
{
    const struct volume_task *t = run->task;

    if (isolated_check_path(run->owner->loop, task_path(t), err) < 0)
        return err->code;
    if (run->output_fd < 0)
        run->output_fd = memfd_create("output", MFD_CLOEXEC);
    if (ftruncate(run->output_fd, 0) < 0)
        return err_errno(err, errno, "create the output buffer for %s", t->argv[0]);
    if (lseek(run->output_fd, 0, SEEK_SET) < 0)
        return err_errno(err, errno, "create the output buffer for %s", t->argv[0]);
    const struct proc_fd fds[] = { { run->output_fd, STDOUT_FILENO }, { run->output_fd, STDERR_FILENO } };
    const struct proc_spec spec = { .path = t->argv[0],
                                    .argv = (const char *const *)t->argv,
                                    .fds = fds,
                                    .fds_len = ARRAY_LEN(fds),
                                    .death_signal = t->lasting ? 0 : SIGKILL };
    const struct proc_opts opts = { .deadline_ms = t->lasting ? 0 : run->owner->deadline_ms,
                                    .outlives_owner = t->lasting };

    effect("run volume program");
    if (proc_start(&run->proc, &spec, &opts, err) < 0)
        return err->code;
    if (opts.deadline_ms)
        loop_timer_start(&run->give_up, opts.deadline_ms + KILL_GRACE_MS);
    return 0;
}

/* Starts the task's next program, unless the task has ended. answer is the last program's result, or NULL. */
static void task_run_continue(struct task_run *run, const struct volume_answer *answer)
{
    struct err failure = ERR_INIT;
    struct volume_answer none;

    while (volume_task_next(run->task, answer, &run->task->err) > 0) {
        if (run->owner->cancelled) {
            err_set(&run->task->err, -ECANCELED, "cancelled");
            break;
        }
        err_clear(&failure);
        if (start_program(run, &failure) == 0)
            return;
        none = (struct volume_answer){ .code = VOLUME_NOT_RUN, .why = failure.msg, .output = "" };
        answer = &none;
    }
    cleanup_close(&run->output_fd);
    run->state = TASK_ENDED;
    run->owner->running_len--;
    if (task_has_disk(run->task))
        run->owner->disk_is_busy = false;
}

/* Disks take turns: two paths can name the same one, which must not be formatted or checked twice at once. */
static void start_waiting_tasks(struct programs *p)
{
    for (size_t i = 0; i < p->todo.len && p->running_len < PROGRAMS_AT_ONCE; i++) {
        struct task_run *run = &p->runs[i];

        if (run->state != TASK_WAITING)
            continue;
        if (task_has_disk(run->task)) {
            if (p->disk_is_busy)
                continue;
            p->disk_is_busy = true;
        }
        run->state = TASK_RUNNING;
        p->running_len++;
        task_run_continue(run, NULL);
    }
    if (p->running_len == 0)
        p->done(p);
}

static void on_program(struct proc *proc, const struct proc_exit *exit)
{
    struct task_run *run = container_of(proc, struct task_run, proc);
    char why[64], output[1024];
    ssize_t len = pread(run->output_fd, output, sizeof(output) - 1, 0);

    loop_timer_stop(&run->give_up);
    output[len > 0 ? len : 0] = '\0';
    if (exit->timed_out)
        (void)snprintf(why, sizeof(why), "timed out after %lld s", (long long)run->owner->deadline_ms / 1000);
    else
        (void)snprintf(why, sizeof(why), "exit status %lld", (long long)exit->code);
    task_run_continue(run, &(struct volume_answer){ .code = exit->code, .why = why, .output = output });
    start_waiting_tasks(run->owner);
}

static void programs_give_up(struct loop_timer *t)
{
    struct task_run *run = container_of(t, struct task_run, give_up);
    const int pidfd = fcntl(run->proc.pidfd, F_DUPFD_CLOEXEC, 0);

    if (pidfd >= 0)
        isolated_adopt_stuck(run->owner->loop, pidfd, task_path(run->task));
    proc_done(&run->proc);
    on_program(&run->proc,
               &(struct proc_exit){ .code = 128 + SIGKILL, .signal = SIGKILL, .timed_out = !run->owner->cancelled });
}

void programs_start(struct programs *p, struct loop *loop)
{
    p->loop = loop;
    p->runs = xcalloc(p->todo.len + 1, sizeof(*p->runs));
    for (size_t i = 0; i < p->todo.len; i++) {
        p->runs[i] = (struct task_run){ .owner = p, .task = &p->todo.items[i], .output_fd = -1 };
        proc_init(&p->runs[i].proc, loop, "volume program", on_program);
        loop_timer_init(&p->runs[i].give_up, loop, "volume program", programs_give_up);
    }
    start_waiting_tasks(p);
}

bool programs_task_has_ended(const struct programs *p, size_t i)
{
    return p->runs[i].state == TASK_ENDED;
}

bool programs_await_only_servers(const struct programs *p)
{
    return !p->disk_is_busy && p->running_len < PROGRAMS_AT_ONCE;
}

bool programs_hold_back(const struct programs *p, const struct volume_tasks *others)
{
    for (size_t i = 0; i < others->len; i++)
        if (task_has_disk(&others->items[i]))
            return p->disk_is_busy;
    return false;
}

void programs_cancel(struct programs *p)
{
    p->cancelled = true;
    if (!p->runs) /* No task has been started. */
        return;
    for (size_t i = 0; i < p->todo.len; i++) {
        if (p->runs[i].state == TASK_RUNNING && !p->runs[i].task->lasting) {
            proc_kill(&p->runs[i].proc, SIGKILL);
            loop_timer_start(&p->runs[i].give_up, KILL_GRACE_MS);
        }
    }
}

void programs_done(struct programs *p)
{
    const size_t runs_len = p->runs ? p->todo.len : 0;

    for (size_t i = 0; i < runs_len; i++) {
        loop_timer_stop(&p->runs[i].give_up);
        proc_done(&p->runs[i].proc);
        cleanup_close(&p->runs[i].output_fd);
    }
    free(p->runs);
    volume_tasks_done(&p->todo);
    *p = (struct programs){ .runs = NULL };
}
