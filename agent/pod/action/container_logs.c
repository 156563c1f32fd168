/* SPDX-License-Identifier: Apache-2.0 */
#include "container_logs.h"

#include "action/run.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/transient.h"
#include "decide/storage.h"
#include "worker/observe.h"
#include "worker/paths.h"
#include "worker/task.h"

struct log_link {
    struct pod_task task;
    char *id;
    enum pod_link_change change;
};

static struct pod_link log_link_of(const struct pod_worker *w, const char *container, const struct rt_container *run,
                                   struct arena *arena)
{
    return (struct pod_link){ .path = run->id ? path_of_log_link(w, container, run->id, arena) : NULL,
                              .target = run->log_path };
}

static void log_link_release(struct pod_task *task)
{
    free(container_of(task, struct log_link, task)->id);
}

static int log_link_try(struct log_link *l, struct err *err)
{
    const struct pod_worker *w = l->task.worker;
    const struct rt_container *c = worker_find_container(w, l->id);
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);

    if (!c || !c->log_path)
        return 0;
    const struct pod_link link = log_link_of(w, c->name, c, arena);

    pod_files_change_links(w->pods->providers->files, l->change, &link, 1, pod_task_on_done, l);
    return pod_task_wait(&l->task, err);
}

static void log_link_run(struct pod_task *task)
{
    struct log_link *l = container_of(task, struct log_link, task);
    struct err err = ERR_INIT;
    int r = log_link_try(l, &err);

    if (r < 0 && task->worker)
        log_warn("pod", "cannot create the link for log collectors", "error=" LOG_Q, LOG_QUOTE(err.msg));
    while (errno_is_transient(r) && pod_task_wait_for_retry(task, INT64_MAX))
        r = log_link_try(l, &err);
}

static void log_link_start(struct pod_worker *w, const char *id, enum pod_link_change change)
{
    struct log_link *l = pod_task_new(w, sizeof(*l), log_link_release);

    l->id = xstrdup(id);
    l->change = change;
    pod_task_run(&l->task, "log link", log_link_run);
}

void container_log_link(struct pod_worker *w, const char *id)
{
    log_link_start(w, id, POD_LINK_CREATE);
}

void container_log_links_repair(struct pod_worker *w, const struct pod_observed *observed)
{
    for (size_t i = 0; i < observed->containers_len; i++) {
        const struct rt_container *c = observed->containers[i];

        if (c->id && c->started_wall_ns)
            log_link_start(w, c->id, POD_LINK_REPAIR);
    }
}

void container_log_unlink(const struct pod_worker *w, const struct rt_container *run, pod_done_fn done, void *user)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    const struct pod_link link = log_link_of(w, run->name, run, arena);

    pod_files_change_links(w->pods->providers->files, POD_LINK_REMOVE, &link, 1, done, user);
}

void container_log_unlink_all(const struct pod_worker *w, pod_done_fn done, void *user)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const size_t len = 2 * w->record->containers_len;
    struct pod_link *links = arena_alloc(arena, (len + 1) * sizeof(*links));

    for (size_t i = 0; i < w->record->containers_len; i++) {
        const struct container_record *c = &w->record->containers[i];

        links[2 * i] = log_link_of(w, c->name, c->current, arena);
        links[2 * i + 1] = log_link_of(w, c->name, c->previous, arena);
    }
    pod_files_change_links(w->pods->providers->files, POD_LINK_REMOVE, links, len, done, user);
}

void container_files_remove(const struct pod_worker *w, const struct rt_container *run)
{
    const struct pod_settings *s = w->pods->settings;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    /* Old logs count as the pod's disk usage, and must not get it evicted. */
    const bool keeps_old_logs = !s->policy.disk_is_short && !(w->object && storage_is_limited(worker_pod(w)));

    if (run->log_path)
        pod_files_prune_logs(w->pods->providers->files, run->log_path, keeps_old_logs ? s->old_logs_bytes : 0);
    /* A file that stays is removed with the pod's directory. */
    const struct pod_link termination_log = { .path = path_of_termination_log(w, run->name, run->attempt, arena) };
    pod_files_change_links(w->pods->providers->files, POD_LINK_REMOVE, &termination_log, 1, NULL, NULL);
}
