/* SPDX-License-Identifier: Apache-2.0 */
/*
 * standby.c - keeps a process in a sandbox that has no container, such as that of a pod in back-off.
 *
 * Service meshes find a pod's network namespace through a process in the pod's cgroup. The standby process is an
 * oarsman-pause that no container can see. It needs no record, because it is all that its cgroup holds.
 */
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/worker.h"
#include "sandbox_internal.h"

/* The delays spare the process in a pod whose next container follows at once, and in one that is finishing. */
enum { AFTER_CREATION_MS = 5000, AFTER_EXIT_MS = 1000, RETRY_MS = 5000, KILL_TIMEOUT_MS = 5000 };

/* It has one step and no fiber, so that worker_drain() can wait for it. */
struct standby_job {
    struct worker_job job;
    struct arena *arena; /* holds the job */
    struct err err;
    struct sandbox *sandbox; /* Its teardown waits for the job. */
    struct rt_sandbox_limits limits;
    enum standby_state from, to;
    int pidfd;
};

static bool can_have_standby(const struct sandbox *b)
{
    return sandbox_has_cgroup(b) && b->s->pause && !b->record.shared_pid && !b->record.runtime && !b->record.stopped;
}

int standby_kill(const struct sandbox *b, struct err *err)
{
    AUTO(free) char *cgroup = pause_cgroup(b);

    return rt_cgroup_remove_recorded(b->s->cgroups, cgroup, KILL_TIMEOUT_MS, err);
}

static int standby_change(struct standby_job *job, struct err *err)
{
    int64_t pid;

    if (job->from != STANDBY_ABSENT) {
        if (standby_kill(job->sandbox, err) < 0)
            return err->code;
    }
    if (job->to == STANDBY_ABSENT)
        return 0;
    if (rt_sandbox_limits_restore(&job->limits, err) < 0)
        return err->code;
    if (pause_spawn(job->sandbox, NULL, &pid, err) < 0)
        return err->code;
    job->pidfd = (int)syscall(SYS_pidfd_open, (pid_t)pid, 0);
    return job->pidfd < 0 ? err_errno(err, errno, "watch oarsman-pause") : 0;
}

static void standby_job_run(struct worker_job *worker_job)
{
    struct standby_job *job = container_of(worker_job, struct standby_job, job);

    (void)standby_change(job, &job->err);
}

static void standby_unwatch(struct standby *standby)
{
    loop_fd_stop(&standby->exit_watch);
    cleanup_close(&standby->pidfd);
}

static void standby_on_exit(struct loop_fd *f, int events)
{
    struct standby *standby = container_of(f, struct standby, exit_watch);

    (void)events;
    standby_unwatch(standby);
    standby->state = STANDBY_UNKNOWN;
    loop_timer_start(&standby->timer, RETRY_MS);
}

static void standby_job_done(struct worker_job *worker_job)
{
    const struct standby_job *job = container_of(worker_job, struct standby_job, job);
    AUTO(arena_unref) struct arena *arena = job->arena;
    const struct err *err = job->err.code ? &job->err : NULL;
    struct sandbox *b = job->sandbox;
    struct standby *standby = &b->standby;

    (void)arena;
    standby->is_busy = false;
    standby->state = err ? STANDBY_UNKNOWN : job->to;
    standby->pidfd = job->pidfd;
    if (err)
        log_warn("sandbox", "cannot start or stop the process of a pod without containers",
                 "pod=" LOG_Q " error=" LOG_Q, LOG_QUOTE(str_or(b->record.name, "")), LOG_QUOTE(err->msg));
    if (!standby->is_enabled) {
        standby_unwatch(standby);
        fiber_queue_wake_all(&standby->idle);
        return;
    }
    if (standby->pidfd >= 0) {
        if (loop_fd_start(&standby->exit_watch, standby->pidfd, LOOP_READ) < 0)
            standby->state = STANDBY_UNKNOWN;
    }
    /* A pod's limits may leave no room for the process, so a failed start is not always retried. */
    if (!err || standby->is_occupied || errno_is_transient(err->code))
        loop_timer_start(&standby->timer, err ? RETRY_MS : AFTER_EXIT_MS);
}

static void standby_reconcile(struct loop_timer *t)
{
    struct sandbox *b = container_of(t, struct sandbox, standby.timer);
    struct standby *standby = &b->standby;
    const enum standby_state wanted = b->record.made && !standby->is_occupied ? STANDBY_RUNNING : STANDBY_ABSENT;

    if (standby->is_busy || standby->state == wanted)
        return;
    struct arena *arena = arena_new(SIZE_MAX);
    struct standby_job *job = ARENA_NEW(arena, struct standby_job);
    *job = (struct standby_job){ .arena = arena, .sandbox = b, .from = standby->state, .to = wanted, .pidfd = -1 };
    sandbox_copy_limits(b, arena, &job->limits);
    standby_unwatch(standby);
    standby->is_busy = true;
    worker_submit(b->object.all->loop, WORKER_RUNTIME, &job->job, standby_job_run, standby_job_done);
}

void standby_init(struct sandbox *b)
{
    loop_timer_init(&b->standby.timer, b->object.all->loop, "standby process", standby_reconcile);
    loop_fd_init(&b->standby.exit_watch, b->object.all->loop, "standby process", standby_on_exit);
    fiber_queue_init(&b->standby.idle);
    b->standby.pidfd = -1;
}

void standby_enable(struct sandbox *b)
{
    b->standby.is_enabled = can_have_standby(b);
    if (b->standby.is_enabled)
        loop_timer_start(&b->standby.timer, AFTER_CREATION_MS);
}

void standby_adopt(struct sandbox *b)
{
    standby_enable(b);
    if (!b->standby.is_enabled)
        return;
    AUTO(free) char *cgroup = pause_cgroup(b);
    if (rt_cgroup_check(b->s->cgroups, cgroup, NULL) != -ENOENT)
        b->standby.state = STANDBY_UNKNOWN;
}

void standby_disable(struct sandbox *b)
{
    b->standby.is_enabled = false;
    loop_timer_stop(&b->standby.timer);
    standby_unwatch(&b->standby);
}

void standby_disable_and_wait(struct sandbox *b)
{
    FIBER_UNCANCELLABLE;

    standby_disable(b);
    while (b->standby.is_busy)
        (void)fiber_queue_wait(&b->standby.idle);
}

void standby_disable_all(struct sandboxes *s)
{
    bool any_busy = false;
    struct sandbox *b;

    map_each(b, &s->objects.by_id) {
        standby_disable(b);
        any_busy |= b->standby.is_busy;
    }
    if (any_busy)
        worker_drain(s->objects.loop);
}

void rt_sandboxes_set_occupied(struct rt_sandboxes *h, const char *id, bool is_occupied)
{
    struct sandbox *b = map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, id);

    if (!b || !b->standby.is_enabled)
        return;
    b->standby.is_occupied = is_occupied;
    loop_timer_start(&b->standby.timer, is_occupied ? 0 : AFTER_EXIT_MS);
}
