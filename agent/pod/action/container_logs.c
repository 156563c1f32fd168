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
    struct loop_timer retry;
    bool has_warned;
};

static void log_link_release(struct pod_task *task)
{
    struct log_link *l = container_of(task, struct log_link, task);

    loop_timer_stop(&l->retry);
    free(l->id);
}

static void log_link_try(struct log_link *l)
{
    const struct pod_worker *w = l->task.worker;
    const struct rt_container *c = w ? worker_find_container(w, l->id) : NULL;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    const char *link = c ? path_of_log_link(w, c->name, c->id, arena) : NULL;
    struct err err = ERR_INIT;
    int r = 0;

    if (link && c->log_path)
        r = pod_files_link(c->log_path, link, &err);
    if (r < 0 && !l->has_warned) {
        l->has_warned = true;
        log_warn("pod", "cannot create the link for log collectors", "error=" LOG_Q, LOG_QUOTE(err.msg));
    }
    if (errno_is_transient(r)) {
        if (pod_task_retry(&l->task, &l->retry, INT64_MAX))
            return;
    }
    pod_task_free(&l->task);
}

static void on_log_link_retry(struct loop_timer *t)
{
    log_link_try(container_of(t, struct log_link, retry));
}

void container_log_link(struct pod_worker *w, const char *id)
{
    struct log_link *l = pod_task_new(w, sizeof(*l), log_link_release);

    l->id = xstrdup(id);
    loop_timer_init(&l->retry, w->pods->providers->loop, "retry of a log link", on_log_link_retry);
    log_link_try(l);
}

void container_log_links_repair(struct pod_worker *w, const struct pod_observed *observed)
{
    struct pod_files *files = w->pods->providers->files;

    for (size_t i = 0; i < observed->containers_len; i++) {
        const struct rt_container *c = observed->containers[i];
        AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
        const char *link = c->id && c->started_wall_ns && c->log_path ? path_of_log_link(w, c->name, c->id, arena)
                                                                      : NULL;

        if (link && !pod_files_may_exist(files, link) && pod_files_may_exist(files, c->log_path))
            container_log_link(w, c->id);
    }
}

int container_log_unlink(const struct pod_worker *w, const char *container, const struct rt_container *run,
                         struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    const char *link = run->id ? path_of_log_link(w, container, run->id, arena) : NULL;
    const int r = link ? pod_files_remove_link(run->log_path, link, err) : 0;

    return errno_is_transient(r) ? r : 0;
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
    (void)pod_files_unlink(path_of_termination_log(w, run->name, run->attempt, arena), NULL);
}
