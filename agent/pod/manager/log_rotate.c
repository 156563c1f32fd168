/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_rotate.c - checks the logs of running containers against containerLogMaxSize and containerLogMaxFiles.
 *
 * That happens at an interval, and when a supervisor asks for it (rt/log_limit.h).
 * pod_files_rotate() renames a log that is too large, and the runtime then reopens it, so no line is lost. A log that
 * is missing is reopened too: somebody has removed it, or the previous agent was killed between the two steps.
 *
 * A container can exit at any point of a rotation, even after its supervisor has been asked to reopen the log. So a
 * missing log is restored after every exit, including those that happened while the agent was down.
 */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "manager.h"
#include "worker/observe.h"
#include "worker/sleep.h"
#include "worker/task.h"

/* After a rotation the logs are checked again soon, because the container may be flooding its log. The name of a
 * rotated file has a resolution of one second. */
enum { FLOOD_CHECK_MS = 1000 };

struct rotation {
    struct pod_task task;
    const struct rt_container *run; /* counted */
};

static void rotation_release(struct pod_task *task)
{
    rt_container_unref(container_of(task, struct rotation, task)->run);
}

static void rotation_end(void *user, const struct err *err)
{
    (void)err;
    pod_task_free(&((struct rotation *)user)->task);
}

static void check_again_soon(struct pods *p)
{
    const int64_t delay_ms = FLOOD_CHECK_MS - (clock_boot_ns() - p->log_check_boot_ns) / NS_PER_MS;

    /* The delay counts from the last check, so that a series of rotations cannot postpone the next one. */
    if (!p->is_stopped && p->settings->log_check_ms > FLOOD_CHECK_MS)
        loop_timer_start(&p->log_check, delay_ms > 0 ? delay_ms : 0);
}

void log_rotation_undo(struct pod_worker *w, const struct rt_container *c)
{
    if (c && c->state == RT_CONTAINER_EXITED && c->log_path)
        pod_files_restore_log(w->pods->providers->files, c->log_path, NULL, NULL);
}

/* A container that has exited meanwhile creates no new log, so its old one gets its name back. */
static void on_reopened(void *user, const struct err *err, const void *result)
{
    struct rotation *r = user;
    struct pods *p = r->task.pods;

    (void)result;
    if (r->task.worker && err) {
        pod_files_restore_log(p->providers->files, r->run->log_path, rotation_end, r);
        return;
    }
    if (r->task.worker)
        check_again_soon(p);
    pod_task_free(&r->task);
}

static void rotation_reopen(void *user, const struct err *err)
{
    struct rotation *r = user;
    struct rt_containers *containers = r->task.pods->providers->runtime->containers;

    if (err || !r->task.worker || !containers->ops->reopen_log)
        pod_task_free(&r->task);
    else
        (void)containers->ops->reopen_log(containers, r->run->id, &(struct rt_call){ .done = on_reopened, .user = r });
}

static void on_rotated(void *user, const struct err *err)
{
    struct rotation *r = user;
    const struct pod_worker *w = r->task.worker;
    const struct rt_container *c = w && err && err->code == -ENOENT ? worker_find_container(w, r->run->id) : NULL;
    const char *slash = strrchr(r->run->log_path, '/');

    if (w && err && err->code == -EBUSY)
        check_again_soon(w->pods);
    if (!c || c->state != RT_CONTAINER_RUNNING || !slash) {
        rotation_reopen(r, err);
        return;
    }
    AUTO(free) char *dir = xstrndup(r->run->log_path, (size_t)(slash - r->run->log_path));

    pod_files_write(w->pods->providers->files, NULL, 0, dir, rotation_reopen, r);
}

/* A compression can take longer than the interval of the checks. */
static bool is_being_rotated(struct pod_worker *w, const char *id)
{
    struct pod_task *task;

    list_each(task, &w->tasks, struct pod_task, node)
        if (task->release == rotation_release && str_eq(container_of(task, struct rotation, task)->run->id, id))
            return true;
    return false;
}

void log_rotation_check(struct pod_worker *w)
{
    const struct pod_settings *s = w->pods->settings;
    const struct rt_container_list list = worker_containers(w);
    SUBJECT_SCOPE(subject_of(w->record->uid));

    if (w->backend.is_unreachable || w->pods->is_stopped)
        return;
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_container *c = list.items[i];

        if (c->state != RT_CONTAINER_RUNNING || !c->log_path)
            continue;
        if (is_being_rotated(w, c->id)) {
            check_again_soon(w->pods);
            continue;
        }
        struct rotation *r = pod_task_new(w, sizeof(*r), rotation_release);

        r->run = rt_container_ref(c);
        pod_files_rotate(w->pods->providers->files, c->log_path, s->log_max_bytes, s->log_max_files, on_rotated, r);
    }
}

struct metric pods_log_check_seconds = METRIC_HISTOGRAM("", metric_seconds),
              pods_log_check_interval_seconds = METRIC_HISTOGRAM("", metric_seconds);

static void on_log_check(struct loop_timer *t)
{
    struct pods *p = container_of(t, struct pods, log_check);
    const int64_t now_ns = clock_boot_ns();
    const int64_t before_ns = p->log_check_boot_ns;
    struct pod_worker *w;

    p->log_check_boot_ns = now_ns;
    loop_timer_start(t, p->settings->log_check_ms);
    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        const int64_t frozen_boot_ns = worker_sleep_view(w).frozen_boot_ns;

        if (!frozen_boot_ns || frozen_boot_ns >= before_ns)
            log_rotation_check(w);
    }
    metric_observe(&pods_log_check_seconds, (double)(clock_boot_ns() - now_ns) / NS_PER_S, "");
    if (before_ns)
        metric_observe(&pods_log_check_interval_seconds, (double)(now_ns - before_ns) / NS_PER_S, "");
}

void log_rotation_start(struct pods *p)
{
    loop_timer_init(&p->log_check, p->providers->loop, "log rotation", on_log_check);
    if (p->settings->log_check_ms > 0)
        loop_timer_start(&p->log_check, p->settings->log_check_ms);
}
