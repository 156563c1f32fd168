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
    bool log_is_missing;
};

static void rotation_release(struct pod_task *task)
{
    rt_container_unref(container_of(task, struct rotation, task)->run);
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

static int restore_log_directory(const struct rotation *r)
{
    const struct rt_container *c = worker_find_container(r->task.worker, r->run->id);
    const char *path = r->run->log_path;
    const char *slash = strrchr(path, '/');
    struct err err = ERR_INIT;

    if (!c || c->state != RT_CONTAINER_RUNNING || !slash)
        return -ENOENT;

    AUTO(free) char *dir = xstrndup(path, (size_t)(slash - path));
    return pod_files_write(r->task.pods->providers->files, NULL, 0, dir, &err);
}

static void rotation_reopen(struct pod_task *task)
{
    const struct rotation *r = container_of(task, struct rotation, task);
    const struct pod_providers *providers = task->pods->providers;
    struct rt_containers *containers = providers->runtime->containers;

    if (r->log_is_missing && restore_log_directory(r) < 0)
        return;
    if (!containers->ops->reopen_log)
        return;

    if (pod_task_wait_op(task, containers->ops->reopen_log(containers, r->run->id, &task->call), NULL) == 0) {
        check_again_soon(task->pods);
        return;
    }
    if (!task->worker)
        return;

    /* A container that has exited meanwhile creates no new log, so its old one gets its name back. */
    pod_files_restore_log(providers->files, r->run->log_path, pod_task_on_done, task);
    (void)pod_task_wait(task, NULL);
}

/* Nearly all checks end here, so they have no fiber. */
static void on_rotated(void *user, const struct err *err)
{
    struct rotation *r = user;
    const int code = err ? err->code : 0;

    if (r->task.worker && code == -EBUSY)
        check_again_soon(r->task.pods);

    r->log_is_missing = code == -ENOENT;
    if (r->task.worker && (code == 0 || r->log_is_missing))
        pod_task_run(&r->task, "log rotation", rotation_reopen);
    else
        pod_task_free(&r->task);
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
